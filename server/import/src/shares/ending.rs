//! Ends what the source has ended. It goes by the notes, so it reaches a folder wherever that is and whoever has it now.

use std::collections::BTreeMap;

use proto::import::{ImportKey, ImportNote, ImportStamp, ImportStep, NoteSelection};
use proto::links::LinkScope;
use proto::shares::{AccessGrant, AccessRole};
use types::{DeviceId, ErrorKind, NamespaceId, Result, printable};

use super::wanted::{self, Share, Shares, grant_key, member_stamp};
use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::noted;
use crate::limits::LOOKUP_COUNT_MAX;
use crate::pass::Pass;
use crate::people::People;
use crate::report::Count;

/// A failure stops the pass, or new content would reach somebody who has lost the right to it.
pub async fn revoke(pass: &Pass, home: &Home, people: &People) -> Result<()> {
    let (wanted, verifies) = (wanted::shares(pass, home, people).0, pass.verifies());
    revoke_links(pass, home, people, &wanted).await?;
    let (notes, mut due) = (home.notes(NoteKind::Grant, |_| true).await?, BTreeMap::<_, Vec<_>>::new());
    for (key, note) in &notes {
        if verifies || wanted.get(key).is_none_or(|share| share.stamp() != note.state) {
            due.entry(NamespaceId(note.id)).or_default().push((*key, *note));
        }
    }
    if due.is_empty() && !verifies {
        return Ok(());
    }
    let folders = shared_folders(home).await?;
    for (shared, (folder, name)) in folders.iter().filter(|_| verifies) {
        for AccessGrant { who, .. } in grants_of(pass, *shared).await? {
            if !notes.contains_key(&grant_key(pass, *folder, &who)) {
                pass.differs(&format!("{name}, {who}"), "this grant was made here");
            }
        }
    }
    for (shared, notes) in due {
        let mut members = BTreeMap::new();
        for grant in grants_of(pass, shared).await? {
            members.extend(
                AccessRole::ALL.map(|role| (member_stamp(&grant.who, role).0, (grant.clone(), role))),
            );
        }
        let name = folders.get(&shared).map(|(_, name)| name.as_str());
        for (key, note) in notes {
            let ending = Ending { pass, home, shared, key, note };
            match (members.remove(&note.place.0), wanted.get(&key)) {
                (Some(member), share) => ending.follow(name, member, share).await?,
                (None, Some(share)) => pass.differs(&share.subject, "it was ended or given here"),
                (None, None) => forget(pass, home, key, note).await?,
            }
        }
    }
    Ok(())
}

/// An imported grant that the source may have changed.
struct Ending<'a> {
    pass: &'a Pass,
    home: &'a Home,
    shared: NamespaceId,
    key: ImportKey,
    note: ImportNote,
}

impl Ending<'_> {
    /// `name` is that of the folder, if its owner still has it, and `given` the role that the import gave.
    async fn follow(
        &self,
        name: Option<&str>,
        (grant, given): (AccessGrant, AccessRole),
        wanted: Option<&Share>,
    ) -> Result<()> {
        let Self { pass, home, shared, key, note } = *self;
        let elsewhere = format!("{}: the folder id:{shared}", printable(&home.listed.login));
        let subject = &format!("{}, {}", name.unwrap_or(&elsewhere), grant.who);
        let has_expired = grant.until.is_some_and(|until| until <= pass.now());
        let step = match wanted {
            Some(share) if share.stamp() == note.state => {
                if grant.role != given {
                    pass.differs(subject, "its role was changed here");
                }
                return Ok(());
            }
            Some(_) if grant.role != given => {
                pass.keep(subject, "its role was changed both here and in the source, and stays");
                return Ok(());
            }
            None if has_expired && pass.verifies() => return Ok(()),
            // They see the folder already. For anybody else, the new role comes with the new grants.
            Some(share) if given != AccessRole::Uploader && name.is_some() && !has_expired => {
                pass.count(Count::Shared, subject, "the source has changed this grant");
                let change = noted(key, Some(note), Some(share.grant_note(shared, &grant.who)));
                ImportStep::Grant(shared, grant.who, Some((share.role, share.expires)), change)
            }
            _ => {
                pass.count(Count::Revoked, subject, "the source has ended or changed this grant");
                if name.is_none() && pass.applies() {
                    pass.keep(subject, "this grant ends, but the folder was deleted or given away: check any copy that a move has made");
                }
                ImportStep::Grant(shared, grant.who, None, noted(key, Some(note), None))
            }
        };
        if pass.applies() { home.take(step).await.map_err(|e| e.context(subject)) } else { Ok(()) }
    }
}

