//! Policy evaluation.

use proto::routes::Audience;
use proto::shares::AccessRole;
use types::Login;

use super::condition::Condition;
use super::pattern::{Facts, Pattern};

/// A parsed policy.
#[derive(Clone, Debug)]
pub struct Policy {
    pub(super) statements: Vec<Statement>,
}

#[derive(Clone, Debug)]
pub(super) struct Statement {
    pub allows: bool,
    pub who: Who,
    pub actions: Matcher,
    pub resources: Matcher,
    pub conditions: Vec<Condition>,
}

#[derive(Clone, Debug)]
pub(super) enum Who {
    Anyone,
    Only(Vec<Named>),
    /// All principals except these.
    Not(Vec<Named>),
}

/// A principal named in a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Named {
    Person(Login),
    Service(String),
}

/// The calling principal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester<'a> {
    /// An anonymous caller.
    Anonymous,
    /// An authenticated user.
    Person(&'a Login),
    /// A cluster service, by its AWS name.
    Service(&'a str),
}

impl<'a> From<Option<&'a Login>> for Requester<'a> {
    fn from(login: Option<&'a Login>) -> Self {
        login.map_or(Self::Anonymous, Self::Person)
    }
}

/// Matches any of several patterns, or none of them.
#[derive(Clone, Debug)]
pub(super) struct Matcher {
    pub patterns: Vec<Pattern>,
    pub is_negated: bool,
}

/// A request to evaluate.
#[derive(Clone, Copy, Debug)]
pub struct PolicyRequest<'a> {
    /// The calling principal.
    pub who: Requester<'a>,
    /// Such as `s3:GetObject`.
    pub action: &'a str,
    /// Such as `bucket/key`, or `bucket`.
    pub resource: &'a str,
    /// The condition key values.
    pub facts: &'a Facts,
    /// The condition keys whose values exist but cannot be found out. Whatever depends on one holds in a `Deny`, and
    /// fails in an `Allow`.
    pub unknown: &'a [&'a str],
}

/// The result of evaluating a policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolicyDecision {
    /// Explicitly allowed.
    Allowed,
    /// Explicitly denied, overriding any other permission.
    Denied,
    /// No statement applies.
    Silent,
}

impl Policy {
    /// Evaluates the policy. Any deny overrides all allows.
    pub fn decide(&self, request: &PolicyRequest<'_>) -> PolicyDecision {
        let mut verdict = PolicyDecision::Silent;
        for statement in self.statements.iter().filter(|statement| statement.applies_to(request)) {
            if !statement.allows {
                return PolicyDecision::Denied;
            }
            verdict = PolicyDecision::Allowed;
        }
        verdict
    }

    /// Whether it allows anything to unrestricted callers.
    pub fn is_public(&self) -> bool {
        self.statements.iter().any(|statement| {
            let is_for_all = !matches!(statement.who, Who::Only(_));
            statement.allows && is_for_all && !statement.conditions.iter().any(Condition::restricts_callers)
        })
    }

    /// The condition keys it uses, in lower case.
    pub fn facts(&self) -> impl Iterator<Item = &str> {
        let conditions = self.statements.iter().flat_map(|statement| &statement.conditions);
        conditions.map(|condition| &condition.key[..])
    }

    /// Whether it uses a condition key with this prefix.
    pub fn uses_condition_key(&self, fact: &str) -> bool {
        self.facts().any(|key| key.starts_with(fact))
    }

    /// Whom it may admit to an object (`bucket/key`), or else to any, each with the nearest role. Conditions count as
    /// met, and denials as avoidable.
    pub fn audiences(&self, object: Option<&str>) -> Vec<(Audience, AccessRole)> {
        let (facts, mut found) = (Facts::new(), Vec::new());
        for statement in self.statements.iter().filter(|statement| statement.allows) {
            let resources = &statement.resources;
            let may_vary = resources.patterns.iter().any(|pattern| pattern.variables().next().is_some());
            if object.is_some_and(|object| !may_vary && !resources.matches_text(object, &facts)) {
                continue;
            }
            let has = |actions: &[&str]| actions.iter().any(|it| statement.actions.matches_text(it, &facts));
            let reads =
                has(&["s3:getobject", "s3:getobjectversion", "s3:listbucket", "s3:listbucketversions"]);
            let role = match (reads, has(&["s3:putobject", "s3:deleteobject"])) {
                _ if has(&["s3:putobjectacl", "s3:putbucketacl", "s3:putbucketpolicy"]) => {
                    AccessRole::Manager
                }
                (true, true) => AccessRole::Editor,
                (true, false) => AccessRole::Viewer,
                (false, true) => AccessRole::Uploader,
                (false, false) => continue,
            };
            let Who::Only(named) = &statement.who else {
                found.push((Audience::Everybody, role));
                continue;
            };
            found.extend(named.iter().filter_map(|one| match one {
                Named::Person(login) => Some((Audience::Person(login.clone()), role)),
                Named::Service(_) => None,
            }));
        }
        found
    }
}

impl Statement {
    fn applies_to(&self, request: &PolicyRequest<'_>) -> bool {
        let is_one_of = |named: &[Named]| {
            named.iter().any(|one| match (one, request.who) {
                (Named::Person(login), Requester::Person(who)) => login == who,
                (Named::Service(name), Requester::Service(who)) => name == who,
                _ => false,
            })
        };
        let applies = match &self.who {
            // A wildcard allow does not cover services; they must be named.
            Who::Anyone => !(self.allows && matches!(request.who, Requester::Service(_))),
            Who::Only(named) => is_one_of(named),
            Who::Not(named) => !is_one_of(named),
        };
        let is_unknown = |key: &str| request.unknown.contains(&key);
        let has_unknown = |pattern: &Pattern| pattern.variables().any(is_unknown);
        let covers_resource = match self.resources.patterns.iter().any(has_unknown) {
            true => !self.allows,
            false => self.resources.matches_text(request.resource, request.facts),
        };
        let holds = |condition: &Condition| {
            let is_undecided = is_unknown(&condition.key) || condition.patterns().any(has_unknown);
            if is_undecided { !self.allows } else { condition.holds(request.facts) }
        };
        applies
            && self.actions.matches_text(&request.action.to_lowercase(), request.facts)
            && covers_resource
            && self.conditions.iter().all(holds)
    }
}

impl Matcher {
    fn matches_text(&self, text: &str, facts: &Facts) -> bool {
        self.patterns.iter().any(|pattern| pattern.matches_text(text, facts)) != self.is_negated
    }
}
