//! Entry points for `make fuzz`. Each panics if the text breaks a promise.

use clap::{Args, Command, FromArgMatches};
use types::Millis;

use crate::args::MomentArgs;

/// A time or an age is refused, or names a moment. An age never leads into the future.
pub fn moment(typed: &str) {
    let now = Millis(1_800_000_000_000);
    for flag in ["--to", "--ago"] {
        let command = MomentArgs::augment_args(Command::new("rewind"));
        if let Ok(matches) = command.try_get_matches_from(["rewind", &format!("{flag}={typed}")]) {
            let time = MomentArgs::from_arg_matches(&matches).ok().and_then(|moment| moment.time(now));
            assert!(time.is_some_and(|time| flag == "--to" || time <= now));
        }
    }
}
