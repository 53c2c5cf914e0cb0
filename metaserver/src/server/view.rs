//! Chooses the state that serves a namespace read, and authorizes the caller (I-LIN, I-AUTH).
//!
//! Each response is read from a single snapshot, so its data matches the position that it reports.

use std::sync::Arc;
use std::time::Duration;

use access::{Action, NamespaceFacts, Privilege, authorize, principals};
use env::mutant::Mutant;
use env::time::Instant;
use net::Caller;
use proto::namespace::{Freshness, View};
use proto::shares::AccessGrant;
use raft::{Group, State};
use tokio::sync::watch;
use tree::namespace::{self, Head, ReachJudge, TrashedRow, Veil};
use types::{Error, ErrorCause, ErrorKind, Millis, NamespaceId, PartitionId, Principal, Result, Seq};

use super::accessors;
use super::core::Metaserver;
use super::guests::link_of;
use super::served::served_as;
use crate::limits::READ_CATCH_UP_MS_MAX;

/// What a read asks about. The members of a shared folder in the trash see at most its history, through the folder around it.
#[derive(Clone, Copy, Debug)]
pub(super) enum Subject {
    Present(View),
    History(View),
}

impl From<View> for Subject {
    fn from(view: View) -> Self {
        Self::Present(view)
    }
}

/// The outcome of one read attempt.
enum ReadAttempt<T> {
    /// The result, or an authorization error.
    Answered(Result<T>),
    /// The namespace is missing or too stale here; another replica may be further ahead.
    Missing(Error),
}

