//! Browser form uploads (POST). The fields are validated first; the file comes last and is streamed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use futures::{StreamExt, stream};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};
use multer::{Constraints, Multipart, SizeLimit};
use net::{HttpBody, HttpPeer};
use ring::hmac;
use s3s::dto::*;
use s3s::xml::{Deserialize as _, Deserializer};
use s3s::{Body, S3Request, S3Result, s3_error};
use serde_json::Value;
use types::Millis;

use super::app_state::AppState;
use super::error::to_s3_error;
use super::gate::{AccessRequest, RequestAuth};
use super::metadata::VerbatimHeaders;
use super::request_context::RequestContext;
use super::signer::Signer;
use super::{address, convert, object, tags};
use crate::limits::{FORM_FIELD_SIZE_MAX, FORM_SIZE_MAX, PART_SIZE_MAX};

/// Form fields by lower-case name.
type Form = BTreeMap<String, String>;

/// Fields that are exempt from the policy.
const EXEMPT_FIELDS: [&str; 6] =
    ["policy", "signature", "awsaccesskeyid", "x-amz-signature", "x-amz-security-token", "file"];

/// Whether the request is a form upload.
pub fn is_form(head: &Parts) -> bool {
    let kind = head.headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok());
    head.method == http::Method::POST
        && kind.is_some_and(|kind| kind.to_lowercase().starts_with("multipart/form-data"))
}

fn bad(e: &multer::Error) -> s3s::S3Error {
    s3_error!(MalformedPOSTRequest, "the form cannot be read: {e}")
}

pub async fn object(
    app: &AppState,
    from: HttpPeer,
    head: Parts,
    body: Body,
    bucket: &str,
) -> S3Result<Response<HttpBody>> {
    let kind = head.headers.get(header::CONTENT_TYPE).and_then(|kind| kind.to_str().ok()).unwrap_or_default();
    let boundary = multer::parse_boundary(kind).map_err(|e| bad(&e))?;
    let sizes = SizeLimit::new().per_field(FORM_FIELD_SIZE_MAX).for_field("file", PART_SIZE_MAX);
    let form =
        Multipart::with_constraints(body.into_data_stream(), boundary, Constraints::new().size_limit(sizes));
    let (mut form, mut submitted) = (form, Form::new());
    let (file, name) = loop {
        let Some(field) = form.next_field().await.map_err(|e| bad(&e))? else {
            return Err(s3_error!(InvalidArgument, "POST requires exactly one file upload per request."));
        };
        let name = field.name().unwrap_or_default().to_lowercase();
        if name == "file" {
            let name = field.file_name().unwrap_or_default().to_owned();
            break (field, name);
        }
        submitted.insert(name, field.text().await.map_err(|e| bad(&e))?);
        if submitted.iter().map(|(name, text)| name.len() + text.len()).sum::<usize>() > FORM_SIZE_MAX {
            return Err(s3_error!(MaxPostPreDataLengthExceededError));
        }
    };
    let key = submitted.get("key").ok_or_else(|| s3_error!(InvalidArgument, "the form has no key"))?;
    submitted.insert("key".to_owned(), key.replace("${filename}", &name));
    submitted.insert("bucket".to_owned(), bucket.to_owned());
    let (caller, signer) = sign_in(app, &submitted).await?;
    let (min, max) = match (submitted.get("policy"), &caller) {
        (Some(policy), _) => check(policy, &submitted, app.sessions.config().env.clock.wall())?,
        (None, Some(_)) => return Err(s3_error!(InvalidArgument, "a signature requires a policy")),
        (None, None) => (0, u64::MAX),
    };
    let auth = RequestAuth::new(caller, signer.clone(), Some(from));
    RequestContext::of(&head.extensions).admit_caller(&app.limiter, auth.login(), &signer)?;
    let (headers, key) = (headers(&submitted)?, submitted["key"].clone());
    let access_request = AccessRequest {
        action: "s3:PutObject",
        bucket,
        key: Some(&key),
        version: None,
        headers: &headers,
        uri: &head.uri,
    };
    let auth = app.authorize(auth, &access_request).await?;
    let size = Arc::new(AtomicU64::new(0));
    let (seen, last) = (size.clone(), size);
    let bytes = file.map(move |bytes| {
        let bytes: Bytes =
            bytes.map_err(|e| s3_error!(IncompleteBody, "the file upload was interrupted: {e}"))?;
        let size = seen.fetch_add(bytes.len() as u64, Ordering::Relaxed) + bytes.len() as u64;
        if size > max {
            Err(s3_error!(EntityTooLarge, "the policy allows at most {max} bytes"))
        } else {
            Ok(bytes)
        }
    });
    let end = stream::once(async move {
        let is_enough = last.load(Ordering::Relaxed) >= min;
        if is_enough {
            Ok(Bytes::new())
        } else {
            Err(s3_error!(EntityTooSmall, "the policy requires at least {min} bytes"))
        }
    });
    let origin = (Some(&from), app.sessions.config().domain.as_deref());
    let location = address::of(&head.headers, origin, (bucket, &key));
    let input = input(&submitted, (bucket, &key), convert::body(bytes.chain(end).boxed()))?;
    let mut extensions = http::Extensions::new();
    extensions.insert(auth);
    extensions.insert(RequestContext::of(&head.extensions));
    let expires = submitted.get_key_value("expires").map(|(name, text)| (name.clone(), text.clone()));
    extensions.insert(VerbatimHeaders(expires.into_iter().collect()));
    let request = S3Request {
        input,
        method: head.method,
        uri: head.uri,
        headers,
        extensions,
        credentials: None,
        region: None,
        service: None,
        trailing_headers: None,
    };
    let stored = Box::pin(object::put(app, request)).await?.output;
    let etag = stored.e_tag.as_ref().map_or("", ETag::value);
    respond(&submitted, (bucket, &key, etag), &location)
}

