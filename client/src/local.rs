//! Converts local file system errors, adding advice and keeping them distinct from cluster errors.

use std::io;

use env::disk::Cause;
use types::{Error, ErrorKind};

/// Converts a local I/O error. A full disk, which may affect other files too, is `Busy`; all other errors are
/// permanent and specific to this file. The caller adds the path.
pub fn local(error: io::Error) -> Error {
    let advice = match (Cause::of(&error), error.kind()) {
        (Cause::Space, _) => ": free some space, or choose another destination",
        (_, io::ErrorKind::ReadOnlyFilesystem) => ": choose another place",
        (Cause::Medium, _) => ": check that disk",
        _ => "",
    };
    let (cause, text) = (Cause::of(&error), format!("{error}{advice}"));
    let error = Error::from(error);
    match cause {
        Cause::Space if error.kind() == ErrorKind::Busy => error.reworded(text),
        Cause::Medium => Error::new(ErrorKind::Corrupt, text),
        _ if error.is_transient() => Error::new(ErrorKind::Invalid, text),
        _ => error.reworded(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_say_the_cause_and_what_to_do() {
        // Linux errno values: ENOSPC, EDQUOT, EROFS, EIO, EACCES and EMFILE.
        for (code, kind, want) in [
            (28, ErrorKind::Busy, "No space left on device (os error 28): free some space"),
            (122, ErrorKind::Busy, "Disk quota exceeded (os error 122): free some space"),
            (30, ErrorKind::Denied, "Read-only file system (os error 30): choose another place"),
            (5, ErrorKind::Corrupt, "Input/output error (os error 5): check that disk"),
            (13, ErrorKind::Denied, "Permission denied (os error 13)"),
            (24, ErrorKind::Invalid, "Too many open files (os error 24)"),
        ] {
            let error = local(io::Error::from_raw_os_error(code));
            assert_eq!(error.kind(), kind, "{error}");
            assert!(error.message().starts_with(want), "{error}");
        }
    }

    #[test]
    fn only_a_lack_of_space_affects_other_files() {
        for code in (1..133).filter(|code| ![28, 122].contains(code)) {
            let error = local(io::Error::from_raw_os_error(code));
            assert!(!error.is_transient(), "{error}");
        }
    }
}
