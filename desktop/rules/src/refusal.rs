//! What it means when the cluster does not take a change.

use types::{Error, ErrorCause, ErrorCode, ErrorKind, Result};

/// The kinds of refusal that a device treats differently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The cluster does not answer.
    Offline,
    /// Another change came first, and the journal will show it.
    Race,
    /// The user lacks the right, or the device was signed out. Only in that case can it not read its own folder either.
    Denied,
    /// Somebody else's lock covers it.
    Locked,
    /// A quota is used up.
    NoRoom,
    /// Anything else.
    Other,
}

impl Refusal {
    /// Classifies an error.
    pub fn of(error: &Error) -> Self {
        match (error.kind(), error.code()) {
            (_, Some(ErrorCode::FileIsLocked)) => Self::Locked,
            (_, Some(ErrorCode::NoRoom)) => Self::NoRoom,
            _ if error.is_transient() => Self::Offline,
            (ErrorKind::Denied, None) => Self::Denied,
            (ErrorKind::Conflict | ErrorKind::Exists | ErrorKind::NotFound, _) => Self::Race,
            _ => Self::Other,
        }
    }

    /// Whether a deletion or a move is undone rather than tried again, when it would surprise everybody. Content is never
    /// undone.
    pub fn undoes(self) -> bool {
        matches!(self, Self::Denied | Self::Locked)
    }

    /// Whether it usually passes by itself, so that the user hears of it only if it persists.
    pub fn is_passing(self) -> bool {
        matches!(self, Self::Offline | Self::Race)
    }
}

/// Whether the user has lost a shared folder, so that its files leave the device. No other refusal removes anything.
pub fn ends_access(error: &Error) -> bool {
    error.finer_cause() == Some(ErrorCause::AccessEnded)
}

/// Why a whole folder cannot be followed, for its user.
pub fn explain(error: &Error) -> String {
    match Refusal::of(error) {
        // An agent without that permission gets "no route to host".
        Refusal::Offline if cfg!(target_os = "macos") => format!(
            "the server is not available ({}): if it is on your network, allow cloudsync under Privacy & Security, Local Network",
            error.message()
        ),
        Refusal::Offline => format!("the server is not available ({})", error.message()),
        _ => error.to_string(),
    }
}

/// The outcome of an atomic batch: the refusal that stopped it, rather than one of those that only point to it.
pub fn outcome<T>(results: Vec<Result<T>>) -> Result<()> {
    let errors = results.into_iter().filter_map(Result::err);
    errors.min_by_key(|error| (error.kind(), error.code()) == (ErrorKind::Conflict, None)).map_or(Ok(()), Err)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_fails_with_its_cause() {
        let full = Error::denied("the quota is used up").with_code(ErrorCode::NoRoom);
        let results: Vec<Result<()>> = vec![Err(Error::conflict("not done")), Err(full.clone())];
        assert_eq!((outcome(results), outcome(vec![Ok(())])), (Err(full), Ok(())));
    }
}
