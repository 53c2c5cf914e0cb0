//! Has each chunk that somebody sends counted where its quota is kept, so that dropped uploads cannot fill the disks
//! (decision 0090).

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use chunk::manifest::parse_node;
use env::time::{Instant, now};
use futures::future::{BoxFuture, FutureExt, ok};
use net::Caller;
use proto::block::{ChunkKind, PutChunk};
use proto::quotas::{CountChunk, QuotaHolder, UploadedChunk};
use proto::session_token::Represented;
use types::{DeviceId, ErrorKind, Identity, NamespaceId, Principal, Result};

use crate::limits::{UPLOAD_ROOM_COUNT_MAX, UPLOAD_ROOM_TIME};
use crate::server::Blockserver;

/// A caller, its device, whom it acts for, and the namespace that it names.
type RoomKey = (Identity, Option<DeviceId>, Option<String>, Option<NamespaceId>);
type Rooms = BTreeMap<RoomKey, (Instant, Option<u64>)>;

/// What senders were last told that they may still send; `None` without a quota.
#[derive(Debug, Default)]
pub(crate) struct UploadRooms(Mutex<Rooms>);

/// When a chunk is counted.
enum Counting {
    Never,
    WhileStored,
    First,
}

impl UploadRooms {
    fn lock(&self) -> MutexGuard<'_, Rooms> {
        self.0.lock().expect("lock poisoned")
    }

    fn take(&self, key: &RoomKey, size: u64) -> Counting {
        match self.lock().get_mut(key) {
            Some((since, None)) if since.elapsed() < UPLOAD_ROOM_TIME => Counting::Never,
            Some((_, None)) => Counting::WhileStored,
            Some((_, Some(room))) if *room >= size => {
                *room -= size;
                Counting::WhileStored
            }
            _ => Counting::First,
        }
    }

    fn note(&self, key: RoomKey, answer: &Result<Option<u64>>) {
        let mut rooms = self.lock();
        if rooms.len() >= UPLOAD_ROOM_COUNT_MAX {
            rooms.clear();
        }
        rooms.insert(key, (now(), *answer.as_ref().unwrap_or(&Some(0))));
    }
}

/// Who pays for a chunk that is for no namespace in which its sender may write.
fn own_holder(caller: &Caller) -> Option<QuotaHolder> {
    if let Some(link) = caller.pass.as_ref().and_then(|pass| pass.bounds.opened.as_ref()) {
        return Some(QuotaHolder::Folder(link.namespace));
    }
    match Principal::parse(&caller.identity.to_string()) {
        Ok(Principal::User(login)) => Some(QuotaHolder::Account(login)),
        _ => None,
    }
}

impl Blockserver {
    /// Returns once a verified chunk may be written. It may be acknowledged once the returned future has succeeded.
    pub(crate) async fn admit_upload(
        &self,
        caller: &Caller,
        put: &PutChunk,
        body: &[u8],
    ) -> Result<BoxFuture<'_, Result<()>>> {
        let admitted = caller.acts_for.as_deref();
        // What the cluster and its administrators store is nobody's upload.
        if caller.identity.is_admin() || (caller.identity.is_node() && admitted.is_none()) {
            return Ok(ok(()).boxed());
        }
        let (sender, device) = (caller.identity.clone(), caller.pass.as_ref().map(|pass| pass.device));
        let key = (sender.clone(), device, admitted.map(|actor| actor.who.clone()), put.namespace);
        let (counting, own) = (self.upload_rooms.take(&key, body.len() as u64), own_holder(caller));
        let holder = put.namespace.map(QuotaHolder::Folder).or_else(|| own.clone());
        let Some(holder) = holder.filter(|_| !matches!(counting, Counting::Never)) else {
            return Ok(ok(()).boxed());
        };
        let children = match put.kind {
            ChunkKind::Data => Vec::new(),
            ChunkKind::ManifestNode => parse_node(body)?.entries.iter().map(|entry| entry.id).collect(),
        };
        let session = caller.pass.as_ref().map(|pass| self.secret.seal_session_token(pass));
        let represented = session.map(Represented::Session).or(admitted.cloned().map(Represented::Admitted));
        let chunk = UploadedChunk { id: put.id, size: body.len() as u32, children };
        let count = self.count_upload(key, CountChunk { holder, sender, represented, chunk }, own).boxed();
        match counting {
            Counting::First => count.await.map(|()| ok(()).boxed()),
            Counting::Never | Counting::WhileStored => Ok(count),
        }
    }

    async fn count_upload(&self, key: RoomKey, question: CountChunk, own: Option<QuotaHolder>) -> Result<()> {
        let answer = match (self.links.count_chunk(&question).await, own) {
            // The commit will say what is wrong with that namespace.
            (Err(e), Some(holder)) if matches!(e.kind(), ErrorKind::Denied | ErrorKind::NotFound) => {
                self.links.count_chunk(&CountChunk { holder, ..question }).await
            }
            (answer, _) => answer,
        };
        self.upload_rooms.note(key, &answer);
        answer.map(drop)
    }
}
