//! Signal handling for servers: SIGTERM and Ctrl-C stop the process, and SIGHUP does not.

use std::io::{self, IsTerminal};
use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::process::{self, Signal, exit_now};

/// Exit code for an incomplete shutdown.
const CODE_UNFINISHED: i32 = 3;

/// Tracks whether this process has been told to stop. Clones share state.
#[derive(Clone, Debug)]
pub struct Stop(watch::Receiver<bool>);

impl Stop {
    /// Listens on a dedicated thread. If the process is still running `grace` after the first signal, it
    /// exits with code 3 and `why`. A second signal exits immediately.
    pub fn listen(grace: Duration, why: &'static str) -> io::Result<Self> {
        let (requested, stop) = watch::channel(false);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (mut interrupt, mut terminate) = {
            let _inside = runtime.enter();
            (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?)
        };
        let mut next = async move || {
            tokio::select! {
                _ = interrupt.recv() => SignalKind::interrupt(),
                _ = terminate.recv() => SignalKind::terminate(),
            }
        };
        let listen = async move {
            next().await;
            requested.send_replace(true);
            match tokio::time::timeout(grace, next()).await {
                // The shell's convention for death by signal.
                Ok(signal) => exit_now(128 + signal.as_raw_value()),
                Err(_) => {
                    eprintln!("not done after {} s: {why}", grace.as_secs());
                    exit_now(CODE_UNFINISHED)
                }
            }
        };
        crate::task::thread("signals", move || runtime.block_on(listen));
        Ok(Self(stop))
    }

    /// Waits for a stop signal.
    pub async fn requested(&mut self) {
        // The sender lives as long as the process.
        let _ = self.0.wait_for(|requested| *requested).await;
    }
}

/// Calls `reopen` on SIGHUP, for log rotation. If standard error was a terminal that has closed, stops as on
/// SIGTERM instead, so that no unreachable server is left running.
pub fn on_hangup(reopen: impl Fn() + Send + 'static) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut hangup = {
        let _inside = runtime.enter();
        signal(SignalKind::hangup())?
    };
    let had_terminal = io::stderr().is_terminal();
    let listen = async move {
        while hangup.recv().await.is_some() {
            if had_terminal && !io::stderr().is_terminal() {
                process::signal(std::process::id(), Signal::Terminate);
            } else {
                reopen();
            }
        }
    };
    crate::task::thread("hangup", move || runtime.block_on(listen));
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn a_hangup_does_not_stop_the_process() {
        let (sender, hangups) = channel();
        on_hangup(move || sender.send(()).unwrap()).unwrap();
        for _ in 0..2 {
            assert!(process::signal(std::process::id(), Signal::Hangup));
            hangups.recv().unwrap();
        }
    }
}
