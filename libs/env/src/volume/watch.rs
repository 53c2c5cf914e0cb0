//! Change notification through inotify.
//!
//! The kernel keeps one watch per directory, so watching a known one again only updates its path, and each call takes
//! constant time.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use rustix::io::Errno;
use rustix::pipe::{PipeFlags, pipe_with};

use super::{Hint, HintSink, Watcher};

/// Reads are left out, or our own would fill the kernel's queue.
const EVENTS: WatchFlags = WatchFlags::ATTRIB
    .union(WatchFlags::CLOSE_WRITE)
    .union(WatchFlags::CREATE)
    .union(WatchFlags::DELETE)
    .union(WatchFlags::DELETE_SELF)
    .union(WatchFlags::MODIFY)
    .union(WatchFlags::MOVE)
    .union(WatchFlags::MOVE_SELF);

/// The operating system's watcher.
pub(super) struct SystemWatcher {
    watches: Arc<Watches>,
    /// Closing this end of a pipe ends the thread.
    _stop: OwnedFd,
}

struct Watches {
    inotify: OwnedFd,
    /// Where each watched directory was last seen.
    paths: Mutex<BTreeMap<i32, PathBuf>>,
}

impl SystemWatcher {
    pub(super) fn start(sink: HintSink) -> io::Result<Self> {
        let inotify = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
        let watches = Arc::new(Watches { inotify, paths: Mutex::default() });
        let ((stopped, stop), shared) = (pipe_with(PipeFlags::CLOEXEC)?, watches.clone());
        std::thread::Builder::new().name("watcher".into()).spawn(move || {
            if shared.report(&stopped, &sink).is_err() {
                sink(Hint::Overflow);
            }
        })?;
        Ok(Self { watches, _stop: stop })
    }
}

impl Watcher for SystemWatcher {
    fn watch(&mut self, dir: &Path) -> io::Result<()> {
        let mut paths = self.watches.paths.lock().expect("lock poisoned");
        let flags = EVENTS | WatchFlags::ONLYDIR | WatchFlags::EXCL_UNLINK;
        let watch = inotify::add_watch(&self.watches.inotify, dir, flags).map_err(|errno| match errno {
            Errno::NOSPC => io::ErrorKind::QuotaExceeded.into(),
            Errno::NOTDIR => io::ErrorKind::NotFound.into(),
            _ => io::Error::from(errno),
        })?;
        paths.insert(watch, dir.to_owned());
        Ok(())
    }
}

impl Watches {
    /// Passes events to `sink` until the other end of `stopped` is closed.
    fn report(&self, stopped: &OwnedFd, sink: &HintSink) -> Result<(), Errno> {
        let mut buffer = vec![MaybeUninit::uninit(); 64 * 1024];
        let mut reader = inotify::Reader::new(&self.inotify, &mut buffer);
        loop {
            if reader.is_buffer_empty() {
                let mut ends = [&self.inotify, stopped].map(|end| PollFd::new(end, PollFlags::IN));
                match poll(&mut ends, None) {
                    Ok(_) if !ends[1].revents().is_empty() => return Ok(()),
                    Ok(_) | Err(Errno::INTR) => {}
                    Err(errno) => return Err(errno),
                }
            }
            match reader.next() {
                Ok(event) => self.hint(&event).into_iter().for_each(sink),
                Err(Errno::AGAIN | Errno::INTR) => {}
                Err(errno) => return Err(errno),
            }
        }
    }

    fn hint(&self, event: &inotify::Event<'_>) -> Option<Hint> {
        let (flags, mut paths) = (event.events(), self.paths.lock().expect("lock poisoned"));
        if flags.contains(ReadFlags::QUEUE_OVERFLOW) {
            return Some(Hint::Overflow);
        }
        if flags.contains(ReadFlags::IGNORED) {
            paths.remove(&event.wd());
            return None;
        }
        let mut path = paths.get(&event.wd())?.clone();
        path.extend(event.file_name().map(|name| OsStr::from_bytes(name.to_bytes())));
        Some(match flags {
            _ if flags.contains(ReadFlags::MODIFY) && !flags.contains(ReadFlags::ISDIR) => {
                Hint::Writing(path)
            }
            _ if flags.contains(ReadFlags::CLOSE_WRITE) => Hint::Closed(path),
            _ => Hint::Changed(path),
        })
    }
}
