//! Operations that delete bucket settings.

use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result};

use super::app_state::AppState;
use super::settings::{self, name};

/// Syntax: `name: Input => Output, setting;`
macro_rules! removals {
    ($($name:ident: $input:ident => $output:ident, $setting:expr;)*) => {$(
        pub async fn $name(app: &AppState, request: S3Request<$input>) -> S3Result<S3Response<$output>> {
            settings::set(app, &request, &request.input.bucket, $setting, None).await?;
            Ok(S3Response::new($output {}))
        }
    )*};
}

removals! {
    cors: DeleteBucketCorsInput => DeleteBucketCorsOutput, name::CORS;
    website: DeleteBucketWebsiteInput => DeleteBucketWebsiteOutput, name::WEBSITE;
    encryption: DeleteBucketEncryptionInput => DeleteBucketEncryptionOutput, name::ENCRYPTION;
    policy: DeleteBucketPolicyInput => DeleteBucketPolicyOutput, name::POLICY;
    public_access_block: DeletePublicAccessBlockInput => DeletePublicAccessBlockOutput, name::BLOCK;
    ownership: DeleteBucketOwnershipControlsInput => DeleteBucketOwnershipControlsOutput, name::OWNERSHIP;
}
