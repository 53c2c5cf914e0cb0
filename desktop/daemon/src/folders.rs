//! Adds a folder to the settings, moves it, and cleans up after a removed one.

use std::io;
use std::path::{Component, MAIN_SEPARATOR, Path as LocalPath, PathBuf};

use device::{Session, SessionOptions};
use env::Disk;
use env::time::Duration;
use sync::Direction;
use types::{Error, ErrorKind, Path, Result, Seq, printable};

use crate::profile::{SyncProfile, resolved_dir};
use crate::settings::FolderEntry;

/// The prefix of the engine's database files.
const DATABASE: &str = "state.db";

/// What the user has chosen for a folder. `None` keeps its setting, or the default.
#[derive(Clone, Debug, Default)]
pub struct FolderChoices {
    /// The directory in the cluster.
    pub remote: Option<Path>,
    /// Whether the losing edit of a conflict becomes a file beside the winner.
    pub conflicted_copies: Option<bool>,
    /// Whether concurrent edits of text count as a conflict too.
    pub never_merge: Option<bool>,
    /// Which way changes travel.
    pub direction: Option<Direction>,
    /// Directories to leave out from the first sync on.
    pub exclude: Vec<PathBuf>,
    /// Has the first sync combine local directories with the shared folders of their names.
    pub join: bool,
}

/// Adds a folder, or updates the options of a known one. Only a new folder needs the cluster.
pub async fn add(
    profile: &SyncProfile,
    options: &SessionOptions,
    dir: &LocalPath,
    choices: FolderChoices,
) -> Result<FolderEntry> {
    let (dir, remote) = (resolved_dir(dir)?, choices.remote);
    let known = profile.load()?.folders.into_iter().find(|folder| folder.dir == dir);
    let mut wanted = match known {
        Some(known) => FolderEntry { remote: remote.map_or(known.remote, |path| path.to_string()), ..known },
        None => bind(profile, options, dir, remote.unwrap_or_default()).await?,
    };
    add_exclusions(&*profile.env.disk, &mut wanted, &choices.exclude)?;
    let edit = profile.edit(|settings| {
        let is_new = settings.insert(&wanted)?;
        // Never create it for a known folder: a missing state directory is how sync detects an unmounted
        // disk.
        if is_new {
            let (volume, state) = (env::volume::real(), wanted.dir.join(sync::STATE_DIR));
            sync::prepare(&*volume, &wanted.dir)
                .and_then(|()| sync::require_safe_volume(&*volume, &state, &profile.env.random))
                .map_err(|e| e.context(printable(&wanted.dir)))?;
        }
        let folder =
            settings.folders.iter_mut().find(|folder| folder.dir == wanted.dir).expect("just inserted");
        folder.conflicted_copies = choices.conflicted_copies.unwrap_or(folder.conflicted_copies);
        folder.never_merge = choices.never_merge.unwrap_or(folder.never_merge);
        folder.direction = choices.direction.unwrap_or(folder.direction);
        folder.join |= choices.join;
        folder.excluded_at_first.clone_from(&wanted.excluded_at_first);
        Ok(folder.clone())
    });
    edit.await
}

/// The same command may be repeated, but a further directory would have no effect once the first sync has begun.
fn add_exclusions(disk: &dyn Disk, folder: &mut FolderEntry, paths: &[PathBuf]) -> Result<()> {
    for path in paths {
        let full = if path.is_absolute() { resolved_dir(path)? } else { path.clone() };
        let names = full.strip_prefix(&folder.dir).unwrap_or(&full).components();
        let inner: PathBuf = names.filter(|name| *name != Component::CurDir).collect();
        let not_text = || Error::invalid(format!("{} is not UTF-8", printable(path)));
        let inner = inner.to_str().ok_or_else(not_text)?.replace(MAIN_SEPARATOR, "/");
        if folder.excluded_at_first.contains(&inner) {
            continue;
        }
        if disk.exists(&folder.dir.join(sync::STATE_DIR).join(DATABASE)) {
            return Err(Error::invalid(format!(
                "{} has been synced before: use `cloudsync sync exclude` on {}",
                printable(&folder.dir),
                printable(folder.dir.join(&inner))
            )));
        }
        folder.excluded_at_first.push(inner);
    }
    Ok(())
}

