//! Object and bucket tags.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use http::{HeaderName, HeaderValue};
pub use proto::expiry::TAGGING;
use proto::objects::{BucketChange, Fields, ObjectOp};
use s3s::dto::*;
use s3s::xml::Deserializer;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::ErrorKind;

use super::app_state::{AppState, bucket_name};
use super::convert;
use super::error::to_s3_error;
use super::gate::AccessRequest;
use super::open::open_for_metadata;
use super::settings;
use crate::limits::{BUCKET_TAG_COUNT_MAX, OBJECT_TAG_COUNT_MAX};
use crate::session_cache::Session;

/// An object's tags.
pub fn pairs(fields: &Fields) -> Vec<(String, String)> {
    let text = fields.get(TAGGING).map_or("", |text| &text[..]);
    form_urlencoded::parse(text.as_bytes()).into_owned().collect()
}

/// Parses and validates query-encoded tags.
pub fn parse(text: &str) -> S3Result<Vec<Tag>> {
    let pairs = form_urlencoded::parse(text.as_bytes());
    let tags = pairs.map(|(key, value)| Tag { key: Some(key.into_owned()), value: Some(value.into_owned()) });
    check(tags.collect(), OBJECT_TAG_COUNT_MAX)
}

pub fn check(tags: Vec<Tag>, count_max: usize) -> S3Result<Vec<Tag>> {
    if tags.len() > count_max {
        return Err(s3_error!(InvalidTag, "Object tags cannot be greater than {count_max}"));
    }
    let length = |text: &Option<String>| text.as_deref().unwrap_or_default().chars().count();
    if tags.iter().any(|tag| !(1..=128).contains(&length(&tag.key)) || length(&tag.value) > 256) {
        return Err(s3_error!(
            InvalidTag,
            "a tag key must have 1 to 128 characters, and its value at most 256"
        ));
    }
    let keys: BTreeSet<_> = tags.iter().map(|tag| &tag.key).collect();
    if keys.len() < tags.len() {
        return Err(s3_error!(InvalidTag, "Cannot provide multiple Tags with the same key"));
    }
    Ok(tags)
}

/// The tags in the document that creates a bucket. The library does not read them.
#[derive(Clone, Debug, Default)]
pub struct NewBucketTags(Vec<Tag>);

impl NewBucketTags {
    /// Extracts tags from any document; other document types have none.
    pub fn read(document: &[u8]) -> S3Result<Self> {
        if !document.windows(5).any(|bytes| bytes == b"<Tags") {
            return Ok(Self::default());
        }
        let mut tags = Vec::new();
        let mut document = Deserializer::new(document);
        let read = document.named_element("CreateBucketConfiguration", |document| {
            document.for_each_element(|document, name| match name {
                b"Tags" => document.list_content("Tag").map(|found| tags = found),
                b"LocationConstraint" => document.text(|_| Ok(())),
                _ => document.list_content::<Tag>("").map(drop),
            })
        });
        read.map_err(|e| s3_error!(e, MalformedXML))?;
        Ok(Self(tags))
    }

    /// The tags as a bucket setting; `None` if there are none.
    pub fn setting(&self) -> S3Result<Option<Bytes>> {
        let tags = check(self.0.clone(), BUCKET_TAG_COUNT_MAX)?;
        Ok((!tags.is_empty()).then(|| write(&tags).into()))
    }
}

/// Encodes tags as a query string.
pub fn write(tags: &[Tag]) -> String {
    let pairs = tags
        .iter()
        .map(|tag| (tag.key.as_deref().unwrap_or_default(), tag.value.as_deref().unwrap_or_default()));
    form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
}

/// An object's tag count; `None` if zero.
pub fn count(fields: &Fields) -> Option<i32> {
    let count = form_urlencoded::parse(fields.get(TAGGING)?.as_bytes()).count();
    (count > 0).then_some(count as i32)
}

pub async fn get(
    app: &AppState,
    request: S3Request<GetObjectTaggingInput>,
) -> S3Result<S3Response<GetObjectTaggingOutput>> {
    let GetObjectTaggingInput { bucket, key, version_id, .. } = &request.input;
    let what = (&bucket[..], &key[..], version_id.as_ref());
    let (_, opened) = open_for_metadata(app, &request, what).await?;
    let mut tag_set = parse(opened.fields.get(TAGGING).map_or("", |text| &text[..]))?;
    tag_set.sort_by(|a, b| a.key.cmp(&b.key));
    let version_id = opened.shown.map(|version| convert::version(version, false));
    Ok(S3Response::new(GetObjectTaggingOutput { tag_set, version_id }))
}

/// Sets an object's tags and returns the tagged version.
async fn set<T>(
    (app, request, session): (&AppState, &S3Request<T>, &Session),
    (bucket, key, version): (&str, &str, Option<&String>),
    tags: Option<String>,
) -> S3Result<Option<String>> {
    let name = bucket_name(bucket)?;
    let op = ObjectOp::Describe {
        key: convert::key(key)?,
        version: convert::wanted(version)?,
        fields: BTreeMap::from([(TAGGING.to_owned(), tags)]),
        lock: None,
        bypass: false,
    };
    let done = match session.apply(&name, &op).await {
        // Open the object to tell whether a delete marker hides it.
        Err(e) if e.kind() == ErrorKind::NotFound => {
            open_for_metadata(app, request, (bucket, key, version)).await?;
            return Err(to_s3_error(e));
        }
        done => done.map_err(to_s3_error)?,
    };
    Ok(done.version.map(|version| convert::version(version, false)))
}

