//! Stores a local file in the user's home and downloads it again (docs/reference/client.md).

use std::path::Path as LocalPath;
use std::sync::Arc;
use std::time::Duration;

use client::{Blocks, CredentialFile, FileState, Namespace, Progress, Uploader, download_file};
use env::Env;
use net::ClientConfig;
use types::{Error, Path, Result};

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [credentials, source, target, copy] = &arguments[..] else {
        return Err(Error::invalid("usage: round_trip CREDENTIALS SOURCE /TARGET COPY"));
    };
    let target = Path::parse(target)?;
    env::task::run(Box::pin(round_trip(credentials.as_ref(), source.as_ref(), &target, copy.as_ref())))
}

async fn round_trip(
    credentials: &LocalPath,
    source: &LocalPath,
    target: &Path,
    copy: &LocalPath,
) -> Result<()> {
    let env = Env::real();
    let file = CredentialFile::load(&*env.disk, credentials)?;
    let connection = file.connect(&env, ClientConfig::default(), Duration::from_secs(30)).await?;
    let user =
        connection.signed.ok_or_else(|| Error::invalid("use the credentials from `cloudsync login`"))?;
    let home = Arc::new(Namespace::of(connection.cluster.clone(), user.home));
    let (blocks, progress) =
        (Arc::new(Blocks::new(connection.cluster.clone())), Arc::new(Progress::default()));

    // The upload fails with `Conflict` if someone else changes the target after this look.
    let seen = FileState::of(target, home.look_for(target).await?)?;
    let uploader = Uploader::new(connection.cluster, home.clone(), blocks.clone(), progress.clone());
    let uploaded = uploader.upload_file(source, target, &seen).await?;

    let version = home.open_version(target, Some(uploaded.version)).await?;
    download_file(env.disk.clone(), blocks, version, copy, &progress).await.map(drop)
}
