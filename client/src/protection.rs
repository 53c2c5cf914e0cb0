//! The protection window, alarms, legal holds, erasure, the audit chain and the archive.

mod holds;

use std::collections::BTreeMap;

use bytes::Bytes;
use proto::accounts::login_slot;
use proto::archive::{ArchiveSet, SetArchive};
use proto::archive::{ArchiveStatus, ArchiveTask, ArchiveTaskDone, ControlArchive};
use proto::audit_chain::{AuditHash, ChainCheck, FetchAuditChain};
use proto::history::{HistorySpace, MeasureHistory, ReleaseHidden};
use proto::keys::DestroyKeys;
use proto::map::ROOT;
use proto::protection::{
    Alarm, ControlProtection, DismissAlarm, ErasePerson, Erasure, HiddenSpace, ListAlarms, MeasureHidden,
    ProtectionSettings,
};
use types::{DeviceId, Error, KeyId, Login, NamespaceId, PartitionId, Result, TenantId};

use crate::cluster::Cluster;
use crate::limits::{DRILL_ATTEMPT_COUNT, JOB_POLL_PERIOD, SLOW_REQUEST_TIMEOUT};

impl Cluster {
    /// Shows or changes the protection settings.
    pub async fn control_protection(&self, request: ControlProtection) -> Result<ProtectionSettings> {
        self.ask(ROOT, &request).await
    }

    /// The protection window that applies now, in milliseconds.
    pub async fn protection_window(&self) -> Result<u64> {
        Ok(self.control_protection(ControlProtection::Show).await?.window_at(self.env.clock.agreed()))
    }

    /// What the cluster keeps only because of the window. Administrators only.
    pub async fn measure_hidden(&self) -> Result<HiddenSpace> {
        let mut sum = HiddenSpace::default();
        for partition in self.trees() {
            let mut next = Some(Bytes::new());
            while let Some(from) = next {
                let page = self.ask(partition, &MeasureHidden { partition, from }).await?;
                (sum.count, sum.bytes, next) = (sum.count + page.count, sum.bytes + page.bytes, page.next);
            }
        }
        Ok(sum)
    }

    /// The space that a person's history takes, and its bound. For them and administrators.
    pub async fn measure_history(&self, login: &Login) -> Result<HistorySpace> {
        let (home, request) = (login_slot(login), |slot| MeasureHistory(login.clone(), slot));
        let mut sum = self.ask_slowly(home, &request(home)).await?;
        for slot in sum.slots.clone() {
            sum.include(&self.ask_slowly(slot, &request(slot)).await?);
        }
        Ok(sum)
    }

    /// Deletes for good what the window hides of one person, except what is held. Needs an administrator's certificate.
    pub async fn release_hidden(&self, login: &Login) -> Result<()> {
        let mut slots = self.measure_history(login).await?.slots;
        slots.push(login_slot(login));
        for slot in slots {
            self.ask_slowly(slot, &ReleaseHidden(login.clone(), slot)).await?;
        }
        Ok(())
    }

    /// Destroys a tenant's keys, or only names them. `Conflict` names the holds and locks that stand in the way.
    pub async fn destroy_keys(&self, tenant: TenantId, dry_run: bool) -> Result<Vec<KeyId>> {
        Ok(self.ask_slowly(ROOT, &DestroyKeys { tenant, dry_run }).await?.keys)
    }

    /// The alarms about the files of a namespace's owner.
    pub async fn list_alarms(&self, namespace: NamespaceId) -> Result<Vec<Alarm>> {
        self.ask(namespace.slot(), &ListAlarms(namespace)).await
    }

    /// Marks an alarm as dealt with.
    pub async fn dismiss_alarm(&self, namespace: NamespaceId, device: DeviceId) -> Result<()> {
        self.ask(namespace.slot(), &DismissAlarm { namespace, device }).await
    }

    /// Erases a person, or only counts what would go. Nothing is erased while any of their files are held
    /// or locked.
    pub async fn erase_person(&self, login: &Login, tenant: TenantId, dry_run: bool) -> Result<Erasure> {
        let found = self.list_between_moves(|| self.erase_once(login, tenant, true)).await?;
        if dry_run || !found.held.is_empty() {
            return Ok(found);
        }
        let held = self.list_between_moves(|| self.erase_once(login, tenant, false)).await?.held;
        Ok(Erasure { held, ..found })
    }

