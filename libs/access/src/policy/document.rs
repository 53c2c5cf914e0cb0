//! The JSON of a policy.

use std::collections::BTreeMap;

use serde::Deserialize;
use types::{Error, Login, Result};

use super::condition::Condition;
use super::decide::{Matcher, Named, Policy, Statement, Who};
use super::pattern::Pattern;

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
struct Document {
    version: Option<String>,
    #[serde(rename = "Id")]
    _id: Option<String>,
    /// One statement or a list. Parsed later, for better error messages.
    statement: serde_json::Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
struct RawStatement {
    #[serde(rename = "Sid")]
    _sid: Option<String>,
    effect: String,
    principal: Option<Principals>,
    not_principal: Option<Principals>,
    action: Option<OneOrMany<String>>,
    not_action: Option<OneOrMany<String>>,
    resource: Option<OneOrMany<String>>,
    not_resource: Option<OneOrMany<String>>,
    #[serde(default)]
    condition: BTreeMap<String, BTreeMap<String, OneOrMany<Scalar>>>,
}

/// A single value or a list.
#[derive(Deserialize)]
#[serde(untagged)]
enum OneOrMany<T> {
    List(Vec<T>),
    One(T),
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Principals {
    Text(String),
    Kinds(BTreeMap<String, OneOrMany<String>>),
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Scalar {
    Text(String),
    Truth(bool),
    Number(serde_json::Number),
}

impl<T> OneOrMany<T> {
    fn all(self) -> Vec<T> {
        match self {
            Self::List(all) => all,
            Self::One(one) => vec![one],
        }
    }
}

impl Policy {
    /// Reads a policy; `Invalid` says what is wrong with it.
    pub fn parse(text: &str) -> Result<Self> {
        let bad = |e: serde_json::Error| Error::invalid(format!("malformed policy: {e}"));
        let document: Document = serde_json::from_str(text).map_err(bad)?;
        if document.version.is_some_and(|version| !["2012-10-17", "2008-10-17"].contains(&&version[..])) {
            return Err(Error::invalid("the policy version must be 2012-10-17"));
        }
        let raw = match document.statement {
            serde_json::Value::Array(all) => all,
            one => vec![one],
        };
        let read = |raw| statement(serde_json::from_value(raw).map_err(bad)?);
        let statements: Vec<Statement> = raw.into_iter().map(read).collect::<Result<_>>()?;
        if statements.is_empty() {
            return Err(Error::invalid("a policy must have statements"));
        }
        Ok(Self { statements })
    }
}

fn statement(raw: RawStatement) -> Result<Statement> {
    let allows = match &raw.effect[..] {
        "Allow" => true,
        "Deny" => false,
        other => return Err(Error::invalid(format!("the effect must be Allow or Deny, not {other}"))),
    };
    let who = match (raw.principal, raw.not_principal) {
        (Some(principals), None) => principals_named(principals)?.map_or(Who::Anyone, Who::Only),
        (None, Some(_)) if allows => {
            return Err(Error::invalid(
                "NotPrincipal can be used only with Deny: Allow requires a Principal",
            ));
        }
        (None, Some(principals)) => Who::Not(principals_named(principals)?.unwrap_or_default()),
        _ => return Err(Error::invalid("a statement must have either a Principal or a NotPrincipal")),
    };
    let actions = |text: &str| match text == "*" || text.to_lowercase().starts_with("s3:") {
        true => Ok(Pattern::new(&text.to_lowercase(), true)),
        false => Err(Error::invalid(format!("{text} is not an S3 action"))),
    };
    let conditions = raw.condition.into_iter().flat_map(|(operator, tests)| {
        tests.into_iter().map(move |(key, values)| {
            let texts = values.all().into_iter().map(|value| match value {
                Scalar::Text(text) => text,
                Scalar::Truth(truth) => truth.to_string(),
                Scalar::Number(number) => number.to_string(),
            });
            Condition::new(&operator, &key, texts.collect())
        })
    });
    Ok(Statement {
        allows,
        who,
        actions: matcher("Action", raw.action, raw.not_action, actions)?,
        resources: matcher("Resource", raw.resource, raw.not_resource, resource)?,
        conditions: conditions.collect::<Result<_>>()?,
    })
}

fn matcher(
    what: &str,
    some: Option<OneOrMany<String>>,
    not: Option<OneOrMany<String>>,
    pattern: impl Fn(&str) -> Result<Pattern>,
) -> Result<Matcher> {
    let (texts, is_negated) = match (some, not) {
        (Some(texts), None) => (texts.all(), false),
        (None, Some(texts)) => (texts.all(), true),
        _ => {
            return Err(Error::invalid(format!("a statement must have exactly one of {what} and Not{what}")));
        }
    };
    if texts.is_empty() {
        return Err(Error::invalid(format!("{what} is empty")));
    }
    Ok(Matcher { patterns: texts.iter().map(|text| pattern(text)).collect::<Result<_>>()?, is_negated })
}

/// Parses `arn:aws:s3:::bucket/key`. The bucket name implies the account.
fn resource(text: &str) -> Result<Pattern> {
    let mut parts = text.splitn(6, ':');
    let head = [parts.next(), parts.next(), parts.next()];
    let rest = parts.nth(2).filter(|_| head[0] == Some("arn") && head[2] == Some("s3"));
    match (text, rest) {
        ("*", _) => Ok(Pattern::new("*", true)),
        (_, Some(rest)) if !rest.is_empty() => Ok(Pattern::new(rest, true)),
        _ => Err(Error::invalid(format!("{text} is not an S3 resource such as arn:aws:s3:::bucket/*"))),
    }
}

/// The named principals; `None` for the wildcard.
fn principals_named(principals: Principals) -> Result<Option<Vec<Named>>> {
    let named = match principals {
        Principals::Text(text) if text == "*" => return Ok(None),
        Principals::Text(text) => {
            return Err(Error::invalid(format!("{text} is not a valid principal: use {{\"AWS\": …}}")));
        }
        Principals::Kinds(kinds) => kinds,
    };
    let mut parsed = Vec::new();
    for (kind, names) in named {
        for name in names.all() {
            match &kind[..] {
                "AWS" | "CanonicalUser" if name == "*" => return Ok(None),
                "AWS" | "CanonicalUser" => parsed.push(Named::Person(person(&name)?)),
                "Service" => parsed.push(Named::Service(name)),
                _ => return Err(Error::invalid(format!("principals of kind {kind} are not supported"))),
            }
        }
    }
    Ok(Some(parsed))
}

/// Parses `bob`, `user/bob`, `arn:aws:iam::bob:root` or `arn:aws:iam::any:user/bob`. Each user counts as an
/// AWS account.
fn person(text: &str) -> Result<Login> {
    let parts: Vec<&str> = text.splitn(6, ':').collect();
    let name = match parts[..] {
        [name] => name.strip_prefix("user/").unwrap_or(name),
        ["arn", _, "iam", _, account, "root"] => account,
        ["arn", _, "iam", _, _, user] => user.strip_prefix("user/").unwrap_or_default(),
        _ => "",
    };
    Login::parse(name)
        .map_err(|_| Error::invalid(format!("{text} is not a principal such as arn:aws:iam::any:user/bob")))
}
