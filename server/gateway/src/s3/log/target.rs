//! The access log target: a bucket whose policy or ACL admits the logging service.

use access::LOGGING_SERVICE;
use access::{Facts, PolicyDecision, PolicyRequest, Requester};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};

use crate::s3::app_state::AppState;
use crate::s3::rules::Rules;
use crate::s3::settings::{self, name};

pub async fn get(
    app: &AppState,
    request: S3Request<GetBucketLoggingInput>,
) -> S3Result<S3Response<GetBucketLoggingOutput>> {
    let kept: Option<BucketLoggingStatus> =
        settings::fetch(app, &request, &request.input.bucket, name::LOGGING).await?;
    let logging_enabled = kept.and_then(|kept| kept.logging_enabled);
    Ok(S3Response::new(GetBucketLoggingOutput { logging_enabled }))
}

pub async fn set(
    app: &AppState,
    request: S3Request<PutBucketLoggingInput>,
) -> S3Result<S3Response<PutBucketLoggingOutput>> {
    let PutBucketLoggingInput { bucket, bucket_logging_status: wanted, .. } = &request.input;
    // Logs reveal others' activity, so a caller admitted only by policy may not choose their target.
    if app.session(&request)?.is_admitted() {
        return Err(s3_error!(AccessDenied, "only a manager of the bucket can configure its logging"));
    }
    let document = match &wanted.logging_enabled {
        None => None,
        Some(logging) => {
            let logging_enabled = Some(check(app, bucket, logging.clone()).await?);
            Some(settings::write(&BucketLoggingStatus { logging_enabled })?)
        }
    };
    settings::set(app, &request, bucket, name::LOGGING, document).await?;
    Ok(S3Response::new(PutBucketLoggingOutput {}))
}

/// Normalizes the target, rejecting one that could not receive logs.
async fn check(app: &AppState, source: &str, mut logging: LoggingEnabled) -> S3Result<LoggingEnabled> {
    if logging.target_grants.iter().flatten().next().is_some() {
        return Err(s3_error!(
            NotImplemented,
            "target grants are not supported: the target bucket's permissions apply"
        ));
    }
    let format = logging.target_object_key_format.get_or_insert_default();
    match (&format.simple_prefix, &format.partitioned_prefix) {
        (_, None) => format.simple_prefix = Some(SimplePrefix {}),
        (None, Some(parts)) => {
            let known = [PartitionDateSource::DELIVERY_TIME, PartitionDateSource::EVENT_TIME];
            let date = parts.partition_date_source.as_ref().map(PartitionDateSource::as_str);
            if date.is_some_and(|date| !known.contains(&date)) {
                return Err(s3_error!(MalformedXML, "PartitionDateSource must be EventTime or DeliveryTime"));
            }
        }
        (Some(_), Some(_)) => {
            return Err(s3_error!(
                MalformedXML,
                "TargetObjectKeyFormat must have a SimplePrefix or a PartitionedPrefix, not both"
            ));
        }
    }
    let target = app.rules_of(&logging.target_bucket).await.map_err(|_| {
        s3_error!(InvalidTargetBucketForLogging, "there is no bucket {}", logging.target_bucket)
    })?;
    check_allowed((source, &*app.rules_of(source).await?), (&target, &logging.target_prefix))?;
    Ok(logging)
}

/// Rejects a target bucket unless its policy or ACL allows these logs. A denial in the policy overrides the ACL.
pub fn check_allowed((source, from): (&str, &Rules), (target, prefix): (&Rules, &str)) -> S3Result<()> {
    let owner = from.owner.iter().map(ToString::to_string).collect();
    let facts: Facts = [
        ("aws:sourcearn".to_owned(), vec![format!("arn:aws:s3:::{source}")]),
        ("aws:sourceaccount".to_owned(), owner),
    ]
    .into();
    let resource = format!("{}/{prefix}", target.name);
    let question = PolicyRequest {
        who: Requester::Service(LOGGING_SERVICE),
        action: "s3:PutObject",
        resource: &resource,
        facts: &facts,
        unknown: &[],
    };
    // Unlike a policy, an ACL cannot name the sources, so it admits only the same owner's.
    let is_own = from.owner == target.owner;
    match target.policy.as_ref().map(|policy| policy.decide(&question)) {
        Some(PolicyDecision::Allowed) => Ok(()),
        None | Some(PolicyDecision::Silent)
            if target.has_acls && is_own && target.acl.allows_log_delivery() =>
        {
            Ok(())
        }
        _ => Err(s3_error!(
            AccessDenied,
            "the policy of {} does not let {LOGGING_SERVICE} put objects at {resource}",
            target.name
        )),
    }
}
