//! Asks the cluster for rights and quota, so that a call fails at once if its change would be refused later.
//!
//! Without an answer, the last known rights apply and the quota does not.

use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard};

use client::Drive;
use env::Space;
use env::time::{now, sleep, timeout};
use libc::{EACCES, EDQUOT};
use proto::quotas::FetchQuota;
use types::{ErrorKind, Path, Result};

use super::MountedDrive;
use crate::allowance::Allowance;
use crate::fault::{CallError, CallResult};
use crate::inode::{Ino, TOP};
use crate::limits::{ALLOWANCE_OFFLINE_TIME, ALLOWANCE_POLL_PAUSE, ALLOWANCE_TIME};
use crate::limits::{ALLOWANCE_TIMEOUT, QUOTA_STEP_SIZE};

impl MountedDrive {
    /// Refuses a change in `dir` that the cluster would refuse. Otherwise takes `growth` bytes from the quota.
    pub(super) async fn permit(&self, dir: Ino, growth: u64) -> CallResult<()> {
        let Some(volume) = self.with(|overlay| overlay.volume_of(dir)) else { return Ok(()) };
        let known = self.allowances().get(&volume).copied().unwrap_or_default();
        if known.expiry.is_none() {
            Box::pin(self.examine(volume)).await;
        }
        let known = self.allowances().get(&volume).copied().unwrap_or_default();
        if known.expiry.is_none_or(|expiry| expiry <= now()) || known.room.is_some_and(|room| room < growth) {
            Box::pin(self.renew_allowance(volume, growth)).await;
        }
        if self.with(|overlay| overlay.is_read_only(volume) || overlay.is_ending(dir)) {
            return Err(CallError(EACCES));
        }
        if let Some(room) = &mut self.allowances().entry(volume).or_default().room {
            *room = room.checked_sub(growth).ok_or(CallError(EDQUOT))?;
        }
        Ok(())
    }

    /// As [`Self::permit`], for a change to an entry that makes it at least `size` bytes long.
    pub(super) async fn permit_edit(&self, ino: Ino, size: u64) -> CallResult<()> {
        let edit = self.with(|overlay| {
            let inode = overlay.get(ino)?;
            let growth = if inode.stays_local() { 0 } else { size.saturating_sub(inode.size()) };
            Some((inode.at.as_ref()?.dir, growth))
        });
        let Some((dir, growth)) = edit else { return Ok(()) };
        self.permit(dir, growth).await
    }

    /// Notices changes of role while nothing is written, since the kernel itself refuses to write to files that look
    /// read-only. Never returns.
    pub async fn poll_rights(self: Arc<Self>) {
        loop {
            let volumes = self.with(|overlay| Vec::from_iter(overlay.volumes()));
            self.allowances().retain(|volume, _| volumes.contains(volume));
            for volume in volumes {
                self.examine(volume).await;
            }
            for volume in self.with(|overlay| overlay.closed_volumes()) {
                self.try_closed(volume).await;
            }
            sleep(ALLOWANCE_POLL_PAUSE).await;
        }
    }

    /// Finds out whose folder a volume is, and what may be done in it.
    pub(super) async fn examine(&self, volume: Ino) {
        let is_nested = async {
            let (above, path) = self.with(|overlay| overlay.place(volume))?;
            let (above, id) = (self.drive_at(above).await.ok()?, self.namespace(volume).await.ok()?.id());
            let nested = above.nested_below(above.top().id(), &path).await.ok()?;
            Some(nested.iter().any(|mount| mount.target == id))
        };
        let (is_nested, ()) =
            tokio::join!(timeout(ALLOWANCE_TIMEOUT, is_nested), self.renew_allowance(volume, 0));
        if let Ok(Some(is_nested)) = is_nested {
            self.change(|overlay| overlay.set_nested(volume, is_nested));
        }
    }

    /// What `df` shows for an entry. Without a quota, the spool's disk limits how much can be written at once.
    pub async fn space(self: &Arc<Self>, ino: Ino) -> CallResult<Space> {
        let disk = self.on_disk(|drive| drive.state.space()).await?;
        let volume = self.with(|overlay| overlay.volume_of(ino)).unwrap_or(TOP);
        let known = self.allowances().get(&volume).copied().unwrap_or_default();
        let mut space = known.space.map_or(disk, |(space, _)| space);
        if !known.is_offline && known.space.is_none_or(|(_, expiry)| expiry <= now()) {
            let fetched = timeout(ALLOWANCE_TIMEOUT, Box::pin(self.fetch_space(volume, disk.free))).await;
            space = fetched.ok().and_then(Result::ok).unwrap_or(space);
            self.allowances().entry(volume).or_default().space = Some((space, now() + ALLOWANCE_TIME));
        }
        Ok(space)
    }

