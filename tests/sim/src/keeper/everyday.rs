//! The steps that leave the site standing.

use std::sync::Arc;

use bytes::Bytes;
use client::{Blocks, Bucket, Drive, NewLink, NewTeam, sign_in};
use env::time::{Duration, sleep};
use net::Transport;
use oracle::Session;
use proto::accounts::{CreateAccount, Proof};
use proto::archive::{ArchiveRetention, SetArchive};
use proto::holds::ChangeHold;
use proto::keys::{CreateTenant, DestroyKeys};
use proto::map::PartitionKind;
use proto::namespace::{DirRef, Expect, Op};
use proto::objects::{BucketChange, Details, Lock, ObjectOp};
use proto::retention::PurgeItem;
use proto::rewind::Undoing;
use proto::shares::{AccessRole, ChangeAccess, CloseFolder};
use types::limits::DAY_MS;
use types::{Login, NamespaceId, NamespaceName, NodeId, ObjectKey, Path, Principal, Result, TenantId};

use super::state::{Keeper, ensure};
use crate::inject;
use crate::life::operator::until;
use crate::limits::{KEEPER_DAY, KEEPER_MARGIN};
use crate::plan::FaultKind;
use crate::plan::chores::{Chore, Door};
use crate::plan::life::{self, FOUNDER, Hardware, Procedure, pick};
use crate::world::share::ARCHIVE;

/// Ann's bucket.
pub const BUCKET: &str = "site";
const PUBLIC: &str =
    r#"{"Statement":[{"Action":"s3:GetObject","Effect":"Allow","Principal":"*","Resource":"*"}]}"#;
/// The only person in the second tenant.
const TENANT_MEMBER: &str = "tom";

/// The namespace of a folder in a home, which this shares if it has none.
pub async fn folder(home: &Session, path: &str) -> Result<NamespaceId> {
    let (namespace, at) = home.namespace.follow(&Path::parse(path)?).await?;
    Ok(namespace
        .apply(Op::Share { dir: DirRef::Path(at) }, 0)
        .await?
        .namespace
        .expect("sharing names the namespace"))
}

