//! Access log lines, in S3's 26-field format.

use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, Response, Uri, Version, header};
use net::{HttpBody, HttpPeer};
use types::{Login, Millis};

use crate::s3::convert;
use crate::s3::subject::Subject;

/// The logged fields of a request.
pub struct LoggedRequest {
    pub at: Millis,
    from: HttpPeer,
    method: Method,
    uri: Uri,
    version: Version,
    host: Option<HeaderValue>,
    referer: Option<HeaderValue>,
    agent: Option<HeaderValue>,
    /// Request body size.
    size: Option<HeaderValue>,
    is_copy: bool,
    /// The signature's version and location.
    signature_kind: (&'static str, &'static str),
}

/// The logged fields of an error response.
#[derive(Clone, Debug)]
pub struct LoggedError {
    pub code: String,
    pub size: usize,
}

/// Subresources and their names in the log.
const RESOURCES: [(&str, &str); 22] = [
    ("acl", "ACL"),
    ("cors", "CORS"),
    ("delete", "MULTI_OBJECT_DELETE"),
    ("encryption", "ENCRYPTION"),
    ("legal-hold", "OBJECT_LOCK_LEGALHOLD"),
    ("lifecycle", "LIFECYCLE"),
    ("location", "LOCATION"),
    ("logging", "LOGGING_STATUS"),
    ("notification", "NOTIFICATION"),
    ("object-lock", "OBJECT_LOCK_CONFIGURATION"),
    ("ownershipControls", "OWNERSHIP_CONTROLS"),
    ("partNumber", "PART"),
    ("policy", "BUCKETPOLICY"),
    ("policyStatus", "BUCKETPOLICYSTATUS"),
    ("publicAccessBlock", "PUBLIC_ACCESS_BLOCK"),
    ("retention", "OBJECT_LOCK_RETENTION"),
    ("tagging", "TAGGING"),
    ("uploadId", "UPLOAD"),
    ("uploads", "UPLOADS"),
    ("versioning", "VERSIONING"),
    ("versions", "BUCKETVERSIONS"),
    ("website", "WEBSITE"),
];

impl LoggedRequest {
    pub fn new(at: Millis, from: HttpPeer, head: &Parts) -> Self {
        let value = |name: &str| head.headers.get(name).cloned();
        Self {
            at,
            from,
            method: head.method.clone(),
            uri: head.uri.clone(),
            version: head.version,
            host: value("host"),
            referer: value("referer"),
            agent: value("user-agent"),
            size: value("x-amz-decoded-content-length").or(value("content-length")),
            is_copy: head.headers.contains_key("x-amz-copy-source"),
            signature_kind: signature_kind(head),
        }
    }

    fn operation(&self, subject: &Subject) -> String {
        let query = self.uri.query().unwrap_or_default();
        let names = form_urlencoded::parse(query.as_bytes());
        let found = names.filter_map(|(name, _)| RESOURCES.iter().find(|(known, _)| *known == name)).next();
        let resource = match (found, subject.key.is_empty()) {
            (Some((_, resource)), _) => resource,
            (None, true) => "BUCKET",
            (None, false) => "OBJECT",
        };
        let (frontend, method) = (if subject.is_site { "WEBSITE" } else { "REST" }, self.method.as_str());
        format!("{frontend}.{}.{resource}", if self.is_copy { "COPY" } else { method })
    }

    /// The request's line, plus one per additionally deleted object. `time_ms` is its latency.
    pub fn lines(
        &self,
        subject: &Subject,
        (owner, who): (Option<&Login>, Option<&Login>),
        removed: &[String],
        (id, time_ms): (&str, u128),
        response: &Response<HttpBody>,
    ) -> String {
        let (status, headers) = (response.status(), response.headers());
        let refused = response.extensions().get::<LoggedError>();
        let text = |value: Option<&HeaderValue>| quotable(value.and_then(|value| value.to_str().ok()));
        let size = match self.method {
            Method::PUT | Method::POST => text(self.size.as_ref()),
            _ => whole_size(headers),
        };
        let sent = refused.map_or_else(|| text(body_size(headers)), |r| r.size.to_string());
        let sent = if self.method == Method::HEAD { "-".to_owned() } else { sent };
        let code = refused.map_or("-", |refused| &refused.code[..]);
        let version = text(headers.get("x-amz-version-id"));
        let person = |login: Option<&Login>| login.map_or_else(|| "-".to_owned(), ToString::to_string);
        let (bucket, uri) = (subject.bucket.as_deref().unwrap_or("-"), quotable(Some(&self.uri.to_string())));
        let (owner, who, time) = (person(owner), person(who), time(self.at));
        let from = self.from.address.ip().to_canonical();
        let (referer, agent, host) =
            (text(self.referer.as_ref()), text(self.agent.as_ref()), text(self.host.as_ref()));
        let (signature, auth_type) = self.signature_kind;
        let line = |operation: &str, key: &str, status: u16, version: &str| {
            let key = if key.is_empty() { "-" } else { key };
            format!(
                "{owner} {bucket} [{time}] {from} {who} {id} {operation} {key} \"{} {uri} {:?}\" {status} {code} {sent} {size} \
                 {time_ms} {time_ms} \"{referer}\" \"{agent}\" {version} - {signature} - {auth_type} {host} - - -\n",
                self.method, self.version
            )
        };
        let mut lines = line(&self.operation(subject), &subject.key, status.as_u16(), &version);
        for key in removed {
            let key: String = form_urlencoded::byte_serialize(key.as_bytes()).collect();
            lines += &line("BATCH.DELETE.OBJECT", &key, 204, "-");
        }
        lines
    }
}

