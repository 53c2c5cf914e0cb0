//! Lets a command change a slot only in the partition that serves it (I-SLOT).

use bytes::Bytes;
use proto::accounts::login_slot;
use proto::catalog::name_slot;
use proto::command::{LEVEL_REGIONS, NamespaceCommand};
use proto::groups::group_slot;
use proto::people::PeopleChange;
use proto::provider::ProviderChange;
use proto::quotas::QuotaLeaseStep;
use proto::retention::RetentionCommand;
use types::Slot;

use super::moves::TreeRows;
use crate::draft::Draft;
use crate::failure::Halt;
use crate::moving::admit_to;

/// Runs `apply` if the command's slot is served. A refusal is not cached, so the request can be retried anywhere.
pub fn admit(
    draft: &mut Draft<'_>,
    command: NamespaceCommand,
    apply: impl FnOnce(&mut Draft<'_>, NamespaceCommand) -> Result<Bytes, Halt>,
) -> Result<Bytes, Halt> {
    match slot_of(&command).filter(|_| draft.at.level >= LEVEL_REGIONS) {
        Some(slot) => admit_to::<TreeRows>(draft, [slot], |draft| apply(draft, command)),
        None => apply(draft, command),
    }
}

/// The one slot that a command changes; `None` for a command to the partition itself, or one that admits its parts.
fn slot_of(command: &NamespaceCommand) -> Option<Slot> {
    use NamespaceCommand as C;
    use RetentionCommand as R;
    Some(match command {
        C::Write { write, .. } | C::Deposit { write, .. } => write.namespace.slot(),
        C::WriteTogether { writes, .. } => writes.first()?.namespace.slot(),
        C::Create { name, .. } | C::CreateBucket { name, .. } => name_slot(name),
        C::SetOwner { namespace, .. }
        | C::Delete { namespace, .. }
        | C::ChangeBucket { namespace, .. }
        | C::Replication(namespace, _)
        | C::Forward(namespace, _)
        | C::KeepOut(namespace, _)
        | C::Import(namespace, ..)
        | C::NoteImport(namespace, _)
        | C::GiveFolder(namespace, ..)
        | C::Retention(R::Set { namespace, .. } | R::Purge { namespace, .. })
        | C::Retention(R::PurgeDeleted(namespace) | R::CutJournal { namespace, .. }) => namespace.slot(),
        C::Retention(R::Erase { slot, .. } | R::Release { slot, .. }) => *slot,
        C::Retention(R::Undelete(namespace)) | C::Rewind(namespace, _) => namespace.slot(),
        C::EndLocks(locks) => locks.first()?.0.slot(),
        C::DeliverAudit(..) => Slot::default(),
        C::OnDevice(_, command) | C::Audited(_, command) | C::AsAccessor(_, command) => {
            return slot_of(command);
        }
        C::People(command) => return slot_of_people(&command.change),
        C::SaveDocument(save) => save.inode.slot(),
        C::Comment(command) => command.file.inode.slot(),
        C::Mentions(request) => login_slot(&request.login),
        C::Fence(_)
        | C::Transfer(_)
        | C::Split(_)
        | C::Append(_)
        | C::Protect(_)
        | C::HoldPeople(_)
        | C::TrimAudit(_) => {
            return None;
        }
    })
}

fn slot_of_people(change: &PeopleChange) -> Option<Slot> {
    use PeopleChange as C;
    use ProviderChange as P;
    use QuotaLeaseStep as Q;
    Some(match change {
        C::CreateAccount(new) | C::InviteAccount { account: new, .. } => login_slot(&new.login),
        C::EditAccount { login, .. }
        | C::AddDevice { login, .. }
        | C::AddApp(login, _)
        | C::AddToken { login, .. }
        | C::RemoveDevice { login, .. }
        | C::EndDevice { login, .. }
        | C::ExpireDevice { login, .. }
        | C::AddLink { login, .. }
        | C::AddLinkWith { login, .. }
        | C::IndexAccount { login, .. }
        | C::Allot { login, step: Q::Give { .. } | Q::Settle(_), .. }
        | C::Provider(P::Confirm { login, .. } | P::Suspend { login, .. })
        | C::Provider(P::Expect { login, .. } | P::Link { login, .. } | P::Create { login, .. }) => {
            login_slot(login)
        }
        C::Allot { slot, step: Q::Take(_) | Q::Return { .. }, .. } => *slot,
        C::ChangePush(request) => login_slot(&request.subscriber.login),
        C::NoteHandouts(request) => login_slot(&request.login),
        C::ChangeKnown(app, _) => login_slot(&app.login),
        C::ChangeMarks(request) => login_slot(&request.login),
        C::UseDevice(device) | C::ResumeLink(device) | C::EditLink { link: device, .. } => device.slot(),
        C::Sharing(change) => change.slot(),
        C::Organise(change) => change.slot(),
        C::UseLink(used) => used.link.slot(),
        C::Provider(P::Remember { subject, .. }) => subject.slot(),
        C::ChangeGroup { tenant, .. } | C::Provider(P::Follow { tenant, .. }) => group_slot(*tenant),
        C::ChangeAccess { namespace, .. }
        | C::SetQuota { namespace, .. }
        | C::ChangeHooks { namespace, .. } => namespace.slot(),
        C::CloseFolder(request) => request.namespace.slot(),
        C::SetLegalHold(request) => request.namespace.slot(),
        C::ChangeHold(request) => request.namespace.slot(),
        C::ChangeAlarm { slot, .. } => *slot,
        C::Erase(login, step) => crate::namespace::people::erasure::slot_of(login, step),
        C::Note { .. } | C::NoteReads(..) => return None,
    })
}
