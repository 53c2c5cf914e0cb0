//! The one gate for destruction (I-HOLD, I-WINDOW).
//!
//! Owns: what stands in the way of each kind of loss, and whether a purge only hides. Whatever makes data unreadable for
//! good takes a [`Clearance`] for that very namespace, file or account: a command that deletes a kept row without one is
//! refused. Scans and previews ask [`hindrance`], as [`clear`] does.
//! Knows nothing of: who asks, and the window's length, which only the proposer of a release needs.

mod permit;

use kv::{Order, Read};
use proto::command::{LEVEL_KEEP, LEVEL_NEWEST};
use proto::objects::{Lock, OBJECT_IS_LOCKED};
use types::{Error, ErrorCode, InodeId, Login, Millis, NamespaceId};

use super::alarm::is_alarmed;
use super::hidden_row::HiddenRow;
use super::legal_hold;
use super::rules::rules;
use super::tops::top_of;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::LOCK_SCAN_COUNT_MAX;
use crate::namespace::key::{inode_in, of_inode, of_namespace, owner_of, rows_of, split};
use crate::namespace::objects::key::{object_of, of_bucket};
use crate::namespace::objects::row::{BodyRow, BucketRow};
use crate::namespace::retention::RetentionRow;
use crate::namespace::retention::key::{PendingErase, of_pending_erase, of_retention};
use crate::namespace::row::{InodeRow, NamespaceRow};
use crate::namespace::table::{OnErasure, Table};
use crate::row::{decode, load, scan_page};
pub use permit::DeletePermit;

/// What would be lost.
#[derive(Clone, Copy, Debug)]
pub enum Loss<'a> {
    /// Old versions, trash entries or journal records.
    History(NamespaceId),
    /// A version of an object. It can come back if its bucket `has_history`, as all have from level 17 on.
    Object { bucket: NamespaceId, lock: Lock, bypass: bool, has_history: bool },
    /// An object's key or state before a rename or an append, in a bucket without versions or locks.
    Altered(NamespaceId),
    /// What a purge has hidden.
    Hidden(NamespaceId),
    /// A namespace, by its deletion or the purge that follows.
    Namespace(NamespaceId),
    /// A namespace, whatever its owner has set and whatever the window: by an erasure, or with its keys.
    Everything(NamespaceId),
    /// The words of a comment, given its file, that file's namespace, and its author.
    Comment(InodeId, Option<NamespaceId>, &'a str),
    /// An account of this partition.
    Account(&'a Login),
    /// What an erasure was cleared to destroy, and a restore has brought back.
    Repeated(&'a Loss<'a>),
    /// Rows whose content a migration has put into others.
    Converted(NamespaceId),
}

/// Whose rows a clearance is for.
#[derive(Debug)]
enum Subject {
    Namespace(NamespaceId),
    File(InodeId),
    Account(Login),
}

impl Subject {
    fn of(loss: Loss<'_>) -> Self {
        match loss {
            Loss::History(id)
            | Loss::Object { bucket: id, .. }
            | Loss::Altered(id)
            | Loss::Hidden(id)
            | Loss::Namespace(id)
            | Loss::Everything(id)
            | Loss::Converted(id) => Self::Namespace(id),
            Loss::Comment(file, ..) => Self::File(file),
            Loss::Account(login) => Self::Account(login.clone()),
            Loss::Repeated(loss) => Self::of(*loss),
        }
    }

    fn has_row(&self, state: &dyn Read, key: &[u8]) -> Result<bool, Halt> {
        let Some((_, table, rest)) = split(key) else { return Ok(false) };
        Ok(match (self, table.life().erasure) {
            (Self::Namespace(id), OnErasure::InSpace(_) | OnErasure::WithSpace) => owner_of(key) == Some(*id),
            (Self::Namespace(id), OnErasure::InFile(_) | OnErasure::WithFile) => {
                inode_in(key, &[table]).map_or(Ok(false), |inode| may_contain(state, *id, inode))?
            }
            (Self::Namespace(id), _) if table == Table::Hidden => {
                load::<HiddenRow>(state, key)?.is_some_and(|row| row.namespace == *id)
            }
            (Self::File(file), OnErasure::InFile(_) | OnErasure::WithFile) => {
                inode_in(key, &[table]) == Some(*file)
            }
            (Self::Account(login), OnErasure::WithLogin) => rest == login.as_str().as_bytes(),
            _ => false,
        })
    }
}

/// Whether an inode is in a namespace's slot, and below no other one's root. What is in a trash leads to no root; there,
/// the entry's own row is what names the namespace.
fn may_contain(state: &dyn Read, id: NamespaceId, inode: InodeId) -> Result<bool, Halt> {
    let top = top_of(state, inode)?;
    let is_root = load::<InodeRow>(state, &of_inode(top))?.is_some_and(|row| row.parent == top);
    let is_own = load::<NamespaceRow>(state, &of_namespace(id))?.is_some_and(|row| row.root == top);
    Ok(inode.slot() == id.slot() && (is_own || !is_root))
}

/// What stands in the way.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Hindrance {
    LegalHold,
    OwnersHold(NamespaceId),
    Alarm,
    /// Object Lock, on the version itself.
    Lock,
    /// Object Lock, on a version of this key in the bucket.
    LockWithin(String),
    /// The bucket has too many versions to look at in one command.
    Unchecked,
}

