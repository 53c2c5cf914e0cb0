//! Applies commands to a tree partition.

use bytes::Bytes;
use kv::Read;
use proto::audit::Remember;
use proto::command::{LEVEL_NEWEST, NamespaceCommand};
use proto::documents::Checkpoint;
use proto::documents::Typist;
use proto::import::NoteChange;
use proto::namespace::{Done, Mode, Op, WriteNamespace, Written};
use proto::retention::{Purged, RetentionCommand};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, ErrorCode, FeatureLevel, NamespaceId, Result};

use super::answers::{AnswerLimits, CacheKey};
use super::canonical::canonical;
use super::clean::CleanNamespaces;
use super::key::namespace_of;
use super::moves::TreeRows;
use super::read::{each_in_table, namespace_row};
use super::row::{NamespaceRow, bad_key};
use super::table::Table;
use super::tree::Tree;
use super::{
    admission, catalog, comments, documents, fence, moves, objects, people, protection, replication,
    retention, rewind,
};
use super::{forwards, imports, locks};
use crate::answer;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::moving::admit_to;
use crate::replica::Machine;
use crate::row::decode;

/// How a write applies each of its changes.
type Apply<'a> = &'a mut dyn FnMut(&mut Tree<'_, '_>, Op) -> Result<Done, Failure>;

/// The state machine of one tree partition.
#[derive(Debug, Default)]
pub struct NamespaceMachine {
    limits: AnswerLimits,
    clean: CleanNamespaces,
}

impl NamespaceMachine {
    /// Creates a machine with custom cache limits.
    #[cfg(test)]
    pub fn with_limits(mut self, limits: AnswerLimits) -> Self {
        self.limits = limits;
        self
    }

    fn write(
        &self,
        draft: &mut Draft<'_>,
        author: &str,
        mut write: WriteNamespace,
        apply: Apply<'_>,
    ) -> Result<Result<Written>, Halt> {
        let cache_key = CacheKey::new(author, &mut write);
        match split_refusal(cache_key.look_up(draft))? {
            Ok(None) => {}
            Ok(Some(before)) => return Ok(before),
            Err(e) => return Ok(Err(e)),
        }
        let count = write.ops.len();
        let written = split_refusal(self.write_new(draft, author, write, apply))?;
        if written.as_ref().is_err_and(is_lease_exhausted) {
            return Ok(written);
        }
        assert!(
            written.as_ref().map_or(true, |written| written.results.len() == count),
            "a batch has one answer per change"
        );
        cache_key.remember(draft, self.limits, &written)?;
        Ok(written)
    }

    /// Stops at the first refusal, and then keeps nothing.
    fn write_together(
        &self,
        draft: &mut Draft<'_>,
        author: &str,
        writes: Vec<WriteNamespace>,
    ) -> Result<Result<Vec<Written>>, Halt> {
        let mut answers = Vec::new();
        for write in writes {
            let mut attempt = draft.attempt();
            let written = self.write(&mut attempt, author, write, &mut |tree, op| tree.apply(op))?;
            let changes = attempt.into_changes();
            draft.absorb(changes);
            let is_done = written.as_ref().is_ok_and(|written| written.results.iter().all(Result::is_ok));
            answers.push(written);
            if !is_done {
                draft.clear();
                // The orphaned parts that the earlier writes removed are back.
                self.clean.clear();
                break;
            }
        }
        Ok(answers.into_iter().collect())
    }

    fn write_new(
        &self,
        draft: &mut Draft<'_>,
        author: &str,
        write: WriteNamespace,
        apply: Apply<'_>,
    ) -> Result<Written, Failure> {
        let count = write.ops.len();
        if count > BATCH_OP_COUNT_MAX + usize::from(matches!(write.ops.first(), Some(Op::PresentTokens(_)))) {
            return refuse(Error::invalid(format!(
                "a batch of {count} changes is over the limit of {BATCH_OP_COUNT_MAX}: send it in parts"
            )));
        }
        assert_eq!(draft.change_count(), 0, "only the refused change is rolled back");
        let is_atomic = write.mode == Mode::Atomic;
        let mut tree = Tree::open(draft, write.namespace, author, &self.clean)?;
        tree.survey(&write.ops)?;
        let mut results = Vec::with_capacity(count);
        let mut refusal = None;
        for op in write.ops {
            match split_refusal(apply(&mut tree, op))? {
                Err(error) if is_atomic || is_lease_exhausted(&error) => {
                    refusal = Some(error);
                    break;
                }
                done => results.push(done),
            }
        }
        let Some(error) = refusal else {
            return Ok(Written { results, seq: tree.close()? });
        };
        draft.clear();
        if is_lease_exhausted(&error) {
            return refuse(error);
        }
        let seq = namespace_row(draft, write.namespace)?.seq;
        Ok(Written { seq, results: refused(count, results.len(), error) })
    }