impl Metaserver {
    /// Runs `question` on a state as fresh as `view` requires, if this replica has one and the caller is
    /// authorized. The state is passed with its journal position.
    pub(super) async fn ask_namespace<T: Send + 'static>(
        &self,
        caller: &Caller,
        privilege: Privilege,
        subject: impl Into<Subject> + Send,
        question: impl Fn(&State, Seq) -> Result<T> + Send + Sync + 'static,
    ) -> Result<T> {
        let subject: Subject = subject.into();
        let (Subject::Present(view) | Subject::History(view)) = subject;
        let partition = self.partition_of(view.namespace);
        let group = self.group(partition)?;
        let question = Arc::new(question);
        let mut confirmed = view.freshness == Freshness::Linearizable;
        let wanted = match view.freshness {
            Freshness::Linearizable | Freshness::Stale => Seq(0),
            Freshness::AtLeast(seq) => seq,
        };
        if confirmed {
            group.linearize().await?;
        }
        let deadline = env::time::now() + Duration::from_millis(READ_CATCH_UP_MS_MAX);
        let mut applied = group.watch_applied();
        loop {
            // A replica that lacks the caller's latest permission change must not authorize them.
            let is_behind = *applied.borrow_and_update() < self.rights_index(caller, partition);
            let request = ReadRequest {
                caller: caller.clone(),
                namespace: view.namespace,
                privilege,
                wanted,
                is_newest: confirmed,
                is_history: matches!(subject, Subject::History(_)),
                now: self.env.clock.agreed(),
            };
            let question = question.clone();
            let try_read = match is_behind {
                true => ReadAttempt::Missing(Error::stale_epoch(format!(
                    "node {} is behind: ask another voter",
                    self.node
                ))),
                false => self.read(&group, move |state| try_read(state, &request, &*question)).await?,
            };
            if confirmed {
                confirm(&group).await?;
            }
            let missing = match try_read {
                ReadAttempt::Answered(answer) => return answer,
                ReadAttempt::Missing(missing) => missing,
            };
            if confirmed {
                return Err(missing);
            }
            // Only a leader that was just confirmed can say that something does not exist.
            if group.is_leader() {
                group.linearize().await?;
                confirmed = true;
            } else if !self.wait_for_change(&mut applied, deadline).await? {
                return Err(Error::stale_epoch(format!("node {} is behind: ask another voter", self.node)));
            }
        }
    }

    /// Authorizes an action against the namespace's latest state.
    pub(super) async fn authorize_newest(
        &self,
        caller: &Caller,
        namespace: NamespaceId,
        privilege: Privilege,
    ) -> Result<Head> {
        let group = self.group(self.partition_of(namespace))?;
        let (who, now) = (caller.clone(), self.env.clock.agreed());
        let read = move |state: &State| {
            let head = namespace::head(state, namespace)?;
            permit(state, &who, namespace, &head, privilege, now)?.allowed.map(|()| head)
        };
        self.read_newest(&group, read).await
    }

    /// The head of a namespace that an administrator acts on. It shows them nothing inside.
    pub(super) async fn administer(&self, caller: &Caller, namespace: NamespaceId) -> Result<Head> {
        authorize(caller.who(), Action::AdministerCluster)?;
        self.newest_head(namespace).await
    }

    pub(super) async fn newest_head(&self, namespace: NamespaceId) -> Result<Head> {
        self.read_newest(&self.group(self.partition_of(namespace))?, move |state| {
            namespace::head(state, namespace)
        })
        .await
    }

    /// Authorizes what an owner or a manager does. Nobody signs in as a team, so its managers and the administrators act for it.
    pub(super) async fn authorize_steward(
        &self,
        caller: &Caller,
        id: NamespaceId,
        privilege: Privilege,
    ) -> Result<Head> {
        let denied = match self.authorize_newest(caller, id, privilege).await {
            Err(e) if e.kind() == ErrorKind::Denied => e,
            head => return head,
        };
        let (who, now) = (caller.clone(), self.env.clock.agreed());
        let control = move |state: &State| {
            controls(state, &who, id, now)?.then(|| namespace::head(state, id)).transpose()
        };
        if let Some(head) = self.read_newest(&self.group(self.partition_of(id))?, control).await? {
            return Ok(head);
        }
        let head = match authorize(caller.who(), Action::AdministerCluster) {
            Ok(()) => self.newest_head(id).await,
            Err(_) if privilege == Privilege::Own => {
                self.authorize_newest(caller, id, Privilege::Manage).await
            }
            Err(_) => return Err(denied),
        };
        match head {
            Ok(head) if super::people::team_of(self, &head.owner).await?.is_some() => Ok(head),
            Err(e) if e.kind() != ErrorKind::Denied => Err(e),
            _ => Err(denied),
        }
    }

    /// Index of the partition's last command that changed a signed-in caller's permissions.
    pub(super) fn rights_index(&self, caller: &Caller, partition: PartitionId) -> u64 {
        caller.pass.as_ref().map_or(0, |pass| self.revocation_cache.index_of(pass, partition))
    }

    /// Reads the partition's latest state on a worker thread. Leader only.
    pub(super) async fn read_newest<T: Send + 'static>(
        &self,
        group: &Arc<Group>,
        read: impl FnOnce(&State) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        group.linearize().await?;
        let found = self.read(group, |state| answer(read(state))).await?;
        confirm(group).await?;
        found
    }

    /// Reads one snapshot on a worker thread, releasing it immediately afterwards.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        group: &Arc<Group>,
        read: impl FnOnce(&State) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (group, kind) = (group.clone(), self.kind_of(group.id())?);
        let read = move |state: &State| read(&served_as(kind, state));
        self.readers.run(move || group.read_snapshot(|state, _| read(state))).await
    }

    /// Waits for the next applied command; false on timeout. `StaleEpoch` if this replica has stopped.
    async fn wait_for_change(&self, applied: &mut watch::Receiver<u64>, deadline: Instant) -> Result<bool> {
        match env::time::timeout_at(deadline, applied.changed()).await {
            Ok(Ok(())) => Ok(true),
            Ok(Err(_)) => Err(self.stopped()),
            Err(_) => Ok(false),
        }
    }
}

/// Reconfirms leadership after a slow read or a machine suspend.
async fn confirm(group: &Group) -> Result<()> {
    if group.still_leader() { Ok(()) } else { group.linearize().await.map(|_| ()) }
}

/// A read's caller, namespace and freshness requirement.
struct ReadRequest {
    caller: Caller,
    namespace: NamespaceId,
    privilege: Privilege,
    wanted: Seq,
    /// The state includes everything acknowledged before the request arrived.
    is_newest: bool,
    is_history: bool,
    now: Millis,
}

