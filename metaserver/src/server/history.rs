//! Measures and bounds each person's history and metadata, and releases what is hidden for an administrator (I-WINDOW).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use chunk::manifest::parse_node;
use net::{Caller, Request};
use proto::accounts::login_slot;
use proto::command::NamespaceCommand;
use proto::history::{HistorySpace, MeasureHistory, ReleaseHidden};
use proto::map::ROOT;
use proto::people::PeopleChange;
use proto::protection::{AlarmChange, ControlProtection};
use proto::retention::{Purged, RetentionCommand};
use raft::{Group, State};
use tokio::sync::Semaphore;
use tracing::{debug, warn};
use tree::namespace::{self, HistoryContent};
use types::{Login, Principal, Result, Slot};

use super::audit::{AuditLog, actor};
use super::core::Metaserver;
use super::served::served;
use crate::copier::Copier;
use crate::history_meter::{HistoryMeter, MetadataLimits, bound_of, metadata_bound_of};
use crate::limits::{
    HISTORY_PERSON_COUNT_MAX, HISTORY_SCAN_COUNT_MAX, HISTORY_WAIT, METADATA_NOTE_COUNT_MAX,
    METADATA_NOTE_MS, SURVEY_TIMEOUT,
};
use crate::metadata_growth::MetadataGrowth;

/// Keeps one person's history or metadata from filling everybody's disks.
#[derive(Debug)]
pub(super) struct Histories {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    copier: Copier,
    meters: Mutex<BTreeMap<Login, HistoryMeter>>,
    /// When each person's metadata last stopped a write, and what the status says of it.
    refusals: Mutex<BTreeMap<Login, (u64, String)>>,
    scanning: Arc<Semaphore>,
}

impl Histories {
    pub(super) fn new(server: Arc<Metaserver>, audit_log: Arc<AuditLog>, copier: Copier) -> Self {
        let scanning = Arc::new(Semaphore::new(HISTORY_SCAN_COUNT_MAX));
        Self { server, audit_log, copier, meters: Mutex::default(), refusals: Mutex::default(), scanning }
    }

    /// Counts bytes that are uploaded to an owner's files, unless their history has reached its bound.
    pub(super) async fn admit(self: &Arc<Self>, owner: &str, slot: Slot, size: u64) -> Result<()> {
        let Ok(Principal::User(login)) = Principal::parse(owner) else { return Ok(()) };
        let Some(lease) = self.lease_of(&login, slot)? else { return Ok(()) };
        if self.with_meter(&login, |meter| meter.begin(lease, self.server.now_ms())) {
            self.measure_soon(login.clone()).await;
        }
        self.with_meter(&login, |meter| meter.admit(&login, size))
    }

    /// Counts a command that is about to add rows to what an owner has, unless those have reached their bound.
    pub(super) async fn admit_metadata(
        self: &Arc<Self>,
        owner: &str,
        slot: Slot,
        growth: MetadataGrowth,
    ) -> Result<()> {
        let Ok(Principal::User(login)) = Principal::parse(owner) else { return Ok(()) };
        // A disk that has no room at all refuses everybody by itself.
        let disk_room = self.server.host.scarce_room().filter(|room| growth.is_new && *room > 0);
        let lease = self.lease_of(&login, slot)?;
        if growth.bytes == 0 || (lease.is_none() && disk_room.is_none()) {
            return Ok(());
        }
        let limits = MetadataLimits { lease: lease.unwrap_or(u64::MAX), disk_room };
        if self.with_meter(&login, |meter| meter.begin_for_metadata(limits, self.server.now_ms())) {
            self.measure_soon(login.clone()).await;
        }
        let (admitted, excess) = self
            .with_meter(&login, |meter| (meter.admit_metadata(&login, limits, growth), meter.excess(limits)));
        if let Some(excess) = excess.filter(|_| admitted.is_err()) {
            self.note_refusal(login, excess);
        }
        admitted
    }

    /// Names the people whose metadata has lately stopped a write.
    pub(super) fn recent_refusals(&self) -> Vec<String> {
        self.refusals().values().map(|(_, note)| note.clone()).collect()
    }

