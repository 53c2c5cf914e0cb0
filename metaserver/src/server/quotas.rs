//! Account quotas. A slot that exhausts its lease gets more from the unleased quota and from other slots'
//! unused leases (decision 0029).

use std::sync::Arc;

use access::{Action, Privilege, authorize};
use env::time::timeout;
use futures::future::try_join_all;
use net::Caller;
use proto::accounts::login_slot;
use proto::audit::Actor;
use proto::command::NamespaceCommand;
use proto::map::PartitionKind;
use proto::namespace::{Freshness, Op, View};
use proto::people::PeopleChange;
use proto::quotas::{
    AccountUse, FetchQuota, FetchUse, QuotaLease, QuotaLeaseStep, QuotaLeft, ReturnQuota, ShareQuota,
};
use raft::State;
use serde::de::DeserializeOwned;
use tree::namespace::{self, QuotaLeaseRow};
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, ErrorCode, Login, PartitionId, Principal, Result, Slot};

use super::core::Metaserver;
use super::history::Histories;
use super::idle_uploads::{IdleUploads, ends_upload};
use super::served::served;
use super::uncommitted::UploadCounter;
use crate::limits::{LEASE_TRANSFER_COUNT_MAX, LEASE_TRANSFER_WAIT_MAX, QUOTA_LEASE_TRY_COUNT_MAX};
use crate::metadata_growth::MetadataGrowth;

/// Moves quota between the slots of an account.
#[derive(Debug)]
pub(super) struct Quotas {
    server: Arc<Metaserver>,
    /// The bound on what no quota counts.
    pub histories: Arc<Histories>,
    /// The bound on what no quota counts yet.
    pub uploads: UploadCounter,
    /// Serializes the transfers of each account's quota.
    lease_transfers: [tokio::sync::Mutex<()>; LEASE_TRANSFER_COUNT_MAX],
}

impl Quotas {
    pub(super) fn new(server: Arc<Metaserver>, histories: Arc<Histories>) -> Self {
        let uploads = UploadCounter::new(server.clone());
        Self { server, histories, uploads, lease_transfers: Default::default() }
    }

    /// Proposes a command that adds `more` bytes for `owner`, extending the slot's quota lease if needed.
    pub(super) async fn propose_with_quota<T: DeserializeOwned>(
        &self,
        slot: Slot,
        owner: &str,
        more: u64,
        command: NamespaceCommand,
    ) -> Result<T> {
        let partition = self.server.map().tree_partition(slot);
        let Ok(Principal::User(login)) = Principal::parse(owner) else {
            return self.server.propose(partition, command).await;
        };
        if login_slot(&login) == slot && self.quota_lease(partition, slot, &login)?.is_none() {
            if self.server.host.scarce_room().is_some() {
                self.histories.admit_metadata(owner, slot, MetadataGrowth::of(&command)).await?;
            }
            return self.server.propose(partition, command).await;
        }
        if let Some(ops) = ops_of(&command).filter(|ops| !ends_upload(ops)) {
            self.make_room(&login, slot, more, ops).await?;
        }
        for _ in 0..QUOTA_LEASE_TRY_COUNT_MAX {
            // Each time, since a new slot learns of the quota only with its lease.
            self.histories.admit_metadata(owner, slot, MetadataGrowth::of(&command)).await?;
            match self.server.propose(partition, command.clone()).await {
                Err(e) if e.code() == Some(ErrorCode::AllotmentIsShort) => {}
                done => return done,
            }
            // A command that adds nothing only needs a lease, which another request may have just brought.
            if !self.extend_lease(partition, slot, &login, more).await? && more > 0 {
                break;
            }
        }
        Err(Error::conflict(format!(
            "the quota of {login} is used up by all that they own together: remove something, or ask an administrator for more"
        ))
        .with_code(ErrorCode::NoRoom))
    }

