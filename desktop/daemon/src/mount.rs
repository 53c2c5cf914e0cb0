//! Starts a mount, for `cloudsync mount` and for the app.

pub mod control;
pub mod places;

use ::mount::{Mount, MountConfig, MountConnection, MountConnector};
use device::{Session, SessionOptions};
use env::Env;
use env::task::JoinSet;
use types::Result;

pub use crate::limits::MOUNT_CACHE_SIZE;

/// Mounts. `cloudsync mount status` is answered until the tasks are dropped.
pub async fn start(
    env: &Env,
    options: &SessionOptions,
    config: &MountConfig,
) -> Result<(Mount, JoinSet<()>)> {
    let (mount, mut tasks) =
        (Mount::start(env, config.clone(), connector(env, options)).await?, JoinSet::new());
    match control::listen(env, &config.state_dir) {
        Ok(listener) => tasks.spawn(control::serve(listener, mount.control())),
        Err(error) => tracing::warn!("`cloudsync mount status` will work only after unmounting: {error}"),
    }
    Ok((mount, tasks))
}

fn connector(env: &Env, options: &SessionOptions) -> MountConnector {
    let (env, options) = (env.clone(), options.clone());
    Box::new(move || {
        let (env, options) = (env.clone(), options.clone());
        Box::pin(async move {
            let session = Session::open(&env, &options, false).await?;
            let (namespace, blocks) = (session.namespace_id().await?, session.blocks());
            let (login, device) = (session.login().ok().cloned(), session.device_name().await);
            Ok(MountConnection { cluster: session.cluster, blocks, namespace, login, device })
        })
    })
}
