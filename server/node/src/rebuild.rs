//! Rebuilds a cluster from its archive and its unlock key, beginning with one node or several, on empty machines.
//!
//! Owns: a new node's identity and store. `backup` replays the archive, and `tree` rewrites the rows.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use backup::archive::{
    Archive, ArchiveHeader, ArchiveKey, Meeting, MeetingPlace, MeetingSeat, Recovery, RecoveryGoal, Timeline,
    is_damage, retention_of,
};
use env::Env;
use env::task::boxed;
use kv::Overlay;
use metaserver::Unlocking;
use proto::audit::AuditEvent;
use proto::command::{LEVEL_KEEP, LEVEL_NEWEST};
use proto::map::Role;
use tree::restore::rewrite;
use tree::root::{self, NewSite};
use types::{Error, Millis, NodeId, Result, StoreUuid};

pub use crate::archives::scratch_space;
use crate::archives::{SCRATCH, last_archive};
use crate::config::NodeConfig;
use crate::home::Home;
use crate::platform::Platform;
use crate::restore::{FromArchive, Restored, Restoring, SameSite, new_membership, own_backup};
pub use crate::restored_store::{REPORT_FILE, bucket_narrowing, restore_event};
use crate::restored_store::{RowSources, open_new_store, save_report};
use crate::setup::new_node;
use crate::store::StoreRecord;
use crate::unlock;
pub use crate::unlock::KEY_FILE;
pub use tree::cut::AccessDifference;

/// The file that names the store of an unfinished rebuild.
const REBUILDING: &str = "rebuilding";

/// An archive, and what opens it.
#[derive(Clone, Copy, Debug)]
pub struct ArchiveAccess<'a> {
    /// A directory, or `s3://BUCKET/PREFIX`.
    pub location: &'a str,
    /// The variables that give access to the bucket.
    pub variables: &'a [(String, String)],
    /// A copy of the unlock key. A passphrase comes from the configuration instead.
    pub key: Option<&'a Path>,
}

impl ArchiveAccess<'_> {
    /// Opens the archive. `Denied` for the wrong key.
    pub async fn open(&self, env: &Env, config: &NodeConfig) -> Result<(Archive, ArchiveKey, Unlocking)> {
        let header = ArchiveHeader::read(env, self.location, self.variables).await?;
        let unlocking = unlock::from_copy(env, config, self.key, header.derivation)?;
        let unlocking =
            unlocking.ok_or_else(|| Error::invalid("name a copy of the unlock key with --key"))?;
        let key = ArchiveKey::new(&unlocking.key, header.cluster);
        Ok((Archive::open(env, self.location, self.variables, &key).await?, key, unlocking))
    }
}

/// The result of a rebuild.
#[derive(Debug)]
pub struct Rebuilt {
    /// The node on this machine.
    pub node: NodeId,
    /// It has everything that was acknowledged before this time.
    pub time: Millis,
    /// The newest point of the archive.
    pub newest: Millis,
    /// The damage that was accepted, and what else the archive may lack.
    pub damage: Vec<Error>,
    /// How access differs from that at the restored time, and from the last that the archive knew.
    pub differences: Vec<AccessDifference>,
    /// The other meta nodes, whose metadata must be discarded.
    pub others: Vec<NodeId>,
    /// The cluster of which this is a shared rehearsal has archived further changes since that began.
    pub is_outdated: bool,
}

