//! What a request makes of a resource, also in Entra's and Okta's forms of PATCH (RFC 7644, section 3.5.2). Pure.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::filter::{Filter, Step, parse_path};
use super::refusal::{Refusal, Result};
use super::schema::{Attribute, ResourceKind, Shape, conform, field, too_many, values};
use crate::limits::{SCIM_OPERATION_COUNT_MAX, SCIM_VALUE_COUNT_MAX};

/// The body of a request that changes a resource.
#[derive(Debug)]
pub enum Edit {
    /// All that it is to have.
    Whole(Value),
    /// In their order.
    Patch(Vec<Operation>),
}

/// One change, whose path is never empty.
#[derive(Debug)]
pub struct Operation {
    verb: Verb,
    path: Vec<Step>,
    value: Value,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verb {
    Add,
    Replace,
    Remove,
}

/// How a group's members change, by their ids.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct MemberEdit {
    /// Everybody leaves who is not added.
    pub replaces: bool,
    /// Members afterwards.
    pub add: BTreeSet<String>,
    /// No members afterwards.
    pub remove: BTreeSet<String>,
}

impl Edit {
    /// Reads the body of a PATCH.
    pub fn patch(body: &Value) -> Result<Self> {
        let (given, mut operations) = (values(field(body, "Operations")), Vec::new());
        for operation in given {
            let verb = match field(operation, "op").as_str().map(str::to_ascii_lowercase).as_deref() {
                Some("add") => Verb::Add,
                Some("replace") => Verb::Replace,
                Some("remove") => Verb::Remove,
                _ => return Err(Refusal::invalid("invalidSyntax", "op must be add, replace or remove")),
            };
            let has_value = operation
                .as_object()
                .is_some_and(|it| it.keys().any(|key| key.eq_ignore_ascii_case("value")));
            if verb != Verb::Remove && !has_value {
                return Err(Refusal::invalid("invalidValue", "add and replace need a value"));
            }
            let targets = match (field(operation, "path").as_str(), field(operation, "value")) {
                (Some(path), value) if !path.is_empty() => vec![(path, value)],
                (_, Value::Object(object)) if verb != Verb::Remove => {
                    object.iter().map(|(path, value)| (path.as_str(), value)).collect()
                }
                _ => return Err(Refusal::invalid("noTarget", "the operation needs a path")),
            };
            for (path, value) in targets {
                operations.push(Operation { verb, path: parse_path(path)?, value: value.clone() });
            }
        }
        if given.is_empty() || operations.len() > SCIM_OPERATION_COUNT_MAX {
            let detail = format!("Operations must list 1 to {SCIM_OPERATION_COUNT_MAX} changes");
            return Err(Refusal::invalid("invalidSyntax", detail));
        }
        Ok(Self::Patch(operations))
    }

    /// What is stored afterwards. An attribute that is not kept is ignored, so that it cannot hold up a leaver.
    pub fn apply(&self, kind: ResourceKind, mut stored: Value) -> Result<Value> {
        let (whole, naming) = ((kind.name(), kind.shape()), kind.naming());
        let (new, keyword) = match self {
            Self::Whole(resource) => (conform(whole, resource)?, "invalidValue"),
            Self::Patch(operations) => {
                for Operation { verb, path, value } in operations {
                    change(&mut stored, whole, path, *verb, value)?;
                }
                (conform(whole, &stored)?, "mutability")
            }
        };
        match new[naming].as_str().is_some_and(|name| !name.trim().is_empty()) {
            true => Ok(new),
            false => Err(Refusal::invalid(keyword, format!("{naming} is required"))),
        }
    }

    /// What it does to a group's members, which need not be known for that.
    pub fn members(&self) -> Result<MemberEdit> {
        let mut edit = MemberEdit::default();
        let operations = match self {
            // A provider that manages members by PATCH renames a group without naming them.
            Self::Whole(group) => {
                let members = field(group, "members");
                return Ok(MemberEdit { replaces: !members.is_null(), add: ids(members)?, ..edit });
            }
            Self::Patch(operations) => operations,
        };
        for Operation { verb, path, value } in operations.iter().filter(|it| it.path[0].0 == "members") {
            let named = match (verb, &path[..]) {
                (_, [(_, None)]) => ids(value)?,
                (Verb::Remove, [(_, Some(filter))]) => chosen(filter)?,
                _ => return Err(Refusal::invalid("mutability", "members can only be added or removed")),
            };
            if *verb == Verb::Replace || (*verb == Verb::Remove && path[0].1.is_none() && value.is_null()) {
                edit = MemberEdit { replaces: true, ..MemberEdit::default() };
            }
            let (into, from) = match verb {
                Verb::Remove => (&mut edit.remove, &mut edit.add),
                _ => (&mut edit.add, &mut edit.remove),
            };
            for id in named {
                from.remove(&id);
                into.insert(id);
            }
        }
        Ok(edit)
    }
}