/// The policy's signer; `None` if it is unsigned.
async fn sign_in(
    app: &AppState,
    submitted: &Form,
) -> S3Result<(Option<Arc<crate::session_cache::Session>>, Signer)> {
    let field = |name: &str| submitted.get(name).map(|text| &text[..]);
    let (id, scope) = match (field("x-amz-credential"), field("awsaccesskeyid")) {
        (Some(credential), _) => {
            credential.split_once('/').ok_or_else(|| s3_error!(InvalidArgument, "no credential"))?
        }
        (None, Some(id)) => (id, ""),
        (None, None) => return Ok((None, Signer::default())),
    };
    let missing =
        || s3_error!(InvalidArgument, "a form with an access key requires a policy and a signature");
    let policy = field("policy").ok_or_else(missing)?;
    let signature = field("x-amz-signature").or(field("signature")).ok_or_else(missing)?;
    let super::credentials::Credential { key, secret, prefix } = app.credentials.find(id).await?;
    if !is_signed(&secret, scope, policy, signature) {
        return Err(s3_error!(SignatureDoesNotMatch));
    }
    let caller = app.sessions.session(&key).await.map_err(to_s3_error)?;
    Ok((Some(caller), Signer::from_form(key, scope.is_empty()).limited_to(prefix)))
}

/// Verifies a policy's signature: version 4 if there is a scope (`date/region/s3/aws4_request`), otherwise
/// version 2.
fn is_signed(secret: &str, scope: &str, policy: &str, signature: &str) -> bool {
    use base64::Engine;
    if scope.is_empty() {
        let key = hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret.as_bytes());
        let signature = base64::engine::general_purpose::STANDARD.decode(signature);
        return signature.is_ok_and(|signature| hmac::verify(&key, policy.as_bytes(), &signature).is_ok());
    }
    let mut key = format!("AWS4{secret}").into_bytes();
    for part in scope.split('/') {
        key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec();
    }
    let digit = |at: usize| signature.get(at..at + 2).and_then(|digits| u8::from_str_radix(digits, 16).ok());
    let signature: Option<Vec<u8>> = (0..64).step_by(2).map(digit).collect();
    let key = hmac::Key::new(hmac::HMAC_SHA256, &key);
    signature.is_some_and(|signature| hmac::verify(&key, policy.as_bytes(), &signature).is_ok())
}

/// Parses a number, which some clients send as a string.
fn number(value: &Value) -> Option<u64> {
    value.as_u64().or_else(|| value.as_str()?.parse().ok())
}

