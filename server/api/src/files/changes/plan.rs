//! The changes of the API, and what the drive does for each.

use client::Drive;
use client::drive::{DriveEntry, EntryKind, Routed, TrashRestorer};
use proto::namespace::{Attributes, Done, Expect, NewContent, Op, mount_target};
use serde::Deserialize;
use tokio::sync::OnceCell;
use types::{Error, Path, VersionId};
use utoipa::ToSchema;

use crate::problem::Result;
use crate::request::visitor::Visitor;

/// One change.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(tag = "op", rename_all = "snake_case")]
pub enum Change {
    /// Creates a folder.
    Mkdir {
        /// The path to create.
        path: String,
        /// Also create missing parents, and succeed if the folder exists.
        #[serde(default)]
        parents: bool,
    },
    /// Moves or renames an entry with everything below it.
    Move {
        /// The entry's current path.
        path: String,
        /// The destination path.
        to: String,
        /// The destination namespace id, if different.
        to_ns: Option<String>,
        /// Move any existing destination to the trash.
        #[serde(default)]
        replace: bool,
    },
    /// Copies a file or folder.
    Copy {
        /// The entry's current path.
        path: String,
        /// The destination path.
        to: String,
        /// The destination namespace id, if different.
        to_ns: Option<String>,
        /// The version. Defaults to the newest.
        version: Option<u64>,
    },
    /// Moves an entry to the trash.
    Remove {
        /// The entry's current path.
        path: String,
    },
    /// Makes an old version the newest again.
    RestoreVersion {
        /// The target file.
        path: String,
        /// The version to restore.
        version: u64,
    },
    /// Restores an entry from the trash.
    RestoreRemoved {
        /// The trash id returned by `remove` or listed in the trash.
        removed: u64,
        /// The destination path. Defaults to the original location.
        to: Option<String>,
    },
    /// Deletes an entry of the trash for good. Managers only.
    Purge {
        /// The trash id.
        removed: u64,
    },
    /// Adds a folder that is shared with you to your own files.
    Mount {
        /// The path to create.
        path: String,
        /// The shared folder's namespace id.
        shared: String,
    },
    /// Pins or unpins a version. A pinned version is kept indefinitely.
    Pin {
        /// The target file.
        path: String,
        /// The version. Defaults to the newest.
        version: Option<u64>,
        /// The pin's label; `null` unpins.
        name: Option<String>,
    },
}

/// How a change is carried out.
pub enum Step {
    /// As one operation of a batch, and whether that is a removal.
    Routed(Box<Routed>, bool),
    Alone(Task),
}

/// A change that takes requests of its own.
pub enum Task {
    CopyFolder(Box<DriveEntry>, Drive, Path),
    RestoreTree(u64, Option<Path>),
    Purge(u64),
}

pub struct Planner<'a> {
    pub visitor: &'a Visitor,
    pub drive: &'a Drive,
    pub restorer: OnceCell<TrashRestorer<'a>>,
}

impl<'a> Planner<'a> {
    async fn restorer(&self) -> Result<&TrashRestorer<'a>> {
        Ok(self.restorer.get_or_try_init(|| self.drive.restorer()).await?)
    }

    pub async fn plan(&self, change: Change) -> Result<Step> {
        let mut to = self.drive.clone();
        // No timestamp, so that a retry is an identical request.
        let attributes = Attributes::default();
        if let Change::Move { to_ns: Some(ns), .. } | Change::Copy { to_ns: Some(ns), .. } = &change {
            to = self.visitor.drive(Some(ns))?;
        }
        let op = match change {
            Change::Mkdir { path, parents } => Op::Mkdir { path: Path::parse(&path)?, parents, attributes },
            Change::Move { path, to, replace, .. } => {
                let replace = if replace { Expect::Any } else { Expect::Absent };
                Op::Rename {
                    source: Path::parse(&path)?,
                    expect: Expect::Any,
                    target: Path::parse(&to)?,
                    replace,
                }
            }
            Change::Copy { path, to: target, version, .. } => {
                let (source, target) = (Path::parse(&path)?, Path::parse(&target)?);
                let folder =
                    self.drive.stat(&source).await?.filter(|entry| entry.kind() == EntryKind::Folder);
                if let Some(folder) = folder.filter(|_| version.is_none()) {
                    return Ok(Step::Alone(Task::CopyFolder(Box::new(folder), to, target)));
                }
                Op::Copy { source, version: version.map(VersionId), target, expect: Expect::Absent }
            }
            Change::Remove { path } => {
                Op::Remove { path: Path::parse(&path)?, expect: Expect::Any, recursive: true }
            }
            Change::RestoreVersion { path, version } => Op::RestoreVersion {
                path: Path::parse(&path)?,
                expect: Expect::Any,
                version: VersionId(version),
            },
            Change::RestoreRemoved { removed, to } => {
                let target = to.as_deref().map(Path::parse).transpose()?;
                let routed = self.restorer().await?.route(removed, target.clone()).await?;
                return Ok(routed.map_or(Step::Alone(Task::RestoreTree(removed, target)), |routed| {
                    Step::Routed(Box::new(routed), false)
                }));
            }
            Change::Purge { removed } => return Ok(Step::Alone(Task::Purge(removed))),
            Change::Mount { path, shared } => {
                let shared = self.visitor.namespace(Some(&shared))?;
                self.visitor.space(shared).namespace.fetch_namespace().await?;
                let content = NewContent::Symlink { target: mount_target(shared) };
                Op::CommitVersion { path: Path::parse(&path)?, expect: Expect::Absent, content, attributes }
            }
            Change::Pin { path, version, name } => {
                Op::PinVersion { path: Path::parse(&path)?, version: version.map(VersionId), pin: name }
            }
        };
        let is_removal = matches!(op, Op::Remove { .. });
        Ok(Step::Routed(Box::new(self.drive.route(op, &to).await?), is_removal))
    }

    pub async fn run(&self, task: Task) -> Result<Option<Done>> {
        match task {
            Task::CopyFolder(folder, to, target) => {
                let copied = self.drive.copy_folder(*folder, &to, &target).await?;
                match (copied.failures.first(), copied.closed.first()) {
                    (Some(e), _) => {
                        let partly = e.clone().context(format!("{target} is incomplete"));
                        Err(partly.because(types::reason::partly_copied(&target)).into())
                    }
                    (None, Some(closed)) => {
                        let text =
                            format!("{target} lacks the folders that are closed to you, such as {closed}");
                        Err(Error::denied(text).because(types::reason::copied_without_closed(closed)).into())
                    }
                    (None, None) => Ok(Some(copied.top)),
                }
            }
            Task::RestoreTree(id, target) => Ok(Some(self.restorer().await?.restore(id, target).await?)),
            Task::Purge(id) => {
                let row = self.restorer().await?.row(id).await?;
                self.drive.purge(&[row]).await?.remove(0)?;
                Ok(None)
            }
        }
    }
}