    fn note_refusal(&self, login: Login, (entries, bytes): (u64, u64)) {
        let mut refusals = self.refusals();
        if refusals.len() < METADATA_NOTE_COUNT_MAX || refusals.contains_key(&login) {
            let note = format!(
                "writes were refused in the last hour because {login} has {entries} entries with {:.1} MB of metadata: see \
                 `cloudsync admin protection usage`",
                bytes as f64 / 1e6
            );
            refusals.insert(login, (self.server.now_ms(), note));
        }
    }

    fn refusals(&self) -> MutexGuard<'_, BTreeMap<Login, (u64, String)>> {
        let (mut refusals, now_ms) = (self.refusals.lock().expect("lock poisoned"), self.server.now_ms());
        refusals.retain(|_, (at_ms, _)| now_ms.saturating_sub(*at_ms) < METADATA_NOTE_MS);
        refusals
    }

    /// A slot's part of a person's quota, if they have one.
    fn lease_of(&self, login: &Login, slot: Slot) -> Result<Option<u64>> {
        let lease = self.group_of(slot)?.read(|state| namespace::quota_lease(state, slot, login))?;
        Ok(lease.map(|lease| lease.limit).filter(|limit| *limit < u64::MAX))
    }

    /// Starts the measurement that a meter has begun, and waits a little for it.
    async fn measure_soon(self: &Arc<Self>, login: Login) {
        let histories = self.clone();
        let measured = env::task::spawn(async move {
            let found = histories.measure_or_release(&login).await;
            let found = found.inspect_err(|e| debug!(%login, "history will be measured again: {e}")).ok();
            if histories.with_meter(&login, |meter| meter.finish(found, histories.server.now_ms())) {
                warn!(%login, "this person's metadata has reached its bound: see `cloudsync admin protection usage`");
            }
        });
        let _ = env::time::timeout(HISTORY_WAIT, measured).await;
    }

    pub(super) async fn measure_history(
        &self,
        caller: &Caller,
        MeasureHistory(login, slot): MeasureHistory,
    ) -> Result<HistorySpace> {
        authorize(caller.who(), Action::ActAsNode)
            .or_else(|_| authorize(caller.who(), Action::ActForAccount(&login)))?;
        let read = move |state: &State| {
            let mut space = HistorySpace::default();
            if slot == login_slot(&login) {
                let quota = namespace::quota_lease(state, slot, &login)?.map(|lease| lease.limit);
                (space.bound, space.metadata_bound) = (quota.map(bound_of), quota.map(metadata_bound_of));
                space.slots = namespace::allotted(state, &login)?.into_iter().map(|(slot, _)| slot).collect();
            }
            let owner = Principal::User(login).to_string();
            let size = namespace::metadata_size(state, slot, &owner)?;
            (space.entries, space.metadata) = (size.entries, size.bytes);
            Ok((space, namespace::history_content(state, slot, &owner)?))
        };
        let (mut space, mut content) = self.scan(slot, read).await?;
        self.expand(&mut content).await?;
        (space.visible, space.hidden) = (content.bytes(false), content.bytes(true));
        Ok(space)
    }

    /// It cannot be undone, so it needs an administrator's certificate. A meta node may release only what a window keeps
    /// that an upgrade has added.
    pub(super) async fn release_hidden(
        &self,
        caller: &Caller,
        ReleaseHidden(login, slot): ReleaseHidden,
    ) -> Result<()> {
        let is_yielding = acting_node(&caller.identity).is_ok() && self.is_window_added().await?;
        match is_yielding {
            true => self.server.require_meta_node(acting_node(&caller.identity)?)?,
            false => authorize(&caller.identity, Action::AdministerCluster)?,
        }
        let (group, owner, now) =
            (self.group_of(slot)?, Principal::User(login.clone()).to_string(), self.server.env.clock.wall());
        let who = owner.clone();
        let mut alarms =
            self.server.read_newest(&group, move |state| namespace::alarms_about(state, slot, &who)).await?;
        alarms.retain(|alarm| alarm.is_dismissed && !is_yielding);
        for alarm in alarms {
            let end = PeopleChange::ChangeAlarm {
                slot,
                owner: owner.clone(),
                change: AlarmChange::End(alarm.device),
            };
            self.server.change_people(group.id(), actor(caller), end).await?;
        }
        let mut commands =
            self.scan(slot, move |state| namespace::releases(state, slot, &owner, now)).await?;
        commands.retain(|command| !is_yielding || matches!(command, RetentionCommand::Release { .. }));
        if is_yielding && !commands.is_empty() {
            warn!(%login, "the protection window that the upgrade added releases the history of somebody at their bound");
        }
        for command in commands {
            let what = ("protection.release", login.to_string());
            let _: Purged =
                self.audit_log.commit(caller, what, slot, NamespaceCommand::Retention(command)).await?;
        }
        Ok(())
    }

    async fn is_window_added(&self) -> Result<bool> {
        Ok(self.server.ask_partition(ROOT, &ControlProtection::Show).await?.is_added())
    }

    /// A window that an upgrade has added gives up what it keeps of a person, rather than stop their uploads.
    async fn measure_or_release(&self, login: &Login) -> Result<HistorySpace> {
        let found = self.measure_all(login).await?;
        let may_gain = found.is_metadata_full() || (found.is_full() && found.hidden > 0);
        if !may_gain || !self.is_window_added().await? {
            return Ok(found);
        }
        for slot in found.slots.into_iter().chain([login_slot(login)]) {
            let request = Request::of(&ReleaseHidden(login.clone(), slot), Bytes::new());
            self.server.links.ask_slot(slot, request, SURVEY_TIMEOUT).await?.answer::<ReleaseHidden>()?;
        }
        self.measure_all(login).await
    }

    async fn measure_all(&self, login: &Login) -> Result<HistorySpace> {
        let mut sum = self.measure_in(login, login_slot(login)).await?;
        for slot in sum.slots.clone() {
            sum.include(&self.measure_in(login, slot).await?);
        }
        Ok(sum)
    }

    async fn measure_in(&self, login: &Login, slot: Slot) -> Result<HistorySpace> {
        let request = Request::of(&MeasureHistory(login.clone(), slot), Bytes::new());
        self.server.links.ask_slot(slot, request, SURVEY_TIMEOUT).await?.answer::<MeasureHistory>()
    }

    /// A large slot takes seconds, so it must not occupy one of the threads that serve reads.
    async fn scan<T: Send + 'static>(
        &self,
        slot: Slot,
        read: impl FnOnce(&State) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let (group, turn) = (self.group_of(slot)?, self.scanning.clone().acquire_owned().await);
        group.linearize().await?;
        let state = served(&group.snapshot()?);
        env::task::blocking(move || {
            let _turn = turn;
            read(&state)
        })
        .await
    }

    /// Adds the chunks of large files. Their versions share most manifest nodes too.
    async fn expand(&self, content: &mut HistoryContent) -> Result<()> {
        let (mut waiting, mut seen) = (Vec::from_iter(std::mem::take(&mut content.roots)), BTreeSet::new());
        while let Some((id, (scope, is_hidden))) = waiting.pop() {
            if !seen.insert((id, is_hidden)) {
                continue;
            }
            let node = parse_node(&self.copier.read_node(id.within(scope)).await?)?;
            for entry in node.entries {
                match node.level {
                    0 => content.insert(entry.id, entry.size, is_hidden),
                    _ => waiting.push((entry.id, (scope, is_hidden))),
                }
            }
        }
        Ok(())
    }

    fn with_meter<T>(&self, login: &Login, change: impl FnOnce(&mut HistoryMeter) -> T) -> T {
        let mut meters = self.meters.lock().expect("lock poisoned");
        if meters.len() >= HISTORY_PERSON_COUNT_MAX {
            meters.retain(|_, meter| meter.is_full());
        }
        change(meters.entry(login.clone()).or_default())
    }

    fn group_of(&self, slot: Slot) -> Result<Arc<Group>> {
        self.server.group(self.server.map().tree_partition(slot))
    }
}
