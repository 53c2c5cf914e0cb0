//! Resolves the namespace and path in a request.

use std::sync::Arc;

use client::Drive;
use proto::drive::Locate;
use proto::files::{FileAccess, FileRef, FindFile};
use proto::namespace::{Found, Freshness, View};
use serde::Deserialize;
use types::{InodeId, NamespaceId, Path};
use utoipa::IntoParams;

use crate::app::App;
use crate::problem::{Problem, Result};
use crate::request::person::{Person, Space};
use crate::request::visitor::Visitor;

/// Alias for the caller's home namespace.
pub const HOME: &str = "home";

/// A location in a namespace.
#[derive(Clone, Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Place {
    /// Namespace id. Defaults to `home`, the caller's own files.
    #[serde(default)]
    pub ns: Option<String>,
    /// Absolute path, such as `/photos/2024`. Defaults to `/`.
    #[serde(default)]
    pub path: Option<String>,
}

impl Person {
    /// Resolves a location, following shared folders into their namespaces.
    pub async fn find(&self, ns: Option<&str>, path: Option<&str>) -> Result<(Arc<Space>, Path)> {
        let path = read_path(path)?;
        let (namespace, path) = self.space(self.namespace(ns)?).namespace.follow(&path).await?;
        Ok((self.space(namespace.id()), path))
    }

    /// Describes the entry at a path. A file link always describes its own file.
    pub async fn describe_file(&self, space: &Space, path: Path) -> Result<Option<Found>> {
        Ok(match self.link_target.filter(|link_target| link_target.is_file) {
            Some(link_target) => space.namespace.find(&FileRef::Inode(link_target.inode)).await?,
            None => space.namespace.describe(&path).await?,
        })
    }

    /// The request for a file by the id in a URL.
    pub fn file(&self, id: &str) -> Result<FindFile> {
        let missing = |_| Problem::not_found("this file no longer exists: look for it in the trash");
        Ok(FindFile { inode: InodeId(id.parse().map_err(missing)?), hint: self.home })
    }

    /// Finds a file wherever it is now, and what this person may do with it.
    pub async fn find_file(&self, file: FindFile) -> types::Result<FileAccess> {
        self.cluster.ask(file.inode.slot(), &file).await
    }

    /// The namespace that a request names.
    pub fn namespace(&self, ns: Option<&str>) -> Result<NamespaceId> {
        match ns.filter(|_| self.link_target.is_none()) {
            None | Some(HOME) => Ok(self.home),
            Some(id) => {
                let id = id.parse().map_err(|_| Problem::invalid(format!("{id:?} is not a namespace id")))?;
                Ok(NamespaceId(id))
            }
        }
    }
}

impl Visitor {
    /// Like [`Visitor::resolve`], and the request's error will name the path as it was sent.
    pub async fn find(&self, ns: Option<&str>, path: Option<&str>) -> Result<(Arc<Space>, Path)> {
        let (space, inner) = self.resolve(ns, path).await?;
        self.followed.note(&inner, read_path(path)?);
        Ok((space, inner))
    }

    /// The drive whose top is the namespace that a request names.
    pub fn drive(&self, ns: Option<&str>) -> Result<Drive> {
        Ok(self.drive_at(self.namespace(ns)?))
    }

    /// The drive that begins at this namespace.
    pub fn drive_at(&self, top: NamespaceId) -> Drive {
        let person = self.person.clone();
        Drive::with_handles(top, self.blocks().clone(), move |id| person.space(id).namespace.clone())
    }
}

/// A request's path, which defaults to the top.
pub fn read_path(path: Option<&str>) -> Result<Path> {
    Ok(Path::parse(path.unwrap_or("/"))?)
}

/// An entry's name, or a shared folder's; `None` if it is in the trash. The node asks, since a guest may not, so the caller
/// must have been checked.
pub async fn name_of(app: &App, namespace: NamespaceId, inode: InodeId) -> Option<String> {
    let locate = |namespace: NamespaceId| async move {
        let view = View { namespace, freshness: Freshness::Linearizable };
        app.config.cluster.ask(namespace.slot(), &Locate { view, inode }).await.ok()
    };
    let found = locate(namespace).await?;
    // It has entered a shared folder, which may be in the trash as a whole.
    if found.namespace == namespace { Some(found.name) } else { Some(locate(found.namespace).await?.name) }
}

/// Like [`name_of`], for a shared folder as a whole.
pub async fn folder_name(app: &App, namespace: NamespaceId) -> Option<String> {
    let root =
        client::Namespace::of(app.config.cluster.clone(), namespace).fetch_namespace().await.ok()?.root;
    name_of(app, namespace, root).await
}
