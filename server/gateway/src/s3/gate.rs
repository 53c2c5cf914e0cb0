//! Authorizes each request before it has any effect (I-AUTH).
//!
//! A bucket's owner and members use their own permissions, and the cluster decides. Other callers may be
//! admitted by the bucket policy or by bucket and object ACLs; the gateway then acts in their name (I-AUDIT).

use std::sync::{Arc, OnceLock};

use access::{Facts, Permission, PolicyDecision, PolicyRequest};
use http::{HeaderMap, Uri};
use net::HttpPeer;
use proto::audit::Actor;
use proto::buckets::Span;
use proto::expiry::TAGGING;
use proto::objects::{Fields, INHERITED, WITHHELD};
use s3s::{S3Error, S3ErrorCode, S3Request, S3Result, s3_error};
use types::{Identity, Login};

use super::app_state::{AppState, bucket_name};
use super::error::to_s3_error;
use super::facts::implied_actions;
use super::open::open_with;
use super::rules::Rules;
use super::signer::Signer;
use crate::session_cache::Session;

/// The field that holds an object's owner and ACL.
pub const ACL: &str = proto::objects::ACL;
/// The condition key of the client's address.
const SOURCE_IP: &str = "aws:sourceip";

/// A request's caller and effective session.
#[derive(Clone, Debug)]
pub struct RequestAuth {
    /// The signer; `None` if anonymous.
    pub caller: Option<Arc<Session>>,
    signer: Signer,
    from: Option<HttpPeer>,
    /// The session for cluster requests; `None` until authorized.
    session: Option<Arc<Session>>,
    /// The one session for all of the request's actions that a policy or an ACL admits.
    admitted: OnceLock<Arc<Session>>,
}

/// An action to authorize.
#[derive(Clone, Copy, Debug)]
pub struct AccessRequest<'a> {
    /// Such as `s3:GetObject`.
    pub action: &'a str,
    /// The target bucket.
    pub bucket: &'a str,
    /// The object key.
    pub key: Option<&'a str>,
    /// The version id.
    pub version: Option<&'a str>,
    /// The request headers.
    pub headers: &'a HeaderMap,
    /// The request URI.
    pub uri: &'a Uri,
}

impl RequestAuth {
    /// Creates the state for a verified signer or an anonymous caller.
    pub fn new(caller: Option<Arc<Session>>, signer: Signer, from: Option<HttpPeer>) -> Self {
        Self { caller, signer, from, session: None, admitted: OnceLock::new() }
    }

    /// Uses the caller's own permissions, ignoring bucket policies.
    pub fn with_own_rights(self) -> Self {
        Self { session: self.caller.clone(), ..self }
    }

    /// The caller's login; `None` if anonymous.
    pub fn login(&self) -> Option<&Login> {
        self.caller.as_ref().and_then(|caller| caller.login.as_ref())
    }

    /// Whether the request has the gateway's rights, since a policy or an ACL has admitted it.
    pub fn is_admitted(&self) -> bool {
        self.session.as_ref().is_some_and(|session| session.is_admitted())
    }

    /// The condition keys whose values the gateway cannot find out.
    fn unknown_keys(&self) -> &'static [&'static str] {
        if self.from.is_none_or(|from| from.is_relayed) { &[SOURCE_IP] } else { &[] }
    }

    /// The caller, as journals and the audit log name them.
    pub fn actor(&self) -> Actor {
        let who = self.login().map_or(Identity::Anonymous, |login| Identity::User(login.to_string()));
        Actor { who: who.to_string(), from: self.from.map(|from| from.address.ip().to_canonical()) }
    }
}

