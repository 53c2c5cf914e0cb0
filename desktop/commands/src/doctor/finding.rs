//! What a check has found.

use types::Error;

/// The result of one check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// What was checked.
    pub subject: &'static str,
    /// What was found.
    pub found: String,
    /// The suggested fix; `None` if the check passed.
    pub remedy: Option<String>,
}

impl Finding {
    /// A check that passed.
    pub fn good(subject: &'static str, found: impl Into<String>) -> Self {
        Self { subject, found: found.into(), remedy: None }
    }

    /// A check that failed.
    pub fn bad(subject: &'static str, found: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self { subject, found: found.into(), remedy: Some(remedy.into()) }
    }

    /// A finding with the error's message, whatever its kind.
    pub fn error(subject: &'static str, error: &Error, remedy: &str) -> Self {
        Self::bad(subject, error.message(), remedy)
    }
}
