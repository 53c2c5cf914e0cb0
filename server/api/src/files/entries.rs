//! Folder listings and entry details.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use proto::namespace::{DirRef, Kind as EntryKind, OrderBy, PageToken};
use proto::search::Placeholder;
use proto::shares::AccessRole;
use serde::{Deserialize, Serialize};
use types::{ChunkId, FileFormat, Name, NamespaceId, Nanos, Principal};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::limits::{WEB_ENTRY_COUNT_DEFAULT, WEB_ENTRY_COUNT_MAX, WEB_PLACEHOLDER_TIMEOUT};
use crate::problem::{Problem, Result};
use crate::request::anchor::Anchor;
use crate::request::input::QueryParams;
use crate::request::person::Person;
use crate::request::place::{Place, name_of, read_path};
use crate::request::visitor::Visitor;

/// The entry's kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A folder with entries.
    Dir,
    /// A file with versioned content.
    File,
    /// A symbolic link, which the server never follows.
    Link,
}

/// An entry in a folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct Entry {
    pub name: String,
    /// A stable id that survives moves.
    id: String,
    kind: Kind,
    /// Bytes; 0 for a folder.
    pub size: u64,
    /// Client-supplied modification time, in milliseconds since 1970.
    pub modified: i64,
    /// The newest version; 0 for a folder.
    version: u64,
    pub media_type: String,
    /// Identifies the content; empty for a folder.
    etag: String,
    /// Whether this is a shared folder with its own namespace.
    pub shared: bool,
    /// The shared folder's namespace id.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    ns: Option<String>,
    /// Present for a shared folder that is closed to you.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    closed: Option<bool>,
    /// Only in listings, and only if the thumbnail already exists.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    picture: Option<PictureInfo>,
}

/// A placeholder to show until the thumbnail has loaded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct PictureInfo {
    /// A ThumbHash in Base64.
    thumbhash: String,
    /// Width of the upright original in pixels.
    width: u32,
    /// Height of the upright original in pixels.
    height: u32,
}

impl From<Placeholder> for PictureInfo {
    fn from(Placeholder { hash, width, height }: Placeholder) -> Self {
        Self { thumbhash: STANDARD.encode(hash), width, height }
    }
}

impl From<proto::namespace::Entry> for Entry {
    fn from(entry: proto::namespace::Entry) -> Self {
        let mount = entry.mount().map(|id| id.to_string());
        let kind = match entry.kind {
            _ if mount.is_some() => Kind::Dir,
            EntryKind::Dir => Kind::Dir,
            EntryKind::File => Kind::File,
            EntryKind::Symlink => Kind::Link,
        };
        Self {
            id: entry.inode.to_string(),
            kind,
            size: if mount.is_some() { 0 } else { entry.size },
            modified: modified(&entry),
            version: if mount.is_some() { 0 } else { entry.version.0 },
            media_type: media_type(&entry.name, &entry.attributes.media_type),
            etag: if mount.is_some() { String::new() } else { etag(&entry.content_root) },
            shared: mount.is_some(),
            ns: mount,
            closed: entry.is_closed().then_some(true),
            picture: None,
            name: entry.name,
        }
    }
}

impl Entry {
    pub fn kind(&self) -> Kind {
        self.kind
    }

    fn may_have_thumbnail(&self) -> bool {
        self.kind == Kind::File && self.size > 0 && FileFormat::of_file(&self.name).has_thumbnail()
    }
}

/// An entry's modification time in milliseconds since 1970: client-supplied, or else its commit time.
pub fn modified(entry: &proto::namespace::Entry) -> i64 {
    match entry.attributes.modified {
        Nanos(0) => entry.changed.0 as i64,
        Nanos(modified) => modified.div_euclid(1_000_000),
    }
}

/// The ETag, which depends only on the content.
pub fn etag(content: &ChunkId) -> String {
    if *content == ChunkId::default() { String::new() } else { content.to_string() }
}

/// The stored media type, or else one inferred from the name.
pub fn media_type(name: &str, declared: &str) -> String {
    if declared.is_empty() {
        mime_guess::from_path(name).first_raw().unwrap_or_default().to_owned()
    } else {
        declared.to_owned()
    }
}

/// The sort key of a listing.
#[derive(Clone, Copy, Debug, Default, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// By name, bytewise.
    #[default]
    Name,
    /// By modification time.
    Modified,
    /// By size.
    Size,
}

