//! State shared by the S3 operations.

use std::sync::Arc;

use front::ConcurrencyLimiter;
use s3s::{S3Result, s3_error};
use types::NamespaceName;

use super::credentials::Credentials;
use super::log::Logs;
use super::rules::{Rules, RulesCache};
use super::webhook::Webhook;
use crate::session_cache::SessionCache;

/// Sessions and caches. Clones share state.
#[derive(Clone, Debug)]
pub struct AppState {
    pub sessions: Arc<SessionCache>,
    pub credentials: Credentials,
    pub rules: Arc<RulesCache>,
    pub webhook: Webhook,
    pub limiter: ConcurrencyLimiter,
    pub logs: Logs,
}

impl AppState {
    /// A bucket's parsed access and lifecycle settings.
    pub async fn rules_of(&self, bucket: &str) -> S3Result<Arc<Rules>> {
        self.rules.of(self.sessions.gateway(), &bucket_name(bucket)?).await
    }
}

/// Converts a bucket name to a namespace name.
pub fn bucket_name(text: &str) -> S3Result<NamespaceName> {
    NamespaceName::parse(text).map_err(|e| s3_error!(InvalidBucketName, "{}", e.message()))
}
