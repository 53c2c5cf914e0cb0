//! Keeps a node's requests on the right partition while slots move (I-SLOT).

use bytes::Bytes;
use env::mutant::Mutant;
use net::Request;
use proto::Call;
use proto::accounts::FindAccounts;
use proto::map::PartitionKind;
use raft::{Group, State};
use tree::namespace::ServedSlots;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use types::{Login, Result, Slot, TenantId};

use super::Metaserver;

/// A tree partition's state, restricted to the slots that it serves.
pub(super) fn served(state: &State) -> State {
    if Mutant::SlotUnguarded.is_planted() { state.clone() } else { state.through(ServedSlots::new) }
}

impl Metaserver {
    pub(super) fn is_tree(&self, group: &Group) -> bool {
        self.map.borrow().partition(group.id()).is_ok_and(|partition| partition.kind == PartitionKind::Tree)
    }

    /// Asks the leader of the partition that has a slot, following the slot if it moves.
    pub(super) async fn ask_slot<Q: Call>(&self, slot: Slot, question: &Q) -> Result<Q::Answer> {
        let request = Request::of(question, Bytes::new());
        self.links.ask_slot(slot, request, LEADER_ATTEMPT_TIMEOUT).await?.answer::<Q>()
    }

    /// The tenant of an account in any partition.
    pub(super) async fn tenant_of(&self, login: &Login) -> Result<Option<TenantId>> {
        let find = || async {
            let partition = self.login_partition(login);
            self.ask_partition(partition, &FindAccounts { partition, logins: vec![login.clone()] }).await
        };
        Ok(net::rerouted(self.map.subscribe(), find).await?.tenants.pop().flatten())
    }
}
