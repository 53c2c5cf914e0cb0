//! Keeps a key to its prefix. Pure.

use http::Uri;
use s3s::{S3Result, s3_error};

/// Whether a key with `limit`, as `BUCKET/PREFIX`, may use an operation that names no object. Those on objects, and
/// those that name none but act on some, are checked for each by [`check_object`].
pub fn check_operation(limit: &str, operation: &str, bucket: Option<&str>, uri: &Uri) -> S3Result<()> {
    let Some(bucket) = bucket else { return allow(limit, operation == "ListBuckets") };
    match operation {
        "ListObjects" | "ListObjectsV2" | "ListObjectVersions" | "ListMultipartUploads" => {
            let query = form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
            let prefixes = Vec::from_iter(query.filter(|(name, _)| name == "prefix").map(|(_, value)| value));
            allow(limit, prefixes.len() <= 1)?;
            check_object(limit, bucket, prefixes.first().map_or("", |prefix| prefix))
        }
        "HeadBucket" | "GetBucketLocation" | "GetBucketVersioning" | "DeleteObjects" => {
            allow(limit, limit.split('/').next() == Some(bucket))
        }
        _ => allow(limit, false),
    }
}

pub fn check_object(limit: &str, bucket: &str, key: &str) -> S3Result<()> {
    allow(limit, limit.split_once('/').is_some_and(|(own, prefix)| own == bucket && key.starts_with(prefix)))
}

fn allow(limit: &str, is_allowed: bool) -> S3Result<()> {
    match is_allowed {
        true => Ok(()),
        false => Err(s3_error!(AccessDenied, "this key reaches only the objects that begin with {limit}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listings_of_the_prefix_pass() {
        for (operation, bucket, query, want) in [
            ("ListObjectsV2", "b", "prefix=app%2Fx", true),
            ("ListObjectsV2", "b", "prefix=app", false),
            ("ListObjectsV2", "b", "", false),
            ("ListObjectVersions", "b", "prefix=app/&prefix=", false),
            ("ListObjects", "bb", "prefix=app/", false),
            ("HeadBucket", "b", "", true),
            ("HeadBucket", "c", "", false),
            ("PutBucketPolicy", "b", "", false),
            ("CreateBucket", "c", "", false),
        ] {
            let uri = format!("/{bucket}?{query}").parse().unwrap();
            assert_eq!(
                check_operation("b/app/", operation, Some(bucket), &uri).is_ok(),
                want,
                "{operation} {uri}"
            );
        }
    }
}
