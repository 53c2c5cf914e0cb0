//! An account's notes of this source, and the permit to change them with its files.

use std::collections::BTreeMap;
use std::sync::Arc;

use client::Cluster;
use env::time::Instant;
use proto::accounts::AccountInfo;
use proto::import::{
    BeginImport, Import, ImportKey, ImportNote, ImportPermit, ImportStep, Imported, ImportedItem,
    ListImported, NoteChange, NoteSelection,
};
use tokio::sync::Mutex;
use types::limits::{BATCH_OP_COUNT_MAX, LABEL_SIZE_MAX};
use types::{ErrorKind, NamespaceId, Result};

use crate::keys::{Keys, NoteKind};
use crate::limits::PERMIT_AGE_MAX;
use crate::pass::Pass;

pub type Known = BTreeMap<ImportKey, ImportedItem>;
pub type Notes = BTreeMap<ImportKey, ImportNote>;

#[derive(Debug)]
pub struct Ledger {
    pub info: AccountInfo,
    /// Where the notes are: in the account's home, or in one of its buckets.
    pub namespace: NamespaceId,
    pub cluster: Arc<Cluster>,
    keys: Keys,
    /// What the audit log calls it.
    source: String,
    /// Asked for at the first change, so that a pass without one leaves no trace.
    permit: Mutex<Option<(Instant, ImportPermit)>>,
}

impl Ledger {
    pub fn new(pass: &Pass, info: AccountInfo) -> Arc<Self> {
        let home = info.home;
        Self::of(pass, info, home)
    }

    pub fn of(pass: &Pass, info: AccountInfo, namespace: NamespaceId) -> Arc<Self> {
        let fits = |(at, c): &(usize, char)| at + c.len_utf8() <= LABEL_SIZE_MAX;
        let source = pass.name.char_indices().take_while(fits).map(|(_, c)| c).collect();
        Arc::new(Self {
            info,
            namespace,
            cluster: pass.cluster.clone(),
            keys: pass.keys,
            source,
            permit: Mutex::default(),
        })
    }

    pub async fn list(&self, selection: NoteSelection) -> Result<Known> {
        let request = ListImported(self.namespace, selection);
        match self.cluster.ask(self.namespace.slot(), &request).await {
            // The home of an account that was deleted for good.
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(Known::new()),
            items => Ok(items?.into_iter().map(|item| (item.key, item)).collect()),
        }
    }

    /// All notes of a kind that pass a filter.
    pub async fn notes(&self, kind: NoteKind, is_wanted: impl Fn(ImportKey) -> bool + Send) -> Result<Notes> {
        let ((mut first, end), mut all) = (self.keys.range(kind), Notes::new());
        loop {
            let page = self.list(NoteSelection::Range(first, end)).await?;
            all.extend(page.values().filter(|item| is_wanted(item.key)).map(|item| (item.key, item.note)));
            match page.last_key_value() {
                Some((last, _)) if page.len() == BATCH_OP_COUNT_MAX => first = *last,
                _ => return Ok(all),
            }
        }
    }

    pub async fn take(&self, step: ImportStep) -> Result<Imported> {
        let (home, mut held) = (self.info.home, self.permit.lock().await);
        let permit = match &*held {
            Some((since, permit)) if since.elapsed() < PERMIT_AGE_MAX => permit.clone(),
            _ => {
                let bucket = Some(self.namespace).filter(|it| *it != home);
                let begin = BeginImport(self.info.login.clone(), self.source.clone(), bucket);
                held.insert((env::time::now(), self.cluster.ask(home.slot(), &begin).await?)).1.clone()
            }
        };
        drop(held);
        self.cluster.ask_slowly(self.namespace.slot(), &Import(permit, step)).await
    }

    /// Makes or forgets a note that only says that something was brought.
    pub async fn mark(&self, key: ImportKey, is_set: bool) -> Result<()> {
        let note = |is_there: bool| is_there.then(ImportNote::default);
        self.rewrite(key, note(!is_set), note(is_set)).await
    }

    /// Changes a note that every machine of an import keeps up.
    pub async fn rewrite(
        &self,
        key: ImportKey,
        before: Option<ImportNote>,
        after: Option<ImportNote>,
    ) -> Result<()> {
        match self.take(ImportStep::Note(noted(key, before, after))).await {
            // Another machine has just done so.
            Err(e) if e.kind() == ErrorKind::Conflict => Ok(()),
            done => done.map(drop),
        }
    }
}

/// The change from one note to another, without a new version.
pub fn noted(key: ImportKey, before: Option<ImportNote>, after: Option<ImportNote>) -> NoteChange {
    NoteChange { key, before, after, provenance: None }
}
