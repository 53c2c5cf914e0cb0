//! Lists everything that a person owns: files, their older versions, the trash, comments and objects.

use std::collections::VecDeque;
use std::fmt::Display;
use std::sync::Arc;

use futures::future::try_join_all;
use proto::buckets::{BucketInfo, Listed, ObjectEntry, ObjectMark, ObjectOpened, Span};
use proto::comments::{Comment, CommentBody, ListComments};
use proto::export::{ExportFiles, ExportedVersion};
use proto::files::FindFile;
use proto::namespace::{HIDDEN_DIR, Opened};
use proto::usage::{ListManifests, ManifestPlace, Top};
use serde_json::{Value, json};
use types::limits::OBJECT_PAGE_COUNT_MAX;
use types::{ErrorKind, Login, Path, Principal, Result, Seq};

use crate::blocks::Blocks;
use crate::bucket::Bucket;
use crate::cluster::Cluster;
use crate::conflicts::conflicts_in;
use crate::drive::Drive;
use crate::namespace::Namespace;

/// A file of an export.
#[derive(Debug)]
pub struct ExportItem {
    /// Its path in the export, which begins with `files`, `versions`, `trash`, `conflicts`, `comments`,
    /// `buckets` or `bucket-versions`.
    pub names: Vec<String>,
    /// What it holds.
    pub content: ExportContent,
}

/// The content of an [`ExportItem`].
#[derive(Debug)]
pub enum ExportContent {
    /// A version of a file.
    File(Box<Opened>),
    /// A version of an object, for [`Bucket::read`].
    Object(Arc<Bucket>, Box<ObjectOpened>),
    /// A document in JSON, ready to be saved.
    Text(String),
}

/// An export in progress.
#[derive(Debug)]
pub struct Export {
    blocks: Arc<Blocks>,
    todo: Vec<(Source, Part)>,
    ready: VecDeque<ExportItem>,
    /// The namespaces and objects that it leaves out, each with the reason.
    pub omitted: Vec<String>,
}

/// A namespace, and its path in the export.
type Source = (Arc<Namespace>, Vec<String>);

#[derive(Debug)]
enum Part {
    Files(Option<ManifestPlace>),
    Trash(Option<Seq>),
    /// A trash entry, with the path that it had.
    Removed(Seq, Path, Option<ManifestPlace>),
    Objects(Box<BucketInfo>, Option<ObjectMark>),
    /// The path of its source ends with its key.
    Object(Arc<Bucket>, ObjectEntry),
}

impl Export {
    /// Finds the namespaces that a person owns.
    pub async fn of(cluster: &Arc<Cluster>, blocks: Arc<Blocks>, login: &Login) -> Result<Self> {
        let (who, home) = (Principal::User(login.clone()), cluster.fetch_account(login).await?.home);
        let nested = Drive::of(Arc::new(Namespace::of(cluster.clone(), home))).shared_folders().await?;
        let mut todo = Vec::new();
        for owned in
            cluster.list_reach(&who).await?.into_iter().rev().filter(|found| found.owner == who.to_string())
        {
            let namespace = Arc::new(Namespace::of(cluster.clone(), owned.id));
            if let Some(bucket) = cluster.find_object_bucket(&owned.name).await? {
                todo.push(((namespace, vec![owned.name]), Part::Objects(Box::new(bucket), None)));
                continue;
            }
            let names = match nested.iter().find(|folder| folder.id == owned.id) {
                Some(folder) => joined(&["home".to_owned()], &folder.path),
                None if owned.id == home => vec!["home".to_owned()],
                None => {
                    vec![format!("{}-{}", if owned.name.is_empty() { "id" } else { &owned.name }, owned.id)]
                }
            };
            todo.push(((namespace, names), Part::Files(None)));
        }
        Ok(Self { blocks, todo, ready: VecDeque::new(), omitted: Vec::new() })
    }

    /// The next file.
    pub async fn next(&mut self) -> Result<Option<ExportItem>> {
        while self.ready.is_empty() {
            let Some((source, part)) = self.todo.pop() else { break };
            match self.read(&source, part).await {
                // Some objects open only through S3, and an administrator may not read a person's files.
                Err(e) if matches!(e.kind(), ErrorKind::Invalid | ErrorKind::Denied) => {
                    self.omitted.push(format!("{}: {}", source.1.join("/"), e.message()));
                }
                // It was deleted meanwhile.
                Err(e) if e.kind() == ErrorKind::NotFound => {}
                read => read?,
            }
        }
        Ok(self.ready.pop_front())
    }

