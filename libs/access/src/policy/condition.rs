//! Conditions of a statement.

use std::net::IpAddr;

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;
use types::{Error, Result};

use super::pattern::{Facts, Pattern};

/// A condition on a request.
#[derive(Clone, Debug)]
pub struct Condition {
    /// The condition key.
    pub key: String,
    operator: Operator,
    is_negated: bool,
    /// Also holds if the key is absent.
    if_exists: bool,
    quantifier: Option<Quantifier>,
    values: Vec<Value>,
}

/// How multivalued keys are compared.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Quantifier {
    All,
    Any,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Operator {
    Text {
        ignores_case: bool,
    },
    Number(Order),
    Date(Order),
    Bool,
    Address,
    /// Tests whether the key is present.
    Null,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Order {
    Equal,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

#[derive(Clone, Debug)]
enum Value {
    Text(Pattern),
    Number(f64),
    Bool(bool),
    /// An address and prefix length.
    Network(IpAddr, u32),
}

/// Keys that restrict the caller or source enough for a policy not to be public.
const RESTRICTING_KEYS: [&str; 7] = [
    "aws:sourceip",
    "aws:username",
    "aws:userid",
    "aws:principalarn",
    "aws:sourcearn",
    "aws:sourceaccount",
    "s3:dataaccesspointarn",
];

impl Order {
    fn holds(self, found: f64, wanted: f64) -> bool {
        match self {
            Self::Equal => found == wanted,
            Self::Less => found < wanted,
            Self::LessOrEqual => found <= wanted,
            Self::Greater => found > wanted,
            Self::GreaterOrEqual => found >= wanted,
        }
    }
}

impl Condition {
    /// `Invalid` when there is no such operator, or it cannot be used with these values.
    pub fn new(operator: &str, key: &str, values: Vec<String>) -> Result<Self> {
        let unknown = || Error::invalid(format!("condition operator {operator} is not supported"));
        let (quantifier, name) = match operator.split_once(':') {
            Some(("ForAllValues", name)) => (Some(Quantifier::All), name),
            Some(("ForAnyValue", name)) => (Some(Quantifier::Any), name),
            Some(_) => return Err(unknown()),
            None => (None, operator),
        };
        let if_exists = name.ends_with("IfExists");
        let name = name.strip_suffix("IfExists").unwrap_or(name);
        let is_negated = name.contains("Not");
        let order = |name: &str| {
            Some(match name {
                "Equals" => Order::Equal,
                "LessThan" => Order::Less,
                "LessThanEquals" => Order::LessOrEqual,
                "GreaterThan" => Order::Greater,
                "GreaterThanEquals" => Order::GreaterOrEqual,
                _ => return None,
            })
        };
        let (positive, mut has_wildcards) = (name.replacen("Not", "", 1), false);
        let operator = match &positive[..] {
            "StringEquals" => Operator::Text { ignores_case: false },
            "StringEqualsIgnoreCase" => Operator::Text { ignores_case: true },
            "StringLike" | "ArnLike" | "ArnEquals" => {
                has_wildcards = true;
                Operator::Text { ignores_case: false }
            }
            "Bool" => Operator::Bool,
            "IpAddress" => Operator::Address,
            "Null" => Operator::Null,
            other => {
                let number = other.strip_prefix("Numeric").and_then(order).map(Operator::Number);
                number
                    .or_else(|| other.strip_prefix("Date").and_then(order).map(Operator::Date))
                    .ok_or_else(unknown)?
            }
        };
        let value = |text: &String| {
            let value = match operator {
                Operator::Text { ignores_case: true } => {
                    Some(Value::Text(Pattern::new(&text.to_lowercase(), has_wildcards)))
                }
                Operator::Text { .. } => Some(Value::Text(Pattern::new(text, has_wildcards))),
                Operator::Bool | Operator::Null => text.to_lowercase().parse().ok().map(Value::Bool),
                Operator::Number(_) => text.parse().ok().map(Value::Number),
                Operator::Date(_) => date(text).map(Value::Number),
                Operator::Address => network(text),
            };
            value.ok_or_else(|| {
                Error::invalid(format!("{key}: {text} is not a valid value for this operator"))
            })
        };
        let values = values.iter().map(value).collect::<Result<_>>()?;
        Ok(Self { key: key.to_lowercase(), operator, is_negated, if_exists, quantifier, values })
    }

    /// Whether it restricts requests to specific callers or sources. Only fixed values count: no wildcards,
    /// variables or very large networks.
    pub fn restricts_callers(&self) -> bool {
        let is_specific = |value: &Value| match value {
            Value::Text(pattern) => pattern.is_fixed(),
            Value::Network(address, bits) => *bits >= if address.is_ipv4() { 8 } else { 32 },
            Value::Number(_) | Value::Bool(_) => false,
        };
        let holds_if_absent = self.if_exists || self.quantifier == Some(Quantifier::All);
        RESTRICTING_KEYS.contains(&&self.key[..])
            && !self.is_negated
            && !holds_if_absent
            && self.operator != Operator::Null
            && self.values.iter().all(is_specific)
    }

    pub fn has_no_value(&self) -> bool {
        self.values.is_empty()
    }

    pub fn patterns(&self) -> impl Iterator<Item = &Pattern> {
        self.values
            .iter()
            .filter_map(|value| if let Value::Text(pattern) = value { Some(pattern) } else { None })
    }

    /// Evaluates the condition.
    pub fn holds(&self, facts: &Facts) -> bool {
        let found = facts.get(&self.key).map_or(&[][..], |found| &found[..]);
        if self.operator == Operator::Null {
            return self
                .values
                .iter()
                .any(|value| matches!(value, Value::Bool(flag) if *flag == found.is_empty()));
        }
        if found.is_empty() {
            return self.if_exists
                || match self.quantifier {
                    Some(kind) => kind == Quantifier::All,
                    None => self.is_negated,
                };
        }
        // Whether a request value matches any of ours, or none if negated.
        let is_match = |found: &String| {
            self.values.iter().any(|value| self.matches_value(value, found, facts)) != self.is_negated
        };
        match self.quantifier {
            Some(Quantifier::All) => found.iter().all(is_match),
            Some(Quantifier::Any) => found.iter().any(is_match),
            None if self.is_negated => found.iter().all(is_match),
            None => found.iter().any(is_match),
        }
    }

    fn matches_value(&self, wanted: &Value, found: &str, facts: &Facts) -> bool {
        match (self.operator, wanted) {
            (Operator::Text { ignores_case: true }, Value::Text(pattern)) => {
                pattern.matches_text(&found.to_lowercase(), facts)
            }
            (_, Value::Text(pattern)) => pattern.matches_text(found, facts),
            (Operator::Number(order), Value::Number(wanted)) => {
                found.parse().is_ok_and(|found| order.holds(found, *wanted))
            }
            (Operator::Date(order), Value::Number(wanted)) => {
                date(found).is_some_and(|found| order.holds(found, *wanted))
            }
            (_, Value::Bool(wanted)) => found.to_lowercase() == wanted.to_string(),
            (_, Value::Network(network, bits)) => {
                found.parse().is_ok_and(|found| is_within(found, *network, *bits))
            }
            (_, Value::Number(_)) => false,
        }
    }
}

/// Parses a date or a number as seconds since 1970.
fn date(text: &str) -> Option<f64> {
    let date =
        || OffsetDateTime::parse(text, &Rfc3339).ok().map(|date| date.unix_timestamp_nanos() as f64 / 1e9);
    text.parse().ok().or_else(date)
}

fn network(text: &str) -> Option<Value> {
    let (address, bits) = text.split_once('/').map_or((text, None), |(address, bits)| (address, Some(bits)));
    let address: IpAddr = address.parse().ok()?;
    let bits_max = if address.is_ipv4() { 32 } else { 128 };
    let bits = bits.map_or(Some(bits_max), |bits| bits.parse().ok())?;
    (bits <= bits_max).then_some(Value::Network(address, bits))
}

fn is_within(address: IpAddr, network: IpAddr, bits: u32) -> bool {
    match (address.to_canonical(), network) {
        (IpAddr::V4(a), IpAddr::V4(b)) => {
            (a.to_bits() ^ b.to_bits()).checked_shr(32 - bits).unwrap_or(0) == 0
        }
        (IpAddr::V6(a), IpAddr::V6(b)) => {
            (a.to_bits() ^ b.to_bits()).checked_shr(128 - bits).unwrap_or(0) == 0
        }
        _ => false,
    }
}
