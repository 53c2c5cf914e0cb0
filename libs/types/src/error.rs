//! The system's error type. The kind tells a caller how to react; the optional code identifies the exact
//! condition. The message is for humans, and no logic depends on its wording. The optional reason lets an app
//! use words of its own.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::error_cause::ErrorCause;
use crate::error_code::{ErrorCode, released_code};
use crate::error_kind::ErrorKind;
use crate::limits::{DISK_FULL_RETRY_MS, LOG_FULL_RETRY_MS};
use crate::reason::{self, ErrorReason, without_marks};

/// How a caller should react to an error. Derived from the kind, never from the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Advice {
    /// Try the same request again after this many milliseconds.
    Retry(u64),
    /// Fetch the cluster map, then try again.
    RefreshMap,
    /// Show the message to the user.
    AskUser,
    /// Report it; trying again does not help.
    GiveUp,
}

/// The error type shared by all crates and sent over the network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "WireError", into = "WireError")]
pub struct Error {
    kind: ErrorKind,
    message: Box<str>,
    retry_after_ms: u32,
    code: Option<ErrorCode>,
    cause: Option<ErrorCause>,
    reason: Option<Box<ErrorReason>>,
}

/// The serialized form of an error, used in messages and rows.
#[derive(Serialize, Deserialize)]
struct WireError {
    kind: ErrorKind,
    /// Followed by [`Error::encoded_reason`].
    message: String,
    detail: u32,
}

/// Result with the system's error.
pub type Result<T, E = Error> = std::result::Result<T, E>;

