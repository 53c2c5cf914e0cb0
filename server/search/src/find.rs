//! Searches a node's buckets. Scopes and filters apply before the limit, so no page comes out short. Blocks.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use proto::indexing::{IndexMatch, IndexNotes};
use proto::search::{SearchFields, SearchQuery};
use query::{Clause, words};
use tantivy::DocAddress;
use types::Result;

use crate::cache::DerivedCache;
use crate::candidates::{Candidate, Candidates, Demands};
use crate::contents::ContentRecord;
use crate::contents::matching::locate;
use crate::contents::stems::StemLanguage;
use crate::evidence::Evidence;
use crate::limits::{
    MATCH_COUNT_FEW, MATCH_COUNT_PLENTY, MATCH_COUNT_RARE, RERANKED_COUNT, SNIPPET_COUNT_MAX,
};
use crate::names::NameRecord;
use crate::ranking::{placement, score, worth};
use crate::snippet::snippet;
use crate::view::BucketView;

/// The best matches in all views, best first, and what else there is to say.
pub fn find(
    views: &[BucketView],
    query: &SearchQuery,
    cache: &DerivedCache,
) -> Result<(Vec<IndexMatch>, IndexNotes)> {
    let mut clauses =
        Vec::from_iter(Clause::parse(&query.text)?.into_iter().map(|it| Evidence::new(it, views)));
    if clauses.is_empty() && !query.text.trim().is_empty() {
        return Ok(Default::default());
    }
    let count = RERANKED_COUNT.max(query.limit as usize);
    for evidence in &mut clauses {
        evidence.widen(views, query.fields, (MATCH_COUNT_PLENTY.max(count), 1))?;
    }
    let mut candidates = Candidates::new(views, query, &clauses)?;
    let (mut found, mut is_wider) = (candidates.best(count, false)?, false);
    // Spelling is relaxed further only if nothing has all the words.
    for evidence in clauses.iter_mut().filter(|_| found.is_empty()) {
        is_wider |= evidence.widen(views, query.fields, (usize::MAX, MATCH_COUNT_RARE))?;
    }
    if is_wider {
        candidates = Candidates::new(views, query, &clauses)?;
        found = candidates.best(count, false)?;
    }
    let (mut notes, word_count) = (IndexNotes::default(), candidates.demands.word_count());
    let (found, mut partial) = (rerank(views, &clauses, found)?, Vec::new());
    // A few long texts have almost any words somewhere, and must not hide a file that is about most of them.
    if (found.is_empty() && word_count > 1) || (found.len() < MATCH_COUNT_FEW && word_count > 2) {
        partial = rerank(views, &clauses, candidates.best(count, true)?)?;
        partial.retain(|(score, ..)| found.first().is_none_or(|(best, ..)| score > best));
    }
    for view in views.iter().filter(|_| found.is_empty() && query.fields != SearchFields::Names) {
        notes.incomplete_count += view.incomplete_count(&query.filter)?;
    }
    let mut describe = |(rank, (score, candidate, file)): (usize, Ranked)| {
        let view = &views[candidate.view];
        let text = candidate.text.map(|address| (address, rank < SNIPPET_COUNT_MAX));
        let snippet = text.map(|text| passage(view, &file, text, &clauses, cache)).transpose()?;
        notes.gaps.extend(view.gap_of(&file, candidate.text)?.map(|gap| (file.namespace, file.inode, gap)));
        let NameRecord { namespace, inode, name, content, .. } = file;
        let (content_root, snippet) =
            (candidate.text.and(content).map(|(_, root)| root), snippet.unwrap_or_default());
        Ok(IndexMatch { namespace, inode, name, content_root, score: score as f64, snippet })
    };
    let [matches, partial]: [Result<Vec<_>>; 2] = [found, partial]
        .map(|ranked| ranked.into_iter().take(query.limit as usize).enumerate().map(&mut describe).collect());
    Ok((matches?, IndexNotes { partial: partial?, ..notes }))
}

/// A file with its final score.
type Ranked = (u64, Candidate, NameRecord);