fn ids(members: &Value) -> Result<BTreeSet<String>> {
    let id = |member: &Value| member.as_str().or(field(member, "value").as_str()).map(str::to_owned);
    let ids: Option<_> = values(members).iter().map(id).collect();
    ids.ok_or_else(|| Refusal::invalid("invalidValue", "each member needs its id as its value"))
}

fn chosen(filter: &Filter) -> Result<BTreeSet<String>> {
    let id = |part: &Filter| match part {
        Filter::Test(..) => part.required("value").map(str::to_owned),
        _ => None,
    };
    let parts = if let Filter::Any(parts) = filter { parts } else { std::slice::from_ref(filter) };
    let ids: Option<_> = parts.iter().map(id).collect();
    ids.ok_or_else(|| Refusal::invalid("invalidFilter", "choose members as in members[value eq \"…\"]"))
}

/// Changes what a path leads to from `target`, which holds a value of this attribute, or null.
fn change(target: &mut Value, attribute: Attribute, path: &[Step], verb: Verb, value: &Value) -> Result<()> {
    let Some(((name, filter), rest)) = path.split_first() else {
        return assign(target, attribute, verb, value);
    };
    let Shape::Complex(parts) = attribute.1 else {
        return Err(Refusal::invalid("invalidPath", format!("{} has no parts", attribute.0)));
    };
    let Some(&part) = parts.iter().find(|part| part.0.eq_ignore_ascii_case(name)) else { return Ok(()) };
    let target = &mut target[part.0];
    let (Shape::List(parts), true) = (part.1, filter.is_some() || !rest.is_empty()) else {
        return match filter {
            Some(_) => Err(Refusal::invalid("invalidPath", format!("{} has only one value", part.0))),
            None => change(target, part, rest, verb, value),
        };
    };
    let (mut items, one) = (values(target).to_vec(), (part.0, Shape::Complex(parts)));
    let passes = |item: &Value| filter.as_ref().is_none_or(|filter| filter.matches(item));
    if verb != Verb::Remove && !items.iter().any(passes) {
        // Entra sets `emails[type eq "work"].value` also where there is no such address yet.
        let described = filter.iter().flat_map(Filter::equalities).map(|(name, it)| (name, it.clone()));
        let new = Some(conform(one, &described.collect())?).filter(passes);
        items.push(new.ok_or_else(|| Refusal::invalid("noTarget", "no value passes the path's filter"))?);
    }
    for item in items.iter_mut().filter(|item| passes(item)) {
        change(item, one, rest, verb, value)?;
    }
    store(target, part, items)
}

fn assign(target: &mut Value, attribute: Attribute, verb: Verb, value: &Value) -> Result<()> {
    let removes_all = verb == Verb::Remove && !matches!(attribute.1, Shape::List(_));
    let new = if removes_all { Value::Null } else { conform(attribute, value)? };
    match (attribute.1, verb) {
        (Shape::List(_), Verb::Add) => {
            let mut items = values(target).to_vec();
            items.extend(values(&new).iter().filter(|item| !values(target).contains(item)).cloned());
            return store(target, attribute, items);
        }
        (Shape::List(_), Verb::Remove) if !value.is_null() => {
            let is_named = |item: &Value| {
                values(&new)
                    .iter()
                    .filter_map(Value::as_object)
                    .any(|it| it.iter().all(|(k, v)| item[k] == *v))
            };
            let items = values(target).iter().filter(|item| !is_named(item)).cloned().collect();
            return store(target, attribute, items);
        }
        // The parts that are not named stay.
        (Shape::Complex(parts), Verb::Add | Verb::Replace) if !value.is_null() => {
            for part in parts.iter().filter(|part| !new[part.0].is_null()) {
                assign(&mut target[part.0], *part, verb, &new[part.0])?;
            }
        }
        _ => *target = new,
    }
    Ok(())
}

/// Stores a list. A value that has just become the primary one takes that from the others.
fn store(target: &mut Value, (name, _): Attribute, mut items: Vec<Value>) -> Result<()> {
    if items.len() > SCIM_VALUE_COUNT_MAX {
        return Err(too_many(name));
    }
    items.retain(|item| !item.is_null());
    let is_primary = |item: &Value| item["primary"] == true;
    if let Some(new) = items.iter().position(|item| is_primary(item) && !values(target).contains(item)) {
        let others = items.iter_mut().enumerate().filter(|(index, item)| *index != new && is_primary(item));
        others.for_each(|(_, item)| item["primary"] = json!(false));
    }
    *target = items.into();
    Ok(())
}
