//! Carries grants and links. One that was ended or changed here stays so, and one that the source ends always ends.

mod ending;
mod wanted;

use std::collections::{BTreeMap, BTreeSet};

use proto::import::{ImportKey, ImportNote, ImportStamp, ImportStep};
use proto::links::{CreateLink, LinkTarget, LinkTerms};
use types::{Error, Result};

pub use self::ending::revoke;
use self::wanted::{Audience, Share};
use crate::exposure::{Cleared, clear};
use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::noted;
use crate::pass::Pass;
use crate::people::People;
use crate::report::{Count, FindingKind};

/// Makes the grants and links that have no note.
pub async fn grant(pass: &Pass, home: &Home, people: &People) -> Result<()> {
    let (wanted, problems) = wanted::shares(pass, home, people);
    problems.iter().for_each(|(subject, e)| pass.note(FindingKind::Failed, subject, e.message()));
    let mut notes = home.notes(NoteKind::Grant, |_| true).await?;
    notes.append(&mut home.notes(NoteKind::Link, |_| true).await?);
    let mut by_target = BTreeMap::<_, Vec<_>>::new();
    for (key, share) in wanted.iter().filter(|(key, _)| !notes.contains_key(key)) {
        by_target.entry((share.target, share.is_file)).or_default().push((*key, share));
    }
    for (target, shares) in by_target {
        grant_target(pass, home, target, shares).await?;
    }
    Ok(())
}

async fn grant_target(
    pass: &Pass,
    home: &Home,
    (target, is_file): (ImportKey, bool),
    shares: Vec<(ImportKey, &Share)>,
) -> Result<()> {
    let (here, mut members, mut opened) = (home.locate(target).await?, BTreeSet::new(), None);
    if let Some(shared) = here.as_ref().and_then(|here| here.shared) {
        members.extend(pass.cluster.list_access(shared).await?.grants.into_iter().map(|grant| grant.who));
    }
    for (key, share) in shares {
        let subject = &share.subject;
        let is_link = !matches!(share.audience, Audience::Members(_));
        match &share.audience {
            // A disabled account can make no link, and none of its links would open.
            _ if is_link && home.listed.disabled == Some(true) => {
                let text = "its owner is disabled in the source, so it arrives only once \
                            they are enabled on both sides";
                pass.note(FindingKind::Adapted, subject, text);
            }
            _ if is_link && home.was_disabled() => {
                pass.keep(
                    subject,
                    "its owner is disabled here, so it arrives only after `cloudsync admin user enable`",
                );
            }
            Audience::Members(Some(who)) if members.contains(who) => {
                pass.keep(subject, "they were given a role here, which stays");
                // This note names no member, so it ends nothing. It keeps the grant from coming once that role is ended.
                if let Some(shared) = here.as_ref().and_then(|here| here.shared).filter(|_| pass.applies()) {
                    let note = ImportNote { id: shared.0, state: share.stamp(), ..ImportNote::default() };
                    home.take(ImportStep::Note(noted(key, None, Some(note)))).await?;
                }
            }
            _ if !pass.applies() => pass.count(Count::Shared, subject, "it is missing"),
            _ => {
                if opened.is_none() {
                    opened = Some(open(pass, home, target, is_file).await);
                }
                let made =
                    async { make(pass, home, (key, share), opened.clone().expect("it was just set")?).await };
                if pass.tolerate(subject, made.await)?.is_some() {
                    pass.report().add(Count::Shared, 1);
                }
            }
        }
    }
    Ok(())
}

/// Makes an item ready to be shared. A folder comes back with its own namespace.
async fn open(pass: &Pass, home: &Home, target: ImportKey, is_file: bool) -> Result<Cleared> {
    let mut cleared = clear(pass, home, target).await?;
    if !is_file {
        cleared.here.namespace = home.share(&cleared.here).await?;
    }
    Ok(cleared)
}

async fn make(
    pass: &Pass,
    home: &Home,
    (key, share): (ImportKey, &Share),
    Cleared { here, inode }: Cleared,
) -> Result<()> {
    let (recipient, password, download_limit) = match share.audience.clone() {
        Audience::Members(Some(who)) => {
            let change = noted(key, None, Some(share.grant_note(here.namespace, &who)));
            return home
                .take(ImportStep::Grant(here.namespace, who, Some((share.role, share.expires)), change))
                .await;
        }
        Audience::Recipient(Some(login)) => (Some(login), None, None),
        Audience::Anybody { password_hash, download_limit } => (None, password_hash, download_limit),
        Audience::Members(None) | Audience::Recipient(None) => {
            return Err(Error::internal("a share is for nobody"));
        }
    };
    let target = LinkTarget { namespace: here.namespace, inode, is_file: share.is_file, role: share.role };
    let (name, is_public) =
        (here.path.names().last().map(ToString::to_string).unwrap_or_default(), recipient.is_none());
    let valid_ms = share.expires.map(|expires| expires.since(pass.now()));
    let (place, history) = (ImportStamp::of(&inode), ImportStamp::of(&recipient));
    let terms = LinkTerms { recipient, ..LinkTerms::default() };
    let link = CreateLink { target, password, valid_ms, name, download_limit, terms };
    let note = ImportNote { state: share.stamp(), place, history, ..ImportNote::default() };
    home.take(ImportStep::Link(Box::new(link), noted(key, None, Some(note)))).await?;
    if is_public {
        pass.note(
            FindingKind::Adapted,
            &share.subject,
            "this link has a new address, which its owner finds under Links",
        );
    }
    Ok(())
}
