//! One pass over a source.
//!
//! Grants end before any content arrives, and begin only after all has reached its place.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};

use client::{Blocks, Cluster, KnownFiles, Progress};
use futures::future::BoxFuture;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::accounts::AccountState;
use proto::import::ImportKey;
use serde::Serialize;
use types::{Millis, Result, counted};

use crate::content::Contents;
use crate::home::Home;
use crate::keys::{Keys, NoteKind};
use crate::limits::{HOMES_IN_FLIGHT, OUTAGE_COUNT_MAX};
use crate::people::People;
use crate::record::{Id, SourceAccount};
use crate::report::{Count, FindingKind, ImportReport};
use crate::source::Source;
use crate::survey::{Belongings, Survey};
use crate::{bucket, closing, earlier, files, folders, people, removals, room, shares};

/// What a pass does about a difference.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ImportMode {
    /// Carries the source's change.
    #[default]
    Apply,
    /// Counts what it would do.
    Preview,
    /// Lists it, and reads all content of the source to find more.
    Verify,
}

/// How to import.
#[derive(Clone, Debug, Default)]
pub struct ImportOptions {
    /// What to do about differences.
    pub mode: ImportMode,
    /// The logins whose files are wanted; empty for all.
    pub users: Vec<String>,
    /// Stop after the accounts and groups.
    pub is_people_only: bool,
    /// Put in the trash, or disable, what the source no longer has.
    pub may_remove: bool,
    /// The variables that give access to the source's buckets.
    pub variables: Vec<(String, String)>,
    /// What earlier passes have found out about a directory's files.
    pub known: Arc<KnownFiles>,
}

/// What all steps of a pass share.
#[derive(Debug)]
pub(crate) struct Pass {
    pub cluster: Arc<Cluster>,
    pub blocks: Arc<Blocks>,
    pub source: Source,
    pub contents: Contents,
    pub options: ImportOptions,
    pub name: String,
    pub keys: Keys,
    /// See [`Survey::has_gaps`].
    pub has_gaps: bool,
    pub progress: Arc<Progress>,
    report: Mutex<ImportReport>,
    outage_count: AtomicU64,
}

/// Runs a pass. An error means that nothing was changed.
pub async fn run(
    (cluster, blocks): (Arc<Cluster>, Arc<Blocks>),
    source: Source,
    options: ImportOptions,
    progress: Arc<Progress>,
) -> Result<ImportReport> {
    let mut report = ImportReport::default();
    let survey = Survey::of(&source, &options.users, &mut report).await?;
    let contents = Contents::new(cluster.env.clone(), source.base.clone(), options.variables.clone());
    let (keys, has_gaps, report, outage_count) = (survey.keys, survey.has_gaps, report.into(), 0.into());
    let name = survey.name.clone();
    let pass = Pass {
        name,
        cluster,
        blocks,
        source,
        contents,
        options,
        keys,
        has_gaps,
        progress,
        report,
        outage_count,
    };
    pass.check_cluster().await?;
    let stopped = Box::pin(pass.run(survey)).await.err();
    Ok(ImportReport { stopped, ..std::mem::take(&mut *pass.report()) })
}

impl Pass {
    /// Fails before any account is made if this caller cannot import.
    async fn check_cluster(&self) -> Result<()> {
        let nothing = proto::import::NoteSelection::Keys(Vec::new());
        let request = proto::import::ListImported(types::NamespaceId(0), nothing);
        match self.cluster.ask(request.0.slot(), &request).await {
            Err(e) if e.kind() != types::ErrorKind::NotFound => Err(e),
            _ => Ok(()),
        }
    }

