//! Requests about buckets of objects.

use std::sync::Arc;

use access::{Action, Privilege, authorize};
use net::Caller;
use proto::buckets::{
    BucketInfo, ChangeBucket, CreateBucket, FetchBucket, ListObjects, ListParts, ListUploads, ObjectOpened,
    ObjectPage, OpenObject, PartPage, RESUMABLE_PREFIX, UploadPage,
};
use proto::catalog::{NamespaceFound, name_slot};
use proto::command::NamespaceCommand;
use proto::namespace::{Freshness, View};
use raft::State;
use tree::namespace::{self, Unfolded};
use types::{ChunkKey, ErrorKind, ObjectVersion, Result, Scope, Seq, TenantId};

use super::audit::AuditLog;
use super::core::Metaserver;
use super::idle_uploads;
use super::keys::ClusterKeys;
use super::namespace::listed_chunks;
use super::quotas::Quotas;
use super::served::served;
use super::view::may;
use crate::metadata_growth::MetadataGrowth;

/// Creates buckets and reads their objects.
#[derive(Debug)]
pub(super) struct Buckets {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    keys: Arc<ClusterKeys>,
    quotas: Arc<Quotas>,
}

impl Buckets {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        keys: Arc<ClusterKeys>,
        quotas: Arc<Quotas>,
    ) -> Self {
        Self { server, audit_log, keys, quotas }
    }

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
        let command = AuditLog::audited(caller, ("bucket.create", text), command);
        let namespace = self.quotas.propose_with_quota(slot, &owner, 0, command).await?;
        Ok(NamespaceFound { namespace })
    }

    /// A bucket is in the slot of its name, so one partition holds both.
    pub(super) async fn fetch_bucket(&self, caller: &Caller, request: FetchBucket) -> Result<BucketInfo> {
        authorize(caller.who(), Action::ViewCluster)?;
        let FetchBucket { name } = request;
        let group = self.server.group(self.server.name_partition(&name))?;
        let wanted = name.clone();
        let find = move |state: &State| namespace::find_namespace(state, &wanted);
        // Ids are never reused, so a possibly stale lookup is safe.
        let id = match group.read(|state| find(&served(state))) {
            Ok(id) => id,
            Err(_) => self.server.read_newest(&group, find).await?,
        };
        let view = View { namespace: id, freshness: Freshness::Linearizable };
        let fetch = move |state: &State, _| namespace::fetch_bucket(state, &name);
        match self.server.ask_namespace(caller, Privilege::See, view, fetch.clone()).await {
            // An upload-only caller needs the bucket's id and scope.
            Err(e) if e.kind() == ErrorKind::Denied => {
                self.server.ask_namespace(caller, Privilege::Add, view, fetch).await.map_err(|_| e)
            }
            answer => answer,
        }
    }

    pub(super) async fn change_bucket(&self, caller: &Caller, request: ChangeBucket) -> Result<()> {
        let ChangeBucket { namespace, changes } = request;
        let owner = self.server.authorize_newest(caller, namespace, Privilege::Manage).await?.owner;
        self.quotas
            .histories
            .admit_metadata(&owner, namespace.slot(), MetadataGrowth::of_settings(&changes))
            .await?;
        self.audit_log.change_bucket(caller, namespace, changes).await
    }

    /// Reads a bucket as if none of its folders were shared (I-DRIVE). A node asks for those whom the bucket's policy
    /// admits, and a closed folder is closed to them too.
    async fn read_unfolded<T: Send + 'static>(
        &self,
        caller: &Caller,
        privilege: Privilege,
        view: View,
        read: impl Fn(&dyn kv::Read, Seq) -> Result<T> + Send + Sync + 'static,
    ) -> Result<T> {
        let (reader, now) = (caller.clone(), self.server.env.clock.agreed());
        let read = move |state: &State, seq| {
            let may_enter = |id| Ok(!reader.identity.is_node() && may(state, &reader, id, privilege, now)?);
            read(&Unfolded { state, may_enter: &may_enter }, seq)
        };
        self.server.ask_namespace(caller, privilege, view, read).await
    }

    pub(super) async fn open_object(&self, caller: &Caller, request: OpenObject) -> Result<ObjectOpened> {
        let is_upload = matches!(request.version, Some(ObjectVersion::Upload(_)));
        let view = if is_upload { for_uploads(request.view) } else { request.view };
        let (key, has_content) = (request.key.clone(), request.span != proto::buckets::Span::Nothing);
        let open = move |state: &dyn kv::Read, seq| {
            let scope = Scope::of(namespace::head(state, view.namespace)?.tenant);
            Ok((scope, namespace::open_object(state, &request, seq)?))
        };
        let (scope, mut opened) = self.read_unfolded(caller, Privilege::Read, view, open).await?;
        let reads = |_: &State| Vec::from_iter(has_content.then(|| (key.to_string(), String::new())));
        self.audit_log.note_reads(caller, (view.namespace, "object.read"), reads).await?;
        let (reader, now) = (caller.reader(), self.server.env.clock.agreed());
        for piece in &mut opened.pieces {
            let chunks = listed_chunks(&piece.manifest).into_iter();
            let ticket =
                |(id, _)| self.server.secret.ticket(&reader, view.namespace, &ChunkKey { id, scope }, now);
            piece.tickets = chunks.map(ticket).collect();
            piece.manifest = self.keys.open_content(piece.manifest.clone())?;
        }
        Ok(opened)
    }

    pub(super) async fn list_objects(&self, caller: &Caller, request: ListObjects) -> Result<ObjectPage> {
        let view = request.view;
        let list = move |state: &dyn kv::Read, seq| namespace::list_objects(state, &request, seq);
        self.read_unfolded(caller, Privilege::See, view, list).await
    }

    pub(super) async fn list_uploads(&self, caller: &Caller, request: ListUploads) -> Result<UploadPage> {
        let view = for_uploads(request.view);
        if request.prefix == RESUMABLE_PREFIX && request.after.is_none() {
            self.server.ask_namespace(caller, Privilege::See, view, |_, _| Ok(())).await?;
            idle_uploads::end_lapsed(&self.server, view.namespace).await;
        }
        let list = move |state: &State, seq| namespace::list_uploads(state, &request, seq);
        self.server.ask_namespace(caller, Privilege::See, view, list).await
    }

    pub(super) async fn list_parts(&self, caller: &Caller, request: ListParts) -> Result<PartPage> {
        let view = for_uploads(request.view);
        let list = move |state: &State, seq| namespace::list_parts(state, &request, seq);
        self.server.ask_namespace(caller, Privilege::See, view, list).await
    }
}

/// No journal position says how far an upload has come.
fn for_uploads(view: View) -> View {
    match view.freshness {
        Freshness::AtLeast(_) => View { freshness: Freshness::Linearizable, ..view },
        _ => view,
    }
}
