//! Exit codes and error formatting, as text or JSON.

use env::process::Signal;
use serde_json::json;
use types::{Error, ErrorKind, escape_control_chars};

/// Process exit codes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Exit {
    /// The command succeeded.
    #[default]
    Ok = 0,
    /// The command failed in whole or in part.
    Error = 1,
    /// The arguments are invalid; no request was sent.
    Usage = 2,
    /// The cluster is degraded or has no quorum.
    Degraded = 3,
    /// The command was refused because it could destroy data.
    Unsafe = 4,
    /// Killed by SIGINT, which a shell reports as this code.
    Interrupted = 130,
    /// Killed by SIGTERM, which a shell reports as this code.
    Terminated = 143,
}

impl Exit {
    /// The signal that ended the command.
    pub fn signal(self) -> Option<Signal> {
        match self {
            Exit::Interrupted => Some(Signal::Interrupt),
            Exit::Terminated => Some(Signal::Terminate),
            Exit::Ok | Exit::Error | Exit::Usage | Exit::Degraded | Exit::Unsafe => None,
        }
    }
}

/// Why a command failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// Never [`Exit::Ok`].
    pub exit: Exit,
    /// What happened.
    pub error: Error,
}

/// Result of a command.
pub type Result<T> = std::result::Result<T, Failure>;

impl Failure {
    /// Treats a `Conflict` as the server's refusal of an unsafe change.
    pub fn unsafe_if_conflict(error: Error) -> Self {
        if error.kind() == types::ErrorKind::Conflict {
            Self { exit: Exit::Unsafe, error }
        } else {
            error.into()
        }
    }

    /// A usage error.
    pub fn usage(error: Error) -> Self {
        Self { exit: Exit::Usage, error }
    }

    /// A refusal of a destructive action.
    pub fn refused(message: impl Into<String>) -> Self {
        Self { exit: Exit::Unsafe, error: Error::invalid(message) }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self { exit: Exit::Error, error }
    }
}

/// Formats an error for people: `cloudsync: what: why and what to do`.
pub fn as_line(error: &Error) -> String {
    format!("cloudsync: {}", escape_control_chars(error.message()))
}

/// Prefixes trusted multi-line text with the program name, unless it is help output.
pub fn as_lines(text: &str) -> String {
    let lines: Vec<String> = text.lines().map(escape_control_chars).collect();
    let name = if lines.iter().any(|line| line == "Commands:") { "" } else { "cloudsync: " };
    format!("{name}{}", lines.join("\n"))
}

/// Formats an error as one line of JSON.
pub fn as_json(error: &Error) -> String {
    json!({ "error": { "kind": kind_name(error.kind()), "message": error.message() } }).to_string()
}

/// The stable machine-readable name of an error kind.
pub fn kind_name(kind: ErrorKind) -> &'static str {
    match kind {
        ErrorKind::NotFound => "not_found",
        ErrorKind::Exists => "exists",
        ErrorKind::Conflict => "conflict",
        ErrorKind::Denied => "denied",
        ErrorKind::Invalid => "invalid",
        ErrorKind::StaleEpoch => "stale_epoch",
        ErrorKind::Busy => "busy",
        ErrorKind::Unavailable => "unavailable",
        ErrorKind::Corrupt => "corrupt",
        ErrorKind::Internal => "internal",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_are_fixed() {
        let codes = [Exit::Ok, Exit::Error, Exit::Usage, Exit::Degraded, Exit::Unsafe].map(|exit| exit as u8);
        assert_eq!(codes, [0, 1, 2, 3, 4]);
        assert_eq!(Failure::from(Error::invalid("x")).exit, Exit::Error);
        assert_eq!(Failure::usage(Error::invalid("x")).exit, Exit::Usage);
        assert_eq!(Failure::refused("x").exit, Exit::Unsafe);
    }

    #[test]
    fn errors_read_well() {
        let error = Error::not_found("/a does not exist").context("stat");
        assert_eq!(as_line(&error), "cloudsync: stat: /a does not exist");
        assert_eq!(as_line(&Error::not_found("/a\nremoved /b")), r"cloudsync: /a\nremoved /b");
        assert_eq!(
            as_lines("no such command\n\nUsage: x\u{1b}"),
            "cloudsync: no such command\n\nUsage: x\\u{1b}"
        );
        assert_eq!(as_lines("Files\n\nCommands:\n  put"), "Files\n\nCommands:\n  put");
        assert_eq!(as_json(&error), r#"{"error":{"kind":"not_found","message":"stat: /a does not exist"}}"#);
    }

    #[test]
    fn every_kind_has_a_unique_name() {
        let names: std::collections::BTreeSet<&str> = ErrorKind::ALL.into_iter().map(kind_name).collect();
        assert_eq!(names.len(), ErrorKind::ALL.len());
    }
}