/// Removes a folder's database, so that adding it again is a first sync. The local trash stays.
pub fn forget(disk: &dyn Disk, dir: &LocalPath) -> Result<()> {
    let state = dir.join(sync::STATE_DIR);
    let names = match disk.read_dir(&state) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(()),
        names => names?,
    };
    let mut files = names.iter().filter(|name| name.to_string_lossy().starts_with(DATABASE));
    files
        .try_for_each(|name| disk.remove_file(&state.join(name)))
        .map_err(|e| Error::from(e).context(printable(&state)))
}

/// Renames a folder's directory, unless its user has moved it to `to` already.
pub(crate) fn move_dir(profile: &SyncProfile, from: &LocalPath, to: &LocalPath) -> Result<()> {
    let (disk, old, new) = (&profile.env.disk, printable(from), printable(to));
    if profile.credentials.starts_with(to) || to.starts_with(from) {
        return Err(Error::invalid(format!(
            "{new} is inside the folder, or holds your credential file: choose another place"
        )));
    }
    if let Some(other) =
        to.ancestors().skip(1).find(|dir| disk.exists(&dir.join(sync::STATE_DIR).join(DATABASE)))
    {
        let other = printable(other);
        return Err(Error::invalid(format!(
            "{new} is inside the synced folder {other}: choose another place"
        )));
    }
    if !disk.exists(&from.join(sync::STATE_DIR)) {
        let is_there = disk.exists(&to.join(sync::STATE_DIR));
        let missing =
            || Error::not_found(format!("{old} is missing, and {new} is not a synced folder that was moved"));
        return is_there.then_some(()).ok_or_else(missing);
    }
    if disk.exists(to) && disk.remove_dir(to).is_err() {
        return Err(Error::exists(format!("{new} is in use: name a new folder, such as one inside it")));
    }
    let moved =
        to.parent().map_or(Ok(()), |parent| disk.create_dir_all(parent)).and_then(|()| disk.rename(from, to));
    moved.map_err(|error| match error.kind() {
        io::ErrorKind::CrossesDevices => Error::invalid(format!(
            "{new} is on another disk: pause the folder, move it there with your file manager, and then repeat this"
        )),
        _ => Error::from(error).context(&new),
    })
}

async fn bind(
    profile: &SyncProfile,
    options: &SessionOptions,
    dir: PathBuf,
    remote: Path,
) -> Result<FolderEntry> {
    if profile.credentials.starts_with(&dir) {
        return Err(Error::invalid(format!(
            "{} contains your credential file, which must not be uploaded: sync a directory inside it",
            printable(&dir)
        )));
    }
    if profile.env.disk.metadata(&dir).is_ok_and(|found| !found.is_dir()) {
        return Err(Error::invalid(format!("{} is not a directory", printable(&dir))));
    }
    if remote.names().iter().any(|name| name.as_str() == sync::STATE_DIR) {
        return Err(Error::invalid(format!("{remote} holds sync's own data and cannot be synced")));
    }
    let session = Session::open(&profile.env, options, false).await?;
    let namespace = session.namespace().await?;
    let (holder, path) = namespace.follow(&remote).await?;
    if holder.stat(&path).await?.is_some_and(|entry| !entry.is_dir()) {
        return Err(Error::invalid(format!("{remote} is not a directory")));
    }
    if holder.pull_journal(Seq(0), Duration::ZERO).await.is_err_and(|e| e.kind() == ErrorKind::Denied) {
        return Err(Error::denied(format!(
            "you may not follow the changes in {remote}, as a link never can: sign in with `cloudsync login`"
        )));
    }
    Ok(FolderEntry {
        dir,
        cluster: session.cluster.map().cluster.to_string(),
        namespace: namespace.id().to_string(),
        remote: remote.to_string(),
        paused: false,
        conflicted_copies: false,
        never_merge: false,
        direction: Direction::Both,
        excluded_at_first: Vec::new(),
        join: false,
    })
}