/// Proof that nothing stands in the way of one loss.
#[derive(Debug)]
pub struct Clearance {
    subject: Subject,
    hides: bool,
}

impl Clearance {
    /// Whether the window or an alarm demands that the data is only hidden.
    pub fn hides(&self) -> bool {
        self.hides
    }

    /// Makes the command fail unless a row belongs to what was cleared.
    pub fn check(&self, draft: &Draft<'_>, key: &[u8]) -> Result<(), Halt> {
        if !self.subject.has_row(draft, key)? {
            draft.note_breach(key);
        }
        Ok(())
    }

    /// Deletes a row of what was cleared.
    pub fn delete(&self, draft: &mut Draft<'_>, key: impl AsRef<[u8]>) -> Result<(), Halt> {
        self.check(draft, key.as_ref())?;
        draft.delete_kept(key.as_ref(), DeletePermit(()));
        Ok(())
    }
}

/// The clearance with which something was queued for erasure.
pub fn clear_queued(draft: &Draft<'_>, what: PendingErase) -> Result<Clearance, Halt> {
    let key = of_pending_erase(what);
    if draft.get(&key).map_err(Halt::new)?.is_none() {
        draft.note_breach(&key);
    }
    let subject = match what {
        PendingErase::Inode(inode) => Subject::File(inode),
        PendingErase::Namespace(id) => Subject::Namespace(id),
    };
    Ok(Clearance { subject, hides: false })
}

/// Deletes a row whose content the caller has just put into another, so that nothing is lost.
pub fn delete_moved(draft: &mut Draft<'_>, key: &[u8], successor: &[u8]) -> Result<(), Halt> {
    if key == successor || draft.get(successor).map_err(Halt::new)?.is_none() {
        draft.note_breach(key);
    }
    draft.delete_kept(key, DeletePermit(()));
    Ok(())
}

/// Allows a loss, or refuses it.
pub fn clear(draft: &Draft<'_>, loss: Loss<'_>) -> Result<Clearance, Failure> {
    let found = hindrance(draft, loss, draft.at.time)?;
    let is_new_rule = matches!(loss, Loss::Comment(..) | Loss::Account(_) | Loss::Altered(_))
        || matches!(found, Some(Hindrance::LockWithin(_) | Hindrance::Unchecked));
    if let Some(found) = found.filter(|_| !is_new_rule || draft.at.level >= LEVEL_KEEP) {
        return refuse(found.refusal());
    }
    let is_protected = |id| Ok::<_, Halt>(rules(draft)?.is_protected || is_alarmed(draft, id)?);
    let hides = match loss {
        Loss::History(id) | Loss::Object { bucket: id, has_history: true, .. } => is_protected(id)?,
        Loss::Altered(id) => draft.at.level >= LEVEL_NEWEST && is_protected(id)?,
        _ => false,
    };
    Ok(Clearance { subject: Subject::of(loss), hides })
}

