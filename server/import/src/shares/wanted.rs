//! What an account's grants and links are here. What has no equivalent is left out, never widened.

use std::collections::BTreeMap;

use proto::import::{ImportKey, ImportNote, ImportStamp};
use proto::shares::AccessRole;
use serde::Serialize;
use types::{Error, Login, Millis, NamespaceId, Principal, Result, printable};

use crate::home::Home;
use crate::keys::NoteKind;
use crate::pass::Pass;
use crate::people::People;
use crate::record::{Id, Link, SourceGrant, Time};
use crate::survey::Listed;

pub type Shares = BTreeMap<ImportKey, Share>;

#[derive(Debug)]
pub struct Share {
    pub subject: String,
    pub target: ImportKey,
    pub is_file: bool,
    pub audience: Audience,
    pub role: AccessRole,
    pub expires: Option<Millis>,
}

/// Whom a share is for. In a preview, `None` is somebody who has yet to be made.
#[derive(Clone, Debug, Serialize)]
pub enum Audience {
    /// Somebody who gets a role in a folder.
    Members(Option<Principal>),
    /// The one person who can open a link to a file.
    Recipient(Option<Login>),
    Anybody {
        password_hash: Option<String>,
        download_limit: Option<u32>,
    },
}

impl Share {
    pub fn stamp(&self) -> ImportStamp {
        ImportStamp::of(&(self.target, &self.audience, self.role, self.expires))
    }

    pub fn grant_note(&self, folder: NamespaceId, who: &Principal) -> ImportNote {
        ImportNote {
            id: folder.0,
            place: member_stamp(who, self.role),
            state: self.stamp(),
            ..ImportNote::default()
        }
    }
}

/// Tells which member of a folder a note is about, and the role that they were given.
pub fn member_stamp(who: &Principal, role: AccessRole) -> ImportStamp {
    ImportStamp::of(&(who.to_string(), role))
}

pub fn grant_key(pass: &Pass, folder: ImportKey, who: &Principal) -> ImportKey {
    pass.key(NoteKind::Grant, &(folder, who.to_string()))
}

/// Those that have not expired, and why the others are left out.
pub fn shares(pass: &Pass, home: &Home, people: &People) -> (Shares, Vec<Listed<Error>>) {
    let is_void = |it: &SourceGrant| it.group.as_ref().is_some_and(|id| people.deleted_groups.contains(id));
    let grants = home.own.grants.iter().filter(|(_, it)| !is_void(it));
    let grants = grants.map(|(subject, it)| (subject, of_grant(pass, home, people, it)));
    let links = home.own.links.iter().map(|(subject, it)| (subject, of_link(pass, home, it)));
    let (mut all, mut problems) = (Shares::new(), Vec::new());
    for (subject, found) in grants.chain(links) {
        match found {
            Ok((_, share)) if share.expires.is_some_and(|expires| expires <= pass.now()) => {}
            Ok((key, _)) if all.contains_key(&key) => {
                problems.push((
                    subject.clone(),
                    Error::exists(format!("{} says this already", all[&key].subject)),
                ));
            }
            Ok((key, share)) => _ = all.insert(key, Share { subject: subject.clone(), ..share }),
            Err(e) => problems.push((subject.clone(), e)),
        }
    }
    (all, problems)
}

fn of_grant(pass: &Pass, home: &Home, people: &People, grant: &SourceGrant) -> Result<(ImportKey, Share)> {
    let (target, is_file) = target_of(pass, home, (&grant.folder, &grant.file))?;
    let unknown = |kind: &str, id: &Id| Error::not_found(format!("the {kind} {id} was not imported"));
    let who = match (&grant.account, &grant.group) {
        (Some(id), None) if *id == grant.owner => return Err(Error::invalid("an owner needs no grant")),
        (Some(id), None) => {
            let found = people.accounts.get(id).ok_or_else(|| unknown("account", id))?;
            found.as_ref().map(|it| Principal::User(it.info.login.clone()))
        }
        (None, Some(_)) if is_file => return Err(Error::invalid("only a folder can be shared with a group")),
        (None, Some(id)) => {
            people.groups.get(id).ok_or_else(|| unknown("group", id))?.clone().map(Principal::Group)
        }
        _ => return Err(Error::invalid("a grant is for either an account or a group")),
    };
    let by_ids = |kind| pass.key(kind, &(target, &grant.account, &grant.group));
    let (key, audience, roles) = match who {
        who if is_file => {
            let login = who.and_then(|who| if let Principal::User(login) = who { Some(login) } else { None });
            (by_ids(NoteKind::Link), Audience::Recipient(login), "viewer commenter editor")
        }
        who => {
            let key =
                who.as_ref().map_or_else(|| by_ids(NoteKind::Grant), |who| grant_key(pass, target, who));
            (key, Audience::Members(who), "viewer uploader commenter editor manager")
        }
    };
    Ok((key, share((target, is_file), audience, role_of(&grant.role, roles)?, grant.expires)))
}

fn of_link(pass: &Pass, home: &Home, link: &Link) -> Result<(ImportKey, Share)> {
    let (target, is_file) = target_of(pass, home, (&link.folder, &link.file))?;
    let role = role_of(&link.role, if is_file { "viewer" } else { "viewer uploader editor" })?;
    let audience =
        Audience::Anybody { password_hash: link.password_hash.clone(), download_limit: link.download_limit };
    Ok((pass.key(NoteKind::Link, &link.id), share((target, is_file), audience, role, link.expires)))
}

fn share(
    (target, is_file): (ImportKey, bool),
    audience: Audience,
    role: AccessRole,
    expires: Option<Time>,
) -> Share {
    Share { subject: String::new(), target, is_file, audience, role, expires: expires.map(|time| time.0) }
}

fn target_of(pass: &Pass, home: &Home, ids: (&Option<Id>, &Option<Id>)) -> Result<(ImportKey, bool)> {
    let (kind, name, id) = match ids {
        (Some(id), None) => (NoteKind::Folder, "folder", id),
        (None, Some(id)) => (NoteKind::File, "file", id),
        _ => return Err(Error::invalid("name either a folder or a file")),
    };
    match home.own.count_of(pass.key(kind, id)) {
        1 => Ok((pass.key(kind, id), kind == NoteKind::File)),
        _ => Err(Error::not_found(format!("its owner does not have exactly one {name} {id} in the export"))),
    }
}

fn role_of(name: &str, allowed: &str) -> Result<AccessRole> {
    let is_it = |role: &AccessRole| role.name().eq_ignore_ascii_case(name) && allowed.contains(role.name());
    let unknown = || {
        Error::invalid(format!(
            "it cannot have the role {}, only {}",
            printable(name),
            allowed.replace(' ', ", ")
        ))
    };
    AccessRole::ALL.into_iter().find(is_it).ok_or_else(unknown)
}
