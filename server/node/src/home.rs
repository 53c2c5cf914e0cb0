//! A node's data directory: its cluster membership, its newest map, and the format of its private files
//! (docs/internals/formats/node-files.md).

use std::path::{Path, PathBuf};
use std::sync::Arc;

use env::disk::close_to_others;
use env::{Env, File, OpenMode};
use proto::command::Bootstrap;
use proto::map::ClusterMap;
use proto::seal::ClusterSecret;
use serde::{Deserialize, Serialize};
use tracing::warn;
use types::{ClusterId, Error, NodeId, ReplicaId, Result};

/// A data directory that this process has locked.
#[derive(Clone, Debug)]
pub struct Home {
    env: Env,
    path: PathBuf,
    /// Held for as long as this value or a clone lives.
    _lock: Arc<dyn File>,
}

/// A node's identity. Written by `init` or `join`, and on every credential renewal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Membership {
    /// The cluster it belongs to.
    pub cluster: ClusterId,
    /// Assigned by the cluster when it joined; 1 on the first node.
    pub node: NodeId,
    /// The secret that the cluster's nodes share.
    pub secret: ClusterSecret,
    /// Its certificate and key, as PEM.
    pub credentials: String,
    /// Bootstrap parameters; only on the first node.
    pub bootstrap: Option<Bootstrap>,
}

const LOCK: &str = "LOCK";
const MEMBERSHIP: &str = "identity";
const MAP: &str = "map";
/// Magic bytes, followed by a CRC-32 of the rest. These files are too important or too secret to risk
/// misreading.
const MAGIC: [u8; 4] = *b"CSNF";
/// The directories that earlier releases left open to other users. Each disk is closed when it opens, since it may hang.
const DIRECTORIES: [&str; 8] =
    ["backups", "deletions", "events", "indexes", "keys", "meta", "scratch", "search"];
/// How the names of their other entries begin. A data directory that holds anything else has further uses.
const OTHER_ENTRIES: [&str; 14] = [
    LOCK,
    MEMBERSHIP,
    MAP,
    "acme",
    "admin.cred",
    "disk",
    "https",
    "joining",
    "last-archive",
    "moved",
    "restore-report",
    "revoked",
    "store",
    "time",
];

impl Home {
    /// Like [`Home::lock`], but only for a prepared node. Otherwise returns `NotFound` and creates nothing,
    /// since the disk may be unmounted.
    pub fn find(env: &Env, path: &Path) -> Result<Self> {
        if !env.disk.exists(&path.join(MEMBERSHIP)) {
            return Err(no_node(env, path));
        }
        Self::lock(env, path)
    }

    /// Whether this directory has ever been locked, or holds a node.
    pub fn is_known(env: &Env, path: &Path) -> bool {
        [LOCK, MEMBERSHIP].iter().any(|name| env.disk.exists(&path.join(name)))
    }

    /// Locks a data directory, creating it if it is missing, and closes it to other users. `Exists` when another
    /// process uses it.
    pub fn lock(env: &Env, path: &Path) -> Result<Self> {
        let at = |e: std::io::Error| Error::from(e).context(format!("data directory {}", path.display()));
        env.disk.create_dir_durably(path).map_err(at)?;
        let lock = env.disk.open(&path.join(LOCK), OpenMode::Create).map_err(at)?;
        if !lock.try_lock().map_err(at)? {
            return Err(Error::exists(format!(
                "data directory {} is in use by a running node: stop that first, or choose another directory",
                path.display()
            )));
        }
        if let Err(e) = close_to_others(&*env.disk, path, |name| DIRECTORIES.contains(&name), &OTHER_ENTRIES)
        {
            warn!("could not close the data directory {} to other users: {e}", path.display());
        }
        Ok(Self { env: env.clone(), path: path.to_owned(), _lock: lock })
    }

    /// The path of `name` in this directory.
    pub fn join(&self, name: impl AsRef<Path>) -> PathBuf {
        self.path.join(name)
    }

    /// True when a node was prepared here.
    pub fn is_prepared(&self) -> bool {
        self.has(MEMBERSHIP)
    }

    /// Refuses a directory that lacks its identity although a node has run in it. A new cluster there would replace
    /// the key of the old one.
    pub(crate) fn check_unused(&self) -> Result<()> {
        if was_used(&self.env, &self.path) { Err(no_node(&self.env, &self.path)) } else { Ok(()) }
    }

