//! Finds the parts of a policy that can never match. A `Deny` with one protects less than its author thinks.

use types::{Error, Login, Result};

use super::actions::{ON_BUCKETS, ON_OBJECTS};
use super::condition::Condition;
use super::decide::Matcher;
use super::decide::{Named, Policy, Statement, Who};
use super::pattern::{Facts, Pattern};

/// The only service that acts on buckets.
pub const LOGGING_SERVICE: &str = "logging.s3.amazonaws.com";

impl Policy {
    /// `Invalid` names the first such part. `is_key` knows the condition keys, which are also the variables.
    pub fn check(&self, bucket: &str, is_key: fn(&str) -> bool) -> Result<()> {
        let flaw = self.statements.iter().find_map(|one| {
            one.unknown_name(is_key).or_else(|| one.mismatch(bucket)).or_else(|| one.excludes_all())
        });
        flaw.map_or(Ok(()), |flaw| Err(Error::invalid(flaw)))
    }

    /// The people whom it names.
    pub fn people(&self) -> impl Iterator<Item = &Login> {
        let named = self.statements.iter().flat_map(Statement::named);
        named.filter_map(|one| if let Named::Person(login) = one { Some(login) } else { None })
    }
}

impl Statement {
    fn named(&self) -> &[Named] {
        match &self.who {
            Who::Anyone => &[],
            Who::Only(named) | Who::Not(named) => named,
        }
    }

    fn unknown_name(&self, is_key: fn(&str) -> bool) -> Option<String> {
        if let Some(condition) = self.conditions.iter().find(|condition| !is_key(&condition.key)) {
            return Some(format!("Policy has an invalid condition key: {} is not supported", condition.key));
        }
        let patterns =
            self.resources.patterns.iter().chain(self.conditions.iter().flat_map(|it| it.patterns()));
        if let Some(name) = patterns.flat_map(Pattern::variables).find(|name| !is_key(name)) {
            return Some(format!("Policy has an invalid variable: {name} is not supported"));
        }
        // Ceph's suite expects that an `Allow` may name any service.
        let is_unknown =
            |one: &Named| !self.allows && matches!(one, Named::Service(name) if name != LOGGING_SERVICE);
        if matches!(&self.who, Who::Only(named) if named.iter().all(is_unknown)) {
            return Some(format!(
                "Invalid principal in policy: name accounts, or the service {LOGGING_SERVICE}"
            ));
        }
        let unknown = self.actions.patterns.iter().find(|action| targets_of(action) == [false; 2])?;
        Some(format!("Policy has invalid action: {unknown}"))
    }

    fn excludes_all(&self) -> Option<String> {
        let is_none = |matcher: &Matcher| {
            matcher.is_negated
                && matcher.patterns.iter().any(|one| ["*", "s3:*"].contains(&&one.to_string()[..]))
        };
        (is_none(&self.actions)
            || is_none(&self.resources)
            || self.conditions.iter().any(Condition::has_no_value))
        .then(|| "Policy has a statement that excludes everything, or a condition without values".to_owned())
    }

    /// Every part of a `Deny` must be able to match. An `Allow` only has to name the bucket, as Ceph's suite expects.
    fn mismatch(&self, bucket: &str) -> Option<String> {
        let (actions, resources) = (&self.actions.patterns, &self.resources.patterns);
        let reach = |resource: &Pattern| resource.reach_in(bucket);
        let reached = [0, 1].map(|kind| resources.iter().any(|resource| reach(resource)[kind]));
        let foreign = resources.iter().find(|resource| reach(resource) == [false; 2]);
        if let Some(resource) =
            foreign.filter(|_| !self.allows || self.resources.is_negated || reached == [false; 2])
        {
            return Some(format!("Policy has invalid resource: {resource} is not in the bucket {bucket}"));
        }
        let applies =
            |action: &Pattern| targets_of(action).into_iter().zip(reached).any(|(one, other)| one && other);
        if self.actions.is_negated || self.resources.is_negated || self.allows {
            return None;
        }
        let action = actions.iter().find(|action| !applies(action))?;
        let wanted = if reached[0] { "/*" } else { "" };
        Some(format!(
            "Action does not apply to any resource(s) in statement: {action} needs arn:aws:s3:::{bucket}{wanted}"
        ))
    }
}

/// Whether it names an action on buckets, and one on objects.
fn targets_of(action: &Pattern) -> [bool; 2] {
    let is_named = |name: &str| action.matches_text(&format!("s3:{}", name.to_lowercase()), &Facts::new());
    [ON_BUCKETS, ON_OBJECTS].map(|names| names.split(' ').any(is_named))
}
