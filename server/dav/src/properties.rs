//! The properties of a resource, and their XML. Pure.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use api::extension::{Problem, Result, login_of, media_type, modified};
use http::StatusCode;
use proto::locks::FileLock;
use proto::saves::DAV_PROPERTY_PREFIX;
use types::{FileCategory, FileFormat, InodeId, Millis};

use crate::if_header::token_text;
use crate::limits::DAV_PROPERTY_COUNT_MAX;
use crate::request::file_etag;
use crate::resource::DavResource;
use crate::xml::{XmlElement, XmlName, escape};

/// Holds the ETag of some content, a space, and the checksum that its uploader has named.
pub const CHECKSUM_ATTRIBUTE: &str = "cloudsync.checksum";
/// The one property in Nextcloud's namespace that apps store. It pairs the halves of a Live Photo.
pub const LIVE_PHOTO: &str = "nc:metadata-files-live-photo";

/// The dates that all clients take.
pub const USUAL_MILLIS: Range<u64> = 1000..u32::MAX as u64 * 1000;

const UNKNOWN_TYPE: &str = "application/octet-stream";
const SUPPORTED_LOCKS: &str = "\
    <d:lockentry><d:lockscope><d:exclusive/></d:lockscope><d:locktype><d:write/></d:locktype></d:lockentry>\
    <d:lockentry><d:lockscope><d:shared/></d:lockscope><d:locktype><d:write/></d:locktype></d:lockentry>";

/// What the properties of a response's resources depend on, besides those.
#[derive(Debug, Default)]
pub struct DavContext {
    /// The caller's identity.
    pub author: String,
    pub now: Millis,
    pub is_nextcloud: bool,
    /// The number of restores that the cluster has been through.
    pub history: u64,
    pub favourites: BTreeSet<InodeId>,
    /// An owner, and the bytes that their folders can still take.
    pub room: Option<(String, i64)>,
}

/// A property's name, and its content as XML if a resource has it.
type LiveProperty = (&'static str, fn(&DavResource, &DavContext) -> Option<Cow<'static, str>>);

/// The number of [`LIVE`] properties that a request for all gets.
const USUAL_COUNT: usize = 8;

/// A property that cannot be had is left out, since Android fails on an empty one.
static LIVE: [LiveProperty; 24] = [
    ("d:resourcetype", |it, _| Some(if it.entry.is_folder() { "<d:collection/>" } else { "" }.into())),
    ("d:displayname", |it, _| text(escape(&it.entry.name))),
    ("d:getlastmodified", |it, _| text(front::date::format(last_modified(&it.entry)))),
    ("d:getcontentlength", |it, _| file(it).and_then(|file| text(file.size))),
    ("d:getcontenttype", |it, all| {
        text(escape(&file(it).map(if all.is_nextcloud { gallery_type } else { content_type })?))
    }),
    ("d:getetag", |it, _| {
        let tag = it.stamp.as_ref().map(|stamp| stamp.etag.clone());
        let tag = tag.or_else(|| Some(file_etag(&file(it)?.content_root))).filter(|tag| !tag.is_empty())?;
        text(format_args!("\"{tag}\""))
    }),
    // LibreOffice does not open a file if it is offered a lock and then refused.
    ("d:supportedlock", |it, _| {
        Some(if it.own_standing().rights.can_edit { SUPPORTED_LOCKS } else { "" }.into())
    }),
    ("d:lockdiscovery", |it, all| {
        Some(it.locks.iter().map(|(href, lock)| active_lock(href, lock, all.now)).collect())
    }),
    ("d:quota-used-bytes", |it, _| text(it.stamp.as_ref()?.bytes)),
    ("d:quota-available-bytes", |it, all| {
        let (owner, bytes) = all.room.as_ref()?;
        text(bytes).filter(|_| it.stamp.as_ref().is_some_and(|stamp| stamp.standing.owner == *owner))
    }),
    ("oc:id", |it, _| if it.removal.is_some() { text(it.inode()) } else { text(file_id(it.inode())) }),
    ("oc:fileid", |it, _| text(it.inode())),
    ("oc:size", |it, _| text(it.stamp.as_ref().map_or(it.entry.size, |stamp| stamp.bytes))),
    ("oc:permissions", |it, all| text(permissions(it, &all.author))),
    ("oc:checksums", |it, _| {
        let (etag, sum) =
            str::from_utf8(it.entry.attributes.xattrs.get(CHECKSUM_ATTRIBUTE)?).ok()?.split_once(' ')?;
        text(format_args!("<oc:checksum>{}</oc:checksum>", escape(sum)))
            .filter(|_| etag == file_etag(&it.entry.content_root))
    }),
    ("oc:favorite", |it, all| text(u8::from(all.favourites.contains(&it.inode())))),
    ("oc:owner-id", |it, _| owner(it)),
    ("oc:owner-display-name", |it, _| owner(it)),
    // When it changes, the desktop app uploads what the server lacks instead of deleting it.
    ("oc:data-fingerprint", |it, all| it.stamp.as_ref().and_then(|_| text(all.history))),
    ("nc:has-preview", |it, _| {
        let is_shown = |file: &&proto::namespace::Entry| file.size > 0 && it.removal.is_none();
        text(file(it).filter(is_shown).is_some_and(|file| FileFormat::of_file(&file.name).has_thumbnail()))
    }),
    ("nc:upload_time", |it, _| file(it).and_then(|file| text(file.changed.0 / 1000))),
    ("nc:trashbin-filename", |it, _| it.removal.as_ref().and_then(|_| text(escape(&it.entry.name)))),
    ("nc:trashbin-original-location", |it, _| text(escape(&it.removal.as_ref()?.0.to_string()[1..]))),
    ("nc:trashbin-deletion-time", |it, _| text(it.removal.as_ref()?.1.0 / 1000)),
];

