//! Static website hosting for buckets, on separate host names.

use bytes::Bytes;
use front::HttpReader;
use front::percent::{decode_path, encode_path};
use http::request::Parts;
use http::{HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};
use net::{HttpBody, HttpPeer};
use s3s::dto::*;
use s3s::service::S3Service;
use s3s::{Body, S3Request, S3Response, S3Result, s3_error};

use super::app_state::AppState;
use super::guard::bucket_of_host;
use super::request_context::RequestContext;
use super::settings::{self, name};
use super::signed;

pub async fn get(
    app: &AppState,
    request: S3Request<GetBucketWebsiteInput>,
) -> S3Result<S3Response<GetBucketWebsiteOutput>> {
    let found = settings::fetch(app, &request, &request.input.bucket, name::WEBSITE).await?;
    let found: WebsiteConfiguration = found.ok_or_else(|| s3_error!(NoSuchWebsiteConfiguration))?;
    Ok(S3Response::new(GetBucketWebsiteOutput {
        error_document: found.error_document,
        index_document: found.index_document,
        redirect_all_requests_to: found.redirect_all_requests_to,
        routing_rules: found.routing_rules,
    }))
}

pub async fn set(
    app: &AppState,
    request: S3Request<PutBucketWebsiteInput>,
) -> S3Result<S3Response<PutBucketWebsiteOutput>> {
    let PutBucketWebsiteInput { bucket, website_configuration: wanted, .. } = &request.input;
    check(wanted)?;
    settings::set(app, &request, bucket, name::WEBSITE, Some(settings::write(wanted)?)).await?;
    Ok(S3Response::new(PutBucketWebsiteOutput {}))
}

/// Rejects a configuration that would serve nothing.
pub fn check(wanted: &WebsiteConfiguration) -> S3Result<()> {
    let rules = wanted.routing_rules.iter().flatten().filter_map(|rule| rule.redirect.protocol.as_ref());
    let all = wanted.redirect_all_requests_to.iter().filter_map(|to| to.protocol.as_ref());
    if rules.chain(all).any(|protocol| !["http", "https"].contains(&protocol.as_str())) {
        return Err(s3_error!(
            InvalidRequest,
            "Invalid protocol, protocol can be http or https. If not defined the protocol will be selected automatically."
        ));
    }
    let index = wanted.index_document.as_ref().map(|index| &index.suffix[..]);
    match (index, &wanted.redirect_all_requests_to) {
        (Some(suffix), None) if !suffix.is_empty() && !suffix.contains('/') => Ok(()),
        (None, Some(_)) if wanted.error_document.is_none() && wanted.routing_rules.is_none() => Ok(()),
        _ => Err(s3_error!(InvalidArgument, "a website requires an index document or a redirect target")),
    }
}

/// The bucket whose website a request addresses.
pub fn site_of(head: &Parts, domain: &str) -> Option<String> {
    let host = head.headers.get(header::HOST).and_then(|host| host.to_str().ok()).or(head.uri.host())?;
    bucket_of_host(host, domain).filter(|bucket| !bucket.is_empty()).map(str::to_owned)
}

/// Serves a website path.
pub async fn serve(
    app: &AppState,
    service: &S3Service,
    (from, head): (HttpPeer, &Parts),
    bucket: &str,
) -> S3Result<Response<HttpBody>> {
    if ![Method::GET, Method::HEAD].contains(&head.method) {
        return Err(s3_error!(MethodNotAllowed, "website endpoints are read-only"));
    }
    let rules = app.rules_of(bucket).await?;
    let site: Option<WebsiteConfiguration> = settings::read(&rules.objects, name::WEBSITE)?;
    let site = site.ok_or_else(|| s3_error!(NoSuchWebsiteConfiguration))?;
    // Decode the path into a key.
    let path = decode_path(head.uri.path());
    let path = path.trim_start_matches('/');
    let host = head.headers.get(header::HOST).and_then(|host| host.to_str().ok()).or(head.uri.host());
    let origin = (if from.is_secure { "https" } else { "http" }, host.unwrap_or_default());
    if let Some(to) = &site.redirect_all_requests_to {
        let protocol = to.protocol.as_ref().map_or(origin.0, |protocol| protocol.as_str());
        let to = format!("{protocol}://{}/{}", to.host_name, encode_path(path));
        return redirect(StatusCode::MOVED_PERMANENTLY, &to);
    }
    if let Some(found) = route(&site, path, None, origin) {
        return found;
    }
    let index = site.index_document.as_ref().map_or("index.html", |index| &index.suffix[..]);
    let fetch = async |key: &str| {
        let uri = format!("/{bucket}/{}", encode_path(key));
        let mut request =
            Request::builder().method(head.method.clone()).uri(uri).header(header::HOST, "127.0.0.1");
        let conditions = [header::RANGE, header::IF_RANGE, header::IF_NONE_MATCH, header::IF_MODIFIED_SINCE];
        // The bucket's policy may go by the last two.
        for name in conditions.into_iter().chain([header::REFERER, header::USER_AGENT]) {
            if let Some(value) = head.headers.get(&name) {
                request = request.header(name, value);
            }
        }
        let mut request = request.body(Body::empty()).map_err(|e| s3_error!(e, InvalidURI))?;
        // The request is anonymous, so only public objects are served.
        request.extensions_mut().insert(from);
        request.extensions_mut().insert(RequestContext::of(&head.extensions));
        if let Some(reader) = head.extensions.get::<HttpReader>() {
            request.extensions_mut().insert(reader.clone());
        }
        signed::answer(service, request).await
    };
    let key = if path.is_empty() || path.ends_with('/') { format!("{path}{index}") } else { path.to_owned() };
    let found = fetch(&key).await?;
    let status = found.status();
    if !status.is_client_error() || status == StatusCode::RANGE_NOT_SATISFIABLE {
        let target =
            found.headers().get("x-amz-website-redirect-location").and_then(|target| target.to_str().ok());
        return match target {
            Some(target) => redirect(StatusCode::MOVED_PERMANENTLY, target),
            None => Ok(found.map(|body| body.boxed_unsync())),
        };
    }
    if let Some(found) = route(&site, path, Some(status), origin) {
        return found;
    }
    if !path.is_empty()
        && !path.ends_with('/')
        && fetch(&format!("{path}/{index}")).await?.status().is_success()
    {
        return redirect(StatusCode::FOUND, &format!("/{}/", encode_path(path)));
    }
    if let Some(error) = &site.error_document {
        let mut page = fetch(&error.key).await?;
        if page.status().is_success() {
            *page.status_mut() = status;
            return Ok(page.map(|body| body.boxed_unsync()));
        }
    }
    let text = format!("<!doctype html><title>{status}</title><h1>{status}</h1>");
    let answer = Response::builder().status(status).header(header::CONTENT_TYPE, "text/html; charset=utf-8");
    let body = Full::new(Bytes::from(text)).map_err(|never| match never {}).boxed_unsync();
    answer.body(body).map_err(|e| s3_error!(e, InternalError))
}