    /// Returns a namespace's remaining quota, so that uploaders can fail early. The commit makes the final
    /// decision.
    pub(super) async fn fetch_quota(&self, caller: &Caller, request: FetchQuota) -> Result<QuotaLeft> {
        let FetchQuota { namespace, wanted } = request;
        let view = View { namespace, freshness: Freshness::Linearizable };
        let query = move |state: &State, _| {
            Ok((namespace::head(state, namespace)?.owner, namespace::remaining_quota(state, namespace)?))
        };
        let (owner, own) = self.server.ask_namespace(caller, Privilege::Add, view, query).await?;
        if wanted > 0 {
            // The chunks of an upload that is refused only at its commit would fill the disks all the same.
            self.histories.admit(&owner, namespace.slot(), 0).await?;
        }
        let owner_quota = match Principal::parse(&owner) {
            Ok(Principal::User(login)) if wanted == 0 => self.unused_quota(&login, namespace.slot()).await?,
            Ok(Principal::User(login)) => {
                self.make_room(&login, namespace.slot(), wanted, &[]).await?;
                self.free_quota_of(&login, namespace.slot(), wanted).await?
            }
            _ => None,
        };
        Ok(QuotaLeft { bytes: own.into_iter().chain(owner_quota).min() })
    }

    pub(super) async fn fetch_use(&self, caller: &Caller, request: FetchUse) -> Result<Vec<AccountUse>> {
        let FetchUse { partition, logins } = request;
        if authorize(caller.who(), Action::ActAsNode).is_err() {
            logins.iter().try_for_each(|login| authorize(caller.who(), Action::ActForAccount(login)))?;
        }
        if logins.len() > ACCESS_CHANGE_COUNT_MAX {
            return Err(Error::invalid(format!("{} names in one request", logins.len())));
        }
        let are_here =
            Vec::from_iter(logins.iter().map(|login| self.server.login_partition(login) == partition));
        let read = move |state: &State| -> Result<Vec<AccountUse>> {
            let mut all = Vec::new();
            for (login, is_here) in logins.iter().zip(are_here) {
                let own =
                    if is_here { namespace::quota_lease(state, login_slot(login), login)? } else { None };
                let bytes = namespace::stored_bytes(state, login)?;
                all.push(AccountUse { bytes, quota: own.map(|own| own.limit) });
            }
            Ok(all)
        };
        self.server.read_newest(&self.server.tree_group(partition)?, read).await
    }

    /// An account's quota less what it stores. If a partition does not answer, only what this slot can count on.
    async fn unused_quota(&self, login: &Login, slot: Slot) -> Result<Option<u64>> {
        let map = self.server.map();
        let Some(lease) = self.quota_lease(map.tree_partition(slot), slot, login)? else { return Ok(None) };
        if lease.limit == u64::MAX || (slot == login_slot(login) && lease.given == 0) {
            return Ok(Some(lease.remaining_quota()));
        }
        let mut answers = Vec::new();
        for partition in map.of_kind(PartitionKind::Tree) {
            let question = FetchUse { partition, logins: vec![login.clone()] };
            answers.push(async move { self.server.ask_partition(partition, &question).await });
        }
        let parts: Vec<AccountUse> = try_join_all(answers).await.unwrap_or_default().concat();
        let used: u64 = parts.iter().map(|part| part.bytes).sum();
        let quota = parts.iter().find_map(|part| part.quota);
        Ok(Some(quota.map_or(lease.remaining_quota(), |quota| quota.saturating_sub(used))))
    }

    /// Drops stalled uploads if that lets `wanted` bytes fit. `u64::MAX` stands for an unknown size.
    async fn make_room(&self, login: &Login, slot: Slot, wanted: u64, ops: &[Op]) -> Result<()> {
        let missing = || -> Result<u64> {
            let lease = self.quota_lease(self.server.map().tree_partition(slot), slot, login)?;
            Ok(lease.map_or(0, |row| {
                row.used.saturating_add(row.given).saturating_add(wanted).saturating_sub(row.limit)
            }))
        };
        if [0, u64::MAX].contains(&wanted) || missing()? == 0 {
            return Ok(());
        }
        let free = async {
            let idle = IdleUploads::find(&self.server, slot, login, ops).await?;
            if idle.bytes() > 0 {
                // Another slot may have quota to spare.
                self.free_quota_of(login, slot, wanted).await?;
            }
            idle.free(&self.server, missing()?).await
        };
        Box::pin(free).await
    }

