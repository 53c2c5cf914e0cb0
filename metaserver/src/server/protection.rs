//! The protection window (I-WINDOW).
//!
//! Owns: bringing the root's settings to every tree partition, releasing what purges have hidden once its time is up, and
//! ending a window that an upgrade has added before it fills a disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use env::mutant::Mutant;
use futures::future::try_join_all;
use net::Caller;
use proto::audit::Actor;
use proto::command::{NamespaceCommand, RootCommand};
use proto::map::{PartitionKind, ROOT};
use proto::people::PeopleChange;
use proto::protection::{
    ALARM_HOLD_TIME, AlarmChange, ControlProtection, FollowProtection, HiddenSpace, MeasureHidden,
    PROTECTION_WINDOW_MAX, ProtectionSettings, Shortfall, UndeleteNamespace,
};
use proto::retention::{Purged, RetentionCommand, policy_time};
use raft::Group;
use tracing::{debug, warn};
use tree::namespace::{self, HiddenPage};
use tree::root;
use types::limits::DAY_MS;
use types::{Error, Identity, Millis, Result};

use super::audit::AuditLog;
use super::core::Metaserver;
use super::holds;
use super::quotas::Quotas;
use crate::limits::{EXPIRY_PAUSE, NODE_WATCH_PERIOD, PROTECTION_CHECK_PERIOD};

/// Serves the protection settings.
#[derive(Debug)]
pub(super) struct Protector {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    quotas: Arc<Quotas>,
    /// How long a day lasts, in milliseconds.
    day_ms: u64,
    /// False if this node is configured to have no window.
    wants_window: bool,
    /// Something hidden may be due whatever the clock says.
    pub wants_release: AtomicBool,
}

