//! What a session connects with, and where it works.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use client::LanPeers;
use types::{Error, Login, NamespaceId, NamespaceName};

/// The user's choices for all sessions of one program.
#[derive(Clone, Debug)]
pub struct SessionOptions {
    /// Where remote paths begin.
    pub namespace: NamespaceRef,
    /// The credential file; `None` for the usual one.
    pub credentials: Option<PathBuf>,
    /// How long one request may take.
    pub timeout: Duration,
    /// Where downloads are tried first.
    pub edge: Option<SocketAddr>,
    /// The LAN peers, once the program has joined them.
    pub peers: Option<Arc<LanPeers>>,
    /// The id of `namespace`, once a session has looked it up.
    pub resolved: Arc<OnceLock<NamespaceId>>,
}

/// A namespace as the user names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NamespaceRef {
    /// By its name.
    Name(NamespaceName),
    /// A user's home: `~LOGIN`.
    Home(Login),
    /// `id:NUMBER`. A namespace split from a directory has no name.
    Id(NamespaceId),
}

impl NamespaceRef {
    /// Replaces this namespace's id in a server error with the name that the user typed. Any other id, such as
    /// that of a shared folder on the way, stays.
    pub fn named(&self, id: Option<NamespaceId>, error: Error) -> Error {
        let Some((before, after)) = error.message().split_once("namespace ") else { return error };
        let rest = after.trim_start_matches(|c: char| c.is_ascii_digit());
        let found = after[..after.len() - rest.len()].parse().ok().map(NamespaceId);
        if found.is_none() || found != id || matches!(self, Self::Id(_)) {
            return error;
        }
        let text = format!("{before}{self}{rest}");
        error.reworded(text)
    }
}

impl fmt::Display for NamespaceRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(name) => write!(f, "namespace {name}"),
            Self::Home(login) => write!(f, "the home of {login}"),
            Self::Id(id) => write!(f, "namespace id:{id}"),
        }
    }
}
