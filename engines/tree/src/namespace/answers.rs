//! The response cache that makes writes idempotent: a retry gets the original response and is not reapplied.
//!
//! Eviction is first in, first out by log order, independent of clocks. One row tracks both ends of the
//! queue, so no scan is needed.

use chunk::manifest::{Content, SealedContent};
use proto::command::LEVEL_ERROR_CODES;
use proto::namespace::{Op, WriteNamespace, Written};
use proto::seal::Receipt;
use types::{Error, FeatureLevel, Result};

use super::key;
use super::row::{AnswerRow, AnswersRow, RequestRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{ANSWER_COUNT_MAX, ANSWER_MESSAGE_SIZE_MAX, ANSWER_SIZE_MAX};
use crate::row::{decode, load};

/// Size charged per response and per result, in addition to keys and messages.
const RESULT_SIZE: usize = 64;

/// Limits of a partition's response cache.
#[derive(Clone, Copy, Debug)]
pub struct AnswerLimits {
    /// Maximum number of responses.
    pub count_max: u64,
    /// Maximum total size.
    pub size_max: u64,
}

impl Default for AnswerLimits {
    fn default() -> Self {
        Self { count_max: ANSWER_COUNT_MAX, size_max: ANSWER_SIZE_MAX }
    }
}

/// A request's cache key and fingerprint.
#[derive(Debug)]
pub struct CacheKey {
    key: Vec<u8>,
    fingerprint: [u8; 16],
}

impl CacheKey {
    /// Fingerprints a request from `author`. Excludes receipts, which are only proofs, and the encryption of
    /// inline content, since a retry may use a newer key.
    pub fn new(author: &str, write: &mut WriteNamespace) -> Self {
        let proofs: Vec<Vec<Receipt>> = receipts(write).map(std::mem::take).collect();
        let taken: Vec<SealedContent> = sealed_forms(write).map(std::mem::take).collect();
        let hash = blake3::hash(&proto::encode_plain(write));
        receipts(write).zip(proofs).for_each(|(receipts, taken)| *receipts = taken);
        sealed_forms(write).zip(taken).for_each(|(form, taken)| *form = taken);
        let mut fingerprint = [0; 16];
        fingerprint.copy_from_slice(&hash.as_bytes()[..16]);
        Self { key: key::of_request(write.namespace, write.request, author), fingerprint }
    }

    /// The cached response. Refuses a different request that reuses the id.
    pub fn look_up(&self, draft: &Draft<'_>) -> Result<Option<Result<Written>>, Failure> {
        match load::<RequestRow>(draft, &self.key)? {
            Some(known) if known.fingerprint != self.fingerprint => refuse(Error::invalid(
                "the request id was used for another request: give each request a unique id",
            )),
            known => Ok(known.map(|known| known.answer)),
        }
    }

    /// Caches a response and evicts the oldest ones over the limit: one per command, amortized.
    pub fn remember(
        self,
        draft: &mut Draft<'_>,
        limits: AnswerLimits,
        answer: &Result<Written>,
    ) -> Result<(), Halt> {
        let Self { key, fingerprint } = self;
        let size = size_of(&key, answer);
        draft.put(key.clone(), &RequestRow { fingerprint, answer: cached_form(answer, draft.at.level) });
        enqueue(draft, limits, key, size)
    }
}

/// The size charged for a stored response.
pub fn stored_size(key: &[u8], value: &[u8]) -> Result<u64, Halt> {
    Ok(size_of(key, &decode::<RequestRow>(value)?.answer))
}

/// Appends a stored response to the eviction queue, and evicts those over the limit.
pub fn enqueue(draft: &mut Draft<'_>, limits: AnswerLimits, key: Vec<u8>, size: u64) -> Result<(), Halt> {
    let mut answers: AnswersRow = load(draft, &key::of_answers())?.unwrap_or_default();
    draft.put(key::of_answer(answers.next), &AnswerRow { key, size });
    answers.next += 1;
    answers.size += size;
    while answers.next - answers.first > limits.count_max || answers.size > limits.size_max {
        let oldest_key = key::of_answer(answers.first);
        // Numbers are dense, so every one must have a row.
        let oldest: AnswerRow = load(draft, &oldest_key)?.ok_or_else(missing)?;
        draft.delete(oldest.key);
        draft.delete(oldest_key);
        answers.first += 1;
        answers.size = answers.size.checked_sub(oldest.size).ok_or_else(missing)?;
    }
    draft.put(key::of_answers(), &answers);
    Ok(())
}

/// The receipts in a write.
fn receipts(write: &mut WriteNamespace) -> impl Iterator<Item = &mut Vec<Receipt>> {
    write.ops.iter_mut().filter_map(Op::content_mut).map(|(_, receipts)| receipts)
}

/// The encrypted forms of a write's inline content.
fn sealed_forms(write: &mut WriteNamespace) -> impl Iterator<Item = &mut SealedContent> {
    let contents = write.ops.iter_mut().filter_map(Op::content_mut);
    contents.filter_map(|(manifest, _)| match &mut manifest.content {
        Content::Sealed { form, .. } => Some(form),
        _ => None,
    })
}

fn missing() -> Halt {
    crate::row::damaged::<AnswersRow>("it counts responses that are missing")
}

/// Independent of message wording, so it is equal on every build.
fn size_of(key: &[u8], answer: &Result<Written>) -> u64 {
    let results = answer.as_ref().map_or(&[][..], |written| &written.results);
    let refusals = results.iter().filter(|result| result.is_err()).count() + usize::from(answer.is_err());
    let size = 2 * key.len() + (1 + results.len()) * RESULT_SIZE + refusals * ANSWER_MESSAGE_SIZE_MAX;
    size as u64
}

/// The cached form of a response at a feature level.
fn cached_form(answer: &Result<Written>, level: FeatureLevel) -> Result<Written> {
    let short = |error| truncated(error, level);
    let mut answer = answer.clone().map_err(short);
    if let Ok(written) = &mut answer {
        for error in written.results.iter_mut().filter_map(|result| result.as_mut().err()) {
            *error = short(error.clone());
        }
    }
    answer
}

/// Truncates an error's message, and drops its code below the level that stores codes.
fn truncated(error: Error, level: FeatureLevel) -> Error {
    let code = error.code().filter(|_| level >= LEVEL_ERROR_CODES);
    // No feature level stores finer causes.
    let error = error.with_code(code).with_cause(None);
    let message = error.message();
    if message.len() <= ANSWER_MESSAGE_SIZE_MAX {
        return error;
    }
    let ends = message.char_indices().map(|(start, _)| start);
    let end = ends.take_while(|end| *end <= ANSWER_MESSAGE_SIZE_MAX).last().unwrap_or(0);
    Error::new(error.kind(), &message[..end]).with_code(code)
}

#[cfg(test)]
mod tests;