    /// Applies a checkpoint's changes to the tree. Its epoch keeps them from being applied twice, so no response is cached.
    fn write_checkpoint(&self, draft: &mut Draft<'_>, checkpoint: &mut Checkpoint) -> Result<(), Failure> {
        let (namespace, ops) = (checkpoint.namespace, std::mem::take(&mut checkpoint.ops));
        if ops.is_empty() {
            return Ok(());
        }
        assert_eq!(draft.change_count(), 0, "only the checkpoint is rolled back");
        let author = Typist::parse(&checkpoint.author);
        draft.device = author.device;
        let mut tree = Tree::open(draft, namespace, author.identity, &self.clean)?;
        match ops.into_iter().try_for_each(|op| tree.apply(op).map(drop)) {
            Ok(()) => Ok(tree.close().map(drop)?),
            Err(failure) => {
                draft.clear();
                Err(failure)
            }
        }
    }

    fn convert_conflict_files(&self, draft: &mut Draft<'_>) -> Result<(), Halt> {
        let mut all = Vec::<(NamespaceId, NamespaceRow)>::new();
        each_in_table(draft, Table::Namespace, |key, value| {
            all.push((namespace_of(key).ok_or_else(bad_key::<NamespaceRow>)?, decode(value)?));
            Ok(())
        })?;
        for (id, row) in all {
            admit_to::<TreeRows>(draft, [id.slot()], |draft| {
                answer::of(Tree::convert_conflict_files(draft, (id, row), &self.clean))
            })?;
        }
        Ok(())
    }

    fn dispatch_audited(
        &self,
        draft: &mut Draft<'_>,
        entry: Remember,
        command: NamespaceCommand,
    ) -> Result<Bytes, Halt> {
        let (event, reply) = (entry.at(draft.at.time), self.dispatch(draft, command)?);
        if answer::is_ok(&reply) {
            people::append_audit_event(draft, event)?;
        }
        Ok(reply)
    }

    fn dispatch_import(
        &self,
        draft: &mut Draft<'_>,
        (home, notes): (NamespaceId, Vec<Option<NoteChange>>),
        command: NamespaceCommand,
    ) -> Result<Bytes, Halt> {
        let mut notes = notes.into_iter();
        match command {
            NamespaceCommand::Write { author, write } if write.namespace.slot() == home.slot() => {
                let written =
                    self.write(draft, &author, write, &mut |tree, op| match notes.next().flatten() {
                        Some(note) => tree.import(op, home, &note),
                        None => tree.apply(op),
                    });
                Ok(answer::encode(&written?))
            }
            NamespaceCommand::People(command) => {
                let note = notes.next().flatten();
                let checked = note.iter().try_for_each(|note| imports::check(draft, home, note));
                let changed = checked.and_then(|()| people::carry_out(draft, *command));
                if let (Some(note), Ok(changed)) = (&note, &changed)
                    && changed.results.iter().all(Result::is_ok)
                {
                    imports::record(draft, home, note, (changed.device.map_or(0, |link| link.0), None));
                }
                answer::of(changed)
            }
            _ => answer::of(refuse::<()>(Error::invalid("this is no step of an import"))),
        }
    }

