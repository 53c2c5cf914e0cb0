//! For tests only: scratch directories, seeds, the project's files, and threads that stand in for processes.

use std::ops::Range;
use std::path::{Path, PathBuf};

/// A directory that is removed when dropped, unless its test is failing.
#[derive(Debug)]
pub struct TempDir(tempfile::TempDir);

impl TempDir {
    /// Its absolute path.
    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// A path below it.
    pub fn join(&self, name: impl AsRef<Path>) -> PathBuf {
        self.0.path().join(name)
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        self.0.disable_cleanup(std::thread::panicking());
    }
}

/// Creates a scratch directory.
pub fn temp_dir() -> TempDir {
    TempDir(tempfile::tempdir().expect("the system's temporary directory is writable"))
}

/// The seeds of a costly test: all, or the first fifth if `FEW_SEEDS` is set, as it is in the gate.
pub fn seeds(all: Range<u64>) -> Range<u64> {
    match std::env::var_os("FEW_SEEDS") {
        Some(_) => all.start..all.start + (all.end - all.start).div_ceil(5),
        None => all,
    }
}

/// Reads a file outside the package under test, by its path from that package. `include_str!` would tie the cached test
/// program to one checkout.
pub fn project_file(path: &str) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("cannot read {path}: {error}"))
}

/// Stands in for a process: runs `work` on its own thread and runtime. When `work` is done, all its tasks and
/// sockets vanish at once, as they do when a process is killed; blocking jobs are waited for.
pub fn process<F>(name: &str, work: F) -> std::thread::JoinHandle<()>
where
    F: Future<Output = ()> + Send + 'static,
{
    crate::task::thread(name, move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.expect("the system can start a runtime").block_on(work);
    })
}
