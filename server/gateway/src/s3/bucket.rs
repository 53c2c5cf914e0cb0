//! Bucket operations.

use net::HttpPeer;
use proto::objects::{BucketChange, Versioning};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::{ErrorCode, Millis, NamespaceName};

use super::app_state::{AppState, bucket_name};
use super::error::to_s3_error;
use super::rules::Rules;
use super::settings::{self, name};
use super::tags::{NewBucketTags, TAGGING};
use super::{acl, address, convert, policy};
use crate::limits::BUCKET_COUNT_MAX;

pub async fn list(
    app: &AppState,
    request: S3Request<ListBucketsInput>,
) -> S3Result<S3Response<ListBucketsOutput>> {
    let session = app.session(&request)?;
    let found = session.cluster.list_namespaces().await.map_err(to_s3_error)?;
    let ListBucketsInput { prefix, continuation_token, max_buckets, .. } = &request.input;
    let (prefix_text, after) =
        (prefix.as_deref().unwrap_or_default(), continuation_token.as_deref().unwrap_or_default());
    let limit = max_buckets.map_or(usize::MAX, |limit| limit.clamp(1, 10_000) as usize);
    let mut names: Vec<(NamespaceName, Millis)> = found
        .into_iter()
        .filter(|found| found.name.starts_with(prefix_text) && &found.name[..] > after)
        .filter_map(|found| Some((NamespaceName::parse(&found.name).ok()?, found.created)))
        .collect();
    names.sort();
    // Hide namespaces whose names are not valid bucket names.
    names.retain(|(name, _)| check_name(name.as_str()).is_ok());
    let has_more = names.len() > limit;
    names.truncate(limit);
    let bucket = |(name, created): (NamespaceName, Millis)| Bucket {
        name: Some(name.to_string()),
        creation_date: Some(convert::time(created)),
        ..Bucket::default()
    };
    let buckets: Vec<Bucket> = names.into_iter().map(bucket).collect();
    Ok(S3Response::new(ListBucketsOutput {
        continuation_token: buckets.last().filter(|_| has_more).and_then(|last| last.name.clone()),
        buckets: Some(buckets),
        owner: session.login.as_ref().and_then(|login| convert::owner(login.as_str())),
        prefix: prefix.clone(),
    }))
}

/// Requires a name that is valid for all clients, including as a host label.
fn check_name(name: &str) -> S3Result<NamespaceName> {
    let is_plain =
        |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-' || byte == b'.';
    let ends = [name.bytes().next(), name.bytes().last()];
    let is_good = (3..=63).contains(&name.len())
        && name.bytes().all(is_plain)
        && ends.into_iter().flatten().all(|byte| byte.is_ascii_alphanumeric())
        && !name.contains("..")
        && name.parse::<std::net::Ipv4Addr>().is_err();
    if !is_good {
        return Err(s3_error!(
            InvalidBucketName,
            "a bucket name must be 3 to 63 characters from a-z 0-9 - . and begin and end with a letter or digit"
        ));
    }
    bucket_name(name)
}

/// Also rejects names that S3 clients treat specially, such as access points.
fn check_new_name(name: &str) -> S3Result<NamespaceName> {
    let starts = ["xn--", "sthree-", "amzn-s3-demo-"];
    let ends = ["-s3alias", "--ol-s3", ".mrap", "--x-s3", "--table-s3"];
    let is_reserved =
        starts.iter().any(|start| name.starts_with(start)) || ends.iter().any(|end| name.ends_with(end));
    if is_reserved {
        return Err(s3_error!(InvalidBucketName, "{name} is not a usable S3 bucket name"));
    }
    check_name(name)
}

pub async fn create(
    app: &AppState,
    request: S3Request<CreateBucketInput>,
) -> S3Result<S3Response<CreateBucketOutput>> {
    let session = app.session(&request)?;
    let input = &request.input;
    let name = check_new_name(&input.bucket)?;
    // Programs make sure of their bucket by creating it.
    if !session.is_unrestricted && session.cluster.fetch_bucket(&name).await.is_ok() {
        return Err(s3_error!(BucketAlreadyOwnedByYou, "this key's bucket exists"));
    }
    if !session.count_new_bucket().await.map_err(to_s3_error)? {
        return Err(s3_error!(
            TooManyBuckets,
            "the limit of {BUCKET_COUNT_MAX} buckets is reached: delete one first"
        ));
    }
    let mut changes = Vec::new();
    if input.object_lock_enabled_for_bucket.unwrap_or(false) {
        changes.push(BucketChange::Lockable);
    }
    if let Some(wanted) = &input.object_ownership {
        changes.push(BucketChange::Set(name::OWNERSHIP.to_owned(), Some(policy::ownership(wanted)?)));
    }
    if let Some(tags) = request.extensions.get().map(NewBucketTags::setting).transpose()?.flatten() {
        changes.push(BucketChange::Set(TAGGING.to_owned(), Some(tags)));
    }
    if let Some(acl) = acl::from_headers(&request.headers, session.login.as_ref(), session.login.as_ref())? {
        acl::check_grantees_exist(app, &acl, [session.login.as_ref(), None]).await?;
        changes.push(BucketChange::Set(name::ACL.to_owned(), Some(acl.to_string().into())));
    }
    if let Err(e) = session.cluster.create_bucket(&name, changes.clone()).await {
        // In us-east-1, an owner may recreate an identical bucket.
        if e.code() != Some(ErrorCode::BucketIsYours) {
            return Err(to_s3_error(e));
        }
        if !has_settings(&*app.rules_of(&input.bucket).await?, &changes) {
            return Err(s3_error!(
                BucketAlreadyOwnedByYou,
                "you already own this bucket, with different settings"
            ));
        }
    }
    let config = app.sessions.config();
    // The location is a path in us-east-1 and a URL elsewhere.
    let location = match &config.region[..] {
        "us-east-1" => format!("/{name}"),
        _ => {
            let origin = (request.extensions.get::<HttpPeer>(), config.domain.as_deref());
            address::of(&request.headers, origin, (name.as_str(), ""))
        }
    };
    Ok(S3Response::new(CreateBucketOutput { location: Some(location), ..CreateBucketOutput::default() }))
}