async fn grants_of(pass: &Pass, shared: NamespaceId) -> Result<Vec<AccessGrant>> {
    match pass.cluster.list_access(shared).await {
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        found => Ok(found?.grants),
    }
}

/// The imported folders that are shared and still their owner's, each with its key and its name in a report.
async fn shared_folders(home: &Home) -> Result<BTreeMap<NamespaceId, (ImportKey, String)>> {
    let (keys, mut all) =
        (Vec::from_iter(home.notes(NoteKind::Folder, |_| true).await?.into_keys()), BTreeMap::new());
    for keys in keys.chunks(LOOKUP_COUNT_MAX) {
        for (key, item) in home.list(NoteSelection::Entries(keys.to_vec())).await? {
            all.extend(item.here.and_then(|here| Some((here.shared?, (key, home.subject_of(&here))))));
        }
    }
    Ok(all)
}

/// A changed link comes back in its new form with the new grants.
async fn revoke_links(pass: &Pass, home: &Home, people: &People, wanted: &Shares) -> Result<()> {
    let notes = home.notes(NoteKind::Link, |_| true).await?;
    let Some((login, _)) = home.account().filter(|_| !notes.is_empty()) else { return Ok(()) };
    let links =
        BTreeMap::from_iter(pass.cluster.list_links(login).await?.into_iter().map(|link| (link.id, link)));
    for (key, note) in notes {
        match (links.get(&DeviceId(note.id)), wanted.get(&key)) {
            (None, Some(share)) => pass.differs(&share.subject, "it was ended or changed here"),
            (None, None) => {
                revoke_successors(pass, home, people, note).await?;
                forget(pass, home, key, note).await?;
            }
            (Some(_), Some(share)) if note.state == share.stamp() => {}
            (Some(link), None) if pass.verifies() && link.expires.is_some_and(|it| it <= pass.now()) => {}
            (Some(link), _) => {
                if pass.applies() {
                    pass.cluster.remove_device(login, Some(DeviceId(note.id))).await?;
                    home.take(ImportStep::Note(noted(key, Some(note), None))).await?;
                }
                let subject = format!("{login}: the link to {}", printable(&link.name));
                pass.count(Count::Revoked, &subject, "the source has ended or changed it");
            }
        }
    }
    Ok(())
}

/// Another role for a shared file replaces its link. Like a folder's grant, that ends with the source's.
async fn revoke_successors(pass: &Pass, home: &Home, people: &People, note: ImportNote) -> Result<()> {
    let known = people.accounts.values().flatten().chain(people.deleted.values()).chain(&people.gone);
    let mut logins = known.map(|it| &it.info.login).filter(|_| note.history != ImportStamp::of(&None::<()>));
    let Some(recipient) = logins.find(|it| ImportStamp::of(&Some(it)) == note.history) else { return Ok(()) };
    let links = pass.cluster.find_links(LinkScope::Recipient(recipient.clone())).await?;
    for link in links.iter().filter(|link| ImportStamp::of(&link.info.inode) == note.place) {
        if pass.applies() {
            pass.cluster.remove_device(&link.by, Some(link.info.id)).await?;
        }
        let subject =
            format!("{}: {}, {recipient}", printable(&home.listed.login), printable(&link.info.name));
        pass.count(Count::Revoked, &subject, "the source has ended this grant");
    }
    Ok(())
}

/// For a share that has ended on both sides. A line that could not be read may be its own, and the note keeps it ended.
async fn forget(pass: &Pass, home: &Home, key: ImportKey, note: ImportNote) -> Result<()> {
    match pass.applies() && !pass.has_gaps {
        true => home.take(ImportStep::Note(noted(key, Some(note), None))).await,
        false => Ok(()),
    }
}
