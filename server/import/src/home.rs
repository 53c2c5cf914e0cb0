//! One account's files, a team folder or a bucket, during a pass.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, OnceLock};

use client::{BatchLimits, Batcher, Namespace, Uploader};
use proto::accounts::AccountState;
use proto::import::{ImportKey, ImportNote, ImportStep, NoteChange, NoteSelection, Whereabouts};
use proto::namespace::{DirRef, Done, Mode, Op, WriteNamespace};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Error, Login, NamespaceId, RequestId, Result, printable};

use crate::following::Following;
use crate::keys::{Keys, NoteKind};
use crate::ledger::{Known, Ledger, Notes, noted};
use crate::limits::{COMMIT_SIZE_MAX, COMMITS_IN_FLIGHT, LOOKUP_COUNT_MAX};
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
    /// Only a directory has it.
    following: Option<Following>,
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
        let (access, following) = (ledger.map(open), pass.source.is_directory().then(Following::default));
        Self { subject, listed, own, folders, moving, earlier, is_short, access, writers, following }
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

    /// The home, the team folder or the bucket, unless it has yet to be made.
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
        let wants_entries = matches!(selection, NoteSelection::Entries(_));
        let mut known = ledger.list(selection).await?;
        if let (true, Some(following)) = (wants_entries, &self.following) {
            Box::pin(following.complete(ledger, &mut known)).await?;
        }
        Ok(known)
    }

    /// Looks for all folders, so that those which have gone to a team are known before anything in them.
    pub async fn find_folders(&self) -> Result<()> {
        let keys = Vec::from_iter(self.notes(NoteKind::Folder, |_| true).await?.into_keys());
        for keys in keys.chunks(LOOKUP_COUNT_MAX) {
            self.list(NoteSelection::Entries(keys.to_vec())).await?;
        }
        Ok(())
    }

    /// Whether something has gone to a team, whose quota it then counts towards.
    pub fn is_scattered(&self) -> bool {
        self.following.as_ref().is_some_and(|it| !it.is_empty())
    }

    /// The team folder that a namespace belongs to, unless that has the notes.
    pub fn other_team(&self, namespace: NamespaceId) -> Option<NamespaceId> {
        self.other_ledger(namespace).map(|ledger| ledger.namespace)
    }

    fn other_ledger(&self, namespace: NamespaceId) -> Option<Arc<Ledger>> {
        self.following.as_ref()?.team_of(namespace)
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
        let Some(team) = self.other_ledger(namespace) else {
            return self.commit(self.access()?.0.clone(), namespace, (op, note), size).await;
        };
        // The note is in another drive, so it follows in a step of its own. After a crash between the two, the next pass
        // finds that both sides have the same.
        let unnoted = note.clone().map(|it| NoteChange { before: None, after: None, ..it });
        let done = self.commit(team, namespace, (op, unnoted), size).await?;
        if let Some(NoteChange { key, before, after, provenance }) = note {
            let version = provenance.and(done.version);
            let after = after.map(|it| ImportNote {
                id: if it.id == 0 { done.inode.0 } else { it.id },
                version: version.unwrap_or(it.version),
                ..it
            });
            Box::pin(self.take(ImportStep::Note(noted(key, before, after)))).await?;
        }
        Ok(done)
    }

    async fn commit(
        &self,
        ledger: Arc<Ledger>,
        namespace: NamespaceId,
        change: (Op, Option<NoteChange>),
        size: usize,
    ) -> Result<Done> {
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
        writer.call(change, size).await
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

    /// Closes a folder to the members of those above it, or opens it again.
    pub async fn set_closed(&self, here: &Whereabouts, is_closed: bool) -> Result<()> {
        let step = ImportStep::Close(self.share(here).await?, is_closed);
        match self.other_ledger(here.namespace) {
            Some(team) => team.take(step).await.map(drop),
            None => self.take(step).await,
        }
    }
}
