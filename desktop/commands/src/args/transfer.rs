//! Transfer options for `put` and `get`.

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use client::{Filter, TransferOptions};
use types::Result;

/// Options shared by uploads and downloads.
#[derive(Clone, Debug, Default, Args)]
pub struct TransferArgs {
    /// Read even the files that are known to be unchanged
    #[arg(short = 'c', long)]
    pub checksum: bool,
    /// Delete entries that are not in the source; excluded entries are kept
    #[arg(long)]
    pub delete: bool,
    /// List changes without making them: + new, ~ content changed, . permissions or time changed, - deleted
    #[arg(short = 'n', long)]
    pub dry_run: bool,
    /// Preserve extended attributes; downloads restore only `user.` attributes
    #[arg(short = 'X', long)]
    pub xattrs: bool,
    /// Preserve hard links
    #[arg(short = 'H', long)]
    pub hard_links: bool,
    /// Include and exclude rules.
    #[command(flatten)]
    pub rules: RuleArgs,
}

/// `--exclude` and `--include` patterns in command line order. The flag is true for includes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RuleArgs(Vec<(String, bool)>);

impl TransferArgs {
    /// Converts to client options. Returns `Invalid` for a malformed pattern.
    pub fn options(&self) -> Result<TransferOptions> {
        Ok(TransferOptions {
            checksum: self.checksum,
            delete: self.delete,
            dry_run: self.dry_run,
            xattrs: self.xattrs,
            hard_links: self.hard_links,
            filter: Filter::new(
                self.rules.0.iter().map(|(pattern, is_include)| (pattern.as_str(), *is_include)),
            )?,
            ..TransferOptions::default()
        })
    }
}

const OPTIONS: [(&str, bool, &str); 2] = [
    (
        "exclude",
        false,
        "Exclude matching entries and their contents; .gitignore syntax, relative to the source",
    ),
    ("include", true, "Include matching entries; the first matching --exclude or --include wins"),
];

// Not derived: derived options lose their relative order.
impl FromArgMatches for RuleArgs {
    fn from_arg_matches(matches: &ArgMatches) -> std::result::Result<Self, clap::Error> {
        let mut rules = Vec::new();
        for (name, is_include, _) in OPTIONS {
            let indices = matches.indices_of(name).into_iter().flatten();
            let patterns = matches.get_many::<String>(name).into_iter().flatten();
            rules
                .extend(indices.zip(patterns).map(|(index, pattern)| (index, (pattern.clone(), is_include))));
        }
        rules.sort_by_key(|(index, _)| *index);
        Ok(Self(rules.into_iter().map(|(_, rule)| rule).collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> std::result::Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for RuleArgs {
    fn augment_args(command: Command) -> Command {
        let option = |(name, _, help)| {
            Arg::new(name).long(name).value_name("PATTERN").action(ArgAction::Append).help(help)
        };
        command.args(OPTIONS.map(option))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        transfer: TransferArgs,
    }

    #[test]
    fn rules_keep_their_order() {
        let line = "x --exclude a --include b -n --exclude=c --include !d";
        let line = Line::try_parse_from(line.split(' ')).unwrap();
        let rules: Vec<(&str, bool)> =
            line.transfer.rules.0.iter().map(|(p, is_include)| (p.as_str(), *is_include)).collect();
        assert_eq!(rules, [("a", false), ("b", true), ("c", false), ("!d", true)]);
        let options = line.transfer.options().unwrap();
        assert!(options.dry_run && !options.filter.takes("c", false) && options.filter.takes("b", false));
        let bad = Line::try_parse_from(["x", "--exclude", "[z-a]"]).unwrap();
        assert!(bad.transfer.options().is_err());
    }
}
