//! Change notification through the `notify` library.

use std::io;
use std::path::{Path, PathBuf};

use notify::event::ModifyKind;
use notify::{Config, Event, EventKind, EventKindMask, RecommendedWatcher, RecursiveMode, Watcher as _};

use super::{Hint, HintSink, Watcher};

/// inotify watches single directories and reports closes. The other systems watch whole trees and do not.
const IS_INOTIFY: bool = cfg!(target_os = "linux");

/// The operating system's watcher.
pub(super) struct SystemWatcher {
    inner: RecommendedWatcher,
    /// The tree that is watched as a whole, on systems that can.
    tree: Option<PathBuf>,
}

impl SystemWatcher {
    pub(super) fn start(sink: HintSink) -> io::Result<Self> {
        // Without this mask, our own reads would fill the kernel's queue.
        let config = Config::default().with_event_kinds(EventKindMask::CORE | EventKindMask::ACCESS_CLOSE);
        let handler = move |event: notify::Result<Event>| match event {
            // An overflow has no path, so test for it first.
            Ok(event) if !event.need_rescan() => {
                let is_writing = IS_INOTIFY && matches!(event.kind, EventKind::Modify(ModifyKind::Data(_)));
                let hint = if is_writing { Hint::Writing } else { Hint::Changed };
                event.paths.into_iter().map(hint).for_each(&sink);
            }
            _ => sink(Hint::Overflow),
        };
        Ok(Self { inner: RecommendedWatcher::new(handler, config).map_err(to_io)?, tree: None })
    }
}

impl Watcher for SystemWatcher {
    fn watch(&mut self, dir: &Path) -> io::Result<()> {
        if IS_INOTIFY {
            // The library ignores a path that it knows, even if another directory has taken its place. For an
            // unknown path this fails, harmlessly.
            let _ = self.inner.unwatch(dir);
            return self.inner.watch(dir, RecursiveMode::NonRecursive).map_err(to_io);
        }
        if self.tree.as_ref().is_none_or(|tree| !dir.starts_with(tree)) {
            self.inner.watch(dir, RecursiveMode::Recursive).map_err(to_io)?;
            self.tree = Some(dir.to_owned());
        }
        Ok(())
    }
}

fn to_io(error: notify::Error) -> io::Error {
    match error.kind {
        notify::ErrorKind::Io(error) => error,
        notify::ErrorKind::PathNotFound => io::ErrorKind::NotFound.into(),
        notify::ErrorKind::MaxFilesWatch => io::ErrorKind::QuotaExceeded.into(),
        _ => io::Error::other(error),
    }
}
