//! What another service's policy would give a stranger here, and that policy without what could not be confirmed. Pure.

use access::{Facts, Policy, PolicyDecision, PolicyRequest, Requester};
use serde_json::{Value, json};

/// Begins the condition keys that depend on the object, and not on who asks.
const TAG_FACT: &str = "s3:existingobjecttag/";

/// What a stranger can be seen to get without a change to the source.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StrangerAction {
    /// A current object.
    Read,
    /// A version, by its id.
    ReadVersion,
    /// The current keys.
    List,
    /// The keys with their versions.
    ListVersions,
    /// The bucket's region.
    Locate,
}

impl StrangerAction {
    const ALL: [Self; 5] = [Self::Read, Self::ReadVersion, Self::List, Self::ListVersions, Self::Locate];

    fn name(self) -> &'static str {
        match self {
            Self::Read => "s3:GetObject",
            Self::ReadVersion => "s3:GetObjectVersion",
            Self::List => "s3:ListBucket",
            Self::ListVersions => "s3:ListBucketVersions",
            Self::Locate => "s3:GetBucketLocation",
        }
    }
}

/// One action that one statement allows to everybody.
#[derive(Clone, Debug)]
pub struct PolicyOpening {
    /// What is allowed.
    pub action: StrangerAction,
    /// The prefixes that the statement lets a listing have; one that is empty if it names none.
    pub prefixes: Vec<String>,
    statement: usize,
    /// That statement with the denials, as they are for a stranger who meets or avoids every condition that they can.
    reach: Policy,
}

impl PolicyOpening {
    /// Whether an object's tags decide.
    pub fn needs_tags(&self) -> bool {
        self.reach.uses_condition_key(TAG_FACT)
    }

    /// Whether it may open `BUCKET`, or `BUCKET/KEY` with these tags.
    pub fn reaches(&self, resource: &str, tags: Vec<(String, String)>) -> bool {
        let facts =
            tags.into_iter().map(|(key, value)| (format!("{TAG_FACT}{}", key.to_lowercase()), vec![value]));
        allows(&self.reach, self.action, resource, &Facts::from_iter(facts))
    }
}

/// A policy that names nobody, as its statements.
#[derive(Clone, Debug)]
pub struct ForeignPolicy(Value, Vec<Value>);

impl ForeignPolicy {
    /// `None` unless it is a JSON object.
    pub fn parse(document: &[u8]) -> Option<Self> {
        let document = serde_json::from_slice::<Value>(document).ok().filter(Value::is_object)?;
        let statements = items(&document["Statement"]).to_vec();
        Some(Self(document, statements))
    }

    pub(super) fn has_denials(&self) -> bool {
        self.1.iter().any(denies)
    }

    /// All that can be confirmed of what it allows to everybody.
    pub fn openings(&self) -> Vec<PolicyOpening> {
        let is_unavoidable = |it: &&Value| denies(it) && with_tag_conditions(it) == **it;
        let (denials, mut all) = (Vec::from_iter(self.1.iter().filter(is_unavoidable).cloned()), Vec::new());
        for (statement, allowing) in self.1.iter().enumerate().filter(|(_, it)| !denies(it)) {
            let reach = policy_of([vec![with_tag_conditions(allowing)], denials.clone()].concat());
            let Some((reach, bare)) = reach.zip(anywhere(allowing)) else { continue };
            for action in
                StrangerAction::ALL.into_iter().filter(|it| allows(&bare, *it, "any", &Facts::new()))
            {
                all.push(PolicyOpening {
                    action,
                    prefixes: prefixes(allowing),
                    statement,
                    reach: reach.clone(),
                });
            }
        }
        all
    }

    /// The document that allows everybody only these; `None` if it allows no more anyway, and empty if nothing is left.
    pub fn narrowed(&self, seen: &[PolicyOpening]) -> Option<Vec<u8>> {
        let mut kept = Vec::new();
        for (at, statement) in self.1.iter().enumerate() {
            let names =
                Vec::from_iter(seen.iter().filter(|it| it.statement == at).map(|it| it.action.name()));
            let is_seen = |action: &Value| {
                action.as_str().is_some_and(|action| names.iter().any(|it| it.eq_ignore_ascii_case(action)))
            };
            let actions = items(&statement["Action"]);
            let is_for_services = anywhere(statement).is_some_and(|it| !it.is_public());
            if denies(statement) || is_for_services || (!actions.is_empty() && actions.iter().all(is_seen)) {
                kept.push(statement.clone());
            } else if !names.is_empty() {
                let mut narrow = without(statement, &["NotAction"]);
                narrow["Action"] = json!(names);
                kept.push(narrow);
            }
        }
        if kept == self.1 {
            return None;
        }
        if kept.is_empty() {
            return Some(Vec::new());
        }
        let mut document = self.0.clone();
        document["Statement"] = Value::Array(kept);
        Some(document.to_string().into_bytes())
    }
}

