//! Caches bucket settings for up to a second, to avoid a lookup per request.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use access::{Acl, Policy};
use env::time::{Instant, now};
use proto::accounts::login_slot;
use proto::buckets::{BucketInfo, ObjectBucket};
use proto::expiry::{EXPIRY, ExpiryRule, decode_rules};
use proto::objects::Fields;
use proto::organisation::MayPublish;
use s3s::dto::*;
use s3s::{S3Result, s3_error};
use tokio::sync::OnceCell;
use types::limits::GATEWAY_CACHE_AGE_MAX;
use types::{Login, NamespaceId, NamespaceName};

use super::documents::{self, name};
use super::error::to_s3_error;
use super::facts::is_condition_key;
use crate::limits::GATEWAY_BUCKET_COUNT_MAX;
use crate::session_cache::Session;

/// A bucket's parsed access and lifecycle settings.
#[derive(Clone, Debug)]
pub struct Rules {
    /// The bucket's name.
    pub name: String,
    /// The bucket's namespace.
    pub id: NamespaceId,
    /// The owner; `None` if it is not a user.
    pub owner: Option<Login>,
    /// The raw settings.
    pub objects: ObjectBucket,
    /// The bucket policy.
    pub policy: Option<Policy>,
    /// The bucket ACL.
    pub acl: Acl,
    /// The public access block.
    pub block: PublicAccessBlockConfiguration,
    /// The lifecycle rules.
    pub expiry: Vec<ExpiryRule>,
    /// Object ACLs are enabled.
    pub has_acls: bool,
    /// The access log target, if any.
    pub logging: Option<LoggingEnabled>,
    /// Whether the owner's organisation allows public buckets, once that has mattered.
    may_publish: OnceCell<bool>,
}

/// The settings cache.
#[derive(Debug, Default)]
pub struct RulesCache(Mutex<BTreeMap<NamespaceName, (Instant, Arc<Rules>)>>);

impl Rules {
    fn new(name: &NamespaceName, info: BucketInfo) -> S3Result<Self> {
        let objects = info.objects;
        let owner = info.owner.strip_prefix("user/").and_then(|name| Login::parse(name).ok());
        let text = |name: &str| objects.settings.get(name).map(|text| String::from_utf8_lossy(text));
        // An unparsable policy allows nothing.
        let policy = text(name::POLICY).map(|text| Policy::parse(&text)).transpose().map_err(to_s3_error)?;
        let acl = Acl::of_bucket(&objects, owner.as_ref()).map_err(to_s3_error)?;
        let block = documents::read(&objects, name::BLOCK)?.unwrap_or_default();
        let ownership: Option<OwnershipControls> = documents::read(&objects, name::OWNERSHIP)?;
        let rules = ownership.iter().flat_map(|controls| &controls.rules);
        let is_enforced = |rule: &OwnershipControlsRule| {
            rule.object_ownership.as_str() == ObjectOwnership::BUCKET_OWNER_ENFORCED
        };
        let has_acls = !rules.into_iter().any(is_enforced);
        let expiry = objects.settings.get(EXPIRY).map(|setting| decode_rules(setting));
        let expiry = expiry.transpose().map_err(to_s3_error)?.unwrap_or_default();
        let logging: Option<BucketLoggingStatus> = documents::read(&objects, name::LOGGING)?;
        let (name, logging) = (name.to_string(), logging.and_then(|status| status.logging_enabled));
        Ok(Self {
            name,
            id: info.id,
            owner,
            objects,
            policy,
            acl,
            block,
            expiry,
            has_acls,
            logging,
            may_publish: OnceCell::new(),
        })
    }

    /// An object's owner and ACL.
    pub fn acl_of(&self, fields: &Fields) -> S3Result<Acl> {
        Acl::of_object(fields, &self.objects, self.owner.as_ref()).map_err(to_s3_error)
    }

    /// Removes the grants that this bucket ignores.
    pub fn effective_acl(&self, acl: Acl) -> Acl {
        if self.block.ignore_public_acls == Some(true) { acl.without_public() } else { acl }
    }

    /// Whether the owner's organisation allows public buckets (I-RULES).
    pub async fn may_publish(&self, gateway: &Session) -> S3Result<bool> {
        let Some(owner) = &self.owner else { return Ok(true) };
        let ask = async || {
            gateway.cluster.ask(login_slot(owner), &MayPublish(owner.clone())).await.map_err(to_s3_error)
        };
        self.may_publish.get_or_try_init(ask).await.copied()
    }

    /// Rejects a public setting that would have no effect.
    pub async fn check_publishing(&self, gateway: &Session) -> S3Result<()> {
        match self.may_publish(gateway).await? {
            true => Ok(()),
            false => Err(s3_error!(AccessDenied, "your organisation does not allow public buckets")),
        }
    }

    /// The same rules, with whatever is public ignored.
    pub fn without_public(&self) -> Self {
        let mut rules = self.clone();
        (rules.block.ignore_public_acls, rules.block.restrict_public_buckets) = (Some(true), Some(true));
        rules
    }

    /// Rejects public grants if they are blocked.
    pub async fn check_acl(&self, gateway: &Session, acl: &Acl) -> S3Result<()> {
        if acl.is_public() {
            self.check_publishing(gateway).await?;
        }
        if self.block.block_public_acls == Some(true) && acl.is_public() {
            return Err(s3_error!(AccessDenied, "the bucket blocks public ACLs (BlockPublicAcls)"));
        }
        Ok(())
    }
}

impl RulesCache {
    /// A bucket's rules; `NoSuchBucket` if the bucket does not exist.
    pub async fn of(&self, gateway: &Session, name: &NamespaceName) -> S3Result<Arc<Rules>> {
        let known = self.lock().get(name).filter(|(at, _)| at.elapsed() < GATEWAY_CACHE_AGE_MAX).cloned();
        if let Some((_, rules)) = known {
            return Ok(rules);
        }
        let requested_at = now();
        let info = gateway.cluster.fetch_bucket(name).await.map_err(to_s3_error)?;
        let rules = Arc::new(Rules::new(name, info)?);
        if self.last(name).is_none()
            && let Some(Err(flaw)) =
                rules.policy.as_ref().map(|policy| policy.check(name.as_str(), is_condition_key))
        {
            tracing::warn!(bucket = %name, "a part of the bucket's policy never matches: {}", flaw.message());
        }
        let mut known = self.lock();
        if known.len() >= GATEWAY_BUCKET_COUNT_MAX {
            known.retain(|_, (at, _)| at.elapsed() < GATEWAY_CACHE_AGE_MAX);
        }
        known.insert(name.clone(), (requested_at, rules.clone()));
        Ok(rules)
    }

    /// The cached settings, however stale.
    pub fn last(&self, name: &NamespaceName) -> Option<Arc<Rules>> {
        self.lock().get(name).map(|(_, rules)| rules.clone())
    }

    /// Invalidates a bucket's cache entry.
    pub fn forget(&self, name: &NamespaceName) {
        self.lock().remove(name);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NamespaceName, (Instant, Arc<Rules>)>> {
        self.0.lock().expect("lock poisoned")
    }
}
