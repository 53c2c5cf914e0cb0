//! Streams files and folders as one archive.

mod format;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::RawQuery;
use axum::response::Response;
use bytes::Bytes;
use futures::stream::{self, StreamExt};
use proto::namespace::{Entry, Kind};
use serde::Deserialize;
use tokio::sync::mpsc;
use types::{Error, Name, Path, Result};
use utoipa::IntoParams;

use crate::content::{attachment, bytes_of};
use crate::limits::{ARCHIVE_ENTRY_COUNT_MAX, ARCHIVE_QUEUE_COUNT_MAX};
use crate::person::{Person, Space};
use crate::problem::{self, Problem};
use crate::visitor::Visitor;
use format::Writer;

/// The default archive name.
const NAME: &str = "cloudsync.zip";

/// The entries to download.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only documents the parameters; `read` parses them, since `path` repeats")]
struct Selection {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of a file or folder. May be repeated.
    path: Vec<String>,
    /// The archive's file name.
    name: Option<String>,
}

/// Downloads files and folders as a ZIP archive.
#[utoipa::path(
    get, path = "/zip", tag = "files", params(Selection),
    responses((status = 200, description = "The archive", content_type = "application/zip", body = Vec<u8>), Problem)
)]
pub async fn download(visitor: Visitor, RawQuery(query): RawQuery) -> problem::Result<Response> {
    let pairs = form_urlencoded::parse(query.as_deref().unwrap_or_default().as_bytes());
    let (mut ns, mut name, mut paths) = (None, NAME.to_owned(), Vec::new());
    for (key, value) in pairs {
        match &*key {
            "ns" => ns = Some(value.into_owned()),
            "name" => name = value.into_owned(),
            "path" => paths.push(value.into_owned()),
            _ => {}
        }
    }
    let mut selection = Vec::new();
    for path in &paths {
        let (space, path) = visitor.find(ns.as_deref(), Some(path)).await?;
        let entry = space.namespace.stat(&path).await?;
        let entry = entry.ok_or_else(|| Problem::not_found(format!("{path} does not exist")))?;
        selection.push(SelectedEntry { space, path, entry });
    }
    if selection.is_empty() {
        return Err(Problem::invalid("name at least one 'path'"));
    }
    let more = if paths.len() > 1 { format!(" and {} more", paths.len() - 1) } else { String::new() };
    visitor.begin_download(&format!("{}{more}", paths[0]), 0).await?;
    let (sender, mut receiver) = mpsc::channel(ARCHIVE_QUEUE_COUNT_MAX);
    let archive =
        Archive { person: visitor.person.clone(), writer: Writer::default(), names: BTreeSet::new(), sender };
    env::task::spawn(archive.run(selection));
    let bytes = stream::poll_fn(move |context| receiver.poll_recv(context));
    Ok(attachment(&name, "application/zip", Body::from_stream(bytes)))
}

/// A selected top-level entry.
struct SelectedEntry {
    space: Arc<Space>,
    path: Path,
    entry: Entry,
}

struct Archive {
    person: Arc<Person>,
    writer: Writer,
    /// Top-level names in use. Entries from different folders may collide.
    names: BTreeSet<String>,
    sender: mpsc::Sender<Result<Bytes>>,
}

impl Archive {
    async fn run(mut self, selection: Vec<SelectedEntry>) {
        for selected in selection {
            if let Err(e) = self.add_tree(selected).await {
                // Abort the connection, so that a partial archive does not look complete.
                let _ = self.sender.send(Err(e)).await;
                return;
            }
        }
        let end = std::mem::take(&mut self.writer).finish();
        let _ = self.send(end).await;
    }

    async fn send(&self, bytes: Vec<u8>) -> Result<()> {
        self.sender
            .send(Ok(bytes.into()))
            .await
            .map_err(|_| Error::unavailable("the client stopped reading the archive"))
    }

    /// Adds an entry recursively.
    async fn add_tree(&mut self, SelectedEntry { space, path, entry }: SelectedEntry) -> Result<()> {
        let name = self.unique_name(path.split_last().map_or("files", |(_, name)| name.as_str()));
        let mut stack = vec![(path, name, entry)];
        let mut count = 0;
        while let Some((path, name, entry)) = stack.pop() {
            count += 1;
            if count > ARCHIVE_ENTRY_COUNT_MAX {
                return Err(Error::invalid(format!(
                    "an archive can have at most {ARCHIVE_ENTRY_COUNT_MAX} entries"
                )));
            }
            let modified = entry.attributes.modified.0.div_euclid(1_000_000_000);
            match entry.kind {
                Kind::Dir => {
                    let head = self.writer.folder(&name, modified);
                    self.send(head).await?;
                    let mut children = space.namespace.list_whole_dir(&path).await?;
                    children.reverse(); // The stack pops from the end.
                    for entry in children {
                        let name = format!("{name}/{}", sanitize(&entry.name));
                        stack.push((path.join(Name::parse(&entry.name)?)?, name, entry));
                    }
                }
                Kind::File => self.add_file(&space, &path, &name, modified).await?,
                // Skip symlinks, whose targets are meaningless elsewhere.
                Kind::Symlink => {}
            }
        }
        Ok(())
    }

    async fn add_file(&mut self, space: &Space, path: &Path, name: &str, modified: i64) -> Result<()> {
        let opened = space.namespace.open_version(path, None).await?;
        let size = opened.version.size;
        let (head, mut file) = self.writer.begin(name, modified, size);
        self.send(head).await?;
        let mut bytes = bytes_of(self.person.blocks().clone(), opened, 0..size).await?.boxed();
        while let Some(bytes) = bytes.next().await {
            let encoded = self.writer.add(&mut file, &bytes?);
            self.send(encoded).await?;
        }
        let end = self.writer.end(file);
        self.send(end).await
    }

    fn unique_name(&mut self, name: &str) -> String {
        let name = sanitize(name);
        let others = (2..).map(|number| format!("{name} ({number})"));
        let mut free = std::iter::once(name.clone()).chain(others).filter(|name| !self.names.contains(name));
        let name = free.next().unwrap_or(name);
        self.names.insert(name.clone());
        name
    }
}

/// Sanitizes a name against path traversal on any system.
fn sanitize(name: &str) -> String {
    name.replace(['\\', ':'], "_")
}
