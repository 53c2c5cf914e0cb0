//! Chooses the path from a user's device to a node: QUIC, TCP, or the tunnel through the web port.
//!
//! Owns: the race between the paths, and which failure to report.
//! Knows nothing of: what each path carries. All of them end in the same TLS with the node.

use std::fmt;
use std::sync::{Arc, Mutex};

use env::time::{self, Duration};
use futures::stream::{FuturesUnordered, StreamExt};
use types::{Error, ErrorKind, Result};

use super::dialer::Dialer;
use super::link::Link;
use super::quic::QuicLink;
use super::tcp::TcpLink;
use crate::limits::{PATH_HEAD_START, TUNNEL_OPEN_TIMEOUT};
use crate::{Target, WebEntry, tunnel};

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
    /// The path of the newest connection, and how long that took to open.
    last: Arc<Mutex<Option<(NetworkPath, Duration)>>>,
}

impl Roaming {
    /// Without a web address there is no tunnel.
    pub fn new(web: Option<WebEntry>) -> Self {
        Self { web, last: Arc::default() }
    }

    /// The web address, if one is known.
    pub fn web(&self) -> Option<&WebEntry> {
        self.web.as_ref()
    }

    /// The path of the newest connection.
    pub fn path(&self) -> Option<NetworkPath> {
        self.last().map(|(path, _)| path)
    }

    fn last(&self) -> Option<(NetworkPath, Duration)> {
        *self.last.lock().expect("lock poisoned")
    }

    /// How long a new connection may be expected to take at most.
    pub(super) fn opening_time(&self) -> Duration {
        self.last().map_or(TUNNEL_OPEN_TIMEOUT, |(_, time)| 2 * time)
    }

    pub(super) async fn open(&self, dialer: &Dialer, target: Target) -> Result<Link> {
        let open = async |path| match (path, &self.web) {
            (NetworkPath::Quic, _) => QuicLink::open(dialer, target.address).await.map(Link::Quic),
            (NetworkPath::Tunnel, Some(web)) => {
                TcpLink::over(dialer, tunnel::open(web, target.node).await?).await.map(Link::Tcp)
            }
            _ => TcpLink::open(dialer, target.address).await.map(Link::Tcp),
        };
        let (started, worst) =
            (time::now(), if self.web.is_some() { NetworkPath::Tunnel } else { NetworkPath::Tcp });
        let (path, link) =
            race(self.path().unwrap_or(NetworkPath::Quic), worst, |path| Box::pin(open(path))).await?;
        *self.last.lock().expect("lock poisoned") = Some((path, started.elapsed()));
        Ok(link)
    }
}

/// Tries the paths up to `worst`. Those up to the `last` that worked start at once, so a better one that works again
/// wins by its fewer round trips. Each of the others starts when the one before has failed or had its head start.
async fn race<T, F: Future<Output = Result<T>>>(
    last: NetworkPath,
    worst: NetworkPath,
    open: impl Fn(NetworkPath) -> F,
) -> Result<(NetworkPath, T)> {
    let start = |path| {
        let opening = open(path);
        async move { (path, opening.await) }
    };
    let all = [NetworkPath::Quic, NetworkPath::Tcp, NetworkPath::Tunnel];
    let mut running = FuturesUnordered::from_iter(all.into_iter().filter(|path| *path <= last).map(start));
    let mut waiting = all.into_iter().filter(|path| last < *path && *path <= worst);
    // The tunnel's failure says most about a strict network; without one, QUIC's is the usual.
    let telling = if worst == NetworkPath::Tunnel { worst } else { NetworkPath::Quic };
    let mut failure = Error::unavailable("no path leads to the node");
    while !running.is_empty() {
        match time::timeout(PATH_HEAD_START, running.next()).await {
            Ok(Some((path, Ok(link)))) => return Ok((path, link)),
            Ok(Some((path, Err(e)))) if is_final(&e, path, worst) => return Err(e),
            Ok(Some((path, Err(e)))) if path == telling => failure = e,
            _ => {}
        }
        running.extend(waiting.next().map(start));
    }
    Err(failure)
}

/// Whether no other path can do better. On a foreign network, a stranger may answer at a node's private address.
fn is_final(error: &Error, path: NetworkPath, worst: NetworkPath) -> bool {
    let is_from_cluster = error.code().is_some() || error.kind() == ErrorKind::Busy;
    let may_be_stranger = worst == NetworkPath::Tunnel && path != worst;
    is_from_cluster || (error.kind() != ErrorKind::Unavailable && !may_be_stranger)
}

#[cfg(test)]
mod tests {
    use types::ErrorCode;

    use super::*;

    /// Each path opens (`o`), is dropped (`d`), is refused (`r`), leads to a stranger (`s`), or finds the session ended
    /// (`e`). All times are those of a paused clock.
    async fn check(paths: &str, last: NetworkPath, want: &str) {
        let (started, worst) =
            (time::now(), if paths.len() == 3 { NetworkPath::Tunnel } else { NetworkPath::Tcp });
        let open = |path: NetworkPath| async move {
            let outcome = paths.as_bytes()[path as usize];
            time::sleep(Duration::from_millis(if outcome == b'd' { 3000 } else { 10 * (path as u64 + 1) }))
                .await;
            match outcome {
                b'o' => Ok(()),
                b's' => Err(Error::denied("stranger")),
                b'e' => Err(Error::denied("ended").with_code(ErrorCode::SignInAgain)),
                _ => Err(Error::unavailable(format!("no {path}"))),
            }
        };
        let found = race(last, worst, open)
            .await
            .map_or_else(|e| e.message().to_owned(), |(path, ())| path.to_string());
        assert_eq!(format!("{found} after {}", started.elapsed().as_millis()), want, "{paths}");
    }

    #[tokio::test(start_paused = true)]
    async fn the_best_path_that_works_is_taken() {
        check("ooo", NetworkPath::Quic, "QUIC after 10").await;
        check("doo", NetworkPath::Quic, "TCP after 270").await;
        check("ddo", NetworkPath::Quic, "tunnel after 530").await;
        check("rro", NetworkPath::Quic, "tunnel after 60").await;
        check("sso", NetworkPath::Quic, "tunnel after 60").await;
        check("ddo", NetworkPath::Tunnel, "tunnel after 30").await;
        check("ooo", NetworkPath::Tunnel, "QUIC after 10").await;
    }

    #[tokio::test(start_paused = true)]
    async fn the_most_telling_failure_is_reported() {
        check("rr", NetworkPath::Quic, "no QUIC after 30").await;
        check("ds", NetworkPath::Quic, "stranger after 270").await;
        check("ssr", NetworkPath::Quic, "no tunnel after 60").await;
        check("edd", NetworkPath::Quic, "ended after 10").await;
        check("dde", NetworkPath::Quic, "ended after 530").await;
    }
}
