//! An independent client, with its own connections and view of the cluster.

use std::path::Path as LocalPath;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use chunk::manifest::Manifest;
use client::{Blocks, Cluster, CredentialFile, Download, Namespace, Progress, Uploader};
use env::Env;
use futures::{TryStreamExt, stream};
use net::ClientConfig;
use proto::namespace::{Attributes, Expect, Mode, NewContent, Op};
use types::{Name, NamespaceName, Path, Result, Seq};

use crate::context::path;

/// Longer than any election: a measurement that runs into it has failed.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The namespace that files are stored in.
const NAMESPACE: &str = "home";

/// A client that works in one namespace.
pub struct Session {
    /// Its view of the cluster.
    pub cluster: Arc<Cluster>,
    /// The client's namespace.
    pub namespace: Arc<Namespace>,
}

impl Session {
    /// A client with as many connections as the command line has.
    pub async fn open(env: &Env, credentials: &LocalPath) -> Result<Self> {
        Self::open_with(env, credentials, ClientConfig::default()).await
    }

    /// A client with a single connection, for running many clients that each send one request at a time.
    pub async fn open_small(env: &Env, credentials: &LocalPath) -> Result<Self> {
        Self::open_with(env, credentials, ClientConfig { quic_connections: 1, tcp_connections: 1 }).await
    }

    async fn open_with(env: &Env, credentials: &LocalPath, config: ClientConfig) -> Result<Self> {
        let file = CredentialFile::load(&*env.disk, credentials)?;
        let cluster = file.connect(env, config, TIMEOUT).await?.cluster;
        let namespace = Namespace::open(cluster.clone(), &NamespaceName::parse(NAMESPACE)?).await?;
        Ok(Self { cluster, namespace: Arc::new(namespace) })
    }

    /// Access to chunks.
    pub fn blocks(&self) -> Arc<Blocks> {
        Arc::new(Blocks::new(self.cluster.clone()))
    }

    /// Stores bytes at a new path.
    pub async fn store(&self, uploader: &Uploader, at: Path, bytes: Bytes) -> Result<()> {
        let size = bytes.len() as u64;
        let (manifest, receipts) = uploader.store_stream(size, stream::iter([Ok(bytes)])).await?;
        let content = NewContent::File { manifest, receipts };
        let (expect, attributes) = (Expect::Absent, Attributes::default());
        self.namespace.apply(Op::CommitVersion { path: at, expect, content, attributes }, 500).await.map(drop)
    }

    /// Creates a directory in the root and returns the journal position of the change.
    pub async fn make_dir(&self, dir: &str) -> Result<Seq> {
        let op = Op::Mkdir { path: path(&[dir])?, parents: true, attributes: Attributes::default() };
        Ok(self.namespace.apply(op, dir.len()).await?.seq)
    }

    /// Commits new inline files in one request.
    pub async fn commit_small(&self, dir: &str, names: &[String], content: &Bytes) -> Result<()> {
        let dir = path(&[dir])?;
        let mut ops = Vec::with_capacity(names.len());
        for name in names {
            ops.push(Op::CommitVersion {
                path: dir.join(Name::parse(name)?)?,
                expect: Expect::Absent,
                content: NewContent::File {
                    manifest: Manifest::inline(content.clone()),
                    receipts: Vec::new(),
                },
                attributes: Attributes::default(),
            });
        }
        for done in self.namespace.apply_all(Mode::PerItem, ops).await? {
            done?;
        }
        Ok(())
    }

    /// Reads a whole file.
    pub async fn read(&self, blocks: &Arc<Blocks>, at: &Path) -> Result<Bytes> {
        let opened = self.namespace.open_version(at, None).await?;
        let download = Download::open(blocks.clone(), opened, 0..u64::MAX).await?;
        let read = download.read(0..u64::MAX).try_fold(BytesMut::new(), async |mut all, bytes| {
            all.extend_from_slice(&bytes);
            Ok(all)
        });
        Ok(read.await?.freeze())
    }

    /// Creates an uploader with its own memory window.
    pub fn uploader(&self) -> Uploader {
        let progress = Arc::new(Progress::default());
        Uploader::new(self.cluster.clone(), self.namespace.clone(), self.blocks(), progress)
    }
}
