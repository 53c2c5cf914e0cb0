//! The optional external programs, and what their exit statuses mean.

use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;

use env::converter::{self, Converted, Invocation, MemoryFile};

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
    ExternalTool { program: "ffmpeg", package: "ffmpeg", purpose: "playing videos and their thumbnails" };
pub(crate) const FFPROBE: ExternalTool = ExternalTool { program: "ffprobe", ..FFMPEG };
pub(crate) const PDFIMAGES: ExternalTool = ExternalTool { program: "pdfimages", ..PDFTOTEXT };
pub(crate) const TIFF2RGBA: ExternalTool = ExternalTool {
    program: "tiff2rgba",
    package: "libtiff-tools",
    purpose: "scanners' and faxes' TIFF files",
};
pub(crate) const TESSERACT: ExternalTool = ExternalTool {
    program: "tesseract",
    package: "tesseract-ocr",
    purpose: "searching inside scans and photos",
};
pub(crate) const LIBREOFFICE: ExternalTool = ExternalTool {
    program: "soffice",
    package: "libreoffice-nogui",
    purpose: "Office previews, and searching inside doc and ppt files",
};

/// How programs refuse an option that their version lacks.
const USAGE_ERRORS: [&str; 3] = ["Unrecognized option", "unrecognized option", "invalid option --"];

impl ExternalTool {
    /// Where it is installed, or [`ExtractError::MissingTool`].
    pub fn find(&self) -> Result<PathBuf, ExtractError> {
        converter::find(self.program).ok_or_else(|| self.missing())
    }

    /// The error if it is not installed.
    pub fn missing(&self) -> ExtractError {
        let Self { program, package, purpose } = self;
        ExtractError::MissingTool(format!("{program} is needed for {purpose}: install the package {package}"))
    }

    /// Runs it on `file`. Its exit code is for the caller to judge; output past `output_size_max` is cut off.
    pub(crate) fn run(
        &self,
        args: &[&str],
        file: &MemoryFile,
        output_size_max: u64,
    ) -> Result<Converted, ExtractError> {
        self.run_at(&self.find()?, (args, &[]), file, output_size_max)
    }

    /// Like [`ExternalTool::run`], through another executable or with environment variables.
    pub(crate) fn run_at(
        &self,
        path: &Path,
        invocation: Invocation<'_>,
        file: &MemoryFile,
        output_size_max: u64,
    ) -> Result<Converted, ExtractError> {
        let failed = |error| ExtractError::Crashed(format!("{} could not be run: {error}", self.program));
        let converted = converter::run(path, invocation, file, output_size_max).map_err(failed)?;
        let is_usage_error = |line: &&str| USAGE_ERRORS.iter().any(|words| line.contains(words));
        if let Some(line) =
            converted.complaints.lines().find(is_usage_error).filter(|_| !converted.status.success())
        {
            return Err(ExtractError::MissingTool(format!(
                "this version of {} is not supported: {line}",
                self.program
            )));
        }
        // 127 is the dynamic linker's code: the installation is at fault, not the file.
        match (converted.status.signal(), converted.status.code()) {
            (_, Some(127)) => Err(failed(std::io::Error::other(converted.complaints.trim()))),
            (None | Some(libc::SIGXFSZ), _) => Ok(converted),
            _ => Err(crash(self.program, converted.status)),
        }
    }
}

/// A copy of some bytes that a program can read.
pub(crate) fn in_memory(bytes: &[u8]) -> Result<MemoryFile, ExtractError> {
    MemoryFile::of(bytes).map_err(out_of_memory)
}

/// The same for a file that has holes.
pub(crate) fn sparse(input: &Input) -> Result<MemoryFile, ExtractError> {
    MemoryFile::new(input.size, &input.extents).map_err(out_of_memory)
}

fn out_of_memory(error: std::io::Error) -> ExtractError {
    ExtractError::Crashed(format!("the file could not be copied into memory: {error}"))
}

/// The error for a file in `format` when the program produced no output.
pub(crate) fn refusal(format: &str, converted: &Converted) -> ExtractError {
    let last =
        converted.complaints.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("it has no content");
    if last.contains("Incorrect password") {
        return ExtractError::encrypted();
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
