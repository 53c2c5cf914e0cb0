//! Mounts and unmounts, and runs the drive's tasks in between.

use std::ffi::OsString;
use std::io;
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use chunk::chunk_id;
use env::Env;
use env::task::{JoinSet, blocking, thread};
use fuser::{MountOption, Notifier, Session, SessionUnmounter};
use proto::namespace::Kind;
use tokio::sync::watch;
use types::{Error, Path, Result, printable};

use crate::cache::ChunkCache;
use crate::drive::MountedDrive;
use crate::fuse::FuseShell;
use crate::inode::{Ino, TOP};
use crate::origin::{MountConnector, MountOrigin};
use crate::overlay::{Invalidation, Overlay};
use crate::reader::ChunkReader;
use crate::state::StateDir;
use crate::status::{MountRequest, MountStatus};

/// What to mount, and where.
#[derive(Clone, Debug)]
pub struct MountConfig {
    /// An empty directory, as an absolute path.
    pub dir: PathBuf,
    /// The folder to show.
    pub remote: Path,
    /// Holds the cache and the changes that are not uploaded yet. An absolute path outside `dir`.
    pub state_dir: PathBuf,
    /// Identifies the cluster's CA, so that one cluster's changes are never sent to another.
    pub authority: String,
    /// Cache capacity in bytes.
    pub cache_size: u64,
    /// Files and folders to keep in the cache, relative to `remote`.
    pub pins: Vec<Path>,
    /// Refuses all changes.
    pub is_read_only: bool,
    /// Holds mass deletions back until the user confirms them.
    pub guards_deletions: bool,
}

/// Serves `cloudsync mount status` for a running mount.
#[derive(Clone, Debug)]
pub struct MountControl(Arc<MountedDrive>);

impl MountControl {
    /// Carries out the request, and reports what is unsent afterwards.
    pub async fn serve(&self, request: MountRequest) -> Result<MountStatus> {
        self.0.serve(request).await
    }

    /// Signals whenever the status may have changed.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.0.watch()
    }
}

/// A mounted file system.
#[derive(Debug)]
pub struct Mount {
    drive: Arc<MountedDrive>,
    unmounter: SessionUnmounter,
    ended: watch::Receiver<bool>,
    tasks: JoinSet<()>,
}

impl Mount {
    /// Mounts, and resumes the uploads of an earlier run. Needs the cluster only the first time.
    pub async fn start(env: &Env, config: MountConfig, connect: MountConnector) -> Result<Self> {
        if config.state_dir.starts_with(&config.dir) {
            return Err(Error::invalid(
                "the state directory must be outside the mount: choose another --state",
            ));
        }
        let drive = Arc::new(open_drive(env, &config, connect).await?);
        let root = drive.resolve(TOP, &config.remote).await?;
        if drive.with(|overlay| overlay.get(root).is_none_or(|inode| inode.kind() != Kind::Dir)) {
            return Err(Error::invalid(format!("{} is not a directory", config.remote)));
        }
        drive.with(|overlay| overlay.update_live(root, |live| live.lookups += 1));
        drive.with(|overlay| overlay.configure_guard(root, config.guards_deletions));
        let place = format!("{}\n{}", env::process::host_name(), printable(&config.state_dir));
        drive.with(|overlay| overlay.lock_documents_as(&place));
        drive.save(true).await?;
        drive.save_verdicts().await?;
        drive.save_mount_point(config.dir.clone()).await?;
        let shell = FuseShell::new(drive.clone(), root);
        let (env, attached, settings) = (env.clone(), shell.clone(), config.clone());
        let mut session = blocking(move || attach(&env, attached, &settings)).await?;
        let mut tasks = JoinSet::new();
        tasks.spawn(invalidate(drive.clone(), shell, session.notifier()));
        tasks.spawn(drive.clone().follow());
        tasks.spawn(drive.clone().push());
        tasks.spawn(drive.clone().poll_rights());
        if !config.pins.is_empty() {
            tasks.spawn(drive.clone().pin(root, config.pins));
        }
        let (unmounter, (end, ended)) = (session.unmount_callable(), watch::channel(false));
        thread("fuse", move || {
            if let Err(error) = session.run() {
                tracing::warn!("the connection to the kernel failed: {error}");
            }
            end.send_replace(true);
        });
        Ok(Self { drive, unmounter, ended, tasks })
    }

    /// The number of entries with changes that are not in the cluster yet.
    pub fn pending_count(&self) -> usize {
        self.drive.with(|overlay| overlay.unsent().len())
    }

    /// A handle that stays usable while the mount stops.
    pub fn control(&self) -> MountControl {
        MountControl(self.drive.clone())
    }

    /// Waits until something else unmounts the file system.
    pub async fn unmounted(&mut self) {
        let _ = self.ended.wait_for(|ended| *ended).await; // A closed channel means the same.
    }

    /// Unmounts and uploads what it can. Returns what remains for the next start.
    pub async fn stop(mut self) -> Result<MountStatus> {
        if !*self.ended.borrow() {
            blocking(move || Ok(self.unmounter.unmount()?)).await?;
        }
        self.drive.drain().await;
        self.tasks.shutdown().await;
        self.drive.save(true).await?;
        self.drive.save_verdicts().await?;
        self.drive.serve(MountRequest::default()).await
    }
}

