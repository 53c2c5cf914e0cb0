//! Bucket CORS rules, which browsers check with a preflight request.

use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, header};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};

use super::app_state::AppState;
use super::error::custom_error;
use super::settings::{self, name};

pub async fn get(
    app: &AppState,
    request: S3Request<GetBucketCorsInput>,
) -> S3Result<S3Response<GetBucketCorsOutput>> {
    let found = settings::fetch(app, &request, &request.input.bucket, name::CORS).await?;
    let found: CORSConfiguration = found.ok_or_else(|| s3_error!(NoSuchCORSConfiguration))?;
    Ok(S3Response::new(GetBucketCorsOutput { cors_rules: Some(found.cors_rules) }))
}

pub async fn set(
    app: &AppState,
    request: S3Request<PutBucketCorsInput>,
) -> S3Result<S3Response<PutBucketCorsOutput>> {
    let PutBucketCorsInput { bucket, cors_configuration: wanted, .. } = &request.input;
    check(&wanted.cors_rules)?;
    settings::set(app, &request, bucket, name::CORS, Some(settings::write(wanted)?)).await?;
    Ok(S3Response::new(PutBucketCorsOutput {}))
}

/// Refuses rules that no browser could use.
pub fn check(rules: &[CORSRule]) -> S3Result<()> {
    let methods = rules.iter().flat_map(|rule| &rule.allowed_methods);
    if let Some(method) =
        methods.into_iter().find(|method| !["GET", "PUT", "HEAD", "POST", "DELETE"].contains(&&method[..]))
    {
        return Err(s3_error!(InvalidRequest, "Found unsupported HTTP method in CORS config: {method}"));
    }
    let mut stars = rules
        .iter()
        .flat_map(|rule| rule.allowed_origins.iter().chain(rule.allowed_headers.iter().flatten()));
    if rules.is_empty() || rules.len() > 100 || stars.any(|text| text.matches('*').count() > 1) {
        return Err(s3_error!(
            InvalidRequest,
            "CORS requires 1 to 100 rules, with at most one wildcard per origin or header"
        ));
    }
    Ok(())
}

/// Matches a pattern with one wildcard.
fn fits(pattern: &str, text: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == text,
        Some((start, end)) => {
            text.len() >= start.len() + end.len() && text.starts_with(start) && text.ends_with(end)
        }
    }
}

/// CORS headers for `origin` using this method and these headers; `None` if not allowed.
fn answer(rules: &[CORSRule], origin: &str, method: &str, headers: &[String]) -> Option<HeaderMap> {
    let allows = |rule: &&CORSRule| {
        let mut allowed = headers.iter().map(|header| {
            let patterns = rule.allowed_headers.iter().flatten();
            patterns.into_iter().any(|pattern| fits(&pattern.to_lowercase(), header))
        });
        rule.allowed_origins.iter().any(|pattern| fits(pattern, origin))
            && rule.allowed_methods.iter().any(|allowed| allowed == method)
            && allowed.all(|is_allowed| is_allowed)
    };
    let rule = rules.iter().find(allows)?;
    let is_for_all = rule.allowed_origins.iter().any(|pattern| pattern == "*");
    let texts = [
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, if is_for_all { "*".to_owned() } else { origin.to_owned() }),
        (header::ACCESS_CONTROL_ALLOW_METHODS, rule.allowed_methods.join(", ")),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, headers.join(", ")),
        (
            header::ACCESS_CONTROL_EXPOSE_HEADERS,
            rule.expose_headers.iter().flatten().cloned().collect::<Vec<_>>().join(", "),
        ),
        (header::ACCESS_CONTROL_MAX_AGE, rule.max_age_seconds.map(|age| age.to_string()).unwrap_or_default()),
        // Allow credentials only for explicit origins, never for the wildcard.
        (
            header::ACCESS_CONTROL_ALLOW_CREDENTIALS,
            if is_for_all { String::new() } else { "true".to_owned() },
        ),
        (header::VARY, if is_for_all { String::new() } else { "Origin".to_owned() }),
    ];
    let texts = texts.into_iter().filter(|(_, text)| !text.is_empty());
    Some(
        texts
            .filter_map(|(name, text)| Some((name, HeaderValue::from_bytes(text.as_bytes()).ok()?)))
            .collect(),
    )
}