/// A page of a folder.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Page {
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path of the folder. Defaults to `/`.
    path: Option<String>,
    /// Maximum number of entries, up to 1000.
    limit: Option<u32>,
    /// The `next` cursor of the previous page.
    after: Option<String>,
    /// The sort key. Very large folders can be sorted only by name.
    #[serde(default)]
    #[param(inline)]
    order: Order,
    /// Sort in descending order.
    #[serde(default)]
    descending: bool,
}

/// A page of a folder listing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct Listing {
    /// The journal position of this state. Later states have higher numbers.
    seq: u64,
    /// Total number of entries in the folder.
    count: u64,
    entries: Vec<Entry>,
    /// Cursor for the next page.
    #[schema(required = true)]
    next: Option<String>,
}

/// Lists a folder.
#[utoipa::path(get, path = "/entries", tag = "files", params(Page), responses((status = 200, body = Listing), Problem))]
pub async fn list(visitor: Visitor, QueryParams(page): QueryParams<Page>) -> Result<Json<Listing>> {
    let (space, path) = visitor.find(page.ns.as_deref(), page.path.as_deref()).await?;
    let order = match page.order {
        Order::Name => OrderBy::Name,
        Order::Modified => OrderBy::Modified,
        Order::Size => OrderBy::Size,
    };
    let after = page.after.as_deref().map(read_token).transpose()?;
    let limit = page.limit.unwrap_or(WEB_ENTRY_COUNT_DEFAULT).clamp(1, WEB_ENTRY_COUNT_MAX);
    let mut listing =
        space.namespace.list(DirRef::Path(path.clone()), (order, page.descending), after, limit).await?;
    if listing.entries.iter().any(|entry| entry.mount().is_some()) {
        // A folder keeps its id when it is shared: that of its root, not of its mount.
        let nested = visitor.drive_at(space.namespace.id()).nested_below(space.namespace.id(), &path).await?;
        let roots =
            BTreeMap::from_iter(nested.iter().filter_map(|mount| Some((mount.inode, mount.volume?.root))));
        listing
            .entries
            .iter_mut()
            .for_each(|entry| entry.inode = *roots.get(&entry.inode).unwrap_or(&entry.inode));
    }
    let entries = visitor.with_pictures(space.namespace.id(), listing.entries).await;
    Ok(Json(Listing {
        seq: listing.seq.0,
        count: listing.count,
        entries,
        next: listing.next.map(|token| format!("{}/{}", token.value, token.name)),
    }))
}

/// Parses a page cursor. `/` is a safe separator because names cannot contain it.
fn read_token(text: &str) -> Result<PageToken> {
    let bad = || Problem::invalid("'after' must be the 'next' value of the previous page");
    let (value, name) = text.split_once('/').ok_or_else(bad)?;
    Ok(PageToken { value: value.parse().map_err(|_| bad())?, name: Name::parse(name)? })
}

/// An access role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Can list and read everything.
    Viewer,
    /// Can add files but not see any.
    Uploader,
    /// A viewer who may also comment.
    Commenter,
    /// Can change everything.
    Editor,
    /// An editor who can also manage access.
    Manager,
    /// A manager who can also transfer or delete the namespace.
    Owner,
}

impl From<AccessRole> for Role {
    fn from(role: AccessRole) -> Self {
        match role {
            AccessRole::Viewer => Self::Viewer,
            AccessRole::Uploader => Self::Uploader,
            AccessRole::Commenter => Self::Commenter,
            AccessRole::Editor => Self::Editor,
            AccessRole::Manager => Self::Manager,
            AccessRole::Owner => Self::Owner,
        }
    }
}

impl From<Role> for AccessRole {
    fn from(role: Role) -> Self {
        match role {
            Role::Viewer => Self::Viewer,
            Role::Uploader => Self::Uploader,
            Role::Commenter => Self::Commenter,
            Role::Editor => Self::Editor,
            Role::Manager => Self::Manager,
            Role::Owner => Self::Owner,
        }
    }
}

/// Details of an entry.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Details {
    #[serde(flatten)]
    entry: Entry,
    /// For a folder, the number of direct children.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    entries: Option<u64>,
    /// For a folder, the number of files at any depth.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    files: Option<u64>,
    /// For a folder, the number of folders at any depth.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    dirs: Option<u64>,
    /// For a folder, the total size in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    bytes: Option<u64>,
    /// For a folder, what an upload can send as `ns` to reach it wherever it is by then.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    anchor: Option<String>,
    /// Your role there.
    role: Role,
}

