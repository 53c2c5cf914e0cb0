//! Progress output.

/// Prints a progress message.
pub fn progress(text: impl std::fmt::Display) {
    eprintln!("chaos: {text}");
}
