//! Progress and result output.

use std::io::Write;

/// A line of progress.
pub fn progress(text: impl std::fmt::Display) {
    eprintln!("sim: {text}");
}

/// Prints a result line, ignoring a closed pipe.
pub fn print(text: impl std::fmt::Display) {
    let _ = writeln!(std::io::stdout(), "{text}");
}
