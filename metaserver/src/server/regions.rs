//! Region management on the root leader: the operator's changes, new chunk indexes, and the audit that copies
//! all content after a region is added or evacuated (I-REGION).

use std::sync::Arc;

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use env::mutant::Mutant;
use jobs::Advance;
use net::{Caller, Request};
use proto::command::MapChange;
use proto::map::{ClusterMap, PartitionKind};
use proto::regions::{ChangeRegions, CopyAudit, RegionChange};
use proto::replication::{AuditCopies, CopiesAudited};
use proto::upkeep::JobKind;
use tracing::info;
use tree::{namespace, root};
use types::{Error, Result, Slot};

use super::audit::RootEntry;
use super::change::MapChanges;
use super::core::Metaserver;
use super::status::RegionFigures;
use crate::copier::Copier;
use crate::limits::{AUDIT_PAUSE_FACTOR, AUDIT_SETTLE_TIME, GC_STEP_TIMEOUT, NODE_WATCH_PERIOD};

/// How far the audit of a range of slots has come.
#[derive(Clone)]
struct AuditedRange {
    from: (Slot, Vec<u8>),
    last: Slot,
    missing: u64,
}

/// Changes regions and audits their copies.
#[derive(Debug)]
pub(super) struct Regions {
    server: Arc<Metaserver>,
    map_changes: Arc<MapChanges>,
    copier: Copier,
}

impl Regions {
    pub(super) fn new(server: Arc<Metaserver>, map_changes: Arc<MapChanges>, copier: Copier) -> Self {
        Self { server, map_changes, copier }
    }

