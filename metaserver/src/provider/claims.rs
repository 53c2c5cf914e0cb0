//! Maps provider claims to a user. Pure.

use proto::provider::{RefreshToken, Subject};
use serde_json::Value;
use types::limits::LABEL_SIZE_MAX;
use types::{Error, GroupName, Login, Result};

use super::config::ProviderConfig;
use crate::limits::{PROVIDER_GROUP_COUNT_MAX, PROVIDER_TEXT_SIZE_MAX};

/// A user as described by the provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// The stable identity, independent of names.
    pub subject: Subject,
    /// The login name, or why the claim is not a valid one.
    pub login: Result<Login>,
    /// The claim that names them, as it was sent; empty if it does not count.
    pub user_name: String,
    /// Full name; may be empty.
    pub name: String,
    /// Email address; may be empty.
    pub email: String,
    /// The valid group names; `None` if the provider does not manage groups.
    pub groups: Option<Vec<GroupName>>,
    /// With which to ask about them again.
    pub refresh_token: Option<RefreshToken>,
}

/// The default for `login_claim`.
const DEFAULT_LOGIN_CLAIM: &str = "preferred_username";
/// The email claim, which counts only if verified.
const EMAIL: &str = "email";
const EMAIL_VERIFIED: &str = "email_verified";

/// Whether the ID token lacks needed claims. Many providers return the rest only from UserInfo.
pub(super) fn are_incomplete(claims: &Value, config: &ProviderConfig) -> bool {
    let wanted = [&config.login_claim[..], &config.groups_claim, "name", EMAIL];
    wanted.into_iter().any(|name| !name.is_empty() && claims[name].is_null())
}

/// Merges UserInfo claims if the subject matches. Claims in the signed token take precedence.
pub(super) fn add(claims: &mut Value, more: Value) {
    if claims["sub"] != more["sub"] {
        return;
    }
    let is_same_address = claims[EMAIL].is_null() || claims[EMAIL] == more[EMAIL];
    let (Value::Object(claims), Value::Object(more)) = (claims, more) else { return };
    for (name, value) in more {
        if name != EMAIL_VERIFIED || is_same_address {
            claims.entry(name).or_insert(value);
        }
    }
}

/// Builds the user from the claims.
pub(super) fn person(claims: &Value, config: &ProviderConfig) -> Result<Person> {
    let text = |name: &str| claims[name].as_str().unwrap_or_default();
    let id = text("sub");
    if id.is_empty() || id.len() > PROVIDER_TEXT_SIZE_MAX {
        return Err(Error::denied("the provider did not identify the user"));
    }
    let claim = &config.login_claim;
    let is_verified = claims[EMAIL_VERIFIED] == true || text(EMAIL_VERIFIED) == "true";
    let login = match text(claim) {
        "" => Err(Error::conflict(format!(
            "the provider sent no `{claim}` claim for the login name: enable it, or choose another claim with \
             `login_claim`"
        ))),
        // Anyone can claim an unverified address.
        _ if claim == EMAIL && !is_verified => Err(Error::conflict(format!(
            "the provider has not verified this email address (`{EMAIL_VERIFIED}`): enable that claim, or choose \
             another with `login_claim`"
        ))),
        name => Login::parse(name).map_err(|e| e.context(source(claim))),
    };
    let is_usable = (claim != EMAIL || is_verified) && label(text(claim)) == text(claim);
    let user_name = if is_usable { text(claim).to_owned() } else { String::new() };
    let groups = groups(claims, &config.groups_claim);
    let subject = Subject { issuer: config.issuer.clone(), id: id.to_owned() };
    let (name, email) = (label(text("name")), label(text(EMAIL)));
    Ok(Person { subject, login, user_name, name, email, groups, refresh_token: None })
}

/// Describes the source of a name, for error messages.
fn source(claim: &str) -> String {
    match claim {
        DEFAULT_LOGIN_CLAIM => format!("the provider's `{claim}`"),
        _ => {
            format!("the provider's `{claim}`, which `login_claim` names in place of `{DEFAULT_LOGIN_CLAIM}`")
        }
    }
}

/// The listed groups, or `None` if unknown: for a user in too many groups, Entra ID lists none and only
/// signals the overage. Invalid group names are ignored. Accepts paths (`/design`) and objects keyed by name.
fn groups(claims: &Value, claim: &str) -> Option<Vec<GroupName>> {
    let has_overage = claims["hasgroups"] == true || !claims["_claim_names"][claim].is_null();
    let names: Vec<&str> = match &claims[claim] {
        _ if claim.is_empty() => return None,
        Value::Null if has_overage => return None,
        Value::Array(names) if !(names.is_empty() && has_overage) => {
            names.iter().filter_map(Value::as_str).collect()
        }
        Value::Array(_) => return None,
        Value::Object(names) => names.keys().map(|name| &name[..]).collect(),
        name => name.as_str().into_iter().collect(),
    };
    let names = names.into_iter().take(PROVIDER_GROUP_COUNT_MAX);
    let mut groups: Vec<GroupName> =
        names.filter_map(|name| GroupName::parse(name.strip_prefix('/').unwrap_or(name)).ok()).collect();
    groups.sort();
    groups.dedup();
    Some(groups)
}

