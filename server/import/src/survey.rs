//! The first reading of a source, which changes nothing. It keeps all but the files, of which it keeps only the keys.

use std::collections::{BTreeMap, BTreeSet};

use futures::TryStreamExt;
use proto::import::{ImportKey, ImportStamp};
use proto::roster::folded;
use types::limits::LABEL_SIZE_MAX;
use types::{Error, Result, printable};

use crate::keys::{Keys, NoteKind};
use crate::plan::extended;
use crate::record::{Entry, Folder, Group, Id, Link, Record, SourceAccount, SourceGrant};
use crate::report::{FindingKind, ImportReport};
use crate::source::Source;

/// A record with its subject.
pub type Listed<T> = (String, T);

#[derive(Debug, Default)]
pub struct Survey {
    pub name: String,
    pub keys: Keys,
    pub accounts: BTreeMap<Id, Listed<SourceAccount>>,
    pub groups: BTreeMap<Id, Listed<Group>>,
    /// Of those who were chosen.
    pub owners: BTreeMap<Id, Belongings>,
    /// An entry could not be read, so what seems to be gone may be there.
    pub has_gaps: bool,
    /// The logins that were asked for, folded; empty for all.
    chosen: BTreeSet<String>,
}

/// What one account has in the source.
#[derive(Debug, Default)]
pub struct Belongings {
    pub folders: Vec<Listed<Folder>>,
    pub grants: Vec<Listed<SourceGrant>>,
    pub links: Vec<Listed<Link>>,
    /// Of its files and folders, in order.
    pub keys: Vec<ImportKey>,
    /// What each folder shows to its readers: its files, and those of its folders that are not closed.
    shown: BTreeMap<ImportKey, Vec<ImportKey>>,
    /// The stamps of its files' histories, up to each of their versions, in order.
    histories: Vec<ImportStamp>,
    pub file_count: u64,
    pub size: u64,
    /// The first entry that names the account.
    pub subject: String,
}

impl Belongings {
    /// How often the source has an item.
    pub fn count_of(&self, key: ImportKey) -> usize {
        self.keys.partition_point(|it| *it <= key) - self.keys.partition_point(|it| *it < key)
    }

    /// Whether the source still has all the versions that a file has got here.
    pub fn has_history(&self, history: ImportStamp) -> bool {
        self.histories.binary_search(&history).is_ok()
    }

    /// All that the readers of a folder see below it.
    pub fn shown_below(&self, folder: ImportKey) -> Vec<ImportKey> {
        let (mut all, mut seen, mut waiting) = (Vec::new(), BTreeSet::new(), vec![folder]);
        while let Some(folder) = waiting.pop() {
            for key in self.shown.get(&folder).filter(|_| seen.insert(folder)).into_iter().flatten() {
                all.push(*key);
                waiting.extend(NoteKind::Folder.is_of(*key).then_some(*key));
            }
        }
        all
    }

    /// `shown_in` is the folder whose readers see it.
    fn add(&mut self, keys: Keys, item: ImportKey, shown_in: Option<&Id>) {
        self.keys.push(item);
        if let Some(folder) = shown_in {
            self.shown.entry(keys.key(NoteKind::Folder, folder)).or_default().push(item);
        }
    }
}

