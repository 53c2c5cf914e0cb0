//! Two-stage request handling: verify the signature over the request as sent, then parse a normalized
//! version.
//!
//! Normalizing moves presigned parameters into headers and drops headers that HTTP lets a server ignore. It
//! must follow verification, and the library does both in one pass, so two instances are chained.

use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, Uri, header};
use s3s::route::S3Route;
use s3s::service::{S3Service, S3ServiceBuilder};
use s3s::{Body, S3, S3Request, S3Response, S3Result, s3_error};

use super::app_state::AppState;
use super::body;
use super::chunked::{self, Trailers};
use super::error::FailedCondition;
use super::links::LinkVersion;
use super::read_conditions::ReadConditions;
use super::signer::Signer;
use super::tags::NewBucketTags;
use super::{links, metadata};
use crate::limits::XML_SIZE_MAX;

/// An unsigned chunked body, set aside because the library would buffer it. No signature covers it.
#[derive(Clone)]
struct DeferredBody(Arc<Mutex<Option<Body>>>);

/// Marks a PUT to a bucket rather than an object, whose body is a document.
#[derive(Clone, Copy, Debug)]
pub struct BucketPut;

/// The inner service, which handles verified requests.
struct InnerService(S3Service, AppState);

/// Implements no operations, so the outer service can only verify.
struct NoOperations;

impl S3 for NoOperations {}

/// Wraps `service` with signature verification, set up by `configure`.
pub fn with_verification(
    app: AppState,
    service: S3Service,
    configure: impl FnOnce(&mut S3ServiceBuilder),
) -> S3Service {
    let mut builder = S3ServiceBuilder::new(NoOperations);
    configure(&mut builder);
    builder.set_route(InnerService(service, app));
    builder.build()
}

/// Prepares a request for signature verification.
pub fn prepare_for_verification(mut head: Parts, body: Body) -> Request<Body> {
    let is_unsigned = chunked::is_unsigned(&head);
    match links::version(&head.uri) {
        // Version 2 signs these parameters as headers.
        Some(LinkVersion::Two) => head.headers.extend(links::headers(&head.uri)),
        Some(LinkVersion::Four) => {
            links::remove_repeated_headers(&head.uri, &mut head.headers);
            // The URL's signer did not know the body's encoding.
            if is_unsigned {
                head.headers.remove("x-amz-content-sha256");
            }
        }
        None => {}
    }
    if !is_unsigned {
        return Request::from_parts(head, body);
    }
    head.extensions.insert(DeferredBody(Arc::new(Mutex::new(Some(body)))));
    Request::from_parts(head, Body::empty())
}

#[async_trait]
impl S3Route for InnerService {
    fn is_match(&self, _: &Method, _: &Uri, _: &HeaderMap, _: &mut http::Extensions) -> bool {
        true
    }

    /// The inner service authorizes all callers, including anonymous ones.
    async fn check_access(&self, _: &mut S3Request<Body>) -> S3Result<()> {
        Ok(())
    }

    async fn call(&self, request: S3Request<Body>) -> S3Result<S3Response<Body>> {
        let S3Request {
            input, method, uri, mut headers, mut extensions, credentials, trailing_headers, ..
        } = request;
        let (key, prefix) = match &credentials {
            Some(signer) => self.1.credentials.of_signer(signer).await.map(|it| (Some(it.key), it.prefix))?,
            None => (None, None),
        };
        let reads = [Method::GET, Method::HEAD].contains(&method);
        let signer = Signer::new(key, &uri, &headers).limited_to(prefix);
        let overrides =
            if reads { links::response_overrides(&uri, key.is_some())? } else { HeaderMap::new() };
        if links::version(&uri).is_some() {
            links::copy_headers(&uri, &mut headers);
        }
        headers.remove(header::AUTHORIZATION);
        let deferred = extensions.remove::<DeferredBody>();
        let deferred = deferred
            .and_then(|DeferredBody(body)| body.lock().unwrap_or_else(PoisonError::into_inner).take());
        let (mut body, trailers) = match deferred.map(chunked::open) {
            Some((body, trailers)) => (body, Some(trailers)),
            None => (input, trailing_headers.map(Trailers::Signed)),
        };
        if let Some(trailers) = trailers {
            extensions.insert(trailers);
            // Use the length without the chunk framing.
            match headers.get("x-amz-decoded-content-length").cloned() {
                Some(size) => headers.insert(header::CONTENT_LENGTH, size),
                None => headers.remove(header::CONTENT_LENGTH),
            };
        }
        let is_bucket_put = extensions.remove::<BucketPut>().is_some();
        if is_bucket_put || has_document_body(&method, &uri) {
            body = body::checked(&headers, extensions.get(), body).await?;
        }
        if is_bucket_put {
            let document = body.store_all_limited(XML_SIZE_MAX).await;
            let document = document.map_err(|_| s3_error!(MaxMessageLengthExceeded))?;
            extensions.insert(NewBucketTags::read(&document)?);
        }
        extensions.insert(signer);
        let (mut head, ()) = Request::new(()).into_parts();
        (head.method, head.uri) = (method, links::rest(uri)?);
        (head.headers, head.extensions) = (headers, extensions);
        let named = self.1.take_source_ids(&mut head).await?;
        let (mut head, body) = answer(&self.0, Request::from_parts(head, body)).await?.into_parts();
        self.1.give_source_ids(named, &mut head.headers).await?;
        if head.status.is_success() {
            head.headers.extend(overrides);
        }
        Ok(S3Response {
            output: body,
            status: Some(head.status),
            headers: head.headers,
            extensions: head.extensions,
        })
    }
}

