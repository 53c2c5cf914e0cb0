//! Runs an installed program that converts one file into another. All files exist only in memory.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

use bytes::Bytes;
use rustix::fs::{MemfdFlags, memfd_create};

use crate::limits::STDERR_SIZE_MAX;

/// The path under which a program finds its input, which it can seek in.
pub const INPUT_PATH: &str = "/proc/self/fd/0";

/// Where programs are looked for. `PATH` is not consulted, because sandboxed processes have none.
pub const PROGRAM_DIRECTORIES: [&str; 3] = ["/usr/local/bin", "/usr/bin", "/bin"];

/// The path of an installed program.
pub fn find(name: &str) -> Option<PathBuf> {
    PROGRAM_DIRECTORIES.iter().map(|directory| Path::new(directory).join(name)).find(|path| path.is_file())
}

/// The file behind a program's symbolic links.
pub fn resolve(program: &Path) -> io::Result<PathBuf> {
    std::fs::canonicalize(program)
}

/// A sparse file in memory.
#[derive(Debug)]
pub struct MemoryFile(File);

impl MemoryFile {
    /// A file of `size` bytes that holds `extents` at their offsets and zeros elsewhere.
    pub fn new(size: u64, extents: &[(u64, Bytes)]) -> io::Result<Self> {
        let file = File::from(memfd_create("converter", MemfdFlags::CLOEXEC)?);
        file.set_len(size)?;
        extents.iter().try_for_each(|(offset, bytes)| file.write_all_at(bytes, *offset))?;
        Ok(Self(file))
    }

    /// A file with this content.
    pub fn of(bytes: &[u8]) -> io::Result<Self> {
        let file = Self::new(0, &[])?;
        file.0.write_all_at(bytes, 0).map(|()| file)
    }

    fn tail(&self, size_max: u64) -> io::Result<Vec<u8>> {
        let size = self.0.metadata()?.len();
        let mut bytes = vec![0; size.min(size_max) as usize];
        self.0.read_exact_at(&mut bytes, size.saturating_sub(size_max))?;
        Ok(bytes)
    }
}

/// A program's exit status and output.
#[derive(Debug)]
pub struct Converted {
    /// Its exit status: killed by `SIGXFSZ` if it wrote too much.
    pub status: ExitStatus,
    /// Its standard output.
    pub output: Vec<u8>,
    /// The end of its standard error.
    pub complaints: String,
}

/// A program's arguments, and all of its environment variables.
pub type Invocation<'a> = (&'a [&'a str], &'a [(&'a str, &'a str)]);

/// Runs `program`, and blocks until it exits. It dies with the calling thread.
pub fn run(
    program: &Path,
    (args, variables): Invocation<'_>,
    input: &MemoryFile,
    output_size_max: u64,
) -> io::Result<Converted> {
    let (output, complaints) = (MemoryFile::new(0, &[])?, MemoryFile::new(0, &[])?);
    let mut command = Command::new(program);
    command.args(args).env_clear().envs(variables.iter().copied());
    command.stdin(input.0.try_clone()?).stdout(output.0.try_clone()?).stderr(complaints.0.try_clone()?);
    crate::process::confine_child(&mut command, output_size_max);
    let status = command.status()?;
    let complaints = String::from_utf8_lossy(&complaints.tail(STDERR_SIZE_MAX)?).into_owned();
    Ok(Converted { status, output: output.tail(output_size_max)?, complaints })
}

/// A temporary, read-only directory of links to descriptor 3, for programs that choose their output format by a
/// file's name.
#[derive(Debug)]
pub struct OutputLinks(tempfile::TempDir);

impl OutputLinks {
    /// Makes one link for each name.
    pub fn new(names: &[&str]) -> io::Result<Self> {
        let links = Self(tempfile::Builder::new().prefix("cloudsync-links-").tempdir()?);
        for name in names {
            std::os::unix::fs::symlink("/proc/self/fd/3", links.path().join(name))?;
        }
        std::fs::set_permissions(links.path(), PermissionsExt::from_mode(0o500))?;
        Ok(links)
    }

    /// Absolute, and valid until this is dropped.
    pub fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for OutputLinks {
    fn drop(&mut self) {
        // If this fails, a directory without data stays behind.
        let _ = std::fs::set_permissions(self.path(), PermissionsExt::from_mode(0o700));
    }
}

/// A private directory in memory, for a program that needs files of its own. Dropping it removes it.
#[derive(Debug)]
pub struct ScratchDirectory(tempfile::TempDir);

impl ScratchDirectory {
    const PARENT: &str = "/dev/shm";
    const PREFIX: &str = "cloudsync-scratch-";

    /// Makes one that is named after this process.
    pub fn new() -> io::Result<Self> {
        Self::within(Path::new(Self::PARENT))
    }

    /// Makes one inside another.
    pub fn within(parent: &Path) -> io::Result<Self> {
        let prefix = format!("{}{}-", Self::PREFIX, std::process::id());
        let private = PermissionsExt::from_mode(0o700);
        tempfile::Builder::new().prefix(&prefix).permissions(private).tempdir_in(parent).map(Self)
    }

    /// Absolute, and valid until this is dropped.
    pub fn path(&self) -> &Path {
        self.0.path()
    }

    /// Writes a file and the directories above it, and returns its path.
    pub fn write(&self, name: &str, bytes: &[u8]) -> io::Result<PathBuf> {
        let path = self.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap_or(&path))?;
        std::fs::write(&path, bytes).map(|()| path)
    }

    /// Leaves it to [`ScratchDirectory::remove_abandoned`].
    pub fn keep(self) -> PathBuf {
        self.0.keep()
    }

    /// Removes those whose process has ended.
    pub fn remove_abandoned() {
        let pid_of = |name: &str| name.strip_prefix(Self::PREFIX)?.split('-').next()?.parse().ok();
        for entry in std::fs::read_dir(Self::PARENT).into_iter().flatten().flatten() {
            if entry.file_name().to_str().and_then(pid_of).is_some_and(|pid| !crate::process::is_running(pid))
            {
                // It may be another user's, or another worker may be quicker.
                let _ = std::fs::remove_dir_all(entry.path());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_reads_holes_as_zeros_and_cannot_write_past_the_limit() {
        let input = MemoryFile::new(6, &[(1, Bytes::from("ab")), (5, Bytes::from("c"))]).unwrap();
        let cat = find("cat").unwrap();
        let whole = run(&cat, (&[INPUT_PATH], &[]), &input, 100).unwrap();
        assert_eq!((whole.status.success(), &whole.output[..]), (true, &b"\0ab\0\0c"[..]));
        let cut = run(&cat, (&[INPUT_PATH], &[]), &input, 2).unwrap();
        assert_eq!((cut.status.success(), &cut.output[..]), (false, &b"\0a"[..]));
    }
}