    /// An account's remaining quota in a slot, after extending the lease if it is below `wanted`.
    async fn free_quota_of(&self, login: &Login, slot: Slot, wanted: u64) -> Result<Option<u64>> {
        let partition = self.server.map().tree_partition(slot);
        let remaining_quota = || -> Result<Option<u64>> {
            Ok(self.quota_lease(partition, slot, login)?.map(|row| row.remaining_quota()))
        };
        for _ in 0..QUOTA_LEASE_TRY_COUNT_MAX {
            let is_short = remaining_quota()?.is_some_and(|left| left < wanted);
            if !is_short || !self.extend_lease(partition, slot, login, wanted).await? {
                break;
            }
        }
        remaining_quota()
    }

    /// Leases all of an owner's unused quota to a slot. Returns whether it has gained any.
    pub(super) async fn gather_quota(&self, slot: Slot, owner: &str) -> Result<bool> {
        let Ok(Principal::User(login)) = Principal::parse(owner) else { return Ok(false) };
        let partition = self.server.map().tree_partition(slot);
        if self.quota_lease(partition, slot, &login)?.is_none_or(|lease| lease.limit == u64::MAX) {
            return Ok(false);
        }
        self.extend_lease(partition, slot, &login, u64::MAX).await
    }

    /// The local replica's view of a slot's quota lease.
    fn quota_lease(
        &self,
        partition: PartitionId,
        slot: Slot,
        login: &Login,
    ) -> Result<Option<QuotaLeaseRow>> {
        self.server.group(partition)?.read(|state| namespace::quota_lease(&served(state), slot, login))
    }

    /// Extends a slot's quota lease. Returns false if no quota is left.
    async fn extend_lease(
        &self,
        partition: PartitionId,
        slot: Slot,
        login: &Login,
        more: u64,
    ) -> Result<bool> {
        let before = self.quota_lease(partition, slot, login)?;
        let want = before.map_or(0, |before| before.used).saturating_add(more);
        let question = ShareQuota { login: login.clone(), slot, want };
        let share = self.server.ask_slot(login_slot(login), &question).await?;
        if login_slot(login) != slot {
            self.change_lease(partition, login, slot, QuotaLeaseStep::Take(share)).await?;
        }
        let after = self.quota_lease(partition, slot, login)?;
        let remaining_quota = |row: Option<QuotaLeaseRow>| row.map(|row| row.remaining_quota());
        // Another slot may have reclaimed the quota before the response arrived; if so, ask again.
        let is_gone = after.is_some_and(|after| after.stamp == share.stamp && after.limit < share.limit);
        Ok(before.is_none() || remaining_quota(after) > remaining_quota(before) || is_gone)
    }

    async fn change_lease(
        &self,
        partition: PartitionId,
        login: &Login,
        slot: Slot,
        step: QuotaLeaseStep,
    ) -> Result<()> {
        let actor = Actor { who: format!("node/{}", self.server.node), from: None };
        let change = PeopleChange::Allot { login: login.clone(), slot, step };
        self.server.change_people(partition, actor, change).await.map(drop)
    }

