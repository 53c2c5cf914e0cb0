//! Filters and attribute paths (RFC 7644, sections 3.4.2.2 and 3.5.2). Pure.

use serde_json::Value;

use super::refusal::{Refusal, Result};
use super::schema::{CORE, ENTERPRISE, field, values};
use crate::limits::{SCIM_FILTER_DEPTH_MAX, SCIM_FILTER_SIZE_MAX};

/// A condition on a resource, or on one value of an attribute.
#[derive(Clone, Debug, PartialEq)]
pub enum Filter {
    Any(Vec<Filter>),
    All(Vec<Filter>),
    Not(Box<Filter>),
    /// An attribute's names from the top, an operator, and its operand.
    Test(Vec<String>, &'static str, Value),
    /// One of an attribute's values passes.
    Within(Vec<String>, Box<Filter>),
}

/// One level of what an operation changes: an attribute, and which of its values.
pub type Step = (String, Option<Filter>);

const OPERATORS: [&str; 10] = ["eq", "ne", "co", "sw", "ew", "gt", "ge", "lt", "le", "pr"];

/// The levels of an attribute's name in lower case, without the name of a core schema.
pub fn names(text: &str) -> Vec<String> {
    let (text, extension) = (text.trim().to_ascii_lowercase(), ENTERPRISE.to_ascii_lowercase());
    let split = |text: &str| Vec::from_iter(text.split('.').map(str::to_owned));
    if let Some(rest) = text.strip_prefix(&extension).and_then(|rest| rest.strip_prefix([':', '.'])) {
        return [vec![extension], split(rest)].concat();
    }
    match text.strip_prefix(CORE).and_then(|rest| rest.split_once(':')) {
        Some((_, rest)) => split(rest),
        None if text.starts_with("urn:") => vec![text],
        None => split(&text),
    }
}

/// Reads a path such as `emails[type eq "work"].value`.
pub fn parse_path(text: &str) -> Result<Vec<Step>> {
    Parser::read(text, "invalidPath", |parser| {
        let (above, within, below) = parser.path(0)?;
        let mut steps = Vec::from_iter(above.into_iter().map(|name| (name, None)));
        if let Some(last) = steps.last_mut() {
            last.1 = within;
        }
        steps.extend(below.into_iter().map(|name| (name, None)));
        Some(steps)
    })
}

impl Filter {
    /// Reads a filter such as `userName eq "ann" and not (title pr)`.
    pub fn parse(text: &str) -> Result<Self> {
        Parser::read(text, "invalidFilter", |parser| parser.any(0))
    }

    /// Whether a resource, or one value of an attribute, passes.
    pub fn matches(&self, object: &Value) -> bool {
        match self {
            Self::Any(parts) => parts.iter().any(|part| part.matches(object)),
            Self::All(parts) => parts.iter().all(|part| part.matches(object)),
            Self::Not(inner) => !inner.matches(object),
            Self::Within(names, inner) => values_at(object, names).into_iter().any(|it| inner.matches(it)),
            Self::Test(names, operator, operand) => {
                let is_exact = matches!(&names[..], [name] if name == "id" || name == "externalid");
                let mut found = values_at(object, names).into_iter();
                match (*operator, operand) {
                    ("pr", _) | ("ne", Value::Null) => found.any(|value| *value != ""),
                    ("eq", Value::Null) => found.all(|value| *value == ""),
                    ("ne", _) => !found.any(|value| compare(value, "eq", operand, is_exact)),
                    _ => found.any(|value| compare(value, operator, operand, is_exact)),
                }
            }
        }
    }

    /// The attributes that must equal something for anything to pass.
    pub fn equalities(&self) -> Vec<(&str, &Value)> {
        match self {
            Self::All(parts) => parts.iter().flat_map(Self::equalities).collect(),
            Self::Test(names, "eq", operand) if names.len() == 1 => vec![(&names[0], operand)],
            _ => Vec::new(),
        }
    }

    /// The text that an attribute must equal for anything to pass.
    pub fn required(&self, name: &str) -> Option<&str> {
        self.equalities().into_iter().find(|(found, _)| *found == name)?.1.as_str()
    }

    /// Whether the answer depends on an attribute.
    pub fn reads(&self, name: &str) -> bool {
        match self {
            Self::Any(parts) | Self::All(parts) => parts.iter().any(|part| part.reads(name)),
            Self::Not(inner) => inner.reads(name),
            Self::Test(names, ..) | Self::Within(names, _) => names.first().is_some_and(|it| it == name),
        }
    }
}

fn values_at<'a>(object: &'a Value, names: &[String]) -> Vec<&'a Value> {
    names.iter().fold(vec![object], |found, name| {
        found.into_iter().flat_map(|value| values(field(value, name))).collect()
    })
}

