//! Arguments for pins, retention policies and the trash.

use std::time::Duration;

use clap::{Args, Subcommand};
use proto::retention::Retention;
use types::VersionId;

use super::values::{Remote, remote, version};

/// Retention commands.
#[derive(Debug, Subcommand)]
pub enum RetainCommand {
    /// Keep a version regardless of the retention policy
    Pin {
        /// File to pin
        #[arg(value_parser = remote())]
        path: Remote,
        /// Version number; defaults to the newest
        #[arg(value_parser = version)]
        version: Option<VersionId>,
        /// Label to show in the history
        #[arg(long, default_value = "")]
        name: String,
    },
    /// Return a pinned version to normal retention
    Unpin {
        /// File to unpin
        #[arg(value_parser = remote())]
        path: Remote,
        /// Version number; defaults to the newest
        #[arg(value_parser = version)]
        version: Option<VersionId>,
    },
    /// Manage retention of old versions and deleted files (--namespace, by default your home)
    #[command(subcommand)]
    Policy(PolicyCommand),
    /// Manage deleted files
    #[command(subcommand)]
    Trash(Trash),
}

/// Commands of `trash`.
#[derive(Debug, Subcommand)]
pub enum Trash {
    /// List the trash, most recently deleted first
    List {
        /// Include only entries deleted from under this path
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
    },
    /// Restore an entry from the trash
    Restore {
        /// Entry id, as listed
        id: u64,
        /// Destination; defaults to the original location
        #[arg(value_parser = remote())]
        path: Option<Remote>,
    },
    /// Permanently delete the entries in the trash
    Empty {
        /// Include only entries deleted from under this path
        #[arg(value_parser = remote(), default_value = "/")]
        path: Remote,
        /// Apply the change; by default, only preview it
        #[arg(long)]
        yes: bool,
    },
}

/// Commands of `policy`, which act on the namespace given with --namespace.
#[derive(Debug, Subcommand)]
pub enum PolicyCommand {
    /// Show the policy
    Show {
        /// Show the cluster's default policy
        #[arg(long)]
        cluster: bool,
    },
    /// Change the policy; omitted settings keep their values
    Set {
        /// Settings to change.
        #[command(flatten)]
        policy: PolicyArgs,
        /// Change the cluster's default policy (administrators only)
        #[arg(long, conflicts_with_all = ["hold", "release", "inherit"])]
        cluster: bool,
        /// Suspend all permanent deletion in the namespace
        #[arg(long, conflicts_with = "release")]
        hold: bool,
        /// Release the hold
        #[arg(long)]
        release: bool,
        /// Revert to the cluster's default policy
        #[arg(long, conflicts_with_all = ["every", "hourly", "daily", "weekly", "newest", "trash"])]
        inherit: bool,
        /// Apply the policy even if it deletes data immediately
        #[arg(long)]
        yes: bool,
    },
    /// Show how much the current or a modified policy would delete
    Preview {
        /// Settings to preview.
        #[command(flatten)]
        policy: PolicyArgs,
    },
}

/// Policy settings. Ages take the suffix h, d, w or y: 24h, 90d, 2y.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Args)]
pub struct PolicyArgs {
    /// Keep every version up to this age, except rapid autosaves
    #[arg(long, value_name = "AGE", value_parser = age)]
    pub every: Option<Duration>,
    /// Keep the last version of each hour up to this age
    #[arg(long, value_name = "AGE", value_parser = age)]
    pub hourly: Option<Duration>,
    /// Keep the last version of each day up to this age
    #[arg(long, value_name = "AGE", value_parser = age)]
    pub daily: Option<Duration>,
    /// Keep the last version of each week up to this age
    #[arg(long, value_name = "AGE", value_parser = age)]
    pub weekly: Option<Duration>,
    /// Always keep this many of a file's newest versions
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub newest: Option<u32>,
    /// Age at which deleted files are purged from the trash, or `never`
    #[arg(long, value_name = "AGE|never", value_parser = trash_age)]
    pub trash: Option<TrashAge>,
}

/// How long entries stay in the trash; `None` means indefinitely.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrashAge(pub Option<Duration>);

impl PolicyArgs {
    /// Applies these settings to `policy`.
    pub fn change(&self, policy: Retention) -> Retention {
        let ms = |age: Option<Duration>, before| age.map_or(before, |age| age.as_millis() as u64);
        let trash = self.trash.map(|TrashAge(age)| age.map(|age| age.as_millis() as u64));
        Retention {
            every_ms: ms(self.every, policy.every_ms),
            hourly_ms: ms(self.hourly, policy.hourly_ms),
            daily_ms: ms(self.daily, policy.daily_ms),
            weekly_ms: ms(self.weekly, policy.weekly_ms),
            newest_count: self.newest.unwrap_or(policy.newest_count),
            trash_ms: trash.unwrap_or(policy.trash_ms),
        }
    }
}

fn age(text: &str) -> Result<Duration, String> {
    let bad = || "an age is a number and one of h d w y, such as 90d, at most 100y".to_owned();
    let (at, unit) = text.char_indices().last().ok_or_else(bad)?;
    let hours = match unit {
        'h' => 1,
        'd' => 24,
        'w' => 7 * 24,
        'y' => 365 * 24,
        _ => return Err(bad()),
    };
    let count: u64 = text[..at].parse().map_err(|_| bad())?;
    let hours = count.checked_mul(hours).filter(|hours| *hours <= 100 * 365 * 24).ok_or_else(bad)?;
    Ok(Duration::from_secs(hours * 3600))
}

fn trash_age(text: &str) -> Result<TrashAge, String> {
    if text == "never" { Ok(TrashAge(None)) } else { age(text).map(|age| TrashAge(Some(age))) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_are_read() {
        for (text, hours) in [("0h", 0), ("24h", 24), ("30d", 720), ("2w", 336), ("100y", 876_000)] {
            assert_eq!(age(text), Ok(Duration::from_secs(hours * 3600)), "{text}");
        }
        for bad in ["", "d", "5", "-1d", "101y", "1ö", "99999999999999999999y"] {
            assert!(age(bad).is_err(), "{bad}");
        }
        assert_eq!(trash_age("never"), Ok(TrashAge(None)));
    }

    #[test]
    fn unspecified_settings_are_unchanged() {
        let before = Retention::default();
        assert_eq!(PolicyArgs::default().change(before), before);
        let args = PolicyArgs { trash: Some(TrashAge(None)), newest: Some(3), ..PolicyArgs::default() };
        assert_eq!(args.change(before), Retention { trash_ms: None, newest_count: 3, ..before });
    }
}
