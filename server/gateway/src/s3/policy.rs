//! Bucket policies, ownership controls and public access blocks. `gate.rs` enforces them.

use std::collections::BTreeSet;

use access::Policy;
use client::Cluster;
use proto::accounts::AccountState;
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::{ErrorKind, NamespaceName};

use super::app_state::AppState;
use super::error::custom_error;
use super::error::to_s3_error;
use super::facts::is_condition_key;
use super::settings::{self, name};

pub async fn get(
    app: &AppState,
    request: S3Request<GetBucketPolicyInput>,
) -> S3Result<S3Response<GetBucketPolicyOutput>> {
    let (_, _, objects) = settings::bucket(app, &request, &request.input.bucket).await?;
    let text = objects.settings.get(name::POLICY).ok_or_else(|| s3_error!(NoSuchBucketPolicy))?;
    let policy = Some(String::from_utf8_lossy(text).into_owned());
    Ok(S3Response::new(GetBucketPolicyOutput { policy }))
}

pub async fn set(
    app: &AppState,
    request: S3Request<PutBucketPolicyInput>,
) -> S3Result<S3Response<PutBucketPolicyOutput>> {
    let PutBucketPolicyInput { bucket, policy: text, .. } = &request.input;
    let policy = Policy::parse(text).map_err(|e| s3_error!(MalformedPolicy, "{}", e.message()))?;
    // Validate only new policies; stored ones keep their behaviour.
    if let Some(flaw) =
        flaw_of(&app.sessions.gateway().cluster, bucket, &policy).await.map_err(to_s3_error)?
    {
        return Err(s3_error!(MalformedPolicy, "{flaw}"));
    }
    let rules = app.rules_of(bucket).await?;
    if rules.block.block_public_policy == Some(true) && policy.is_public() {
        return Err(s3_error!(AccessDenied, "the bucket blocks public policies (BlockPublicPolicy)"));
    }
    if policy.is_public() {
        rules.check_publishing(app.sessions.gateway()).await?;
    }
    settings::set(app, &request, bucket, name::POLICY, Some(text.clone().into())).await?;
    Ok(S3Response::new(PutBucketPolicyOutput {}))
}

/// What keeps a part of a bucket's stored policy from ever matching. Earlier releases accepted such policies.
pub async fn find_policy_flaw(cluster: &Cluster, bucket: &NamespaceName) -> types::Result<Option<String>> {
    let Some(text) = cluster.fetch_bucket(bucket).await?.objects.settings.remove(name::POLICY) else {
        return Ok(None);
    };
    let policy = Policy::parse(&String::from_utf8_lossy(&text))?;
    if let Err(flaw) = policy.check(bucket.as_str(), is_condition_key) {
        return Ok(Some(flaw.message().to_owned()));
    }
    // Only a node can ask about them all at once, and only an administrator about each.
    for login in BTreeSet::from_iter(policy.people()) {
        let is_gone = match cluster.fetch_account(login).await {
            Ok(account) => matches!(account.state, AccountState::Deleted(_)),
            Err(e) if e.is_transient() => return Err(e),
            Err(e) => e.kind() == ErrorKind::NotFound,
        };
        if is_gone {
            return Ok(Some(format!("there is no account {login}")));
        }
    }
    Ok(None)
}

/// What keeps a part of a policy from ever matching.
async fn flaw_of(cluster: &Cluster, bucket: &str, policy: &Policy) -> types::Result<Option<String>> {
    if let Err(flaw) = policy.check(bucket, is_condition_key) {
        return Ok(Some(flaw.message().to_owned()));
    }
    let unknown = cluster.find_unknown(BTreeSet::from_iter(policy.people().cloned())).await?;
    Ok(unknown.first().map(|login| format!("Invalid principal in policy: there is no account {login}")))
}

pub async fn status(
    app: &AppState,
    request: S3Request<GetBucketPolicyStatusInput>,
) -> S3Result<S3Response<GetBucketPolicyStatusOutput>> {
    settings::bucket(app, &request, &request.input.bucket).await?;
    let rules = app.rules_of(&request.input.bucket).await?;
    let is_public = rules.policy.as_ref().is_some_and(Policy::is_public)
        || (rules.has_acls && rules.effective_acl(rules.acl.clone()).is_public());
    let policy_status = Some(PolicyStatus { is_public: Some(is_public) });
    Ok(S3Response::new(GetBucketPolicyStatusOutput { policy_status }))
}

