//! Path lists in the style of `cp`: sources followed by a target.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

use clap::builder::OsStringValueParser;
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, Error, FromArgMatches};

use super::values::{Remote, message, parse_remote};

/// One or more sources, and the target.
#[derive(Clone, Debug)]
pub struct PathList<S> {
    /// At least one source, in command line order.
    pub sources: Vec<S>,
    /// The destination path.
    pub target: Remote,
}

/// A local or remote source path.
pub trait Source: Sized + Clone {
    /// Help text for the path list.
    const HELP: &'static str;

    /// Parses one source, or returns an error message.
    fn read(text: &OsStr) -> Result<Self, String>;
}

impl Source for PathBuf {
    const HELP: &'static str = "Local sources (`-` for standard input), followed by the remote destination";

    fn read(text: &OsStr) -> Result<Self, String> {
        Ok(text.into())
    }
}

impl Source for Remote {
    const HELP: &'static str = "Sources, followed by the new path or an existing directory";

    fn read(text: &OsStr) -> Result<Self, String> {
        parse_remote(text).map_err(message)
    }
}

const NAME: &str = "paths";

// Not derived: with two positional arguments, clap would treat a path before an option as the target.
impl<S: Source> FromArgMatches for PathList<S> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let paths: Vec<&OsString> = matches.get_many(NAME).into_iter().flatten().collect();
        let Some((target, sources @ [_, ..])) = paths.split_last() else {
            let text = "a destination path is required, as in `cloudsync put notes.txt /notes.txt`\n";
            return Err(Error::raw(ErrorKind::MissingRequiredArgument, text));
        };
        let refused = |text: &OsStr, why: String| {
            let text = format!("invalid value '{}': {why}\n", text.to_string_lossy());
            Error::raw(ErrorKind::ValueValidation, text)
        };
        let sources = sources.iter().map(|text| S::read(text).map_err(|why| refused(text, why)));
        let target = parse_remote(target).map_err(|e| refused(target, message(e)))?;
        Ok(Self { sources: sources.collect::<Result<_, _>>()?, target })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl<S: Source> Args for PathList<S> {
    fn augment_args(command: Command) -> Command {
        let paths = Arg::new(NAME).value_name("PATH").required(true).num_args(1..).action(ArgAction::Append);
        command.arg(paths.value_parser(OsStringValueParser::new()).help(S::HELP))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}
