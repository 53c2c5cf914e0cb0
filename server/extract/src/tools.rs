//! The optional external programs, and what their exit statuses mean.

use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::ExitStatus;

use env::converter::{self, Converted, MemoryFile};

use crate::job::{ExtractError, Input};
use crate::limits::{CPU_TIME_MAX, MEMORY_SIZE_MAX};

/// A program that is used if it is installed.
#[derive(Clone, Copy, Debug)]
pub struct ExternalTool {
    /// The file name of the executable.
    pub program: &'static str,
    /// The Debian package that has it.
    pub package: &'static str,
    /// What depends on it.
    pub purpose: &'static str,
}

pub(crate) const PDFTOTEXT: ExternalTool =
    ExternalTool { program: "pdftotext", package: "poppler-utils", purpose: "searching inside PDFs" };
pub(crate) const PDFTOPPM: ExternalTool =
    ExternalTool { program: "pdftoppm", package: "poppler-utils", purpose: "PDF thumbnails" };
pub(crate) const HEIF_CONVERT: ExternalTool = ExternalTool {
    program: "heif-convert",
    package: "libheif-examples",
    purpose: "HEIC and AVIF thumbnails",
};
pub(crate) const FFMPEG: ExternalTool =
    ExternalTool { program: "ffmpeg", package: "ffmpeg", purpose: "video thumbnails" };

/// All external tools.
pub const EXTERNAL_TOOLS: [ExternalTool; 4] = [PDFTOTEXT, PDFTOPPM, HEIF_CONVERT, FFMPEG];

impl ExternalTool {
    /// Where it is installed, or [`ExtractError::MissingTool`].
    pub fn find(&self) -> Result<PathBuf, ExtractError> {
        let Self { program, package, purpose } = self;
        converter::find(program).ok_or_else(|| {
            ExtractError::MissingTool(format!(
                "{program} is needed for {purpose}: install the package {package}"
            ))
        })
    }

    /// Runs it on `input`. Its exit code is for the caller to judge; output past `output_size_max` is cut off.
    pub(crate) fn run(
        &self,
        args: &[&str],
        input: &Input,
        output_size_max: u64,
    ) -> Result<Converted, ExtractError> {
        let failed = |error| ExtractError::Crashed(format!("{} could not be run: {error}", self.program));
        let path = self.find()?;
        let file = MemoryFile::new(input.size, &input.extents).map_err(failed)?;
        let converted = converter::run(&path, args, &file, output_size_max).map_err(failed)?;
        // 127 is the dynamic linker's code: the installation is at fault, not the file.
        match (converted.status.signal(), converted.status.code()) {
            (_, Some(127)) => Err(failed(std::io::Error::other(converted.complaints.trim()))),
            (None | Some(libc::SIGXFSZ), _) => Ok(converted),
            _ => Err(crash(self.program, converted.status)),
        }
    }
}

/// The error for a file in `format` when the program produced no output.
pub(crate) fn refusal(format: &str, converted: &Converted) -> ExtractError {
    let last =
        converted.complaints.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("it has no content");
    if last.contains("Incorrect password") {
        return ExtractError::refused("the file is encrypted");
    }
    ExtractError::unreadable(
        format,
        last.rsplit(&format!("{}: ", converter::INPUT_PATH)).next().unwrap_or(last),
    )
}

/// Explains the abnormal end of a process.
pub(crate) fn crash(who: &str, status: ExitStatus) -> ExtractError {
    ExtractError::Crashed(match status.signal() {
        Some(libc::SIGXCPU) => format!("{who} used more than {} s of CPU time", CPU_TIME_MAX.as_secs()),
        Some(libc::SIGABRT | libc::SIGSEGV | libc::SIGILL | libc::SIGTRAP) => {
            format!("{who} crashed or needed more than {} MiB of memory", MEMORY_SIZE_MAX >> 20)
        }
        Some(signal) => format!("{who} was killed by signal {signal}"),
        None => format!("{who} failed ({status})"),
    })
}
