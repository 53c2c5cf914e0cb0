//! The interface between the load generator and a system under test.

use async_trait::async_trait;
use types::Result;

/// Three server processes on loopback that make writes durable on a majority.
#[async_trait]
pub trait System: Send + Sync {
    /// The name used in tables.
    fn name(&self) -> &'static str;

    /// The pids of its server processes. Their descendants count as part of them.
    fn pids(&self) -> Vec<u32>;

    /// Creates a client with its own connection.
    async fn connect(&self) -> Result<Box<dyn Client>>;

    /// Number of files committed per request during a directory upload.
    fn batch_size(&self) -> usize;

    /// Runs the system's periodic maintenance, if it has any, before reads are measured.
    async fn settle(&self) -> Result<()> {
        Ok(())
    }

    /// Kills all its processes with SIGKILL and waits until they have exited.
    async fn kill(&self) -> Result<()>;

    /// Starts the processes again. Does not wait until they answer.
    async fn start(&mut self) -> Result<()>;
}

/// A client with one request in flight at a time.
#[async_trait]
pub trait Client: Send {
    /// Creates a directory, if the system has directories.
    async fn make_dir(&mut self, dir: &str) -> Result<()>;

    /// Commits new files of about 300 bytes of metadata each, in one request; on return they are durable on a
    /// majority of servers.
    async fn commit(&mut self, dir: &str, names: &[String]) -> Result<()>;

    /// Lists a directory's current entries by name, all or the first `limit`, and returns their count.
    async fn list(&mut self, dir: &str, limit: Option<usize>) -> Result<usize>;
}