fn try_read<T>(
    state: &State,
    request: &ReadRequest,
    question: &dyn Fn(&State, Seq) -> Result<T>,
) -> Result<ReadAttempt<T>> {
    let ReadRequest { caller, namespace, privilege, wanted, is_newest, is_history, now } = request;
    let head = match answer(namespace::head(state, *namespace))? {
        Ok(found) => found,
        // Catching up does not bring back a slot that has left.
        Err(e) if e.kind() == ErrorKind::StaleEpoch => return Ok(ReadAttempt::Answered(Err(e))),
        Err(e) => return Ok(ReadAttempt::Missing(e)),
    };
    // Authorize before revealing anything about the namespace, even its position (I-AUTH).
    let permit = permit(state, caller, *namespace, &head, *privilege, *now)?;
    if permit.is_shared && caller.pass.is_none() && !is_newest {
        // Revocations do not cover callers who authenticate by certificate.
        return Ok(ReadAttempt::Missing(Error::stale_epoch(
            "only the leader can check this caller's access: ask the leader",
        )));
    }
    if let Err(denied) = permit.allowed {
        return Ok(ReadAttempt::Answered(Err(denied)));
    }
    if permit.is_shared
        && !is_history
        && namespace::trashed(state, *namespace)?.is_some()
        && !namespace::grants(state, *namespace, &principals(caller.who()))?.is_empty()
    {
        return Ok(ReadAttempt::Answered(Err(deleted(state, *namespace))));
    }
    if head.seq < *wanted {
        return Ok(ReadAttempt::Missing(Error::invalid(format!(
            "position {wanted} is ahead of namespace {namespace}, which is at {}",
            head.seq
        ))));
    }
    let who = accessors::of_caller(caller);
    let found = match namespace::needs_veil(state, &who, *namespace, &head.owner)? {
        true => question(&state.through(|state| Veil::new(state, who, *namespace, *now)), head.seq),
        false => question(state, head.seq),
    };
    Ok(ReadAttempt::Answered(answer(found)?))
}

/// An authorization decision for a namespace.
pub(super) struct Permit {
    /// `Denied` if the caller is not authorized.
    pub allowed: Result<()>,
    /// The decision rests on a grant.
    pub is_shared: bool,
}

/// Authorizes a caller against a state.
pub(super) fn permit(
    state: &dyn kv::Read,
    caller: &Caller,
    namespace: NamespaceId,
    head: &Head,
    privilege: Privilege,
    now: Millis,
) -> Result<Permit> {
    if let Some(trashed) = namespace::trashed(state, namespace)? {
        return permit_in_trash(state, caller, (namespace, head), &trashed, privilege, now);
    }
    let decide = |owner: &str, grants: &[AccessGrant], above: &[NamespaceId]| {
        let facts = NamespaceFacts { namespace, owner, tenant: head.tenant, grants, above, now };
        authorize(caller.who(), Action::UseNamespace(privilege, facts))
    };
    let own = decide(&head.owner, &[], &[]);
    if own.is_ok() {
        return Ok(Permit { allowed: own, is_shared: false });
    }
    let who = accessors::of_caller(caller);
    let reach = ReachJudge { state, who: &who, now };
    let mut grants = reach.grants(namespace)?;
    let mut allowed = decide(&head.owner, &grants, &[]);
    let mut owner = head.owner.clone();
    if allowed.is_err() {
        let above = match Mutant::AboveUnasked.is_planted() {
            true => Vec::new(),
            false => namespace::namespaces_above(state, namespace)?,
        };
        for id in &above {
            grants.extend(reach.grants(*id)?);
            // A folder's owner can access the folders nested in it, regardless of who owns those.
            let other = namespace::head(state, *id)?.owner;
            if other == caller.identity.to_string() {
                owner = other;
            }
        }
        allowed = decide(&owner, &grants, &above);
    }
    if allowed.is_err()
        && Mutant::MountAsRight.is_planted()
        && has_mounted(state, &principals(caller.who()), namespace)?
    {
        allowed = Ok(());
    }
    if grants.is_empty() && !who.is(&owner) && who.is_person() && link_of(caller).is_none() {
        allowed = allowed.map_err(|e| e.with_cause(ErrorCause::AccessEnded));
    }
    Ok(Permit { allowed, is_shared: !grants.is_empty() || owner != head.owner })
}

