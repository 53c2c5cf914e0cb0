//! S3 Object Lock. The cluster enforces it for every caller.

use proto::buckets::{ObjectOpened, Span};
use proto::objects::{BucketChange, Lock, LockChange, ObjectOp, Versioning};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::Millis;

use super::app_state::{AppState, bucket_name};
use super::convert;
use super::error::to_s3_error;
use super::open::open;
use super::retention::{self, ON, mode};
use super::settings::{self, name};

/// The field of a version whose legal hold has been set or cleared.
pub const HOLD: &str = "legal-hold";

/// Fetches a version with its lock.
async fn fetch<T>(
    app: &AppState,
    request: &S3Request<T>,
    what: (&str, &str, Option<&String>),
) -> S3Result<ObjectOpened> {
    let (_, _, objects) = settings::bucket(app, request, what.0).await?;
    if !objects.is_lockable {
        return Err(s3_error!(InvalidRequest, "Bucket is missing Object Lock Configuration"));
    }
    Ok(open(app, request, what, Span::Nothing).await?.1)
}

async fn set<T>(
    app: &AppState,
    request: &S3Request<T>,
    (bucket, key, version): (&str, &str, Option<&String>),
    change: LockChange,
    bypass: bool,
) -> S3Result<()> {
    let session = app.session(request)?;
    let (key, version, name) = (convert::key(key)?, convert::wanted(version)?, bucket_name(bucket)?);
    let is_hold = matches!(change, LockChange::Held(_));
    let fields = is_hold.then(|| (HOLD.to_owned(), Some("said".to_owned()))).into_iter().collect();
    let op = ObjectOp::Describe { key, version, fields, lock: Some(change), bypass };
    session.apply(&name, &op).await.map_err(to_s3_error)?;
    Ok(())
}

pub async fn get_retention(
    app: &AppState,
    request: S3Request<GetObjectRetentionInput>,
) -> S3Result<S3Response<GetObjectRetentionOutput>> {
    let GetObjectRetentionInput { bucket, key, version_id, .. } = &request.input;
    let lock = fetch(app, &request, (bucket, key, version_id.as_ref())).await?.lock;
    if lock.until == Millis(0) {
        return Err(s3_error!(NoSuchObjectLockConfiguration));
    }
    let retention = ObjectLockRetention {
        mode: Some(ObjectLockRetentionMode::from(mode(lock).to_owned())),
        retain_until_date: Some(convert::time(lock.until)),
    };
    Ok(S3Response::new(GetObjectRetentionOutput { retention: Some(retention) }))
}

pub async fn put_retention(
    app: &AppState,
    request: S3Request<PutObjectRetentionInput>,
) -> S3Result<S3Response<PutObjectRetentionOutput>> {
    let PutObjectRetentionInput { bucket, key, version_id, retention: wanted, .. } = &request.input;
    let what = (&bucket[..], &key[..], version_id.as_ref());
    fetch(app, &request, what).await?;
    let wanted = wanted.as_ref().ok_or_else(|| s3_error!(MalformedXML))?;
    let Lock { until, is_soft, .. } = match (&wanted.mode, &wanted.retain_until_date) {
        (Some(mode), Some(until)) => retention::retention(mode.as_str(), until)?,
        (None, None) => Lock::default(),
        _ => return Err(s3_error!(MalformedXML)),
    };
    let wanted = request.input.bypass_governance_retention;
    let bypass = app.bypass(&request, wanted, (&app.session(&request)?, what)).await?;
    set(app, &request, what, LockChange::Until { time: until, is_soft }, bypass).await?;
    Ok(S3Response::new(PutObjectRetentionOutput::default()))
}

pub async fn get_hold(
    app: &AppState,
    request: S3Request<GetObjectLegalHoldInput>,
) -> S3Result<S3Response<GetObjectLegalHoldOutput>> {
    let GetObjectLegalHoldInput { bucket, key, version_id, .. } = &request.input;
    let found = fetch(app, &request, (bucket, key, version_id.as_ref())).await?;
    let status = match found.lock.is_held {
        true => ON,
        false if found.fields.contains_key(HOLD) => "OFF",
        false => return Err(s3_error!(NoSuchObjectLockConfiguration)),
    };
    let legal_hold = ObjectLockLegalHold { status: Some(ObjectLockLegalHoldStatus::from(status.to_owned())) };
    Ok(S3Response::new(GetObjectLegalHoldOutput { legal_hold: Some(legal_hold) }))
}

pub async fn put_hold(
    app: &AppState,
    request: S3Request<PutObjectLegalHoldInput>,
) -> S3Result<S3Response<PutObjectLegalHoldOutput>> {
    let PutObjectLegalHoldInput { bucket, key, version_id, legal_hold, .. } = &request.input;
    let what = (&bucket[..], &key[..], version_id.as_ref());
    let status = legal_hold.as_ref().and_then(|hold| hold.status.as_ref()).map(|status| status.as_str());
    let is_held = match status {
        Some(ON) => true,
        Some("OFF") => false,
        _ => return Err(s3_error!(MalformedXML, "a legal hold must be ON or OFF")),
    };
    fetch(app, &request, what).await?;
    set(app, &request, what, LockChange::Held(is_held), false).await?;
    Ok(S3Response::new(PutObjectLegalHoldOutput::default()))
}

pub async fn get_configuration(
    app: &AppState,
    request: S3Request<GetObjectLockConfigurationInput>,
) -> S3Result<S3Response<GetObjectLockConfigurationOutput>> {
    let (_, _, objects) = settings::bucket(app, &request, &request.input.bucket).await?;
    if !objects.is_lockable {
        return Err(s3_error!(ObjectLockConfigurationNotFoundError));
    }
    let kept: Option<ObjectLockConfiguration> = settings::read(&objects, name::RETENTION)?;
    let object_lock_enabled = Some(ObjectLockEnabled::from_static(ObjectLockEnabled::ENABLED));
    let configuration =
        ObjectLockConfiguration { object_lock_enabled, rule: kept.and_then(|kept| kept.rule) };
    Ok(S3Response::new(GetObjectLockConfigurationOutput { object_lock_configuration: Some(configuration) }))
}

pub async fn put_configuration(
    app: &AppState,
    request: S3Request<PutObjectLockConfigurationInput>,
) -> S3Result<S3Response<PutObjectLockConfigurationOutput>> {
    let configuration =
        request.input.object_lock_configuration.as_ref().ok_or_else(|| s3_error!(MalformedXML))?;
    if configuration.object_lock_enabled.as_ref().map(|state| state.as_str())
        != Some(ObjectLockEnabled::ENABLED)
    {
        return Err(s3_error!(MalformedXML, "ObjectLockEnabled must be Enabled"));
    }
    configuration.rule.iter().try_for_each(retention::check_default)?;
    let document = configuration.rule.is_some().then(|| settings::write(configuration)).transpose()?;
    let (session, info, objects) = settings::bucket(app, &request, &request.input.bucket).await?;
    if objects.versioning != Versioning::On {
        return Err(s3_error!(
            InvalidBucketState,
            "Versioning must be 'Enabled' on the bucket to apply a Object Lock configuration"
        ));
    }
    let changes = vec![BucketChange::Lockable, BucketChange::Set(name::RETENTION.to_owned(), document)];
    session.cluster.change_bucket(info.id, changes).await.map_err(to_s3_error)?;
    app.rules.forget(&bucket_name(&request.input.bucket)?);
    Ok(S3Response::new(PutObjectLockConfigurationOutput::default()))
}
