//! Which names, folders and texts have each clause of a query, and how much that counts. Blocks.

use std::collections::BTreeMap;

use proto::search::{FileCategory, SearchFields};
use query::{Clause, TermPlace};
use tantivy::DocAddress;
use types::{InodeId, NamespaceId, Result};

use crate::contents::matching::{Variants, text_queries};
use crate::limits::START_LETTER_COUNT_MIN;
use crate::names::matching::name_queries;
use crate::names::{EntryKey, NAMES, directories_below};
use crate::ranking::{closeness, rarity, worth};
use crate::term::{Leniency, SearchTerm};
use crate::view::BucketView;

/// Documents in ascending order, each with how closely it matches.
pub type Scored = Vec<(DocAddress, f32)>;

/// The clauses that a document has, a bit each, and what they add to its relevance.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tally {
    pub clauses: u64,
    pub relevance: f32,
}

impl std::ops::Add for Tally {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { clauses: self.clauses | other.clauses, relevance: self.relevance + other.relevance }
    }
}

/// One clause's matches in one view.
#[derive(Default)]
struct Found {
    names: Scored,
    /// The names that count if they are folders'.
    folders: Scored,
    texts: Scored,
}

/// One clause's matches in all views.
pub struct Evidence {
    pub clause: Clause,
    /// Each with the words that it has been taken for in texts.
    pub terms: Vec<(SearchTerm, Variants)>,
    /// The higher, the fewer files have it.
    pub rarity: f32,
    found: Vec<Found>,
    /// The last level that was tried.
    leniency: Option<Leniency>,
}

/// The evidence of all clauses in one view. The lists are in ascending order.
#[derive(Default)]
pub struct Tallies {
    pub names: Vec<(DocAddress, Tally)>,
    pub texts: Vec<(DocAddress, Tally)>,
    /// For everything in a directory.
    pub directories: BTreeMap<EntryKey, Tally>,
    /// For everything in a shared folder.
    pub namespaces: BTreeMap<NamespaceId, Tally>,
}

impl Evidence {
    pub fn new(clause: Clause, views: &[BucketView]) -> Self {
        let term = |typed| (SearchTerm::new(typed, clause.is_excluded), Variants::new());
        let terms = clause.terms.iter().cloned().map(term).collect();
        let found = views.iter().map(|_| Found::default()).collect();
        Self { clause, terms, rarity: 0.0, found, leniency: None }
    }

    /// Relaxes the spelling: to parts of words while fewer than `part_below` documents match, and to typos while fewer
    /// than `typo_below` do. Returns whether more match now.
    pub fn widen(
        &mut self,
        views: &[BucketView],
        fields: SearchFields,
        (part_below, typo_below): (usize, usize),
    ) -> Result<bool> {
        let before = self.count();
        for leniency in Leniency::ALL {
            let count = self.count();
            let name_count = self.found.iter().map(|found| found.names.len().max(found.folders.len())).sum();
            let is_enough = match leniency {
                Leniency::Word => false,
                Leniency::NamePart => part_below <= name_count,
                Leniency::TextPart => part_below <= count,
                Leniency::OneTypo | Leniency::TwoTypos => typo_below <= count,
            };
            if Some(leniency) <= self.leniency {
                continue;
            } else if is_enough {
                break;
            }
            self.leniency = Some(leniency);
            self.add(views, fields, leniency)?;
            // A word is no more common for being the start of others.
            if count == 0 || leniency.typo_count() > 0 {
                self.rarity = self.measure_rarity(views)?;
            }
        }
        Ok(self.count() > before)
    }

    fn count(&self) -> usize {
        self.found.iter().map(|found| found.names.len().max(found.folders.len()) + found.texts.len()).sum()
    }

    fn measure_rarity(&self, views: &[BucketView]) -> Result<f32> {
        let (mut names, mut texts) = ((0, 0), (0, 0));
        for (view, found) in views.iter().zip(&self.found) {
            names = (names.0 + found.names.len(), names.1 + view.name_count()?);
            texts = (texts.0 + found.texts.len(), texts.1 + view.read_count()?);
        }
        let by_names = rarity(names.0, names.1);
        Ok(if texts.0 == 0 { by_names } else { by_names.min(rarity(texts.0, texts.1)) })
    }

