//! Raises an alarm when a device encrypts or deletes files in bulk, and shows it to their owner.

use std::sync::{Arc, Mutex};

use access::{Action, Privilege, authorize};
use futures::future::join_all;
use net::Caller;
use proto::audit::Actor;
use proto::namespace::Written;
use proto::people::PeopleChange;
use proto::protection::{Alarm, AlarmChange, AlarmKind, DismissAlarm, ListAlarms};
use raft::State;
use tracing::{debug, warn};
use tree::namespace::{self, Head};
use types::{DeviceId, Error, Identity, Millis, NamespaceId, Path, Result, Scope, VersionId};

use super::audit::{actor, author};
use super::core::Metaserver;
use super::mail::{Announcement, Postman};
use super::people;
use super::push::Notifier;
use crate::bursts::scramble::is_scrambled;
use crate::bursts::{Act, Bursts, Check, Effect, Sample, Suspicion};
use crate::limits::SAMPLE_SIZE;
use proto::shares::{AccessRole, ListAccess};
use std::collections::BTreeSet;
use types::Principal;

/// Watches the writes that this node leads. A new leader starts counting anew.
#[derive(Debug)]
pub(super) struct Alarms {
    server: Arc<Metaserver>,
    notifier: Arc<Notifier>,
    postman: Arc<Postman>,
    bursts: Mutex<Bursts>,
}

/// A write that a device has made.
pub(super) struct Observed {
    pub namespace: NamespaceId,
    /// From before it was proposed.
    pub time: Millis,
    /// One for each operation.
    pub acts: Vec<Option<Act>>,
}

impl Alarms {
    pub(super) fn new(server: Arc<Metaserver>, notifier: Arc<Notifier>, postman: Arc<Postman>) -> Self {
        Self { server, notifier, postman, bursts: Mutex::default() }
    }

    /// Counts a write. Whatever has to be checked happens in the background.
    pub(super) fn observe(self: &Arc<Self>, caller: &Caller, observed: Observed, written: &Written) {
        let Observed { namespace, time, acts } = observed;
        let Some(device) = caller.pass.as_ref().map(|pass| pass.device) else { return };
        let done = acts
            .into_iter()
            .zip(&written.results)
            .filter_map(|(act, done)| Some((act?, *done.as_ref().ok()?)));
        let with_effect = |(act, done): (Act, proto::namespace::Done)| {
            let is_folder = matches!(act, Act::Remove(_)) && done.version.is_none();
            let file_count = is_folder.then(|| self.count_removed(namespace, &done).ok()).flatten().flatten();
            (act, Effect { is_rewrite: done.version > Some(VersionId(1)), file_count })
        };
        let acts = Vec::from_iter(done.map(with_effect));
        let found = self.bursts.lock().expect("lock poisoned").note((device, namespace.slot()), time, acts);
        if let Some(suspicion) = found {
            let (alarms, author) = (self.clone(), author(caller));
            env::task::spawn(async move {
                if let Err(e) = alarms.examine(namespace, (device, author), suspicion).await {
                    debug!(%namespace, %device, "no alarm was raised: {e}");
                }
            });
        }
    }

    fn count_removed(&self, namespace: NamespaceId, done: &proto::namespace::Done) -> Result<Option<u64>> {
        self.server.group(self.server.partition_of(namespace))?.read(|state| {
            let shared = done.namespace.map(|id| namespace::fetch_namespace(state, id)).transpose()?;
            let counts =
                [namespace::file_count_below(state, done.inode)?, shared.map(|stats| stats.totals.files)];
            Ok(counts.into_iter().flatten().reduce(u64::saturating_add))
        })
    }

    async fn examine(
        &self,
        id: NamespaceId,
        (device, author): (DeviceId, String),
        found: Suspicion,
    ) -> Result<()> {
        let Suspicion { check, since, count, example } = found;
        let partition = self.server.partition_of(id);
        let read = move |state: &State| {
            // This refuses a bucket, whose objects have no past to rewind to.
            namespace::stat(state, id, &Path::root())?;
            let drive = namespace::drive_around(state, id)?;
            let files = drive.iter().map(|id| Ok(namespace::fetch_namespace(state, *id)?.totals.files));
            Ok((
                drive.last().copied().unwrap_or(id),
                files.sum::<Result<u64>>()?,
                namespace::head(state, id)?,
            ))
        };
        let (namespace, left, Head { owner, tenant, .. }) =
            self.server.read(&self.server.group(partition)?, read).await?;
        let kind = match check {
            Check::Deletion if count >= left => AlarmKind::Deletion,
            Check::Encryption(samples) if self.are_scrambled(Scope::of(tenant), &samples).await => {
                AlarmKind::Encryption
            }
            _ => return Ok(()),
        };
        let raised = self.server.env.clock.agreed();
        let alarm =
            Alarm { namespace, device, author, kind, since, raised, count, example, is_dismissed: false };
        let (slot, actor) =
            (id.slot(), Actor { who: Identity::Node(self.server.node).to_string(), from: None });
        let change = PeopleChange::ChangeAlarm {
            slot,
            owner: owner.clone(),
            change: AlarmChange::Raise(alarm.clone()),
        };
        let done = self.server.change_people(partition, actor, change).await;
        if !done.as_ref().is_err_and(Error::is_transient) {
            self.bursts.lock().expect("lock poisoned").settle((device, slot));
        }
        done?;
        warn!(owner, %device, author = alarm.author, ?kind, count, "a device is destroying files: see `cloudsync alarm list`");
        let pushed = self.notifier.announce_alarm(&owner, &alarm).await;
        self.mail(&owner, &alarm).await.and(pushed)
    }