    /// Extends a slot's lease from the quota of a local account.
    pub(super) async fn share_quota(&self, caller: &Caller, request: ShareQuota) -> Result<QuotaLease> {
        authorize(caller.who(), Action::ActAsNode)?;
        let ShareQuota { login, slot, want } = request;
        let (partition, home) = (self.server.login_partition(&login), login_slot(&login));
        // Without a quota, the slots compete for nothing.
        let _turn = match self.quota_lease(partition, home, &login)? {
            None => None,
            Some(_) => {
                let turn = self.lease_transfers[usize::from(home.number()) % LEASE_TRANSFER_COUNT_MAX].lock();
                let busy = |_| {
                    Error::busy(format!("many requests are using the quota of {login}: try again shortly"), 0)
                };
                Some(timeout(LEASE_TRANSFER_WAIT_MAX, turn).await.map_err(busy)?)
            }
        };
        let missing = |own: QuotaLeaseRow, share: QuotaLease| match slot == home {
            true => want.saturating_sub(own.used) > own.remaining_quota(),
            false => want.saturating_sub(share.limit) > own.remaining_quota(),
        };
        let (own, share) = self.quota_of(partition, &login, slot).await?;
        if own.is_some_and(|own| missing(own, share)) {
            self.collect_quota(&login, Some(slot)).await?;
        }
        if slot == home {
            return Ok(share);
        }
        let (own, share) = self.quota_of(partition, &login, slot).await?;
        // Repeated requests against an exhausted quota must not write to the log.
        if share.stamp == 0 || own.is_none_or(|own| own.remaining_quota() > 0) {
            self.change_lease(partition, &login, slot, QuotaLeaseStep::Give { want }).await?;
        }
        Ok(self.quota_of(partition, &login, slot).await?.1)
    }

    /// A local account's quota and one slot's lease of it.
    async fn quota_of(
        &self,
        partition: PartitionId,
        login: &Login,
        slot: Slot,
    ) -> Result<(Option<QuotaLeaseRow>, QuotaLease)> {
        let login = login.clone();
        let read = move |state: &State| {
            let own = namespace::quota_lease(state, login_slot(&login), &login)?;
            Ok((own, namespace::allotted_to(state, &login, slot)?))
        };
        self.server.read_newest(&self.server.group(partition)?, read).await
    }

    /// Reclaims unused quota from all of an account's slots but one. An unreachable slot keeps its lease.
    pub(super) async fn collect_quota(&self, login: &Login, except: Option<Slot>) -> Result<()> {
        let (partition, name) = (self.server.login_partition(login), login.clone());
        let read = move |state: &State| namespace::allotted(state, &name);
        for (slot, share) in self.server.read_newest(&self.server.group(partition)?, read).await? {
            if Some(slot) == except || share.limit == 0 {
                continue;
            }
            let question = ReturnQuota { login: login.clone(), slot, stamp: share.stamp };
            if let Ok(left) = self.server.ask_slot(slot, &question).await
                && left.limit < share.limit
            {
                self.change_lease(partition, login, slot, QuotaLeaseStep::Settle(left)).await?;
            }
        }
        Ok(())
    }

    /// Releases a local slot's unused quota.
    pub(super) async fn return_quota(&self, caller: &Caller, request: ReturnQuota) -> Result<QuotaLease> {
        authorize(caller.who(), Action::ActAsNode)?;
        let ReturnQuota { login, slot, stamp } = request;
        let partition = self.server.map().tree_partition(slot);
        self.change_lease(partition, &login, slot, QuotaLeaseStep::Return { stamp }).await?;
        let read = move |state: &State| namespace::quota_lease(state, slot, &login);
        let row = self.server.read_newest(&self.server.group(partition)?, read).await?;
        let row = row.ok_or_else(|| Error::internal("a quota lease is missing"))?;
        Ok(QuotaLease { limit: row.limit, stamp: row.stamp })
    }
}

/// The changes to files that a command makes, as far as they may concern an upload.
fn ops_of(command: &NamespaceCommand) -> Option<&[Op]> {
    match command {
        NamespaceCommand::Write { write, .. } | NamespaceCommand::Deposit { write, .. } => Some(&write.ops),
        NamespaceCommand::WriteTogether { .. } | NamespaceCommand::SaveDocument(_) => Some(&[]),
        NamespaceCommand::OnDevice(_, command)
        | NamespaceCommand::AsAccessor(_, command)
        | NamespaceCommand::Import(.., command) => ops_of(command),
        _ => None,
    }
}