impl Keeper<'_> {
    /// Makes the people, opens all doors, and sets up the archive and a first backup.
    pub async fn furnish(&mut self) -> Result<()> {
        let (admin, password) = (self.admin(), "correct horse".to_owned());
        for name in ["ann", "bob", "eve", TENANT_MEMBER] {
            let tenant = if name == TENANT_MEMBER {
                admin.ask_root(&CreateTenant {}).await?.tenant
            } else {
                TenantId::FIRST
            };
            let login = Login::parse(name)?;
            admin
                .create_account(CreateAccount {
                    login: login.clone(),
                    tenant,
                    name: String::new(),
                    email: String::new(),
                    password: Some(password.clone()),
                    quota: None,
                })
                .await?;
            let proof = Proof::Password {
                login,
                password: password.clone(),
                code: None,
                device: "laptop".to_owned(),
            };
            let signed = sign_in(
                &*self.world.dialers(1)(None),
                &[self.world.address(FOUNDER.id)],
                Transport::Quic,
                &proof,
            )
            .await?;
            self.people
                .insert(name, (Proof::Token(signed.token.expect("a password gives a token")), signed.home));
            self.homes.insert(name, Default::default());
        }
        let ann = self.session("ann").await?;
        ann.namespace
            .apply(
                Op::Mkdir {
                    path: Path::parse("/team/inner/secret")?,
                    parents: true,
                    attributes: Default::default(),
                },
                0,
            )
            .await?;
        ann.cluster.create_bucket(&NamespaceName::parse(BUCKET)?, vec![BucketChange::Lockable]).await?;
        self.open.extend([Door::Subfolder, Door::Link]);
        self.make_outlets(&ann).await?;
        self.toggle(Door::Team).await?;
        self.toggle(Door::Share).await?;
        self.toggle(Door::Policy).await?;
        self.work().await?;
        let set = SetArchive {
            location: ARCHIVE.into(),
            otherwise: ArchiveRetention { days: 2, daily: 6, years: 0 },
            ..Default::default()
        };
        until("the archive is set", async || admin.ask_root(&set).await.map(drop)).await?;
        self.mark().await?;
        self.back_up().await
    }

    async fn make_outlets(&mut self, ann: &Session) -> Result<()> {
        let mkdir =
            Op::Mkdir { path: Path::parse("/public")?, parents: false, attributes: Default::default() };
        let (namespace, inode, role) =
            (ann.namespace.id(), ann.namespace.apply(mkdir, 0).await?.inode, AccessRole::Viewer);
        let new = NewLink {
            namespace,
            inode,
            role,
            password: None,
            valid_ms: None,
            name: "l".into(),
            download_limit: None,
        };
        let (token, mut team) =
            (ann.cluster.create_link(&Login::parse("ann")?, new).await?, NewTeam::default());
        team.name = "staff".to_owned();
        let folder = self.admin().create_team(TenantId::FIRST, team).await?.1;
        self.outlets = Some((Proof::Link { token, password: None, is_counted: false }, folder));
        Ok(())
    }

    /// Everybody but Bob saves a file that is inline, and replaces one that is a chunk.
    pub async fn work(&mut self) -> Result<()> {
        for name in Vec::from_iter(self.homes.keys().copied().filter(|name| *name != "bob")) {
            let (home, number) = (self.session(name).await?, self.world.random.u64());
            let large = format!("large{}", number % 3);
            // A backup has no content, so only a file that none has is purged.
            save(&home, "draft", format!("{number:021}").repeat(400).into()).await?;
            sleep(Duration::from_millis(number % 1500)).await;
            let removed = home
                .namespace
                .apply(Op::Remove { path: Path::parse("/draft")?, expect: Expect::Any, recursive: false }, 0)
                .await?;
            let purged = home.cluster.purge(home.namespace.id(), &[PurgeItem::Removed(removed.seq)]).await;
            let is_held = name == "ann" && !self.holds.is_empty();
            ensure(purged.as_ref().is_ok_and(|each| each[0].is_ok()) != is_held, || {
                format!("I-HOLD: {name} purges with {purged:?} under {:?}", self.holds)
            })?;
            for (file, count) in [("small".to_owned(), 1), (large, 400)] {
                let bytes = Bytes::from(format!("{number:020}").repeat(count));
                self.homes.entry(name).or_default().insert(file.clone(), *blake3::hash(&bytes).as_bytes());
                save(&home, &file, bytes).await?;
            }
        }
        Ok(())
    }

    pub async fn toggle(&mut self, door: Door) -> Result<()> {
        let (ann, opens) = (self.session("ann").await?, !self.open.remove(&door));
        self.open.extend(opens.then_some(door));
        match door {
            Door::Share => {
                let changes = vec![(Principal::parse("user/bob")?, opens.then_some(AccessRole::Viewer))];
                ann.cluster
                    .change_access(ChangeAccess {
                        namespace: folder(&ann, "/team").await?,
                        changes,
                        valid_ms: None,
                        partly: false,
                        message: String::new(),
                    })
                    .await
                    .map(drop)
            }
            Door::Link => {
                let mut rules = self.admin().fetch_rules(TenantId::FIRST).await?.0;
                rules.link_makers = (!opens).then(Vec::new);
                self.admin().set_rules(TenantId::FIRST, rules).await
            }
            Door::Team => {
                let changes = vec![(Principal::parse("user/bob")?, opens.then_some(AccessRole::Viewer))];
                let namespace = self.outlets.as_ref().expect("they are made first").1;
                self.admin()
                    .change_access(ChangeAccess {
                        namespace,
                        changes,
                        valid_ms: None,
                        partly: false,
                        message: String::new(),
                    })
                    .await
                    .map(drop)
            }
            Door::Subfolder => {
                let namespace = folder(&ann, "/team/inner").await?;
                ann.cluster
                    .ask(namespace.slot(), &CloseFolder { namespace, is_closed: !opens })
                    .await
                    .map(drop)
            }
            Door::Policy => {
                let bucket = ann.cluster.fetch_bucket(&NamespaceName::parse(BUCKET)?).await?.id;
                ann.cluster
                    .change_bucket(
                        bucket,
                        vec![BucketChange::Set("policy".to_owned(), opens.then(|| PUBLIC.into()))],
                    )
                    .await
            }
        }
    }

    pub async fn change_holds(&mut self) -> Result<()> {
        for _ in 0..=self.world.random.below(3) {
            let (name, namespace) = (format!("case {}", self.world.random.below(2)), self.people["ann"].1);
            let reason = (!self.holds.remove(&name)).then(|| name.clone());
            self.holds.extend(reason.clone());
            self.admin()
                .ask(
                    namespace.slot(),
                    &ChangeHold { namespace, name: Some(name), reason, reserved: Default::default() },
                )
                .await?;
        }
        Ok(())
    }

    pub async fn bucket(&self) -> Result<Arc<Bucket>> {
        let cluster = self.session("ann").await?.cluster;
        let id = cluster.fetch_bucket(&NamespaceName::parse(BUCKET)?).await?.id;
        Ok(Arc::new(Bucket::of(cluster.clone(), Arc::new(Blocks::new(cluster)), id)))
    }

    pub async fn lock(&self) -> Result<()> {
        let (bucket, lock) =
            (self.bucket().await?, Lock { until: self.desk.clock.wall().plus(DAY_MS), ..Lock::default() });
        let content = bucket.store(4, futures::stream::iter([Ok(Bytes::from_static(b"kept"))])).await?;
        let (key, about) = (ObjectKey::parse("record")?, Details { lock, ..Details::default() });
        bucket.apply(ObjectOp::Put { key, condition: Default::default(), content, about }).await.map(drop)
    }

    pub async fn erase(&mut self) -> Result<()> {
        let name = pick(&["eve", TENANT_MEMBER], &self.world.random);
        match self.homes.remove(name) {
            None => Ok(()),
            Some(_) if name == TENANT_MEMBER => self
                .admin()
                .ask_root(&DestroyKeys { tenant: TenantId::FIRST.next(), dry_run: false })
                .await
                .map(drop),
            Some(_) => {
                self.admin().erase_person(&Login::parse(name)?, TenantId::FIRST, false).await.map(drop)
            }
        }
    }

    pub async fn back_up(&mut self) -> Result<()> {
        self.backed_up = self.homes.clone();
        backup::make(&self.admin(), &*self.backups()?).await.map(drop)
    }

    pub async fn rewind(&self) -> Result<()> {
        let (ann, then) = (self.session("ann").await?, self.desk.clock.wall());
        sleep(KEEPER_MARGIN).await;
        save(&ann, "small", Bytes::from_static(b"spoilt")).await?;
        let drive = Drive::new(ann.namespace.clone(), Arc::new(Blocks::new(ann.cluster.clone())));
        drive
            .rewind(&Path::root(), then, Undoing::Own, "user/ann")
            .await?
            .start()
            .await?
            .finish(&ann.cluster)
            .await?;
        ensure(self.read_home("ann").await? == self.homes["ann"], || {
            "I-WINDOW: a rewind has left a file spoilt".to_owned()
        })
    }

    /// People go on working, and their garbage is collected.
    pub async fn pass_days(&mut self, chore: Chore) -> Result<()> {
        self.share.fail((chore == Chore::Outage).then_some(ARCHIVE));
        self.share.set_full(chore == Chore::Fill);
        for _ in 0..=self.world.random.below(5) {
            self.work().await?;
            sleep(KEEPER_DAY).await;
        }
        self.share.fail(None);
        self.share.set_full(false);
        Ok(())
    }

    pub async fn grow(&mut self) -> Result<()> {
        let procedure = if self.world.ids().len() == 1 && self.chance(2) {
            Procedure::Join([2, 3].map(|id| Hardware { id: NodeId(id), disks: 1, ..FOUNDER }).to_vec())
        } else if self.admin().map().of_kind(PartitionKind::Tree).count() == 2 {
            Procedure::SplitPartitions
        } else {
            Procedure::SplitGroups
        };
        self.operator.begin(self.world, &procedure).await?;
        self.work().await?;
        self.operator.finish(self.world, &procedure).await
    }

    pub async fn strike(&mut self) -> Result<()> {
        let (admin, random) = (self.admin(), &self.world.random);
        let kind =
            pick(&[FaultKind::Crash, FaultKind::Pause, FaultKind::Partition, FaultKind::DiskSpace], random);
        let fault = life::fault(kind, &self.world.ids(), random);
        self.work().await?;
        inject::strike(
            self.world,
            &fault,
            &admin,
            admin.map().namespace_partition(self.people["ann"].1),
            self.trace,
        )
        .await?;
        self.operator.settle(self.world).await
    }
}

async fn save(home: &Session, name: &str, bytes: Bytes) -> Result<()> {
    let path = Path::parse(&format!("/{name}"))?;
    home.put(&path, home.namespace.stat(&path).await?, bytes).await.map(drop)
}