macro_rules! constructors {
    ($($(#[$doc:meta])* $name:ident => $kind:ident),* $(,)?) => {
        impl Error {
            $($(#[$doc])* pub fn $name(message: impl Into<String>) -> Self { Self::new(ErrorKind::$kind, message) })*
        }
    };
}

constructors! {
    /// A [`ErrorKind::NotFound`] error.
    not_found => NotFound,
    /// A [`ErrorKind::Exists`] error.
    exists => Exists,
    /// A [`ErrorKind::Conflict`] error.
    conflict => Conflict,
    /// A [`ErrorKind::Denied`] error.
    denied => Denied,
    /// A [`ErrorKind::Invalid`] error.
    invalid => Invalid,
    /// A [`ErrorKind::StaleEpoch`] error.
    stale_epoch => StaleEpoch,
    /// A [`ErrorKind::Unavailable`] error.
    unavailable => Unavailable,
    /// A [`ErrorKind::Corrupt`] error.
    corrupt => Corrupt,
    /// A [`ErrorKind::Internal`] error.
    internal => Internal,
}

impl Error {
    /// An error of `kind`; the message says what happened and what to do.
    pub fn new(kind: ErrorKind, message: impl Into<String>) -> Self {
        let message = without_marks(message.into());
        Self { kind, message, retry_after_ms: 0, code: None, cause: None, reason: None }
    }

    /// Nothing is at this path.
    pub fn missing(path: &impl fmt::Display) -> Self {
        Self::not_found(format!("{path} does not exist")).because(reason::missing(path))
    }

    /// A [`ErrorKind::Busy`] error that asks the caller to come back after `retry_after_ms`.
    pub fn busy(message: impl Into<String>, retry_after_ms: u32) -> Self {
        Self { retry_after_ms, ..Self::new(ErrorKind::Busy, message) }
    }

    /// A partition's leader is out of disk space.
    pub fn log_full(message: impl Into<String>) -> Self {
        Self::busy(message, LOG_FULL_RETRY_MS).with_cause(ErrorCause::LogIsFull)
    }

    /// Whether this is an [`Error::log_full`].
    pub fn is_log_full(&self) -> bool {
        self.cause == Some(ErrorCause::LogIsFull)
    }

    /// True if the other program speaks another protocol.
    pub fn is_other_protocol(&self) -> bool {
        self.cause == Some(ErrorCause::OtherProtocol)
    }

    /// Reconstructs an error that was sent or stored with this [`Error::detail`]. The text is its message
    /// and any [`Error::encoded_reason`]. An error that was stored without its code gets it from the message; no
    /// other place may do that.
    pub fn received(kind: ErrorKind, text: impl Into<String>, detail: u32) -> Self {
        let text: String = text.into();
        let (message, reason) = ErrorReason::split_off(&text);
        let error = Self::new(kind, message).because(reason);
        let (code, cause) = match kind {
            ErrorKind::Busy => (None, None),
            _ => (ErrorCode::from_number(detail), ErrorCause::from_number(detail)),
        };
        let retry_after_ms = if kind == ErrorKind::Busy { detail } else { 0 };
        Self { retry_after_ms, code: code.or_else(|| released_code(kind, &error.message)), cause, ..error }
    }

    /// The error's category; see [`Error::advice`].
    pub fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// The exact condition, for cases where the kind is too coarse.
    pub fn code(&self) -> Option<ErrorCode> {
        self.code
    }

    /// Sets or clears the code. The code of a `Busy` error is not serialized.
    #[must_use]
    pub fn with_code(self, code: impl Into<Option<ErrorCode>>) -> Self {
        Self { code: code.into(), ..self }
    }

    /// The condition, if neither the kind nor a code names it.
    pub fn finer_cause(&self) -> Option<ErrorCause> {
        self.cause
    }

    /// Sets or clears the finer cause. Inside a message, it is serialized only if [`Error::detail`] has room for it.
    #[must_use]
    pub fn with_cause(self, cause: impl Into<Option<ErrorCause>>) -> Self {
        Self { cause: cause.into(), ..self }
    }

    /// What an app explains it by.
    pub fn reason(&self) -> Option<&ErrorReason> {
        self.reason.as_deref()
    }

    /// Sets or clears the reason.
    #[must_use]
    pub fn because(self, reason: impl Into<Option<ErrorReason>>) -> Self {
        Self { reason: reason.into().map(Box::new), ..self }
    }

    /// What is sent and stored behind the message. Without a reason it is empty, as in earlier releases.
    pub fn encoded_reason(&self) -> String {
        self.reason().map(ErrorReason::encode).unwrap_or_default()
    }

    /// The answer to a request that the program does not serve.
    pub fn unknown_method(number: u16) -> Self {
        Self::invalid(format!("this node does not serve method {number}"))
    }

    /// The number serialized with the kind and message: the retry delay for `Busy`, otherwise the code, the finer
    /// cause, or 0.
    pub fn detail(&self) -> u32 {
        match self.kind {
            ErrorKind::Busy => self.retry_after_ms,
            _ => self.code.map(ErrorCode::number).or(self.cause.map(ErrorCause::number)).unwrap_or(0),
        }
    }

    /// The message, without the kind.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Prefixes the message with what was being done: `put a.txt: no quorum …`.
    #[must_use]
    pub fn context(mut self, what: impl fmt::Display) -> Self {
        self.message = without_marks(format!("{what}: {}", self.message));
        self
    }

    /// Replaces the message. The reason goes too, since it would still tell what the old one did.
    #[must_use]
    pub fn reworded(self, message: String) -> Self {
        Self { message: without_marks(message), reason: None, ..self }
    }

    /// Edits the message and the reason's values alike, as when a path gets another name.
    #[must_use]
    pub fn edited(mut self, edit: impl Fn(&str) -> String) -> Self {
        self.message = without_marks(edit(&self.message));
        if let Some(reason) = &mut self.reason {
            reason.edit_values(edit);
        }
        self
    }

    /// What the caller should do.
    pub fn advice(&self) -> Advice {
        match self.kind {
            ErrorKind::Busy => Advice::Retry(u64::from(self.retry_after_ms.max(1))),
            ErrorKind::Unavailable => Advice::Retry(100),
            ErrorKind::StaleEpoch => Advice::RefreshMap,
            ErrorKind::NotFound
            | ErrorKind::Exists
            | ErrorKind::Conflict
            | ErrorKind::Denied
            | ErrorKind::Invalid => Advice::AskUser,
            ErrorKind::Corrupt | ErrorKind::Internal => Advice::GiveUp,
        }
    }

    /// True when the same request may succeed later without user intervention.
    pub fn is_transient(&self) -> bool {
        matches!(self.advice(), Advice::Retry(_) | Advice::RefreshMap)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.kind, self.message)
    }
}

impl std::error::Error for Error {}

impl From<std::io::Error> for Error {
    /// Disk and socket errors keep their text; the kind says what the caller can do.
    fn from(e: std::io::Error) -> Self {
        use std::io::ErrorKind as Io;
        let kind = match e.kind() {
            Io::NotFound => ErrorKind::NotFound,
            Io::AlreadyExists => ErrorKind::Exists,
            Io::PermissionDenied | Io::ReadOnlyFilesystem => ErrorKind::Denied,
            // Retryable: disk space may be freed.
            Io::StorageFull | Io::QuotaExceeded => ErrorKind::Busy,
            Io::InvalidInput | Io::NotADirectory | Io::IsADirectory => ErrorKind::Invalid,
            Io::InvalidData | Io::UnexpectedEof => ErrorKind::Corrupt,
            _ => ErrorKind::Unavailable,
        };
        let retry_after_ms = if kind == ErrorKind::Busy { DISK_FULL_RETRY_MS } else { 0 };
        Self { retry_after_ms, ..Self::new(kind, e.to_string()) }
    }
}

impl From<WireError> for Error {
    fn from(WireError { kind, message, detail }: WireError) -> Self {
        Self::received(kind, message, detail)
    }
}

impl From<Error> for WireError {
    fn from(error: Error) -> Self {
        let message = format!("{}{}", error.message, error.encoded_reason());
        Self { kind: error.kind, detail: error.detail(), message }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_advice_and_text() {
        for kind in ErrorKind::ALL {
            let error = Error::new(kind, "m");
            assert!(error.to_string().ends_with(": m"));
            assert_eq!(
                error.is_transient(),
                matches!(kind, ErrorKind::Busy | ErrorKind::Unavailable | ErrorKind::StaleEpoch)
            );
        }
    }

    #[test]
    fn io_errors_carry_advice() {
        use std::io::ErrorKind as Io;
        for (io, want) in [
            (Io::NotFound, Advice::AskUser),
            (Io::ReadOnlyFilesystem, Advice::AskUser),
            (Io::StorageFull, Advice::Retry(5000)),
            (Io::TimedOut, Advice::Retry(100)),
            (Io::UnexpectedEof, Advice::GiveUp),
        ] {
            assert_eq!(Error::from(std::io::Error::from(io)).advice(), want, "{io}");
        }
    }

    #[test]
    fn a_code_survives_rewording_and_serialization() {
        let error = Error::not_found("gone").with_code(ErrorCode::NoObject);
        let wrapped = error.clone().context("a.txt").reworded("it is not there any more".to_owned());
        assert_eq!(wrapped.code(), Some(ErrorCode::NoObject));
        assert_eq!((wrapped.detail(), wrapped.advice()), (1, Advice::AskUser));
        for sent in [
            wrapped,
            error,
            Error::not_found("gone"),
            Error::busy("full", 250),
            Error::denied("no").with_cause(ErrorCause::AgainstRules),
        ] {
            assert_eq!(Error::received(sent.kind(), sent.message(), sent.detail()), sent);
        }
    }

    #[test]
    fn a_reason_follows_its_message() {
        let error = Error::missing(&"/a").context("put");
        assert_eq!(error.reason(), Some(&reason::missing(&"/a")));
        assert_eq!(Error::from(WireError::from(error.clone())), error);
        let renamed = error.clone().edited(|text| text.replace("/a", "/Team/a"));
        assert_eq!(renamed, Error::missing(&"/Team/a").context("put"));
        assert_eq!(error.reworded("ask its owner".to_owned()).reason(), None);
    }

    #[test]
    fn quoted_text_neither_forges_nor_breaks_a_reason() {
        let (text, real) = ("a\0locked\0eve", Error::missing(&"/a"));
        for error in [
            Error::invalid(text),
            Error::missing(&text),
            real.clone().context(text),
            real.clone().reworded(text.to_owned()),
            real.edited(|_| text.to_owned()),
        ] {
            assert!(error.message().contains(r"a\0locked\0eve"), "{error:?}");
            assert_eq!(Error::from(WireError::from(error.clone())), error);
        }
    }

    #[test]
    fn errors_without_codes_are_classified_by_message() {
        let code = |kind, text, detail| Error::received(kind, text, detail).code();
        let text = "there is no object of this key";
        assert_eq!(code(ErrorKind::NotFound, text, 0), Some(ErrorCode::NoObject));
        assert_eq!(
            code(ErrorKind::NotFound, text, ErrorCode::NoVersion.number()),
            Some(ErrorCode::NoVersion)
        );
        assert_eq!(Error::not_found(text).code(), None, "this build sets codes explicitly");
        // The retry delay of a `Busy` error must not be read as a code.
        assert_eq!(code(ErrorKind::Busy, "full", 1), None);
    }

    #[test]
    fn context_reads_from_the_outside_in() {
        let error = Error::not_found("no such file").context("a.txt").context("put");
        assert_eq!(error.to_string(), "not found: put: a.txt: no such file");
    }
}