/// Checks a form against its policy and returns the allowed size range.
fn check(policy: &str, submitted: &Form, now: Millis) -> S3Result<(u64, u64)> {
    use base64::Engine;
    let malformed = || s3_error!(InvalidPolicyDocument, "a policy must have an expiration and conditions");
    let text = base64::engine::general_purpose::STANDARD.decode(policy).map_err(|_| malformed())?;
    let policy: Value = serde_json::from_slice(&text).map_err(|_| malformed())?;
    let expiration = policy["expiration"].as_str().filter(|text| text.contains('T')).ok_or_else(malformed)?;
    let expiration = Timestamp::parse(TimestampFormat::DateTime, expiration).map_err(|_| malformed())?;
    if convert::millis(&expiration) <= now {
        return Err(s3_error!(AccessDenied, "Invalid according to Policy: Policy expired."));
    }
    let conditions = policy["conditions"].as_array().filter(|all| !all.is_empty()).ok_or_else(malformed)?;
    let (mut sizes, mut allowed) = ((0, u64::MAX), Vec::new());
    for condition in conditions {
        let (name, wanted, is_prefix) = match condition {
            Value::Object(pair) if pair.len() == 1 => {
                let (name, wanted) = pair.iter().next().ok_or_else(malformed)?;
                (name.to_lowercase(), wanted.as_str().ok_or_else(malformed)?, false)
            }
            Value::Array(parts) => {
                match (
                    parts.first().and_then(Value::as_str).map(str::to_lowercase),
                    parts.get(1..).unwrap_or_default(),
                ) {
                    (Some(range), [min, max]) if range == "content-length-range" => {
                        sizes = (number(min).ok_or_else(malformed)?, number(max).ok_or_else(malformed)?);
                        continue;
                    }
                    (Some(kind), [Value::String(name), Value::String(wanted)])
                        if kind == "eq" || kind == "starts-with" =>
                    {
                        let name = name.strip_prefix('$').ok_or_else(malformed)?;
                        (name.to_lowercase(), &wanted[..], kind == "starts-with")
                    }
                    _ => return Err(malformed()),
                }
            }
            _ => return Err(malformed()),
        };
        let found = submitted.get(&name).map_or("", |text| &text[..]);
        // Every listed media type must have the prefix.
        let mut kinds = found.split(',').map(str::trim);
        let holds = match is_prefix {
            true if name == "content-type" => kinds.all(|kind| kind.starts_with(wanted)),
            true => found.starts_with(wanted),
            false => found == wanted,
        };
        if !holds {
            return Err(s3_error!(
                AccessDenied,
                "Invalid according to Policy: Policy Condition failed: {name}"
            ));
        }
        allowed.push(name);
    }
    let is_permitted = |name: &&String| {
        EXEMPT_FIELDS.contains(&&name[..])
            || name.starts_with("x-ignore-")
            || name.starts_with("x-amz-checksum-")
            || allowed.contains(name)
    };
    if let Some(extra) = submitted.keys().find(|name| !is_permitted(name)) {
        return Err(s3_error!(AccessDenied, "Invalid according to Policy: Extra input fields: {extra}"));
    }
    Ok(sizes)
}

/// Converts the form to headers, so that the usual upload logic applies.
fn headers(submitted: &Form) -> S3Result<HeaderMap> {
    let mut headers = HeaderMap::new();
    let named = submitted
        .iter()
        .filter(|(name, _)| name.starts_with("x-amz-") || *name == "acl" || *name == "tagging");
    for (name, value) in named {
        let (name, value) = match &name[..] {
            "acl" => ("x-amz-acl", value.clone()),
            "tagging" => (tags::TAGGING, tagging(value)?),
            name => (name, value.clone()),
        };
        let (name, value) = (HeaderName::try_from(name), HeaderValue::from_bytes(value.as_bytes()));
        if let (Ok(name), Ok(value)) = (name, value) {
            headers.insert(name, value);
        }
    }
    Ok(headers)
}

/// Converts tags from the form's XML to the usual query format.
fn tagging(text: &str) -> S3Result<String> {
    let tagging =
        Tagging::deserialize(&mut Deserializer::new(text.as_bytes())).map_err(|_| s3_error!(MalformedXML))?;
    Ok(tags::write(&tagging.tag_set))
}

fn input(
    submitted: &Form,
    (bucket, key): (&str, &str),
    body: Option<StreamingBlob>,
) -> S3Result<PutObjectInput> {
    let field = |name: &str| submitted.get(name).cloned();
    let own = submitted
        .iter()
        .filter_map(|(name, value)| Some((name.strip_prefix("x-amz-meta-")?.to_owned(), value.clone())));
    Ok(PutObjectInput {
        body,
        bucket: bucket.to_owned(),
        cache_control: field("cache-control"),
        content_disposition: field("content-disposition"),
        content_encoding: field("content-encoding"),
        content_type: field("content-type"),
        key: key.to_owned(),
        metadata: Some(own.collect()),
        storage_class: field("x-amz-storage-class").map(StorageClass::from),
        tagging: submitted.get("tagging").map(|text| tagging(text)).transpose()?,
        website_redirect_location: field("x-amz-website-redirect-location"),
        ..PutObjectInput::default()
    })
}

