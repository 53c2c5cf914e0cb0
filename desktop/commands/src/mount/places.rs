//! Where a mount and its state directory are.

use std::path::{Path as LocalPath, PathBuf, absolute};

use ::mount::state_name;
use device::{SessionOptions, credentials};
use env::Env;
use types::Error;

use crate::exit::{Failure, Result};

pub(super) fn mount_point(dir: &LocalPath) -> Result<PathBuf> {
    Ok(absolute(dir).map_err(Error::from)?.components().collect())
}

pub(super) fn authority(env: &Env, options: &SessionOptions) -> Result<String> {
    let credentials = credentials::load(env, options, &credentials::path(env, options, false))?;
    Ok(credentials.file.cluster_line()?.authority)
}

pub(super) fn default_state_dir(env: &Env, options: &SessionOptions, dir: &LocalPath) -> Result<PathBuf> {
    Ok(mounts_dir()?.join(state_name(&authority(env, options)?, &options.namespace.to_string(), dir)))
}

pub(super) fn mounts_dir() -> Result<PathBuf> {
    let unset = || Failure::usage(Error::invalid("HOME is not set: pass --state"));
    Ok(credentials::state_dir().ok_or_else(unset)?.join("mounts"))
}
