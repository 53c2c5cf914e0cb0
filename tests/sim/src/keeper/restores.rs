//! The steps that lose metadata or the site, and rehearse that.

use backup::archive::RecoveryGoal;
use env::Disk;
use env::time::sleep;
use types::Result;
use types::limits::SIM_LOG_TAIL_COUNT;

use super::state::{BACKUPS, Homes, Keeper, ensure, equip};
use crate::life::operator::Operator;
use crate::limits::KEEPER_DAY;
use crate::plan::MetadataDamage;
use crate::plan::life::FOUNDER;
use crate::restores::compare_restores;
use crate::world::World;

impl Keeper<'_> {
    /// A listed time or the newest one, with what the homes held then.
    async fn choose_goal(&self) -> Result<(RecoveryGoal, Homes)> {
        let marks = self.listed_marks().await?;
        let chosen = marks.get(self.world.random.below(marks.len() as u64 + 1) as usize).cloned();
        let (time, homes) = chosen.map_or((None, self.homes.clone()), |(time, homes)| (Some(time), homes));
        Ok((RecoveryGoal { time, ..RecoveryGoal::default() }, homes))
    }

    async fn new_site(&self, goal: RecoveryGoal, is_archiving: bool) -> Result<World> {
        let mut site = World::founded(self.world.random.u64(), SIM_LOG_TAIL_COUNT, self.trace);
        equip(&mut site, &self.share);
        site.set_clocks_by(self.world);
        site.rebuild(self.desk.disk.read("/key".as_ref())?, (goal, is_archiving)).await.map(|_| site)
    }

    async fn take_charge(&mut self, homes: Homes) -> Result<()> {
        (self.operator, self.homes) = (Operator::new(self.world).await?, homes);
        self.world.set_clock(&self.admin().env.clock);
        self.operator.settle(self.world).await
    }

    pub async fn restore_metadata(&mut self, is_from_backup: bool) -> Result<()> {
        for id in self.world.ids() {
            self.world.crash(id);
            self.world.damage_metadata(id, MetadataDamage::Lost);
        }
        let homes = if is_from_backup {
            self.world.restore(FOUNDER.id, self.backups()?).await?;
            self.of_the_living(&self.backed_up)
        } else {
            let (goal, homes) = self.choose_goal().await?;
            self.world.rebuild_metadata(goal).await.map(|_| homes)?
        };
        for id in self.world.ids() {
            self.world.start(id).await?;
        }
        self.take_charge(homes).await?;
        self.go_on(!is_from_backup).await
    }

    pub async fn restore_site(&mut self) -> Result<()> {
        self.world.ids().into_iter().for_each(|id| self.world.crash(id));
        let ((goal, homes), disk, is_partly_away) =
            (self.choose_goal().await?, self.share.disk.clone(), self.chance(2));
        compare_restores(&self.desk, goal, 2).await?;
        let mut away = self.share.objects("/archive/content".as_ref());
        away.retain(|_| is_partly_away && self.chance(2));
        away.iter().try_for_each(|path| disk.rename(path, &path.with_extension("away")))?;
        *self.world = self.new_site(goal, true).await?;
        self.take_charge(homes).await?;
        if is_partly_away {
            sleep(KEEPER_DAY / 4).await;
            self.check_health().await?;
        }
        away.iter().try_for_each(|path| disk.rename(&path.with_extension("away"), path))?;
        self.go_on(true).await
    }

    /// Garbage collection may take the content of a backup that is newer than the restored time, so another is made.
    async fn go_on(&mut self, needs_backup: bool) -> Result<()> {
        self.mark().await?;
        self.check_homes().await?;
        if needs_backup { self.back_up().await } else { Ok(()) }
    }

    pub async fn rehearse(&self) -> Result<()> {
        let mut trial = self.new_site(RecoveryGoal::default(), false).await?;
        sleep(KEEPER_DAY).await;
        let history = trial.client(0).await?.map().epoch.history();
        trial.crash(FOUNDER.id);
        let backups =
            backup::Contents::of(&*backup::open_location(&self.desk, BACKUPS, &[])?).await?.complete;
        let mut writers =
            backups.iter().map(|(_, record)| record.epoch).chain([self.archive().await?.1.newest_epoch()]);
        ensure(writers.all(|epoch| epoch.history() != history), || {
            "I-CUT: a rehearsal has written outside itself".to_owned()
        })
    }
}
