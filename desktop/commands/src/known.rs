//! Where this user's transfers remember the content of local files.

use std::path::Path as LocalPath;
use std::sync::Arc;

use client::KnownFiles;
use device::system;
use env::Env;

/// What is known of the files at and below a local path; nothing, if there is no cache directory.
pub fn known_files(env: &Env, top: &LocalPath) -> Arc<KnownFiles> {
    let (Some(caches), Ok(top)) = (system::data_dir("XDG_CACHE_HOME", ".cache"), std::path::absolute(top))
    else {
        return Arc::default();
    };
    Arc::new(KnownFiles::load(&*env.disk, &caches.join("known"), &top, env.clock.wall().into()))
}
