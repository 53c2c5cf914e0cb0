//! The locks and alarms of the followed volumes, and this computer's sign-in.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use proto::namespace::{Kind, Op};
use proto::notices::{LockNotice, NoticeCursor, NoticeUpdate};
use rules::limits::{CONFIRMATION_TIME, OFFICE_LOCK_TIME, SHOWN_LOCK_COUNT_MAX};
use rules::notices::{NoticeBoard, ShownAlarm, ShownLock};
use rules::office::{OfficeLocks, stands_for};
use types::{DeviceId, InodeId};

use super::Overlay;
use crate::inode::Ino;

impl Overlay {
    /// `place` is as for [`OfficeLocks::new`].
    pub fn lock_documents_as(&mut self, place: &str) {
        self.local.office = Some(OfficeLocks::new(place));
    }

    pub fn is_signed_out(&self) -> bool {
        self.local.is_signed_out
    }

    /// Returns whether that is news.
    pub fn set_signed_out(&mut self, is_signed_out: bool) -> bool {
        let is_news = std::mem::replace(&mut self.local.is_signed_out, is_signed_out) != is_signed_out;
        if is_news {
            self.retry_now();
        }
        is_news
    }

    pub fn notices_seen(&self, volume: Ino) -> NoticeCursor {
        self.local.boards.get(&volume).map(NoticeBoard::seen).unwrap_or_default()
    }

    /// Takes in the answer to a request that named `seen`. Returns the device of an alarm that the user has answered in
    /// advance.
    pub fn note_notices(
        &mut self,
        volume: Ino,
        seen: NoticeCursor,
        update: NoticeUpdate,
    ) -> Option<DeviceId> {
        self.local.boards.retain(|volume, _| self.volumes.contains(volume));
        let board =
            Some(self.local.boards.entry(volume).or_default()).filter(|board| board.seen() == seen)?;
        let is_new = update.changed.is_some();
        let mut inodes = BTreeSet::from_iter(board.locks().map(|lock| lock.inode).filter(|_| is_new));
        board.absorb(update);
        inodes.extend(board.locks().map(|lock| lock.inode).filter(|_| is_new));
        let own = board.own_deletion().filter(|_| is_new);
        let mut shown =
            Vec::from_iter(inodes.into_iter().filter_map(|inode| self.by_cluster_id(volume, inode)));
        if shown.iter().any(|ino| self.inodes[ino].kind() == Kind::Dir) {
            shown = self.inodes.keys().copied().collect();
        }
        shown.into_iter().for_each(|ino| self.invalidate_attributes(ino));
        if is_new {
            self.retry_now();
        }
        own.filter(|_| self.local.confirmed.is_some_and(|time| self.now < time + CONFIRMATION_TIME))
    }

    /// Somebody else's lock on an entry or above it.
    pub fn obstacle(&self, ino: Ino) -> Option<ShownLock> {
        self.local.boards.values().find_map(|board| board.locks().next())?;
        self.ancestors(ino).find_map(|above| {
            let as_entry = self.remote(above).map(|remote| (remote.volume, remote.entry.inode));
            let as_root = self.volume(above).and_then(|volume| Some((above, volume.position?.0)));
            let on = |(volume, inode)| self.local.boards.get(&volume)?.obstacle(inode, above != ino);
            as_entry.into_iter().chain(as_root).find_map(on).map(|notice| self.shown_lock(above, notice))
        })
    }

    /// The open alarms, each once.
    pub fn alarms(&self) -> Vec<ShownAlarm> {
        BTreeSet::from_iter(self.local.boards.values().flat_map(NoticeBoard::alarms)).into_iter().collect()
    }

    /// The first locks in the directories that have been listed.
    pub fn shown_locks(&self) -> Vec<ShownLock> {
        let all = self
            .local
            .boards
            .iter()
            .flat_map(|(volume, board)| board.locks().map(|notice| (*volume, notice)));
        let shown =
            all.filter_map(|(volume, it)| Some(self.shown_lock(self.by_cluster_id(volume, it.inode)?, it)));
        shown.take(SHOWN_LOCK_COUNT_MAX).collect()
    }

    /// The requests for the locks of open documents, each with its volume, and how long until more may be due.
    pub fn office_requests(&mut self) -> (Vec<(Ino, Op)>, Option<Duration>) {
        let Some(mut office) = self.local.office.take() else { return (Vec::new(), None) };
        let documents =
            self.local.owner_files.iter().filter_map(|ino| self.remote(self.open_document(*ino)?));
        let open =
            documents.filter_map(|remote| Some((remote.entry.inode, self.local.boards.get(&remote.volume)?)));
        let find = |inode| self.volumes.iter().find_map(|volume| self.by_id.get(&(*volume, inode)).copied());
        let is_unsent = |inode| find(inode).is_some_and(|ino| self.pending.contains(&ino));
        let requests =
            office.step(self.now, &BTreeMap::from_iter(open), self.local.boards.values(), is_unsent);
        let request =
            |(inode, op)| self.place(find(inode)?).map(|(volume, path)| (volume, Op::Lock { path, op }));
        let planned = (requests.into_iter().filter_map(request).collect(), office.next_due());
        self.local.office = Some(office);
        (planned.0, planned.1.map(|due| due.saturating_sub(self.now)))
    }

    /// The document that an owner file stands for. A program that crashed has left an old one.
    fn open_document(&self, owner_file: Ino) -> Option<Ino> {
        let owner = self.get(owner_file).filter(|owner| owner.stays_local())?;
        let is_recent =
            u128::from(self.wall.0.abs_diff(owner.attributes.modified.0)) < OFFICE_LOCK_TIME.as_nanos();
        let at = owner.at.as_ref()?;
        let (_, ino) = self.children(at.dir).find(|(name, _)| stands_for(&at.name, name))?;
        (is_recent || self.inodes[&ino].live.writers > 0).then_some(ino)
    }

    fn shown_lock(&self, ino: Ino, notice: &LockNotice) -> ShownLock {
        ShownLock::new(if ino == crate::inode::TOP { "/".to_owned() } else { self.shown_path(ino) }, notice)
    }

    /// The entry with an id in a volume, which may be its root.
    pub(super) fn by_cluster_id(&self, volume: Ino, id: InodeId) -> Option<Ino> {
        let is_root = self.volume(volume)?.position?.0 == id;
        if is_root { Some(volume) } else { self.by_id.get(&(volume, id)).copied() }
    }

    fn retry_now(&mut self) {
        self.pending
            .clone()
            .into_iter()
            .for_each(|ino| self.update_live(ino, |live| live.retry = Duration::ZERO));
    }
}
