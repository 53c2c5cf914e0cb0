//! Starts third-party server processes and always stops them by pid.

use std::path::Path;
use std::time::Duration;

use types::{Error, Result};

use crate::usage;

/// How long a system may take to start.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_PERIOD: Duration = Duration::from_millis(10);

/// Running processes; they end when this is dropped.
#[derive(Default)]
pub struct Servers(Vec<u32>);

impl Servers {
    /// Starts another server.
    pub fn start(&mut self, program: &Path, args: &[String], log: &Path) -> Result<()> {
        // They would inherit our SCHED_BATCH, which is not how their users run them.
        let command = [&["--other".to_owned(), "0".to_owned(), program.display().to_string()], args].concat();
        let started = env::process::start_detached(Path::new("chrt"), &command, log);
        self.0.push(started.map_err(|e| Error::from(e).context(program.display()))?);
        Ok(())
    }

    /// The pids of the running servers.
    pub fn pids(&self) -> Vec<u32> {
        self.0.iter().copied().filter(|pid| env::process::is_running(*pid)).collect()
    }

    /// Kills the servers and their descendants with SIGKILL, and waits until all have exited.
    pub fn kill(&self) {
        let disk = env::Env::real().disk;
        env::process::kill_all(&usage::with_descendants(&*disk, &self.pids()));
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Retries until the attempt succeeds. Gives up after two minutes with the last error.
pub async fn wait_until<T>(what: &str, mut attempt: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    let deadline = env::time::now() + START_TIMEOUT;
    loop {
        // A server without a quorum may accept a request and never respond.
        let done = env::time::timeout(ATTEMPT_TIMEOUT, attempt()).await;
        match done.unwrap_or_else(|_| Err(Error::unavailable("no answer"))) {
            Ok(value) => return Ok(value),
            Err(e) if env::time::now() >= deadline => return Err(e.context(format!("waiting until {what}"))),
            Err(_) => env::time::sleep(POLL_PERIOD).await,
        }
    }
}
