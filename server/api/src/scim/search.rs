//! Reading resources: which ones, which page, and which of their attributes (RFC 7644, section 3.4).

use serde_json::{Value, json};

use super::feed::{Feed, missing};
use super::filter::{Filter, names};
use super::refusal::{Refusal, Result};
use super::schema::{ResourceKind, field, values};
use super::{groups, users};
use crate::limits::{SCIM_PAGE_COUNT_MAX, SCIM_VALUE_COUNT_MAX};

/// What a request asks to read.
#[derive(Debug)]
pub struct Search {
    filter: Option<Filter>,
    /// Counts from 0.
    start: usize,
    count: usize,
    /// The attributes to return; empty for all.
    pub wanted: Vec<Vec<String>>,
    excluded: Vec<Vec<String>>,
}

/// A page of a list. `start` counts from 1.
pub fn page(total: usize, start: usize, resources: Vec<Value>) -> Value {
    json!({
        "schemas": ["urn:ietf:params:scim:api:messages:2.0:ListResponse"],
        "totalResults": total,
        "startIndex": start,
        "itemsPerPage": resources.len(),
        "Resources": resources,
    })
}

impl Search {
    /// From a URL's parameters.
    pub fn of_query(query: &str) -> Result<Self> {
        Self::new(&form_urlencoded::parse(query.as_bytes()).collect())
    }

    /// From the body of a search.
    pub fn new(request: &Value) -> Result<Self> {
        let wrong =
            |name: &str, what: &str| Refusal::invalid("invalidValue", format!("{name} must be {what}"));
        let number = |name: &str, default: usize| match field(request, name) {
            Value::Null => Ok(default),
            given => {
                let number = given.as_i64().or_else(|| given.as_str()?.parse().ok());
                number.map(|it| usize::try_from(it).unwrap_or(0)).ok_or_else(|| wrong(name, "a whole number"))
            }
        };
        let paths = |name: &str| {
            let texts = values(field(request, name)).iter().filter_map(Value::as_str);
            let texts = texts.flat_map(|text| text.split(',')).filter(|text| !text.trim().is_empty());
            Some(Vec::from_iter(texts.take(SCIM_VALUE_COUNT_MAX + 1).map(names)))
                .filter(|paths| paths.len() <= SCIM_VALUE_COUNT_MAX)
                .ok_or_else(|| wrong(name, &format!("at most {SCIM_VALUE_COUNT_MAX} names")))
        };
        let filter = match field(request, "filter") {
            Value::Null => None,
            given => Some(Filter::parse(given.as_str().unwrap_or_default())?),
        };
        Ok(Self {
            filter,
            start: number("startIndex", 1)?.saturating_sub(1),
            count: number("count", SCIM_PAGE_COUNT_MAX)?.min(SCIM_PAGE_COUNT_MAX),
            wanted: paths("attributes")?,
            excluded: paths("excludedAttributes")?,
        })
    }

    /// One resource.
    pub async fn show(&self, feed: &Feed, kind: ResourceKind, id: &str) -> Result<Value> {
        if kind == ResourceKind::User {
            let record = users::fetch(feed, id).await?.ok_or_else(|| missing(kind))?;
            return Ok(self.select(users::resource(feed, &record)));
        }
        let all = groups::list(feed).await?;
        let group = all.get(id).ok_or_else(|| missing(kind))?;
        let mut resource = group.resource(feed, id);
        if self.returns_members() {
            resource["members"] = group.members(feed, &all).await?;
        }
        Ok(self.select(resource))
    }

    /// A page of those that pass the filter: users first, and each kind by its permanent names.
    pub async fn list(&self, feed: &Feed, kinds: &[ResourceKind]) -> Result<Value> {
        let (filter, mut total, mut resources) = (self.filter.as_ref(), 0, Vec::new());
        let mut is_on_page = || {
            total += 1;
            total > self.start && total - self.start <= self.count
        };
        if kinds.contains(&ResourceKind::User) {
            for record in users::candidates(feed, filter).await? {
                let resource = || users::resource(feed, &record);
                if filter.is_none_or(|filter| filter.matches(&resource())) && is_on_page() {
                    resources.push(self.select(resource()));
                }
            }
        }
        if kinds.contains(&ResourceKind::Group) {
            let all = groups::list(feed).await?;
            let only = filter.and_then(|filter| filter.required("id"));
            let reads_members = filter.is_some_and(|filter| filter.reads("members"));
            for (id, group) in
                Vec::from_iter(all.iter().filter(|(id, _)| only.is_none_or(|only| only == *id)))
            {
                let mut resource = group.resource(feed, id);
                if reads_members {
                    resource["members"] = group.members(feed, &all).await?;
                }
                if filter.is_none_or(|filter| filter.matches(&resource)) && is_on_page() {
                    if !reads_members && self.returns_members() {
                        resource["members"] = group.members(feed, &all).await?;
                    }
                    resources.push(self.select(resource));
                }
            }
        }
        Ok(page(total, self.start + 1, resources))
    }

    fn returns_members(&self) -> bool {
        (self.wanted.is_empty() || self.wanted.iter().any(|path| path[0] == "members"))
            && !self.excluded.iter().any(|path| *path == ["members"])
    }

    /// A resource with the attributes that were asked for, and those that it always has.
    pub fn select(&self, mut resource: Value) -> Value {
        let always = ["id", "schemas"].map(|name| (name, resource[name].clone()));
        if !self.wanted.is_empty() {
            prune(&mut resource, &Vec::from_iter(self.wanted.iter().map(Vec::as_slice)), true);
        }
        prune(&mut resource, &Vec::from_iter(self.excluded.iter().map(Vec::as_slice)), false);
        always.into_iter().for_each(|(name, value)| resource[name] = value);
        resource
    }
}

/// Keeps only what these paths lead to, or else only the rest.
fn prune(value: &mut Value, paths: &[&[String]], keeps: bool) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| prune(item, paths, keeps)),
        Value::Object(object) => object.retain(|name, value| {
            let below = paths.iter().filter(|path| path[0].eq_ignore_ascii_case(name));
            let below = Vec::from_iter(below.map(|path| &path[1..]));
            if below.is_empty() || below.iter().any(|rest| rest.is_empty()) {
                return below.is_empty() != keeps;
            }
            prune(value, &below, keeps);
            true
        }),
        _ => {}
    }
}