    /// Mails the owner, or a team's managers.
    async fn mail(&self, owner: &str, alarm: &Alarm) -> Result<()> {
        let (server, postman) = (&*self.server, &self.postman);
        if !postman.is_configured() {
            return Ok(());
        }
        let mut to = BTreeSet::from_iter(Principal::parse(owner));
        if let Some(namespace) = people::team_of(server, owner).await?.and_then(|team| team.profile.folder) {
            let grants = server.ask_slot(namespace.slot(), &ListAccess { namespace }).await?.grants;
            to.extend(
                grants.into_iter().filter(|grant| grant.role == AccessRole::Manager).map(|grant| grant.who),
            );
        }
        let (tenant, name) =
            (server.newest_head(alarm.namespace).await?.tenant, people::name_of(server, &alarm.author).await);
        let sentence = format!("A device of {name} has overwritten or deleted {} files at once", alarm.count);
        let message = "If that was not meant, you can undo it.".to_owned();
        postman.announce(Announcement {
            tenant,
            to,
            by: None,
            sentence,
            path: "/inbox".to_owned(),
            message,
            is_urgent: true,
        });
        Ok(())
    }

    /// Whether three quarters are. A chunk that cannot be read counts as harmless.
    async fn are_scrambled(&self, scope: Scope, samples: &[(String, Sample)]) -> bool {
        let (reader, now) = (Identity::Node(self.server.node).to_string(), self.server.env.clock.agreed());
        let judge = async |(name, sample): &(String, Sample)| match sample {
            Sample::Head(head) => is_scrambled(name, head),
            Sample::Chunk(id) => {
                let ticket = self.server.secret.ticket(&reader, NamespaceId(0), &id.within(scope), now);
                let head = self.server.links.read_head(*id, ticket, SAMPLE_SIZE as u32).await;
                head.is_ok_and(|head| is_scrambled(name, &head))
            }
        };
        let verdicts = join_all(Vec::from_iter(samples.iter().map(judge))).await;
        4 * verdicts.into_iter().filter(|is_scrambled| *is_scrambled).count() >= 3 * samples.len()
    }

    pub(super) async fn list_alarms(
        &self,
        caller: &Caller,
        ListAlarms(id): ListAlarms,
    ) -> Result<Vec<Alarm>> {
        self.authorize(caller, id).await?;
        let group = self.server.group(self.server.partition_of(id))?;
        self.server.read_newest(&group, move |state| namespace::list_alarms(state, id)).await
    }

    /// An administrator's dismissal also ends the hold.
    pub(super) async fn dismiss_alarm(&self, caller: &Caller, request: DismissAlarm) -> Result<()> {
        let DismissAlarm { namespace, device } = request;
        let alarms = self.list_alarms(caller, ListAlarms(namespace)).await?;
        let alarm = alarms.into_iter().find(|alarm| alarm.device == device);
        let alarm =
            alarm.ok_or_else(|| Error::not_found(format!("there is no alarm about device {device}")))?;
        let is_accused = caller.pass.as_ref().is_some_and(|pass| pass.device == device);
        if is_accused && alarm.kind == AlarmKind::Encryption {
            return Err(Error::denied("the alarm is about this device: dismiss it on another one")
                .because(types::reason::own_alarm()));
        }
        let change = match authorize(caller.who(), Action::AdministerCluster) {
            Ok(()) if !is_accused => AlarmChange::End(device),
            _ => AlarmChange::Dismiss(device),
        };
        let (slot, owner) = (namespace.slot(), self.authorize(caller, namespace).await?.owner);
        let change = PeopleChange::ChangeAlarm { slot, owner, change };
        self.server.change_people(self.server.partition_of(namespace), actor(caller), change).await.map(drop)
    }

    async fn authorize(&self, caller: &Caller, id: NamespaceId) -> Result<Head> {
        match authorize(caller.who(), Action::AdministerCluster) {
            Ok(()) => self.server.administer(caller, id).await,
            Err(_) => self.server.authorize_steward(caller, id, Privilege::Own).await,
        }
    }
}
