//! The `cloudsync` binary: server, local cluster and command line client.
//!
//! Owns: the commands that run or administer a server. `commands` has the others.
//! Knows nothing of: node assembly (`node`), storage or consensus.

mod admin;
mod dev;
mod doctor;
mod limits;
mod preview;
#[cfg(test)]
mod released;
mod serve;
mod serve_edge;
mod support;
mod top;

use std::process::ExitCode;
use std::time::Duration;

use commands::args::{Admin, AdminArchive, Command, Dev, OfflineArchive, Support};
use commands::output::Outcome;
use commands::{Invocation, Program, exit};

fn main() -> ExitCode {
    // A worker forks, so it must start before any thread does.
    if std::env::args_os().nth(1).is_some_and(|argument| argument == extract::WORKER_COMMAND) {
        return extract::run_worker(extract::extract_in_process);
    }
    commands::main(Program { has_server: true, licences: include_str!("licences.txt") }, run)
}

async fn run(invocation: &Invocation, command: Command) -> exit::Result<Outcome> {
    let Invocation { env, options, .. } = invocation;
    let session = async || invocation.session().await;
    if writes_node_data(&command) {
        env::process::set_private_umask();
    }
    Ok(match command {
        Command::Up { args, .. } => serve::up(env.clone(), *args).await?,
        Command::Node { config, .. } => serve::run(env.clone(), &config).await?,
        Command::Edge { args, .. } => serve_edge::run(env, options, *args, invocation.format).await?,
        Command::Init { config } => serve::init(env, &config).await?,
        Command::Join { config, token } => serve::join(env, &config, &token).await?,
        Command::Renew { config, token } => serve::renew(env, &config, token.as_deref()).await?,
        Command::Dev(Dev::Cluster { dir, command }) => dev::run(env, options, &dir, command).await?,
        Command::Doctor { config, filesystem: None } => doctor::doctor(env, options, config.as_deref()).await,
        Command::Extract(args) => preview::run(env, &args).await,
        Command::Support(Support::Bundle(request)) => support::bundle(env, options, &request).await?,
        Command::Top { period, count } => {
            let refresh = top::Refresh { period: Duration::from_secs(period), count };
            top::top(&session().await?, refresh, invocation.format).await?
        }
        Command::Admin(command) if admin::is_for_stopped_node(&command) => {
            admin::on_stopped_node(env, command)?
        }
        Command::Admin(Admin::Plan(args)) => admin::plan(&args)?,
        Command::Admin(Admin::Backup(command)) => admin::backup(env, command, session).await?,
        Command::Admin(Admin::Archive(AdminArchive::Offline(command))) => {
            admin::offline_archive(env, &options.namespace, command).await?
        }
        Command::Admin(command) => {
            let (advice, session) = (commands::advice_if_unfinished(&command), session().await?);
            commands::with_advice(advice, Box::pin(admin::run(&session, command, invocation.format))).await?
        }
        command => commands::run(invocation, command).await?,
    })
}

/// Other commands may write a user's own files, which follow that user's umask.
fn writes_node_data(command: &Command) -> bool {
    match command {
        Command::Up { .. } | Command::Node { .. } | Command::Edge { .. } => true,
        Command::Init { .. } | Command::Join { .. } | Command::Renew { .. } => true,
        Command::Admin(Admin::Backup(_)) => true,
        Command::Admin(Admin::Archive(AdminArchive::Offline(command))) => {
            !matches!(command, OfflineArchive::Get { .. })
        }
        Command::Admin(command) => admin::is_for_stopped_node(command),
        _ => false,
    }
}
