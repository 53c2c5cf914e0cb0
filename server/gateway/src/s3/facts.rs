//! Policy condition keys, and the additional actions that a request implies.

use http::HeaderMap;
use proto::expiry::TAGGING;

/// The supported condition keys, supplied by `gate.rs` and by log delivery. A condition on any other key
/// would be constant.
const CONDITION_KEYS: [&str; 19] = [
    "aws:currenttime",
    "aws:epochtime",
    "aws:principalarn",
    "aws:referer",
    "aws:securetransport",
    "aws:sourceaccount",
    "aws:sourcearn",
    "aws:sourceip",
    "aws:useragent",
    "aws:userid",
    "aws:username",
    "s3:authtype",
    "s3:delimiter",
    "s3:max-keys",
    "s3:prefix",
    "s3:requestobjecttagkeys",
    "s3:signatureage",
    "s3:signatureversion",
    "s3:versionid",
];

/// Whether this condition key is supported.
pub fn is_condition_key(name: &str) -> bool {
    let starts = ["s3:x-amz-", "s3:existingobjecttag/", "s3:requestobjecttag/"];
    CONDITION_KEYS.contains(&name) || starts.iter().any(|start| name.starts_with(start))
}

/// The additional actions implied by an upload's headers.
pub fn implied_actions(headers: &HeaderMap) -> Vec<&'static str> {
    let has = |start: &str| headers.keys().any(|name| name.as_str().starts_with(start));
    // These grant nothing to anyone but the bucket owner.
    let is_private = |acl: &http::HeaderValue| acl == "private" || acl == "bucket-owner-full-control";
    let grants_access = headers.get("x-amz-acl").is_some_and(|acl| !is_private(acl)) || has("x-amz-grant-");
    let is_retained = has("x-amz-object-lock-mode") || has("x-amz-object-lock-retain-until-date");
    let actions = [
        (grants_access, "s3:PutObjectAcl"),
        (has(TAGGING), "s3:PutObjectTagging"),
        (is_retained, "s3:PutObjectRetention"),
        (has("x-amz-object-lock-legal-hold"), "s3:PutObjectLegalHold"),
    ];
    actions.into_iter().filter(|(is_wanted, _)| *is_wanted).map(|(_, action)| action).collect()
}

#[cfg(test)]
mod tests {
    use http::{HeaderName, HeaderValue};

    use super::*;

    #[test]
    fn upload_headers_need_their_own_permissions() {
        for (name, value, want) in [
            ("x-amz-acl", "public-read", &["s3:PutObjectAcl"][..]),
            ("x-amz-acl", "private", &[]),
            ("x-amz-grant-read", "id=bob", &["s3:PutObjectAcl"]),
            ("x-amz-tagging", "a=b", &["s3:PutObjectTagging"]),
            ("x-amz-object-lock-mode", "COMPLIANCE", &["s3:PutObjectRetention"]),
            ("x-amz-object-lock-legal-hold", "ON", &["s3:PutObjectLegalHold"]),
            ("x-amz-meta-a", "b", &[]),
        ] {
            let headers = [(HeaderName::from_static(name), HeaderValue::from_static(value))];
            assert_eq!(implied_actions(&headers.into_iter().collect()), want, "{name}: {value}");
        }
    }

    #[test]
    fn conditions_use_only_known_facts() {
        for (name, want) in [
            ("aws:sourceip", true),
            ("s3:x-amz-acl", true),
            ("s3:existingobjecttag/team", true),
            ("s3:object-lock-remaining-retention-days", false),
            ("s3:tlsversion", false),
            ("aws:principalorgid", false),
        ] {
            assert_eq!(is_condition_key(name), want, "{name}");
        }
    }
}
