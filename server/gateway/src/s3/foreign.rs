//! Turns what another S3 service answers into what this one stores, by the checks of its own operations. Pure.

use access::Policy;
use bytes::Bytes;
use http::HeaderMap;
use proto::expiry::EXPIRY;
use proto::objects::{BucketChange, Details, Fields, Versioning};
use s3s::dto::*;
use s3s::xml::{Deserialize, Deserializer};
use s3s::{S3Error, S3Result, s3_error};
use types::{Error, Result};

use super::documents::{name, write};
use super::facts::is_condition_key;
pub use super::lock::HOLD;
use super::tags::TAGGING;
use super::{cors, lifecycle, metadata, narrowing, policy, retention, tags};
use crate::limits::BUCKET_TAG_COUNT_MAX;

/// A document of a bucket that has an equivalent here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// Whether it keeps versions.
    Versioning,
    /// Object Lock, and the default retention.
    Lock,
    /// Labels of the bucket itself.
    Tags,
    /// Its rules for browsers.
    Cors,
    /// Whether ACLs count.
    Ownership,
    /// The block on public access.
    Block,
    /// Its policy, if that names nobody.
    Policy,
    /// Its lifecycle rules.
    Lifecycle,
}

impl Setting {
    /// In the order in which they must be applied.
    pub const ALL: [Self; 8] = [
        Self::Versioning,
        Self::Lock,
        Self::Tags,
        Self::Cors,
        Self::Ownership,
        Self::Block,
        Self::Policy,
        Self::Lifecycle,
    ];

    /// The query parameter that asks for it.
    pub fn subresource(self) -> &'static str {
        match self {
            Self::Versioning => "versioning",
            Self::Lock => "object-lock",
            Self::Tags => "tagging",
            Self::Cors => "cors",
            Self::Ownership => "ownershipControls",
            Self::Block => "publicAccessBlock",
            Self::Policy => "policy",
            Self::Lifecycle => "lifecycle",
        }
    }

    /// The stored settings that it decides.
    pub fn names(self) -> &'static [&'static str] {
        match self {
            Self::Versioning => &[],
            Self::Lock => &[name::RETENTION],
            Self::Tags => &[TAGGING],
            Self::Cors => &[name::CORS],
            Self::Ownership => &[name::OWNERSHIP],
            Self::Block => &[name::BLOCK],
            Self::Policy => &[name::POLICY],
            Self::Lifecycle => &[name::LIFECYCLE, EXPIRY],
        }
    }

    /// What sets it in an empty bucket; `Invalid` says why this service would not take the document.
    pub fn changes(self, bucket: &str, document: &[u8]) -> Result<Vec<BucketChange>> {
        self.convert(bucket, document).map_err(invalid)
    }

    /// If a change would open or delete something, what can hold meanwhile: all that either value closes or spares.
    pub fn interim(self, present: &[BucketChange], wanted: &[BucketChange]) -> Option<Vec<BucketChange>> {
        fn document(changes: &[BucketChange]) -> Option<&[u8]> {
            if let Some(BucketChange::Set(_, value)) = changes.first() { value.as_deref() } else { None }
        }
        match self {
            Self::Lifecycle => (!wanted.is_empty()).then(Vec::new),
            Self::Block | Self::Policy => {
                let name = self.names()[0];
                let [both, own] =
                    [present, wanted].map(|it| narrowing::setting(name, document(it), document(wanted)));
                let set = |value: Vec<u8>| BucketChange::Set(name.to_owned(), Some(value.into()));
                (both != own).then(|| Vec::from_iter(both.map(set)))
            }
            _ => None,
        }
    }

    fn convert(self, bucket: &str, document: &[u8]) -> S3Result<Vec<BucketChange>> {
        let set = |name: &str, value: Bytes| BucketChange::Set(name.to_owned(), Some(value));
        let value = match self {
            Self::Versioning => {
                let status = parse::<VersioningConfiguration>(document)?.status;
                let is_on =
                    |status: BucketVersioningStatus| status.as_str() == BucketVersioningStatus::ENABLED;
                let state = status.map(|it| if is_on(it) { Versioning::On } else { Versioning::Suspended });
                return Ok(Vec::from_iter(state.map(BucketChange::Versioning)));
            }
            Self::Lock => {
                let found: ObjectLockConfiguration = parse(document)?;
                found.rule.iter().try_for_each(retention::check_default)?;
                let rule = found
                    .rule
                    .is_some()
                    .then(|| write(&found))
                    .transpose()?
                    .map(|it| set(name::RETENTION, it));
                return Ok(found
                    .object_lock_enabled
                    .map(|_| BucketChange::Lockable)
                    .into_iter()
                    .chain(rule)
                    .collect());
            }
            Self::Lifecycle => {
                let mut found: BucketLifecycleConfiguration = parse(document)?;
                for (number, rule) in found.rules.iter_mut().enumerate() {
                    rule.id.get_or_insert_with(|| format!("rule-{number}"));
                }
                let rules = proto::encode(&lifecycle::read(&found.rules)?);
                return Ok(vec![set(name::LIFECYCLE, write(&found)?), set(EXPIRY, rules)]);
            }
            Self::Tags => tag_text(document, BUCKET_TAG_COUNT_MAX)?.into(),
            Self::Cors => {
                let found: CORSConfiguration = parse(document)?;
                cors::check(&found.cors_rules).and_then(|()| write(&found))?
            }
            Self::Ownership => match &parse::<OwnershipControls>(document)?.rules[..] {
                [rule] => policy::ownership(&rule.object_ownership)?,
                _ => return Err(s3_error!(MalformedXML, "exactly one rule is required")),
            },
            Self::Block => write(&parse::<PublicAccessBlockConfiguration>(document)?)?,
            Self::Policy => anonymous_policy(bucket, document)
                .map_err(|e| s3_error!(MalformedPolicy, "{}", e.message()))?,
        };
        Ok(vec![set(self.names()[0], value)])
    }
}

