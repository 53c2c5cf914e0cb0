//! Fixed responses for constant or unsupported bucket settings, which clients query at startup.

use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};

use super::app_state::AppState;
use super::settings;

/// Syntax: `name: Input => Output, value;`. The caller must be able to see the bucket.
macro_rules! fixed {
    ($($name:ident: $input:ident => $output:ident, $answer:expr;)*) => {$(
        pub async fn $name(app: &AppState, request: S3Request<$input>) -> S3Result<S3Response<$output>> {
            settings::bucket(app, &request, &request.input.bucket).await?;
            let answer: S3Result<$output> = $answer;
            answer.map(S3Response::new)
        }
    )*};
}

fixed! {
    payment: GetBucketRequestPaymentInput => GetBucketRequestPaymentOutput,
        Ok(GetBucketRequestPaymentOutput { payer: Some(Payer::from_static(Payer::BUCKET_OWNER)) });
    acceleration: GetBucketAccelerateConfigurationInput => GetBucketAccelerateConfigurationOutput, Ok(Default::default());
    torrent: GetObjectTorrentInput => GetObjectTorrentOutput, Err(s3_error!(NoSuchKey, "torrents are not supported"));
    replication: GetBucketReplicationInput => GetBucketReplicationOutput,
        Err(s3_error!(ReplicationConfigurationNotFoundError));
}
