//! The `cloudsync` binary: server, local cluster and command line client.
//!
//! Owns: arguments, exit codes and output.
//! Knows nothing of: node assembly (`node`), storage or consensus.

mod admin;
mod args;
mod credentials;
mod dev;
mod doctor;
mod exit;
mod files;
mod interrupt;
mod lan;
mod limits;
mod log;
mod manual;
mod mount;
mod output;
mod people;
mod preview;
mod progress;
#[cfg(test)]
mod released;
mod serve;
mod serve_edge;
mod session;
mod support;
mod sync;
mod top;

use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use clap::Parser;
use client::TransferOptions;
use env::Env;
use serde_json::{Value, json};
use types::limits::BLOCKING_THREAD_COUNT_MAX;
use types::{Error, Seq, escape_control_chars};

use crate::limits::{CLIENT_BLOCKING_THREAD_COUNT_MAX, CREDENTIALS_WARN_BEFORE};

use args::{Admin, Cli, Command, Dev, ReadArgs, Support};
use exit::{Exit, Failure};
use interrupt::until_stopped;
use log::Logging;
use output::{Format, Outcome};
use session::Session;

fn main() -> ExitCode {
    // A worker forks, so it must start before any thread does.
    if std::env::args_os().nth(1).is_some_and(|argument| argument == extract::WORKER_COMMAND) {
        return extract::run_worker(extract::extract_in_process);
    }
    env::process::forget_empty_variables("CLOUDSYNC_");
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(e) => return explain_usage(e),
    };
    let (format, namespace) = (cli.global.format, cli.global.namespace.clone());
    let resolved = cli.global.resolved.clone();
    let (started, blocking_count) = match &cli.command {
        Command::Up { logging, .. } | Command::Node { logging, .. } | Command::Edge { logging, .. } => {
            (log::serve(logging), BLOCKING_THREAD_COUNT_MAX)
        }
        Command::Mount { logging, .. } => (log::serve(logging), BLOCKING_THREAD_COUNT_MAX),
        Command::Sync(args) => (sync::start_log(args), CLIENT_BLOCKING_THREAD_COUNT_MAX),
        _ => (log::start("off", &Logging::default()).map(drop), CLIENT_BLOCKING_THREAD_COUNT_MAX),
    };
    if let Err(error) = started {
        print_error(format, &error);
        return ExitCode::from(Exit::Error as u8);
    }
    let outcome = env::task::run_with(blocking_count, Box::pin(run(cli))).and_then(|outcome| {
        outcome.print(format)?;
        Ok(outcome)
    });
    match outcome {
        Ok(outcome) => ExitCode::from(outcome.exit as u8),
        Err(failure) => {
            print_error(format, &namespace.named(resolved.get().copied(), failure.error));
            if let Some(signal) = failure.exit.signal() {
                env::process::exit_by_signal(signal);
            }
            ExitCode::from(failure.exit as u8)
        }
    }
}

