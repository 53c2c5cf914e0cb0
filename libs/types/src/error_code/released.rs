//! The messages of errors that are kept without their codes: in the answers that a partition cached below feature level
//! 6, and with the kind `Busy`. They must not change. All other messages may be reworded.

use super::ErrorCode;
use crate::error_kind::ErrorKind;

/// Message substrings that imply a code, each with its error kind.
const KNOWN_MESSAGES: &[(ErrorKind, &str, ErrorCode)] = &[
    (ErrorKind::NotFound, "there is no object of this key", ErrorCode::NoObject),
    (ErrorKind::NotFound, "the object has no such version", ErrorCode::NoVersion),
    (ErrorKind::NotFound, "there is no such upload: it was completed, or aborted", ErrorCode::NoUpload),
    (ErrorKind::Invalid, "a part is not there, or has another tag: upload it again", ErrorCode::NoPart),
    (ErrorKind::Invalid, "a part that is not the last one is too small", ErrorCode::PartIsSmall),
    (ErrorKind::Conflict, "the object is not as the condition says", ErrorCode::ConditionFailed),
    (
        ErrorKind::Conflict,
        "the version is locked: it can be removed when its time is over",
        ErrorCode::ObjectIsLocked,
    ),
    (ErrorKind::Conflict, "the object does not end there", ErrorCode::NotAtEnd),
    (ErrorKind::Exists, "you have a bucket of this name already", ErrorCode::BucketIsYours),
    (
        ErrorKind::Busy,
        "garbage collection has passed since its chunks were stored: send the file again",
        ErrorCode::ReceiptIsOld,
    ),
    (
        ErrorKind::Conflict,
        "this slot has used up its part of the account's quota",
        ErrorCode::AllotmentIsShort,
    ),
    (ErrorKind::Conflict, "remove something, or ask an administrator for more", ErrorCode::NoRoom),
    (ErrorKind::Denied, " has run out: sign in again", ErrorCode::SignInAgain),
    (ErrorKind::Denied, " has changed: sign in again", ErrorCode::SignInAgain),
    (ErrorKind::Denied, "the pass was not made by this cluster: sign in again", ErrorCode::SignInAgain),
    (ErrorKind::Denied, "wrong name or password", ErrorCode::WrongPassword),
    (ErrorKind::Denied, "the old password is wrong", ErrorCode::WrongPassword),
    (ErrorKind::Conflict, "this account asks for a code as well", ErrorCode::CodeNeeded),
    (ErrorKind::Denied, "the peer refuses our certificate", ErrorCode::CertificateRefused),
];

/// Infers the code of an error that arrived without one.
pub(crate) fn released_code(kind: ErrorKind, message: &str) -> Option<ErrorCode> {
    let is_match = |(known_kind, fragment, _): &&(ErrorKind, &str, ErrorCode)| {
        *known_kind == kind && message.contains(fragment)
    };
    KNOWN_MESSAGES.iter().find(is_match).map(|(_, _, code)| *code)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Error;

    /// Complete messages, exactly as the released build produces them.
    #[test]
    fn released_messages_have_their_codes() {
        for (released, want) in [
            (Error::not_found("there is no object of this key"), ErrorCode::NoObject),
            (Error::not_found("the object has no such version"), ErrorCode::NoVersion),
            (Error::not_found("there is no such upload: it was completed, or aborted"), ErrorCode::NoUpload),
            (Error::invalid("a part is not there, or has another tag: upload it again"), ErrorCode::NoPart),
            (Error::invalid("a part that is not the last one is too small"), ErrorCode::PartIsSmall),
            (Error::conflict("the object is not as the condition says"), ErrorCode::ConditionFailed),
            (
                Error::conflict("the version is locked: it can be removed when its time is over"),
                ErrorCode::ObjectIsLocked,
            ),
            (Error::conflict("the object does not end there"), ErrorCode::NotAtEnd),
            (Error::exists("you have a bucket of this name already"), ErrorCode::BucketIsYours),
            (
                Error::busy(
                    "garbage collection has passed since its chunks were stored: send the file again",
                    100,
                ),
                ErrorCode::ReceiptIsOld,
            ),
            (
                Error::conflict("this slot has used up its part of the account's quota"),
                ErrorCode::AllotmentIsShort,
            ),
            (
                Error::conflict(
                    "the quota of ann is used up by all that they own together: remove something, or ask an administrator for more",
                ),
                ErrorCode::NoRoom,
            ),
            (
                Error::conflict(
                    "the quota is used up: 5 of 6 bytes are taken, and this needs 2 more; remove something, or ask an administrator for more",
                ),
                ErrorCode::NoRoom,
            ),
            (Error::denied("the pass of ann has run out: sign in again"), ErrorCode::SignInAgain),
            (Error::denied("something about ann has changed: sign in again"), ErrorCode::SignInAgain),
            (
                Error::denied("the pass was not made by this cluster: sign in again with `cloudsync login`"),
                ErrorCode::SignInAgain,
            ),
            (Error::denied("wrong name or password"), ErrorCode::WrongPassword),
            (Error::denied("the old password is wrong"), ErrorCode::WrongPassword),
            (
                Error::conflict(
                    "this account asks for a code as well: of its authenticator, or a recovery code",
                ),
                ErrorCode::CodeNeeded,
            ),
            (
                Error::denied(
                    "the peer refuses our certificate: it was revoked; ask an administrator for new credentials",
                ),
                ErrorCode::CertificateRefused,
            ),
        ] {
            for released in [released.clone(), released.context("/a/b")] {
                assert_eq!(released_code(released.kind(), released.message()), Some(want), "{released}");
            }
        }
    }

    /// File names and instructions to the user must not imply a code either.
    #[test]
    fn other_messages_have_no_code() {
        for error in [
            Error::denied("you may not read /sign in again"),
            Error::denied("this device was signed out, or its token is wrong: sign in again"),
            Error::not_found("the object is not as the condition says"),
        ] {
            assert_eq!(released_code(error.kind(), error.message()), None, "{error}");
        }
    }
}