/// Handles a verified or anonymous request.
pub async fn answer(service: &S3Service, mut request: Request<Body>) -> S3Result<Response<Body>> {
    let method = request.method().clone();
    let condition = FailedCondition::of(&method, request.headers());
    let wanted = ReadConditions::take(&method, request.headers_mut());
    request.extensions_mut().insert(wanted);
    if [Method::PUT, Method::POST].contains(&method) {
        let verbatim = metadata::take_verbatim(request.headers_mut());
        request.extensions_mut().insert(verbatim);
    }
    normalize_source(request.headers_mut());
    let mut answer = service.call(request).await.map_err(|_| s3_error!(InternalError))?;
    let may_fail = [StatusCode::PRECONDITION_FAILED, StatusCode::CONFLICT].contains(&answer.status());
    if let Some(condition) = condition.filter(|_| may_fail) {
        answer.extensions_mut().insert(condition);
    }
    // The library sets the partial content status only for responses with a body.
    if answer.status() == StatusCode::OK && answer.headers().contains_key(header::CONTENT_RANGE) {
        *answer.status_mut() = StatusCode::PARTIAL_CONTENT;
    }
    Ok(answer)
}

/// The copy source is query-encoded, so a plus is a space.
fn normalize_source(headers: &mut HeaderMap) {
    let Some(source) = headers.get_mut("x-amz-copy-source") else { return };
    let text = String::from_utf8_lossy(source.as_bytes()).replace('+', "%20");
    if let Ok(normalized) = HeaderValue::from_bytes(text.as_bytes()) {
        *source = normalized;
    }
}

/// Subresources that are set by a document.
const DOCUMENTS: [&str; 18] = [
    "accelerate",
    "acl",
    "cors",
    "delete",
    "encryption",
    "legal-hold",
    "lifecycle",
    "logging",
    "notification",
    "object-lock",
    "ownershipControls",
    "policy",
    "publicAccessBlock",
    "requestPayment",
    "retention",
    "tagging",
    "versioning",
    "website",
];

/// Whether the body is a document, so that the checksum headers apply to it.
fn has_document_body(method: &Method, uri: &Uri) -> bool {
    let query = uri.query().unwrap_or_default();
    let mut names = form_urlencoded::parse(query.as_bytes()).map(|(name, _)| name);
    [Method::PUT, Method::POST].contains(method) && names.any(|name| DOCUMENTS.contains(&&name[..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plus_in_a_source_is_a_space() {
        for (source, want) in
            [("b/a+b", "b/a%20b"), ("b/a%2Bb?versionId=1", "b/a%2Bb?versionId=1"), ("b/ü", "b/ü")]
        {
            let value = HeaderValue::from_bytes(source.as_bytes()).unwrap();
            let mut headers =
                HeaderMap::from_iter([(header::HeaderName::from_static("x-amz-copy-source"), value)]);
            normalize_source(&mut headers);
            assert_eq!(headers["x-amz-copy-source"].as_bytes(), want.as_bytes());
        }
    }

    #[test]
    fn object_bodies_are_not_treated_as_documents() {
        for (method, uri, want) in [
            (Method::POST, "/b?delete", true),
            (Method::PUT, "/b/k?tagging&versionId=1", true),
            (Method::PUT, "/b/k?partNumber=1&uploadId=2", false),
            (Method::PUT, "/b/k?x-id=PutObject", false),
            (Method::POST, "/b/k?uploadId=2", false),
            (Method::GET, "/b?acl", false),
        ] {
            assert_eq!(has_document_body(&method, &uri.parse().unwrap()), want, "{method} {uri}");
        }
    }
}
