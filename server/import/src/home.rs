//! One account's files, or one of its buckets, during a pass.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock};

use client::{BatchLimits, Batcher, Namespace, Uploader};
use proto::accounts::AccountState;
use proto::import::{ImportKey, ImportNote, ImportStep, NoteChange, NoteSelection, Whereabouts};
use proto::namespace::{DirRef, Done, Mode, Op, WriteNamespace};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, Login, NamespaceId, RequestId, Result, printable};

use crate::keys::{Keys, NoteKind};
use crate::ledger::{Known, Ledger, Notes};
use crate::limits::{COMMIT_SIZE_MAX, COMMITS_IN_FLIGHT};
use crate::pass::Pass;
use crate::placing::FolderState;
use crate::record::{Id, SourceAccount};
use crate::survey::{Belongings, Listed};

type Writer = Batcher<(Op, Option<NoteChange>), Done>;

#[derive(Debug)]
pub struct Home {
    pub subject: String,
    pub listed: SourceAccount,
    pub own: Belongings,
    /// How far each folder of the source has come.
    pub folders: Mutex<BTreeMap<Id, FolderState>>,
    /// Held while a folder moves, which changes the paths of others.
    pub moving: tokio::sync::Mutex<()>,
    /// The other sources that went into the same folder as this directory.
    pub earlier: OnceLock<Vec<Keys>>,
    /// The quota has no room for the source's new content.
    pub is_short: AtomicBool,
    /// `None` in a preview, for an account that has yet to be made.
    access: Option<(Arc<Ledger>, Uploader)>,
    writers: Mutex<BTreeMap<NamespaceId, Arc<Writer>>>,
}

impl Home {
    pub fn new(
        pass: &Pass,
        ledger: Option<Arc<Ledger>>,
        (subject, listed): Listed<SourceAccount>,
        own: Belongings,
    ) -> Self {
        let open = |ledger: Arc<Ledger>| {
            let namespace = Arc::new(Namespace::of(pass.cluster.clone(), ledger.namespace));
            (ledger, Uploader::new(pass.cluster.clone(), namespace, pass.blocks.clone(), Arc::default()))
        };
        let (folders, moving, earlier, is_short, writers) = Default::default();
        Self { subject, listed, own, folders, moving, earlier, is_short, access: ledger.map(open), writers }
    }

    /// The account and its home, unless they have yet to be made.
    pub fn account(&self) -> Option<(&Login, NamespaceId)> {
        self.access.as_ref().map(|(ledger, _)| (&ledger.info.login, ledger.info.home))
    }

    /// The account's quota, or the one that it is about to be made with.
    pub fn quota(&self) -> Option<u64> {
        self.access.as_ref().map_or(self.listed.quota, |(ledger, _)| ledger.info.quota)
    }

    pub fn lacks_room(&self) -> bool {
        self.is_short.load(Relaxed)
    }

    /// Whether the account was disabled here before this pass.
    pub fn was_disabled(&self) -> bool {
        self.access.as_ref().is_some_and(|(ledger, _)| ledger.info.state == AccountState::Disabled)
    }

    /// The home or the bucket, unless it has yet to be made.
    pub fn namespace(&self) -> Option<NamespaceId> {
        self.access.as_ref().map(|(ledger, _)| ledger.namespace)
    }

    /// What a report calls an item that has no line in the source.
    pub fn subject_of(&self, here: &Whereabouts) -> String {
        let subject = format!("{}: {}", printable(&self.listed.login), printable(here.path.to_string()));
        match self.namespace() == Some(here.namespace) {
            true => subject,
            false => format!("{subject} in the shared folder id:{}", here.namespace),
        }
    }

    fn access(&self) -> Result<&(Arc<Ledger>, Uploader)> {
        self.access.as_ref().ok_or_else(|| Error::internal("a preview changes nothing"))
    }

    pub fn uploader(&self) -> Result<&Uploader> {
        Ok(&self.access()?.1)
    }

    /// Whether only the owner sees what a namespace lists.
    pub fn is_private(&self, namespace: NamespaceId) -> bool {
        self.account().is_some_and(|(_, home)| namespace == home)
    }

    pub fn state_of(&self, folder: &Id) -> Option<FolderState> {
        self.folders.lock().expect("lock poisoned").get(folder).copied()
    }

    pub async fn list(&self, selection: NoteSelection) -> Result<Known> {
        let Some((ledger, _)) = &self.access else { return Ok(Known::new()) };
        ledger.list(selection).await
    }

    /// Where a file or folder is at this moment.
    pub async fn locate(&self, key: ImportKey) -> Result<Option<Whereabouts>> {
        Ok(self.list(NoteSelection::Entries(vec![key])).await?.remove(&key).and_then(|item| item.here))
    }

    pub async fn notes(&self, kind: NoteKind, is_wanted: impl Fn(ImportKey) -> bool + Send) -> Result<Notes> {
        let Some((ledger, _)) = &self.access else { return Ok(Notes::new()) };
        ledger.notes(kind, is_wanted).await
    }

    pub async fn take(&self, step: ImportStep) -> Result<()> {
        self.access()?.0.take(step).await.map(drop)
    }

    pub async fn mark(&self, key: ImportKey, is_set: bool) -> Result<()> {
        self.access()?.0.mark(key, is_set).await
    }

    pub async fn rewrite(
        &self,
        key: ImportKey,
        before: Option<ImportNote>,
        after: Option<ImportNote>,
    ) -> Result<()> {
        self.access()?.0.rewrite(key, before, after).await
    }

    /// Applies an operation of about `size` bytes. Concurrent ones share a commit.
    pub async fn write(
        &self,
        namespace: NamespaceId,
        op: Op,
        note: Option<NoteChange>,
        size: usize,
    ) -> Result<Done> {
        let ledger = self.access()?.0.clone();
        let send = move |batch: Vec<(Op, Option<NoteChange>)>| {
            let (ledger, (ops, notes)) = (ledger.clone(), batch.into_iter().unzip());
            let request = RequestId(ledger.cluster.env.random.bytes());
            let write = WriteNamespace { namespace, request, mode: Mode::PerItem, ops };
            async move { ledger.take(ImportStep::Write(write, notes)).await }
        };
        let limits = BatchLimits {
            count_max: BATCH_OP_COUNT_MAX,
            size_max: COMMIT_SIZE_MAX,
            in_flight_max: COMMITS_IN_FLIGHT,
        };
        let start = || Arc::new(Batcher::start(limits, send));
        let writer =
            self.writers.lock().expect("lock poisoned").entry(namespace).or_insert_with(start).clone();
        writer.call((op, note), size).await
    }

    /// Makes a folder a shared one, which lets nobody else in yet.
    pub async fn share(&self, here: &Whereabouts) -> Result<NamespaceId> {
        let share = Op::Share { dir: DirRef::Inode(here.inode) };
        let shared = if here.shared.is_some() {
            here.shared
        } else {
            self.write(here.namespace, share, None, 0).await?.namespace
        };
        shared.ok_or_else(|| Error::internal("a folder was shared without a namespace"))
    }
}
