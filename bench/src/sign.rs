//! AWS Signature Version 4. Pure.

use ring::{digest, hmac};
use types::Millis;

/// The signed parts of a request, apart from its host.
pub struct Signed<'a> {
    pub method: &'a str,
    /// The path exactly as it is sent.
    pub path: &'a str,
    /// Names and values, sorted and encoded.
    pub query: &'a str,
    pub host: &'a str,
    /// The body's hash, or `UNSIGNED-PAYLOAD`.
    pub hash: &'a str,
    /// The `x-amz-checksum-sha256` header, if any.
    pub checksum: Option<&'a str>,
}

/// The signing credentials and scope.
pub struct Signer<'a> {
    pub key: &'a str,
    pub secret: &'a str,
    pub region: &'a str,
}

/// The SHA-256 hash in hexadecimal.
pub fn sha256(bytes: &[u8]) -> String {
    types::hex(digest::digest(&digest::SHA256, bytes))
}

/// Formats a time for a signature: `20260102T030405Z`.
pub fn date(now: Millis) -> String {
    let now = time::OffsetDateTime::from_unix_timestamp((now.0 / 1000) as i64);
    let now = now.unwrap_or(time::OffsetDateTime::UNIX_EPOCH);
    let (hour, minute, second) = now.to_hms();
    format!("{}{:02}{:02}T{hour:02}{minute:02}{second:02}Z", now.year(), now.month() as u8, now.day())
}

impl Signer<'_> {
    /// The `authorization` header for a request with `host`, `x-amz-content-sha256` and `x-amz-date` headers.
    pub fn authorization(&self, date: &str, request: &Signed<'_>) -> String {
        let Signed { method, path, query, host, hash, checksum } = request;
        let headers = [
            ("host", Some(*host)),
            ("x-amz-checksum-sha256", *checksum),
            ("x-amz-content-sha256", Some(*hash)),
            ("x-amz-date", Some(date)),
        ];
        let present = headers.iter().filter_map(|(name, value)| Some((*name, (*value)?)));
        let names: Vec<&str> = present.clone().map(|(name, _)| name).collect();
        let (names, headers) =
            (names.join(";"), present.map(|(name, value)| format!("{name}:{value}\n")).collect::<String>());
        let request = format!("{method}\n{path}\n{query}\n{headers}\n{names}\n{hash}");
        let scope = format!("{}/{}/s3/aws4_request", &date[..8], self.region);
        let text = format!("AWS4-HMAC-SHA256\n{date}\n{scope}\n{}", sha256(request.as_bytes()));
        let mut key = format!("AWS4{}", self.secret).into_bytes();
        for part in scope.split('/').chain([&text[..]]) {
            key = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec();
        }
        let (id, signature) = (self.key, types::hex(key));
        format!("AWS4-HMAC-SHA256 Credential={id}/{scope}, SignedHeaders={names}, Signature={signature}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_is_signed() {
        let signer =
            Signer { key: "AKIDEXAMPLE", secret: "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY", region: "eu" };
        let date = date(Millis(1_440_938_160_000));
        assert_eq!(date, "20150830T123600Z");
        let request =
            Signed { method: "GET", path: "/", query: "", host: "h", hash: &sha256(b""), checksum: None };
        let header = signer.authorization(&date, &request);
        assert!(header.starts_with("AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/eu/s3/aws4_request, "));
        let other = Signed { path: "/a", ..request };
        assert_ne!(header, signer.authorization(&date, &other));
    }
}
