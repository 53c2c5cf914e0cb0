//! RenameObject: `PUT /bucket/new?renameObject` with the old key in a header. No data moves. The library does
//! not implement this operation.

use std::sync::Arc;

use async_trait::async_trait;
use front::percent::decode_path;
use http::{HeaderMap, Method, Uri};
use proto::objects::ObjectOp;
use s3s::route::S3Route;
use s3s::{Body, S3Request, S3Response, S3Result, s3_error};

use super::app_state::{AppState, bucket_name};
use super::error::to_s3_error;
use super::gate::{AccessRequest, RequestAuth};
use super::request_context::RequestContext;
use super::signer::Signer;
use super::{convert, guard, object};

#[async_trait]
impl S3Route for AppState {
    fn is_match(&self, method: &Method, uri: &Uri, _: &HeaderMap, _: &mut http::Extensions) -> bool {
        method == Method::PUT
            && uri.query().is_some_and(|query| query.split('&').any(|name| name.starts_with("renameObject")))
    }

    /// The library skips [`s3s::access::S3Access`] for custom routes, so [`Self::call`] does its checks.
    async fn check_access(&self, _: &mut S3Request<Body>) -> S3Result<()> {
        Ok(())
    }

    async fn call(&self, request: S3Request<Body>) -> S3Result<S3Response<Body>> {
        let S3Request { headers, uri, extensions, .. } = &request;
        let signer: Signer = extensions.get().cloned().unwrap_or_default();
        let key = signer.key.ok_or_else(|| s3_error!(AccessDenied))?;
        let caller = self.sessions.session(&key).await.map_err(to_s3_error)?;
        RequestContext::of(extensions).admit_caller(&self.limiter, caller.login.as_ref(), &signer)?;
        let auth = RequestAuth::new(Some(caller), signer, extensions.get().copied());
        let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
        let located = guard::bucket_and_path(uri, headers, self.sessions.config().domain.as_deref());
        let (bucket, target) = located.ok_or_else(|| s3_error!(InvalidURI))?;
        let target = decode_path(target);
        let source = text("x-amz-rename-source")
            .ok_or_else(|| s3_error!(InvalidRequest, "x-amz-rename-source must name the source object"))?;
        let source = decode_path(source);
        let source = source.trim_start_matches('/');
        let source = source.strip_prefix(&format!("{bucket}/")).unwrap_or(source).to_owned();
        let access_request = |action, key| AccessRequest {
            action,
            bucket: &bucket,
            key: Some(key),
            version: None,
            headers,
            uri,
        };
        let from = self.admit(&auth, &access_request("s3:DeleteObject", &source)).await?;
        let session = self.admit(&auth, &access_request("s3:PutObject", &target)).await?;
        // Source and destination must be authorized by the same session.
        if !Arc::ptr_eq(&from, &session) {
            return Err(s3_error!(AccessDenied, "you have access to only one of the two keys"));
        }
        let op = ObjectOp::Rename {
            source: convert::key(&source)?,
            condition: object::condition(headers, "x-amz-rename-source-")?,
            target: convert::key(&target)?,
            replace: object::condition(headers, "")?,
        };
        session.apply(&bucket_name(&bucket)?, &op).await.map_err(to_s3_error)?;
        Ok(S3Response::new(Body::empty()))
    }
}
