//! From which state a question about a namespace is answered, and who may see it (I-LIN, I-AUTH).
//!
//! An answer is read from one snapshot: the position it carries is the one it shows, whatever is applied meanwhile.

use std::sync::Arc;
use std::time::Duration;

use access::{Ability, Action, Standing, authorize, principals};
use env::mutant::Mutant;
use env::time::Instant;
use net::Caller;
use proto::namespace::{Freshness, View};
use proto::shares::AccessGrant;
use raft::{Group, State};
use tokio::sync::watch;
use tree::namespace::{self, Head};
use types::limits::READ_CATCH_UP_MS_MAX;
use types::{Error, ErrorKind, Millis, NamespaceId, PartitionId, Principal, Result, Seq};

use super::Metaserver;

/// What a look at a state showed.
enum Look<T> {
    /// What the question found, or why the caller may not ask it.
    Answered(Result<T>),
    /// The namespace is not there, or not as far as it has to be; another replica may have more.
    Missing(Error),
}

impl Metaserver {
    /// Asks `question` of a state that is as fresh as `view` says, if this replica has it and the caller has the ability that it
    /// takes. The state comes with the position it is at.
    pub(super) async fn ask_namespace<T: Send + 'static>(
        &self,
        caller: &Caller,
        ability: Ability,
        view: View,
        question: impl Fn(&State, Seq) -> Result<T> + Send + Sync + 'static,
    ) -> Result<T> {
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
            // A replica that does not have the last change of the caller's rights must not say what they are.
            let is_behind = *applied.borrow_and_update() < self.rights_index(caller, partition);
            let asked = Asked {
                caller: caller.clone(),
                namespace: view.namespace,
                ability,
                wanted,
                is_newest: confirmed,
                now: self.env.clock.agreed(),
            };
            let question = question.clone();
            let look = match is_behind {
                true => Look::Missing(Error::stale_epoch(format!(
                    "node {} is behind: ask another voter",
                    self.node
                ))),
                false => self.read(&group, move |state| look(state, &asked, &*question)).await?,
            };
            if confirmed {
                confirm(&group).await?;
            }
            let missing = match look {
                Look::Answered(answer) => return answer,
                Look::Missing(missing) => missing,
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

    /// The last command of a partition that has changed something about somebody who has signed in.
    pub(super) fn rights_index(&self, caller: &Caller, partition: PartitionId) -> u64 {
        caller.pass.as_ref().map_or(0, |pass| self.revocation_cache.index_of(pass, partition))
    }

    /// Has a worker thread read the newest state of a partition; only its leader can.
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

    /// Has a worker thread read one snapshot of a partition, which is held no longer than that takes.
    pub(super) async fn read<T: Send + 'static>(
        &self,
        group: &Arc<Group>,
        read: impl FnOnce(&State) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let group = group.clone();
        self.readers.run(move || group.read_snapshot(|state, _| read(state))).await
    }

    /// Waits until something more is applied here; false when the time is up before. `StaleEpoch` when this replica has
    /// stopped for good.
    pub(super) async fn wait_for_change(
        &self,
        applied: &mut watch::Receiver<u64>,
        deadline: Instant,
    ) -> Result<bool> {
        match env::time::timeout_at(deadline, applied.changed()).await {
            Ok(Ok(())) => Ok(true),
            Ok(Err(_)) => Err(self.stopped()),
            Err(_) => Ok(false),
        }
    }

    /// A replica that applies nothing any more keeps nobody waiting.
    pub(super) fn stopped(&self) -> Error {
        Error::stale_epoch(format!("the replica on node {} has stopped: ask another voter", self.node))
    }

    pub(super) fn partition_of(&self, namespace: NamespaceId) -> PartitionId {
        self.map.borrow().namespace_partition(namespace)
    }
}

/// A leader that read for long, or whose machine was suspended meanwhile, makes sure that it still leads.
async fn confirm(group: &Group) -> Result<()> {
    if group.still_leader() { Ok(()) } else { group.linearize().await.map(|_| ()) }
}

