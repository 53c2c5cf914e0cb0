//! Per-object encryption on top of the cluster's own: with a customer key that is never stored (SSE-C), or a
//! named cluster key (SSE-KMS). SSE-S3 adds nothing, since all data is encrypted anyway.

use client::{Cipher, NONCE};
use http::{HeaderMap, HeaderName, HeaderValue};
use proto::objects::Fields;
use s3s::crypto::{Checksum as _, Md5};
use s3s::dto::*;
use s3s::{S3Result, s3_error};

use super::app_state::AppState;
use super::convert;
use super::rules::Rules;
use super::settings::{self, name};

const SSE_HEADER: &str = "x-amz-server-side-encryption";
const KMS_KEY_HEADER: &str = "x-amz-server-side-encryption-aws-kms-key-id";
/// Prefix of the customer key headers.
pub const CUSTOMER: &str = "x-amz-server-side-encryption-customer-";
/// Prefix of those headers for a copy source.
pub const SOURCE: &str = "x-amz-copy-source-server-side-encryption-customer-";
/// The default key name.
const DEFAULT_KEY: &str = "aws/s3";
/// A file must stay readable outside S3.
const NO_NAMED_KEYS: &str = "folder buckets use the cluster's key: choose AES256, or an object bucket";

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

fn decode(text: &str) -> Option<Vec<u8>> {
    use base64::Engine;
    base64::engine::general_purpose::STANDARD.decode(text).ok()
}

/// The request's customer key and its MD5; `None` if there is no key.
fn customer_key(headers: &HeaderMap, prefix: &str) -> S3Result<Option<([u8; 32], String)>> {
    let header = |name: &str| text(headers, &format!("{prefix}{name}"));
    let (algorithm, key, md5) = match (header("algorithm"), header("key"), header("key-md5")) {
        (None, None, None) => return Ok(None),
        (Some(algorithm), Some(key), Some(md5)) => (algorithm, key, md5),
        _ => return Err(s3_error!(InvalidArgument, "an SSE-C key requires its algorithm and MD5")),
    };
    if algorithm != ServerSideEncryption::AES256 {
        return Err(s3_error!(InvalidEncryptionAlgorithmError, "the SSE-C algorithm must be AES256"));
    }
    let key = decode(key).and_then(|key| <[u8; 32]>::try_from(key).ok());
    let key = key.ok_or_else(|| s3_error!(InvalidArgument, "an SSE-C key must be 256 bits, in base64"))?;
    let mut sum = Md5::new();
    sum.update(&key);
    if decode(md5).as_deref() != Some(&sum.finalize()[..]) {
        return Err(s3_error!(InvalidArgument, "the MD5 of the SSE-C key does not match"));
    }
    Ok(Some((key, md5.to_owned())))
}

/// A new object's encryption fields and key.
pub fn for_new_object(
    app: &AppState,
    headers: &HeaderMap,
    rules: &Rules,
) -> S3Result<(Fields, Option<Cipher>)> {
    let (kind, kms_key_id) = (text(headers, SSE_HEADER), text(headers, KMS_KEY_HEADER));
    if headers.contains_key("x-amz-server-side-encryption-context") {
        return Err(s3_error!(NotImplemented, "an encryption context is not implemented: leave it out"));
    }
    if let Some((key, md5)) = customer_key(headers, CUSTOMER)? {
        if kind.is_some() || kms_key_id.is_some() {
            return Err(s3_error!(
                InvalidArgument,
                "specify either an SSE-C key or a server-managed key, not both"
            ));
        }
        let fields = [("algorithm", ServerSideEncryption::AES256.to_owned()), ("key-md5", md5)]
            .map(|(name, value)| (format!("{CUSTOMER}{name}"), value));
        return Ok((fields.into(), Some(Cipher::new(key))));
    }
    if rules.objects.has_files && kind == Some(ServerSideEncryption::AWS_KMS) {
        return Err(s3_error!(NotImplemented, "{NO_NAMED_KEYS}"));
    }
    let (kind, kms_key_id) = match (kind, kms_key_id) {
        (None, None) => bucket_default(rules)?,
        (kind, kms_key_id) => (kind.map(str::to_owned), kms_key_id.map(str::to_owned)),
    };
    match (kind.as_deref(), kms_key_id) {
        (None | Some(ServerSideEncryption::AES256), None) => Ok((Fields::new(), None)),
        // A default that an earlier release stored. The cluster's own key encrypts the file, and the response says so.
        (Some(ServerSideEncryption::AWS_KMS), _) if rules.objects.has_files => Ok((Fields::new(), None)),
        (Some(ServerSideEncryption::AWS_KMS), kms_key_id) => {
            let kms_key_id = kms_key_id.unwrap_or_else(|| DEFAULT_KEY.to_owned());
            let cipher = named_key(app, &kms_key_id);
            let kind = ServerSideEncryption::AWS_KMS.to_owned();
            Ok((
                [(SSE_HEADER.to_owned(), kind), (KMS_KEY_HEADER.to_owned(), kms_key_id)].into(),
                Some(cipher),
            ))
        }
        (_, Some(_)) => Err(s3_error!(InvalidArgument, "a key id is allowed only with aws:kms")),
        (Some(other), None) => {
            Err(s3_error!(InvalidArgument, "unsupported encryption {other}: use AES256 or aws:kms"))
        }
    }
}

