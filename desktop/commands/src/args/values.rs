//! Parsers for values that several commands accept.

use std::ffi::{OsStr, OsString};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{OsStringValueParser, TypedValueParser};
use device::NamespaceRef;
use proto::certificates::{self, Which};
use types::{ChunkId, Error, Identity, Login, NamespaceId, NamespaceName, Path, Profile, TokenId, VersionId};

/// Parses a namespace name.
pub fn namespace(text: &str) -> Result<NamespaceName, String> {
    NamespaceName::parse(text).map_err(message)
}

/// Parses a number of seconds, minutes, hours or days.
pub fn duration(text: &str) -> Result<Duration, String> {
    let bad = || "a duration is a number and one of s m h d, such as 30m, at most 365d".to_owned();
    let unit = match text.chars().last().ok_or_else(bad)? {
        's' => 1,
        'm' => 60,
        'h' => 3600,
        'd' => 24 * 3600,
        _ => return Err(bad()),
    };
    let count: u64 = text[..text.len() - 1].parse().map_err(|_| bad())?;
    let seconds = count.checked_mul(unit).filter(|s| (1..=365 * 24 * 3600).contains(s)).ok_or_else(bad)?;
    Ok(Duration::from_secs(seconds))
}

/// A listen address; `None` disables the listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListenAddress(pub Option<SocketAddr>);

/// Parses a listen address or `off`.
pub fn listen_address(text: &str) -> Result<ListenAddress, String> {
    match text {
        "off" => Ok(ListenAddress(None)),
        text => text
            .parse()
            .map(|address| ListenAddress(Some(address)))
            .map_err(|_| "it must be an address and port such as 127.0.0.1:7480, or off".to_owned()),
    }
}

/// Parses a version number.
pub fn version(text: &str) -> Result<VersionId, String> {
    text.parse().map(VersionId).map_err(|_| "a version is a number: see `cloudsync history`".to_owned())
}

/// Parses a token id.
pub fn token_id(text: &str) -> Result<TokenId, String> {
    TokenId::parse(text).map_err(message)
}

/// Parses a chunk id.
pub fn chunk(text: &str) -> Result<ChunkId, String> {
    ChunkId::parse(text).map_err(message)
}

/// Parses a certificate holder.
pub fn holder(text: &str) -> Result<Identity, String> {
    certificates::holder(text).map_err(message)
}

/// Parses a certificate serial or holder.
pub fn which(text: &str) -> Result<Which, String> {
    Which::parse(text).map_err(message)
}

/// Omits the error kind, because clap already says that the value is invalid.
pub fn message(error: Error) -> String {
    error.message().to_owned()
}

/// Parses a namespace name, `~LOGIN` or `id:NUMBER`.
pub fn namespace_ref(text: &str) -> Result<NamespaceRef, String> {
    match text.strip_prefix("id:") {
        Some(id) => {
            let id = id.parse().map_err(|_| "an id has the form id:NUMBER, such as id:4711".to_owned())?;
            Ok(NamespaceRef::Id(NamespaceId(id)))
        }
        None => match text.strip_prefix('~') {
            Some(login) => Login::parse(login).map(NamespaceRef::Home).map_err(message),
            None => namespace(text).map(NamespaceRef::Name),
        },
    }
}

/// A remote path argument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remote {
    /// The path without a trailing '/'.
    pub path: Path,
    /// Whether it had a trailing '/', which requires a directory.
    pub is_dir: bool,
}

/// Parses remote paths from arguments that may not be UTF-8.
pub fn remote() -> impl TypedValueParser<Value = Remote> {
    OsStringValueParser::new().try_map(|text: OsString| parse_remote(&text).map_err(message))
}

pub fn parse_remote(text: &OsStr) -> types::Result<Remote> {
    let text = text.to_str().ok_or_else(|| Error::invalid(format!("path {text:?} is not UTF-8")))?;
    Ok(Remote { path: Path::parse(text)?, is_dir: text.ends_with('/') })
}

/// A path in the cluster, or a local one in a synced folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteOrLocal {
    /// What it means in the cluster; `None` for a relative path.
    pub remote: Option<Path>,
    /// The argument as it was given.
    pub local: PathBuf,
}

/// Parses a remote path or a relative local one. An absolute local path looks like a remote one.
pub fn remote_or_local() -> impl TypedValueParser<Value = RemoteOrLocal> {
    OsStringValueParser::new().try_map(|text: OsString| {
        let is_relative = text.to_str().is_some_and(|text| !text.is_empty() && !text.starts_with('/'));
        let remote = (!is_relative).then(|| parse_remote(&text)).transpose().map_err(message)?;
        Ok::<_, String>(RemoteOrLocal { remote: remote.map(|remote| remote.path), local: text.into() })
    })
}

/// Parses a redundancy profile, such as 4+2.
pub fn profile(text: &str) -> Result<Profile, String> {
    Profile::parse(text).map_err(message)
}