/// A shared folder in the trash is open to its owner and to those who could restore it, but not to its members or links.
fn permit_in_trash(
    state: &dyn kv::Read,
    caller: &Caller,
    (namespace, head): (NamespaceId, &Head),
    trashed: &TrashedRow,
    privilege: Privilege,
    now: Millis,
) -> Result<Permit> {
    if link_of(caller).is_some() {
        return Ok(Permit {
            allowed: Err(Error::not_found("what this link led to was deleted")
                .because(types::reason::link_target_deleted())),
            is_shared: false,
        });
    }
    if caller.pass.as_ref().is_some_and(|pass| pass.scope.is_app && pass.bounds.namespaces == [namespace]) {
        let deleted = Error::not_found(
            "the folder of this app password or token was deleted: restore it from the trash",
        );
        return Ok(Permit { allowed: Err(deleted), is_shared: false });
    }
    let facts =
        NamespaceFacts { namespace, owner: &head.owner, tenant: head.tenant, grants: &[], above: &[], now };
    if authorize(caller.who(), Action::UseNamespace(privilege, facts)).is_ok() {
        return Ok(Permit { allowed: Ok(()), is_shared: false });
    }
    let who = accessors::of_caller(caller);
    let is_known = |who| {
        Veil::new(kv::Keyspace::new(state, Vec::new()), who, trashed.holder, now)
            .shows_removal(trashed.holder, trashed.removed)
    };
    let is_allowed = !trashed.is_closed
        && may(state, caller, trashed.holder, privilege, now)?
        && (!who.is_person() || is_known(who)?);
    Ok(Permit { allowed: is_allowed.then_some(()).ok_or_else(|| deleted(state, namespace)), is_shared: true })
}

fn deleted(state: &dyn kv::Read, namespace: NamespaceId) -> Error {
    match namespace::forward_of_folder(state, namespace) {
        Ok(Some(_)) => Error::denied(
            "this shared folder has moved to another owner: remove it, and add it again if it is still shared with you",
        )
        .because(types::reason::folder_moved()),
        _ => Error::denied("this shared folder was deleted by its owner: ask them for it, or remove it")
            .because(types::reason::folder_deleted()),
    }
    .with_cause(ErrorCause::AccessEnded)
}

/// Refuses a shared folder that is in the trash, also to those who could restore it.
pub(super) fn refuse_if_deleted(state: &dyn kv::Read, namespace: NamespaceId) -> Result<()> {
    namespace::trashed(state, namespace)?.map_or(Ok(()), |_| Err(deleted(state, namespace)))
}

/// Whether the caller manages the team that a namespace belongs to. That lets them read nothing in it.
pub(super) fn controls(state: &dyn kv::Read, caller: &Caller, id: NamespaceId, now: Millis) -> Result<bool> {
    let Some(team) = namespace::team_of(state, id)? else { return Ok(false) };
    Ok(!accessors::of_caller(caller).is_confined && may(state, caller, team, Privilege::Manage, now)?)
}

/// Whether a namespace exists and the caller has a permission on it.
pub(super) fn may(
    state: &dyn kv::Read,
    caller: &Caller,
    namespace: NamespaceId,
    privilege: Privilege,
    now: Millis,
) -> Result<bool> {
    match namespace::head(state, namespace) {
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(false),
        head => Ok(permit(state, caller, namespace, &head?, privilege, now)?.allowed.is_ok()),
    }
}

/// Whether the user has mounted the namespace in one of their own in this partition.
fn has_mounted(state: &dyn kv::Read, who: &[Principal], namespace: NamespaceId) -> Result<bool> {
    for own in namespace::list_reach(state, who, None)?.namespaces {
        if namespace::list_mounts(state, own.id, |_| Ok(true))?
            .iter()
            .any(|(mounted, _)| *mounted == namespace)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Separates ordinary results and errors from corruption, which is not a valid response.
fn answer<T>(found: Result<T>) -> Result<Result<T>> {
    match found {
        Err(e) if e.kind() == ErrorKind::Corrupt => Err(e),
        answer => Ok(answer),
    }
}