    async fn run(&self, survey: Survey) -> Result<()> {
        if let Some((name, prefix)) = self.source.bucket() {
            return Box::pin(bucket::import(self, name, prefix)).await;
        }
        let people = &people::import(self, &survey).await?;
        // Of the accounts that were deleted here, only the shares still follow the source.
        let (mut homes, mut deleted) = (BTreeMap::new(), BTreeMap::new());
        for ledger in people.gone.iter().filter(|_| survey.is_for_all()) {
            let login = ledger.info.login.to_string();
            let listed = SourceAccount { login: login.clone(), ..SourceAccount::default() };
            let home = Home::new(self, Some(ledger.clone()), (login.clone(), listed), Belongings::default());
            let is_deleted = matches!(ledger.info.state, AccountState::Deleted(_));
            // No id of the source has a NUL.
            if is_deleted { &mut deleted } else { &mut homes }.insert(Id(format!("\0{login}")), home);
        }
        for (id, own) in survey.owners {
            let listed = survey.accounts.get(&id).cloned();
            if let Some((ledger, listed)) = people.accounts.get(&id).zip(listed.clone()) {
                homes.insert(id, Home::new(self, ledger.clone(), listed, own));
                continue;
            }
            let count = (own.keys.len() + own.grants.len() + own.links.len()) as u64;
            self.report().add(Count::Skipped, count);
            if !survey.accounts.contains_key(&id) {
                let text = format!("the export has no account {id}, which owns {}", counted(count, "item"));
                self.note(FindingKind::Failed, &own.subject, &text);
            }
            if let Some((ledger, listed)) = people.deleted.get(&id).zip(listed) {
                deleted.insert(id, Home::new(self, Some(ledger.clone()), listed, own));
            }
        }
        self.each(&homes, |home| Box::pin(people::set_password(self, home))).await?;
        if self.options.is_people_only {
            return Ok(());
        }
        self.progress.files_found.store(homes.values().map(|it| it.own.file_count).sum(), Relaxed);
        self.progress
            .bytes_found
            .store(homes.values().map(|it| it.own.size).fold(0, u64::saturating_add), Relaxed);
        self.each(&deleted, |home| Box::pin(shares::revoke(self, home, people))).await?;
        self.each(&homes, |home| Box::pin(self.prepare(home, people))).await?;
        Box::pin(room::check(self, &homes)).await?;
        self.each(&homes, |home| Box::pin(folders::import(self, home))).await?;
        files::import(self, people, &homes).await?;
        self.each(&homes, |home| Box::pin(self.finish(home, people))).await
    }

    async fn prepare(&self, home: &Home, people: &People) -> Result<()> {
        shares::revoke(self, home, people).await?;
        // That frees their names and their room.
        removals::remove_files(self, home).await?;
        earlier::find(self, home).await
    }

    async fn finish(&self, home: &Home, people: &People) -> Result<()> {
        removals::remove_folders(self, home).await?;
        closing::reopen(self, home).await?;
        shares::grant(self, home, people).await
    }

    async fn each<'a>(
        &self,
        homes: &'a BTreeMap<Id, Home>,
        work: impl Fn(&'a Home) -> BoxFuture<'a, Result<()>> + Send,
    ) -> Result<()> {
        let all = Vec::from_iter(homes.values());
        stream::iter(0..all.len())
            .map(move |at| work(all[at]))
            .buffer_unordered(HOMES_IN_FLIGHT)
            .try_collect()
            .await
    }

    pub fn key(&self, kind: NoteKind, id: &impl Serialize) -> ImportKey {
        self.keys.key(kind, id)
    }

    pub fn now(&self) -> Millis {
        self.cluster.env.clock.agreed()
    }

    pub fn applies(&self) -> bool {
        self.options.mode == ImportMode::Apply
    }

    pub fn verifies(&self) -> bool {
        self.options.mode == ImportMode::Verify
    }

    pub fn report(&self) -> MutexGuard<'_, ImportReport> {
        self.report.lock().expect("lock poisoned")
    }

    pub fn note(&self, kind: FindingKind, subject: &str, text: &str) {
        self.report().note(kind, subject, text);
    }

    /// Notes a difference, if this is a verification.
    pub fn differs(&self, subject: &str, text: &str) {
        if self.verifies() {
            self.note(FindingKind::Differs, subject, text);
        }
    }

    /// Counts a change that was made, or that would mend this difference.
    pub fn count(&self, count: Count, subject: &str, difference: &str) {
        self.report().add(count, 1);
        self.differs(subject, difference);
    }

    /// Notes a change that gives way to one that was made here.
    pub fn keep(&self, subject: &str, text: &str) {
        let kind = if self.verifies() { FindingKind::Differs } else { FindingKind::Kept };
        self.note(kind, subject, text);
    }

    /// Notes an item's failure. An error stops the pass.
    pub fn tolerate<T>(&self, subject: &str, outcome: Result<T>) -> Result<Option<T>> {
        let e = match outcome {
            Ok(done) => return Ok(Some(done)),
            Err(e) => e,
        };
        self.note(FindingKind::Failed, subject, e.message());
        match e.is_transient() && self.outage_count.fetch_add(1, Relaxed) >= OUTAGE_COUNT_MAX {
            true => Err(e),
            false => Ok(None),
        }
    }
}