/// The signature's version and location.
fn signature_kind(head: &Parts) -> (&'static str, &'static str) {
    let header = head.headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    let query = head.uri.query().unwrap_or_default();
    match header {
        Some(text) if text.starts_with("AWS4-") => ("SigV4", "AuthHeader"),
        Some(text) if text.starts_with("AWS ") => ("SigV2", "AuthHeader"),
        _ if query.contains("X-Amz-Signature=") => ("SigV4", "QueryString"),
        _ if query.contains("Signature=") => ("SigV2", "QueryString"),
        _ => ("-", "-"),
    }
}

/// The length of the body that the client receives, even if an edge serves it.
fn body_size(headers: &HeaderMap) -> Option<&HeaderValue> {
    headers.get(edge::PLAN_HEADER).or(headers.get(header::CONTENT_LENGTH))
}

/// The object's full size, even for a range response.
fn whole_size(headers: &HeaderMap) -> String {
    let text = |name: header::HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    let whole = text(header::CONTENT_RANGE).and_then(|range| range.rsplit('/').next());
    quotable(whole.or_else(|| body_size(headers)?.to_str().ok()))
}

/// Sanitizes text so that it cannot end its quotes or the line.
fn quotable(text: Option<&str>) -> String {
    let text = text.filter(|text| !text.is_empty()).unwrap_or("-");
    text.replace('"', "%22").replace(char::is_control, "")
}

/// `06/Feb/2019:00:00:38 +0000`.
fn time(at: Millis) -> String {
    let at = convert::date(at);
    let month = at.month().to_string();
    let (hour, minute, second) = at.to_hms();
    format!("{:02}/{}/{}:{hour:02}:{minute:02}:{second:02} +0000", at.day(), &month[..3], at.year())
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use http::{Request, StatusCode};
    use http_body_util::{BodyExt, Empty};

    use super::*;

    fn line(method: &str, uri: &str, headers: &[(&str, &str)], status: u16, key: &str) -> String {
        let mut request = Request::builder().method(method).uri(uri);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let head = request.body(()).unwrap().into_parts().0;
        let from =
            HttpPeer { address: "10.0.0.9:1234".parse().unwrap(), is_secure: false, is_relayed: false };
        let body = Empty::new().map_err(|never| match never {}).boxed_unsync();
        let mut answer = Response::builder().header("content-length", "12").body(body).unwrap();
        *answer.status_mut() = StatusCode::from_u16(status).unwrap();
        if status >= 400 {
            answer.extensions_mut().insert(LoggedError { code: "NoSuchKey".to_owned(), size: 99 });
        }
        let subject = Subject { bucket: Some("b".to_owned()), key: key.to_owned(), is_site: false };
        let (ann, bob) = (Login::parse("ann").unwrap(), Login::parse("bob").unwrap());
        let removed = if uri.contains("delete") { vec!["a b".to_owned()] } else { vec![] };
        let logged = LoggedRequest::new(Millis(1_549_411_238_000), from, &head);
        logged.lines(&subject, (Some(&ann), Some(&bob)), &removed, ("ID", 7), &answer)
    }

    #[test]
    fn a_line_has_26_fields() {
        let signed = ("authorization", "AWS4-HMAC-SHA256 Credential=a");
        let evil = ("user-agent", "x\" 200 - \"");
        let lines = [
            line("GET", "/b/a%20b", &[signed, ("host", "s3.test"), evil], 200, "a%20b"),
            line("PUT", "/b/k?partNumber=1&uploadId=2", &[("x-amz-copy-source", "/b/l")], 200, "k"),
            line("GET", "/b/k?X-Amz-Signature=1", &[], 404, "k"),
            line("POST", "/b?delete", &[("content-length", "5")], 200, ""),
        ];
        expect![[r#"
            ann b [06/Feb/2019:00:00:38 +0000] 10.0.0.9 bob ID REST.GET.OBJECT a%20b "GET /b/a%20b HTTP/1.1" 200 - 12 12 7 7 "-" "x%22 200 - %22" - - SigV4 - AuthHeader s3.test - - -
            ann b [06/Feb/2019:00:00:38 +0000] 10.0.0.9 bob ID REST.COPY.PART k "PUT /b/k?partNumber=1&uploadId=2 HTTP/1.1" 200 - 12 - 7 7 "-" "-" - - - - - - - - -
            ann b [06/Feb/2019:00:00:38 +0000] 10.0.0.9 bob ID REST.GET.OBJECT k "GET /b/k?X-Amz-Signature=1 HTTP/1.1" 404 NoSuchKey 99 12 7 7 "-" "-" - - SigV4 - QueryString - - - -
            ann b [06/Feb/2019:00:00:38 +0000] 10.0.0.9 bob ID REST.POST.MULTI_OBJECT_DELETE - "POST /b?delete HTTP/1.1" 200 - 12 5 7 7 "-" "-" - - - - - - - - -
            ann b [06/Feb/2019:00:00:38 +0000] 10.0.0.9 bob ID BATCH.DELETE.OBJECT a+b "POST /b?delete HTTP/1.1" 204 - 12 5 7 7 "-" "-" - - - - - - - - -
        "#]]
        .assert_eq(&lines.concat());
    }
}