fn text(value: impl ToString) -> Option<Cow<'static, str>> {
    Some(value.to_string().into())
}

fn file(resource: &DavResource) -> Option<&proto::namespace::Entry> {
    Some(&resource.entry).filter(|entry| !entry.is_folder())
}

fn owner(resource: &DavResource) -> Option<Cow<'static, str>> {
    text(escape(&login_of(&resource.own_standing().owner))).filter(|login| !login.is_empty())
}

/// Nextcloud's desktop app refuses a file that is dated 1970 or earlier or after 2105, and so gets the time of its commit.
pub fn last_modified(entry: &proto::namespace::Entry) -> Millis {
    u64::try_from(modified(entry))
        .ok()
        .filter(|millis| USUAL_MILLIS.contains(millis))
        .map_or(entry.changed, Millis)
}

/// A gallery drops the pictures and videos that a search does not find, so apps are told of no others.
pub fn gallery_type(file: &proto::namespace::Entry) -> String {
    let (known, category) = (content_type(file), FileCategory::of_file(&file.name));
    match known.split_once('/') {
        Some((kind @ ("image" | "video"), _)) if kind != category.name() => UNKNOWN_TYPE.to_owned(),
        _ => known,
    }
}

pub fn content_type(file: &proto::namespace::Entry) -> String {
    let known = Some(media_type(&file.name, &file.attributes.media_type)).filter(|known| !known.is_empty());
    known.unwrap_or_else(|| UNKNOWN_TYPE.to_owned())
}

/// An id in the form that Nextcloud's apps take apart.
pub fn file_id(inode: InodeId) -> String {
    format!("{:08}ocloudsync", inode.0)
}

/// Nextcloud's letters: read; received; share; delete, rename and move; write a file, or add to a folder.
fn permissions(resource: &DavResource, author: &str) -> String {
    let own = resource.own_standing();
    let letters = [
        (true, "G"),
        (own.owner != author, "S"),
        (own.rights.can_manage, "R"),
        (resource.standing.rights.can_edit, "DNV"),
        (own.rights.can_edit, if resource.entry.is_folder() { "CK" } else { "W" }),
    ];
    letters.into_iter().filter_map(|(applies, letters)| applies.then_some(letters)).collect()
}

/// Describes a lock that is on `href`. Programs show its owner, so that defaults to the holder.
pub fn active_lock(href: &str, lock: &FileLock, now: Millis) -> String {
    let FileLock { terms, holder, expires, .. } = lock;
    let scope = if terms.is_exclusive { "exclusive" } else { "shared" };
    let depth = if terms.is_deep { "infinity" } else { "0" };
    let owner = XmlElement::from_fragment(terms.owner.as_bytes()).filter(|owner| owner.name.is("d:owner"));
    let owner = owner
        .map_or_else(|| format!("<d:owner>{}</d:owner>", escape(&login_of(holder))), |it| it.to_fragment());
    let (seconds, token, href) = (expires.since(now).div_ceil(1000), token_text(terms.token), escape(href));
    format!(
        "<d:activelock><d:locktype><d:write/></d:locktype><d:lockscope><d:{scope}/></d:lockscope>\
         <d:depth>{depth}</d:depth>{owner}<d:timeout>Second-{seconds}</d:timeout>\
         <d:locktoken><d:href>{token}</d:href></d:locktoken><d:lockroot><d:href>{href}</d:href></d:lockroot>\
         </d:activelock>"
    )
}

