//! Bucket policies: documents in the language of AWS that say who may do what in a bucket, and who may not.
//!
//! What of that language S3 knows is understood; anything else is refused when a policy is set, so that no word of one that
//! is kept goes unheeded.

mod condition;
mod decide;
mod document;
mod pattern;
#[cfg(test)]
mod tests;

pub use decide::{Policy, PolicyDecision, PolicyQuestion, Requester};
pub use pattern::Facts;
