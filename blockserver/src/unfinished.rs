//! Has each chunk that somebody sends counted where its quota is kept, so that dropped uploads cannot fill the disks
//! (decision 0090).

use chunk::manifest::parse_node;
use futures::future::{BoxFuture, FutureExt, ok};
use net::Caller;
use proto::block::{ChunkKind, PutChunk};
use proto::quotas::{CountChunk, QuotaHolder, UploadedChunk};
use proto::session_token::Represented;
use types::{ErrorKind, Principal, Result};

use crate::server::Blockserver;
use crate::upload_rooms::{Counting, RoomKey};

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
