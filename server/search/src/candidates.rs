//! Joins names, folders and texts into files, and keeps the best. Blocks.

use std::collections::BinaryHeap;

use proto::search::{SearchFields, SearchQuery};
use query::TermPlace;
use tantivy::DocAddress;
use types::{InodeId, NamespaceId, Result};

use crate::contents::CONTENTS;
use crate::evidence::{Evidence, Tallies, Tally, add_up};
use crate::names::NAMES;
use crate::names::matching::whole_name;
use crate::ranking::{Best, PARTIAL_SHARE_MIN, score, worth};
use crate::shard::for_each_row;
use crate::view::BucketView;

/// A file that matches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Candidate {
    pub view: usize,
    pub name: DocAddress,
    /// Its content, if that has a word of the query.
    pub text: Option<DocAddress>,
    /// The bits of its relevance, which is a positive float.
    relevance: u32,
}

impl Candidate {
    pub fn relevance(self) -> f32 {
        f32::from_bits(self.relevance)
    }
}

/// The clauses of a query, as the bits of a [`Tally`].
pub struct Demands {
    /// They add up to 1. Filters have none.
    pub weights: Vec<f32>,
    words: u64,
    required: u64,
    excluded: u64,
}

impl Demands {
    pub fn new(clauses: &[Evidence]) -> Self {
        let bits = |is_wanted: fn(&Evidence) -> bool| {
            clauses.iter().enumerate().fold(0, |bits, (at, it)| bits | u64::from(is_wanted(it)) << at)
        };
        let weight = |it: &Evidence| if it.clause.is_filter() { 0.0 } else { it.rarity };
        let total = clauses.iter().map(weight).sum::<f32>().max(f32::MIN_POSITIVE);
        Self {
            weights: clauses.iter().map(|it| weight(it) / total).collect(),
            words: bits(|it| !it.clause.is_filter()),
            required: bits(|it| it.clause.is_filter() && !it.clause.is_excluded),
            excluded: bits(|it| it.clause.is_excluded),
        }
    }

    /// The number of clauses that are no filters.
    pub fn word_count(&self) -> u32 {
        self.words.count_ones()
    }

    /// The relevance of a file with `own` evidence that is in these folders; `None` if it is no match.
    fn judge(&self, own: Tally, folders: Tally, is_partial: bool) -> Option<f32> {
        let Tally { clauses, relevance } = own + folders;
        // A folder's name alone finds the folder, not everything in it.
        let has_own_word = own.clauses & self.words != 0 || self.words == 0;
        if !has_own_word || clauses & (self.required | self.excluded) != self.required {
            return None;
        } else if clauses & self.words == self.words {
            return (!is_partial).then_some(relevance);
        }
        let present = self.weights.iter().enumerate().filter(|(at, _)| clauses >> at & 1 == 1);
        let has_half = 2 * (clauses & self.words).count_ones() >= self.words.count_ones();
        let has_weight = || present.map(|(_, weight)| weight).sum::<f32>() >= PARTIAL_SHARE_MIN;
        (is_partial && (has_half || has_weight())).then_some(relevance)
    }
}

