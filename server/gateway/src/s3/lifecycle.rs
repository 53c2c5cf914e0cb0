//! Translates S3 lifecycle rules for the cluster, which enforces them.

use std::collections::BTreeSet;

use proto::buckets::ObjectEntry;
use proto::expiry::{EXPIRY, Expiry, ExpiryRule, ObjectFilter, OlderExpiry};
use proto::objects::{BucketChange, Fields};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::Millis;
use types::limits::DAY_MS;

use super::app_state::{AppState, bucket_name};
use super::error::to_s3_error;
use super::rules::Rules;
use super::settings::{self, name};
use super::{convert, tags};

pub async fn get(
    app: &AppState,
    request: S3Request<GetBucketLifecycleConfigurationInput>,
) -> S3Result<S3Response<GetBucketLifecycleConfigurationOutput>> {
    let found = settings::fetch(app, &request, &request.input.bucket, name::LIFECYCLE).await?;
    let found: BucketLifecycleConfiguration = found.ok_or_else(|| s3_error!(NoSuchLifecycleConfiguration))?;
    let rules = Some(found.rules);
    Ok(S3Response::new(GetBucketLifecycleConfigurationOutput { rules, ..Default::default() }))
}

pub async fn set(
    app: &AppState,
    request: S3Request<PutBucketLifecycleConfigurationInput>,
) -> S3Result<S3Response<PutBucketLifecycleConfigurationOutput>> {
    let mut wanted = request.input.lifecycle_configuration.clone().ok_or_else(|| s3_error!(MalformedXML))?;
    for rule in wanted.rules.iter_mut().filter(|rule| rule.id.is_none()) {
        rule.id = Some(format!("rule-{:016x}", app.sessions.config().env.random.u64()));
    }
    let rules = read(&wanted.rules)?;
    change(app, &request, &request.input.bucket, Some((settings::write(&wanted)?, rules))).await?;
    Ok(S3Response::new(PutBucketLifecycleConfigurationOutput::default()))
}

pub async fn delete(
    app: &AppState,
    request: S3Request<DeleteBucketLifecycleInput>,
) -> S3Result<S3Response<DeleteBucketLifecycleOutput>> {
    change(app, &request, &request.input.bucket, None).await?;
    Ok(S3Response::new(DeleteBucketLifecycleOutput {}))
}

/// Stores both the original document and the translated rules.
async fn change<T>(
    app: &AppState,
    request: &S3Request<T>,
    name: &str,
    rules: Option<(bytes::Bytes, Vec<ExpiryRule>)>,
) -> S3Result<()> {
    let (session, info, objects) = settings::bucket(app, request, name).await?;
    if objects.has_files && rules.iter().flat_map(|(_, rules)| rules).any(|rule| rule.older.is_some()) {
        return Err(s3_error!(
            NotImplemented,
            "this bucket has folders: let its old versions expire with `cloudsync policy set`"
        ));
    }
    let (document, rules) =
        rules.map_or((None, None), |(document, rules)| (Some(document), Some(proto::encode(&rules))));
    let changes = vec![
        BucketChange::Set(name::LIFECYCLE.to_owned(), document),
        BucketChange::Set(EXPIRY.to_owned(), rules),
    ];
    session.cluster.change_bucket(info.id, changes).await.map_err(to_s3_error)?;
    app.rules.forget(&bucket_name(name)?);
    Ok(())
}

/// Translates the enabled rules, rejecting any that cannot be enforced.
pub fn read(rules: &[LifecycleRule]) -> S3Result<Vec<ExpiryRule>> {
    let names: BTreeSet<_> = rules.iter().map(|rule| &rule.id).collect();
    if rules.is_empty() || rules.len() > 1000 || names.len() < rules.len() {
        return Err(s3_error!(InvalidArgument, "1 to 1000 rules are required, each with a unique ID"));
    }
    let read = rules.iter().map(rule).collect::<S3Result<Vec<_>>>()?;
    let is_on = rules.iter().map(|rule| rule.status.as_str() == ExpirationStatus::ENABLED);
    Ok(read.into_iter().zip(is_on).filter(|(_, is_on)| *is_on).map(|(rule, _)| rule).collect())
}

fn days(days: Option<i32>) -> S3Result<u32> {
    let days = days.and_then(|days| u32::try_from(days).ok()).filter(|days| *days > 0);
    days.ok_or_else(|| s3_error!(InvalidArgument, "'Days' must be a positive integer"))
}