    /// The number of files that the cluster has below a directory.
    pub(super) async fn count_files(&self, dir: Ino) -> Result<u64> {
        let place = self.with(|overlay| overlay.place(dir).filter(|_| overlay.volume(dir).is_none()));
        let (volume, path) = place.unwrap_or((dir, Path::root()));
        let contents = self.drive_at(volume).await?.contents(&path).await?;
        Ok(contents.map_or(0, |contents| contents.totals.files))
    }

    async fn renew_allowance(&self, volume: Ino, growth: u64) {
        let answer = timeout(ALLOWANCE_TIMEOUT, self.fetch_room(volume, growth)).await.ok();
        let answer = answer.map(|answer| answer.map_err(|error| error.kind()));
        let (room, is_read_only) = match answer {
            Some(Ok(room)) => (room, Some(false)),
            Some(Err(ErrorKind::Denied)) if !Box::pin(self.check_sign_in()).await => (None, Some(true)),
            _ => (None, None),
        };
        if let Some(is_read_only) = is_read_only {
            self.change(|overlay| overlay.set_read_only(volume, is_read_only));
        }
        let is_offline = is_read_only.is_none();
        let expiry = Some(now() + if is_offline { ALLOWANCE_OFFLINE_TIME } else { ALLOWANCE_TIME });
        let mut allowances = self.allowances();
        let known = allowances.entry(volume).or_default();
        *known = Allowance { expiry, is_offline, room, ..*known };
    }

    /// The quota that the unsent changes leave. `Denied` unless the user may add files.
    async fn fetch_room(&self, volume: Ino, growth: u64) -> Result<Option<u64>> {
        let unsent = || self.with(|overlay| overlay.unsent_growth(volume));
        let wanted = if growth == 0 { 0 } else { (growth + QUOTA_STEP_SIZE).saturating_add_signed(unsent()) };
        let Some(left) = self.fetch_quota(volume, wanted).await? else { return Ok(None) };
        if left.saturating_add_signed(-unsent()) < growth {
            // A file that has just been committed is counted twice until its record arrives.
            self.catch_up(volume).await?;
        }
        Ok(Some(left.saturating_add_signed(-unsent())))
    }

    async fn fetch_quota(&self, volume: Ino, wanted: u64) -> Result<Option<u64>> {
        let (namespace, connection) =
            (self.namespace(volume).await?.id(), &self.origin.connection().await?.0);
        Ok(connection.cluster.ask(namespace.slot(), &FetchQuota { namespace, wanted }).await?.bytes)
    }

    async fn fetch_space(&self, volume: Ino, disk_free: u64) -> Result<Space> {
        let (group, unsent) = self.with(|overlay| (overlay.group_of(volume), overlay.unsent_growth(volume)));
        let (namespace, connection) = (self.namespace(group).await?, &self.origin.connection().await?.0);
        if let Some(login) = connection.login.as_ref().filter(|_| group == TOP) {
            let account = connection.cluster.fetch_account(login).await?;
            if let Some(total) = account.quota.filter(|_| account.home == namespace.id()) {
                let used = connection.cluster.stored_by(login).await?;
                return Ok(Space { total, free: total.saturating_sub(used.saturating_add_signed(unsent)) });
            }
        }
        let contents = self.drive_at(group).await?.contents(&Path::root()).await?;
        let used = contents.map_or(0, |contents| contents.totals.bytes).saturating_add_signed(unsent);
        let free = match self.fetch_quota(volume, disk_free).await {
            Err(error) if error.kind() == ErrorKind::Denied => 0,
            left => left?.map_or(disk_free, |left| left.saturating_add_signed(-unsent)),
        };
        Ok(Space { total: used.saturating_add(free), free })
    }

    async fn drive_at(&self, volume: Ino) -> Result<Drive> {
        Ok(Drive::new(self.namespace(volume).await?, self.origin.connection().await?.0.blocks.clone()))
    }

    pub(super) fn allowances(&self) -> MutexGuard<'_, BTreeMap<Ino, Allowance>> {
        self.allowances.lock().expect("lock poisoned")
    }
}
