//! The life of a process: arguments, log, runtime, output and exit code.

use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;

use clap::{FromArgMatches, Parser};
use device::SessionOptions;
use types::limits::BLOCKING_THREAD_COUNT_MAX;
use types::{Error, escape_control_chars};

use crate::args::{Cli, Command};
use crate::exit::{self, Exit};
use crate::invocation::{Invocation, Program};
use crate::limits::CLIENT_BLOCKING_THREAD_COUNT_MAX;
use crate::log::{self, Logging};
use crate::output::{Format, Outcome, print_error};
use crate::sync;

/// Parses the arguments, starts the log and the runtime, calls `run` and prints its outcome.
pub fn main(
    program: Program,
    run: impl AsyncFnOnce(&Invocation, Command) -> exit::Result<Outcome>,
) -> ExitCode {
    env::process::forget_empty_variables("CLOUDSYNC_");
    let found = program.check_command().and_then(|()| program.grammar().try_get_matches());
    let parsed = found.and_then(|mut found| Cli::from_arg_matches_mut(&mut found));
    let cli = match parsed {
        Ok(cli) => cli,
        Err(e) => return explain_usage(e),
    };
    let (format, options) = (cli.global.format, SessionOptions::from(cli.global));
    let (namespace, resolved) = (options.namespace.clone(), options.resolved.clone());
    let (started, blocking_count) = match &cli.command {
        Command::Up { logging, .. } => (log::serve_quietly(logging), BLOCKING_THREAD_COUNT_MAX),
        Command::Node { logging, .. } | Command::Edge { logging, .. } => {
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
    let work = async move {
        let invocation = Invocation::new(program, options, format, &cli.command);
        run(&invocation, cli.command).await.map(|outcome| invocation.conclude(outcome))
    };
    let outcome = env::task::run_with(blocking_count, Box::pin(work)).and_then(|outcome| {
        outcome.print(format)?;
        Ok(outcome)
    });
    match outcome {
        Ok(outcome) => ExitCode::from(outcome.code() as u8),
        Err(failure) => {
            print_error(format, &namespace.named(resolved.get().copied(), failure.error));
            if let Some(signal) = failure.exit.signal() {
                env::process::exit_by_signal(signal);
            }
            ExitCode::from(failure.exit as u8)
        }
    }
}

/// Prints help as a success, and other parser output as a usage error.
fn explain_usage(error: clap::Error) -> ExitCode {
    if !error.use_stderr() {
        let _ = error.print(); // There is nowhere to report a closed output.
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