impl AppState {
    /// The request's caller.
    pub fn auth<'r, T>(&self, request: &'r S3Request<T>) -> S3Result<&'r RequestAuth> {
        request.extensions.get().ok_or_else(|| s3_error!(InternalError, "the request was not authenticated"))
    }

    /// The request's effective session.
    pub fn session<T>(&self, request: &S3Request<T>) -> S3Result<Arc<Session>> {
        self.auth(request)?.session.clone().ok_or_else(|| s3_error!(AccessDenied))
    }

    /// Authorizes an additional action and returns its session.
    pub async fn admit_also<T>(
        &self,
        request: &S3Request<T>,
        action: &str,
        (bucket, key, version): (&str, &str, Option<&String>),
    ) -> S3Result<Arc<Session>> {
        let (headers, uri) = (&request.headers, &request.uri);
        let version = version.map(|version| &version[..]);
        let access = AccessRequest { action, bucket, key: Some(key), version, headers, uri };
        self.admit(self.auth(request)?, &access).await
    }

    /// Whether a requested governance bypass applies. Callers admitted by the bucket need an explicit
    /// permission, since the gateway's rights could always bypass.
    pub async fn bypass<T>(
        &self,
        request: &S3Request<T>,
        wanted: Option<bool>,
        (session, what): (&Arc<Session>, (&str, &str, Option<&String>)),
    ) -> S3Result<bool> {
        if wanted != Some(true) || !session.is_admitted() {
            return Ok(wanted == Some(true));
        }
        match self.admit_also(request, "s3:BypassGovernanceRetention", what).await?.is_admitted() {
            true => Ok(true),
            false => Err(s3_error!(AccessDenied, "you may not bypass governance retention in this bucket")),
        }
    }

    /// Authorizes the additional actions of an upload. For the owner and members the cluster decides, unless the
    /// policy denies them.
    pub async fn admit_implied<T>(
        &self,
        request: &S3Request<T>,
        rules: &Rules,
        (bucket, key): (&str, &str),
    ) -> S3Result<()> {
        let (auth, headers, uri) = (self.auth(request)?, &request.headers, &request.uri);
        let (is_admitted, may_write) = (auth.is_admitted(), has_grant(rules, auth.login(), "s3:PutObject"));
        for action in implied_actions(headers) {
            // Whoever writes a file does not own it, and so does not say who reads it.
            let is_granted = may_write && !(rules.objects.has_files && action == "s3:PutObjectAcl");
            let access = AccessRequest { action, bucket, key: Some(key), version: None, headers, uri };
            match self.evaluate_policy(rules, auth, &access).await? {
                PolicyDecision::Allowed => {}
                PolicyDecision::Silent if !is_admitted || is_granted => {}
                _ => {
                    return Err(s3_error!(
                        AccessDenied,
                        "this request also requires the permission {action}"
                    ));
                }
            }
        }
        Ok(())
    }

    /// Returns the caller with an authorized session.
    pub async fn authorize(&self, auth: RequestAuth, access: &AccessRequest<'_>) -> S3Result<RequestAuth> {
        let session = Some(self.admit(&auth, access).await?);
        Ok(RequestAuth { session, ..auth })
    }

    /// The session to use for an action. `AccessDenied` if the gateway can already tell that it is forbidden.
    pub async fn admit(&self, auth: &RequestAuth, access: &AccessRequest<'_>) -> S3Result<Arc<Session>> {
        if let Some((limit, key)) = auth.signer.prefix.as_ref().zip(access.key) {
            super::prefix::check_object(limit, access.bucket, key)?;
        }
        let rules = self.rules.of(self.sessions.gateway(), &bucket_name(access.bucket)?).await?;
        check_owner(&rules, access)?;
        let who = auth.login();
        let is_owner = who.is_some() && who == rules.owner.as_ref();
        let verdict = self.evaluate_policy(&rules, auth, access).await?;
        // An owner must not be able to lock themselves out.
        let is_policy_action = access.action.ends_with("BucketPolicy");
        if verdict == PolicyDecision::Denied && !(is_owner && is_policy_action) {
            let is_blind = rules
                .policy
                .as_ref()
                .is_some_and(|policy| auth.unknown_keys().iter().any(|key| policy.uses_condition_key(key)));
            let hint =
                if is_blind { ": your address is unknown behind a proxy, see `s3.proxies`" } else { "" };
            return Err(s3_error!(AccessDenied, "the bucket policy denies this request{hint}"));
        }
        if let Some(caller) = &auth.caller
            && (is_owner || !caller.is_unrestricted)
        {
            return Ok(caller.clone());
        }
        let mut is_admitted = self.is_admitted(&rules, verdict, auth, access).await?;
        if is_admitted && !rules.may_publish(self.sessions.gateway()).await? {
            is_admitted = self.is_admitted(&rules.without_public(), verdict, auth, access).await?;
        }
        match &auth.caller {
            Some(caller) if is_admitted => caller.confirm().await.map_err(to_s3_error)?,
            Some(caller) => return Ok(caller.clone()),
            None if is_admitted => {}
            None => return Err(s3_error!(AccessDenied)),
        }
        Ok(auth.admitted.get_or_init(|| self.sessions.admitted(auth.actor())).clone())
    }

    /// Whether the bucket's policy or an ACL lets the caller in.
    async fn is_admitted(
        &self,
        rules: &Rules,
        verdict: PolicyDecision,
        auth: &RequestAuth,
        access: &AccessRequest<'_>,
    ) -> S3Result<bool> {
        let is_restricted = rules.block.restrict_public_buckets == Some(true)
            && rules.policy.as_ref().is_some_and(access::Policy::is_public);
        Ok((verdict == PolicyDecision::Allowed && !is_restricted && !self.is_withheld(rules, access).await?)
            || (access.version.is_none() && has_grant(rules, auth.login(), access.action))
            || self.has_object_grant(rules, auth, access).await?)
    }

    /// Whether the request would read or open an object that a restore keeps from the bucket's policy.
    async fn is_withheld(&self, rules: &Rules, access: &AccessRequest<'_>) -> S3Result<bool> {
        let goes_by_tags = rules
            .policy
            .as_ref()
            .is_some_and(|policy| policy.uses_condition_key(proto::objects::TAG_CONDITION));
        let is_opening = access.action.starts_with("s3:GetObject") || access.action == "s3:PutObjectAcl";
        let Some(key) = access
            .key
            .filter(|_| is_opening && (goes_by_tags || rules.objects.settings.contains_key(WITHHELD)))
        else {
            return Ok(false);
        };
        let version = access.version.map(str::to_owned);
        match open_with(self.sessions.gateway(), (access.bucket, key, version.as_ref()), Span::Nothing).await
        {
            Err(e) if is_missing(&e) => Ok(false),
            found => Ok(found?.1.fields.contains_key(WITHHELD)),
        }
    }

    async fn evaluate_policy(
        &self,
        rules: &Rules,
        auth: &RequestAuth,
        access: &AccessRequest<'_>,
    ) -> S3Result<PolicyDecision> {
        let Some(policy) = &rules.policy else { return Ok(PolicyDecision::Silent) };
        let mut fields = Fields::new();
        if let Some(key) = access.key.filter(|_| policy.uses_condition_key(proto::objects::TAG_CONDITION)) {
            let version = access.version.map(str::to_owned);
            let what = (access.bucket, key, version.as_ref());
            match open_with(self.sessions.gateway(), what, Span::Nothing).await {
                Err(e) if is_missing(&e) => {}
                found => fields = found?.1.fields,
            }
        }
        let resource = access.key.map_or(access.bucket.to_owned(), |key| format!("{}/{key}", access.bucket));
        let action = versioned(access);
        let decide = |tags: Option<Vec<(String, String)>>| {
            let mut facts = self.facts(auth, access);
            add_tags(&mut facts, "s3:existingobjecttag/", tags);
            policy.decide(&PolicyRequest {
                who: auth.login().into(),
                action: &action,
                resource: &resource,
                facts: &facts,
                unknown: auth.unknown_keys(),
            })
        };
        let tagged = decide(tags(&fields));
        if !fields.contains_key(INHERITED) {
            return Ok(tagged);
        }
        // Nobody has given these tags to this content, so it is no more open than it would be without them.
        Ok(match (tagged, decide(None)) {
            (PolicyDecision::Denied, _) | (_, PolicyDecision::Denied) => PolicyDecision::Denied,
            (PolicyDecision::Allowed, PolicyDecision::Allowed) => PolicyDecision::Allowed,
            _ => PolicyDecision::Silent,
        })
    }

    /// The condition key values. The gateway's own keys cannot collide with header names.
    fn facts(&self, auth: &RequestAuth, access: &AccessRequest<'_>) -> Facts {
        let mut facts = Facts::new();
        let mut add = |name: String, value: String| drop(facts.insert(name, vec![value]));
        let text =
            |name: &str| access.headers.get(name).and_then(|value| value.to_str().ok()).map(str::to_owned);
        let now = self.sessions.config().env.clock.wall();
        let seconds = now.0 / 1000;
        add("aws:epochtime".to_owned(), seconds.to_string());
        add("aws:currenttime".to_owned(), seconds.to_string());
        if let Some(from) = auth.from {
            add(SOURCE_IP.to_owned(), from.address.ip().to_canonical().to_string());
            add("aws:securetransport".to_owned(), from.is_secure.to_string());
        }
        if let Some(login) = auth.login() {
            add("aws:username".to_owned(), login.to_string());
            add("aws:userid".to_owned(), login.to_string());
            add("aws:principalarn".to_owned(), format!("arn:aws:iam::any:user/{login}"));
        }
        auth.signer.facts(now).for_each(|(name, value)| add(name.to_owned(), value));
        for (name, header) in [("aws:useragent", "user-agent"), ("aws:referer", "referer")] {
            text(header).into_iter().for_each(|value| add(name.to_owned(), value));
        }
        let query = access.uri.query().unwrap_or_default();
        for (name, value) in form_urlencoded::parse(query.as_bytes()) {
            let name = name.to_lowercase();
            if ["prefix", "delimiter", "max-keys", "versionid"].contains(&&name[..])
                || name.starts_with("x-amz-")
            {
                add(format!("s3:{name}"), value.into_owned());
            }
        }
        for name in
            access.headers.keys().map(http::HeaderName::as_str).filter(|name| name.starts_with("x-amz-"))
        {
            text(name).into_iter().for_each(|value| add(format!("s3:{name}"), value));
        }
        let requested = text(TAGGING).map(|tags| query_pairs(&tags));
        let keys = requested.iter().flatten().map(|(key, _)| key.clone()).collect::<Vec<_>>();
        if !keys.is_empty() {
            facts.insert("s3:requestobjecttagkeys".to_owned(), keys);
        }
        add_tags(&mut facts, "s3:requestobjecttag/", requested);
        facts
    }

    /// Whether the object's ACL allows the action. A caller who can list the bucket may learn that the object
    /// is missing.
    async fn has_object_grant(
        &self,
        rules: &Rules,
        auth: &RequestAuth,
        access: &AccessRequest<'_>,
    ) -> S3Result<bool> {
        let permission = match access.action {
            "s3:GetObject" => Permission::Read,
            "s3:GetObjectAcl" => Permission::ReadAcl,
            "s3:PutObjectAcl" => Permission::WriteAcl,
            _ => return Ok(false),
        };
        let Some(key) = access.key.filter(|_| rules.has_acls) else { return Ok(false) };
        let version = access.version.map(str::to_owned);
        match open_with(self.sessions.gateway(), (access.bucket, key, version.as_ref()), Span::Nothing).await
        {
            Ok((_, found)) => {
                let acl = rules.acl_of(&found.fields)?;
                let is_own = auth.login().is_some() && auth.login() == acl.owner.as_ref();
                Ok(is_own || rules.effective_acl(acl).allows(auth.login(), permission))
            }
            Err(e) if is_missing(&e) => self.may_list(rules, auth, access).await,
            Err(e) => Err(e),
        }
    }

    async fn may_list(
        &self,
        rules: &Rules,
        auth: &RequestAuth,
        access: &AccessRequest<'_>,
    ) -> S3Result<bool> {
        if has_grant(rules, auth.login(), "s3:ListBucket") {
            return Ok(true);
        }
        let Some(policy) = &rules.policy else { return Ok(false) };
        let mut facts = self.facts(auth, access);
        facts.insert("s3:prefix".to_owned(), access.key.iter().map(|key| (*key).to_owned()).collect());
        let question = PolicyRequest {
            who: auth.login().into(),
            action: "s3:ListBucket",
            resource: access.bucket,
            facts: &facts,
            unknown: auth.unknown_keys(),
        };
        Ok(policy.decide(&question) == PolicyDecision::Allowed)
    }
}

