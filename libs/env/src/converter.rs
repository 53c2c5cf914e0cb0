//! Runs an installed program that converts one file into another. Both files exist only in memory.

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

/// Runs `program` with an empty environment, and blocks until it exits. It dies with the calling thread.
pub fn run(program: &Path, args: &[&str], input: &MemoryFile, output_size_max: u64) -> io::Result<Converted> {
    let (output, complaints) = (MemoryFile::new(0, &[])?, MemoryFile::new(0, &[])?);
    let mut command = Command::new(program);
    command.args(args).env_clear();
    command.stdin(input.0.try_clone()?).stdout(output.0.try_clone()?).stderr(complaints.0.try_clone()?);
    crate::process::confine_child(&mut command, output_size_max);
    let status = command.status()?;
    let complaints = String::from_utf8_lossy(&complaints.tail(STDERR_SIZE_MAX)?).into_owned();
    Ok(Converted { status, output: output.tail(output_size_max)?, complaints })
}

/// A temporary, read-only directory of links to standard output, for programs that choose their output format by a
/// file's name.
#[derive(Debug)]
pub struct OutputLinks(tempfile::TempDir);

impl OutputLinks {
    /// Makes one link for each name.
    pub fn new(names: &[&str]) -> io::Result<Self> {
        let links = Self(tempfile::Builder::new().prefix("cloudsync-links-").tempdir()?);
        for name in names {
            std::os::unix::fs::symlink("/proc/self/fd/1", links.path().join(name))?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_reads_holes_as_zeros_and_cannot_write_past_the_limit() {
        let input = MemoryFile::new(6, &[(1, Bytes::from("ab")), (5, Bytes::from("c"))]).unwrap();
        let cat = find("cat").unwrap();
        let whole = run(&cat, &[INPUT_PATH], &input, 100).unwrap();
        assert_eq!((whole.status.success(), &whole.output[..]), (true, &b"\0ab\0\0c"[..]));
        let cut = run(&cat, &[INPUT_PATH], &input, 2).unwrap();
        assert_eq!((cut.status.success(), &cut.output[..]), (false, &b"\0a"[..]));
    }
}
