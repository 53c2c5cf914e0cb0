//! Progress output.

/// Prints a progress message.
pub fn say(text: impl std::fmt::Display) {
    eprintln!("chaos: {text}");
}