/// A name in a policy, or in one of its conditions, may be somebody else's here.
fn anonymous_policy(bucket: &str, document: &[u8]) -> Result<Bytes> {
    let text = String::from_utf8_lossy(document);
    let (policy, lower) = (Policy::parse(&text)?, text.to_lowercase());
    policy.check(bucket, is_condition_key)?;
    if policy.people().next().is_some() || ["aws:user", "aws:principal"].iter().any(|key| lower.contains(key))
    {
        return Err(Error::invalid("it names people, who may be others here"));
    }
    Ok(text.into_owned().into())
}

/// A version's metadata, from the answers to a HEAD and to a GET of its tags. It has no ACL, so it is private.
pub fn details(headers: &HeaderMap, tagging: Option<&[u8]>) -> Result<Details> {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    // That of a multipart object may be a checksum of parts, which are not kept.
    let is_whole = text("etag").is_some_and(|tag| !tag.contains('-'))
        || text(metadata::CHECKSUM_TYPE) == Some("FULL_OBJECT");
    let is_sum =
        |name: &str| is_whole && name.starts_with("x-amz-checksum-") && name != metadata::CHECKSUM_TYPE;
    let kept = headers.iter().filter(|(name, _)| metadata::is_stored(name.as_str()) || is_sum(name.as_str()));
    let mut fields =
        Fields::from_iter(kept.map(|(name, value)| (name.to_string(), metadata::text_of(value))));
    if let Some(tags) = tagging.map(|it| tag_text(it, usize::MAX)).transpose().map_err(invalid)? {
        fields.extend((!tags.is_empty()).then(|| (TAGGING.to_owned(), tags)));
    }
    let until =
        text("x-amz-object-lock-retain-until-date").map(|it| Timestamp::parse(TimestampFormat::DateTime, it));
    let until = until.transpose().map_err(|_| Error::invalid("the date of its lock cannot be read"))?;
    let hold = text("x-amz-object-lock-legal-hold");
    let lock =
        retention::from_headers(text("x-amz-object-lock-mode"), until.as_ref(), hold).map_err(invalid)?;
    fields.extend(hold.map(|_| (HOLD.to_owned(), "said".to_owned())));
    Ok(Details { etag: text("etag").unwrap_or_default().trim_matches('"').to_owned(), fields, lock })
}

/// In order, since some services answer in another each time.
fn tag_text(document: &[u8], count_max: usize) -> S3Result<String> {
    let mut all = tags::check(parse::<Tagging>(document)?.tag_set, count_max)?;
    all.sort_by(|one, other| one.key.cmp(&other.key));
    Ok(tags::write(&all))
}

fn parse<D: for<'xml> Deserialize<'xml>>(document: &[u8]) -> S3Result<D> {
    D::deserialize(&mut Deserializer::new(document))
        .map_err(|e| s3_error!(MalformedXML, "it is not as S3 defines it: {e}"))
}

fn invalid(error: S3Error) -> Error {
    Error::invalid(error.message().unwrap_or(error.code().as_str()))
}