    fn dispatch(&self, draft: &mut Draft<'_>, command: NamespaceCommand) -> Result<Bytes, Halt> {
        match command {
            NamespaceCommand::Create { name, owner, tenant } => {
                answer::of(catalog::create(draft, &name, owner, tenant))
            }
            NamespaceCommand::SetOwner { namespace, owner } => {
                answer::of(catalog::set_owner(draft, namespace, owner))
            }
            NamespaceCommand::GiveFolder(id, owner, stays) => {
                answer::of(catalog::give_folder(draft, id, &owner, stays))
            }
            NamespaceCommand::Delete { namespace, force } => {
                answer::of(catalog::delete(draft, namespace, force))
            }
            NamespaceCommand::Write { author, write } => {
                Ok(answer::encode(&self.write(draft, &author, write, &mut |tree, op| tree.apply(op))?))
            }
            NamespaceCommand::Deposit { author, write } => {
                Ok(answer::encode(&self.write(draft, &author, write, &mut |tree, op| tree.deposit(op))?))
            }
            NamespaceCommand::WriteTogether { author, writes } => {
                Ok(answer::encode(&self.write_together(draft, &author, writes)?))
            }
            NamespaceCommand::CreateBucket { name, owner, tenant, changes } => {
                answer::of(objects::create_bucket(draft, &name, owner, tenant, changes))
            }
            NamespaceCommand::ChangeBucket { namespace, changes } => {
                answer::of(objects::change_bucket(draft, namespace, changes))
            }
            NamespaceCommand::Replication(namespace, change) => {
                answer::of(replication::change(draft, namespace, change))
            }
            NamespaceCommand::Transfer(command) => {
                // A slot that returns may have gained orphaned parts elsewhere.
                self.clean.clear();
                answer::of(moves::transfer(draft, self.limits, command, None))
            }
            NamespaceCommand::Split(command) => {
                self.clean.clear();
                answer::of(moves::advance_split(draft, self.limits, command))
            }
            NamespaceCommand::Fence(epoch) => answer::of(fence::raise(draft, epoch)),
            NamespaceCommand::People(command) => answer::of(people::carry_out(draft, *command)),
            NamespaceCommand::Retention(RetentionCommand::Undelete(id)) => {
                answer::of(catalog::undelete(draft, id).map(|()| Purged { results: Vec::new() }))
            }
            NamespaceCommand::Retention(command) => answer::of(retention::carry_out(draft, command)),
            NamespaceCommand::Append(appends) => {
                let answers = appends.into_iter().map(|append| {
                    admit_to::<TreeRows>(draft, [append.inode.slot()], |draft| {
                        answer::of(documents::append(draft, append))
                    })
                });
                Ok(answer::encode(&Ok(answers.collect::<Result<Vec<Bytes>, Halt>>()?)))
            }
            NamespaceCommand::SaveDocument(save) => {
                answer::of(documents::save(draft, *save, |draft, checkpoint| {
                    self.write_checkpoint(draft, checkpoint)
                }))
            }
            NamespaceCommand::Comment(command) => answer::of(comments::change(draft, *command)),
            NamespaceCommand::Mentions(request) => answer::of(comments::change_mentions(draft, request)),
            NamespaceCommand::OnDevice(device, command) => {
                draft.device = Some(device);
                self.dispatch(draft, *command)
            }
            NamespaceCommand::AsAccessor(who, command) => {
                draft.accessor = Some(who.into());
                self.dispatch(draft, *command)
            }
            NamespaceCommand::Audited(entry, command) => self.dispatch_audited(draft, *entry, *command),
            NamespaceCommand::DeliverAudit(number, event) => {
                answer::of(people::deliver_audit_event(draft, number, *event).map_err(Failure::Halted))
            }
            NamespaceCommand::TrimAudit(until) => answer::of(people::trim_audit(draft, until)),
            NamespaceCommand::HoldPeople(held) => {
                answer::of(protection::legal_hold::set_people(draft, &held))
            }
            NamespaceCommand::Forward(id, pairs) => answer::of(forwards::add(draft, id, pairs)),
            NamespaceCommand::KeepOut(id, marks) => answer::of(super::withdrawn::inherit(draft, id, marks)),
            NamespaceCommand::Import(home, notes, command) => {
                self.dispatch_import(draft, (home, notes), *command)
            }
            NamespaceCommand::NoteImport(home, note) => answer::of(imports::note(draft, home, &note)),
            NamespaceCommand::EndLocks(ended) => answer::of(locks::end(draft, ended)),
            NamespaceCommand::Protect(rules) => answer::of(protection::set_rules(draft, rules)),
            NamespaceCommand::Rewind(namespace, command) => {
                let answer = rewind::carry_out(draft, namespace, *command, &self.clean);
                // A refused step may have been the one that removed orphaned parts.
                self.clean.clear();
                answer
            }
        }
    }
}

impl Machine for NamespaceMachine {
    type Command = NamespaceCommand;

    fn carry_out(&self, draft: &mut Draft<'_>, command: NamespaceCommand) -> Result<Bytes, Halt> {
        // A slot's rows go only once another partition has them, which its digest proves (I-SLOT).
        if !matches!(command, NamespaceCommand::Transfer(_) | NamespaceCommand::Split(_)) {
            draft.guard();
        }
        let apply = |draft: &mut Draft<'_>, command| self.dispatch(draft, command);
        #[cfg(test)]
        let apply = |draft: &mut Draft<'_>, command| super::tests::life::checked(draft, command, apply);
        admission::admit(draft, command, apply)
    }

    fn raised(&self, draft: &mut Draft<'_>, from: FeatureLevel) -> Result<(), Halt> {
        draft.guard();
        if from < proto::command::LEVEL_NEWEST && draft.at.level >= proto::command::LEVEL_NEWEST {
            super::upgrade::note_earlier(draft)?;
        }
        protection::legal_hold::complete(draft)?;
        if draft.at.level == LEVEL_NEWEST { self.convert_conflict_files(draft) } else { Ok(()) }
    }

    fn restored(&self, _state: &dyn Read) -> Result<(), Halt> {
        self.clean.clear();
        Ok(())
    }

    fn canonical(key: &[u8], value: &[u8], level: FeatureLevel) -> Result<Vec<u8>, Halt> {
        canonical(key, value, level)
    }
}

/// Whether extending the quota lease could make the command succeed. If so, the command has no effect.
fn is_lease_exhausted(error: &Error) -> bool {
    error.code() == Some(ErrorCode::AllotmentIsShort)
}

/// The results of an atomic batch aborted by the operation at index `failed`.
fn refused(count: usize, failed: usize, error: Error) -> Vec<Result<Done>> {
    assert!(failed < count, "change {failed} of a batch of {count}");
    let other = Error::conflict(format!("not done, because change {} of the batch was refused", failed + 1));
    (0..count).map(|i| Err(if i == failed { error.clone() } else { other.clone() })).collect()
}
