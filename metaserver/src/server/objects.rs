//! Requests about buckets of objects.

use std::sync::Arc;

use access::{Action, Privilege, authorize};
use net::Caller;
use proto::buckets::{
    BucketInfo, ChangeBucket, ChecksumPage, CreateBucket, FetchBucket, ListChecksums, ListObjects, ListParts,
    ListUploads, ObjectOpened, ObjectPage, OpenObject, PartPage, Refer, UploadPage,
};
use proto::catalog::{NamespaceFound, name_slot};
use proto::command::NamespaceCommand;
use proto::index::{Pin, Pinned};
use proto::namespace::{Freshness, View};
use raft::State;
use tree::namespace;
use types::limits::PIN_COUNT_MAX;
use types::{ChunkKey, Error, ErrorKind, Possession, Result, Scope, TenantId};

use super::Metaserver;
use super::namespace::listed_chunks;
use super::served::served;

impl Metaserver {
    /// Any signed-in user can create buckets, which belong to the user's tenant.
    pub(super) async fn create_bucket(
        &self,
        caller: &Caller,
        request: CreateBucket,
    ) -> Result<NamespaceFound> {
        authorize(caller.who(), Action::CreateBucket)?;
        let CreateBucket { name, changes } = request;
        let tenant = caller.pass.as_ref().map_or(TenantId::FIRST, |pass| pass.tenant);
        let (slot, owner) = (name_slot(&name), caller.identity.to_string());
        let text = name.to_string();
        let command = NamespaceCommand::CreateBucket { name, owner: owner.clone(), tenant, changes };
        let namespace = self.propose_with_quota(slot, &owner, 0, command).await?;
        self.note(caller, "bucket.create", &text);
        Ok(NamespaceFound { namespace })
    }

    /// A bucket is in the slot of its name, so one partition holds both.
    pub(super) async fn fetch_bucket(&self, caller: &Caller, request: FetchBucket) -> Result<BucketInfo> {
        authorize(caller.who(), Action::ViewCluster)?;
        let FetchBucket { name } = request;
        let group = self.group(self.name_partition(&name))?;
        let wanted = name.clone();
        let find = move |state: &State| namespace::find_namespace(state, &wanted);
        // Ids are never reused, so a possibly stale lookup is safe.
        let id = match group.read(|state| find(&served(state))) {
            Ok(id) => id,
            Err(_) => self.read_newest(&group, find).await?,
        };
        let view = View { namespace: id, freshness: Freshness::Linearizable };
        let fetch = move |state: &State, _| namespace::fetch_bucket(state, &name);
        match self.ask_namespace(caller, Privilege::See, view, fetch.clone()).await {
            // An upload-only caller needs the bucket's id and scope.
            Err(e) if e.kind() == ErrorKind::Denied => {
                self.ask_namespace(caller, Privilege::Add, view, fetch).await.map_err(|_| e)
            }
            answer => answer,
        }
    }

    pub(super) async fn change_bucket(&self, caller: &Caller, request: ChangeBucket) -> Result<()> {
        let ChangeBucket { namespace, changes } = request;
        self.authorize_newest(caller, namespace, Privilege::Manage).await?;
        let command = NamespaceCommand::ChangeBucket { namespace, changes };
        let () = self.propose(self.partition_of(namespace), command).await?;
        self.note(caller, "bucket.change", &format!("id:{namespace}"));
        Ok(())
    }

    pub(super) async fn open_object(&self, caller: &Caller, request: OpenObject) -> Result<ObjectOpened> {
        let view = request.view;
        let open = move |state: &State, seq| {
            let scope = Scope::of(namespace::head(state, view.namespace)?.tenant);
            Ok((scope, namespace::open_object(state, &request, seq)?))
        };
        let (scope, mut opened) = self.ask_namespace(caller, Privilege::Read, view, open).await?;
        let (reader, now) = (caller.reader(), self.env.clock.agreed());
        for piece in &mut opened.pieces {
            let chunks = listed_chunks(&piece.manifest).into_iter();
            let ticket = |(id, _)| self.secret.ticket(&reader, view.namespace, &ChunkKey { id, scope }, now);
            piece.tickets = chunks.map(ticket).collect();
            piece.manifest = self.open_content(piece.manifest.clone())?;
        }
        Ok(opened)
    }

    pub(super) async fn list_objects(&self, caller: &Caller, request: ListObjects) -> Result<ObjectPage> {
        let view = request.view;
        let list = move |state: &State, seq| namespace::list_objects(state, &request, seq);
        self.ask_namespace(caller, Privilege::See, view, list).await
    }

    pub(super) async fn list_checksums(
        &self,
        caller: &Caller,
        request: ListChecksums,
    ) -> Result<ChecksumPage> {
        let view = request.0.view;
        let list = move |state: &State, seq| namespace::list_checksums(state, &request.0, seq);
        self.ask_namespace(caller, Privilege::See, view, list).await
    }

    pub(super) async fn list_uploads(&self, caller: &Caller, request: ListUploads) -> Result<UploadPage> {
        let view = request.view;
        let list = move |state: &State, seq| namespace::list_uploads(state, &request, seq);
        self.ask_namespace(caller, Privilege::See, view, list).await
    }

    pub(super) async fn list_parts(&self, caller: &Caller, request: ListParts) -> Result<PartPage> {
        let view = request.view;
        let list = move |state: &State, seq| namespace::list_parts(state, &request, seq);
        self.ask_namespace(caller, Privilege::See, view, list).await
    }

    /// Issues receipts for chunks that the caller can read. A ticket is as good as a proof of possession.
    pub(super) async fn refer(&self, caller: &Caller, request: Refer) -> Result<Pinned> {
        authorize(caller.who(), Action::ViewCluster)?;
        let Refer { partition, chunks } = request;
        let Some((_, ticket)) = chunks.first() else { return Ok(Pinned { receipts: Vec::new() }) };
        let scope = ticket.scope;
        authorize(caller.who(), Action::StoreChunks(scope))?;
        if chunks.len() > PIN_COUNT_MAX || chunks.iter().any(|(_, ticket)| ticket.scope != scope) {
            return Err(Error::invalid(format!(
                "more than {PIN_COUNT_MAX} chunks in one request, or of several scopes: send it in parts"
            )));
        }
        let (reader, now) = (caller.reader(), self.env.clock.agreed());
        let keys: Arc<[ChunkKey]> = chunks.iter().map(|(id, _)| ChunkKey { id: *id, scope }).collect();
        for (key, (_, ticket)) in keys.iter().zip(&chunks) {
            self.secret.check_ticket(&reader, key, ticket, now)?;
        }
        let (group, rows, wanted) = (self.group(partition)?, self.index(partition)?, keys.clone());
        let query = move |state: &State| rows.machine().possessions(state, &wanted);
        let proofs = self.read_newest(&group, query).await?;
        // A placeholder proof for chunks that do not exist.
        let none = Possession([0; 16]);
        let chunks = keys.iter().zip(proofs).map(|(key, proofs)| (key.id, proofs.unwrap_or(none))).collect();
        let pin = Pin { partition, scope, chunks };
        let local = self.pin_local(caller, pin.clone()).await?.receipts;
        // The caller has no bytes to upload, so a missing second copy is left to the commit.
        let both = self.pin_remote(&pin, &local).await?;
        Ok(Pinned { receipts: both.into_iter().zip(local).map(|(both, local)| both.or(local)).collect() })
    }
}
