//! CloudSync: three meta nodes, with one connection per client.

use std::path::PathBuf;

use async_trait::async_trait;
use bytes::Bytes;
use env::Env;
use proto::namespace::{DirRef, OrderBy};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, Result};

use super::system::{Client, System};
use crate::context::{Bench, path};
use crate::data::noise;
use crate::deployment::{Deployment, Kind};
use crate::session::Session;

/// Inline content size. With path, attributes and encryption overhead, a commit is about 300 bytes.
pub const CONTENT_SIZE: usize = 128;

/// A cluster of three meta nodes.
pub struct CloudSync {
    env: Env,
    credentials: PathBuf,
    deployment: Deployment,
}

impl CloudSync {
    /// Starts a new cluster.
    pub async fn start_new(bench: &Bench) -> Result<Self> {
        let deployment = Deployment::start(bench, Kind::Meta).await?;
        Ok(Self { env: bench.env.clone(), credentials: deployment.credentials(), deployment })
    }
}

#[async_trait]
impl System for CloudSync {
    fn name(&self) -> &'static str {
        "CloudSync"
    }

    fn pids(&self) -> Vec<u32> {
        self.deployment.pids()
    }

    async fn connect(&self) -> Result<Box<dyn Client>> {
        let session = Session::open_small(&self.env, &self.credentials).await?;
        Ok(Box::new(CloudSyncClient { session, content: noise("cloudsync content", CONTENT_SIZE) }))
    }

    fn batch_size(&self) -> usize {
        BATCH_OP_COUNT_MAX
    }

    async fn kill(&self) -> Result<()> {
        self.deployment.kill_nodes().await
    }

    async fn start(&mut self) -> Result<()> {
        self.deployment.restart_nodes().await
    }
}

struct CloudSyncClient {
    session: Session,
    content: Bytes,
}

#[async_trait]
impl Client for CloudSyncClient {
    async fn make_dir(&mut self, dir: &str) -> Result<()> {
        self.session.make_dir(dir).await.map(drop)
    }

    async fn commit(&mut self, dir: &str, names: &[String]) -> Result<()> {
        self.session.commit_small(dir, names, &self.content).await
    }

    async fn list(&mut self, dir: &str, limit: Option<usize>) -> Result<usize> {
        let (dir, namespace) = (path(&[dir])?, &self.session.namespace);
        let Some(limit) = limit else { return Ok(namespace.list_whole_dir(&dir).await?.len()) };
        let limit = u32::try_from(limit).map_err(|_| Error::invalid("the page limit is too large"))?;
        Ok(namespace.list(DirRef::Path(dir), (OrderBy::Name, false), None, limit).await?.entries.len())
    }
}
