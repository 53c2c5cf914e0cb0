//! Identity provider configuration.

use std::fmt;
use std::time::Duration;

use types::TenantId;

/// A node's OpenID Connect settings.
#[derive(Clone, PartialEq, Eq)]
pub struct ProviderConfig {
    /// The issuer URL, exactly as the provider reports it.
    pub issuer: String,
    /// Our client id at the provider.
    pub client_id: String,
    /// The client secret; `None` for a public client.
    pub client_secret: Option<String>,
    /// The claim that holds the login name.
    pub login_claim: String,
    /// The claim that holds the groups; empty if the provider does not manage them.
    pub groups_claim: String,
    /// Scopes requested in addition to `openid`.
    pub scopes: Vec<String>,
    /// Whether to request refresh tokens from a provider that offers them.
    pub is_offline: bool,
    /// How often the provider is asked about each user.
    pub period: Duration,
    /// Whether to create accounts on first sign-in.
    pub create: bool,
    /// The tenant of those accounts.
    pub tenant: TenantId,
    /// The web application's public URL, which is also a redirect target.
    pub web_address: Option<String>,
}

/// Standard claims that users can usually set themselves, so they may be duplicated or reassigned (OpenID
/// Connect Core 5.1 and 5.7).
const CHOSEN_CLAIMS: [&str; 9] = [
    "name",
    "given_name",
    "family_name",
    "middle_name",
    "nickname",
    "preferred_username",
    "profile",
    "website",
    "phone_number",
];

impl ProviderConfig {
    /// Whether the login claim uniquely identifies a user. True for a verified email address, and for a
    /// custom claim, which an administrator must have set up.
    pub fn has_proven_names(&self) -> bool {
        !CHOSEN_CLAIMS.contains(&&self.login_claim[..])
    }
}

impl fmt::Debug for ProviderConfig {
    /// Omits the secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ProviderConfig({} as {})", self.issuer, self.client_id)
    }
}

#[cfg(test)]
mod tests {
    use crate::provider::testing::config;

    use super::*;

    #[test]
    fn a_user_chosen_name_proves_nothing() {
        for (claim, want) in [
            ("preferred_username", false),
            ("nickname", false),
            ("name", false),
            ("email", true),
            ("sub", true),
            ("upn", true),
        ] {
            let config = ProviderConfig { login_claim: claim.to_owned(), ..config() };
            assert_eq!(config.has_proven_names(), want, "{claim}");
        }
    }
}
