//! `PROPPATCH`: clients' own properties, modification times and favourites.

use std::collections::BTreeMap;

use api::extension::{Problem, Result};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::StatusCode;
use proto::namespace::Op;
use types::Nanos;

use crate::content::read_seconds;
use crate::limits::DAV_STORED_NAME_SIZE_MAX;
use crate::properties::LIVE_PHOTO;
use crate::properties::{propstat, stored_name};
use crate::request::{DavRequest, DavTarget};
use crate::xml::{self, XmlElement, escape};

/// The namespace of the times and flags that Windows sets on every file.
const WINDOWS: &str = "urn:schemas-microsoft-com:";

/// The sum of a request's instructions.
#[derive(Debug, Default)]
struct PropertyPatch {
    modified: Option<Nanos>,
    xattrs: BTreeMap<String, Option<Bytes>>,
    is_favourite: Option<bool>,
}

impl PropertyPatch {
    /// Adds the setting or removal of a property, and returns its status.
    fn add(&mut self, property: &XmlElement, is_set: bool) -> StatusCode {
        let (name, text) = (&property.name, property.text());
        let is_windows = name.namespace == WINDOWS && name.local.starts_with("Win32");
        let is_time = name.is("d:getlastmodified") || name.is("d:lastmodified");
        if is_set && (is_time || (is_windows && name.local == "Win32LastModifiedTime")) {
            let time = front::date::parse(text).map(Nanos::from).or_else(|| read_seconds(text));
            self.modified = time.or(self.modified);
            return time.map_or(StatusCode::CONFLICT, |_| StatusCode::OK);
        }
        if name.is("oc:favorite") {
            self.is_favourite = Some(is_set && ["1", "true"].contains(&text));
        } else if name.prefix().is_some() && !name.is(LIVE_PHOTO) {
            return StatusCode::FORBIDDEN;
        } else if stored_name(name).len() > DAV_STORED_NAME_SIZE_MAX {
            return StatusCode::INSUFFICIENT_STORAGE;
        } else if !is_windows {
            self.xattrs.insert(stored_name(name), is_set.then(|| property.to_fragment().into()));
        }
        StatusCode::OK
    }
}

/// Applies all instructions or none.
pub async fn patch(request: &DavRequest, target: DavTarget, body: Body) -> Result<Response> {
    let update = XmlElement::read(body, "d:propertyupdate").await?;
    let update = update.ok_or_else(|| Problem::invalid("the request names no properties"))?;
    let mut attributes = target.existing()?.stored().attributes.clone();
    let (expect, mut patch, mut statuses) =
        (request.check(&target).await?, PropertyPatch::default(), Vec::new());
    for instruction in update.children().filter(|child| child.name.is("d:set") || child.name.is("d:remove")) {
        for property in instruction.find("d:prop").into_iter().flat_map(XmlElement::children) {
            statuses.push((&property.name, patch.add(property, instruction.name.is("d:set"))));
        }
    }
    let PropertyPatch { modified, xattrs, is_favourite } = patch;
    attributes.xattrs.retain(|name, _| !xattrs.contains_key(name));
    attributes.xattrs.extend(xattrs.iter().filter_map(|(name, value)| Some((name.clone(), value.clone()?))));
    if attributes.check().is_err() {
        let stored = statuses.iter_mut().filter(|(name, _)| xattrs.contains_key(&stored_name(name)));
        stored.for_each(|(_, status)| *status = StatusCode::INSUFFICIENT_STORAGE);
    }
    let is_refused = statuses.iter().any(|(_, status)| !status.is_success());
    if !is_refused && (modified.is_some() || !xattrs.is_empty()) {
        request
            .drive
            .apply(Op::PatchAttributes { path: target.path.clone(), expect, modified, xattrs })
            .await?;
    }
    if let Some(is_favourite) = is_favourite.filter(|_| !is_refused) {
        let (volume, inner) = request.drive.resolve(&target.path).await?;
        let inode = volume.stat(&inner).await?.map_or(target.existing()?.stored().inode, |entry| entry.inode);
        api::extension::set_favourite(&request.visitor, inode, is_favourite).await?;
    }
    let results = statuses.iter().map(|(name, status)| {
        let status = if is_refused && status.is_success() { StatusCode::FAILED_DEPENDENCY } else { *status };
        propstat(&name.to_empty(), status)
    });
    let (href, slash) = (escape(&target.href), if target.is_folder() { "/" } else { "" });
    let response =
        format!("<d:response><d:href>{href}{slash}</d:href>{}</d:response>", String::from_iter(results));
    Ok((StatusCode::MULTI_STATUS, xml::document("d:multistatus", &response)).into_response())
}
