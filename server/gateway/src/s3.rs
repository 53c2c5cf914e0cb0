//! The S3 protocol. The `s3s` library parses requests, verifies signatures and writes responses; its types
//! stay in this module.
//!
//! Owns: the list of operations (`operations.rs`), and the layers that correct the library where it is too
//! lax (`guard.rs`, `intake.rs`) or too strict (`signed.rs`).

mod access_check;
mod acl;
mod address;
mod app_state;
mod attributes;
mod body;
mod bucket;
mod chunked;
mod complete;
mod conflict;
mod convert;
mod copy;
mod cors;
mod credentials;
mod documents;
mod encryption;
mod error;
mod error_body;
mod events;
mod facts;
mod fixed;
pub mod foreign;
#[cfg(fuzzing)]
pub mod fuzz;
mod gate;
mod guard;
mod intake;
mod key_encoding;
mod lifecycle;
mod links;
mod list;
mod lock;
mod log;
mod metadata;
pub mod narrowing;
mod object;
mod open;
mod operations;
pub mod policy;
mod post;
mod prefix;
mod read_conditions;
mod remove;
mod rename;
mod request_context;
mod retention;
mod rules;
mod settings;
mod signed;
mod signer;
mod spool;
mod subject;
mod tags;
mod unset;
mod upload;
mod version_names;
mod webhook;
mod website;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use env::task::JoinHandle;
use front::{LimitKey, Protocol, RequestBody};
use http::request::Parts;
use http::{HeaderValue, Method, Request, Response};
use http_body_util::{BodyExt, Empty};
use net::{HttpBody, HttpPeer};
use s3s::config::{S3Config, StaticConfigProvider};
use s3s::service::{S3Service, S3ServiceBuilder};
use s3s::{Body, S3Error, S3Result};
use types::Result;
use types::limits::GATEWAY_STOP_TIMEOUT;

use crate::config::Config;
use crate::limits::{REQUEST_SKEW_MAX, XML_SIZE_MAX};
use crate::session_cache::SessionCache;
use app_state::AppState;
use log::LoggedRequest;
use request_context::RequestContext;
use subject::Subject;

const REQUEST_ID: &str = "x-amz-request-id";

/// The S3 HTTP service.
pub struct S3Frontend {
    /// Checks signatures first.
    verifier: S3Service,
    service: S3Service,
    app: AppState,
    logging: JoinHandle<()>,
}

impl S3Frontend {
    pub fn new(config: Config) -> Result<Self> {
        let domain = config.domain.clone();
        let sessions = Arc::new(SessionCache::new(config));
        let credentials = credentials::Credentials::new(sessions.clone());
        let Config { env, webhook, event_dir, .. } = sessions.config();
        let webhook = webhook::Webhook::start(webhook.clone(), &env.disk, event_dir)?;
        let period = sessions.config().log_period;
        let (rules, logs) = Default::default();
        let limiter = front::ConcurrencyLimiter::new(sessions.config().counters.clone());
        let app = AppState { sessions, credentials, rules, webhook, limiter, logs };
        let mut limits = S3Config::default();
        limits.xml_max_body_size = XML_SIZE_MAX;
        // The library would buffer a form in memory, so `post.rs` streams forms instead.
        limits.post_object_max_file_size = 0;
        // Every request passes through a custom route (`signed.rs`), and each operation checks its own size.
        limits.custom_route_max_body_size = None;
        limits.put_object_max_size = None;
        // For URLs. `guard.rs` refuses it in headers.
        limits.enable_sig_v2 = true;
        // The guards and the access check go by the subresource, so `x-id` must not choose another operation.
        limits.operation_id_routing = false;
        limits.presigned_url_max_skew_time_secs = REQUEST_SKEW_MAX.as_secs() as u32;
        let limits = Arc::new(StaticConfigProvider::new(Arc::new(limits)));
        let configure = |builder: &mut S3ServiceBuilder| {
            builder.set_auth(app.credentials.clone());
            builder.set_config(limits.clone());
            if let Some(domain) = domain.clone() {
                builder.set_host(guard::Domain(domain));
            }
        };
        let mut builder = S3ServiceBuilder::new(app.clone());
        configure(&mut builder);
        builder.set_access(app.clone());
        builder.set_route(app.clone());
        let service = builder.build();
        let verifier = signed::with_verification(app.clone(), service.clone(), configure);
        let logging = env::task::spawn(log::run_delivery(app.clone(), period));
        Ok(Self { verifier, service, app, logging })
    }

