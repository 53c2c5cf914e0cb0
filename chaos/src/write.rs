//! Uploads files one after another while faults are injected externally, and reports each acknowledgement.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use client::{Blocks, CredentialFile, FileState, Namespace, Uploader};
use env::Env;
use net::ClientConfig;
use types::{NamespaceName, Path, Result};

/// Options of the writer.
#[derive(Clone, Debug, clap::Args)]
pub struct Writes {
    /// Credential file
    #[arg(long, env = "CLOUDSYNC_CREDENTIALS")]
    credentials: PathBuf,
    /// Namespace to write to
    #[arg(long)]
    namespace: String,
    /// Local directory that keeps a copy of each file; the writer ends when it holds a file named `stop`
    #[arg(long)]
    dir: PathBuf,
    /// Files are named PREFIX-NUMBER
    #[arg(long)]
    prefix: String,
    /// Bytes per file
    #[arg(long)]
    size: usize,
    /// Number of files
    #[arg(long, default_value_t = u32::MAX)]
    count: u32,
    /// Seconds after which a request fails
    #[arg(long, default_value_t = 30)]
    timeout: u64,
}

/// Reports a line per file: its name, the wall-clock milliseconds of start and end, and `ok` or the error.
pub async fn run(env: &Env, writes: &Writes, report: fn(&str) -> Result<()>) -> Result<()> {
    let file = CredentialFile::load(&*env.disk, &writes.credentials)?;
    let cluster =
        file.connect(env, ClientConfig::default(), Duration::from_secs(writes.timeout)).await?.cluster;
    let namespace = Namespace::open(cluster.clone(), &NamespaceName::parse(&writes.namespace)?).await?;
    let blocks = Arc::new(Blocks::new(cluster.clone()));
    let uploader = Uploader::new(cluster, Arc::new(namespace), blocks, Arc::default());
    for number in (0..writes.count).take_while(|_| !env.disk.exists(&writes.dir.join("stop"))) {
        let name = format!("{}-{number}", writes.prefix);
        let (source, target) = (writes.dir.join(&name), Path::parse(&format!("/{name}"))?);
        let content = std::iter::repeat_with(|| env.random.bytes::<32>()).flatten().take(writes.size);
        env.disk.write_atomic(&source, &Vec::from_iter(content))?;
        let began = env.clock.wall().0;
        let outcome = Box::pin(uploader.upload_file(&source, &target, &FileState::Absent)).await;
        let outcome = outcome.map_or_else(|e| e.to_string(), |_| "ok".to_owned());
        report(&format!("{name} {began} {} {outcome}\n", env.clock.wall().0))?;
    }
    Ok(())
}
