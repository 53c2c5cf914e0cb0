//! Finds the synced folder, and the place in the cluster, that a local path stands for.

use std::path::Path as LocalPath;

use client::cluster_name;
use daemon::profile::{SyncProfile, resolved, resolved_dir};
use daemon::settings::{FolderEntry, SyncSettings};
use device::{Session, SessionOptions, credentials};
use env::Env;
use types::{Error, ErrorKind, Name, NamespaceId, Path, Result, printable};

use crate::args::RemoteOrLocal;
use crate::exit::{self, Failure};

/// Refuses a relative path outside every synced folder. That is a usage error, so it needs no cluster and no credentials.
pub fn check_path(env: &Env, options: &SessionOptions, path: &RemoteOrLocal) -> exit::Result<()> {
    if path.remote.is_some() {
        return Ok(());
    }
    let settings = load_settings(env, &credentials::path(env, options, false));
    settings.and_then(|settings| locate(&settings, &path.local).map(drop)).map_err(neither)
}

/// Runs `act` on the entry that an argument names. An absolute path is a remote one first. It is taken as a local
/// one only if `act` finds nothing there and no namespace was chosen.
pub async fn at_path<T>(
    session: &Session,
    path: &RemoteOrLocal,
    act: impl AsyncFn(&Session, &Path) -> Result<T>,
) -> exit::Result<T> {
    let (namespace, inner) = match &path.remote {
        Some(remote) => match act(session, remote).await {
            Err(e) if e.kind() == ErrorKind::NotFound && session.has_default_namespace() => {
                in_cluster(session, &path.local).map_err(|_| e)?
            }
            done => return Ok(done?),
        },
        None => in_cluster(session, &path.local).map_err(neither)?,
    };
    Ok(act(&session.in_namespace(namespace), &inner).await?)
}

/// The synced folder that contains `path`, and the path relative to it. A final link is followed only if it is
/// outside every folder, since links inside are synced as links.
pub(super) fn locate<'a>(settings: &'a SyncSettings, path: &LocalPath) -> Result<(&'a FolderEntry, String)> {
    let (folder, inner) = settings
        .containing_folder(&resolved(path)?)
        .or_else(|_| settings.containing_folder(&resolved_dir(path)?))?;
    let not_text = || Error::invalid(format!("{} is not UTF-8: rename it to sync it", printable(path)));
    let names: Option<Vec<String>> = inner.iter().map(|name| cluster_name(name).into_string().ok()).collect();
    Ok((folder, names.ok_or_else(not_text)?.join("/")))
}

fn in_cluster(session: &Session, path: &LocalPath) -> Result<(NamespaceId, Path)> {
    let settings = load_settings(&session.env, &session.path)?;
    let (folder, inner) = locate(&settings, path)?;
    if folder.cluster != session.cluster.map().cluster.to_string() {
        return Err(Error::invalid(format!("{} is synced with another cluster", printable(&folder.dir))));
    }
    let (namespace, top) = folder.remote_location()?;
    let path = inner.split_terminator('/').try_fold(top, |path, name| path.join(Name::parse(name)?))?;
    Ok((namespace, path))
}

fn load_settings(env: &Env, credentials: &LocalPath) -> Result<SyncSettings> {
    SyncProfile { env: env.clone(), credentials: resolved(credentials)? }.load()
}

fn neither(not_local: Error) -> Failure {
    let message = format!("a path in the cluster must start with '/', and {}", not_local.message());
    Failure::usage(Error::invalid(message))
}
