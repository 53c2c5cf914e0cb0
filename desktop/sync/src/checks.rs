//! Tries on a user's own file system what sync relies on. Blocking.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::mpsc;

use env::volume::{Hint, Volume};
use env::{FileKind, OpenMode, Random};
use types::{Error, Nanos, Result, printable};

use crate::limits::{CHECK_HINT_COUNT_MAX, CHECK_HINT_TIMEOUT};

/// The result of trying one thing.
#[derive(Debug)]
pub struct VolumeCheck {
    /// What was tried.
    pub subject: &'static str,
    /// How the file system behaves, or what went wrong.
    pub found: io::Result<&'static str>,
    /// If this fails, sync could lose data.
    pub is_essential: bool,
}

/// Works in an empty directory.
type Trial = (&'static str, fn(&dyn Volume, &Path) -> io::Result<&'static str>);

const ESSENTIAL: [Trial; 5] = [
    ("content", content),
    ("renames", renames),
    ("replacing", replacing),
    ("directories", directories),
    ("identity", identity),
];
const FURTHER: [Trial; 4] = [("names", names), ("times", times), ("locks", locks), ("changes", changes)];

/// Runs all checks in a scratch directory in `dir`. Fails if that cannot be created.
pub fn check_volume(volume: &dyn Volume, dir: &Path, random: &Random) -> Result<Vec<VolumeCheck>> {
    run(volume, dir, random, &FURTHER)
}

/// Fails unless the file system passes the essential checks.
pub fn require_safe_volume(volume: &dyn Volume, dir: &Path, random: &Random) -> Result<()> {
    run(volume, dir, random, &[])?.into_iter().try_for_each(|check| {
        check.found.map(drop).map_err(|e| {
            Error::invalid(format!(
                "this disk fails the check of {} ({e}): choose another, or see `cloudsync doctor --filesystem`",
                check.subject
            ))
        })
    })
}

fn run(volume: &dyn Volume, dir: &Path, random: &Random, further: &[Trial]) -> Result<Vec<VolumeCheck>> {
    // The built-in ignore rules cover this name.
    let scratch = dir.join(format!(".cloudsync-check-{:016x}", random.u64()));
    volume.create_dir(&scratch).map_err(|e| Error::from(e).context(printable(dir)))?;
    let check = |(at, (subject, trial)): (usize, &Trial)| {
        let dir = scratch.join(subject);
        let found = volume.create_dir(&dir).and_then(|()| trial(volume, &dir));
        VolumeCheck { subject, found, is_essential: at < ESSENTIAL.len() }
    };
    let checks = ESSENTIAL.iter().chain(further).enumerate().map(check).collect();
    let _ = volume.remove_dir_all(&scratch); // A virus scanner may hold a file.
    Ok(checks)
}

fn content(volume: &dyn Volume, dir: &Path) -> io::Result<&'static str> {
    let path = dir.join("a");
    let file = volume.create(&path)?;
    file.write_at(&[b"c", b"de"], 4)?;
    file.write_at(&[b"ab"], 0)?;
    file.set_len(6)?;
    file.sync_data()?;
    drop(file);
    volume.sync_dir(dir)?;
    require(volume.read(&path)? == b"ab\0\0cd", "a file does not hold what was written")?;
    require(volume.stat(&path)?.size == 6, "a file has the wrong size")?;
    Ok("files are written, flushed and read back")
}

fn renames(volume: &dyn Volume, dir: &Path) -> io::Result<&'static str> {
    let [a, b, c] = ["a", "b", "c"].map(|name| dir.join(name));
    write(volume, &a, "a").and_then(|()| write(volume, &b, "b"))?;
    let is_refused = has_failed(volume.rename_new(&a, &b), ErrorKind::AlreadyExists);
    require(is_refused && volume.read(&b)? == b"b", "a rename has replaced a file")?;
    volume.rename_new(&a, &c)?;
    require(volume.read(&c)? == b"a", "a renamed file has lost its content")?;
    require(has_failed(volume.stat(&a), ErrorKind::NotFound), "a renamed file has kept its old name")?;
    Ok("a rename never overwrites")
}

fn replacing(volume: &dyn Volume, dir: &Path) -> io::Result<&'static str> {
    let [a, b] = ["a", "b"].map(|name| dir.join(name));
    write(volume, &a, "a").and_then(|()| write(volume, &b, "b"))?;
    match volume.exchange(&a, &b) {
        Err(e) if e.kind() == ErrorKind::Unsupported => {
            return Ok("a file is briefly missing while it is replaced");
        }
        exchanged => exchanged?,
    }
    require(volume.read(&a)? == b"b" && volume.read(&b)? == b"a", "two files were not swapped")?;
    Ok("a file is replaced in one step")
}

