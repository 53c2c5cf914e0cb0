//! Authenticates and authorizes a request before its body is read or stored.

use async_trait::async_trait;
use net::HttpPeer;
use s3s::S3Result;
use s3s::access::{S3Access, S3AccessContext};
use s3s::path::S3Path;

use super::app_state::AppState;
use super::error::to_s3_error;
use super::gate::{AccessRequest, RequestAuth, query};
use super::request_context::RequestContext;
use super::signer::Signer;
use super::{operations, prefix};

#[async_trait]
impl S3Access for AppState {
    async fn check(&self, context: &mut S3AccessContext<'_>) -> S3Result<()> {
        let signer: Signer = context.extensions_mut().get().cloned().unwrap_or_default();
        let caller = match &signer.key {
            Some(key) => Some(self.sessions.session(key).await.map_err(to_s3_error)?),
            None => None,
        };
        let who = caller.as_ref().and_then(|caller| caller.login.as_ref());
        RequestContext::of(context.extensions_mut()).admit_caller(&self.limiter, who, &signer)?;
        let from = context.extensions_mut().get::<HttpPeer>().copied();
        let (bucket, key) = match context.s3_path() {
            S3Path::Root => (None, None),
            S3Path::Bucket { bucket } => (Some(&**bucket), None),
            S3Path::Object { bucket, key } => (Some(&**bucket), Some(&**key)),
        };
        if let Some(limit) = &signer.prefix {
            match bucket.zip(key) {
                Some((bucket, key)) => prefix::check_object(limit, bucket, key)?,
                None => prefix::check_operation(limit, context.s3_op().name(), bucket, context.uri())?,
            }
        }
        let auth = RequestAuth::new(caller, signer, from);
        let auth = match (bucket, operations::action(context.s3_op().name())) {
            (Some(bucket), Some(action)) => {
                let (headers, uri) = (context.headers(), context.uri());
                let version = query(uri, "versionId");
                let access_request =
                    AccessRequest { action, bucket, key, version: version.as_deref(), headers, uri };
                self.authorize(auth, &access_request).await?
            }
            // The operation authorizes each of its actions itself.
            _ => auth.with_own_rights(),
        };
        context.extensions_mut().insert(auth);
        Ok(())
    }
}
