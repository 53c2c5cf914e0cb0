//! A size-limited log file with rotation.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use env::process::write_errors_to;
use env::{Disk, Metadata};

use crate::limits::{LOG_FILE_COUNT_MAX, LOG_FILE_SIZE_MAX};

/// Standard error redirected to a file. Clones share state.
#[derive(Clone, Debug)]
pub struct LogFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    /// The open file's device and inode; `None` for a special file, which is never rotated.
    open: Arc<Mutex<Option<FileId>>>,
}

type FileId = (u64, u64);

/// The action to take before writing a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Preparation {
    Nothing,
    /// The file was renamed or deleted, so reopen the path.
    Open,
    /// The file is full, so rotate it.
    Rotate,
}

impl LogFile {
    /// Appends standard error to a file.
    pub fn open(disk: Arc<dyn Disk>, path: &Path) -> io::Result<Self> {
        let file = Self { disk, path: path.to_owned(), open: Arc::default() };
        file.reopen()?;
        Ok(file)
    }

    /// Reopens the path, creating the file if necessary.
    pub fn reopen(&self) -> io::Result<()> {
        self.open_as(&mut self.open.lock().expect("lock poisoned"))
    }

    fn open_as(&self, open: &mut Option<FileId>) -> io::Result<()> {
        write_errors_to(&self.path)?;
        *open = Some(self.disk.metadata(&self.path)?).filter(Metadata::is_file).map(|found| id(&found));
        Ok(())
    }
}

impl Write for LogFile {
    /// Writes one line. Rotation happens only between lines.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut open = self.open.lock().expect("lock poisoned");
        if let Some(file) = *open {
            let found = self.disk.metadata(&self.path).ok();
            // If rotation fails, keep writing: a misplaced or oversized log is better than none.
            let _ = match choose_preparation(file, found.as_ref(), line.len()) {
                Preparation::Nothing => Ok(()),
                Preparation::Open => self.open_as(&mut open),
                Preparation::Rotate => rotate(&*self.disk, &self.path).and_then(|()| self.open_as(&mut open)),
            };
        }
        io::stderr().write_all(line)?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn id(found: &Metadata) -> FileId {
    (found.device, found.stamp.1)
}

/// Chooses the action from the file currently at the log's path.
fn choose_preparation(open: FileId, found: Option<&Metadata>, line_size: usize) -> Preparation {
    match found {
        Some(found) if id(found) != open => Preparation::Open,
        Some(found) if found.size > 0 && found.size + line_size as u64 > LOG_FILE_SIZE_MAX => {
            Preparation::Rotate
        }
        Some(_) => Preparation::Nothing,
        None => Preparation::Open,
    }
}

/// Renames `log` to `log.1`, `log.1` to `log.2` and so on, overwriting the oldest.
fn rotate(disk: &dyn Disk, path: &Path) -> io::Result<()> {
    let numbered = |number: usize| {
        let mut name = path.as_os_str().to_owned();
        if number > 0 {
            name.push(format!(".{number}"));
        }
        PathBuf::from(name)
    };
    for number in (0..LOG_FILE_COUNT_MAX - 1).rev() {
        if disk.exists(&numbered(number)) {
            disk.rename(&numbered(number), &numbered(number + 1))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use env::disk::SimDisk;

    use super::*;

    #[test]
    fn a_renamed_log_is_reopened() {
        let (disk, path) = (SimDisk::new(0), Path::new("/log"));
        let write = |size: usize| {
            disk.write_atomic(path, &vec![b'x'; size]).unwrap();
            disk.metadata(path).unwrap()
        };
        let found = write(10);
        assert_eq!(choose_preparation(id(&found), Some(&found), 5), Preparation::Nothing);
        assert_eq!(choose_preparation(id(&found), None, 5), Preparation::Open, "it was renamed");
        assert_eq!(
            choose_preparation(id(&found), Some(&write(10)), 5),
            Preparation::Open,
            "it was renamed and a new file created"
        );
        let full = write(LOG_FILE_SIZE_MAX as usize);
        assert_eq!(choose_preparation(id(&full), Some(&full), 1), Preparation::Rotate);
        assert_eq!(
            choose_preparation(id(&full), Some(&Metadata { size: 0, ..full }), 1),
            Preparation::Nothing,
            "it was emptied"
        );
    }

    #[test]
    fn rotation_keeps_a_fixed_number_of_files() {
        let (disk, dir) = (SimDisk::new(0), Path::new("/logs"));
        disk.create_dir_all(dir).unwrap();
        for round in 0..2 * LOG_FILE_COUNT_MAX {
            disk.write_atomic(&dir.join("log"), round.to_string().as_bytes()).unwrap();
            rotate(&disk, &dir.join("log")).unwrap();
        }
        let names = disk.read_dir(dir).unwrap();
        let want: Vec<OsString> =
            (1..LOG_FILE_COUNT_MAX).map(|number| format!("log.{number}").into()).collect();
        assert_eq!(names, want);
        let newest = (2 * LOG_FILE_COUNT_MAX - 1).to_string();
        assert_eq!(disk.read(&dir.join("log.1")).unwrap(), newest.as_bytes());
    }
}
