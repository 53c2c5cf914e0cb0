//! Downloads large new files into staging while another device is still uploading them (decision 0060).
//!
//! Owns: which uploads this folder wants, and the life of their files. Nothing here is trusted or stored: the download
//! after the commit takes the file over and verifies every chunk.

use env::task::blocking;
use futures::future::{BoxFuture, FutureExt, ready};
use proto::streaming::RunningUpload;
use tokio::sync::oneshot;
use types::{NamespaceId, Result};

use super::{Engine, Event};
use crate::config::Direction;
use crate::item::{ItemId, Location, Side};
use crate::limits::{FREE_SPACE_MIN, PREFETCH_COUNT_MAX};
use crate::open::FirstSync;
use crate::prefetches::Prefetch;
use crate::trees::Trees;

impl Engine {
    /// Starts on the uploads that a follower has just learnt of.
    pub(super) fn note_uploads(
        &mut self,
        (top, namespace): (ItemId, NamespaceId),
        uploads: Vec<RunningUpload>,
    ) -> Result<()> {
        let known = self.prefetches.known.remove(&top).unwrap_or_default();
        if !uploads.is_empty() {
            self.prefetches.known.insert(top, uploads.iter().map(|upload| upload.id).collect());
        }
        for upload in uploads.iter().filter(|upload| !known.contains(&upload.id)) {
            if let Some(at) = self.journal.location_of(&self.store, top, &upload.path)?
                && self.wants(upload, &at)?
            {
                self.prefetch((namespace, upload.id), at);
            }
        }
        Ok(())
    }

    /// A file of that name on either side means that the upload is this device's own, or will not simply be downloaded.
    fn wants(&self, upload: &RunningUpload, at: &Location) -> Result<bool> {
        let all = &self.prefetches.by_upload;
        let downloads = self.config.direction != Direction::Upload && self.first_sync != FirstSync::Choosing;
        let is_busy =
            all.values().filter(|prefetch| prefetch.expires.is_none()).count() >= PREFETCH_COUNT_MAX;
        let is_free = |side| self.store.occupants(side, at, self.folder.rules).map(|found| found.is_empty());
        // It may be in vain, so it must leave room for real downloads.
        let needed = upload.size.saturating_mul(1 + PREFETCH_COUNT_MAX as u64).saturating_add(FREE_SPACE_MIN);
        Ok(downloads
            && !(self.holds_large
                || is_busy
                || all.contains_key(&upload.id)
                || self.store.is_excluded(at.parent)?)
            && is_free(Side::Local)?
            && is_free(Side::Remote)?
            && self.folder.volume.space(&self.folder.root).is_ok_and(|space| space.free >= needed))
    }

    fn prefetch(&mut self, (namespace, upload): (NamespaceId, u64), at: Location) {
        let ((keep_going, stop), (is_open, closed)) = (oneshot::channel(), oneshot::channel());
        let path = self.folder.prefetch_staging(upload);
        let (remote, volume, target) = (self.remote.clone(), self.folder.volume.clone(), path.clone());
        let fetch = async move {
            let _is_open = is_open;
            let target = blocking(move || Ok(volume.create(&target)?)).await?;
            remote.prefetch((namespace, upload), target, stop.map(drop).boxed()).await
        };
        let report = move |fetched: Result<()>| {
            fetched.unwrap_or_else(|error| tracing::debug!(%error, "waiting for the end of an upload"));
            Event::Prefetched(upload)
        };
        self.jobs.push(fetch.map(report).boxed());
        let prefetch = Prefetch { at, path, keep_going: Some(keep_going), closed, expires: None };
        self.prefetches.by_upload.insert(upload, prefetch);
    }

    /// Makes what was prefetched for a location the staging file of a download that is about to start.
    pub(super) fn hand_over_prefetch(&mut self, id: ItemId, at: &Location) -> BoxFuture<'static, ()> {
        let is_starting = !self.transfers.contains_key(&id);
        let all = &mut self.prefetches.by_upload;
        // An upload that started over has left an older one.
        let here = all.iter().filter(|(_, prefetch)| is_starting && prefetch.at == *at);
        let latest = here.max_by_key(|(_, prefetch)| (prefetch.expires.is_none(), prefetch.expires));
        let Some(Prefetch { path, closed, .. }) =
            latest.map(|(upload, _)| *upload).and_then(|it| all.remove(&it))
        else {
            return ready(()).boxed();
        };
        let (volume, staging) = (self.folder.volume.clone(), self.folder.staging(id));
        // If this fails, the download starts from nothing.
        closed.then(|_| blocking(move || Ok(volume.rename(&path, &staging)?))).map(drop).boxed()
    }

    /// Deletes the files of uploads that were never committed. Only for an idle engine: a download may be waiting for its turn.
    pub(super) fn expire_prefetches(&mut self) {
        self.prefetches.by_upload.retain(|_, prefetch| {
            let is_kept = prefetch.expires.is_none_or(|due| due > self.now);
            self.has_leftovers |= !is_kept && self.folder.volume.remove_file(&prefetch.path).is_err();
            is_kept
        });
    }
}