/// Truncates a display name to the label limit.
fn label(text: &str) -> String {
    let mut label = String::new();
    for c in text.chars().filter(|c| !c.is_control()) {
        if label.len() + c.len_utf8() > LABEL_SIZE_MAX {
            break;
        }
        label.push(c);
    }
    label
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use types::ErrorKind;

    use super::*;
    use crate::provider::testing::config_with_user_chosen_names as config;

    fn of(claims: Value) -> Person {
        person(&claims, &config()).unwrap()
    }

    #[test]
    fn the_provider_claims_identify_the_user() {
        let claims = json!({ "sub": "7", "preferred_username": "Ann@Example.org", "name": "Ann\nLee", "email": "a@b" });
        let ann = of(claims);
        assert_eq!((ann.subject.issuer.as_str(), ann.subject.id.as_str()), (config().issuer.as_str(), "7"));
        assert_eq!(ann.login.unwrap().as_str(), "ann@example.org");
        assert_eq!((ann.name.as_str(), ann.email.as_str()), ("AnnLee", "a@b"));
        assert_eq!(of(json!({ "sub": "7", "name": "ä".repeat(200) })).name.len(), LABEL_SIZE_MAX - 1);
        for no_subject in [json!({}), json!({ "sub": "" }), json!({ "sub": 7 }), json!([])] {
            assert_eq!(person(&no_subject, &config()).unwrap_err().kind(), ErrorKind::Denied, "{no_subject}");
        }
    }

    #[test]
    fn an_invalid_login_name_is_explained() {
        for (name, fragment) in [
            (Value::Null, "sent no `preferred_username`"),
            (json!(""), "sent no `preferred_username`"),
            (json!("Ännchen"), "must be 1 to 64"),
            (json!("a b"), "the provider's `preferred_username`"),
        ] {
            let error = of(json!({ "sub": "7", "preferred_username": name })).login.unwrap_err();
            assert!(error.message().contains(fragment), "{error}");
        }
    }

    #[test]
    fn only_valid_group_names_are_kept() {
        for (claim, want) in [
            (json!(["/design", "Design", "staff", "all of us", 7]), Some(&["design", "staff"][..])),
            (json!("design"), Some(&["design"])),
            (json!([]), Some(&[])),
            // ZITADEL roles, each with its granting organization.
            (json!({ "design": { "383168317235462148": "example.org" } }), Some(&["design"])),
            // Keycloak and Entra ID leave out an empty list.
            (Value::Null, Some(&[])),
        ] {
            let found = of(json!({ "sub": "7", "groups": claim })).groups;
            let found = found.as_ref().map(|names| names.iter().map(GroupName::as_str).collect::<Vec<_>>());
            assert_eq!(found.as_deref(), want, "{claim}");
        }
        let silent = ProviderConfig { groups_claim: String::new(), ..config() };
        assert_eq!(person(&json!({ "sub": "7", "groups": ["design"] }), &silent).unwrap().groups, None);
    }

    /// Entra ID, for a user in more than 200 groups.
    #[test]
    fn a_group_overage_is_not_an_empty_list() {
        for claims in [
            json!({ "sub": "7", "_claim_names": { "groups": "src1" }, "_claim_sources": { "src1": {} } }),
            json!({ "sub": "7", "hasgroups": true }),
            json!({ "sub": "7", "hasgroups": true, "groups": [] }),
        ] {
            assert_eq!(of(claims.clone()).groups, None, "{claims}");
        }
    }

    #[test]
    fn only_a_verified_email_is_a_login_name() {
        let config = ProviderConfig { login_claim: "email".to_owned(), ..config() };
        for (verified, want) in
            [(json!(true), true), (json!("true"), true), (json!(false), false), (Value::Null, false)]
        {
            let claims = json!({ "sub": "7", "email": "ann@example.org", "email_verified": verified });
            assert_eq!(person(&claims, &config).unwrap().login.is_ok(), want, "{claims}");
        }
    }

    #[test]
    fn missing_claims_are_added_for_the_same_user() {
        let mut claims = json!({ "sub": "7", "email": "a@b" });
        assert!(are_incomplete(&claims, &config()));
        add(&mut claims, json!({ "sub": "8", "preferred_username": "eve" }));
        let more = json!({ "sub": "7", "preferred_username": "ann", "email": "c@d", "email_verified": true, "groups": [] });
        add(&mut claims, more);
        assert_eq!(claims, json!({ "sub": "7", "email": "a@b", "preferred_username": "ann", "groups": [] }));
    }
}