fn directories(volume: &dyn Volume, dir: &Path) -> io::Result<&'static str> {
    let [old, new] = ["old", "new"].map(|name| dir.join(name));
    volume.create_dir(&old).and_then(|()| write(volume, &old.join("a"), "a"))?;
    require(has_failed(volume.create_dir(&old), ErrorKind::AlreadyExists), "a directory was created twice")?;
    require(volume.remove_dir(&old).is_err(), "a directory was removed with a file in it")?;
    volume.rename_new(&old, &new)?;
    let listed = volume.list(&new)?;
    let is_right = matches!(&*listed, [(name, status)] if name == "a" && status.kind == FileKind::File);
    require(is_right, "a directory does not list its file")?;
    Ok("directories are listed and moved, and removed only when empty")
}

fn identity(volume: &dyn Volume, dir: &Path) -> io::Result<&'static str> {
    if !volume.guarantees(dir)?.keeps_ids {
        return Ok("moved files are recognised by their content");
    }
    let [a, b] = ["a", "b"].map(|name| dir.join(name));
    write(volume, &a, "a")?;
    let id = volume.stat(&a)?.id;
    volume.rename_new(&a, &b)?;
    write(volume, &a, "a").and_then(|()| write(volume, &b, "b"))?;
    require(volume.stat(&b)?.id == id, "a file's id does not last")?;
    require(volume.stat(&a)?.id != id, "two files have one id")?;
    Ok("moved files are recognised by their id")
}

fn names(volume: &dyn Volume, dir: &Path) -> io::Result<&'static str> {
    let deep = dir.join("d".repeat(120)).join("e".repeat(120));
    volume.create_dir_all(&deep).and_then(|()| write(volume, &deep.join("Caf\u{e9}"), "a"))?;
    Ok(match volume.exists(&deep.join("caf\u{e9}")) {
        true => "long paths work; upper and lower case are the same",
        false => "long paths work; upper and lower case differ",
    })
}

fn times(volume: &dyn Volume, dir: &Path) -> io::Result<&'static str> {
    let (path, time) = (dir.join("a"), Nanos(1_000_000_001_123_456_700));
    write(volume, &path, "a").and_then(|()| volume.set_attributes(&path, None, Some(time)))?;
    let set = volume.stat(&path)?.modified;
    write(volume, &path, "b")?;
    require(volume.stat(&path)?.modified != set, "a write leaves a file's time unchanged")?;
    Ok(if set == time { "times are exact" } else { "times are coarse, so changes are sent a little later" })
}

fn locks(volume: &dyn Volume, dir: &Path) -> io::Result<&'static str> {
    let path = dir.join("a");
    let files = [volume.create(&path)?, volume.open(&path, OpenMode::ReadWrite)?];
    require(files[0].try_lock()? && !files[1].try_lock()?, "a file was locked twice")?;
    Ok("a lock keeps others out")
}

fn changes(volume: &dyn Volume, dir: &Path) -> io::Result<&'static str> {
    if !volume.guarantees(dir)?.reports_changes {
        return Ok("changes are found by scanning periodically");
    }
    let (sender, heard) = mpsc::sync_channel(CHECK_HINT_COUNT_MAX);
    let mut watcher = volume.watcher(Box::new(move |hint| {
        if matches!(hint, Hint::Changed(path) | Hint::Writing(path) if path.ends_with("a")) {
            let _ = sender.try_send(());
        }
    }))?;
    watcher.watch(dir).and_then(|()| write(volume, &dir.join("a"), "a"))?;
    require(heard.recv_timeout(CHECK_HINT_TIMEOUT).is_ok(), "a new file was not reported")?;
    Ok("changes are reported at once")
}

fn write(volume: &dyn Volume, path: &Path, text: &str) -> io::Result<()> {
    volume.create(path)?.write_at(&[text.as_bytes()], 0)
}

fn has_failed<T>(result: io::Result<T>, kind: ErrorKind) -> bool {
    result.is_err_and(|e| e.kind() == kind)
}

fn require(holds: bool, otherwise: &'static str) -> io::Result<()> {
    if holds { Ok(()) } else { Err(io::Error::other(otherwise)) }
}
