//! Parses the discovery document. Reads only the needed fields, so quirks in the rest do no harm.

use openidconnect::core::CoreJsonWebKey;
use openidconnect::url::Url;
use serde_json::Value;

/// The scope that asks for a refresh token which outlasts the user's session (OpenID Connect Core, 11).
pub const OFFLINE_SCOPE: &str = "offline_access";

/// A provider's endpoints and keys.
#[derive(Clone, Debug)]
pub struct Discovery {
    /// The authorization URL.
    pub authorization: Url,
    /// The token endpoint.
    pub token: String,
    /// The UserInfo endpoint, if any.
    pub user_info: Option<String>,
    /// The key set URL.
    pub keys_url: String,
    /// The provider expects the client secret in the request body rather than a header.
    pub is_secret_in_body: bool,
    /// The provider lists the scope `offline_access`.
    pub has_offline_scope: bool,
    /// The signing keys.
    pub keys: Vec<CoreJsonWebKey>,
}

impl Discovery {
    /// Reads the document, without the keys. An error says what is wrong with it.
    pub fn read(document: &Value, issuer: &str) -> Result<Self, String> {
        let text = |name: &str| document[name].as_str().filter(|text| !text.is_empty()).map(str::to_owned);
        let needed = |name: &str| text(name).ok_or_else(|| format!("it has no `{name}`"));
        let found = needed("issuer")?;
        if found != issuer {
            return Err(format!("it reports its issuer as {found:?}: set `issuer` to exactly that"));
        }
        let authorization = needed("authorization_endpoint")?;
        let authorization =
            Url::parse(&authorization).map_err(|e| format!("{authorization:?} is not a valid URL: {e}"))?;
        let methods = document["token_endpoint_auth_methods_supported"].as_array();
        let is_secret_in_body =
            methods.is_some_and(|methods| !methods.iter().any(|method| method == "client_secret_basic"));
        let scopes = document["scopes_supported"].as_array();
        Ok(Self {
            has_offline_scope: scopes.is_some_and(|scopes| scopes.iter().any(|scope| scope == OFFLINE_SCOPE)),
            authorization,
            token: needed("token_endpoint")?,
            user_info: text("userinfo_endpoint"),
            keys_url: needed("jwks_uri")?,
            is_secret_in_body,
            keys: Vec::new(),
        })
    }

    /// Adds a key set, skipping unusable keys.
    pub fn with_keys(self, document: &Value) -> Self {
        let keys = document["keys"].as_array().into_iter().flatten();
        let keys = keys.filter_map(|key| serde_json::from_value(key.clone()).ok()).collect();
        Self { keys, ..self }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_required_fields_are_read() {
        let mut document = json!({
            "issuer": "https://a", "authorization_endpoint": "https://a/x?y=z", "token_endpoint": "https://a/t",
            "jwks_uri": "https://a/k", "claims_parameter_supported": "perhaps", "scopes_supported": 7,
            "token_endpoint_auth_methods_supported": ["client_secret_post", 1],
        });
        let found = Discovery::read(&document, "https://a").unwrap();
        assert_eq!((found.is_secret_in_body, found.user_info.clone()), (true, None));
        let keys =
            json!({ "keys": [{ "kty": "?" }, 7, { "kty": "RSA", "n": "AQAB", "e": "AQAB", "use": "sig" }] });
        assert_eq!(found.with_keys(&keys).keys.len(), 1);
        assert!(Discovery::read(&document, "https://a/").unwrap_err().contains("reports its issuer"));
        document["jwks_uri"] = json!("");
        assert!(Discovery::read(&document, "https://a").unwrap_err().contains("`jwks_uri`"));
    }
}