    /// Writes the initial map, runs `write`, and writes the identity last, so that a crash leaves the
    /// directory unprepared. `Exists` if it is already prepared; `NotFound` if it holds the remains of another cluster.
    pub fn prepare(
        &self,
        membership: &Membership,
        map: &ClusterMap,
        write: impl FnOnce(&Self) -> Result<()>,
    ) -> Result<()> {
        if self.is_prepared() {
            return Err(Error::exists(format!(
                "{} already belongs to a node of a cluster: choose an empty directory",
                self.path.display()
            )));
        }
        if self.map().map_or(membership.bootstrap.is_some(), |old| old.cluster != membership.cluster) {
            self.check_unused()?;
        }
        self.save_map(map)?;
        write(self)?;
        self.save(MEMBERSHIP, membership)
    }

    /// Loads the node's identity. `NotFound` if the directory is not prepared.
    pub fn membership(&self) -> Result<Membership> {
        if !self.is_prepared() {
            return Err(no_node(&self.env, &self.path));
        }
        let membership: Membership = self.load(MEMBERSHIP)?;
        if membership.node > ReplicaId::NODE_MAX {
            let (path, node) = (self.join(MEMBERSHIP), membership.node);
            return Err(Error::corrupt(format!("{} contains the invalid node id {node}", path.display())));
        }
        Ok(membership)
    }

    /// Replaces the node's credentials, keeping the old ones until the new ones are durable.
    pub fn renew(&self, credentials: String) -> Result<()> {
        self.save(MEMBERSHIP, &Membership { credentials, ..self.membership()? })
    }

    /// The newest map that was saved.
    pub fn map(&self) -> Result<ClusterMap> {
        self.load(MAP)
    }

    /// Saves a map, which the node uses to find its peers after a restart.
    pub fn save_map(&self, map: &ClusterMap) -> Result<()> {
        self.save(MAP, map)
    }

    /// Whether this file exists in the directory.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.env.disk.exists(&self.join(name))
    }

    /// Serializes a value to a file, atomically and durably.
    pub(crate) fn save<T: Serialize>(&self, name: &str, value: &T) -> Result<()> {
        self.write(name, &proto::encode(value))
    }

    /// Writes already encoded content to a file, atomically and durably.
    pub(crate) fn write(&self, name: &str, content: &[u8]) -> Result<()> {
        let path = self.join(name);
        let bytes = [&MAGIC, &crc32fast::hash(content).to_le_bytes()[..], content].concat();
        self.env.disk.write_atomic(&path, &bytes).map_err(|e| Error::from(e).context(path.display()))
    }

    /// Reads a file's content. `Corrupt` if it fails validation.
    pub(crate) fn read(&self, name: &str) -> Result<Vec<u8>> {
        let path = self.join(name);
        let bytes = self.env.disk.read(&path).map_err(|e| Error::from(e).context(path.display()))?;
        match bytes.strip_prefix(&MAGIC).and_then(|rest| rest.split_first_chunk()) {
            Some((crc, content)) if *crc == crc32fast::hash(content).to_le_bytes() => Ok(content.to_vec()),
            Some(_) => Err(Error::corrupt(format!("{} does not match its checksum", path.display()))),
            None => Err(Error::corrupt(format!("{} is not a CloudSync node file", path.display()))),
        }
    }

    /// Removes a file of this directory, if there is one.
    pub(crate) fn remove(&self, name: &str) -> Result<()> {
        if self.has(name) {
            self.env.disk.remove_file(&self.join(name))?;
        }
        Ok(())
    }

    /// Reads a file of this directory.
    pub(crate) fn load<T: serde::de::DeserializeOwned>(&self, name: &str) -> Result<T> {
        proto::decode(&self.read(name)?).map_err(|e| e.context(self.join(name).display()))
    }
}

/// Whether a meta node has run here. Preparing one creates neither of these.
fn was_used(env: &Env, path: &Path) -> bool {
    ["meta", "time"].iter().any(|name| env.disk.exists(&path.join(name)))
}

fn no_node(env: &Env, path: &Path) -> Error {
    if was_used(env, path) {
        return Error::not_found(format!(
            "{} is missing, but its directory holds a node's data: put the file back, join the same cluster again, or \
             run `cloudsync admin backup restore`; if a restore was interrupted here, run it again",
            path.join(MEMBERSHIP).display()
        ));
    }
    Error::not_found(format!(
        "{} holds no node: if it held one before, mount the disk that it is on; otherwise run `cloudsync init` for \
         the first node of a cluster, or `cloudsync join` for others",
        path.display()
    ))
}
