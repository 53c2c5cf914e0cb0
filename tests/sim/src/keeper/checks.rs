//! The promises that hold after every step, each checked as a user would.

use std::sync::Arc;

use backup::archive::{ArchivedFiles, RecoveryGoal};
use client::health::Health;
use client::{Blocks, Namespace};
use futures::TryStreamExt;
use proto::archive::{ArchiveTask, ArchiveTaskDone, ControlArchive};
use proto::keys::DestroyKeys;
use proto::namespace::Kind;
use types::{Login, Millis, NamespaceId, NamespaceName, Path, Result, TenantId};

use super::everyday::{BUCKET, folder};
use super::state::{Home, Homes, Keeper, ensure};
use crate::plan::chores::Door;
use crate::restores::scratch;

impl Keeper<'_> {
    pub async fn check(&self) -> Result<()> {
        self.check_homes().await?;
        self.check_access().await?;
        self.check_protection().await?;
        // Nothing is pruned while the points are read.
        self.world.ids().into_iter().for_each(|id| self.world.pause(id));
        let checked = self.check_points().await;
        self.world.ids().into_iter().for_each(|id| self.world.resume(id));
        checked?;
        self.operator.settle(self.world).await
    }

    pub async fn read_home(&self, name: &str) -> Result<Home> {
        let (home, mut found) = (self.session(name).await?, Home::new());
        for entry in home
            .namespace
            .list_whole_dir(&Path::root())
            .await?
            .into_iter()
            .filter(|entry| entry.kind == Kind::File)
        {
            let opened =
                home.namespace.open_version(&Path::parse(&format!("/{}", entry.name))?, None).await?;
            found.insert(entry.name, home.read(opened, None).await?.0);
        }
        Ok(found)
    }

    /// Everybody has their files, held or not, and what was erased cannot be read.
    pub async fn check_homes(&self) -> Result<()> {
        for name in self.people.keys() {
            judge(name, self.read_home(name).await, self.homes.get(name), "in the cluster")?;
        }
        Ok(())
    }

    /// Where files may be unreadable, the cluster has to say so.
    pub async fn check_health(&self) -> Result<()> {
        let admin = self.admin();
        let mut health = Health::of(&admin.fetch_status().await?);
        health.judge_chunks(&Blocks::new(admin.clone()).stats().await?);
        health.judge_archive(&admin.control_archive(ControlArchive::Show).await?);
        if health.is_good() {
            self.check_homes().await.map_err(|e| e.context("I-HEAL: the cluster is called healthy"))
        } else {
            Ok(())
        }
    }

    async fn check_access(&self) -> Result<()> {
        let (ann, bob) = (self.session("ann").await?, self.session("bob").await?);
        let team = Arc::new(Namespace::of(bob.cluster.clone(), folder(&ann, "/team").await?));
        let sees_secret = async {
            let (namespace, at) = team.follow(&Path::parse("/inner/secret")?).await?;
            namespace.stat(&at).await
        };
        let settings = ann.cluster.fetch_bucket(&NamespaceName::parse(BUCKET)?).await?.objects.settings;
        let (link, staff) = self.outlets.as_ref().expect("they are made first");
        let doors = [
            (Door::Link, self.session_with(link, folder(&ann, "/public").await?).await.is_ok()),
            (
                Door::Team,
                Namespace::of(bob.cluster.clone(), *staff).list_whole_dir(&Path::root()).await.is_ok(),
            ),
            (Door::Share, team.list_whole_dir(&Path::root()).await.is_ok()),
            (Door::Subfolder, sees_secret.await.is_ok_and(|found| found.is_some())),
            (Door::Policy, settings.contains_key("policy")),
        ];
        doors.into_iter().try_for_each(|(door, is_open)| {
            ensure(!is_open || self.open.contains(&door), || {
                format!("I-ACL: the {door:?} that was closed is open")
            })
        })
    }

    /// Tries every way to destroy what is held or locked.
    async fn check_protection(&self) -> Result<()> {
        let (admin, ann) = (self.admin(), self.session("ann").await?);
        let is_locked = !self.bucket().await?.list(("", ""), None, (false, 1)).await?.lines.is_empty();
        if !is_locked && self.holds.is_empty() {
            return Ok(());
        }
        let mut buckets = vec![ann.cluster.fetch_bucket(&NamespaceName::parse(BUCKET)?).await?.id];
        if !self.holds.is_empty() {
            let name = NamespaceName::parse(&format!("later{}", self.world.random.u64()))?;
            buckets.push(ann.cluster.create_bucket(&name, Vec::new()).await?);
        }
        for id in buckets {
            ensure(ann.cluster.delete_namespace(id, true).await.is_err(), || {
                format!("I-HOLD: bucket {id} was deleted")
            })?;
        }
        let _ = admin.erase_person(&Login::parse("ann")?, TenantId::FIRST, false).await;
        let _ = admin.ask_root(&DestroyKeys { tenant: TenantId::FIRST, dry_run: false }).await;
        judge("ann", self.read_home("ann").await, self.homes.get("ann"), "after attempts to destroy them")
            .map_err(|e| e.context("I-HOLD"))
    }

    /// Reads both ends and a random second of every span, and compares the listed marks.
    async fn check_points(&self) -> Result<()> {
        for span in self.archive().await?.1.spans().await? {
            let within = span.from.plus(self.world.random.below(span.until.since(span.from) + 1));
            for time in std::collections::BTreeSet::from([span.from, within, span.until]) {
                self.check_point(time, None).await?;
            }
        }
        let marks = self.listed_marks().await?;
        match marks.get(self.world.random.below(marks.len().max(1) as u64) as usize) {
            Some((time, homes)) => self.check_point(*time, Some(homes)).await,
            None => Ok(()),
        }
    }

    async fn check_point(&self, time: Millis, homes: Option<&Homes>) -> Result<()> {
        let ((_, timeline, unlock), place) = (self.archive().await?, format!("in the archive at {time}"));
        let (mut scratch, goal) =
            (scratch(&self.desk), RecoveryGoal { time: Some(time), ..RecoveryGoal::default() });
        // Every other second is read as in a cluster that is too large to load.
        scratch.budget.row_size *= time.0 / 1000 % 2;
        let ids = Vec::from_iter(self.people.values().map(|(_, home)| *home));
        let visit = move |files: &Arc<ArchivedFiles>| {
            ids.iter().flat_map(|home| files.walk(*home, &Path::root())).flatten().for_each(drop);
            Ok(())
        };
        let opened = ArchivedFiles::open((&timeline, &scratch), goal, &unlock, visit).await;
        let (files, ()) = opened.map_err(|e| e.context(format!("I-CUT: {place}")))?;
        for (name, (_, home)) in &self.people {
            let found = read_archived(&files, *home).await;
            let any = found.clone().unwrap_or_default();
            judge(
                name,
                found,
                homes.map_or(self.homes.get(name).map(|_| &any), |homes| homes.get(name)),
                &place,
            )?;
        }
        Ok(())
    }

    pub async fn check_drill(&self) -> Result<()> {
        let done = self.admin().run_archive_task(ArchiveTask::Drill { is_full: true }).await?;
        ensure(matches!(&done, ArchiveTaskDone::Drilled(report) if report.problem.is_none()), || {
            format!("I-CUT: {done:?}")
        })
    }
}

async fn read_archived(files: &Arc<ArchivedFiles>, home: NamespaceId) -> Result<Home> {
    let mut found = Home::new();
    for entry in files.walk(home, &Path::root())? {
        let entry = entry?;
        if entry.kind == Kind::File {
            let bytes = files.read(&entry).try_collect::<Vec<_>>().await?.concat();
            found.insert(entry.path, *blake3::hash(&bytes).as_bytes());
        }
    }
    Ok(found)
}

/// `want` is `None` for somebody who has been erased.
fn judge(name: &str, found: Result<Home>, want: Option<&Home>, place: &str) -> Result<()> {
    match (found, want) {
        (found, None) => {
            ensure(found.is_err(), || format!("I-ERASE: the files of {name} can be read {place}"))
        }
        (Ok(found), Some(want)) => {
            ensure(found == *want, || format!("I-CUT: {name} has other files {place}: {:?}", found.keys()))
        }
        (Err(e), Some(_)) => Err(e.context(format!("I-READ: the files of {name} {place}"))),
    }
}