fn is_missing(error: &S3Error) -> bool {
    matches!(
        error.code(),
        S3ErrorCode::NoSuchKey | S3ErrorCode::NoSuchVersion | S3ErrorCode::MethodNotAllowed
    )
}

/// Checks the expected bucket owner, if one is given.
fn check_owner(rules: &Rules, access: &AccessRequest<'_>) -> S3Result<()> {
    let expected = access.headers.get("x-amz-expected-bucket-owner").and_then(|value| value.to_str().ok());
    if expected.is_some_and(|expected| Some(expected) != rules.owner.as_ref().map(Login::as_str)) {
        return Err(s3_error!(AccessDenied, "the bucket belongs to another user"));
    }
    Ok(())
}

/// Whether the bucket's ACL allows an action.
fn has_grant(rules: &Rules, who: Option<&Login>, action: &str) -> bool {
    let permission = match action {
        "s3:ListBucket" | "s3:ListBucketVersions" | "s3:ListBucketMultipartUploads" => Permission::Read,
        "s3:PutObject" | "s3:DeleteObject" | "s3:AbortMultipartUpload" | "s3:ListMultipartUploadParts" => {
            Permission::Write
        }
        "s3:GetBucketAcl" => Permission::ReadAcl,
        "s3:PutBucketAcl" => Permission::WriteAcl,
        _ => return false,
    };
    rules.has_acls && rules.effective_acl(rules.acl.clone()).allows(who, permission)
}