/// The redirect from the first routing rule that matches the path and any error. The last two arguments are
/// the request's protocol and host.
fn route(
    site: &WebsiteConfiguration,
    path: &str,
    status: Option<StatusCode>,
    (protocol, host): (&str, &str),
) -> Option<S3Result<Response<HttpBody>>> {
    let prefix = |rule: &RoutingRule| {
        rule.condition.as_ref().and_then(|condition| condition.key_prefix_equals.clone())
    };
    let applies = |rule: &&RoutingRule| {
        let code = rule
            .condition
            .as_ref()
            .and_then(|condition| condition.http_error_code_returned_equals.as_deref());
        path.starts_with(&prefix(rule).unwrap_or_default()[..])
            && code == status.as_ref().map(StatusCode::as_str)
    };
    let rule = site.routing_rules.iter().flatten().find(applies)?;
    let to = &rule.redirect;
    let key = match (&to.replace_key_with, &to.replace_key_prefix_with) {
        (Some(key), _) => key.clone(),
        (None, Some(start)) => format!("{start}{}", &path[prefix(rule).unwrap_or_default().len()..]),
        (None, None) => path.to_owned(),
    };
    let code = to.http_redirect_code.as_ref().and_then(|code| code.parse().ok());
    // Unspecified parts default to those of the request.
    let start = match (&to.protocol, &to.host_name) {
        (None, None) => String::new(),
        (other, name) => {
            let protocol = other.as_ref().map_or(protocol, |protocol| protocol.as_str());
            format!("{protocol}://{}", name.as_deref().unwrap_or(host))
        }
    };
    let to = format!("{start}/{}", encode_path(&key));
    Some(redirect(code.unwrap_or(StatusCode::MOVED_PERMANENTLY), &to))
}

fn redirect(status: StatusCode, to: &str) -> S3Result<Response<HttpBody>> {
    let to = HeaderValue::from_bytes(to.as_bytes())
        .map_err(|e| s3_error!(e, InvalidArgument, "the redirect URL is invalid"))?;
    let body = Full::new(Bytes::new()).map_err(|never| match never {}).boxed_unsync();
    let answer = Response::builder().status(status).header(header::LOCATION, to).body(body);
    answer.map_err(|e| s3_error!(e, InternalError))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_applies_its_redirect() {
        let location_for = |protocol: Option<&'static str>, host: Option<&str>, prefix: &str| {
            let redirect = Redirect {
                host_name: host.map(str::to_owned),
                protocol: protocol.map(Protocol::from_static),
                replace_key_prefix_with: Some("new ü/".to_owned()),
                ..Redirect::default()
            };
            let condition = Condition { key_prefix_equals: Some(prefix.to_owned()), ..Condition::default() };
            let rule = RoutingRule { condition: Some(condition), redirect };
            let site = WebsiteConfiguration { routing_rules: Some(vec![rule]), ..Default::default() };
            let found = route(&site, "Über uns/a", None, ("http", "b.web.test:1"))?.unwrap();
            Some(found.headers()["location"].to_str().unwrap().to_owned())
        };
        let prefix = "Über uns/";
        for (protocol, host, want) in [
            (None, None, "/new%20%C3%BC/a"),
            (Some("https"), None, "https://b.web.test:1/new%20%C3%BC/a"),
            (None, Some("example.org"), "http://example.org/new%20%C3%BC/a"),
            (Some("https"), Some("example.org"), "https://example.org/new%20%C3%BC/a"),
        ] {
            assert_eq!(location_for(protocol, host, prefix).as_deref(), Some(want));
        }
        assert_eq!(location_for(None, None, "other/"), None);
    }
}