fn text<'h>(head: &'h Parts, name: &HeaderName) -> Option<&'h str> {
    head.headers.get(name).and_then(|value| value.to_str().ok())
}

async fn rules(app: &AppState, bucket: &str) -> S3Result<Vec<CORSRule>> {
    let rules = app.rules_of(bucket).await?;
    let found: Option<CORSConfiguration> = settings::read(&rules.objects, name::CORS)?;
    Ok(found.map(|found| found.cors_rules).unwrap_or_default())
}

/// Handles a preflight request.
pub async fn preflight(app: &AppState, head: &Parts, bucket: Option<&str>) -> S3Result<HeaderMap> {
    let origin = text(head, &header::ORIGIN).ok_or_else(|| {
        s3_error!(InvalidRequest, "Insufficient information. Origin request header needed.")
    })?;
    let method = text(head, &header::ACCESS_CONTROL_REQUEST_METHOD)
        .ok_or_else(|| s3_error!(InvalidRequest, "Invalid Access-Control-Request-Method: null"))?;
    let headers = text(head, &header::ACCESS_CONTROL_REQUEST_HEADERS).unwrap_or_default();
    let headers: Vec<String> =
        headers.split(',').map(|name| name.trim().to_lowercase()).filter(|name| !name.is_empty()).collect();
    let rules = match bucket {
        Some(bucket) => rules(app, bucket).await?,
        None => Vec::new(),
    };
    let message = "CORSResponse: This CORS request is not allowed.";
    let forbidden = || custom_error("AccessForbidden", http::StatusCode::FORBIDDEN, message);
    answer(&rules, origin, method, &headers).ok_or_else(forbidden)
}

/// A request's origin and effective method.
pub fn origin(head: &Parts) -> Option<(String, String)> {
    let method = text(head, &header::ACCESS_CONTROL_REQUEST_METHOD).unwrap_or(head.method.as_str());
    Some((text(head, &header::ORIGIN)?.to_owned(), method.to_owned()))
}

/// CORS headers for an actual request; empty if it is not allowed.
pub async fn headers(app: &AppState, (origin, method): &(String, String), bucket: &str) -> HeaderMap {
    let rules = rules(app, bucket).await.unwrap_or_default();
    answer(&rules, origin, method, &[]).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origins_are_limited_by_the_cors_rules() {
        let rule = |origins: &[&str], methods: &[&str], headers: &[&str]| CORSRule {
            allowed_origins: origins.iter().map(|text| (*text).to_owned()).collect(),
            allowed_methods: methods.iter().map(|text| (*text).to_owned()).collect(),
            allowed_headers: Some(headers.iter().map(|text| (*text).to_owned()).collect()),
            expose_headers: None,
            id: None,
            max_age_seconds: Some(60),
        };
        let rules =
            [rule(&["https://*.example.org"], &["GET", "PUT"], &["x-amz-*"]), rule(&["*"], &["HEAD"], &[])];
        let allowed = |origin: &str, method: &str, headers: &[&str]| {
            let headers: Vec<String> = headers.iter().map(|text| (*text).to_owned()).collect();
            answer(&rules, origin, method, &headers)
                .map(|headers| headers["access-control-allow-origin"].clone())
        };
        let own = "https://a.example.org";
        let cookies = |origin: &str, method: &str| {
            answer(&rules, origin, method, &[]).unwrap().contains_key("access-control-allow-credentials")
        };
        assert!(cookies(own, "GET") && !cookies(own, "HEAD"));
        assert_eq!(allowed(own, "PUT", &["x-amz-date"]).unwrap(), own);
        assert_eq!(allowed("https://evil.org", "HEAD", &[]).unwrap(), "*");
        for (origin, method, headers) in [
            ("https://evil.org", "GET", &[][..]),
            (own, "DELETE", &[]),
            (own, "PUT", &["authorization"]),
            ("https://.example.or", "GET", &[]),
        ] {
            assert_eq!(allowed(origin, method, headers), None, "{origin} {method}");
        }
        assert!(!fits("ab*ba", "aba"));
    }
}
