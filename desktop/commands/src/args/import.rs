//! Arguments for `admin import`.

use std::path::PathBuf;

use clap::Args;
use types::Path;

/// The end of `cloudsync admin import --help`.
const HELP: &str = "\
Run it again to resume, and to carry what has changed in the source since. It never overwrites what was changed here, \
and never writes to the source. The AWS_ variables give access to the source's buckets.

The exit code is 1 if something was not imported, 3 if --verify finds a difference, and 4 if only removals are left, \
which need --yes.

Examples:
  cloudsync admin import /mnt/dropbox --user ann --into /Dropbox
  cloudsync admin import export.jsonl --dry-run
  cloudsync admin import export.jsonl --user ann --user bob --yes
  cloudsync admin import export.jsonl --verify
  cloudsync admin import s3://photos --user gallery";

/// Arguments of `admin import`.
#[derive(Debug, Args)]
#[command(after_help = HELP)]
pub struct ImportArgs {
    /// A directory, an export of another system in JSON Lines, or s3://BUCKET[/PREFIX]
    pub source: PathBuf,
    /// The account that gets a directory or a bucket; for an export, import only this account's files, and repeat it for more
    #[arg(long = "user", value_name = "LOGIN")]
    pub users: Vec<String>,
    /// The folder that gets a directory's contents, instead of the top of the home
    #[arg(long, value_name = "PATH", value_parser = folder)]
    pub into: Option<Path>,
    /// Import only an export's accounts, passwords and groups
    #[arg(long, conflicts_with = "into")]
    pub people_only: bool,
    /// Only count what would be done
    #[arg(long)]
    pub dry_run: bool,
    /// Change nothing, read all content of the source, and list every difference
    #[arg(long, conflicts_with_all = ["dry_run", "yes"])]
    pub verify: bool,
    /// Also trash the files, delete the object versions and disable the accounts that the source no longer has
    #[arg(long)]
    pub yes: bool,
}

fn folder(text: &str) -> Result<Path, String> {
    Path::parse(&format!("/{}", text.trim_matches('/'))).map_err(|e| e.message().to_owned())
}
