//! Where a mount and its state directory are.

use std::path::{Path as LocalPath, PathBuf, absolute};

use ::mount::state_name;
use env::Env;
use types::Error;

use crate::args::Global;
use crate::credentials;
use crate::exit::{Failure, Result};

pub(super) fn mount_point(dir: &LocalPath) -> Result<PathBuf> {
    Ok(absolute(dir).map_err(Error::from)?.components().collect())
}

pub(super) fn authority(env: &Env, global: &Global) -> Result<String> {
    let credentials = credentials::load(env, global, &credentials::path(env, global, false))?;
    Ok(credentials.file.cluster_line()?.authority)
}

pub(super) fn default_state_dir(env: &Env, global: &Global, dir: &LocalPath) -> Result<PathBuf> {
    Ok(mounts_dir()?.join(state_name(&authority(env, global)?, &global.namespace.to_string(), dir)))
}

pub(super) fn mounts_dir() -> Result<PathBuf> {
    let unset = || Failure::usage(Error::invalid("HOME is not set: pass --state"));
    Ok(credentials::state_dir().ok_or_else(unset)?.join("mounts"))
}