    async fn read(&mut self, source: &Source, part: Part) -> Result<()> {
        let (namespace, top) = source;
        let list = |top: Top, from: Option<ManifestPlace>| {
            namespace
                .read(move |view| ExportFiles(ListManifests { view, top: top.clone(), from: from.clone() }))
        };
        let under = |folder: &[String], path: &Path| joined(&[folder, top].concat(), path);
        match part {
            Part::Files(from) => {
                let mut page = list(Top::Path(Path::root()), from).await?;
                let is_last = page.next.is_none();
                page.versions.retain(|found| {
                    found.path.names().first().is_none_or(|name| name.as_str() != HIDDEN_DIR)
                });
                self.todo.push((
                    source.clone(),
                    page.next.map_or(Part::Trash(None), |next| Part::Files(Some(next))),
                ));
                for conflict in if is_last { conflicts_in(namespace, None).await? } else { Vec::new() } {
                    // It may have been resolved meanwhile.
                    let opened =
                        match namespace.open_version(&conflict.holder, Some(conflict.mine.version)).await {
                            Err(e) if e.kind() == ErrorKind::NotFound => continue,
                            opened => opened?,
                        };
                    let found = ExportedVersion { path: conflict.path, is_newest: false, opened };
                    self.ready.push_back(item(under(&["conflicts".into()], &found.path), found));
                }
                let newest = Vec::from_iter(page.versions.iter().filter(|found| found.is_newest));
                let texts =
                    try_join_all(Vec::from_iter(newest.iter().map(|found| comments(namespace, found))))
                        .await?;
                for (found, text) in newest.iter().zip(texts) {
                    let names =
                        [under(&["comments".into()], &found.path), vec!["comments.json".into()]].concat();
                    self.ready
                        .extend(text.map(|text| ExportItem { names, content: ExportContent::Text(text) }));
                }
                for found in page.versions {
                    let folder = if found.is_newest { "files" } else { "versions" };
                    self.ready.push_back(item(under(&[folder.into()], &found.path), found));
                }
            }
            Part::Trash(before) => {
                let page = namespace.list_trash(&Path::root(), before).await?;
                self.todo.extend(page.next.map(|next| (source.clone(), Part::Trash(Some(next)))));
                for removed in page.removed {
                    self.todo.push((
                        source.clone(),
                        Part::Removed(removed.seq, Path::parse(&removed.path)?, None),
                    ));
                }
            }
            Part::Removed(seq, path, from) => {
                let page = list(Top::Removed(seq), from).await?;
                self.todo.extend(
                    page.next.map(|next| (source.clone(), Part::Removed(seq, path.clone(), Some(next)))),
                );
                for found in page.versions {
                    let folder = [
                        if found.is_newest { "trash" } else { "versions" }.to_owned(),
                        format!("deleted-{}-{seq}", namespace.id()),
                    ];
                    self.ready.push_back(item(joined(&under(&folder, &path), &found.path), found));
                }
            }
            Part::Objects(found, after) => self.list_objects(source, found, after).await?,
            Part::Object(bucket, entry) => {
                let opened =
                    bucket.open_plain(&entry.key, Some(entry.which()), Span::Range(0, u64::MAX)).await?;
                let folder = if entry.is_newest { "buckets" } else { "bucket-versions" };
                let mut names = under(&[folder.into()], &Path::root());
                if !entry.is_newest {
                    add_version(&mut names, entry.version);
                }
                let content = ExportContent::Object(bucket, Box::new(opened));
                self.ready.push_back(ExportItem { names, content });
            }
        }
        Ok(())
    }

    async fn list_objects(
        &mut self,
        source: &Source,
        found: Box<BucketInfo>,
        after: Option<ObjectMark>,
    ) -> Result<()> {
        let (namespace, top) = source;
        let bucket = Bucket::direct(namespace.cluster().clone(), self.blocks.clone(), &found)?;
        let page = bucket.list(("", ""), after, (true, OBJECT_PAGE_COUNT_MAX as u32)).await?;
        self.todo.extend(page.next.map(|next| (source.clone(), Part::Objects(found, Some(next)))));
        for listed in page.lines.into_iter().rev() {
            let Listed::Object(entry) = listed else { continue };
            // Consoles make an empty object to show a folder.
            let is_folder = entry.size == 0 && entry.key.as_str().ends_with('/');
            if !entry.is_marker && !is_folder {
                let names = Vec::from_iter(top.iter().cloned().chain(names_of_key(entry.key.as_str())));
                self.todo.push(((namespace.clone(), names), Part::Object(bucket.clone(), entry)));
            }
        }
        Ok(())
    }
}

/// A key is any text, but no name in an export may be empty or lead out of its folder.
fn names_of_key(key: &str) -> impl Iterator<Item = String> {
    key.split('/')
        .map(|name| if matches!(name, "" | "." | "..") { format!("%{name}%") } else { name.to_owned() })
}

fn joined(top: &[String], path: &Path) -> Vec<String> {
    top.iter().cloned().chain(path.names().iter().map(ToString::to_string)).collect()
}

fn item(mut names: Vec<String>, found: ExportedVersion) -> ExportItem {
    if !found.is_newest {
        add_version(&mut names, found.opened.version.id);
    }
    ExportItem { names, content: ExportContent::File(Box::new(found.opened)) }
}

/// Older versions are numbered files in a folder with the file's name.
fn add_version(names: &mut Vec<String>, version: impl Display) {
    let extension = names.last().and_then(|name| name.rsplit_once('.')).filter(|(_, end)| end.len() <= 16);
    let extension = extension.map_or(String::new(), |(_, end)| format!(".{end}"));
    names.push(format!("{version}{extension}"));
}

async fn comments(namespace: &Namespace, found: &ExportedVersion) -> Result<Option<String>> {
    let file = FindFile { inode: found.opened.version.inode, hint: namespace.id() };
    let list = match namespace.cluster().ask(file.inode.slot(), &ListComments(file)).await {
        Err(e) if e.kind() == ErrorKind::NotFound => return Ok(None),
        list => list?.comments,
    };
    let as_json = |(comment, _): &(Comment<CommentBody>, _)| {
        json!({
            "thread": comment.thread.to_string(),
            "author": comment.author,
            "created_ms": comment.created.0,
            "resolved": comment.resolved.is_some(),
            "text": comment.body.text,
        })
    };
    Ok((!list.is_empty()).then(|| format!("{:#}\n", Value::from_iter(list.iter().map(as_json)))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_key_leads_out_of_its_folder() {
        for (key, want) in [("a/b.txt", "a|b.txt"), ("../a", "%..%|a"), ("/a/./", "%%|a|%.%|%%")] {
            assert_eq!(Vec::from_iter(names_of_key(key)).join("|"), want);
        }
    }
}
