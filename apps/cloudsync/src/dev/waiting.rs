//! Cluster startup progress: one updating line on a terminal, otherwise one line per kind of wait.

use commands::progress::{draw, is_drawable};

use std::collections::BTreeSet;
use std::io::Write;
use std::sync::Mutex;

/// Displays progress until dropped.
#[derive(Debug)]
pub struct StartupProgress {
    is_drawn: bool,
    /// Kinds of wait already printed.
    printed: Mutex<BTreeSet<String>>,
}

impl StartupProgress {
    /// Starts reporting on standard error.
    pub fn start() -> Self {
        Self { is_drawn: is_drawable(), printed: Mutex::default() }
    }

    /// Reports the current reason for waiting.
    pub fn report(&self, what: &str) {
        let text = format!("waiting: {what}");
        if self.is_drawn {
            // Writing to the last column would wrap the cursor.
            let width = env::process::terminal_width().saturating_sub(1);
            draw(&text.chars().take(width).collect::<String>());
        } else if self.is_new_kind(what) {
            // There is nowhere to report a closed standard error.
            let _ = writeln!(std::io::stderr(), "{text}");
        }
    }

    fn is_new_kind(&self, what: &str) -> bool {
        let mut printed = self.printed.lock().unwrap_or_else(|e| e.into_inner());
        let count = printed.len();
        printed.extend(kinds(what));
        printed.len() > count
    }
}

impl Drop for StartupProgress {
    fn drop(&mut self) {
        if self.is_drawn {
            draw("");
        }
    }
}

/// The reasons for waiting, without counts or partition ids.
fn kinds(what: &str) -> impl Iterator<Item = String> {
    let parts = what.split(", ").filter(|part| part.contains(": ") || !part.starts_with("partition"));
    let words = parts.map(|part| part.split_once(": ").map_or(part, |(_, problem)| problem));
    let is_word = |word: &&str| !word.starts_with(|c: char| c.is_ascii_digit());
    words
        .map(move |part| part.split(' ').filter(is_word).collect::<Vec<_>>().join(" "))
        .filter(|kind| !kind.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_wait_is_printed_once() {
        let waiting = StartupProgress { is_drawn: false, printed: Mutex::default() };
        for (what, want) in [
            ("no answer yet", true),
            ("1 of 8 nodes up, 6 of 48 disks writable", true),
            ("2 of 8 nodes up, 12 of 48 disks writable", false),
            ("12 of 48 disks writable, partition 3: 1 of 3 voters up", true),
            ("partitions 6, 7, 8: 1 of 3 voters up", false),
            ("partitions 6, 7: there is no leader: writes wait until one is elected", true),
            ("partition 0: 2 of 3 voters up", false),
        ] {
            assert_eq!(waiting.is_new_kind(what), want, "{what}");
        }
    }
}
