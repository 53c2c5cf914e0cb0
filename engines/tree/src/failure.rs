//! The two ways in which a command can fail, kept apart by the type system.
//!
//! A refusal is deterministic and becomes the response. A local read failure is specific to this machine and
//! must never become one. Plain errors convert to neither implicitly; `row.rs` classifies read errors in one
//! place.

use types::{Error, Result};

/// A local failure: an unreadable disk, undecodable bytes or an unknown version. This replica stops before
/// the command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Halt(Error);

/// Why a command has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The command is invalid in this state. Every replica gives this response.
    Refused(Error),
    /// This machine cannot compute the result.
    Halted(Halt),
}

impl Halt {
    /// A halt because of `error`.
    pub fn new(error: Error) -> Self {
        Self(error)
    }

    /// Adds context to the message.
    #[must_use]
    pub fn context(self, what: impl std::fmt::Display) -> Self {
        Self(self.0.context(what))
    }

    /// Converts to a plain error, for read paths.
    pub fn into_error(self) -> Error {
        self.0
    }
}

impl Failure {
    /// Converts to a plain error, for read paths, which treat both cases alike.
    pub fn into_error(self) -> Error {
        match self {
            Self::Refused(error) | Self::Halted(Halt(error)) => error,
        }
    }
}

impl From<Halt> for Failure {
    fn from(halt: Halt) -> Self {
        Self::Halted(halt)
    }
}

impl std::fmt::Display for Halt {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// Refuses a command.
pub fn refuse<T>(error: Error) -> Result<T, Failure> {
    Err(Failure::Refused(error))
}

/// Turns a refusal into a response and propagates a halt.
pub fn split_refusal<T>(result: Result<T, Failure>) -> Result<Result<T>, Halt> {
    match result {
        Ok(done) => Ok(Ok(done)),
        Err(Failure::Refused(error)) => Ok(Err(error)),
        Err(Failure::Halted(halt)) => Err(halt),
    }
}
