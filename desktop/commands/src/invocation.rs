//! Which program runs a command, what the command has to work with, and what its session adds to the outcome.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use clap::CommandFactory;
use device::credentials::expiry_warning;
use device::{Session, SessionOptions};
use env::Env;
use types::Result;

use crate::args::{Cli, Command, ReadArgs};
use crate::output::{Format, Outcome};

/// The commands that only the full program has, by name.
const SERVER_COMMANDS: [&str; 11] =
    ["up", "node", "edge", "init", "join", "renew", "dev", "top", "extract", "support", "admin"];
const DESKTOP: &str = "cloudsync-desktop";

/// What tells the full program from the desktop client.
#[derive(Clone, Copy, Debug)]
pub struct Program {
    /// Whether it can run and administer a server.
    pub has_server: bool,
    /// Its libraries and their licences, as `cargo xtask licences` lists them.
    pub licences: &'static str,
}

impl Program {
    /// Its arguments. The commands that it lacks are only hidden, so that they can be refused with advice.
    pub(crate) fn grammar(self) -> clap::Command {
        Cli::command().mut_subcommands(|command| match self.lacks(command.get_name()) {
            true => command.hide(true),
            false => command,
        })
    }

    /// Its arguments for completions and man pages, whose generators would include hidden commands.
    pub(crate) fn offered(self) -> clap::Command {
        let all = Cli::command();
        let offered = all.get_subcommands().filter(|command| !self.lacks(command.get_name()));
        clap::Command::new("cloudsync")
            .version(env!("CARGO_PKG_VERSION"))
            .about(all.get_about().cloned().unwrap_or_default())
            .after_help(all.get_after_help().cloned().unwrap_or_default())
            .subcommand_required(true)
            .args(all.get_arguments().cloned())
            .subcommands(offered.cloned())
    }

    /// The name that a shell knows it by. The desktop client may be installed under either name.
    pub(crate) fn name(self) -> &'static str {
        let is_desktop = std::env::args_os().next().is_some_and(|path| Path::new(&path).ends_with(DESKTOP));
        if is_desktop { DESKTOP } else { "cloudsync" }
    }

    /// Refuses a command that it lacks, whether or not the other arguments are valid.
    pub(crate) fn check_command(self) -> std::result::Result<(), clap::Error> {
        if self.has_server {
            return Ok(());
        }
        let found = self.grammar().ignore_errors(true).try_get_matches().ok();
        match found.as_ref().and_then(|found| found.subcommand_name()).is_some_and(|name| self.lacks(name)) {
            true => Err(clap::Error::raw(
                clap::error::ErrorKind::InvalidSubcommand,
                "this is the desktop client: to run or administer a server, install the full cloudsync program",
            )),
            false => Ok(()),
        }
    }

    fn lacks(self, command: &str) -> bool {
        !self.has_server && SERVER_COMMANDS.contains(&command)
    }
}

/// One run of a command.
#[derive(Debug)]
pub struct Invocation {
    /// The running program.
    pub program: Program,
    /// The real machine.
    pub env: Env,
    /// The options that every command accepts.
    pub options: SessionOptions,
    /// How results are printed.
    pub format: Format,
    is_admin_command: bool,
    expiry_warning: OnceLock<String>,
    is_stale: Arc<AtomicBool>,
}

impl Invocation {
    pub(crate) fn new(program: Program, options: SessionOptions, format: Format, command: &Command) -> Self {
        let is_admin_command =
            matches!(command, Command::Admin(_) | Command::Doctor { .. } | Command::Top { .. });
        let (expiry_warning, is_stale) = Default::default();
        Self { program, env: Env::real(), options, format, is_admin_command, expiry_warning, is_stale }
    }

    /// Connects to the cluster.
    pub async fn session(&self) -> Result<Session> {
        let session = Session::open(&self.env, &self.options, self.is_admin_command).await?;
        let own = session.credentials.credentials().ok();
        if let Some(warning) = own.and_then(|own| expiry_warning(&own, self.env.clock.wall())) {
            let _ = self.expiry_warning.set(warning); // A command has one session.
        }
        Ok(session)
    }

    pub(crate) async fn reader(&self, read: ReadArgs) -> Result<Session> {
        let session = self.session().await?;
        Ok(if read.stale_ok { session.accept_stale(&self.is_stale) } else { session })
    }

    pub(crate) fn conclude(self, mut outcome: Outcome) -> Outcome {
        outcome.warnings.extend(self.expiry_warning.into_inner());
        if self.is_stale.load(Ordering::Relaxed) {
            outcome.mark_stale();
        }
        outcome
    }
}
