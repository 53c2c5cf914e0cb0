//! The reverse proxy for S3 and the web. Forwards every request, and replaces read plans with the content.

use std::sync::Arc;

use async_trait::async_trait;
use futures::{FutureExt, TryStreamExt};
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Full, Limited, StreamBody};
use hyper::body::{Frame, Incoming};
use net::{HttpBody, HttpPeer, HttpService, Upstream};
use proto::edge::ReadPlan;
use tracing::{debug, warn};
use types::{Error, Result};

use crate::body::assemble;
use crate::digest::{self, DIGEST_HEADER};
use crate::limits::PLAN_SIZE_MAX;
use crate::origin::{PLAN_HEADER, TOKEN_HEADER, token_text};
use crate::uplink::Uplink;

pub struct Proxy {
    pub uplink: Arc<Uplink>,
    pub upstream: Arc<Upstream>,
}

impl Proxy {
    async fn respond(&self, from: HttpPeer, request: Request<Incoming>) -> Result<Response<HttpBody>> {
        let (lease, requested_at) = (self.uplink.lease()?, self.uplink.now());
        let (mut head, body) = request.into_parts();
        prepare(&mut head, from);
        let again = (head.method == Method::GET).then(|| head.clone());
        if again.is_some() {
            head.headers.insert(DIGEST_HEADER, HeaderValue::from_static("1"));
            head.headers.insert(TOKEN_HEADER, token_text(&lease.token));
        }
        let body = body.map_err(Into::into).boxed_unsync();
        let response = self.upstream.forward(Request::from_parts(head, body)).await;
        let (mut head, body) = response.inspect_err(|e| warn!("cannot forward a request: {e}"))?.into_parts();
        if let Some((named, again)) = head.headers.remove(DIGEST_HEADER).zip(again) {
            let key = digest::parse(&named)?;
            let fetch = digest::fetch(self.upstream.clone(), again, key).boxed();
            let bytes = self.uplink.cache.read(key, 0..u32::MAX, fetch).await?;
            head.headers.insert(header::CONTENT_LENGTH, bytes.len().into());
            return Ok(Response::from_parts(
                head,
                Full::new(bytes).map_err(|never| match never {}).boxed_unsync(),
            ));
        }
        if head.headers.remove(PLAN_HEADER).is_none() {
            return Ok(Response::from_parts(head, body.map_err(Into::into).boxed_unsync()));
        }
        let plan = Limited::new(body, PLAN_SIZE_MAX)
            .collect()
            .await
            .map_err(|e| Error::unavailable(e.to_string()))?;
        let plan: ReadPlan = proto::decode(&plan.to_bytes())?;
        head.headers.remove(header::TRANSFER_ENCODING);
        head.headers.insert(header::CONTENT_LENGTH, plan.length.into());
        let bytes = assemble(self.uplink.clone(), lease.key.clone(), plan, requested_at).await?;
        let frames = bytes.inspect_err(|e| debug!("a download was cut short: {e}")).map_ok(Frame::data);
        Ok(Response::from_parts(head, StreamBody::new(frames.err_into()).boxed_unsync()))
    }
}

#[async_trait]
impl HttpService for Proxy {
    async fn answer(&self, from: HttpPeer, request: Request<Incoming>) -> Option<Response<HttpBody>> {
        let metrics = &self.uplink.cache.metrics;
        metrics.http_requests.add(1);
        // An upload may take any time, so the lease serves as a timeout.
        let response = tokio::select! {
            response = self.respond(from, request) => response,
            lost = self.uplink.lost() => Err(lost),
        };
        let unavailable = |e: Error| {
            metrics.http_failures.add(1);
            debug!("a request failed: {e}");
            let text = Full::from(
                "This edge cannot read from its cluster. Try again, or use the cluster's address.\n",
            );
            Response::builder()
                .status(StatusCode::SERVICE_UNAVAILABLE)
                .header(header::RETRY_AFTER, "1")
                .header(header::CONTENT_TYPE, "text/plain")
                .body(text.map_err(|never| match never {}).boxed_unsync())
        };
        response.or_else(unavailable).ok()
    }
}

/// Rewrites a request for the HTTP/1.1 hop to the origin, keeping everything that an S3 signature covers.
fn prepare(head: &mut Parts, from: HttpPeer) {
    let headers = &mut head.headers;
    if let Some(host) = head.uri.authority() {
        set(headers, "host", host.as_str().as_bytes());
    }
    // HTTP/2 splits cookies into several fields.
    let cookies: Vec<&[u8]> = headers.get_all(header::COOKIE).iter().map(HeaderValue::as_bytes).collect();
    if cookies.len() > 1 {
        let joined = cookies.join(&b"; "[..]);
        set(headers, "cookie", &joined);
    }
    let authorization = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    let signed = authorization.unwrap_or_default().to_owned();
    for name in
        ["connection", "expect", "keep-alive", "proxy-authorization", "te", TOKEN_HEADER, DIGEST_HEADER]
    {
        let is_upgrade = name == "connection" && headers.contains_key(header::UPGRADE);
        if !is_upgrade && !signed.split(['=', ';', ',']).any(|word| word == name) {
            headers.remove(name);
        }
    }
    let client = from.address.ip().to_canonical().to_string();
    headers.append("x-forwarded-for", client.try_into().expect("an address is ASCII"));
    if from.is_secure {
        set(headers, "x-forwarded-proto", b"https");
    }
}

fn set(headers: &mut HeaderMap, name: &'static str, value: &[u8]) {
    if let Ok(value) = HeaderValue::from_bytes(value) {
        headers.insert(name, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forwarded_request_keeps_its_signature_and_names_its_client() {
        let request = Request::get("https://edge.example.org/b/k")
            .header("authorization", "AWS4-HMAC-SHA256 SignedHeaders=expect;host, Signature=0")
            .header("expect", "100-continue")
            .header("connection", "close")
            .header("cookie", "a=1")
            .header("cookie", "b=2")
            .header("x-forwarded-for", "198.51.100.1");
        let (mut head, ()) = request.body(()).unwrap().into_parts();
        let client = HttpPeer { address: ([192, 0, 2, 1], 1).into(), is_secure: true, is_relayed: false };
        prepare(&mut head, client);
        let values = ["host", "expect", "cookie"].map(|name| head.headers[name].to_str().unwrap());
        assert_eq!(values, ["edge.example.org", "100-continue", "a=1; b=2"]);
        assert!(!head.headers.contains_key("connection"));
        let edge = HttpPeer { address: ([192, 0, 2, 9], 1).into(), ..client };
        let found = edge.behind(&[edge.address.ip().to_string().parse().unwrap()], &head.headers);
        assert_eq!(
            found,
            HttpPeer { is_relayed: true, ..client },
            "it speaks for another, unverified address"
        );
    }
}
