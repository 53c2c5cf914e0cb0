//! A request's signer and signature details, for policy conditions.

use std::sync::Arc;

use http::{HeaderMap, Uri};
use proto::accounts::AccessKey;
use time::PrimitiveDateTime;
use time::macros::format_description;
use types::Millis;

use super::links::{self, LinkVersion};

const IN_HEADER: &str = "REST-HEADER";

/// The signer of a request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Signer {
    /// The access key; `None` if anonymous.
    pub key: Option<AccessKey>,
    /// `BUCKET/PREFIX` of all that it may reach.
    pub prefix: Option<Arc<str>>,
    /// The signature's version and location.
    scheme: Option<(&'static str, &'static str)>,
    /// The signing time, if given.
    at: Option<Millis>,
}

impl Signer {
    /// Describes a request with a verified signature.
    pub fn new(key: Option<AccessKey>, uri: &Uri, headers: &HeaderMap) -> Self {
        let date = match links::version(uri) {
            Some(_) => links::text(uri, "X-Amz-Date"),
            None => headers.get("x-amz-date").and_then(|value| value.to_str().ok()).map(str::to_owned),
        };
        let scheme = match links::version(uri) {
            Some(LinkVersion::Two) => ("REST-QUERY-STRING", "AWS"),
            Some(LinkVersion::Four) => ("REST-QUERY-STRING", "AWS4-HMAC-SHA256"),
            None => (IN_HEADER, "AWS4-HMAC-SHA256"),
        };
        Self { scheme: key.map(|_| scheme), at: date.and_then(|date| time(&date)), key, prefix: None }
    }

    /// Describes the signer of a POST form.
    pub fn from_form(key: AccessKey, is_v2: bool) -> Self {
        let version = if is_v2 { "AWS" } else { "AWS4-HMAC-SHA256" };
        Self { scheme: Some(("POST", version)), at: None, key: Some(key), prefix: None }
    }

    /// With its credential's limit.
    pub fn limited_to(self, prefix: Option<Arc<str>>) -> Self {
        Self { prefix, ..self }
    }

    /// Whether the signature is in a URL or a form, which the key's holder hands to others.
    pub fn is_presigned(&self) -> bool {
        self.scheme.is_some_and(|(place, _)| place != IN_HEADER)
    }

    /// The condition key values.
    pub fn facts(&self, now: Millis) -> impl Iterator<Item = (&'static str, String)> + use<> {
        let (auth_type, version) = self.scheme.unzip();
        let age = self.at.filter(|_| self.key.is_some()).map(|at| now.since(at).to_string());
        let facts = [
            ("s3:authtype", auth_type.map(str::to_owned)),
            ("s3:signatureversion", version.map(str::to_owned)),
            ("s3:signatureage", age),
        ];
        facts.into_iter().filter_map(|(name, value)| Some((name, value?)))
    }
}

/// Parses a time such as `20260131T235959Z`; `None` if it is malformed.
fn time(text: &str) -> Option<Millis> {
    let format = format_description!("[year][month][day]T[hour][minute][second]Z");
    let time = PrimitiveDateTime::parse(text, format).ok()?.assume_utc().unix_timestamp();
    Some(Millis(u64::try_from(time).ok()?.saturating_mul(1000)))
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;
    use types::DeviceId;

    use super::*;

    #[test]
    fn policies_can_test_how_a_request_is_signed() {
        let key = Some(AccessKey { device: DeviceId(1), salt: 2 });
        let signed = HeaderMap::from_iter([(
            http::HeaderName::from_static("x-amz-date"),
            HeaderValue::from_static("20260101T000001Z"),
        )]);
        let now = Millis(1_767_225_661_000);
        for (uri, key, want) in [
            (
                "/b/k",
                key,
                "s3:authtype=REST-HEADER s3:signatureversion=AWS4-HMAC-SHA256 s3:signatureage=60000",
            ),
            (
                "/b/k?X-Amz-Signature=1&X-Amz-Date=20260101T000101Z",
                key,
                "s3:authtype=REST-QUERY-STRING s3:signatureversion=AWS4-HMAC-SHA256 s3:signatureage=0",
            ),
            ("/b/k?Signature=1&Expires=2", key, "s3:authtype=REST-QUERY-STRING s3:signatureversion=AWS"),
            ("/b/k", None, ""),
        ] {
            let facts = Signer::new(key, &uri.parse().unwrap(), &signed).facts(now);
            let facts: Vec<String> = facts.map(|(name, value)| format!("{name}={value}")).collect();
            assert_eq!(facts.join(" "), want, "{uri}");
        }
    }
}
