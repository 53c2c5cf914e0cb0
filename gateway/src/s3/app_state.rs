//! What the operations have.

use std::sync::Arc;

use s3s::{S3Result, s3_error};
use types::NamespaceName;

use super::limiter::ConcurrencyLimiter;
use super::log::Logs;
use super::rules::{KnownRules, Rules};
use super::webhook::Webhook;
use crate::people::People;

/// Whom they ask, and what is known. Clones are the same.
#[derive(Clone, Debug)]
pub struct AppState {
    pub people: Arc<People>,
    pub rules: Arc<KnownRules>,
    pub webhook: Webhook,
    pub limiter: ConcurrencyLimiter,
    pub logs: Logs,
}

impl AppState {
    /// What a bucket says of its use.
    pub async fn rules_of(&self, bucket: &str) -> S3Result<Arc<Rules>> {
        self.rules.of(self.people.gateway(), &bucket_name(bucket)?).await
    }
}

/// The name of a bucket, as the cluster has it.
pub fn bucket_name(text: &str) -> S3Result<NamespaceName> {
    NamespaceName::parse(text).map_err(|e| s3_error!(InvalidBucketName, "{}", e.message()))
}