async fn run(cli: Cli) -> exit::Result<Outcome> {
    let env = Env::real();
    let global = cli.global;
    let expiry_warning = OnceLock::new();
    let is_admin_command =
        matches!(cli.command, Command::Admin(_) | Command::Doctor { .. } | Command::Top { .. });
    let session = async || {
        let session = Session::open(&env, &global, is_admin_command).await?;
        let own = session.credentials.credentials().ok();
        let warning = own.and_then(|own| admin::warning(&own, env.clock.wall(), CREDENTIALS_WARN_BEFORE));
        let _ = warning.map(|warning| expiry_warning.set(warning)); // A command has one session.
        Ok::<Session, Error>(session)
    };
    let stale = Arc::new(AtomicBool::new(false));
    let reader = async |read: ReadArgs| {
        let session = session().await?;
        Ok::<Session, Error>(if read.stale_ok { session.accept_stale(&stale) } else { session })
    };
    let mut outcome = match cli.command {
        Command::Up { args, .. } => serve::up(env.clone(), *args).await?,
        Command::Node { config, .. } => serve::run(env.clone(), &config).await?,
        Command::Edge { args, .. } => serve_edge::run(&env, &global, *args).await?,
        Command::Mount { args, .. } => Box::pin(mount::run(&env, &global, args)).await?,
        Command::Init { config } => serve::init(&env, &config).await?,
        Command::Join { config, token } => serve::join(&env, &config, &token).await?,
        Command::Renew { config, token } => serve::renew(&env, &config, token.as_deref()).await?,
        Command::Dev(Dev::Cluster { dir, command }) => dev::run(&env, &global, &dir, command).await?,
        Command::Sync(args) => Box::pin(sync::run(&env, &global, args)).await?,
        Command::Put { paths, transfer, one_file_system, follow_links, allow_growing } => {
            let options = transfer.options().map_err(Failure::usage)?;
            let options = TransferOptions { one_file_system, follow_links, allow_growing, ..options };
            files::put(&session().await?, &paths, &options).await?
        }
        Command::Get { path, dest, version, allow_empty, system_xattrs, transfer, read } => {
            let options = transfer.options().map_err(Failure::usage)?;
            let options = TransferOptions { system_xattrs, ..options };
            refuse_stale_delete(&options, read)?;
            let fetch = files::Fetch { path: path.path, version, allow_empty, options };
            until_stopped(async { files::get(&reader(read).await?, fetch, &dest).await }).await?
        }
        Command::Ls { long, recursive, null, sort, reverse, ago, path, read } => {
            let list_options = files::ListOptions { long, recursive, null, sort, reverse, ago };
            files::ls(&reader(read).await?, &path.path, list_options).await?
        }
        Command::Find(args) => files::find(&session().await?, *args).await?,
        Command::Stat { path, read } => files::stat(&reader(read).await?, &path.path).await?,
        Command::Cat { version, range, path, read } => {
            files::cat(&reader(read).await?, &path.path, version, range).await?
        }
        Command::Mkdir { parents, path } => files::mkdir(&session().await?, &path.path, parents).await?,
        Command::Mv { force, paths } => files::mv(&session().await?, &paths, force).await?,
        Command::Rm { recursive, paths } => files::rm(&session().await?, &paths, recursive).await?,
        Command::History { path, read } => files::history(&reader(read).await?, &path.path).await?,
        Command::Restore { version, ago: None, path } => {
            files::restore(&session().await?, &path.path, version).await?
        }
        Command::Restore { ago: Some(ago), path, .. } => {
            files::rewind(&session().await?, &path.path, ago).await?
        }
        Command::Cp { recursive, version, paths } => {
            files::cp(&session().await?, &paths, version, recursive).await?
        }
        Command::Ln { text, path } => files::ln(&session().await?, &text, &path.path).await?,
        Command::Retain(command) => files::retain(&session().await?, command).await?,
        Command::Watch { after, once, path } => {
            let watch = files::Watch { path: path.path, after: after.map(Seq), once };
            files::watch(&session().await?, watch, global.format).await?
        }
        Command::Du { quick, path, read } => files::du(&reader(read).await?, &path.path, quick).await?,
        Command::Doctor { config } => doctor::doctor(&env, &global, config.as_deref()).await,
        Command::Extract(args) => preview::run(&env, &args).await,
        Command::Support(Support::Bundle(request)) => support::bundle(&env, &global, &request).await?,
        Command::Top { period, count } => {
            let refresh = top::Refresh { period: Duration::from_secs(period), count };
            top::top(&session().await?, refresh, global.format).await?
        }
        Command::Login(request) => people::login(&env, &global, request).await?,
        Command::Completions { shell } => manual::completions(shell)?,
        Command::Man { dir } => manual::pages(&env, &dir)?,
        Command::Admin(command) if admin::is_for_stopped_node(&command) => {
            admin::on_stopped_node(&env, command)?
        }
        Command::Admin(Admin::Backup(command)) => admin::backup(&env, command, session).await?,
        Command::Version { licenses } => version(licenses),
        Command::Admin(command) => admin::run(&session().await?, command).await?,
        // Export downloads files, so it needs the same cleanup as `get`.
        command @ Command::Export { .. } => {
            until_stopped(async { people::run(&session().await?, command).await }).await?
        }
        command => people::run(&session().await?, command).await?,
    };
    outcome.warnings.extend(expiry_warning.into_inner());
    if stale.load(Ordering::Relaxed) {
        outcome.mark_stale();
    }
    Ok(outcome)
}

fn refuse_stale_delete(options: &TransferOptions, read: ReadArgs) -> exit::Result<()> {
    if options.delete && read.stale_ok {
        return Err(Failure::usage(Error::invalid("--delete needs a current listing: leave out --stale-ok")));
    }
    Ok(())
}

