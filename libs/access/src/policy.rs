//! Bucket policies in the AWS policy language.
//!
//! Supports the subset that applies to S3. Anything else is rejected when a policy is set, so no part of a
//! stored policy is ignored.

mod actions;
mod condition;
mod decide;
mod document;
mod flaws;
mod pattern;
#[cfg(test)]
mod tests;

pub use decide::{Policy, PolicyDecision, PolicyRequest, Requester};
pub use flaws::LOGGING_SERVICE;
pub use pattern::Facts;