    async fn erase_once(&self, login: &Login, tenant: TenantId, dry_run: bool) -> Result<Erasure> {
        // The account goes first, so that the person cannot add anything behind the erasure.
        let (mut partitions, own) = (self.trees(), self.map().tree_partition(login_slot(login)));
        partitions.sort_by_key(|partition| *partition != own);
        let mut sum = Erasure::default();
        for partition in partitions {
            let mut next = Some(Bytes::new());
            while let Some(from) = next {
                let request = ErasePerson { partition, login: login.clone(), tenant, dry_run, from };
                let page = self.ask_slowly(partition, &request).await?;
                (sum.namespaces, sum.comments, next) =
                    (sum.namespaces + page.namespaces, sum.comments + page.comments, page.next);
                sum.held.extend(page.held);
            }
        }
        Ok(sum)
    }

    /// Checks each partition's audit chain, also against where an earlier check found it. Administrators only.
    pub async fn verify_audit(
        &self,
        anchors: &BTreeMap<PartitionId, (u64, AuditHash)>,
    ) -> Result<BTreeMap<PartitionId, Result<ChainCheck>>> {
        let mut checks = BTreeMap::new();
        for partition in self.trees() {
            let mut page = self.ask(partition, &FetchAuditChain { partition, from: 0 }).await?;
            let mut check = ChainCheck::begin(&page, anchors.get(&partition).copied());
            while let Ok(state) = &mut check {
                match state.add(&page) {
                    Err(e) => check = Err(e),
                    Ok(()) if page.more => {
                        page = self.ask(partition, &FetchAuditChain { partition, from: state.next }).await?
                    }
                    Ok(()) => break,
                }
            }
            checks.insert(partition, check);
        }
        Ok(checks)
    }

    /// Shows or controls the archive. Administrators only.
    pub async fn control_archive(&self, request: ControlArchive) -> Result<ArchiveStatus> {
        match request {
            ControlArchive::Show => self.ask(ROOT, &request).await,
            _ => self.ask_slowly(ROOT, &request).await,
        }
    }

    /// Starts archiving, or changes the archive's settings. Administrators only.
    pub async fn set_archive(&self, request: &SetArchive) -> Result<ArchiveSet> {
        self.ask_slowly(ROOT, request).await
    }

    /// Changes to the unlock key that lies ready on the meta nodes.
    pub async fn change_unlock_key(&self, dry_run: bool) -> Result<()> {
        self.ask_slowly(ROOT, &proto::keys::ChangeUnlockKey { dry_run }).await
    }

    /// Runs a task on the root leader, and waits for its result. A drill starts over at a new leader.
    pub async fn run_archive_task(&self, task: ArchiveTask) -> Result<ArchiveTaskDone> {
        let attempt_count = if matches!(task, ArchiveTask::Drill { .. }) { DRILL_ATTEMPT_COUNT } else { 1 };
        for _ in 0..attempt_count {
            let id = self.env.random.u64();
            let mut status = self.control_archive(ControlArchive::Start(id, task.clone())).await?;
            while let Some((_, done)) = status.progress.task.filter(|(known, _)| *known == id) {
                if let Some(done) = done {
                    return done;
                }
                env::time::sleep(JOB_POLL_PERIOD).await;
                status = self.control_archive(ControlArchive::Show).await?;
            }
        }
        let advice = match task {
            ArchiveTask::Drill { .. } => "run it again",
            ArchiveTask::Recover { .. } => "delete its folder if there is one, and run it again",
        };
        Err(Error::unavailable(format!("it was cut short by a change of leader or settings: {advice}")))
    }

    /// For a request that may take the server many seconds.
    pub async fn ask_slowly<Q: proto::Call>(
        &self,
        route: impl Into<crate::Route>,
        request: &Q,
    ) -> Result<Q::Answer> {
        let deadline = self.deadline().max(env::time::now() + SLOW_REQUEST_TIMEOUT);
        self.ask_until(route, request, SLOW_REQUEST_TIMEOUT, deadline).await
    }
}