/// Actions that have a versioned variant, such as `s3:GetObjectVersionAcl`.
const VERSIONED: [&str; 7] = [
    "s3:GetObject",
    "s3:GetObjectAcl",
    "s3:GetObjectTagging",
    "s3:PutObjectAcl",
    "s3:PutObjectTagging",
    "s3:DeleteObject",
    "s3:DeleteObjectTagging",
];

fn versioned(access: &AccessRequest<'_>) -> String {
    match access.version {
        Some(_) if VERSIONED.contains(&access.action) => access.action.replacen("Object", "ObjectVersion", 1),
        _ => access.action.to_owned(),
    }
}

/// The value of a query parameter.
pub fn query(uri: &Uri, wanted: &str) -> Option<String> {
    let mut pairs = form_urlencoded::parse(uri.query()?.as_bytes());
    pairs.find(|(name, _)| name == wanted).map(|(_, value)| value.into_owned())
}

fn query_pairs(text: &str) -> Vec<(String, String)> {
    form_urlencoded::parse(text.as_bytes()).into_owned().collect()
}

fn tags(fields: &Fields) -> Option<Vec<(String, String)>> {
    fields.get(TAGGING).map(|text| query_pairs(text))
}

fn add_tags(facts: &mut Facts, prefix: &str, tags: Option<Vec<(String, String)>>) {
    for (key, value) in tags.into_iter().flatten() {
        facts.insert(format!("{prefix}{}", key.to_lowercase()), vec![value]);
    }
}
