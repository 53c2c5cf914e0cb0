//! The files that sync keeps beside a credential file: settings, locks and a private directory.
//!
//! Owns: their names and permissions, and serialising concurrent edits of the settings.
//! Knows nothing of: the meaning of the settings, the socket protocol.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use device::{SessionOptions, credentials};
use env::{Env, File, OpenMode, time};
use types::{Error, Result, printable};

use crate::limits::{SYNC_LOCK_PAUSE, SYNC_LOCK_TIMEOUT, SYNC_SETTINGS_SIZE_MAX};
use crate::settings::SyncSettings;

/// One identity's sync files: for `NAME.cred`, `NAME.sync.toml` and the directory `NAME.sync`.
#[derive(Clone, Debug)]
pub struct SyncProfile {
    /// The machine that holds the files.
    pub env: Env,
    /// The absolute path of the credential file.
    pub credentials: PathBuf,
}

impl SyncProfile {
    /// The profile of the command's credential file, which must exist.
    pub fn open(env: &Env, options: &SessionOptions) -> Result<Self> {
        let path = credentials::path(env, options, false);
        credentials::load(env, options, &path)?;
        Ok(Self { env: env.clone(), credentials: resolved(&path)? })
    }

    /// Reads the settings; the defaults if there is no file yet.
    pub fn load(&self) -> Result<SyncSettings> {
        let path = self.settings_path();
        let read = || match self.env.disk.metadata(&path) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(SyncSettings::default()),
            Ok(found) if found.size > SYNC_SETTINGS_SIZE_MAX => {
                Err(Error::invalid(format!("it is larger than {SYNC_SETTINGS_SIZE_MAX} bytes")))
            }
            _ => SyncSettings::parse(&String::from_utf8_lossy(&self.env.disk.read(&path)?)),
        };
        read().map_err(|e| e.context(printable(&path)))
    }

    /// Changes the settings atomically. Concurrent commands take turns.
    pub async fn edit<T>(&self, change: impl FnOnce(&mut SyncSettings) -> Result<T>) -> Result<T> {
        let deadline = time::now() + SYNC_LOCK_TIMEOUT;
        let _lock = loop {
            match self.try_lock("settings.lock")? {
                Some(lock) => break lock,
                None if time::now() < deadline => time::sleep(SYNC_LOCK_PAUSE).await,
                None => return Err(Error::unavailable("another command is changing the sync settings")),
            }
        };
        let mut settings = self.load()?;
        let before = settings.clone();
        let result = change(&mut settings)?;
        if settings != before {
            self.env.disk.write_atomic(&self.settings_path(), settings.to_text()?.as_bytes())?;
        }
        Ok(result)
    }

    /// Takes a lock, which lasts until the file is dropped; `None` if another process holds it.
    pub fn try_lock(&self, name: &str) -> Result<Option<Arc<dyn File>>> {
        let file = self.env.disk.open(&self.private_dir()?.join(name), OpenMode::Create)?;
        Ok(file.try_lock()?.then_some(file))
    }

    /// Creates the directory that only this user can enter.
    pub fn private_dir(&self) -> Result<PathBuf> {
        let (dir, disk) = (self.credentials.with_extension("sync"), &self.env.disk);
        let made = disk.create_dir_all(&dir).and_then(|()| disk.set_attributes(&dir, Some(0o700), None));
        made.map_err(|e| Error::from(e).context(printable(&dir)))?;
        Ok(dir)
    }

    fn settings_path(&self) -> PathBuf {
        self.credentials.with_extension("sync.toml")
    }
}

/// An absolute path whose parent directories contain no symbolic links. The path need not exist.
pub fn resolved(path: &Path) -> Result<PathBuf> {
    let path = std::path::absolute(path).map_err(|e| Error::from(e).context(printable(path)))?;
    Ok(match (path.parent(), path.file_name()) {
        (Some(parent), Some(name)) => resolved_dir(parent)?.join(name),
        _ => canonical(&path).map_err(|e| Error::from(e).context(printable(&path)))?,
    })
}

/// As [`resolved`], but also follows a final link.
pub fn resolved_dir(path: &Path) -> Result<PathBuf> {
    canonical(path).or_else(|_| resolved(path))
}

/// Without the `\\?\` that Windows puts in front, which users and Explorer do not know.
fn canonical(path: &Path) -> io::Result<PathBuf> {
    let path = path.canonicalize()?;
    Ok(match path.to_str().and_then(|text| text.strip_prefix(r"\\?\")) {
        Some(rest) if rest.get(1..2) == Some(":") => rest.into(),
        Some(rest) => {
            rest.strip_prefix("UNC").map_or_else(|| path.clone(), |share| format!(r"\{share}").into())
        }
        None => path,
    })
}