/// A name for a state directory. It is the same for the same arguments, so that a restart finds unsent changes.
pub fn state_name(authority: &str, namespace: &str, dir: &LocalPath) -> String {
    let key = format!("{}\n{namespace}\n{}", authority.trim(), printable(dir));
    types::hex(&chunk_id(key.as_bytes()).0[..8])
}

async fn open_drive(env: &Env, config: &MountConfig, connect: MountConnector) -> Result<MountedDrive> {
    let (disk, MountConfig { state_dir, authority, cache_size, .. }) = (env.disk.clone(), config.clone());
    let opened = blocking(move || {
        let state = StateDir::open(disk.clone(), &state_dir, chunk_id(authority.trim().as_bytes()))?;
        Ok((state.load()?, state, ChunkCache::open(disk, state_dir.join("cache"), cache_size)?))
    });
    let in_state = |error: Error| error.context(format!("state directory {}", printable(&config.state_dir)));
    let (saved, state, cache) = opened.await.map_err(in_state)?;
    let origin = Arc::new(MountOrigin::new(connect));
    let namespace_of = |overlay: &Overlay| overlay.volume(TOP).map(|top| top.namespace);
    let overlay = match (origin.connection().await.map(|link| link.0.namespace), saved) {
        (Ok(id), Some(saved)) if namespace_of(&saved) == Some(id) => saved,
        (Ok(_), Some(saved)) if !saved.spool_ids().is_empty() || saved.pending_count() > 0 => {
            let text =
                "it holds changes for another user or namespace: mount that one, or choose another --state";
            return Err(in_state(Error::conflict(text)));
        }
        (Ok(id), _) => {
            // An object bucket refuses this now, rather than every listing later.
            origin.namespace(id).await?.look_for(&Path::root()).await?;
            // Earlier restores do not concern a new mount.
            state.set_history(origin.connection().await?.0.cluster.fetch_history(id.slot()).await?);
            Overlay::new(id, env.clock.wall().into())
        }
        (Err(error), Some(saved)) if error.is_transient() => {
            tracing::warn!("starting offline: {error}");
            saved
        }
        (Err(error), _) => return Err(error),
    };
    Ok(MountedDrive::new(env.clone(), origin.clone(), ChunkReader::new(origin, cache), state, overlay))
}

fn attach(env: &Env, shell: FuseShell, config: &MountConfig) -> Result<Session<FuseShell>> {
    let dir = &config.dir;
    if !mount_point_names(env, dir).map_err(|e| Error::from(e).context(printable(dir)))?.is_empty() {
        return Err(Error::invalid(format!(
            "{} is not empty: mounting would hide its files",
            printable(dir)
        )));
    }
    let mut options = fuser::Config::default();
    options.mount_options = vec![
        MountOption::FSName("cloudsync".to_owned()),
        MountOption::Subtype("cloudsync".to_owned()),
        MountOption::DefaultPermissions,
        MountOption::NoAtime,
        MountOption::NoDev,
        MountOption::NoSuid,
        if config.is_read_only { MountOption::RO } else { MountOption::RW },
    ];
    Session::new(shell, dir, &options).map_err(|error| {
        Error::unavailable(format!(
            "FUSE is unavailable ({error}): install the fuse3 package and check that you can open /dev/fuse, which a \
             container must be given; `cloudsync sync` works without it"
        ))
    })
}

/// Lists the mount point, after creating it or detaching the mount of a killed process.
fn mount_point_names(env: &Env, dir: &LocalPath) -> io::Result<Vec<OsString>> {
    match env.disk.read_dir(dir) {
        Err(e) if e.kind() == io::ErrorKind::NotFound => env.disk.create_dir_all(dir)?,
        Err(e) if e.kind() == io::ErrorKind::NotConnected => {
            env::process::run_attached(&["fusermount3".into(), "-uz".into(), "--".into(), dir.into()])?;
        }
        listed => return listed,
    }
    env.disk.read_dir(dir)
}

/// Tells the kernel what has changed elsewhere. The kernel may first wait for a request, so nothing is held meanwhile.
async fn invalidate(drive: Arc<MountedDrive>, shell: FuseShell, notifier: Notifier) {
    let mut changes = drive.watch();
    while changes.changed().await.is_ok() {
        let invalid = drive.with(|overlay| overlay.take_invalidations());
        if invalid.is_empty() {
            continue;
        }
        let (shell, notifier) = (shell.clone(), notifier.clone());
        let number = move |ino: Ino| shell.number(ino);
        let notify = move || {
            for invalidation in invalid {
                // An error means that the kernel has dropped it already.
                let _ = match invalidation {
                    Invalidation::Name(at) => notifier.inval_entry(number(at.dir), at.name.as_ref()),
                    Invalidation::Attributes(ino) => notifier.inval_inode(number(ino), -1, 0),
                };
            }
            Ok(())
        };
        let _ = blocking(notify).await; // The closure never fails.
    }
}