impl Protector {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        quotas: Arc<Quotas>,
        day: Duration,
        wants_window: bool,
    ) -> Self {
        Self {
            server,
            audit_log,
            quotas,
            day_ms: day.as_millis() as u64,
            wants_window,
            wants_release: AtomicBool::new(false),
        }
    }

    /// The root's settings.
    pub(super) async fn settings(&self) -> Result<ProtectionSettings> {
        self.server.ask_partition(ROOT, &ControlProtection::Show).await
    }

    pub(super) async fn control(
        &self,
        caller: &Caller,
        request: ControlProtection,
    ) -> Result<ProtectionSettings> {
        match request {
            ControlProtection::Show => authorize(caller.who(), Action::ViewCluster)?,
            ControlProtection::EndAdded { .. } => {
                self.server.require_meta_node(acting_node(&caller.identity)?)?
            }
            _ => authorize(caller.who(), Action::AdministerCluster)?,
        }
        let old = self.server.read_newest(&self.server.root()?, |state| root::protection(state)).await?;
        let now = self.server.env.clock.agreed();
        let (new, target) = match request {
            ControlProtection::Show => return Ok(old),
            ControlProtection::EndAdded { .. } if !old.is_added() => return Ok(old),
            ControlProtection::EndAdded { shortage } => {
                let reason = match shortage {
                    Some(Shortfall::Data) => "a disk is nearly full",
                    Some(Shortfall::Metadata) => "a metadata disk is nearly full",
                    None => "`cluster.protection_window` is 0",
                };
                warn!("the protection window that the upgrade added ends, because {reason}");
                (
                    ProtectionSettings { window_ms: 0, earlier: shortage.and(old.earlier), ..old },
                    format!("window 0 ms at once, because {reason}"),
                )
            }
            ControlProtection::AuditReads(audits_reads) => (
                ProtectionSettings { audits_reads, ..old },
                format!("audit of reads {}", if audits_reads { "on" } else { "off" }),
            ),
            ControlProtection::Window { window_ms, .. }
                if u128::from(window_ms) > PROTECTION_WINDOW_MAX.as_millis() =>
            {
                return Err(Error::invalid(
                    "the window must be at most 90 days: the archive reaches further",
                ));
            }
            ControlProtection::Window { window_ms, at_once: true } => {
                // A stolen session of an administrator must not be enough.
                authorize(&caller.identity, Action::AdministerCluster)?;
                (
                    ProtectionSettings { window_ms, earlier: None, ..old },
                    format!("window {window_ms} ms at once"),
                )
            }
            ControlProtection::Window { window_ms, .. } => (
                old.with_window(window_ms, now, |ms| ms * self.day_ms / DAY_MS),
                format!("window {window_ms} ms"),
            ),
        };
        let new = ProtectionSettings { version: old.version + 1, ..new };
        let () =
            self.audit_log.commit_root(caller, ("protection.set", target), RootCommand::Protect(new)).await?;
        self.spread()
            .await
            .map(|()| new)
            .map_err(|e| e.context("it is set, but does not apply to all files yet"))
    }

    /// Makes every tree partition follow the root's settings now.
    async fn spread(&self) -> Result<()> {
        let follow = |id| async move { self.server.ask_partition(id, &FollowProtection(id)).await };
        let all = Vec::from_iter(self.server.map().of_kind(PartitionKind::Tree).map(follow));
        try_join_all(all).await.map(drop)
    }

    pub(super) async fn follow_protection(&self, caller: &Caller, request: FollowProtection) -> Result<()> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let group = self.server.tree_group(request.0)?;
        group.linearize().await?;
        holds::follow(&self.server, &group).await?;
        self.follow(&group, self.settings().await?).await
    }

    /// Catches up with a change that a partition has missed, or a window that has run out.
    pub(super) async fn keep_rules(self: Arc<Self>) {
        let (mut due, mut has_begun) = (env::time::now() + PROTECTION_CHECK_PERIOD, false);
        while !self.server.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if !has_begun && self.leads_added_window() {
                has_begun = self.begin_added_window().await.is_ok();
            }
            if env::time::now() < due {
                continue;
            }
            due = env::time::now() + PROTECTION_CHECK_PERIOD;
            if let Err(e) = self.yield_if_short().await {
                debug!("the protection window will be checked again: {e}");
            }
            let led = self.server.led_trees();
            let follow_all = async {
                let settings = self.settings().await?;
                try_join_all(Vec::from_iter(led.iter().map(|group| self.follow(group, settings)))).await
            };
            if !led.is_empty()
                && let Err(e) = follow_all.await
            {
                debug!("the protection settings will be checked again: {e}");
            }
        }
    }

    fn leads_added_window(&self) -> bool {
        let root = self.server.host.group(ROOT).filter(|root| root.is_leader());
        root.is_some_and(|root| root.read(|state| root::protection(state)).is_ok_and(|it| it.is_added()))
    }

    /// The command that adds it knows no configuration, and reaches no other partition.
    async fn begin_added_window(&self) -> Result<()> {
        if self.wants_window { self.spread().await } else { self.end_added_window(None).await }
    }

    async fn yield_if_short(&self) -> Result<()> {
        if self.wants_window && self.server.host.is_filling_up() {
            return self.end_added_window(Some(Shortfall::Metadata)).await;
        }
        let is_nearly_full = self.server.map().disks.values().any(|disk| disk.state.is_nearly_full());
        if is_nearly_full && self.leads_added_window() {
            return self.end_added_window(Some(Shortfall::Data)).await;
        }
        Ok(())
    }

    async fn end_added_window(&self, shortage: Option<Shortfall>) -> Result<()> {
        self.server.ask_partition(ROOT, &ControlProtection::EndAdded { shortage }).await.map(drop)
    }

    async fn follow(&self, group: &Group, settings: ProtectionSettings) -> Result<()> {
        let rules = settings.rules_at(self.server.env.clock.agreed());
        if group.read(|state| namespace::partition_rules(state))? == rules {
            return Ok(());
        }
        let () = self.server.propose(group.id(), NamespaceCommand::Protect(rules)).await?;
        self.wants_release.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// Ends old alarms, and deletes for good what has been hidden for the window. Without `now`, the clock is not trusted,
    /// and only what needs none goes.
    pub(super) async fn release(&self, group: &Arc<Group>, now: Option<Millis>) -> Result<()> {
        let (settings, day_ms) = (self.settings().await?, self.day_ms);
        let window_ms = match Mutant::WindowIgnored.is_planted() {
            true => 0,
            false => settings.window_at(now.unwrap_or(Millis(0))),
        };
        let is_over = move |since: Millis, age_ms: u64| {
            age_ms == 0
                || now.is_some_and(|now| policy_time(since, day_ms).plus(age_ms) <= policy_time(now, day_ms))
        };
        let hold_ms = ALARM_HOLD_TIME.as_millis() as u64;
        let read =
            move |state: &raft::State| namespace::expired_alarms(state, |raised| is_over(raised, hold_ms));
        for (slot, owner, device) in self.server.read(group, read).await? {
            let actor = Actor { who: Identity::Node(self.server.node).to_string(), from: None };
            let change = PeopleChange::ChangeAlarm { slot, owner, change: AlarmChange::End(device) };
            self.server.change_people(group.id(), actor, change).await?;
        }
        let mut next = Some(Bytes::new());
        while let Some(from) = next {
            let scan = move |state: &raft::State| {
                namespace::scan_hidden(state, &from, |since| is_over(since, window_ms))
            };
            let HiddenPage { slot, expired: rows, next: after, .. } = self.server.read(group, scan).await?;
            if !rows.is_empty() {
                let command = NamespaceCommand::Retention(RetentionCommand::Release { slot, rows });
                let _: Purged = self.server.propose(group.id(), command).await?;
                env::time::sleep(EXPIRY_PAUSE).await;
            }
            next = after;
        }
        Ok(())
    }

    pub(super) async fn measure_hidden(
        &self,
        caller: &Caller,
        request: MeasureHidden,
    ) -> Result<HiddenSpace> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let (group, from) = (self.server.tree_group(request.partition)?, request.from);
        let page = self
            .server
            .read_newest(&group, move |state| namespace::scan_hidden(state, &from, |_| false))
            .await?;
        Ok(HiddenSpace { count: page.count, bytes: page.bytes, next: page.next })
    }

    pub(super) async fn undelete(
        &self,
        caller: &Caller,
        UndeleteNamespace(id): UndeleteNamespace,
    ) -> Result<()> {
        authorize(caller.who(), Action::AdministerCluster)?;
        let group = self.server.group(self.server.partition_of(id))?;
        let owner = self.server.read_newest(&group, move |state| namespace::last_owner(state, id)).await?;
        let command = NamespaceCommand::Retention(RetentionCommand::Undelete(id));
        let command = AuditLog::audited(caller, ("namespace.undelete", format!("id:{id}")), command);
        let _: Purged = self.quotas.propose_with_quota(id.slot(), &owner, u64::MAX, command).await?;
        Ok(())
    }
}