/// Returns an entry's details.
#[utoipa::path(get, path = "/entry", tag = "files", params(Place), responses((status = 200, body = Details), Problem))]
pub async fn show(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(place): QueryParams<Place>,
) -> Result<Json<Details>> {
    let path = read_path(place.path.as_deref())?;
    let (space, inner) = visitor.find(place.ns.as_deref(), place.path.as_deref()).await?;
    let namespace = space.namespace.id();
    // The root of a shared folder or of another user's namespace.
    let mounted = (inner.is_root() && namespace != visitor.home).then(|| namespace.to_string());
    let found = visitor.describe_file(&space, inner.clone()).await?;
    let mut found = found.ok_or_else(|| Problem::missing(&path))?;
    let mut anchor = None;
    if let Some(own) = found.contents {
        let drive = visitor.drive(place.ns.as_deref())?;
        // Without one, an upload asks for it and is told why.
        anchor = Anchor::of(&visitor, namespace, found.entry.inode).await.ok();
        found.contents = Some(drive.totals(namespace, &inner, own).await?);
        if inner.is_root() && !path.is_root() {
            let mount = drive.entry(&path).await?.stored().clone();
            (found.entry.name, found.entry.changed, found.entry.attributes) =
                (mount.name, mount.changed, mount.attributes);
        } else if inner.is_root() && (mounted.is_some() || visitor.link_target.is_some()) {
            found.entry.name = name_of(&app, namespace, found.entry.inode).await.unwrap_or_default();
        }
    }
    let role = visitor.role_in(namespace).await?;
    let of = |read: fn(&proto::namespace::Contents) -> u64| found.contents.as_ref().map(read);
    Ok(Json(Details {
        entries: of(|contents| contents.entries),
        files: of(|contents| contents.totals.files),
        dirs: of(|contents| contents.totals.dirs),
        bytes: of(|contents| contents.totals.bytes),
        anchor: anchor.map(|anchor| anchor.to_string()),
        role,
        entry: Entry { shared: mounted.is_some(), ns: mounted, ..found.entry.into() },
    }))
}

impl Person {
    /// Converts listed entries and adds their placeholders. Placeholders are optional, so they are left out
    /// if search is off, failing or slow.
    pub async fn with_pictures(
        &self,
        namespace: NamespaceId,
        rows: Vec<proto::namespace::Entry>,
    ) -> Vec<Entry> {
        let mut entries: Vec<Entry> = rows.iter().cloned().map(Entry::from).collect();
        let (pictures, files): (Vec<_>, Vec<_>) =
            entries.iter_mut().zip(&rows).filter(|(entry, _)| entry.may_have_thumbnail()).unzip();
        let fetch = self.cluster.fetch_placeholders(namespace, &files);
        if let Ok(Ok(placeholders)) = env::time::timeout(WEB_PLACEHOLDER_TIMEOUT, fetch).await {
            for (entry, placeholder) in pictures.into_iter().zip(placeholders) {
                entry.picture = placeholder.map(PictureInfo::from);
            }
        }
        entries
    }

    /// The user's most permissive role.
    async fn role_in(&self, namespace: NamespaceId) -> Result<Role> {
        if let Some(link_target) = self.link_target {
            return Ok(link_target.role.into());
        }
        if namespace == self.home {
            return Ok(Role::Owner);
        }
        let reasons = self.cluster.explain_access(namespace, &Principal::User(self.login.clone())).await?;
        let best = reasons.into_iter().map(|reason| reason.grant.role).max();
        Ok(best.map_or(Role::Viewer, Role::from))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_continues_where_the_last_one_ended() {
        let token = read_token("-5/a b").unwrap();
        assert_eq!((token.value, token.name.as_str()), (-5, "a b"));
        for bad in ["", "5", "x/a", "5/", "5/a/b"] {
            assert!(read_token(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn the_file_type_is_declared_or_derived_from_the_name() {
        assert_eq!(media_type("a.JPG", ""), "image/jpeg");
        assert_eq!(media_type("a.jpg", "text/plain"), "text/plain");
        assert_eq!(media_type("README", ""), "");
    }
}