/// Prepares a first node of the rebuilt cluster, with the others at the `place` if there is one. It can be run again after
/// an interruption. `Exists` unless the data directory is empty. Without `is_archiving`, the new cluster only reads the archive.
#[boxed]
pub async fn rebuild(
    env: &Env,
    (platform, config): (Arc<dyn Platform>, &NodeConfig),
    access: &ArchiveAccess<'_>,
    (goal, is_archiving): (RecoveryGoal, bool),
    place: Option<&MeetingPlace>,
) -> Result<Rebuilt> {
    if !config.roles.contains(&Role::Meta) {
        return Err(Error::invalid("a node without the role \"meta\" holds no metadata: choose another one"));
    }
    if let Some(place) = place {
        check_apart(env, place, (access, config)).await?;
    }
    let (archive, key, unlocking) = access.open(env, config).await?;
    let timeline = Timeline::open(&archive).await?;
    let home = Home::lock(env, &config.data)?;
    let uuid = claim(env, &home)?;
    let scratch = scratch_space(env, platform.clone(), home.join(SCRATCH));
    let own = MeetingSeat {
        node: new_node(config, Some(&StoreRecord::first(uuid))),
        free: scratch.free()?,
        terms: shared_terms(config, access, (goal, is_archiving)),
        start: (env.clock.wall(), env.random.u64()),
    };
    let meeting = match place {
        Some(place) => Some(Meeting::join(env, place, &key, own.clone()).await?),
        None => None,
    };
    let replayed = match &meeting {
        Some(meeting) => Recovery::shared(meeting, &archive, &scratch, goal).await,
        None => {
            Recovery::of(&timeline, &scratch, goal).await.map(|all| (all, timeline, vec![BTreeSet::new()]))
        }
    };
    let (recovery, timeline, shares) = replayed.map_err(advised)?;
    let (seats, position) =
        meeting.as_ref().map_or((vec![own], 0), |meeting| (meeting.seats.clone(), meeting.own));
    let (newest, (now, chance)) = (recovery.newest.root(), seats[0].start);
    let old = recovery.newest.map()?;
    // If a note says otherwise, the archiver takes that.
    let retention = root::archive_ledger(newest)?
        .target
        .map(|(_, retention)| retention)
        .or(retention_of(&archive).await?)
        .unwrap_or_default();
    let site = NewSite {
        nodes: seats.into_iter().map(|seat| seat.node).zip(shares).collect(),
        epoch: root::restored_epoch(old.epoch.max(timeline.newest_epoch()), now, chance),
        profile: config.cluster.profile,
        pg_count: config.cluster.pg_count,
        tree: recovery.then.owners.clone(),
        source: key.place(access.location, access.variables),
        retention: is_archiving.then_some(retention),
        now,
    };
    let (map, changes) = {
        let mut rows = Overlay::new(newest);
        rewrite(&mut rows, root::with_ring(newest, &recovery.key_ring(&unlocking.key)?)?);
        root::rebuilt_root(&rows, site)?
    };
    let node = *map.nodes.keys().nth(position).expect("each machine has a node");
    let number = map.replica(node).map(|replica| replica.store());
    let store = StoreRecord { number, founded: true, ..StoreRecord::first(uuid) };
    // The mark of a rehearsal is a row of that level.
    let level = if is_archiving { recovery.level() } else { recovery.level().max(LEVEL_KEEP) };
    let event = AuditEvent {
        time: now,
        ..restore_event(env, "archive.restore", access.location, recovery.then.time)
    };
    let partitions =
        Vec::from_iter(map.partitions.iter().filter(|partition| partition.voters == [node]).cloned());
    let new = open_new_store(env, &*platform, &home, (&store, node))?;
    let differences = RowSources { backup: None, recovery: Some(&recovery), level, event }
        .fill(&new, (&map, &partitions), changes)
        .await?;
    new.finish(&[])?;
    let (differences, is_outdated) = match &meeting {
        Some(meeting) => end_together(meeting, &timeline, differences, is_archiving).await?,
        None => (differences, false),
    };
    let membership =
        new_membership(env, &*platform, (config, &home), (newest, &unlocking), (map.cluster, node))?;
    save_report(env, &home, &differences)?;
    home.prepare(&membership, &map, |home| {
        unlock::save(env, home, &unlocking.how)?;
        store.save(home)
    })?;
    home.remove(REBUILDING)?;
    Ok(Rebuilt {
        node,
        time: recovery.then.time,
        newest: recovery.newest.time,
        damage: recovery.damage,
        differences,
        others: Vec::new(),
        is_outdated,
    })
}

/// Restores only the metadata, onto a stopped node of a cluster that still has its disks. It is a restore of the base
/// before the goal, with later trees: the chunks that this base's index lacks are taken in from the disks afterwards.
#[boxed]
pub async fn rebuild_metadata(
    env: &Env,
    (platform, config): (Arc<dyn Platform>, &NodeConfig),
    access: &ArchiveAccess<'_>,
    (goal, node): (RecoveryGoal, Option<NodeId>),
) -> Result<Rebuilt> {
    let (archive, key, unlocking) = access.open(env, config).await?;
    let (timeline, home, bases) =
        (Timeline::open(&archive).await?, Home::lock(env, &config.data)?, archive.as_backups());
    // The disks have what the archive has not received yet.
    let goal =
        RecoveryGoal { accepts_missing_content: goal.accepts_missing_content || goal.time.is_none(), ..goal };
    let recovery = Recovery::of(&timeline, &scratch_space(env, platform.clone(), home.join(SCRATCH)), goal)
        .await
        .map_err(advised)?;
    let from = Restoring { place: &bases, name: None, node, key: access.key };
    let base = backup::find(&bases, Some(&recovery.base)).await?;
    let base = if home.is_prepared() { own_backup(&bases, &home, base).await? } else { base };
    let site = SameSite::check((env, &*platform), (config, &home), &from, base).await?;
    let (time, newest, source) =
        (recovery.then.time, recovery.newest.time, Some(key.place(access.location, access.variables)));
    let later = FromArchive {
        ring: recovery.key_ring(&unlocking.key)?,
        recovery,
        epoch: timeline.newest_epoch(),
        source,
    };
    let Restored { node, differences, others, .. } =
        site.restore(Some(&later), restore_event(env, "archive.restore", access.location, time)).await?;
    let mut damage = later.recovery.damage;
    if let Some((last, _)) =
        last_archive(&home).filter(|(last, is_on)| !is_on || last.location != access.location)
    {
        let what = if last.location == access.location {
            "was turned off".to_owned()
        } else {
            format!("was last at {}", last.location)
        };
        let doubt = format!(
            "revocations, holds and erasures since its newest point may be undone: the archive {what}"
        );
        damage.push(Error::not_found(doubt));
    }
    Ok(Rebuilt { node, time, newest, damage, differences, others, is_outdated: false })
}