    fn add(&mut self, views: &[BucketView], fields: SearchFields, leniency: Leniency) -> Result<()> {
        for (term, variants) in self.terms.iter_mut().filter(|(term, _)| term.allows(leniency)) {
            let (place, known) = (term.typed.place, variants.clone());
            let has = |field| place == TermPlace::Anywhere && [SearchFields::Both, field].contains(&fields);
            let in_names = has(SearchFields::Names) || place == TermPlace::Name;
            let in_folders = (has(SearchFields::Both) || place == TermPlace::Folder)
                && (leniency != Leniency::NamePart || term.length() >= START_LETTER_COUNT_MIN);
            for (view, found) in views.iter().zip(&mut self.found) {
                if in_names || in_folders {
                    let names = view.names_matching(name_queries(&view.names, term, leniency)?)?;
                    merge(
                        &mut found.folders,
                        names.iter().filter(|it| in_folders && it.1 > closeness::INSIDE),
                    );
                    merge(&mut found.names, names.iter().filter(|_| in_names));
                }
                if has(SearchFields::Text) && view.has_texts() {
                    let mut own = known.clone();
                    let queries =
                        text_queries((&view.contents, &view.compounds), (term, leniency), &mut own)?;
                    merge(&mut found.texts, view.texts_matching(queries)?.iter());
                    variants.extend(own);
                }
            }
        }
        Ok(())
    }

    /// Adds this clause's matches in a view to its tallies. `unit` has its bit and its weight.
    pub fn tally(
        &self,
        (number, view): (usize, &BucketView),
        unit: Tally,
        with_folders: bool,
        tallies: &mut Tallies,
    ) -> Result<()> {
        let (found, times) =
            (&self.found[number], |factor| Tally { relevance: unit.relevance * factor, ..unit });
        add_up(&mut tallies.names, found.names.iter().map(|(doc, score)| (*doc, times(worth::NAME * score))));
        add_up(&mut tallies.texts, found.texts.iter().map(|(doc, score)| (*doc, times(*score))));
        if !with_folders {
            return Ok(());
        }
        let (mut tops, mut below) = (Vec::new(), BTreeMap::new());
        let columns = [NAMES.category, NAMES.namespace, NAMES.inode];
        view.columns.for_each_row(
            &view.names,
            &found.folders,
            columns,
            |_, score, [category, namespace, inode]| {
                tops.extend(
                    (category == FileCategory::Folder as u64)
                        .then_some((*score, (NamespaceId(namespace), InodeId(inode)))),
                );
            },
        )?;
        tops.sort_by(|a, b| b.0.total_cmp(&a.0));
        for (score, top) in tops {
            if !below.contains_key(&top) {
                for dir in directories_below(&view.names, top)? {
                    below.entry((top.0, InodeId(dir))).or_insert(score);
                }
            }
        }
        for (dir, score) in below {
            let tally = tallies.directories.entry(dir).or_default();
            *tally = *tally + times(worth::FOLDER * score);
        }
        for (namespace, _) in view.folder_names.iter().filter(|(_, path)| self.names_folder(path)) {
            let tally = tallies.namespaces.entry(*namespace).or_default();
            *tally = *tally + times(worth::FOLDER);
        }
        Ok(())
    }

    /// Whether it occurs in the path of a shared folder, which that folder's index does not know.
    fn names_folder(&self, path: &str) -> bool {
        let mut words = query::words::of_name(path);
        words.extend(query::words::of_text(path));
        let occurs = |term: &SearchTerm| {
            let is_lenient = term.allows(Leniency::NamePart) && term.length() >= START_LETTER_COUNT_MIN;
            term.words
                .iter()
                .all(|own| words.iter().any(|word| word == own || (is_lenient && word.starts_with(own))))
        };
        self.terms.iter().any(|(term, _)| term.typed.place != TermPlace::Name && occurs(term))
    }
}

/// Keeps each document's closest match.
fn merge<'a>(all: &mut Scored, more: impl Iterator<Item = &'a (DocAddress, f32)>) {
    combine(all, more.copied(), f32::max);
}

/// Adds up each document's tallies.
pub fn add_up(all: &mut Vec<(DocAddress, Tally)>, more: impl Iterator<Item = (DocAddress, Tally)>) {
    combine(all, more, std::ops::Add::add);
}

fn combine<T: Copy>(
    all: &mut Vec<(DocAddress, T)>,
    more: impl Iterator<Item = (DocAddress, T)>,
    join: fn(T, T) -> T,
) {
    all.extend(more);
    // The stable sort merges runs that are sorted already.
    all.sort_by_key(|(doc, _)| *doc);
    all.dedup_by(|next, kept| {
        let is_same = next.0 == kept.0;
        if is_same {
            kept.1 = join(kept.1, next.1);
        }
        is_same
    });
}
