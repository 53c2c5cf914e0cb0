//! What a policy says to a question.

use types::Login;

use super::condition::Condition;
use super::pattern::{Facts, Pattern};

/// A policy that can be asked.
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
    Everybody,
    Only(Vec<Named>),
    /// Everybody else.
    Not(Vec<Named>),
}

/// Somebody whom a statement names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Named {
    Person(Login),
    Service(String),
}

/// Who asks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Requester<'a> {
    /// Somebody who has not said who they are.
    Stranger,
    /// Somebody who has an account.
    Person(&'a Login),
    /// A part of the cluster, by the name that AWS has for it.
    Service(&'a str),
}

impl<'a> From<Option<&'a Login>> for Requester<'a> {
    fn from(login: Option<&'a Login>) -> Self {
        login.map_or(Self::Stranger, Self::Person)
    }
}

/// Several patterns, one of which has to fit; or none of them.
#[derive(Clone, Debug)]
pub(super) struct Matcher {
    pub patterns: Vec<Pattern>,
    pub is_negated: bool,
}

/// What a request is about to do.
#[derive(Clone, Copy, Debug)]
pub struct PolicyQuestion<'a> {
    /// Who asks.
    pub who: Requester<'a>,
    /// Such as `s3:GetObject`.
    pub action: &'a str,
    /// Such as `bucket/key`, or `bucket`.
    pub resource: &'a str,
    /// What conditions can be about.
    pub facts: &'a Facts,
}

/// What a policy says to a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolicyDecision {
    /// It is allowed, whoever else may not know.
    Allowed,
    /// It is not allowed, whoever else would allow it.
    Denied,
    /// It has no statement about it.
    Silent,
}

impl Policy {
    /// What it says: one statement that denies is more than all that allow.
    pub fn decide(&self, question: &PolicyQuestion<'_>) -> PolicyDecision {
        let mut verdict = PolicyDecision::Silent;
        for statement in self.statements.iter().filter(|statement| statement.is_about(question)) {
            if !statement.allows {
                return PolicyDecision::Denied;
            }
            verdict = PolicyDecision::Allowed;
        }
        verdict
    }

    /// True when it allows something to people whom nothing narrows down.
    pub fn is_public(&self) -> bool {
        self.statements.iter().any(|statement| {
            let is_for_all = !matches!(statement.who, Who::Only(_));
            statement.allows && is_for_all && !statement.conditions.iter().any(Condition::narrows)
        })
    }

    /// The facts that its conditions are about, in lower-case letters.
    pub fn facts(&self) -> impl Iterator<Item = &str> {
        let conditions = self.statements.iter().flat_map(|statement| &statement.conditions);
        conditions.map(|condition| &condition.key[..])
    }

    /// True when a condition is about a fact whose name begins so.
    pub fn asks_for(&self, fact: &str) -> bool {
        self.facts().any(|key| key.starts_with(fact))
    }
}

impl Statement {
    fn is_about(&self, question: &PolicyQuestion<'_>) -> bool {
        let is_one_of = |named: &[Named]| {
            named.iter().any(|one| match (one, question.who) {
                (Named::Person(login), Requester::Person(who)) => login == who,
                (Named::Service(name), Requester::Service(who)) => name == who,
                _ => false,
            })
        };
        let is_meant = match &self.who {
            // What is open to everybody is not open to a service: it does nothing unless it is named.
            Who::Everybody => !(self.allows && matches!(question.who, Requester::Service(_))),
            Who::Only(named) => is_one_of(named),
            Who::Not(named) => !is_one_of(named),
        };
        is_meant
            && self.actions.fits(&question.action.to_lowercase(), question.facts)
            && self.resources.fits(question.resource, question.facts)
            && self.conditions.iter().all(|condition| condition.holds(question.facts))
    }
}

impl Matcher {
    fn fits(&self, text: &str, facts: &Facts) -> bool {
        self.patterns.iter().any(|pattern| pattern.fits(text, facts)) != self.is_negated
    }
}
