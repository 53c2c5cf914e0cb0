//! Converts documents with LibreOffice, which needs a directory to write in.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use env::Env;
use env::converter::{MemoryFile, ScratchDirectory};
use types::FileFormat;

use crate::formats::{self, COMPOUND_FILE};
use crate::job::{ExtractError, Input, Task};
use crate::limits::{FILE_SIZE_MAX, PREVIEW_PAGE_COUNT_MAX};
use crate::tools::LIBREOFFICE;

/// The exit code with which LibreOffice asks to be started again.
const RESTART: i32 = 81;

/// Paths below `/org.openoffice.`, properties and values. The sandbox does not rely on them.
const SETTINGS: [(&str, &str, &str); 6] = [
    ("Setup/Office", "ooSetupInstCompleted", "true"),
    ("Office.Common/Security/Scripting", "DisableMacrosExecution", "true"),
    ("Office.Common/Security/Scripting", "BlockUntrustedRefererLinks", "true"),
    ("Office.Common/Misc", "UseLocking", "false"),
    ("Office.Calc/Content/Update", "Link", "1"),
    ("Office.Writer/Content/Update", "Link", "0"),
];

/// The directory of a confined job, which cannot make its own.
static SCRATCH: OnceLock<PathBuf> = OnceLock::new();

/// Whether a job will run LibreOffice.
pub(crate) fn is_needed(task: Task, input: &Input) -> bool {
    let is_needed = match (task, FileFormat::of_file(&input.name)) {
        (Task::Preview | Task::Thumbnail(_), _) => formats::has_preview(&input.name),
        (Task::Text | Task::Recognize, FileFormat::Mail) => true,
        (Task::Text | Task::Recognize, _) => input.head().starts_with(COMPOUND_FILE),
        (Task::Video | Task::Segment(_), _) => false,
    };
    is_needed && LIBREOFFICE.find().is_ok()
}

/// Makes the directory that this process's conversions use. The worker removes it after the job.
pub(crate) fn prepare_scratch() -> std::io::Result<&'static Path> {
    let path = ScratchDirectory::new()?.keep();
    Ok(SCRATCH.get_or_init(|| path))
}

/// The directory that holds `program` and `share`.
pub(crate) fn installation() -> Result<PathBuf, ExtractError> {
    let script = env::converter::resolve(&LIBREOFFICE.find()?).map_err(cannot_run)?;
    Ok(script.ancestors().nth(2).unwrap_or(&script).to_owned())
}

/// The first pages of a document as a PDF.
pub(crate) fn to_pdf(input: &Input) -> Result<Vec<u8>, ExtractError> {
    let range = format!(r#""PageRange":{{"type":"string","value":"1-{PREVIEW_PAGE_COUNT_MAX}"}}"#);
    // LibreOffice corrects the filter to suit the document, and keeps the options.
    convert(&input.name, &input.head(), &format!("pdf:writer_pdf_Export:{{{range}}}"))
}

/// Converts a file to `target`: an extension, which may be followed by a colon and a filter.
pub(crate) fn convert(name: &str, bytes: &[u8], target: &str) -> Result<Vec<u8>, ExtractError> {
    let (program, disk) = (installation()?.join("program/soffice.bin"), Env::real().disk);
    if formats::is_encrypted_package(bytes) {
        return Err(ExtractError::encrypted());
    }
    let parent = SCRATCH.get().map_or_else(ScratchDirectory::new, |path| ScratchDirectory::within(path));
    let scratch = parent.map_err(cannot_run)?;
    let extension = name.rsplit('.').next().filter(|_| formats::has_preview(name)).unwrap_or("bin");
    let source = scratch.write(&format!("file.{extension}"), bytes).map_err(cannot_run)?;
    scratch.write("profile/user/registrymodifications.xcu", settings().as_bytes()).map_err(cannot_run)?;

    let home = scratch.path().to_string_lossy();
    let (profile, results) = (format!("-env:UserInstallation=file://{home}/profile"), format!("{home}/out"));
    let args = ["--headless", "--norestore", "--convert-to", target, "--outdir", &results];
    let source = source.to_string_lossy();
    let args = [&[profile.as_str()], &args[..], &[&source]].concat();
    let variables = [("HOME", &*home), ("TMPDIR", &home), ("LC_ALL", "C.UTF-8"), ("MAX_CONCURRENCY", "1")];
    let nothing = MemoryFile::new(0, &[]).map_err(cannot_run)?;
    let run = || LIBREOFFICE.run_at(&program, (&args, &variables), &nothing, 2 * FILE_SIZE_MAX);
    let mut converted = run()?;
    if converted.status.code() == Some(RESTART) {
        converted = run()?;
    }
    let result = Path::new(&results).join("file").with_extension(target.split(':').next().unwrap_or(target));
    match disk.read(&result) {
        Ok(bytes) => Ok(bytes),
        Err(_) if converted.status.success() => Err(ExtractError::refused(
            "LibreOffice cannot open the file: it has a password, is damaged, or needs Calc or Impress",
        )),
        Err(_) => Err(cannot_run(format!("{}: {}", converted.status, converted.complaints.trim()))),
    }
}

fn settings() -> String {
    let item = |(path, name, value)| {
        format!(
            r#"<item oor:path="/org.openoffice.{path}"><prop oor:name="{name}"><value>{value}</value></prop></item>"#
        )
    };
    let items = SETTINGS.map(item).concat();
    format!(r#"<oor:items xmlns:oor="http://openoffice.org/2001/registry">{items}</oor:items>"#)
}

fn cannot_run(cause: impl std::fmt::Display) -> ExtractError {
    ExtractError::Crashed(format!("LibreOffice could not be run: {cause}"))
}