pub async fn get_block(
    app: &AppState,
    request: S3Request<GetPublicAccessBlockInput>,
) -> S3Result<S3Response<GetPublicAccessBlockOutput>> {
    let found = settings::fetch(app, &request, &request.input.bucket, name::BLOCK).await?;
    let missing = || {
        let message = "The public access block configuration was not found";
        custom_error("NoSuchPublicAccessBlockConfiguration", http::StatusCode::NOT_FOUND, message)
    };
    let found = found.ok_or_else(missing)?;
    Ok(S3Response::new(GetPublicAccessBlockOutput { public_access_block_configuration: Some(found) }))
}

pub async fn set_block(
    app: &AppState,
    request: S3Request<PutPublicAccessBlockInput>,
) -> S3Result<S3Response<PutPublicAccessBlockOutput>> {
    let PutPublicAccessBlockInput { bucket, public_access_block_configuration: block, .. } = &request.input;
    let document = settings::write(&PublicAccessBlockConfiguration {
        block_public_acls: Some(block.block_public_acls == Some(true)),
        block_public_policy: Some(block.block_public_policy == Some(true)),
        ignore_public_acls: Some(block.ignore_public_acls == Some(true)),
        restrict_public_buckets: Some(block.restrict_public_buckets == Some(true)),
    })?;
    settings::set(app, &request, bucket, name::BLOCK, Some(document)).await?;
    Ok(S3Response::new(PutPublicAccessBlockOutput {}))
}

pub async fn get_ownership(
    app: &AppState,
    request: S3Request<GetBucketOwnershipControlsInput>,
) -> S3Result<S3Response<GetBucketOwnershipControlsOutput>> {
    let found = settings::fetch(app, &request, &request.input.bucket, name::OWNERSHIP).await?;
    let found = found.ok_or_else(|| s3_error!(OwnershipControlsNotFoundError))?;
    Ok(S3Response::new(GetBucketOwnershipControlsOutput { ownership_controls: Some(found) }))
}

/// Serializes an ownership setting; `InvalidArgument` unless it is one of the three modes.
pub fn ownership(wanted: &ObjectOwnership) -> S3Result<bytes::Bytes> {
    let known = [
        ObjectOwnership::BUCKET_OWNER_ENFORCED,
        ObjectOwnership::BUCKET_OWNER_PREFERRED,
        ObjectOwnership::OBJECT_WRITER,
    ];
    if !known.contains(&wanted.as_str()) {
        return Err(s3_error!(
            InvalidArgument,
            "{} is not a valid object ownership setting",
            wanted.as_str()
        ));
    }
    settings::write(&OwnershipControls {
        rules: vec![OwnershipControlsRule { object_ownership: wanted.clone() }],
    })
}

pub async fn set_ownership(
    app: &AppState,
    request: S3Request<PutBucketOwnershipControlsInput>,
) -> S3Result<S3Response<PutBucketOwnershipControlsOutput>> {
    let PutBucketOwnershipControlsInput { bucket, ownership_controls, .. } = &request.input;
    let [rule] = &ownership_controls.rules[..] else {
        return Err(s3_error!(MalformedXML, "exactly one rule is required"));
    };
    let document = ownership(&rule.object_ownership)?;
    let rules = app.rules_of(bucket).await?;
    if rule.object_ownership.as_str() == ObjectOwnership::BUCKET_OWNER_ENFORCED
        && rules.acl != access::Acl::private(rules.owner.clone())
    {
        return Err(s3_error!(
            InvalidBucketAclWithObjectOwnership,
            "Bucket cannot have ACLs set with ObjectOwnership's BucketOwnerEnforced setting"
        ));
    }
    settings::set(app, &request, bucket, name::OWNERSHIP, Some(document)).await?;
    Ok(S3Response::new(PutBucketOwnershipControlsOutput {}))
}