fn named_key(app: &AppState, name: &str) -> Cipher {
    Cipher::new(app.sessions.config().secret.named_key(name))
}

/// The bucket's default encryption.
fn bucket_default(rules: &Rules) -> S3Result<(Option<String>, Option<String>)> {
    let stored: Option<ServerSideEncryptionConfiguration> = settings::read(&rules.objects, name::ENCRYPTION)?;
    let mut rules = stored.into_iter().flat_map(|stored| stored.rules);
    let kind = rules.find_map(|rule| rule.apply_server_side_encryption_by_default);
    Ok(kind
        .map_or((None, None), |kind| (Some(kind.sse_algorithm.as_str().to_owned()), kind.kms_master_key_id)))
}

/// The key for reading an object. The request must carry the customer key if one was used, and no other
/// encryption headers.
pub fn for_existing_object(
    app: &AppState,
    headers: &HeaderMap,
    fields: &Fields,
    prefix: &str,
) -> S3Result<Option<Cipher>> {
    let given = customer_key(headers, prefix)?;
    match (fields.get(&format!("{CUSTOMER}key-md5")), given) {
        (Some(md5), Some((key, given))) if *md5 == given => Ok(Some(Cipher::new(key))),
        (Some(_), Some(_)) => Err(s3_error!(
            AccessDenied,
            "Requests specifying Server Side Encryption with Customer provided keys must provide the correct secret key."
        )),
        (Some(_), None) => Err(s3_error!(
            InvalidRequest,
            "The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the \
             object."
        )),
        (None, Some(_)) => Err(s3_error!(InvalidRequest, "the object is not encrypted with an SSE-C key")),
        (None, None) => Ok(fields.get(KMS_KEY_HEADER).map(|name| named_key(app, name))),
    }
}

/// The key for an upload's part. A mismatch is a client error rather than an access violation.
pub fn for_upload(app: &AppState, headers: &HeaderMap, initial: &Fields) -> S3Result<Option<Cipher>> {
    check_customer_key(headers, initial)?;
    for_existing_object(app, headers, initial, CUSTOMER)
}

/// Rejects a customer key that does not match. A metadata-only request may omit the key.
pub fn check_customer_key(headers: &HeaderMap, fields: &Fields) -> S3Result<()> {
    let given = customer_key(headers, CUSTOMER)?;
    match given.is_none_or(|(_, md5)| fields.get(&format!("{CUSTOMER}key-md5")) == Some(&md5)) {
        true => Ok(()),
        false => Err(s3_error!(
            InvalidRequest,
            "the SSE-C key does not match the one that the upload was created with"
        )),
    }
}

/// Rejects a multipart upload with these fields if its parts could not be joined into a file.
pub fn check_multipart(rules: &Rules, fields: &Fields) -> S3Result<()> {
    match rules.objects.has_files && is_encrypted(fields) {
        true => Err(s3_error!(
            NotImplemented,
            "folder buckets do not support multipart uploads with a separate encryption key: use an object bucket"
        )),
        false => Ok(()),
    }
}

/// Rejects a read that carries encryption settings.
pub fn check_read(headers: &HeaderMap) -> S3Result<()> {
    match text(headers, SSE_HEADER).or(text(headers, KMS_KEY_HEADER)) {
        Some(_) => Err(s3_error!(InvalidArgument, "{SSE_HEADER} is valid only on write requests")),
        None => Ok(()),
    }
}

/// Whether this is an encryption field, which copies do not inherit.
pub fn is_encryption_field(field: &str) -> bool {
    field.starts_with(SSE_HEADER) || field == NONCE
}

/// Whether the object has per-object encryption.
pub fn is_encrypted(fields: &Fields) -> bool {
    fields.keys().any(|name| name.starts_with(SSE_HEADER))
}

/// Whether two objects have the same encryption fields.
pub fn is_same(one: &Fields, other: &Fields) -> bool {
    let sse_fields = |fields: &Fields| -> Fields {
        fields
            .iter()
            .filter(|(name, _)| is_encryption_field(name))
            .map(|(name, value)| (name.clone(), value.clone()))
            .collect()
    };
    sse_fields(one) == sse_fields(other)
}