pub async fn put(
    app: &AppState,
    request: S3Request<PutObjectTaggingInput>,
) -> S3Result<S3Response<PutObjectTaggingOutput>> {
    let PutObjectTaggingInput { bucket, key, version_id, tagging, .. } = &request.input;
    let tags = write(&tagging.tag_set);
    // Expose the tags as a header, since policy conditions can refer to them.
    let mut headers = request.headers.clone();
    headers.extend(
        HeaderValue::from_bytes(tags.as_bytes()).map(|tags| (HeaderName::from_static(TAGGING), tags)),
    );
    let (action, uri) = ("s3:PutObjectTagging", &request.uri);
    let access_request = AccessRequest {
        action,
        bucket,
        key: Some(key),
        version: version_id.as_deref(),
        headers: &headers,
        uri,
    };
    let session = app.admit(app.auth(&request)?, &access_request).await?;
    check(tagging.tag_set.clone(), OBJECT_TAG_COUNT_MAX)?;
    let what = (&bucket[..], &key[..], version_id.as_ref());
    let version_id = set((app, &request, &session), what, (!tags.is_empty()).then_some(tags)).await?;
    Ok(S3Response::new(PutObjectTaggingOutput { version_id }))
}

pub async fn delete(
    app: &AppState,
    request: S3Request<DeleteObjectTaggingInput>,
) -> S3Result<S3Response<DeleteObjectTaggingOutput>> {
    let DeleteObjectTaggingInput { bucket, key, version_id, .. } = &request.input;
    let what = (&bucket[..], &key[..], version_id.as_ref());
    let session = app.session(&request)?;
    let version_id = set((app, &request, &session), what, None).await?;
    Ok(S3Response::new(DeleteObjectTaggingOutput { version_id }))
}

pub async fn get_for_bucket(
    app: &AppState,
    request: S3Request<GetBucketTaggingInput>,
) -> S3Result<S3Response<GetBucketTaggingOutput>> {
    let (_, _, objects) = settings::bucket(app, &request, &request.input.bucket).await?;
    let text = objects.settings.get(TAGGING).ok_or_else(|| s3_error!(NoSuchTagSet))?;
    let pairs = form_urlencoded::parse(text);
    let tags = pairs.map(|(key, value)| Tag { key: Some(key.into_owned()), value: Some(value.into_owned()) });
    Ok(S3Response::new(GetBucketTaggingOutput { tag_set: tags.collect() }))
}

pub async fn set_for_bucket(
    app: &AppState,
    request: S3Request<PutBucketTaggingInput>,
) -> S3Result<S3Response<PutBucketTaggingOutput>> {
    let tags = write(&check(request.input.tagging.tag_set.clone(), BUCKET_TAG_COUNT_MAX)?);
    let change = BucketChange::Set(TAGGING.to_owned(), Some(tags.into()));
    settings::change(app, &request, &request.input.bucket, change).await?;
    Ok(S3Response::new(PutBucketTaggingOutput {}))
}

pub async fn delete_for_bucket(
    app: &AppState,
    request: S3Request<DeleteBucketTaggingInput>,
) -> S3Result<S3Response<DeleteBucketTaggingOutput>> {
    let change = BucketChange::Set(TAGGING.to_owned(), None);
    settings::change(app, &request, &request.input.bucket, change).await?;
    Ok(S3Response::new(DeleteBucketTaggingOutput {}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_is_created_with_tags() {
        let read = |inside: &str| {
            let start = r#"<CreateBucketConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">"#;
            let tags = NewBucketTags::read(format!("{start}{inside}</CreateBucketConfiguration>").as_bytes());
            tags.and_then(|tags| tags.setting()).map_err(|e| e.code().as_str().to_owned())
        };
        let tag = |key: &str| format!("<Tag><Key>{key}</Key><Value>x</Value></Tag>");
        let location = "<LocationConstraint>eu</LocationConstraint><Location><Type>x</Type></Location>";
        assert_eq!(read(location), Ok(None));
        assert_eq!(
            read(&format!("{location}<Tags>{}{}</Tags>", tag("a"), tag("b"))),
            Ok(Some("a=x&b=x".into()))
        );
        assert_eq!(read(&format!("<Tags>{0}{0}</Tags>", tag("a"))), Err("InvalidTag".to_owned()));
        assert_eq!(read("<Tags><Tag></Tags>"), Err("MalformedXML".to_owned()));
    }

    #[test]
    fn tags_are_query_encoded_and_limited() {
        let tags = parse("a=b&ä%20c=").unwrap();
        assert_eq!(write(&tags), "a=b&%C3%A4+c=");
        let many: String = (0..11).map(|n| format!("{n}=&")).collect();
        for bad in
            ["a=1&a=2", "=x", &format!("{}=1", "k".repeat(129)), &format!("k={}", "v".repeat(257)), &many]
        {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
