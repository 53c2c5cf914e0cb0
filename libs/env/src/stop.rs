//! Signal handling for servers: SIGTERM and Ctrl-C stop the process, and SIGHUP does not.

use std::io;
use std::time::Duration;

#[cfg(unix)]
use tokio::signal::unix::{self, SignalKind, signal};
#[cfg(windows)]
use tokio::signal::windows;
use tokio::sync::{Notify, watch};

use crate::process::{Signal, exit_now};

/// Exit code for an incomplete shutdown.
const CODE_UNFINISHED: i32 = 3;

/// See [`Stop::request`].
static REQUEST: Notify = Notify::const_new();

/// Tracks whether this process has been told to stop. Clones share state.
#[derive(Clone, Debug)]
pub struct Stop {
    requested: watch::Receiver<bool>,
    grace: watch::Sender<Duration>,
}

impl Stop {
    /// Listens on a dedicated thread. If the process is still running `grace` after the first signal, it
    /// exits with code 3 and `why`. A second signal exits immediately.
    pub fn listen(grace: Duration, why: &'static str) -> io::Result<Self> {
        let (request, requested) = watch::channel(false);
        let (grace, mut current_grace) = watch::channel(grace);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let mut signals = {
            let _inside = runtime.enter();
            StopSignals::listen()?
        };
        let listen = async move {
            signals.next().await;
            request.send_replace(true);
            loop {
                let grace = *current_grace.borrow_and_update();
                tokio::select! {
                    // The shell's convention for death by signal.
                    signal = signals.next() => exit_now(128 + signal.number()),
                    Ok(()) = current_grace.changed() => {}
                    () = tokio::time::sleep(grace) => {
                        eprintln!("not done after {} s: {why}", grace.as_secs());
                        exit_now(CODE_UNFINISHED)
                    }
                }
            }
        };
        crate::task::thread("signals", move || runtime.block_on(listen));
        Ok(Self { requested, grace })
    }

    /// Gives a stopping process `grace` from now on, in place of the time that it had left.
    pub fn reset_grace(&self, grace: Duration) {
        self.grace.send_replace(grace);
    }

    /// Tells this process to stop, as SIGTERM does.
    pub fn request() {
        REQUEST.notify_one();
    }

    /// Waits for a stop signal.
    pub async fn requested(&mut self) {
        // The sender lives as long as the process.
        let _ = self.requested.wait_for(|requested| *requested).await;
    }
}

/// Ctrl-C, and SIGTERM or the closing of a Windows console. They no longer end the process.
#[derive(Debug)]
pub struct StopSignals {
    #[cfg(unix)]
    streams: (unix::Signal, unix::Signal),
    #[cfg(windows)]
    streams: (windows::CtrlC, windows::CtrlClose),
}

impl StopSignals {
    /// Starts listening on the current runtime.
    pub fn listen() -> io::Result<Self> {
        #[cfg(unix)]
        let streams = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        #[cfg(windows)]
        let streams = (windows::ctrl_c()?, windows::ctrl_close()?);
        Ok(Self { streams })
    }

    /// Waits for [`Signal::Interrupt`] or [`Signal::Terminate`].
    pub async fn next(&mut self) -> Signal {
        tokio::select! {
            _ = self.streams.0.recv() => Signal::Interrupt,
            _ = self.streams.1.recv() => Signal::Terminate,
            () = REQUEST.notified() => Signal::Terminate,
        }
    }
}

/// Windows has no SIGHUP.
#[cfg(windows)]
pub fn on_hangup(_reopen: impl Fn() + Send + 'static) -> io::Result<()> {
    Ok(())
}

/// Calls `reopen` on SIGHUP, for log rotation. If standard error was a terminal that has closed, stops as on
/// SIGTERM instead, so that no unreachable server is left running.
#[cfg(unix)]
pub fn on_hangup(reopen: impl Fn() + Send + 'static) -> io::Result<()> {
    use std::io::IsTerminal;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut hangup = {
        let _inside = runtime.enter();
        signal(SignalKind::hangup())?
    };
    let had_terminal = io::stderr().is_terminal();
    let listen = async move {
        while hangup.recv().await.is_some() {
            if had_terminal && !io::stderr().is_terminal() {
                crate::process::signal(std::process::id(), Signal::Terminate);
            } else {
                reopen();
            }
        }
    };
    crate::task::thread("hangup", move || runtime.block_on(listen));
    Ok(())
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn a_hangup_does_not_stop_the_process() {
        let (sender, hangups) = channel();
        on_hangup(move || sender.send(()).unwrap()).unwrap();
        for _ in 0..2 {
            assert!(crate::process::signal(std::process::id(), Signal::Hangup));
            hangups.recv().unwrap();
        }
    }
}