/// The version and bundled libraries. `cargo xtask licences` generates the list.
fn version(licenses: bool) -> Outcome {
    let version = env!("CARGO_PKG_VERSION");
    let mut text = format!("cloudsync {version}");
    let mut json = json!({ "version": version, "license": env!("CARGO_PKG_LICENSE") });
    if licenses {
        let list = include_str!("licences.txt");
        text = format!("{text}, {}, with these libraries:\n\n{}", env!("CARGO_PKG_LICENSE"), list.trim_end());
        let split = |line: &str| {
            line.split_once("  ").map(|(name, licence)| (name.to_owned(), licence.trim().into()))
        };
        json["libraries"] = Value::Object(list.lines().filter_map(split).collect());
    }
    Outcome::ok(text, json)
}

fn print_error(format: Format, error: &Error) {
    let line = match format {
        Format::Table => exit::as_line(error),
        Format::Json => exit::as_json(error),
    };
    // There is nowhere to report a closed standard error.
    let _ = writeln!(std::io::stderr(), "{line}");
}

/// Prints help as a success, and other parser output as a usage error.
fn explain_usage(error: clap::Error) -> ExitCode {
    if !error.use_stderr() {
        let _ = error.print(); // As above.
        return ExitCode::from(Exit::Ok as u8);
    }
    let args: Vec<OsString> = std::env::args_os().collect();
    let text = usage_text(error, &args);
    match wanted_format(args.into_iter()) {
        Format::Json => print_error(Format::Json, &Error::invalid(text)),
        Format::Table => {
            let _ = writeln!(std::io::stderr(), "{}", exit::as_lines(&text)); // As above.
        }
    }
    ExitCode::from(Exit::Usage as u8)
}

/// Renders a parser error. It echoes arguments, so they are escaped first to prevent forged lines.
fn usage_text(error: clap::Error, args: &[OsString]) -> String {
    let escape = |arg: &OsString| OsString::from(escape_control_chars(&arg.to_string_lossy()));
    let escaped: Vec<OsString> = args.iter().map(escape).collect();
    let render = |error: clap::Error| {
        let text = error.render().to_string();
        text.strip_prefix("error: ").unwrap_or(&text).trim_end().to_owned()
    };
    if escaped == args {
        return render(error);
    }
    match Cli::try_parse_from(escaped) {
        Err(same) if same.kind() == error.kind() => render(same),
        _ => escape_control_chars(&render(error)),
    }
}

/// Finds the output format in arguments that failed to parse.
fn wanted_format(args: impl Iterator<Item = OsString>) -> Format {
    let args: Vec<OsString> = args.collect();
    let is_json = |pair: &[OsString]| (pair[0] == "-o" || pair[0] == "--output") && pair[1] == "json";
    let joined = ["-ojson", "-o=json", "--output=json"];
    let found = args.windows(2).any(is_json) || args.iter().any(|arg| joined.iter().any(|form| arg == form));
    if found { Format::Json } else { Format::Table }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_cannot_forge_lines_in_usage_errors() {
        let explain = |line: &[&str]| {
            let args: Vec<OsString> = line.iter().map(OsString::from).collect();
            usage_text(Cli::try_parse_from(&args).unwrap_err(), &args)
        };
        let text = explain(&["cloudsync", "ls", "--sort", "nonsense"]);
        assert!(text.lines().count() > 2 && !text.contains("\\n"), "{text}");
        assert!(text.lines().any(|line| line.trim().starts_with("[possible values: name")), "{text}");
        assert!(explain(&["cloudsync"]).lines().any(|line| line.starts_with("Usage: ")));
        let text = explain(&["cloudsync", "a\nremoved /b\u{1b}[2J"]);
        assert!(text.starts_with(r"unrecognized subcommand 'a\nremoved /b\u{1b}[2J'"), "{text}");
        assert!(!text.lines().any(|line| line.starts_with("removed")), "{text}");
    }

    #[test]
    fn the_format_is_found_in_invalid_arguments() {
        let wanted = |line: &str| wanted_format(line.split_whitespace().map(OsString::from));
        for line in ["c -o json ls x", "c ls --output json", "c ls -ojson", "c --output=json"] {
            assert_eq!(wanted(line), Format::Json, "{line}");
        }
        for line in ["c ls json", "c -o table", "c -o", ""] {
            assert_eq!(wanted(line), Format::Table, "{line}");
        }
    }
}