/// Whether a bucket has exactly the settings that these changes would create.
fn has_settings(rules: &Rules, changes: &[BucketChange]) -> bool {
    let requested = |wanted: &str| {
        changes.iter().find_map(|change| match change {
            BucketChange::Set(name, text) if name == wanted => text.clone(),
            _ => None,
        })
    };
    let is_same = |name: &str| requested(name).as_ref() == rules.objects.settings.get(name);
    let is_lockable = changes.contains(&BucketChange::Lockable);
    [name::ACL, name::OWNERSHIP, TAGGING].into_iter().all(is_same) && is_lockable == rules.objects.is_lockable
}

pub async fn head(
    app: &AppState,
    request: S3Request<HeadBucketInput>,
) -> S3Result<S3Response<HeadBucketOutput>> {
    settings::bucket(app, &request, &request.input.bucket).await?;
    let bucket_region = Some(app.sessions.config().region.clone());
    Ok(S3Response::new(HeadBucketOutput { bucket_region, ..HeadBucketOutput::default() }))
}

pub async fn delete(
    app: &AppState,
    request: S3Request<DeleteBucketInput>,
) -> S3Result<S3Response<DeleteBucketOutput>> {
    let (session, info, _) = settings::bucket(app, &request, &request.input.bucket).await?;
    let deleted = session.cluster.delete_namespace(info.id, false).await;
    app.rules.forget(&bucket_name(&request.input.bucket)?);
    deleted.or_else(|e| match e.kind() {
        // It existed a moment ago, so a repeated attempt has found its own deletion, or a concurrent one.
        types::ErrorKind::NotFound => Ok(()),
        types::ErrorKind::Conflict => Err(s3_error!(BucketNotEmpty)),
        _ => Err(to_s3_error(e)),
    })?;
    Ok(S3Response::new(DeleteBucketOutput {}))
}

pub async fn location(
    app: &AppState,
    request: S3Request<GetBucketLocationInput>,
) -> S3Result<S3Response<GetBucketLocationOutput>> {
    settings::bucket(app, &request, &request.input.bucket).await?;
    let region = &app.sessions.config().region;
    // us-east-1 has an empty location constraint.
    let location_constraint = (region != "us-east-1").then(|| BucketLocationConstraint::from(region.clone()));
    Ok(S3Response::new(GetBucketLocationOutput { location_constraint }))
}

pub async fn versioning(
    app: &AppState,
    request: S3Request<GetBucketVersioningInput>,
) -> S3Result<S3Response<GetBucketVersioningOutput>> {
    let (_, _, objects) = settings::bucket(app, &request, &request.input.bucket).await?;
    let status = match objects.versioning {
        Versioning::Never => None,
        Versioning::On => Some(BucketVersioningStatus::from_static(BucketVersioningStatus::ENABLED)),
        Versioning::Suspended => Some(BucketVersioningStatus::from_static(BucketVersioningStatus::SUSPENDED)),
    };
    Ok(S3Response::new(GetBucketVersioningOutput { status, ..GetBucketVersioningOutput::default() }))
}

pub async fn set_versioning(
    app: &AppState,
    request: S3Request<PutBucketVersioningInput>,
) -> S3Result<S3Response<PutBucketVersioningOutput>> {
    let status = request.input.versioning_configuration.status.as_ref().map(BucketVersioningStatus::as_str);
    let versioning = match status {
        Some(BucketVersioningStatus::ENABLED) => Versioning::On,
        Some(BucketVersioningStatus::SUSPENDED) => Versioning::Suspended,
        _ => return Err(s3_error!(MalformedXML, "the status must be Enabled or Suspended")),
    };
    let mfa = request.input.versioning_configuration.mfa_delete.as_ref().map(MFADelete::as_str);
    if mfa == Some(MFADelete::ENABLED) {
        return Err(s3_error!(NotImplemented, "MFA delete is not supported"));
    }
    let change =
        settings::change(app, &request, &request.input.bucket, BucketChange::Versioning(versioning)).await;
    change.map_err(|e| match e.code() {
        s3s::S3ErrorCode::OperationAborted => {
            s3_error!(InvalidBucketState, "Object Lock is enabled on this bucket")
        }
        _ => e,
    })?;
    Ok(S3Response::new(PutBucketVersioningOutput {}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_names_are_valid_host_labels() {
        for good in ["abc", "my-bucket.1", "0-9"] {
            assert!(check_name(good).is_ok(), "{good}");
        }
        for bad in ["ab", "Abc", "-ab", "ab-", "a..b", "10.0.0.1", "a_b", &"a".repeat(64)] {
            assert!(check_name(bad).is_err(), "{bad}");
        }
        for reserved in ["xn--a", "abc-s3alias", "abc--ol-s3"] {
            assert!(
                check_new_name(reserved).is_err() && check_name(reserved).is_ok(),
                "{reserved}: an existing bucket may have this name"
            );
        }
    }
}