/// The name of the extended attribute that holds a client's property.
pub fn stored_name(name: &XmlName) -> String {
    format!("{DAV_PROPERTY_PREFIX}{{{}}}{}", name.namespace, name.local)
}

/// The properties that a request asks for.
#[derive(Debug, Default)]
pub struct DavSelection {
    live: Vec<&'static LiveProperty>,
    /// The others that it names: each one's extended attribute, and its empty element.
    named: Vec<(String, String)>,
    /// It wants all that a resource has.
    is_open: bool,
    omits_values: bool,
}

impl DavSelection {
    /// Reads the `prop`, `allprop` or `propname` in an element. Without any, all are meant.
    pub fn of(parent: Option<&XmlElement>) -> Result<Self> {
        let child = |name| parent.and_then(|parent| parent.find(name));
        let (is_open, omits_values) = (child("d:prop").is_none(), child("d:propname").is_some());
        let live = LIVE[..if is_open { USUAL_COUNT } else { 0 }].iter().collect();
        let mut selection = Self { live, named: Vec::new(), is_open, omits_values };
        for property in child("d:prop").or(child("d:include")).into_iter().flat_map(XmlElement::children) {
            match LIVE.iter().find(|(name, _)| property.name.is(name)) {
                Some((name, _)) => selection.add(name),
                None if is_open => {}
                None => selection.named.push((stored_name(&property.name), property.name.to_empty())),
            }
        }
        if selection.named.len() > DAV_PROPERTY_COUNT_MAX {
            return Err(Problem::invalid(format!("ask for at most {DAV_PROPERTY_COUNT_MAX} properties")));
        }
        Ok(selection)
    }

    pub fn has(&self, name: &str) -> bool {
        self.live.iter().any(|(other, _)| *other == name)
    }

    pub fn add(&mut self, name: &str) {
        self.live.extend(LIVE.iter().find(|(other, _)| *other == name).filter(|_| !self.has(name)));
    }

    /// Appends a resource's `response`. What was found comes first, since iOS reads no further.
    pub fn write(&self, resource: &DavResource, context: &DavContext, out: &mut String) {
        let slash = if resource.entry.is_folder() { "/" } else { "" };
        out.extend(["<d:response><d:href>", &escape(&resource.href), slash, "</d:href><d:propstat><d:prop>"]);
        let mut missing = String::new();
        for (name, read) in &self.live {
            match read(resource, context) {
                Some(value) if self.omits_values || value.is_empty() => out.extend(["<", name, "/>"]),
                Some(value) => out.extend(["<", name, ">", &value, "</", name, ">"]),
                None if self.is_open => {}
                None => missing.extend(["<", name, "/>"]),
            }
        }
        let xattrs = &resource.entry.attributes.xattrs;
        let stored = |key: &String| {
            let property = XmlElement::from_fragment(xattrs.get(key)?)?;
            // Anybody can set an extended attribute, and must not forge one of ours with it.
            let is_genuine = stored_name(&property.name) == *key
                && (property.name.prefix().is_none() || property.name.is(LIVE_PHOTO));
            is_genuine
                .then(|| if self.omits_values { property.name.to_empty() } else { property.to_fragment() })
        };
        out.extend(
            xattrs
                .keys()
                .filter(|key| self.is_open && key.starts_with(DAV_PROPERTY_PREFIX))
                .filter_map(stored),
        );
        for (key, empty) in &self.named {
            match stored(key) {
                Some(property) => out.push_str(&property),
                None => missing.push_str(empty),
            }
        }
        out.push_str("</d:prop><d:status>HTTP/1.1 200 OK</d:status></d:propstat>");
        if !missing.is_empty() {
            out.push_str(&propstat(&missing, StatusCode::NOT_FOUND));
        }
        out.push_str("</d:response>");
    }
}

pub fn propstat(properties: &str, status: StatusCode) -> String {
    format!("<d:propstat><d:prop>{properties}</d:prop><d:status>HTTP/1.1 {status}</d:status></d:propstat>")
}