/// The `count` most relevant files that have all words, or with `is_partial` enough but not all of them. Best first.
pub fn select(
    views: &[BucketView],
    query: &SearchQuery,
    clauses: &[Evidence],
    (count, is_partial): (usize, bool),
) -> Result<Vec<Candidate>> {
    let (demands, mut best) = (Demands::new(clauses), Best::new(count));
    for (number, view) in views.iter().enumerate() {
        let Tallies { names, texts, directories, namespaces } =
            tally((number, view), query, clauses, &demands)?;
        let mut by_key = Vec::with_capacity(texts.len());
        for_each_row(&view.contents, &texts, [CONTENTS.content], |address, tally, [key]| {
            by_key.push((key, address, *tally))
        })?;
        if !names.is_empty() {
            by_key.sort_unstable_by_key(|(key, ..)| *key);
        }
        let mut offer = |name, text, relevance: f32, modified| {
            best.offer(
                score(relevance, modified),
                Candidate { view: number, name, text, relevance: relevance.to_bits() },
            )
        };
        let columns = [NAMES.content, NAMES.namespace, NAMES.parent, NAMES.modified];
        view.for_each_passing(
            &names,
            &query.filter,
            columns,
            |name, own, [key, namespace, parent, modified]| {
                let text = by_key.binary_search_by_key(&key, |(key, ..)| *key).ok().map(|at| by_key[at]);
                let folders = [
                    directories.get(&(NamespaceId(namespace), InodeId(parent))),
                    namespaces.get(&NamespaceId(namespace)),
                ];
                let folders = folders.into_iter().flatten().fold(Tally::default(), |sum, it| sum + *it);
                let own = *own + text.map(|(.., tally)| tally).unwrap_or_default();
                if let Some(relevance) = demands.judge(own, folders, is_partial) {
                    offer(name, text.map(|(_, address, _)| address), relevance, modified);
                }
            },
        )?;

        // The other files have only their text to show, so only the best texts are looked up.
        let judged = |(key, address, tally): (u64, DocAddress, Tally)| {
            Some((demands.judge(tally, Tally::default(), is_partial)?.to_bits(), address, key))
        };
        let mut texts = Vec::from_iter(by_key.into_iter().filter_map(judged));
        if !texts.is_empty()
            && let Some(passing) = view.passing_contents(&query.filter)?
        {
            texts.retain(|(.., key)| passing.binary_search(key).is_ok());
        }
        let (mut texts, mut added) = (BinaryHeap::from(texts), 0);
        while let Some((relevance, text, key)) = texts.pop()
            && added < count
            && best.takes(score(f32::from_bits(relevance), u64::MAX))
        {
            let mut files = view.files_of(key)?;
            files.retain(|(file, ())| names.binary_search_by_key(file, |(name, _)| *name).is_err());
            view.for_each_passing(&files, &query.filter, [NAMES.modified], |name, (), [modified]| {
                added += 1;
                best.offer(
                    score(f32::from_bits(relevance), modified),
                    Candidate { view: number, name, text: Some(text), relevance },
                );
            })?;
        }
    }
    Ok(best.into_sorted().into_iter().map(|(_, candidate)| candidate).collect())
}

/// Its names include every file that its name or its folders say something about.
fn tally(
    (number, view): (usize, &BucketView),
    query: &SearchQuery,
    clauses: &[Evidence],
    demands: &Demands,
) -> Result<Tallies> {
    let mut tallies = Tallies::default();
    for (at, (evidence, weight)) in clauses.iter().zip(&demands.weights).enumerate() {
        let is_for_folders = evidence.clause.terms.iter().any(|term| term.place == TermPlace::Folder);
        let with_folders = is_for_folders || (clauses.len() > 1 && query.fields == SearchFields::Both);
        evidence.tally(
            (number, view),
            Tally { clauses: 1 << at, relevance: *weight },
            with_folders,
            &mut tallies,
        )?;
    }
    if demands.words != 0 && query.fields != SearchFields::Text {
        let words = clauses.iter().filter(|it| !it.clause.is_filter()).map(|it| &*it.clause.terms[0].text);
        let whole = view.names_matching(vec![whole_name(&Vec::from_iter(words).join(" "))])?;
        let bonus = Tally { clauses: demands.words, relevance: worth::WHOLE_NAME };
        add_up(&mut tallies.names, whole.into_iter().map(|(name, _)| (name, bonus)));
    }
    let inside = match demands.words | demands.required {
        0 => view.all_names()?,
        _ => view.names_in(tallies.directories.keys(), tallies.namespaces.keys())?,
    };
    add_up(&mut tallies.names, inside.into_iter().map(|name| (name, Tally::default())));
    Ok(tallies)
}
