//! What the operator knows to be true, and the clients through which it is checked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use backup::BackupLocation;
use backup::archive::{Archive, Timeline};
use client::{Cluster, Endpoints, Namespace, sign_in};
use env::Env;
use env::disk::SimDisk;
use env::time::sleep;
use net::Transport;
use oracle::Session;
use proto::accounts::Proof;
use proto::archive::ControlArchive;
use proto::keys::UnlockKey;
use types::limits::SIM_CONNECT_TIMEOUT;
use types::{Error, Millis, NamespaceId, Result};

use crate::life::operator::{Operator, expect_none, until};
use crate::limits::{KEEPER_DAY, KEEPER_MARGIN};
use crate::plan::chores::Door;
use crate::trace::Trace;
use crate::world::World;
use crate::world::share::{Mounted, Share};

/// Where the automatic backups go. Every site has it mounted.
pub const BACKUPS: &str = "/offsite/backups";

/// The hash of each file at the top of a home, by name.
pub type Home = BTreeMap<String, [u8; 32]>;

/// The homes of those who have not been erased.
pub type Homes = BTreeMap<&'static str, Home>;

pub struct Keeper<'a> {
    pub world: &'a mut World,
    pub trace: &'a Trace,
    pub operator: Operator,
    pub share: Share,
    /// The operator's own machine, which outlives the sites.
    pub desk: Env,
    /// Each person's token and home.
    pub people: BTreeMap<&'static str, (Proof, NamespaceId)>,
    pub homes: Homes,
    /// What they held at some times that the archive has reached, oldest first.
    pub marks: Vec<(Millis, Homes)>,
    /// What they held at the last backup.
    pub backed_up: Homes,
    /// The doors that may be open.
    pub open: BTreeSet<Door>,
    /// Ann's public link, and the team folder.
    pub outlets: Option<(Proof, NamespaceId)>,
    /// The names of the holds on Ann.
    pub holds: BTreeSet<String>,
}

/// Gives a site the archive, and short days.
pub fn equip(world: &mut World, share: &Share) {
    world.mount(share);
    world.configure(|config| (config.meta_expiry_day, config.gc_backups) = (KEEPER_DAY, BACKUPS.to_owned()));
}

/// Fails unless a promise holds.
pub fn ensure(is_kept: bool, broken: impl FnOnce() -> String) -> Result<()> {
    if is_kept { Ok(()) } else { Err(Error::internal(broken())) }
}

impl<'a> Keeper<'a> {
    pub async fn found(world: &'a mut World, trace: &'a Trace) -> Result<Self> {
        let share = Share::new(world.random.u64());
        equip(world, &share);
        world.bootstrap().await?;
        let operator = Operator::new(world).await?;
        operator.settle(world).await?;
        let desk = Env {
            disk: Arc::new(Mounted(SimDisk::new(0), share.clone())),
            ..Env::simulated(world.random.u64())
        };
        world.set_clock(&desk.clock);
        world.set_clock(&operator.admin.env.clock);
        desk.disk.write_atomic("/key".as_ref(), &world.unlock_key()?)?;
        let (people, homes, marks, backed_up, open, holds) = Default::default();
        Ok(Self {
            world,
            trace,
            operator,
            share,
            desk,
            people,
            homes,
            marks,
            backed_up,
            open,
            outlets: None,
            holds,
        })
    }

    pub fn admin(&self) -> Arc<Cluster> {
        self.operator.admin.clone()
    }

    /// True once in this many times.
    pub fn chance(&self, count: u64) -> bool {
        self.world.random.below(count) == 0
    }

    /// The operator's own backups.
    pub fn backups(&self) -> Result<Arc<dyn BackupLocation>> {
        backup::open_location(&self.desk, "/backups", &[])
    }

    /// A person's home, freshly signed in.
    pub async fn session(&self, name: &str) -> Result<Session> {
        let (proof, home) = &self.people[name];
        self.session_with(proof, *home).await
    }

    /// A namespace, freshly signed in.
    pub async fn session_with(&self, proof: &Proof, home: NamespaceId) -> Result<Session> {
        let dialers = self.world.dialers(1);
        let addresses = Vec::from_iter(self.world.ids().into_iter().map(|id| self.world.address(id)));
        let pass = sign_in(&*dialers(None), &addresses, Transport::Quic, proof).await?.pass;
        let (env, endpoints) = (
            Env { disk: Arc::new(SimDisk::new(1)), ..self.desk.clone() },
            Endpoints { addresses, transport: Transport::Quic },
        );
        let cluster = Cluster::connect(env, dialers(Some(pass)), endpoints, SIM_CONNECT_TIMEOUT).await?;
        Ok(Session::of(cluster.clone(), Arc::new(Namespace::of(cluster, home))))
    }

    pub async fn archive(&self) -> Result<(Archive, Timeline, UnlockKey)> {
        let (archive, _, unlocking) =
            crate::restores::archive_access().open(&self.desk, &Default::default()).await?;
        Ok((archive.clone(), Timeline::open(&archive).await?, unlocking.key))
    }

    /// Waits until the archive has the present, and remembers that.
    pub async fn mark(&mut self) -> Result<()> {
        let admin = self.admin();
        let is_current = async || {
            let status = admin.control_archive(ControlArchive::Show).await?;
            let is_current =
                status.source.is_none() && status.progress.content_lag_ms.is_some_and(|lag| lag < 1500);
            expect_none((!is_current).then(|| format!("{:?}", status.progress)))
        };
        until("the archive is current", &is_current).await?;
        sleep(KEEPER_MARGIN).await;
        self.marks.push((self.desk.clock.wall(), self.homes.clone()));
        sleep(KEEPER_MARGIN).await;
        until("the archive is current", &is_current).await
    }

    /// The marks that the archive lists, of those who have not been erased.
    pub async fn listed_marks(&self) -> Result<Vec<(Millis, Homes)>> {
        let spans = self.archive().await?.1.spans().await?;
        let listed = self
            .marks
            .iter()
            .filter(|(time, _)| spans.iter().any(|span| (span.from..=span.until).contains(time)));
        Ok(listed.map(|(time, homes)| (*time, self.of_the_living(homes))).collect())
    }

    pub fn of_the_living(&self, homes: &Homes) -> Homes {
        homes.clone().into_iter().filter(|(name, _)| self.homes.contains_key(name)).collect()
    }
}