impl Survey {
    /// `Invalid` for a source that cannot be trusted as a whole.
    pub async fn of(source: &Source, users: &[String], report: &mut ImportReport) -> Result<Self> {
        if let Some((bucket, _)) = source.bucket() {
            let name = format!("s3://{bucket}");
            return Ok(Self { keys: Keys::of_source(&name), name, ..Self::default() });
        }
        let mut entries = source.entries();
        let mut survey = Self { chosen: users.iter().map(|user| folded(user)).collect(), ..Self::default() };
        let mut has_ended = false;
        survey.name = match (source.directory_name(), users) {
            (Some(name), [user]) => {
                let account = SourceAccount { login: user.clone(), ..SourceAccount::default() };
                survey.accounts.insert(Id::default(), (printable(user), account));
                name
            }
            (Some(_), _) => {
                return Err(Error::invalid("a directory goes to one account: name it with --user"));
            }
            (None, _) => name_in(entries.try_next().await?)?,
        };
        survey.keys = Keys::of_source(&survey.name);
        while let Some(Entry { subject, record }) = entries.try_next().await? {
            match record {
                _ if has_ended => {
                    return Err(Error::invalid(format!("{subject} comes after the export's end")));
                }
                Ok(Record::End) => has_ended = true,
                Ok(record) => survey.add(subject, record)?,
                Err(e) => {
                    survey.has_gaps = true;
                    report.note(FindingKind::Failed, &subject, e.message());
                }
            }
        }
        if !has_ended && source.directory_name().is_none() {
            return Err(Error::invalid(r#"the export is incomplete: its last line must be {"type": "end"}"#));
        }
        survey.finish()
    }

    fn add(&mut self, subject: String, record: Record) -> Result<()> {
        let keys = self.keys;
        // Either could get the other's files.
        let twice = |other: Option<String>, subject: &str| match other {
            Some(other) => Err(Error::invalid(format!("{other} and {subject} have the same id"))),
            None => Ok(()),
        };
        match record {
            Record::Account(it) => {
                twice(self.accounts.insert(it.id.clone(), (subject.clone(), it)).map(|old| old.0), &subject)?;
            }
            Record::Group(it) => {
                twice(self.groups.insert(it.id.clone(), (subject.clone(), it)).map(|old| old.0), &subject)?;
            }
            Record::File(file) => self.with(&file.owner, subject, |own, _| {
                let (key, mut history) = (keys.key(NoteKind::File, &file.id), ImportStamp::default());
                own.add(keys, key, file.parent.as_ref());
                for version in &file.versions {
                    history = extended(key, history, version);
                    own.histories.push(history);
                }
                own.file_count += 1;
                own.size =
                    file.versions.iter().map(|version| version.size).fold(own.size, u64::saturating_add);
            }),
            Record::Folder(folder) => self.with(&folder.owner.clone(), subject, |own, subject| {
                let shown_in = folder.parent.as_ref().filter(|_| folder.inherits != Some(false));
                own.add(keys, keys.key(NoteKind::Folder, &folder.id), shown_in);
                own.folders.push((subject, folder));
            }),
            Record::Grant(it) => {
                self.with(&it.owner.clone(), subject, |own, subject| own.grants.push((subject, it)))
            }
            Record::Link(it) => {
                self.with(&it.owner.clone(), subject, |own, subject| own.links.push((subject, it)))
            }
            Record::Source(_) | Record::End => {
                return Err(Error::invalid(format!("{subject} begins another export")));
            }
        }
        Ok(())
    }

    fn with(&mut self, owner: &Id, subject: String, add: impl FnOnce(&mut Belongings, String)) {
        if self.accounts.get(owner).is_none_or(|(_, account)| self.is_chosen(account)) {
            let first = || Belongings { subject: subject.clone(), ..Belongings::default() };
            add(self.owners.entry(owner.clone()).or_insert_with(first), subject);
        }
    }

    fn is_chosen(&self, account: &SourceAccount) -> bool {
        self.is_for_all() || self.chosen.contains(&folded(&account.login))
    }

    pub fn is_for_all(&self) -> bool {
        self.chosen.is_empty()
    }

    fn finish(mut self) -> Result<Self> {
        let logins = BTreeSet::from_iter(self.accounts.values().map(|(_, account)| folded(&account.login)));
        if let Some(unknown) = self.chosen.difference(&logins).next() {
            return Err(Error::not_found(format!("the export has no account {}", printable(unknown))));
        }
        let mut owners = std::mem::take(&mut self.owners);
        self.accounts.keys().for_each(|id| _ = owners.entry(id.clone()).or_default());
        owners.retain(|id, _| {
            self.accounts.get(id).map_or(self.chosen.is_empty(), |(_, it)| self.is_chosen(it))
        });
        for own in owners.values_mut() {
            own.keys.sort_unstable();
            own.keys.shrink_to_fit();
            own.histories.sort_unstable();
            own.histories.shrink_to_fit();
            own.shown.values_mut().for_each(Vec::shrink_to_fit);
        }
        Ok(Self { owners, ..self })
    }
}

fn name_in(first: Option<Entry>) -> Result<String> {
    let advice = r#"an export begins with a line like {"type": "source", "name": "old-system"}"#;
    match first.map(|entry| entry.record) {
        Some(Ok(Record::Source(header))) if (1..=LABEL_SIZE_MAX).contains(&header.name.len()) => {
            Ok(header.name)
        }
        Some(Err(e)) => Err(Error::invalid(format!("{advice}, but of this one {}", e.message()))),
        _ => Err(Error::invalid(advice)),
    }
}