    /// Flushes buffered data at shutdown.
    pub async fn close(&self) {
        self.logging.abort();
        self.app.webhook.stop();
        let _ = env::time::timeout(GATEWAY_STOP_TIMEOUT, Box::pin(log::deliver(&self.app))).await;
    }

    async fn route(
        &self,
        from: HttpPeer,
        (mut head, body): (Parts, Body),
        subject: &Subject,
        request_context: RequestContext,
    ) -> S3Result<Option<Response<HttpBody>>> {
        request_context.take(&self.app.limiter, LimitKey::All)?;
        head.extensions.insert(from);
        head.extensions.insert(request_context.clone());
        let (config, bucket) = (self.app.sessions.config(), subject.bucket.as_deref());
        if let Some(bucket) = bucket.filter(|_| subject.is_site) {
            return website::serve(&self.app, &self.service, (from, &head), bucket).await.map(Some);
        }
        if head.method == Method::OPTIONS {
            let headers = cors::preflight(&self.app, &head, bucket).await?;
            let mut answer = Response::new(Empty::new().map_err(|never| match never {}).boxed_unsync());
            answer.headers_mut().extend(headers);
            return Ok(Some(answer));
        }
        guard::check_subject(&head)?;

        guard::check_head(&head, config.env.clock.wall())?;
        if let Some(bucket) = bucket.filter(|_| post::is_form(&head)) {
            return Box::pin(post::object(&self.app, from, head, body, bucket)).await.map(Some);
        }
        if head.method == Method::PUT && bucket.is_some() && subject.key.is_empty() {
            head.extensions.insert(signed::BucketPut);
        }
        let Ok(answer) = self.verifier.call(signed::prepare_for_verification(head, body)).await else {
            return Ok(None);
        };

        // Hold the permits until the response has been sent.
        Ok(Some(answer.map(|body| {
            let held = move |frame| {
                let _ = &request_context;
                frame
            };
            body.map_frame(held).boxed_unsync()
        })))
    }

    /// Appends to the bucket's access log, if it has one.
    fn log_access(
        &self,
        (logged, subject, request_context): (&LoggedRequest, &Subject, &RequestContext),
        answer: &Response<HttpBody>,
        time: Duration,
    ) {
        let name = subject.bucket.as_deref().and_then(|bucket| app_state::bucket_name(bucket).ok());
        let Some(rules) = name.and_then(|name| self.app.rules.last(&name)) else { return };
        let Some(permit) = &rules.logging else { return };
        let id = answer.headers().get(REQUEST_ID).and_then(|id| id.to_str().ok()).unwrap_or("-");
        let (who, removed) = (request_context.who(), request_context.take_removed());
        let logins = (rules.owner.as_ref(), who.as_ref());
        let lines = logged.lines(subject, logins, &removed, (id, time.as_millis()), answer);
        self.app.logs.add(&rules, permit, logged.at, &lines);
    }
}

impl Drop for S3Frontend {
    fn drop(&mut self) {
        self.logging.abort();
        self.app.webhook.stop();
    }
}

#[async_trait]
impl Protocol for S3Frontend {
    const NAME: &str = "S3";
    const REQUEST_ID: Option<&str> = Some(REQUEST_ID);

    async fn respond(&self, from: HttpPeer, request: Request<RequestBody>) -> Option<Response<HttpBody>> {
        let config = self.app.sessions.config();
        let (id, started) = (format!("{:016X}", config.env.random.u64()), env::time::now());
        let (head, body) = request.into_parts();
        let (subject, logged) =
            (Subject::of(config, &head), LoggedRequest::new(config.env.clock.wall(), from, &head));
        let (request_context, body) = (RequestContext::new(&id, from), intake::watch(&head, body));
        let origin = cors::origin(&head).filter(|_| head.method != Method::OPTIONS);
        let answer = match Box::pin(self.route(from, (head, body), &subject, request_context.clone())).await {
            Ok(answer) => answer?,
            Err(refused) => error_response(refused)?,
        };
        let time = started.elapsed();
        let mut answer = error_body::fix_up(answer, &id, &config.region).await;
        if let Ok(id) = HeaderValue::from_bytes(id.as_bytes()) {
            answer.headers_mut().insert(REQUEST_ID, id);
        }
        if let Some((origin, bucket)) = origin.zip(subject.bucket.as_deref()) {
            answer.headers_mut().extend(cors::headers(&self.app, &origin, bucket).await);
        }
        self.log_access((&logged, &subject, &request_context), &answer, time);
        Some(answer)
    }
}

/// Builds the response for an error raised outside the library.
fn error_response(error: S3Error) -> Option<Response<HttpBody>> {
    let answer = error.to_http_response().ok()?;
    Some(answer.map(|body| body.boxed_unsync()))
}