    pub(super) async fn change_regions(&self, caller: &Caller, request: ChangeRegions) -> Result<()> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let ChangeRegions { change, dry_run } = request;
        self.server.root()?.linearize().await?;
        let map = self.server.current_map()?;
        let (event, name) = match &change {
            RegionChange::Add { name, .. } => ("region.add", name.as_str()),
            RegionChange::SetEvacuating(id, true) => ("region.evacuate", map.regions.name(*id)),
            RegionChange::SetEvacuating(id, false) => ("region.resume", map.regions.name(*id)),
            RegionChange::Remove { region, .. } => ("region.remove", map.regions.name(*region)),
            _ => return Err(Error::invalid("only the cluster makes this change")),
        };
        root::change_regions(&mut map.clone(), &change)?;
        if !dry_run {
            let entry = RootEntry::of(caller, (event, name.to_owned()));
            self.map_changes.change_audited(MapChange::Regions(change.clone()), entry).await?;
            // A removal resets the count, but the abandoned chunks are missing until they are uploaded again.
            if matches!(change, RegionChange::Remove { .. }) && map.regions.audit.missing > 0 {
                let audit = RegionChange::FinishAudit(map.regions.revision, map.regions.audit.clone());
                let what = ("region.abandon", format!("{} chunks of {name}", map.regions.audit.missing));
                let entry = RootEntry::of(caller, what);
                self.map_changes.change_audited(MapChange::Regions(audit), entry).await?;
            }
        }
        Ok(())
    }

    /// Creates the chunk index of each new region on its first live meta node.
    pub(super) async fn create_indexes(&self) -> Result<()> {
        let map = self.server.map();
        for region in map.regions.all.keys().copied().filter(|region| map.store(*region).is_err()) {
            let founder = map
                .within(region)
                .nodes
                .iter()
                .filter(|(_, node)| node.up)
                .find_map(|(id, _)| map.replica(*id));
            if let Some(founder) = founder {
                self.map_changes
                    .change_map(MapChange::Regions(RegionChange::CreateIndex(region, founder)))
                    .await?;
            }
        }
        Ok(())
    }

    /// Runs audits while this node leads the root partition.
    pub(super) async fn keep_copies(self: Arc<Self>) {
        let (mut were_all_up, mut recount_at) = (true, env::time::now());
        while !self.server.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            let map = self.server.map();
            // A region that returns may bring the chunks that were missing, and so may an upload at any time.
            let are_all_up = map.stores().all(|store| store.is_up());
            let has_returned = !std::mem::replace(&mut were_all_up, are_all_up) && are_all_up;
            let started = env::time::now();
            let is_due =
                !map.is_audited() || map.regions.audit.missing > 0 && (has_returned || recount_at <= started);
            if !is_due || self.check_audit(&map).is_err() {
                continue;
            }
            match self.audit(&map).await {
                Ok(()) => recount_at = env::time::now() + started.elapsed() * AUDIT_PAUSE_FACTOR,
                Err(e) => info!("the audit of regional copies will start again: {e}"),
            }
        }
    }

    /// Ends early when the regions change.
    async fn audit(&self, map: &ClusterMap) -> Result<()> {
        let outdated = async {
            loop {
                self.check_audit(map)?;
                env::time::sleep(NODE_WATCH_PERIOD).await;
            }
        };
        let missing = tokio::select! {
            biased;
            ended = outdated => ended,
            missing = self.count_missing(map) => missing,
        }?;
        self.check_audit(map)?;
        let audit = CopyAudit { regions: map.writable_regions(), missing };
        if audit == map.regions.audit {
            return Ok(());
        }
        info!(missing = audit.missing, "the audit of regional copies has finished");
        self.map_changes
            .change_map(MapChange::Regions(RegionChange::FinishAudit(map.regions.revision, audit)))
            .await
            .map(drop)
    }

    async fn count_missing(&self, map: &ClusterMap) -> Result<u64> {
        let (job, settled) =
            (self.server.jobs.begin(JobKind::CopyAudit).persistent(), env::time::now() + AUDIT_SETTLE_TIME);
        let mut ranges = Vec::new();
        for partition in map.partitions.iter().filter(|partition| partition.kind == PartitionKind::Tree) {
            let begin = |(first, last)| AuditedRange { from: (first, Vec::new()), last, missing: 0 };
            ranges.extend(
                map.slots_of(partition.id).into_iter().map(|it| (partition.preferred_leader(), begin(it))),
            );
        }
        job.run("copying content", ranges.clone(), |range| self.audit_page(range)).await?;
        // The second pass finds commits that were authorized under the previous map, and rows copied behind the first.
        env::time::sleep_until(settled).await;
        Ok(job.run("checking the copies", ranges, |range| self.audit_page(range)).await?.into_iter().sum())
    }

    /// Audits the next page of a range of slots, following any that move.
    async fn audit_page(&self, range: AuditedRange) -> Result<Advance<AuditedRange, u64>> {
        let (AuditedRange { from, last, missing }, map) = (range, self.server.map());
        let partition = map.tree_partition(from.0);
        let request = Request::of(&AuditCopies { epoch: map.epoch, from, last }, Bytes::new());
        let reply = self.server.links.ask(partition, request, GC_STEP_TIMEOUT).await;
        let page = reply.map_err(|e| e.context(format!("partition {partition}")))?.answer::<AuditCopies>()?;
        let missing = missing + page.missing;
        Ok(page
            .next
            .map_or(Advance::Done(missing), |from| Advance::Next(AuditedRange { from, last, missing })))
    }

    /// Fails if an audit that began with this map must not continue.
    fn check_audit(&self, initial: &ClusterMap) -> Result<()> {
        self.server.require_root_leader()?;
        let map = self.server.map();
        if self.server.is_retired()
            || map.regions.revision != initial.regions.revision
            || map.writable_regions() != initial.writable_regions()
        {
            return Err(Error::stale_epoch("the regions have changed"));
        }
        Ok(())
    }

    pub(super) async fn audit_copies(&self, caller: &Caller, request: AuditCopies) -> Result<CopiesAudited> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let (AuditCopies { epoch, from, last }, map) = (request, self.server.map());
        if map.epoch < epoch {
            return Err(Error::stale_epoch(format!("this node has no map of epoch {epoch} yet: ask again")));
        }
        // A down region's copies still count, so auditing without it would create needless ones.
        if let Some(store) = map.stores().find(|store| store.is_writable && !store.is_up()) {
            return Err(Error::unavailable(format!(
                "region {} is down: bring it back, or evacuate it",
                map.regions.name(store.region)
            )));
        }
        let (partition, end) = map.tree.from(from.0).next().expect("every slot is in a range");
        let list = move |state: &raft::State| namespace::audit_page(state, from, end.min(last));
        let (needs, next) = self.server.read_newest(&self.server.group(partition)?, list).await?;
        let mut missing = 0;
        for ((copies, scopes), content) in needs.into_iter().filter(|_| !Mutant::AuditSkipped.is_planted()) {
            missing += self.copier.job(content, scopes, copies.min(map.copies_max()))?.await?;
        }
        let beyond = Slot::new(end.number() + 1).filter(|slot| *slot <= last).map(|slot| (slot, Vec::new()));
        Ok(CopiesAudited { missing, next: next.or(beyond) })
    }

    pub(super) fn region_figures(&self) -> Option<RegionFigures> {
        self.server.require_root_leader().ok()?;
        let map = self.server.map();
        let is_up = |id| map.store(id).is_ok_and(|store| store.is_up());
        map.has_regions().then(|| RegionFigures {
            are_up: map.regions.all.iter().map(|(id, region)| (region.name.clone(), is_up(*id))).collect(),
            writable_count: map.writable_regions().len() as u64,
            is_auditing: !map.is_audited(),
            missing: map.regions.audit.missing,
        })
    }
}