/// Who asks, what of, and what the state must have.
struct Asked {
    caller: Caller,
    namespace: NamespaceId,
    ability: Ability,
    wanted: Seq,
    /// Nothing newer was acknowledged before the question came.
    is_newest: bool,
    now: Millis,
}

fn look<T>(state: &State, asked: &Asked, question: &dyn Fn(&State, Seq) -> Result<T>) -> Result<Look<T>> {
    let Asked { caller, namespace, ability, wanted, is_newest, now } = asked;
    let head = match answer(namespace::head(state, *namespace))? {
        Ok(found) => found,
        Err(e) => return Ok(Look::Missing(e)),
    };
    // Before anything is said about the namespace, its position included (I-AUTH).
    let permit = permit(state, caller, *namespace, &head, *ability, *now)?;
    if permit.is_shared && caller.pass.is_none() && !is_newest {
        // No notice reaches who comes with a certificate.
        return Ok(Look::Missing(Error::stale_epoch("only the leader knows who else may use it: ask that")));
    }
    if let Err(denied) = permit.allowed {
        return Ok(Look::Answered(Err(denied)));
    }
    if head.seq < *wanted {
        return Ok(Look::Missing(Error::invalid(format!(
            "position {wanted} is ahead of namespace {namespace}, which is at {}",
            head.seq
        ))));
    }
    Ok(Look::Answered(answer(question(state, head.seq))?))
}

/// Whether somebody may do something with a namespace.
pub(super) struct Permit {
    /// `Denied` when they may not.
    pub allowed: Result<()>,
    /// It follows from what they were given.
    pub is_shared: bool,
}

/// Decides by what a state has.
pub(super) fn permit(
    state: &dyn kv::Read,
    caller: &Caller,
    namespace: NamespaceId,
    head: &Head,
    ability: Ability,
    now: Millis,
) -> Result<Permit> {
    let decide = |owner: &str, grants: &[AccessGrant], above: &[NamespaceId]| {
        let standing = Standing { namespace, owner, tenant: head.tenant, grants, above, now };
        authorize(caller.who(), Action::UseNamespace(ability, standing))
    };
    let own = decide(&head.owner, &[], &[]);
    if own.is_ok() {
        return Ok(Permit { allowed: own, is_shared: false });
    }
    let who = principals(caller.who());
    let mut grants = namespace::grants(state, namespace, &who)?;
    let mut allowed = decide(&head.owner, &grants, &[]);
    let mut owner = head.owner.clone();
    if allowed.is_err() {
        let above = match Mutant::AboveUnasked.is_planted() {
            true => Vec::new(),
            false => namespace::namespaces_above(state, namespace)?,
        };
        for id in &above {
            grants.extend(namespace::grants(state, *id, &who)?);
            // Whoever has a folder has what stands in it, whose that may be.
            let other = namespace::head(state, *id)?.owner;
            if other == caller.identity.to_string() {
                owner = other;
            }
        }
        allowed = decide(&owner, &grants, &above);
    }
    if allowed.is_err() && Mutant::MountAsRight.is_planted() && has_mounted(state, &who, namespace)? {
        allowed = Ok(());
    }
    Ok(Permit { allowed, is_shared: !grants.is_empty() || owner != head.owner })
}

/// True when somebody has put a namespace into one of theirs in this partition.
fn has_mounted(state: &dyn kv::Read, who: &[Principal], namespace: NamespaceId) -> Result<bool> {
    for own in namespace::list_reach(state, who, None)?.namespaces {
        if namespace::list_mounts(state, own.id)?.iter().any(|(mounted, _)| *mounted == namespace) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// What a state says, errors included, unless it is damaged: that is no answer.
fn answer<T>(found: Result<T>) -> Result<Result<T>> {
    match found {
        Err(e) if e.kind() == ErrorKind::Corrupt => Err(e),
        answer => Ok(answer),
    }
}
