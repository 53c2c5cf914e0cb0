//! Streams files and folders as one archive.

pub mod export;
mod format;
mod names;

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{RawQuery, State};
use axum::response::Response;
use bytes::Bytes;
use client::drive::{DriveEntry, EntryKind};
use client::{Blocks, Drive};
use front::Payload;
use futures::stream::{self, BoxStream, StreamExt};
use serde::Deserialize;
use tokio::sync::mpsc;
use types::{Error, ErrorKind, Path, Result};
use utoipa::IntoParams;

use crate::app::App;
use crate::files::content::{attachment, bytes_of, with_content};
use crate::files::entries::modified;
use crate::limits::{ARCHIVE_ENTRY_COUNT_MAX, ARCHIVE_FORM_SIZE_MAX, ARCHIVE_QUEUE_COUNT_MAX};
use crate::problem::{self, Problem, Reason};
use crate::request::place::name_of;
use crate::request::visitor::Visitor;
use format::Writer;
use names::ZipNames;

/// The default archive name.
const NAME: &str = "cloudsync.zip";
/// The folder in an archive of a whole home.
const TOP_NAME: &str = "files";
/// The file that names what an archive lacks.
const OMITTED_NAME: &str = "not-included.txt";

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
pub async fn download(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    RawQuery(query): RawQuery,
) -> problem::Result<Response> {
    respond(&app, visitor, query.unwrap_or_default().as_bytes()).await
}

/// Downloads a selection that is too long for a URL. The form has the parameters of `GET /zip`.
#[utoipa::path(
    post, path = "/zip", tag = "files",
    request_body(content = String, content_type = "application/x-www-form-urlencoded"),
    responses((status = 200, description = "The archive", content_type = "application/zip", body = Vec<u8>), Problem)
)]
pub async fn download_posted(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    form: Body,
) -> problem::Result<Response> {
    let too_long =
        |_| Problem::new(Reason::TooLarge, "too many items for one archive: download their folder instead");
    respond(&app, visitor, &axum::body::to_bytes(form, ARCHIVE_FORM_SIZE_MAX).await.map_err(too_long)?).await
}

async fn respond(app: &App, visitor: Visitor, form: &[u8]) -> problem::Result<Response> {
    let pairs = form_urlencoded::parse(form);
    let (mut ns, mut name, mut paths) = (None, NAME.to_owned(), Vec::new());
    for (key, value) in pairs {
        match &*key {
            "ns" => ns = Some(value.into_owned()),
            "name" => name = value.into_owned(),
            "path" => paths.push(value.into_owned()),
            _ => {}
        }
    }
    let (drive, mut selection) = (visitor.drive(ns.as_deref())?, Vec::new());
    for path in &paths {
        let entry = drive.entry(&Path::parse(path)?).await?;
        if entry.kind() == EntryKind::Folder {
            // A shared folder that cannot be entered must not look empty.
            let (volume, inner) = drive.resolve(&entry.path).await?;
            volume.stat(&inner).await?;
        }
        let name = match entry.path.split_last() {
            Some((_, name)) => name.to_string(),
            None => name_of(app, drive.top().id(), entry.stored().inode).await.unwrap_or_default(),
        };
        selection.push((if name.is_empty() { TOP_NAME.to_owned() } else { name }, entry));
    }
    if selection.is_empty() {
        return Err(Problem::invalid("name at least one 'path'"));
    }
    let more = if paths.len() > 1 { format!(" and {} more", paths.len() - 1) } else { String::new() };
    visitor.reader.admit(Payload::Archive).await?;
    visitor.count_download(&format!("{}{more}", paths[0])).await?;
    let (archive, response) = ZipStream::begin(&visitor, drive, &name);
    let now = (app.config.env.clock.wall().0 / 1000) as i64;
    env::task::spawn(archive.run(selection, now));
    Ok(response)
}

struct ZipStream {
    drive: Drive,
    blocks: Arc<Blocks>,
    writer: Writer,
    names: ZipNames,
    sender: mpsc::Sender<Result<Bytes>>,
}

impl ZipStream {
    /// An empty archive, and the response that streams it.
    fn begin(visitor: &Visitor, drive: Drive, name: &str) -> (Self, Response) {
        let (sender, mut receiver) = mpsc::channel(ARCHIVE_QUEUE_COUNT_MAX);
        let bytes = stream::poll_fn(move |context| receiver.poll_recv(context));
        let archive = Self {
            drive,
            blocks: visitor.blocks().clone(),
            writer: Writer::default(),
            names: ZipNames::default(),
            sender,
        };
        (archive, attachment(name, "application/zip", Body::from_stream(bytes)))
    }