fn rule(rule: &LifecycleRule) -> S3Result<ExpiryRule> {
    let name = rule.id.clone().unwrap_or_default();
    if name.len() > 255 {
        return Err(s3_error!(InvalidArgument, "ID length should not exceed allowed limit of 255"));
    }
    if ![ExpirationStatus::ENABLED, ExpirationStatus::DISABLED].contains(&rule.status.as_str()) {
        return Err(s3_error!(MalformedXML, "the status must be Enabled or Disabled"));
    }
    let moves = rule.transitions.iter().flatten().filter_map(|transition| transition.date.as_ref());
    let mut dates = moves.chain(rule.expiration.as_ref().and_then(|expiration| expiration.date.as_ref()));
    if dates.any(|date| !convert::millis(date).0.is_multiple_of(DAY_MS)) {
        return Err(s3_error!(InvalidArgument, "'Date' must be at midnight GMT"));
    }
    if rule.transitions.is_some() || rule.noncurrent_version_transitions.is_some() {
        return Err(s3_error!(NotImplemented, "storage class transitions are not supported"));
    }
    let expiration = rule.expiration.as_ref();
    let newest = match expiration.map(|expiration| (&expiration.date, expiration.days)) {
        Some((Some(date), None)) => Some(Expiry::At(convert::millis(date))),
        Some((None, Some(count))) => Some(Expiry::Days(days(Some(count))?)),
        Some((Some(_), Some(_))) => return Err(s3_error!(MalformedXML, "specify a date or days, not both")),
        _ => None,
    };
    let older = match &rule.noncurrent_version_expiration {
        Some(older) => {
            let kept = older.newer_noncurrent_versions.unwrap_or(0).max(0) as u32;
            Some(OlderExpiry { days: days(older.noncurrent_days)?, kept })
        }
        None => None,
    };
    let uploads = rule.abort_incomplete_multipart_upload.as_ref();
    let upload_days = uploads.map(|uploads| days(uploads.days_after_initiation)).transpose()?;
    let lone_markers =
        expiration.is_some_and(|expiration| expiration.expired_object_delete_marker == Some(true));
    if newest.is_none() && older.is_none() && upload_days.is_none() && !lone_markers {
        return Err(s3_error!(InvalidRequest, "At least one action needs to be specified in a rule."));
    }
    Ok(ExpiryRule { name, filter: filter(rule)?, newest, lone_markers, older, upload_days })
}

fn filter(rule: &LifecycleRule) -> S3Result<ObjectFilter> {
    let size = |size: Option<i64>| size.and_then(|size| u64::try_from(size).ok());
    let prefix = rule.prefix.clone();
    let Some(filter) = &rule.filter else {
        let prefix =
            prefix.ok_or_else(|| s3_error!(MalformedXML, "a rule must have a filter, which may be empty"))?;
        return Ok(ObjectFilter { prefix, ..ObjectFilter::default() });
    };
    if prefix.is_some_and(|prefix| !prefix.is_empty()) {
        return Err(s3_error!(MalformedXML, "specify a prefix or a filter, not both"));
    }
    let and = filter.and.as_ref();
    let all = and.and_then(|and| and.tags.as_ref()).into_iter().flatten().chain(&filter.tag);
    let pair = |tag: &Tag| (tag.key.clone().unwrap_or_default(), tag.value.clone().unwrap_or_default());
    Ok(ObjectFilter {
        prefix: filter.prefix.clone().or(and.and_then(|and| and.prefix.clone())).unwrap_or_default(),
        tags: all.map(pair).collect(),
        larger_than: size(
            filter.object_size_greater_than.or(and.and_then(|and| and.object_size_greater_than)),
        ),
        smaller_than: size(filter.object_size_less_than.or(and.and_then(|and| and.object_size_less_than))),
    })
}

/// The expiration header: an object's expiry time and rule.
pub fn expiration_header(
    rules: &Rules,
    key: &str,
    (size, modified): (u64, Millis),
    fields: &Fields,
) -> Option<String> {
    let found = tags::pairs(fields);
    let fits = |rule: &&ExpiryRule| {
        rule.filter.fits(key, size)
            && rule.filter.tags.iter().all(|(name, value)| found.contains(&(name.clone(), value.clone())))
    };
    let ends =
        rules.expiry.iter().filter(fits).filter_map(|rule| Some((rule.end(modified, DAY_MS)?, &rule.name)));
    let (end, name) = ends.min()?;
    let name = convert::ascii(name);
    Some(format!("expiry-date=\"{}\", rule-id=\"{name}\"", front::date::format(end)))
}

/// The expiration header of an opened object.
pub fn object_expiration_header(rules: &Rules, entry: &ObjectEntry, fields: &Fields) -> Option<String> {
    expiration_header(rules, entry.key.as_str(), (entry.size, entry.modified), fields)
        .filter(|_| entry.is_newest)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(change: impl FnOnce(&mut LifecycleRule)) -> LifecycleRule {
        let mut rule = LifecycleRule {
            abort_incomplete_multipart_upload: None,
            expiration: Some(LifecycleExpiration { days: Some(1), ..Default::default() }),
            filter: None,
            id: Some("a".into()),
            noncurrent_version_expiration: None,
            noncurrent_version_transitions: None,
            prefix: Some("logs/".into()),
            status: ExpirationStatus::from_static(ExpirationStatus::ENABLED),
            transitions: None,
        };
        change(&mut rule);
        rule
    }

    #[test]
    fn unenforceable_rules_are_refused() {
        let good = with(|_| {});
        assert_eq!(read(std::slice::from_ref(&good)).unwrap()[0].newest, Some(Expiry::Days(1)));
        let off = with(|rule| rule.status = ExpirationStatus::from_static(ExpirationStatus::DISABLED));
        assert_eq!(read(&[off]).unwrap(), []);
        for bad in [
            vec![],
            vec![good.clone(), good],
            vec![with(|rule| rule.id = Some("a".repeat(256)))],
            vec![with(|rule| rule.expiration = None)],
            vec![with(|rule| {
                rule.expiration = Some(LifecycleExpiration { days: Some(0), ..Default::default() })
            })],
            vec![with(|rule| rule.status = ExpirationStatus::from_static("enabled"))],
            vec![with(|rule| rule.transitions = Some(vec![]))],
            vec![with(|rule| rule.filter = Some(LifecycleRuleFilter::default()))],
            vec![with(|rule| rule.prefix = None)],
        ] {
            assert!(read(&bad).is_err(), "{bad:?}");
        }
    }
}