fn respond(
    submitted: &Form,
    (bucket, key, etag): (&str, &str, &str),
    location: &str,
) -> S3Result<Response<HttpBody>> {
    let mut answer = Response::builder().header(header::ETAG, format!("\"{etag}\""));
    let redirect = submitted.get("success_action_redirect").or(submitted.get("redirect"));
    let mut text = String::new();
    if let Some(page) = redirect.filter(|page| page.starts_with("http")) {
        let etag = format!("\"{etag}\"");
        let pairs = [("bucket", bucket), ("key", key), ("etag", &etag)];
        let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish();
        let separator = if page.contains('?') { '&' } else { '?' };
        answer = answer
            .status(StatusCode::SEE_OTHER)
            .header(header::LOCATION, format!("{page}{separator}{query}").as_bytes());
    } else {
        answer = answer.header(header::LOCATION, location.as_bytes());
        let status = match submitted.get("success_action_status").map(|status| &status[..]) {
            Some("200") => StatusCode::OK,
            Some("201") => {
                let escape =
                    |text: &str| text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
                let (bucket, key, location) = (escape(bucket), escape(key), escape(location));
                text = format!(
                    "<?xml version=\"1.0\" encoding=\"UTF-8\"?><PostResponse><Location>{location}</Location><Bucket>{bucket}\
                     </Bucket><Key>{key}</Key><ETag>\"{etag}\"</ETag></PostResponse>"
                );
                StatusCode::CREATED
            }
            _ => StatusCode::NO_CONTENT,
        };
        answer = answer.status(status);
    }
    let body = Full::new(Bytes::from(text)).map_err(|never| match never {}).boxed_unsync();
    answer.body(body).map_err(|e| s3_error!(e, InvalidArgument, "the redirect URL is invalid"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Millis = Millis(1_700_000_000_000);

    fn form(fields: &[(&str, &str)]) -> Form {
        fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    /// RustFS GHSA-w5fh: a signed policy was not enforced.
    #[test]
    fn a_form_must_satisfy_its_policy() {
        use base64::Engine;
        let evaluate = |conditions: &str, submitted: &Form| {
            let policy = format!(r#"{{"expiration": "2030-01-01T00:00:00Z", "conditions": {conditions}}}"#);
            let policy = base64::engine::general_purpose::STANDARD.encode(policy);
            check(&policy, submitted, NOW).map_err(|e| e.code().as_str().to_owned())
        };
        let submitted = form(&[("bucket", "b"), ("key", "a/1"), ("x-ignore-me", "1"), ("policy", "…")]);
        let all = r#"[{"bucket": "b"}, ["starts-with", "$key", "a/"], ["content-length-range", 1, 9]]"#;
        assert_eq!(evaluate(all, &submitted), Ok((1, 9)));
        assert_eq!(evaluate(&all.replace("1, 9", "\"1\", \"9\""), &submitted), Ok((1, 9)));
        for (kinds, is_good) in
            [("image/png", true), ("image/png, image/gif", true), ("image/png,text/html", false)]
        {
            let submitted = form(&[("content-type", kinds)]);
            let result = evaluate(r#"[["starts-with", "$Content-Type", "image/"]]"#, &submitted);
            assert_eq!(result.is_ok(), is_good, "{kinds}");
        }
        for (conditions, want) in [
            (r#"[{"bucket": "b"}]"#, "AccessDenied"),
            (r#"[{"bucket": "c"}, ["starts-with", "$key", ""]]"#, "AccessDenied"),
            (r#"[{"bucket": "b"}, ["eq", "$key", "a/"]]"#, "AccessDenied"),
            (r#"[{"bucket": "b"}, ["starts-with", "key", ""]]"#, "InvalidPolicyDocument"),
            (r#"[{"bucket": "b"}, ["content-length-range", -1, 9]]"#, "InvalidPolicyDocument"),
            (r#"[{"bucket": "b"}, ["content-length-range", "1", "x"]]"#, "InvalidPolicyDocument"),
            ("[]", "InvalidPolicyDocument"),
            ("[[]]", "InvalidPolicyDocument"),
        ] {
            assert_eq!(evaluate(conditions, &submitted), Err(want.to_owned()), "{conditions}");
        }
        let old = base64::engine::general_purpose::STANDARD
            .encode(r#"{"expiration": "2020-01-01T00:00:00Z", "conditions": [{"bucket": "b"}]}"#);
        assert!(check(&old, &submitted, NOW).is_err());
    }

    /// The example from the AWS documentation.
    #[test]
    fn policies_are_signed() {
        let secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";
        let sign = |scope: &str, policy: &str| {
            let mut key = format!("AWS4{secret}").into_bytes();
            for part in scope.split('/').chain([policy]) {
                key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec();
            }
            types::hex(key)
        };
        let scope = "20151229/us-east-1/s3/aws4_request";
        let signature = sign(scope, "policy");
        assert!(is_signed(secret, scope, "policy", &signature));
        for (scope, policy, signature) in [
            (scope, "other", &signature[..]),
            ("20151230/us-east-1/s3/aws4_request", "policy", &signature),
            (scope, "policy", ""),
        ] {
            assert!(!is_signed(secret, scope, policy, signature));
        }
    }

    #[test]
    fn a_form_upload_returns_the_location_of_the_file() {
        for (fields, status) in [(&[][..], 204), (&[("success_action_status", "201")], 201)] {
            let answer = respond(&form(fields), ("b", "k", "e"), "http://h/b/k?a&b").unwrap();
            assert_eq!(answer.status(), status);
            assert_eq!(answer.headers()["location"], "http://h/b/k?a&b");
        }
    }
}