fn compare(value: &Value, operator: &str, operand: &Value, is_exact: bool) -> bool {
    let text = |value: &Value| match value {
        Value::String(text) if is_exact => text.clone(),
        Value::String(text) => text.to_lowercase(),
        other => other.to_string(),
    };
    let (value, operand) = (text(if value.is_object() { &value["value"] } else { value }), text(operand));
    match operator {
        "co" => value.contains(&operand),
        "sw" => value.starts_with(&operand),
        "ew" => value.ends_with(&operand),
        "gt" => value > operand,
        "ge" => value >= operand,
        "lt" => value < operand,
        "le" => value <= operand,
        _ => value == operand,
    }
}

/// The text that is left.
struct Parser<'a>(&'a str);

impl<'a> Parser<'a> {
    fn read<T>(text: &'a str, keyword: &'static str, rule: impl Fn(&mut Self) -> Option<T>) -> Result<T> {
        let mut parser = Self(text);
        let read = if text.len() <= SCIM_FILTER_SIZE_MAX { rule(&mut parser) } else { None };
        read.filter(|_| parser.0.trim().is_empty()).ok_or_else(|| {
            let limits = format!("{SCIM_FILTER_SIZE_MAX} bytes and {SCIM_FILTER_DEPTH_MAX} levels");
            let place = text.len() - parser.0.len();
            let detail = format!("the filter or path cannot be read after byte {place}, or exceeds {limits}");
            Refusal::invalid(keyword, detail)
        })
    }

    fn any(&mut self, depth: usize) -> Option<Filter> {
        self.joined("or", Filter::Any, |parser| {
            parser.joined("and", Filter::All, |parser| parser.term(depth))
        })
    }

    fn joined(
        &mut self,
        word: &str,
        join: fn(Vec<Filter>) -> Filter,
        part: impl Fn(&mut Self) -> Option<Filter>,
    ) -> Option<Filter> {
        let mut parts = vec![part(self)?];
        while self.takes_word(word) {
            parts.push(part(self)?);
        }
        if parts.len() == 1 { parts.pop() } else { Some(join(parts)) }
    }

    fn term(&mut self, depth: usize) -> Option<Filter> {
        if self.takes_word("not") {
            return self.takes('(').then(|| self.enclosed(depth, ')'))?.map(|it| Filter::Not(Box::new(it)));
        }
        if self.takes('(') {
            return self.enclosed(depth, ')');
        }
        match self.path(depth)? {
            (names, None, _) => self.test(names),
            (names, Some(inner), below) if below.is_empty() => Some(Filter::Within(names, Box::new(inner))),
            // Entra's `emails[type eq "work"].value eq "…"`.
            (names, Some(inner), below) => {
                Some(Filter::Within(names, Box::new(Filter::All(vec![inner, self.test(below)?]))))
            }
        }
    }

    fn enclosed(&mut self, depth: usize, end: char) -> Option<Filter> {
        (depth < SCIM_FILTER_DEPTH_MAX).then(|| self.any(depth + 1))?.filter(|_| self.takes(end))
    }

    /// The names before brackets, the filter in them, and the names after them.
    fn path(&mut self, depth: usize) -> Option<(Vec<String>, Option<Filter>, Vec<String>)> {
        let above = names(self.word()?);
        if !self.takes('[') {
            return Some((above, None, Vec::new()));
        }
        let within = self.enclosed(depth, ']')?;
        Some((above, Some(within), if self.takes('.') { names(self.word()?) } else { Vec::new() }))
    }

    fn test(&mut self, names: Vec<String>) -> Option<Filter> {
        let operator = OPERATORS.into_iter().find(|operator| self.takes_word(operator))?;
        let operand = match operator {
            "pr" => Value::Null,
            _ if self.0.trim_start().starts_with('"') => {
                let mut texts = serde_json::Deserializer::from_str(self.0).into_iter::<String>();
                let text = texts.next()?.ok()?;
                self.0 = &self.0[texts.byte_offset()..];
                text.into()
            }
            _ => serde_json::from_str(&self.word()?.to_ascii_lowercase()).ok()?,
        };
        Some(Filter::Test(names, operator, operand))
    }

    fn word(&mut self) -> Option<&'a str> {
        let text = self.0.trim_start();
        let is_end = |c: char| !c.is_ascii_alphanumeric() && !"-_:.$".contains(c);
        let (word, rest) = text.split_at(text.find(is_end).unwrap_or(text.len()));
        self.0 = rest;
        Some(word).filter(|word| !word.is_empty())
    }

    fn takes_word(&mut self, wanted: &str) -> bool {
        let mut ahead = Self(self.0);
        ahead.word().filter(|word| word.eq_ignore_ascii_case(wanted)).map(|_| *self = ahead).is_some()
    }

    fn takes(&mut self, mark: char) -> bool {
        self.0.trim_start().strip_prefix(mark).map(|rest| self.0 = rest).is_some()
    }
}