/// A list, or a value that stands for a list of one.
fn items(value: &Value) -> &[Value] {
    match value {
        Value::Array(all) => all,
        Value::Null => &[],
        one => std::slice::from_ref(one),
    }
}

fn denies(statement: &Value) -> bool {
    statement["Effect"] == "Deny"
}

fn without(statement: &Value, names: &[&str]) -> Value {
    let mut fields = statement.as_object().cloned().unwrap_or_default();
    fields.retain(|name, _| !names.contains(&name.as_str()));
    Value::Object(fields)
}

/// The statement without the conditions that are up to whoever asks.
fn with_tag_conditions(statement: &Value) -> Value {
    let mut statement = statement.clone();
    if let Some(operators) = statement.get_mut("Condition").and_then(Value::as_object_mut) {
        for tests in operators.values_mut().filter_map(Value::as_object_mut) {
            tests.retain(|key, _| key.to_lowercase().starts_with(TAG_FACT));
        }
    }
    statement
}

/// The statement alone, for any resource and without conditions.
fn anywhere(statement: &Value) -> Option<Policy> {
    let mut bare = without(statement, &["Condition", "NotResource"]);
    bare["Resource"] = json!("*");
    policy_of(vec![bare])
}

fn policy_of(statements: Vec<Value>) -> Option<Policy> {
    Policy::parse(&json!({ "Statement": statements }).to_string()).ok()
}

fn allows(policy: &Policy, action: StrangerAction, resource: &str, facts: &Facts) -> bool {
    let request =
        PolicyRequest { who: Requester::Anonymous, action: action.name(), resource, facts, unknown: &[] };
    policy.decide(&request) == PolicyDecision::Allowed
}

fn prefixes(statement: &Value) -> Vec<String> {
    let operators = statement["Condition"].as_object().into_iter().flat_map(|it| it.values());
    let tests = operators.filter_map(Value::as_object).flatten();
    let values = tests.filter(|(key, _)| key.eq_ignore_ascii_case("s3:prefix")).flat_map(|(_, it)| items(it));
    let named = Vec::from_iter(values.filter_map(Value::as_str).map(|it| it.replace('*', "")));
    if named.is_empty() { vec![String::new()] } else { named }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn statement(effect: &str, action: Value, condition: Value) -> Value {
        let resource = "arn:aws:s3:::b/open/*";
        json!({ "Effect": effect, "Principal": "*", "Action": action, "Resource": resource, "Condition": condition })
    }

    fn policy(statements: &[Value]) -> ForeignPolicy {
        ForeignPolicy::parse(json!({ "Statement": statements }).to_string().as_bytes()).unwrap()
    }

    #[test]
    fn only_tags_and_keys_limit_what_must_be_confirmed() {
        let from_office = || json!({ "IpAddress": { "aws:SourceIp": "10.0.0.0/8" } });
        let if_secret = json!({ "StringEquals": { "s3:ExistingObjectTag/Class": "secret" } });
        let read = |effect, condition| statement(effect, json!("s3:GetObject"), condition);
        let all =
            policy(&[read("Allow", from_office()), read("Deny", from_office()), read("Deny", if_secret)]);
        let [opening] = &all.openings()[..] else { panic!("{all:?}") };
        let reaches = |key, class: &str| opening.reaches(key, vec![("Class".to_owned(), class.to_owned())]);
        assert!(opening.needs_tags() && all.has_denials());
        assert!(reaches("b/open/a", "plain") && !reaches("b/open/a", "secret") && !reaches("b/a", "plain"));
    }

    #[test]
    fn a_policy_keeps_its_denials_and_only_the_permissions_that_were_seen() {
        let allow = |action| statement("Allow", action, json!({}));
        let deny = statement("Deny", json!("s3:DeleteObject"), json!({}));
        let narrowed = |statements: &[Value], is_seen: bool| {
            let all = policy(statements);
            let mut seen = all.openings();
            seen.retain(|it| is_seen && it.action == StrangerAction::Read);
            all.narrowed(&seen).map(|text| ForeignPolicy::parse(&text).map(|it| it.1).unwrap_or_default())
        };
        let reading = [allow(json!(["s3:GetObject"]))];
        assert_eq!((narrowed(&reading, true), narrowed(&reading, false)), (None, Some(Vec::new())));
        for wide in [json!("s3:*"), json!(["s3:GetObject", "s3:PutObject"])] {
            let both = [allow(wide), deny.clone()];
            assert_eq!(narrowed(&both, true), Some(vec![reading[0].clone(), deny.clone()]));
            assert_eq!(narrowed(&both, false), Some(vec![deny.clone()]));
        }
    }
}
