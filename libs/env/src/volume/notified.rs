//! Change notification on Windows and macOS, where one watch covers a whole tree.
//!
//! On Windows it has to: a watch holds its directory open, which keeps the user from renaming any directory above.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use notify::event::ModifyKind;
use notify::{Event, EventKind, RecommendedWatcher, RecursiveMode, Watcher as _};

use super::{Hint, HintSink, Watcher};

/// The operating system's watcher.
pub(crate) struct SystemWatcher {
    watcher: RecommendedWatcher,
    /// The tops of the watched trees.
    tops: Vec<PathBuf>,
    /// An error may have ended the watches. It also causes a scan, which asks for them again.
    has_failed: Arc<AtomicBool>,
}

impl SystemWatcher {
    pub(crate) fn start(sink: HintSink) -> io::Result<Self> {
        let has_failed = Arc::new(AtomicBool::new(false));
        let failed = has_failed.clone();
        let report = move |event: notify::Result<Event>| match event {
            Ok(Event { kind, paths, attrs }) if attrs.flag().is_none() => {
                paths.into_iter().filter_map(|path| hint(kind, path)).for_each(&sink);
            }
            other => {
                failed.fetch_or(other.is_err(), Ordering::Relaxed);
                sink(Hint::Overflow);
            }
        };
        Ok(Self {
            watcher: notify::recommended_watcher(report).map_err(io::Error::other)?,
            tops: Vec::new(),
            has_failed,
        })
    }
}

impl Watcher for SystemWatcher {
    fn watch(&mut self, dir: &Path) -> io::Result<()> {
        if self.has_failed.swap(false, Ordering::Relaxed) {
            for top in std::mem::take(&mut self.tops) {
                let _ = self.watcher.unwatch(&top); // It may have ended already.
                self.watch(&top)?;
            }
        }
        let is_covered = self.tops.iter().any(|top| dir.starts_with(top));
        // Wine's watch of a tree misses the directories that were there before it.
        #[cfg(windows)]
        if is_covered && crate::windows::is_wine() && self.tops.iter().all(|top| top != dir) {
            let _ = self.watcher.unwatch(dir); // It may be another directory by now.
            return self.watcher.watch(dir, RecursiveMode::NonRecursive).map_err(failure);
        }
        if !is_covered {
            self.watcher.watch(dir, RecursiveMode::Recursive).map_err(failure)?;
            self.tops.push(dir.to_owned());
        }
        Ok(())
    }
}

fn hint(kind: EventKind, path: PathBuf) -> Option<Hint> {
    match kind {
        EventKind::Access(_) => None,
        _ if cfg!(windows) && path.iter().any(|name| is_short_name(&name.to_string_lossy())) => {
            // The long name of a removed entry cannot be found out.
            Some(if is_spelled_so(&path) { Hint::Changed(path) } else { Hint::Overflow })
        }
        // A directory counts as written when one of its entries changes, which has its own event.
        EventKind::Modify(ModifyKind::Any | ModifyKind::Data(_)) => {
            (!path.is_dir()).then_some(Hint::Writing(path))
        }
        _ => Some(Hint::Changed(path)),
    }
}

/// Whether the name has the form of `PROGRA~1.TXT`, under which Windows may report an entry with a longer one.
fn is_short_name(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or(name);
    let is_numbered = stem.rsplit_once('~').is_some_and(|(_, number)| number.parse::<u32>().is_ok());
    is_numbered && stem.len() <= 8 && !name.contains(char::is_lowercase)
}

fn is_spelled_so(path: &Path) -> bool {
    path.canonicalize().is_ok_and(|long| {
        long.iter().rev().zip(path.iter().rev().take(path.iter().count() - 1)).all(|(a, b)| a == b)
    })
}

fn failure(error: notify::Error) -> io::Error {
    match error.kind {
        notify::ErrorKind::Io(error) => error,
        notify::ErrorKind::PathNotFound => io::ErrorKind::NotFound.into(),
        _ if error.paths.iter().any(|path| !path.is_dir()) => io::ErrorKind::NotFound.into(),
        _ => io::Error::other(error),
    }
}