/// Adds what costs too much to find out for every match: where the words stand, and how much of the name they are.
fn rerank(views: &[BucketView], clauses: &[Evidence], found: Vec<Candidate>) -> Result<Vec<Ranked>> {
    let weights = Demands::new(clauses).weights;
    let words = Vec::from_iter(clauses.iter().zip(weights).filter(|(it, _)| !it.clause.is_filter()));
    let mut places = BTreeMap::<(usize, DocAddress), Vec<(f32, Vec<u32>)>>::new();
    places.extend(found.iter().take(RERANKED_COUNT).filter_map(|it| Some(((it.view, it.text?), Vec::new()))));
    let mut texts = Vec::from_iter(places.iter_mut());
    for texts in texts.chunk_by_mut(|a, b| (a.0.0, a.0.1.segment_ord) == (b.0.0, b.0.1.segment_ord)) {
        let (view, first) = *texts[0].0;
        let segment = views[view].contents.segment_reader(first.segment_ord);
        let docs = Vec::from_iter(texts.iter().map(|((_, text), _)| text.doc_id));
        for (evidence, weight) in &words {
            let mut all = vec![Vec::new(); docs.len()];
            for (term, variants) in &evidence.terms {
                all.iter_mut()
                    .zip(locate(segment, &docs, term, variants)?)
                    .for_each(|(all, more)| all.extend(more));
            }
            for ((_, places), mut positions) in texts.iter_mut().zip(all) {
                positions.sort_unstable();
                places.push((*weight, positions));
            }
        }
    }
    let spelled = Vec::from_iter(words.iter().flat_map(|(it, _)| &it.clause.terms).map(|term| &*term.text));
    let (typed, mut ranked) =
        (Vec::from_iter(spelled.iter().flat_map(|text| words::of_name(text))), Vec::new());
    for (rank, candidate) in found.into_iter().enumerate() {
        let file = NameRecord::load(&views[candidate.view].names, candidate.name)?;
        let places = candidate.text.and_then(|text| places.get(&(candidate.view, text)));
        let bonus = places.map_or(0.0, |places| placement(places))
            + worth::NAME_SHARE * name_share(&file.name, &typed)
            - worth::OTHER_ACCENTS
                * f32::from(spelled.iter().any(|word| words::differs_in_accents(&file.name, word)));
        let relevance = candidate.relevance() + if rank < RERANKED_COUNT { bonus } else { 0.0 };
        ranked.push((score(relevance, file.modified), candidate, file));
    }
    // Names break ties only among those that every search loads, so that a short page is the start of a longer one.
    let reranked_count = RERANKED_COUNT.min(ranked.len());
    ranked[..reranked_count].sort_by(|(.., one), (.., other)| one.name.cmp(&other.name));
    ranked.sort_by_key(|(score, ..)| Reverse(*score));
    Ok(ranked)
}

/// The share of a name's words, without its extension and numbers, that were typed.
fn name_share(name: &str, typed: &[String]) -> f32 {
    let mut own = words::of_name(name.rsplit_once('.').map_or(name, |(stem, _)| stem));
    own.retain(|word| typed.contains(word) || !words::has_digit(word));
    own.iter().filter(|word| typed.contains(word)).count() as f32 / own.len().max(1) as f32
}

/// With `may_read_more`, a passage past the stored start of the text comes from the cache.
fn passage(
    view: &BucketView,
    file: &NameRecord,
    (address, may_read_more): (DocAddress, bool),
    clauses: &[Evidence],
    cache: &DerivedCache,
) -> Result<Vec<proto::search::SnippetPart>> {
    let content = ContentRecord::load(&view.contents, address)?;
    let terms = Vec::from_iter(clauses.iter().filter(|it| !it.clause.is_filter()).flat_map(|it| &it.terms));
    let passage = snippet(&content.text, StemLanguage(content.language), &terms);
    let source =
        file.source(view.tenant).filter(|_| passage.is_empty() && !content.is_whole_text && may_read_more);
    let whole = source.and_then(|file| cache.text(view.tenant, file.cache_key()));
    Ok(whole.map_or(passage, |text| snippet(&text, StemLanguage(content.language), &terms)))
}
