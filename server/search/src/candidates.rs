//! Joins names, folders and texts into files, and keeps the best. Blocks.

use std::collections::BinaryHeap;

use proto::search::{SEARCH_HIT_COUNT_MAX, SearchFields, SearchFilter, SearchQuery};
use query::TermPlace;
use tantivy::DocAddress;
use types::{InodeId, NamespaceId, Result};

use crate::contents::{CONTENTS, content_term};
use crate::evidence::{Evidence, Tallies, Tally, add_up};
use crate::limits::LOOKUP_COST;
use crate::names::NAMES;
use crate::names::matching::whole_name;
use crate::ranking::{Best, PARTIAL_SHARE_MIN, score, worth};
use crate::shard::with_term;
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
        } else if !is_partial {
            return None;
        }
        let present = self.weights.iter().enumerate().filter(|(at, _)| clauses >> at & 1 == 1);
        let has_half = 2 * (clauses & self.words).count_ones() >= self.words.count_ones();
        let has_weight = || present.map(|(_, weight)| weight).sum::<f32>() >= PARTIAL_SHARE_MIN;
        (has_half || has_weight()).then_some(relevance)
    }
}

/// A file that its name or its folders say something about.
struct Named {
    name: DocAddress,
    modified: u64,
    content: u64,
    text: Option<DocAddress>,
    own: Tally,
    folders: Tally,
}

/// The evidence in one view.
struct Joined {
    /// Those that pass the filter, in ascending order.
    named: Vec<Named>,
    /// The contents that some file passes the filter with, in ascending order.
    texts: Vec<(DocAddress, Tally)>,
}

/// All files that have any of the words.
pub struct Candidates<'a> {
    views: Vec<(&'a BucketView, Joined)>,
    filter: &'a SearchFilter,
    pub demands: Demands,
}

impl<'a> Candidates<'a> {
    pub fn new(views: &'a [BucketView], query: &'a SearchQuery, clauses: &[Evidence]) -> Result<Self> {
        let demands = Demands::new(clauses);
        let join = |(number, view)| {
            Ok((view, join(view, &query.filter, tally((number, view), query, clauses, &demands)?)?))
        };
        Ok(Self {
            views: views.iter().enumerate().map(join).collect::<Result<_>>()?,
            filter: &query.filter,
            demands,
        })
    }

    /// The `count` most relevant that have all words, or with `is_partial` enough but not all of them. Best first.
    pub fn best(&self, count: usize, is_partial: bool) -> Result<Vec<Candidate>> {
        let mut best = Best::new(count);
        for (number, (view, Joined { named, texts })) in self.views.iter().enumerate() {
            let scored = |name, text, relevance: f32, modified| {
                (
                    score(relevance, modified),
                    Candidate { view: number, name, text, relevance: relevance.to_bits() },
                )
            };
            for file in named {
                if let Some(relevance) = self.demands.judge(file.own, file.folders, is_partial) {
                    best.offer(scored(file.name, file.text, relevance, file.modified));
                }
            }
            // The other files have only their text to show, so only the best texts are looked up. Among equal ones,
            // any may be the newest. The bound is the same for every page, or their orders would differ.
            let judge = |(text, tally): &(DocAddress, Tally)| {
                Some((self.demands.judge(*tally, Tally::default(), is_partial)?.to_bits(), *text))
            };
            let (mut texts, mut added) = (BinaryHeap::from_iter(texts.iter().filter_map(judge)), 0);
            while let Some((relevance, text)) = texts.pop().map(|(bits, text)| (f32::from_bits(bits), text))
                && added < count.max(SEARCH_HIT_COUNT_MAX as usize)
                && best.takes(score(relevance, u64::MAX))
            {
                let mut files =
                    view.files_of(view.columns.row(&view.contents, text, [CONTENTS.content])?[0])?;
                files.retain(|(name, ())| named.binary_search_by_key(name, |file| file.name).is_err());
                view.for_each_passing(&files, self.filter, [NAMES.modified], |name, (), [modified]| {
                    added += 1;
                    best.offer(scored(name, Some(text), relevance, modified));
                })?;
            }
        }
        Ok(best.into_sorted())
    }
}

fn join(view: &BucketView, filter: &SearchFilter, tallies: Tallies) -> Result<Joined> {
    let (Tallies { names, mut texts, directories, namespaces }, mut named) = (tallies, Vec::new());
    let columns = [NAMES.content, NAMES.namespace, NAMES.parent, NAMES.modified];
    view.for_each_passing(&names, filter, columns, |name, own, [content, namespace, parent, modified]| {
        let namespace = NamespaceId(namespace);
        let folders = [directories.get(&(namespace, InodeId(parent))), namespaces.get(&namespace)];
        let folders = folders.into_iter().flatten().fold(Tally::default(), |sum, it| sum + *it);
        named.push(Named { name, modified, content, text: None, own: *own, folders });
    })?;
    let passing = if texts.is_empty() { None } else { view.passing_contents(filter)? };
    let mut wanted = Vec::from_iter(named.iter_mut().filter(|file| file.content != 0));
    if passing.is_none() && wanted.len() * LOOKUP_COST < texts.len() {
        for file in wanted {
            let text = with_term(&view.contents, &content_term(file.content), 1)?.pop();
            if let Some(at) = text.and_then(|text| texts.binary_search_by_key(&text, |(text, _)| *text).ok())
            {
                (file.text, file.own) = (Some(texts[at].0), file.own + texts[at].1);
            }
        }
        return Ok(Joined { named, texts });
    }
    wanted.sort_unstable_by_key(|file| file.content);
    let all = std::mem::take(&mut texts);
    view.columns.for_each_row(&view.contents, &all, [CONTENTS.content], |text, tally, [key]| {
        let first = wanted.partition_point(|file| file.content < key);
        for file in wanted[first..].iter_mut().take_while(|file| file.content == key) {
            (file.text, file.own) = (Some(text), file.own + *tally);
        }
        texts.extend(
            passing.as_ref().is_none_or(|keys| keys.binary_search(&key).is_ok()).then_some((text, *tally)),
        );
    })?;
    Ok(Joined { named, texts })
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
        let with_folders = is_for_folders
            || ((clauses.len() > 1 || evidence.clause.is_excluded) && query.fields == SearchFields::Both);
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
