//! What a group does once per heartbeat interval.

use super::Group;

impl Group {
    /// Sends a heartbeat to all followers if this node leads. The future does not borrow the group.
    pub(crate) fn beat(&self) -> impl Future<Output = ()> + use<> {
        let raft = self.raft.clone();
        async move {
            let _ = raft.trigger().heartbeat().await; // Ignore the error from a stopped core.
        }
    }

    /// Advances the election timer. Returns a campaign to run if one is due.
    pub(crate) fn tick(&self) -> Option<impl Future<Output = ()> + use<>> {
        let may_campaign = self.may_campaign();
        let Some(election) = &self.election else {
            // Setting it wakes the group.
            if self.raft.runtime_config().is_elect_enabled() != may_campaign {
                self.raft.runtime_config().elect(may_campaign);
            }
            return None;
        };
        if self.is_leader() || !may_campaign {
            election.reset();
            return None;
        }
        let raft = election.poll(self.leader().map(|leader| leader.node())).then(|| self.raft.clone())?;
        Some(async move {
            let _ = raft.trigger().elect(true).await; // As above.
        })
    }

    /// A replica must not lead without its state, or with a part of its log.
    pub(crate) fn may_campaign(&self) -> bool {
        self.gap.is_none() && self.catch_up.may_campaign()
    }

    /// Restarts the election timer under WAN timing.
    pub(super) fn postpone_election(&self) {
        self.election.iter().for_each(|election| election.reset());
    }
}