/// A response's encryption values.
pub struct SseValues {
    pub kind: Option<ServerSideEncryption>,
    pub kms_key_id: Option<String>,
    pub algorithm: Option<String>,
    pub md5: Option<String>,
}

/// A response's encryption values.
pub fn response_values(fields: &Fields) -> SseValues {
    let field = |name: &str| fields.get(name).cloned();
    let algorithm = field(&format!("{CUSTOMER}algorithm"));
    let kind = field(SSE_HEADER).unwrap_or_else(|| ServerSideEncryption::AES256.to_owned());
    SseValues {
        kind: algorithm.is_none().then(|| ServerSideEncryption::from(kind)),
        kms_key_id: field(KMS_KEY_HEADER).map(|id| convert::ascii(&id)),
        algorithm,
        md5: field(&format!("{CUSTOMER}key-md5")),
    }
}

/// Customer key response headers that the library does not support.
pub fn customer_headers(fields: &Fields) -> impl Iterator<Item = (HeaderName, HeaderValue)> {
    let sse_fields = fields.iter().filter(|(name, _)| name.starts_with(CUSTOMER));
    sse_fields.filter_map(|(name, value)| {
        Some((HeaderName::try_from(name).ok()?, HeaderValue::from_bytes(value.as_bytes()).ok()?))
    })
}

/// Adds the encryption values to a response.
macro_rules! encrypted {
    ($output:expr, $fields:expr) => {{
        let sse = $crate::s3::encryption::response_values($fields);
        let mut output = $output;
        output.server_side_encryption = sse.kind;
        output.ssekms_key_id = sse.kms_key_id;
        output.sse_customer_algorithm = sse.algorithm;
        output.sse_customer_key_md5 = sse.md5;
        output
    }};
}
pub(crate) use encrypted;

/// The default configuration: everything is encrypted.
fn default_configuration() -> ServerSideEncryptionConfiguration {
    let kind = ServerSideEncryptionByDefault {
        kms_master_key_id: None,
        sse_algorithm: ServerSideEncryption::from_static(ServerSideEncryption::AES256),
    };
    let rule = ServerSideEncryptionRule {
        apply_server_side_encryption_by_default: Some(kind),
        bucket_key_enabled: Some(false),
        ..ServerSideEncryptionRule::default()
    };
    ServerSideEncryptionConfiguration { rules: vec![rule] }
}

pub async fn get(
    app: &AppState,
    request: s3s::S3Request<GetBucketEncryptionInput>,
) -> S3Result<s3s::S3Response<GetBucketEncryptionOutput>> {
    let found = settings::fetch(app, &request, &request.input.bucket, name::ENCRYPTION).await?;
    let found = Some(found.unwrap_or_else(default_configuration));
    Ok(s3s::S3Response::new(GetBucketEncryptionOutput { server_side_encryption_configuration: found }))
}

pub async fn set(
    app: &AppState,
    request: s3s::S3Request<PutBucketEncryptionInput>,
) -> S3Result<s3s::S3Response<PutBucketEncryptionOutput>> {
    let PutBucketEncryptionInput { bucket, server_side_encryption_configuration: wanted, .. } =
        &request.input;
    let kinds = wanted.rules.iter().filter_map(|rule| rule.apply_server_side_encryption_by_default.as_ref());
    let kinds: Vec<(&str, bool)> =
        kinds.map(|kind| (kind.sse_algorithm.as_str(), kind.kms_master_key_id.is_some())).collect();
    if !matches!(kinds[..], [(ServerSideEncryption::AES256, false) | (ServerSideEncryption::AWS_KMS, _)]) {
        return Err(s3_error!(MalformedXML, "exactly one rule is required, with AES256 or aws:kms"));
    }
    if wanted.rules.iter().any(|rule| rule.blocked_encryption_types.is_some()) {
        return Err(s3_error!(NotImplemented, "BlockedEncryptionTypes is not implemented: leave it out"));
    }
    if kinds[0].0 == ServerSideEncryption::AWS_KMS {
        let rules = app.rules_of(bucket).await?;
        // A setting that an earlier release stored can be applied again.
        if rules.objects.has_files
            && bucket_default(&rules)?.0.as_deref() != Some(ServerSideEncryption::AWS_KMS)
        {
            return Err(s3_error!(NotImplemented, "{NO_NAMED_KEYS}"));
        }
    }
    settings::set(app, &request, bucket, name::ENCRYPTION, Some(settings::write(wanted)?)).await?;
    Ok(s3s::S3Response::new(PutBucketEncryptionOutput {}))
}
