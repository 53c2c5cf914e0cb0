//! Where a mount and its state directory are.

use std::path::{Path as LocalPath, PathBuf, absolute};

use ::mount::state_name;
use device::{SessionOptions, credentials};
use env::Env;
use types::{Error, Result};

/// Resolves no links, which would fail on the mount point of a killed process.
pub fn mount_point(dir: &LocalPath) -> Result<PathBuf> {
    Ok(absolute(dir)?.components().collect())
}

/// The authority of the cluster that the credential file names.
pub fn authority(env: &Env, options: &SessionOptions) -> Result<String> {
    let credentials = credentials::load(env, options, &credentials::path(env, options, false))?;
    Ok(credentials.file.cluster_line()?.authority)
}

/// The state directory of a mount point, unless another is given.
pub fn default_state_dir(env: &Env, options: &SessionOptions, dir: &LocalPath) -> Result<PathBuf> {
    Ok(mounts_dir()?.join(state_name(&authority(env, options)?, &options.namespace.to_string(), dir)))
}

/// The directory that holds those.
pub fn mounts_dir() -> Result<PathBuf> {
    let unset = || Error::invalid("HOME is not set: pass --state");
    Ok(credentials::state_dir().ok_or_else(unset)?.join("mounts"))
}
