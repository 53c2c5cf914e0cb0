//! Validates ID tokens: signature, issuer, audience and expiry. Other fields vary between providers and are
//! not parsed here.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use chrono::DateTime;
use openidconnect::JsonWebKey;
use openidconnect::core::{CoreJsonWebKey, CoreJwsSigningAlgorithm};
use serde_json::Value;
use types::Millis;

/// Asymmetric algorithms only; never a MAC with the shared client secret.
const ALGORITHMS: [CoreJwsSigningAlgorithm; 9] = [
    CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha256,
    CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha384,
    CoreJwsSigningAlgorithm::RsaSsaPkcs1V15Sha512,
    CoreJwsSigningAlgorithm::RsaSsaPssSha256,
    CoreJwsSigningAlgorithm::RsaSsaPssSha384,
    CoreJwsSigningAlgorithm::RsaSsaPssSha512,
    CoreJwsSigningAlgorithm::EcdsaP256Sha256,
    CoreJwsSigningAlgorithm::EcdsaP384Sha384,
    CoreJwsSigningAlgorithm::EdDsa,
];

/// Why a token is rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TokenError {
    /// None of the known keys has signed it.
    Signature,
    /// Wrong issuer.
    Issuer(String),
    /// Issued for another client.
    Audience,
    /// The token has expired.
    Expired,
    /// Issued for another request.
    Nonce,
    /// Malformed, or uses an unsupported critical extension.
    Form,
}

/// The claims of a token that one of these keys has signed.
pub fn open(token: &str, keys: &[CoreJsonWebKey]) -> Result<Value, TokenError> {
    let parts: Vec<&str> = token.split('.').collect();
    let [head, payload, signature] = parts[..] else { return Err(TokenError::Form) };
    let decode = |part: &str| URL_SAFE_NO_PAD.decode(part).map_err(|_| TokenError::Form);
    let read = |part: &str| serde_json::from_slice::<Value>(&decode(part)?).map_err(|_| TokenError::Form);
    let (head, claims, signature) = (read(head)?, read(payload)?, decode(signature)?);
    if head.get("crit").is_some() || !claims.is_object() {
        return Err(TokenError::Form);
    }
    let algorithm = serde_json::from_value(head["alg"].clone()).ok();
    let algorithm =
        algorithm.filter(|algorithm| ALGORITHMS.contains(algorithm)).ok_or(TokenError::Signature)?;
    let signed = &token[..token.rfind('.').unwrap_or(0)];
    // The header's key id only selects candidate keys; it is not trusted.
    let is_candidate = |key: &&CoreJsonWebKey| match (head["kid"].as_str(), key.key_id()) {
        (Some(wanted), Some(name)) => name.as_str() == wanted,
        _ => true,
    };
    let mut keys = keys.iter().filter(is_candidate);
    let is_signed = keys.any(|key| key.verify_signature(&algorithm, signed.as_bytes(), &signature).is_ok());
    is_signed.then_some(claims).ok_or(TokenError::Signature)
}

/// Checks that signed claims come from `issuer`, match `client` and `nonce`, and have not expired (OpenID
/// Connect Core, 3.1.3.7). A refreshed token has no nonce to match (12.2).
pub fn check(
    claims: &Value,
    (issuer, client): (&str, &str),
    nonce: Option<&str>,
    now: Millis,
) -> Result<(), TokenError> {
    let text = |name: &str| claims[name].as_str();
    if text("iss") != Some(issuer) {
        return Err(TokenError::Issuer(text("iss").unwrap_or_default().to_owned()));
    }
    let audience = claims["aud"].as_array().map_or(std::slice::from_ref(&claims["aud"]), Vec::as_slice);
    // Some providers add audiences, such as a project. The authorized party then identifies the client.
    let is_ours = audience.iter().any(|one| one.as_str() == Some(client));
    let has_others = audience.iter().any(|one| one.as_str() != Some(client));
    if !is_ours || (has_others && text("azp") != Some(client)) {
        return Err(TokenError::Audience);
    }
    if seconds(&claims["exp"]).is_none_or(|end| now.0 as f64 / 1000.0 >= end) {
        return Err(TokenError::Expired);
    }
    if nonce.is_some() && text("nonce") != nonce {
        return Err(TokenError::Nonce);
    }
    Ok(())
}

/// A time in seconds: a number, a number as text, or a date.
fn seconds(value: &Value) -> Option<f64> {
    let text = || {
        let text = value.as_str()?;
        let date = || DateTime::parse_from_rfc3339(text).ok().map(|date| date.timestamp() as f64);
        text.parse().ok().or_else(date)
    };
    value.as_f64().or_else(text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_token_must_be_current_and_addressed_to_us() {
        let check = |change: Value| {
            let mut claims = json!({ "iss": "i", "aud": "us", "exp": 2, "nonce": "n" });
            change.as_object().unwrap().iter().for_each(|(name, value)| claims[name] = value.clone());
            check(&claims, ("i", "us"), Some("n"), Millis(1_500))
        };
        for good in [
            json!({}),
            json!({ "aud": ["us"] }),
            json!({ "aud": ["us", "383168317235462148"], "azp": "us" }),
            json!({ "exp": "2", "amr": "simulator", "acr": 1, "address": "Street 1" }),
            json!({ "exp": 1.6 }),
            json!({ "exp": "2030-01-01T00:00:00Z" }),
        ] {
            assert_eq!(check(good.clone()), Ok(()), "{good}");
        }
        for (bad, want) in [
            (json!({ "iss": "j" }), TokenError::Issuer("j".to_owned())),
            (json!({ "aud": "them" }), TokenError::Audience),
            (json!({ "aud": ["us", "them"] }), TokenError::Audience),
            (json!({ "aud": ["us", "them"], "azp": "them" }), TokenError::Audience),
            (json!({ "aud": ["them"], "azp": "us" }), TokenError::Audience),
            (json!({ "aud": null }), TokenError::Audience),
            (json!({ "exp": 1.5 }), TokenError::Expired),
            (json!({ "exp": null }), TokenError::Expired),
            (json!({ "nonce": "m" }), TokenError::Nonce),
            (json!({ "nonce": null }), TokenError::Nonce),
        ] {
            assert_eq!(check(bad.clone()), Err(want), "{bad}");
        }
    }

    #[test]
    fn an_unsigned_token_is_rejected() {
        let encode = |value: Value| URL_SAFE_NO_PAD.encode(value.to_string());
        let token = |head: Value| format!("{}.{}.", encode(head), encode(json!({ "sub": "7" })));
        for (token, want) in [
            (token(json!({ "alg": "none" })), TokenError::Signature),
            (token(json!({ "alg": "HS256" })), TokenError::Signature),
            (token(json!({ "alg": "RS256" })), TokenError::Signature),
            (token(json!({ "alg": "RS256", "crit": ["x"] })), TokenError::Form),
            ("a.b".to_owned(), TokenError::Form),
            ("a.b.c.d.e".to_owned(), TokenError::Form),
        ] {
            assert_eq!(open(&token, &[]), Err(want), "{token}");
        }
    }
}
