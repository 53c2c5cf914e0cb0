//! Chooses the path from a user's device to a node: QUIC, TCP, or the tunnel through the web port.
//!
//! Owns: the race between the paths, what it learns from each, and which failure to report.
//! Knows nothing of: what each path carries. All of them end in the same TLS with the node.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};

use env::time::{self, Duration, Instant};
use futures::stream::{FuturesUnordered, StreamExt};
use types::{Error, ErrorKind, Result};

use crate::WebEntry;
use crate::limits::{PATH_HEAD_START, STALLED_PATH_PENALTY, TUNNEL_OPEN_TIMEOUT};

/// A way to a node, the best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NetworkPath {
    /// QUIC to the node's own port.
    Quic,
    /// TLS on TCP to the same port.
    Tcp,
    /// That TLS stream inside a WebSocket to the web address.
    Tunnel,
}

impl fmt::Display for NetworkPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Quic => "QUIC",
            Self::Tcp => "TCP",
            Self::Tunnel => "tunnel",
        })
    }
}

/// A device's ways to its cluster. Clones share what they learn.
#[derive(Clone, Debug, Default)]
pub struct Roaming {
    web: Option<WebEntry>,
    experience: Arc<Mutex<Experience>>,
}

#[derive(Debug, Default)]
struct Experience {
    /// The path of the newest connection, and how long that took to open.
    opened: Option<(NetworkPath, Duration)>,
    /// The path on which a connection last fell silent, and when.
    stalled: Option<(NetworkPath, Instant)>,
    stall_count: usize,
    /// Why the tunnel failed, unless a connection has opened since.
    trouble: Option<Error>,
}

impl Roaming {
    /// Without a web address there is no tunnel.
    pub fn new(web: Option<WebEntry>) -> Self {
        Self { web, experience: Arc::default() }
    }

    /// The web address, if one is known.
    pub fn web(&self) -> Option<&WebEntry> {
        self.web.as_ref()
    }

    /// The path of the newest connection.
    pub fn path(&self) -> Option<NetworkPath> {
        self.experience().opened.map(|(path, _)| path)
    }

    fn experience(&self) -> MutexGuard<'_, Experience> {
        self.experience.lock().expect("lock poisoned")
    }

    /// How long a new connection may be expected to take at most.
    pub(super) fn opening_time(&self) -> Duration {
        self.experience().opened.map_or(TUNNEL_OPEN_TIMEOUT, |(_, time)| 2 * time)
    }

    /// What is known to be wrong, for a caller that cannot wait until every path has failed.
    pub(super) fn trouble(&self) -> Option<Error> {
        self.experience().trouble.clone()
    }

    /// Tries a path last for a while. Some firewalls let a handshake through, and drop what follows.
    pub(super) fn report_stall(&self, path: NetworkPath) {
        let mut experience = self.experience();
        experience.stalled = Some((path, time::now()));
        experience.stall_count += 1;
    }

    pub(super) fn stall_count(&self) -> usize {
        self.experience().stall_count
    }

    /// The paths in the order to try them, and how many start at once. Those up to the last that worked do, so a
    /// better one that works again wins by its fewer round trips.
    fn plan(&self) -> (Vec<NetworkPath>, usize) {
        let mut paths = vec![NetworkPath::Quic, NetworkPath::Tcp];
        paths.extend(self.web.is_some().then_some(NetworkPath::Tunnel));
        let Experience { opened, stalled, .. } = *self.experience();
        let stalled = stalled.filter(|(_, at)| at.elapsed() < STALLED_PATH_PENALTY);
        let passed = stalled.map_or(0, |(path, _)| (path as usize + 1) % paths.len());
        paths.rotate_left(passed);
        let last = opened.map_or(0, |(path, _)| path as usize);
        (paths, last.saturating_sub(passed) + 1)
    }

    /// Opens the best path that works. Each starts when the one before has failed or had its head start.
    pub(super) async fn race<T, F: Future<Output = Result<T>>>(
        &self,
        open: impl Fn(NetworkPath) -> F,
    ) -> Result<T> {
        let start = |path| {
            let opening = open(path);
            async move { (path, opening.await) }
        };
        let ((paths, count), started) = (self.plan(), time::now());
        let mut waiting = paths.into_iter();
        let mut running = FuturesUnordered::from_iter(waiting.by_ref().take(count).map(start));
        let mut failure = Error::unavailable("no path leads to the node");
        while !running.is_empty() {
            match time::timeout(PATH_HEAD_START, running.next()).await {
                Ok(Some((path, Ok(link)))) => {
                    let mut experience = self.experience();
                    (experience.opened, experience.trouble) = (Some((path, started.elapsed())), None);
                    return Ok(link);
                }
                Ok(Some((path, Err(e)))) if self.is_final(&e, path) => return Err(e),
                // The tunnel's failure says most about a strict network; without one, QUIC's is the usual.
                Ok(Some((NetworkPath::Tunnel, Err(e)))) => {
                    self.experience().trouble = Some(e.clone());
                    failure = e;
                }
                Ok(Some((NetworkPath::Quic, Err(e)))) if self.web.is_none() => failure = e,
                _ => {}
            }
            running.extend(waiting.next().map(start));
        }
        Err(failure)
    }

    /// Whether no other path can do better. On a foreign network, a stranger may answer at a node's private address.
    fn is_final(&self, error: &Error, path: NetworkPath) -> bool {
        let is_from_cluster =
            error.code().is_some() || error.finer_cause().is_some() || error.kind() == ErrorKind::Busy;
        let may_be_stranger = self.web.is_some() && path != NetworkPath::Tunnel;
        is_from_cluster || (error.kind() != ErrorKind::Unavailable && !may_be_stranger)
    }
}

