//! Runs `cloudsync.exe` without a console window, for the Start menu, Explorer's menu and the start at login.
//!
//! Owns: showing a failure, which would otherwise go unseen.
//! Knows nothing of: what the commands do.
#![windows_subsystem = "windows"]

use std::process::ExitCode;

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args_os().skip(1).collect();
    let run =
        || env::process::run_hidden(&env::process::current_exe()?.with_file_name("cloudsync.exe"), &args);
    let Some(failure) = run().unwrap_or_else(|e| Some(format!("cloudsync.exe cannot be started: {e}")))
    else {
        return ExitCode::SUCCESS;
    };
    // The menu's commands report by a notification, and the daemon to its log.
    if !failure.is_empty() && args.get(1).is_none_or(|command| command != "menu") {
        env::windows::shell::show_error("CloudSync", &failure);
    }
    ExitCode::FAILURE
}