/// The first thing that stands in the way at a time. The time matters only to Object Lock.
pub fn hindrance(state: &dyn Read, loss: Loss<'_>, now: Millis) -> Result<Option<Hindrance>, Halt> {
    let legal = |is_held: bool| is_held.then_some(Hindrance::LegalHold);
    let or_lock =
        |found: Option<Hindrance>, id| if found.is_some() { Ok(found) } else { lock_within(state, id, now) };
    Ok(match loss {
        Loss::Object { lock, bypass, .. } if is_locked(lock, now, bypass) => Some(Hindrance::Lock),
        Loss::History(id) | Loss::Object { bucket: id, .. } | Loss::Altered(id) => any_hold(state, id)?,
        Loss::Hidden(id) => any_hold(state, id)?.or(is_alarmed(state, id)?.then_some(Hindrance::Alarm)),
        Loss::Namespace(id) => or_lock(any_hold(state, id)?, id)?,
        Loss::Everything(id) => or_lock(legal(legal_hold::applies(state, id)?), id)?,
        Loss::Comment(_, id, author) => {
            let is_file_held = id.map_or(Ok(false), |id| legal_hold::applies(state, id))?;
            legal(is_file_held || legal_hold::held_person(state, author)?.is_some())
        }
        Loss::Account(login) => legal(legal_hold::is_on_account(state, login)?),
        Loss::Repeated(_) | Loss::Converted(_) => None,
    })
}

/// Refuses a move between one owner's namespaces by which old versions would escape a hold.
pub fn check_move(state: &dyn Read, source: NamespaceId, target: NamespaceId) -> Result<(), Failure> {
    let Some(found) = any_hold(state, source)? else { return Ok(()) };
    let has_names = crate::level::level(state)? >= LEVEL_KEEP;
    let escapes = any_hold(state, target)?.is_none()
        || (has_names && !legal_hold::lacking(state, source, target)?.is_empty());
    match found {
        _ if !escapes => Ok(()),
        Hindrance::LegalHold if has_names => refuse(
            Error::denied("it cannot leave a folder that is under a legal hold: copy it instead")
                .because(types::reason::leaves_legal_hold()),
        ),
        _ => refuse(found.refusal()),
    }
}

impl Hindrance {
    /// It names no legal hold, since the person whom it is about may read it.
    pub fn refusal(&self) -> Error {
        let locked = |message: String| Error::conflict(message).with_code(ErrorCode::ObjectIsLocked);
        match self {
            Self::LegalHold => Error::denied(
                "it is under a legal hold: nothing of it can be deleted or replaced for good until an administrator lifts that",
            ).because(types::reason::legal_hold()),
            Self::OwnersHold(id) => Error::denied(format!(
                "namespace {id} is on hold: nothing in it can be purged until `cloudsync policy set --release`"
            )).because(types::reason::on_hold()),
            Self::Alarm => {
                Error::denied("an alarm keeps its history: rewind the files, or dismiss the alarm").because(types::reason::kept_by_alarm())
            }
            Self::Lock => locked(OBJECT_IS_LOCKED.to_owned()),
            Self::LockWithin(key) => locked(format!(
                "Object Lock protects a version of {key:?}: the bucket stays until no version in it is locked"
            )),
            Self::Unchecked => locked(format!(
                "the bucket has Object Lock and over {LOCK_SCAN_COUNT_MAX} versions: delete them with an S3 client first"
            )),
        }
    }
}

fn any_hold(state: &dyn Read, id: NamespaceId) -> Result<Option<Hindrance>, Halt> {
    if legal_hold::applies(state, id)? {
        return Ok(Some(Hindrance::LegalHold));
    }
    let own = load::<RetentionRow>(state, &of_retention(id))?;
    Ok(own.filter(|row| row.is_held).map(|_| Hindrance::OwnersHold(id)))
}

fn is_locked(lock: Lock, now: Millis, bypass: bool) -> bool {
    lock.is_held || (lock.until > now && !(lock.is_soft && bypass))
}

fn lock_within(state: &dyn Read, id: NamespaceId, now: Millis) -> Result<Option<Hindrance>, Halt> {
    if load::<BucketRow>(state, &of_bucket(id))?.is_none_or(|bucket| !bucket.is_lockable) {
        return Ok(None);
    }
    let ((start, end), mut found) = (rows_of(id, Table::Body), None::<Hindrance>);
    let more = scan_page(state, (&start, &end, Order::Forward), LOCK_SCAN_COUNT_MAX, |key, value| {
        if found.is_none() && is_locked(decode::<BodyRow>(value)?.lock, now, false) {
            found = Some(Hindrance::LockWithin(object_of(key).map_or("", |(name, _)| name).to_owned()));
        }
        Ok(())
    })?;
    Ok(found.or(more.then_some(Hindrance::Unchecked)))
}