/// The operator is told to delete the place afterwards.
async fn check_apart(
    env: &Env,
    place: &MeetingPlace,
    (access, config): (&ArchiveAccess<'_>, &NodeConfig),
) -> Result<()> {
    let path = Path::new(&place.location);
    let refusal =
        |what| Err(Error::invalid(format!("{} is in {what}: choose another place to meet", path.display())));
    let mut own = config.disks.iter().chain([&config.data]).filter_map(|dir| std::path::absolute(dir).ok());
    if own.any(|dir| path.starts_with(dir)) {
        return refusal("a directory of this node");
    }
    // A link may lead there too.
    for dir in path.ancestors().filter(|_| path.is_absolute()) {
        if ArchiveHeader::read(env, &dir.display().to_string(), &[]).await.is_ok() {
            return refusal("an archive");
        }
    }
    if path.starts_with(access.location) { refusal("the archive") } else { Ok(()) }
}

/// Waits until all machines have loaded. Returns the differences of all, and whether the archive has gone on meanwhile.
async fn end_together(
    meeting: &Meeting,
    timeline: &Timeline,
    differences: Vec<AccessDifference>,
    is_archiving: bool,
) -> Result<(Vec<AccessDifference>, bool)> {
    // Another attempt would not catch up, as it does on one machine.
    let is_outdated = timeline.is_outdated().await?;
    if is_outdated && is_archiving {
        return Err(Error::conflict(
            "the old cluster has archived further changes since this restore began, perhaps revocations: stop it, and \
             begin again on all machines with an empty place to meet",
        ));
    }
    let all = BTreeSet::from_iter(meeting.exchange("loaded", differences).await?.concat());
    Ok((all.into_iter().collect(), is_outdated))
}

/// The settings that decide what cluster a machine takes itself to be a part of.
fn shared_terms(
    config: &NodeConfig,
    access: &ArchiveAccess<'_>,
    (goal, is_archiving): (RecoveryGoal, bool),
) -> Vec<(String, String)> {
    let flag = |is_set| if is_set { "set" } else { "not set" }.to_owned();
    let terms = [
        ("the program's feature level", LEVEL_NEWEST.to_string()),
        ("the archive", access.location.to_owned()),
        ("--to", goal.time.map_or(flag(false), |time| format!("@{}", time.0 / 1000))),
        ("--accept-missing-content", flag(goal.accepts_missing_content)),
        ("--accept-damage", flag(goal.accepts_damage)),
        ("--read-only", flag(!is_archiving)),
        ("`region`", format!("{:?}", config.location().region)),
        ("`cluster.profile`", config.cluster.profile.to_string()),
        ("`cluster.pg_count`", config.cluster.pg_count.to_string()),
    ];
    terms.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Adds what to do to an error about a damaged object.
pub fn advised(error: Error) -> Error {
    let advice = format!("{}: put it back, or add --accept-damage to take what can be read", error.message());
    if is_damage(&error) { error.reworded(advice) } else { error }
}

/// Chooses the new store. After an interruption that is the same one, by which other machines know this one, but emptied.
fn claim(env: &Env, home: &Home) -> Result<StoreUuid> {
    if home.is_prepared() {
        let advice =
            match home.has(REPORT_FILE) && StoreRecord::load(home).is_ok_and(|store| store.starts == 0) {
                true => "its restore has ended, so start it. Only a new restore needs an empty directory",
                false => "choose an empty directory, or add --keep-disks if only the metadata is lost",
            };
        return Err(Error::exists(format!(
            "{} already belongs to a node: {advice}",
            home.join("").display()
        )));
    }
    if home.has(REBUILDING) {
        let uuid: StoreUuid = home.load(REBUILDING)?;
        let dir = home.join(format!("meta/{uuid}"));
        if env.disk.exists(&dir) {
            env.disk.remove_dir_all(&dir)?;
        }
        return Ok(uuid);
    }
    let uuid = StoreUuid(env.random.bytes());
    home.save(REBUILDING, &uuid).map(|()| uuid)
}