#[cfg(test)]
mod tests {
    //! All times are those of a paused clock.

    use env::Env;
    use types::ErrorCode;

    use super::*;

    fn with_tunnel() -> Roaming {
        Roaming::new(WebEntry::new(&Env::simulated(1), "example.org", None).ok())
    }

    /// Each path opens (`o`), is dropped (`d`), is refused (`r`), leads to a stranger (`s`), or finds the session ended
    /// (`e`).
    async fn check(roaming: &Roaming, paths: &str, want: &str) {
        let started = time::now();
        let open = |path: NetworkPath| async move {
            let outcome = paths.as_bytes()[path as usize];
            time::sleep(Duration::from_millis(if outcome == b'd' { 3000 } else { 10 * (path as u64 + 1) }))
                .await;
            match outcome {
                b'o' => Ok(path.to_string()),
                b's' => Err(Error::denied("stranger")),
                b'e' => Err(Error::denied("ended").with_code(ErrorCode::SignInAgain)),
                _ => Err(Error::unavailable(format!("no {path}"))),
            }
        };
        let found = roaming.race(open).await.unwrap_or_else(|e| e.message().to_owned());
        assert_eq!(format!("{found} after {}", started.elapsed().as_millis()), want, "{paths}");
    }

    #[tokio::test(start_paused = true)]
    async fn the_best_path_that_works_is_taken() {
        check(&with_tunnel(), "ooo", "QUIC after 10").await;
        check(&with_tunnel(), "doo", "TCP after 270").await;
        check(&with_tunnel(), "rro", "tunnel after 60").await;
        check(&with_tunnel(), "sso", "tunnel after 60").await;
        let laptop = with_tunnel();
        check(&laptop, "ddo", "tunnel after 530").await;
        check(&laptop, "ddo", "tunnel after 30").await;
        check(&laptop, "ooo", "QUIC after 10").await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_path_that_has_stalled_comes_last_for_a_while() {
        let laptop = with_tunnel();
        laptop.report_stall(NetworkPath::Quic);
        check(&laptop, "ooo", "TCP after 20").await;
        check(&laptop, "odd", "QUIC after 510").await;
        laptop.report_stall(NetworkPath::Tcp);
        check(&laptop, "ooo", "tunnel after 30").await;
        time::sleep(STALLED_PATH_PENALTY).await;
        check(&laptop, "ooo", "QUIC after 10").await;
    }

    #[tokio::test(start_paused = true)]
    async fn the_most_telling_failure_is_reported() {
        check(&Roaming::default(), "rr", "no QUIC after 30").await;
        check(&Roaming::default(), "ds", "stranger after 270").await;
        check(&with_tunnel(), "edd", "ended after 10").await;
        check(&with_tunnel(), "dde", "ended after 530").await;
        let laptop = with_tunnel();
        check(&laptop, "ssr", "no tunnel after 60").await;
        assert_eq!(laptop.trouble().unwrap().message(), "no tunnel");
        check(&laptop, "ooo", "QUIC after 10").await;
        assert!(laptop.trouble().is_none());
    }
}
