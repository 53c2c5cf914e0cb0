//! The table of supported operations. Any other gets 501 with its name.

use async_trait::async_trait;
use s3s::dto::*;
use s3s::{S3, S3Request, S3Response, S3Result};

use super::app_state::AppState;
use super::{
    acl, attributes, bucket, complete, copy, cors, encryption, events, fixed, lifecycle, list, lock, log,
    object, policy, remove, tags, unset, upload, website,
};

/// Syntax: `name: Input => Output, "action", function;`. The action is the policy name; an operation without
/// one authorizes each of its steps.
macro_rules! operations {
    ($($name:ident: $input:ident => $output:ident, $action:literal, $function:path;)*) => {
        #[async_trait]
        impl S3 for AppState {
            $(async fn $name(&self, request: S3Request<$input>) -> S3Result<S3Response<$output>> {
                $function(self, request).await
            })*
        }

        const ACTIONS: &[(&str, &str)] = &[$((stringify!($input), $action),)*];
    };
}

/// The policy action of an operation.
pub fn action(operation: &str) -> Option<&'static str> {
    let found = ACTIONS.iter().find(|(question, _)| question.strip_suffix("Input") == Some(operation));
    found.map(|(_, action)| *action).filter(|action| !action.is_empty())
}

operations! {
    list_buckets: ListBucketsInput => ListBucketsOutput, "", bucket::list;
    create_bucket: CreateBucketInput => CreateBucketOutput, "", bucket::create;
    head_bucket: HeadBucketInput => HeadBucketOutput, "s3:ListBucket", bucket::head;
    delete_bucket: DeleteBucketInput => DeleteBucketOutput, "s3:DeleteBucket", bucket::delete;
    get_bucket_location: GetBucketLocationInput => GetBucketLocationOutput, "s3:GetBucketLocation", bucket::location;
    get_bucket_versioning: GetBucketVersioningInput => GetBucketVersioningOutput, "s3:GetBucketVersioning", bucket::versioning;
    put_bucket_versioning: PutBucketVersioningInput => PutBucketVersioningOutput, "s3:PutBucketVersioning", bucket::set_versioning;

    get_bucket_acl: GetBucketAclInput => GetBucketAclOutput, "s3:GetBucketAcl", acl::bucket;
    put_bucket_acl: PutBucketAclInput => PutBucketAclOutput, "s3:PutBucketAcl", acl::set_bucket;
    get_object_acl: GetObjectAclInput => GetObjectAclOutput, "s3:GetObjectAcl", acl::object;
    put_object_acl: PutObjectAclInput => PutObjectAclOutput, "s3:PutObjectAcl", acl::set_object;
    get_bucket_policy: GetBucketPolicyInput => GetBucketPolicyOutput, "s3:GetBucketPolicy", policy::get;
    put_bucket_policy: PutBucketPolicyInput => PutBucketPolicyOutput, "s3:PutBucketPolicy", policy::set;
    delete_bucket_policy: DeleteBucketPolicyInput => DeleteBucketPolicyOutput, "s3:DeleteBucketPolicy", unset::policy;
    get_bucket_policy_status: GetBucketPolicyStatusInput => GetBucketPolicyStatusOutput, "s3:GetBucketPolicyStatus", policy::status;
    get_public_access_block: GetPublicAccessBlockInput => GetPublicAccessBlockOutput, "s3:GetBucketPublicAccessBlock", policy::get_block;
    put_public_access_block: PutPublicAccessBlockInput => PutPublicAccessBlockOutput, "s3:PutBucketPublicAccessBlock", policy::set_block;
    delete_public_access_block: DeletePublicAccessBlockInput => DeletePublicAccessBlockOutput, "s3:PutBucketPublicAccessBlock", unset::public_access_block;
    get_bucket_ownership_controls: GetBucketOwnershipControlsInput => GetBucketOwnershipControlsOutput, "s3:GetBucketOwnershipControls", policy::get_ownership;
    put_bucket_ownership_controls: PutBucketOwnershipControlsInput => PutBucketOwnershipControlsOutput, "s3:PutBucketOwnershipControls", policy::set_ownership;
    delete_bucket_ownership_controls: DeleteBucketOwnershipControlsInput => DeleteBucketOwnershipControlsOutput, "s3:PutBucketOwnershipControls", unset::ownership;

    get_bucket_encryption: GetBucketEncryptionInput => GetBucketEncryptionOutput, "s3:GetEncryptionConfiguration", encryption::get;
    put_bucket_encryption: PutBucketEncryptionInput => PutBucketEncryptionOutput, "s3:PutEncryptionConfiguration", encryption::set;
    delete_bucket_encryption: DeleteBucketEncryptionInput => DeleteBucketEncryptionOutput, "s3:PutEncryptionConfiguration", unset::encryption;
    get_bucket_cors: GetBucketCorsInput => GetBucketCorsOutput, "s3:GetBucketCORS", cors::get;
    put_bucket_cors: PutBucketCorsInput => PutBucketCorsOutput, "s3:PutBucketCORS", cors::set;
    delete_bucket_cors: DeleteBucketCorsInput => DeleteBucketCorsOutput, "s3:PutBucketCORS", unset::cors;
    get_bucket_request_payment: GetBucketRequestPaymentInput => GetBucketRequestPaymentOutput, "s3:GetBucketRequestPayment", fixed::payment;
    get_bucket_accelerate_configuration: GetBucketAccelerateConfigurationInput => GetBucketAccelerateConfigurationOutput, "s3:GetAccelerateConfiguration", fixed::acceleration;
    get_bucket_logging: GetBucketLoggingInput => GetBucketLoggingOutput, "s3:GetBucketLogging", log::get;
    put_bucket_logging: PutBucketLoggingInput => PutBucketLoggingOutput, "s3:PutBucketLogging", log::set;
    get_bucket_notification_configuration: GetBucketNotificationConfigurationInput => GetBucketNotificationConfigurationOutput, "s3:GetBucketNotification", events::get;
    put_bucket_notification_configuration: PutBucketNotificationConfigurationInput => PutBucketNotificationConfigurationOutput, "s3:PutBucketNotification", events::set;
    get_bucket_lifecycle_configuration: GetBucketLifecycleConfigurationInput => GetBucketLifecycleConfigurationOutput, "s3:GetLifecycleConfiguration", lifecycle::get;
    put_bucket_lifecycle_configuration: PutBucketLifecycleConfigurationInput => PutBucketLifecycleConfigurationOutput, "s3:PutLifecycleConfiguration", lifecycle::set;
    delete_bucket_lifecycle: DeleteBucketLifecycleInput => DeleteBucketLifecycleOutput, "s3:PutLifecycleConfiguration", lifecycle::delete;
    get_object_torrent: GetObjectTorrentInput => GetObjectTorrentOutput, "s3:GetObjectTorrent", fixed::torrent;
    get_bucket_replication: GetBucketReplicationInput => GetBucketReplicationOutput, "s3:GetReplicationConfiguration", fixed::replication;
    get_bucket_website: GetBucketWebsiteInput => GetBucketWebsiteOutput, "s3:GetBucketWebsite", website::get;
    put_bucket_website: PutBucketWebsiteInput => PutBucketWebsiteOutput, "s3:PutBucketWebsite", website::set;
    delete_bucket_website: DeleteBucketWebsiteInput => DeleteBucketWebsiteOutput, "s3:DeleteBucketWebsite", unset::website;

    list_objects: ListObjectsInput => ListObjectsOutput, "s3:ListBucket", list::v1;
    list_objects_v2: ListObjectsV2Input => ListObjectsV2Output, "s3:ListBucket", list::v2;
    list_object_versions: ListObjectVersionsInput => ListObjectVersionsOutput, "s3:ListBucketVersions", list::versions;

    put_object: PutObjectInput => PutObjectOutput, "s3:PutObject", object::put;
    get_object: GetObjectInput => GetObjectOutput, "s3:GetObject", object::get;
    head_object: HeadObjectInput => HeadObjectOutput, "s3:GetObject", object::head;
    get_object_attributes: GetObjectAttributesInput => GetObjectAttributesOutput, "s3:GetObject", attributes::get;
    copy_object: CopyObjectInput => CopyObjectOutput, "s3:PutObject", copy::object;
    delete_object: DeleteObjectInput => DeleteObjectOutput, "s3:DeleteObject", remove::one;
    delete_objects: DeleteObjectsInput => DeleteObjectsOutput, "", remove::many;

    create_multipart_upload: CreateMultipartUploadInput => CreateMultipartUploadOutput, "s3:PutObject", upload::begin;
    upload_part: UploadPartInput => UploadPartOutput, "s3:PutObject", upload::put_part;
    upload_part_copy: UploadPartCopyInput => UploadPartCopyOutput, "s3:PutObject", copy::part;
    complete_multipart_upload: CompleteMultipartUploadInput => CompleteMultipartUploadOutput, "s3:PutObject", complete::complete;
    abort_multipart_upload: AbortMultipartUploadInput => AbortMultipartUploadOutput, "s3:AbortMultipartUpload", upload::abort;
    list_multipart_uploads: ListMultipartUploadsInput => ListMultipartUploadsOutput, "s3:ListBucketMultipartUploads", upload::list;
    list_parts: ListPartsInput => ListPartsOutput, "s3:ListMultipartUploadParts", upload::list_parts;

    get_object_tagging: GetObjectTaggingInput => GetObjectTaggingOutput, "s3:GetObjectTagging", tags::get;
    put_object_tagging: PutObjectTaggingInput => PutObjectTaggingOutput, "", tags::put;
    delete_object_tagging: DeleteObjectTaggingInput => DeleteObjectTaggingOutput, "s3:DeleteObjectTagging", tags::delete;
    get_bucket_tagging: GetBucketTaggingInput => GetBucketTaggingOutput, "s3:GetBucketTagging", tags::get_for_bucket;
    put_bucket_tagging: PutBucketTaggingInput => PutBucketTaggingOutput, "s3:PutBucketTagging", tags::set_for_bucket;
    delete_bucket_tagging: DeleteBucketTaggingInput => DeleteBucketTaggingOutput, "s3:PutBucketTagging", tags::delete_for_bucket;

    get_object_lock_configuration: GetObjectLockConfigurationInput => GetObjectLockConfigurationOutput, "s3:GetBucketObjectLockConfiguration", lock::get_configuration;
    put_object_lock_configuration: PutObjectLockConfigurationInput => PutObjectLockConfigurationOutput, "s3:PutBucketObjectLockConfiguration", lock::put_configuration;
    get_object_retention: GetObjectRetentionInput => GetObjectRetentionOutput, "s3:GetObjectRetention", lock::get_retention;
    put_object_retention: PutObjectRetentionInput => PutObjectRetentionOutput, "s3:PutObjectRetention", lock::put_retention;
    get_object_legal_hold: GetObjectLegalHoldInput => GetObjectLegalHoldOutput, "s3:GetObjectLegalHold", lock::get_hold;
    put_object_legal_hold: PutObjectLegalHoldInput => PutObjectLegalHoldOutput, "s3:PutObjectLegalHold", lock::put_hold;
}