    async fn run(mut self, selection: Vec<(String, DriveEntry)>, now: i64) {
        let mut omitted = Vec::new();
        for (name, entry) in selection {
            if let Err(e) = self.add_tree(&name, entry, &mut omitted).await {
                return self.finish(Err(e)).await;
            }
        }
        let added = self.add_omitted("These are not in the archive.", &omitted, now).await;
        self.finish(added).await;
    }

    /// Lists what was left out, if anything. It comes last, so that no file loses its name to it.
    async fn add_omitted(&mut self, heading: &str, lines: &[String], now: i64) -> Result<()> {
        if lines.is_empty() {
            return Ok(());
        }
        let lines = Vec::from_iter(lines.iter().map(|line| line.replace(char::is_control, "?")));
        let (name, text) = (self.names.add("", OMITTED_NAME), format!("{heading}\n\n{}\n", lines.join("\n")));
        self.add_text(&name, now, &text).await
    }

    /// An error aborts the connection, so that a partial archive does not look complete.
    async fn finish(self, added: Result<()>) {
        let _ = self.sender.send(added.map(|()| self.writer.finish().into())).await;
    }

    async fn send(&self, bytes: Vec<u8>) -> Result<()> {
        self.sender
            .send(Ok(bytes.into()))
            .await
            .map_err(|_| Error::unavailable("the client stopped reading the archive"))
    }

    /// Adds an entry recursively. `omitted` gets only names from the reader's own listings.
    async fn add_tree(&mut self, name: &str, top: DriveEntry, omitted: &mut Vec<String>) -> Result<()> {
        let (top_name, depth) = (self.names.add("", name), top.path.names().len());
        let mut folders = BTreeMap::<Path, String>::new();
        let (mut walk, mut count) = (self.drive.walk(top).without_hidden(), 0);
        while let Some(entry) = walk.next().await? {
            count += 1;
            if count > ARCHIVE_ENTRY_COUNT_MAX {
                return Err(Error::invalid(format!(
                    "an archive can have at most {ARCHIVE_ENTRY_COUNT_MAX} entries"
                )));
            }
            let name = match entry.path.split_last().filter(|_| entry.path.names().len() > depth) {
                Some((parent, name)) => {
                    self.names.add(folders.get(&parent).unwrap_or(&top_name), name.as_str())
                }
                None => top_name.clone(),
            };
            let modified = modified(entry.stored()).div_euclid(1000);
            match entry.kind() {
                EntryKind::Folder => {
                    let head = self.writer.folder(&name, modified);
                    omitted.extend(walk.why_unlisted(&entry.path).map(|why| format!("{name}/: {why}")));
                    folders.insert(entry.path, name);
                    self.send(head).await?;
                }
                EntryKind::File => {
                    let opened = entry.volume.open_version(&entry.inner_path, None).await;
                    let opened = match opened.and_then(with_content) {
                        Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Invalid) => {
                            omitted.push(format!("{name}: the file was moved or removed meanwhile"));
                            continue;
                        }
                        opened => opened?,
                    };
                    self.add_file(opened, &name, modified).await?;
                }
                // Its target is meaningless elsewhere.
                EntryKind::Symlink => omitted.push(format!("{name}: it is a symbolic link")),
            }
        }
        Ok(())
    }

    async fn add_text(&mut self, name: &str, modified: i64, text: &str) -> Result<()> {
        let (head, mut file) = self.writer.begin(name, modified, text.len() as u64);
        let body = self.writer.add(&mut file, text.as_bytes());
        let end = self.writer.end(file);
        self.send([head, body, end].concat()).await
    }

    async fn add_file(&mut self, opened: proto::namespace::Opened, name: &str, modified: i64) -> Result<()> {
        let size = opened.version.size;
        let bytes = bytes_of(self.blocks.clone(), opened, 0..size).await?.boxed();
        self.add_stream(name, modified, size, bytes).await
    }

    async fn add_stream(
        &mut self,
        name: &str,
        modified: i64,
        size: u64,
        mut bytes: BoxStream<'static, Result<Bytes>>,
    ) -> Result<()> {
        let (head, mut file) = self.writer.begin(name, modified, size);
        self.send(head).await?;
        while let Some(bytes) = bytes.next().await {
            let encoded = self.writer.add(&mut file, &bytes?);
            self.send(encoded).await?;
        }
        let end = self.writer.end(file);
        self.send(end).await
    }
}
