//! Who may do what, before anything is done (I-AUTH).
//!
//! Whoever a bucket belongs to, or was shared with, asks the cluster with their own rights, and the cluster decides. For others
//! the bucket itself can say something: its policy, its grants and those of an object. Whom these let in the gateway asks for.

use std::sync::Arc;

use access::{Acl, Facts, Permission, PolicyDecision, PolicyQuestion};
use http::{HeaderMap, Uri};
use net::HttpPeer;
use proto::buckets::Span;
use proto::expiry::TAGGING;
use proto::objects::Fields;
use s3s::{S3Error, S3ErrorCode, S3Request, S3Result, s3_error};
use types::Login;

use super::app_state::{AppState, bucket_name};
use super::error::refused;
use super::facts::actions_besides;
use super::open::look;
use super::rules::Rules;
use super::signer::Signer;
use crate::people::Session;

/// The field that says whose an object is, and who was given what of it.
pub const ACL: &str = "acl";

/// Who asks, and with whose rights.
#[derive(Clone, Debug)]
pub struct Visit {
    /// Whoever has signed the request; `None` for a stranger.
    pub caller: Option<Arc<Session>>,
    signer: Signer,
    from: Option<HttpPeer>,
    /// With whose rights the cluster is asked; `None` for nobody's.
    session: Option<Arc<Session>>,
}

/// What a request is about to do.
#[derive(Clone, Copy, Debug)]
pub struct AccessRequest<'a> {
    /// Such as `s3:GetObject`.
    pub action: &'a str,
    /// In which bucket.
    pub bucket: &'a str,
    /// With which object.
    pub key: Option<&'a str>,
    /// With which version of it.
    pub version: Option<&'a str>,
    /// What the request says besides.
    pub headers: &'a HeaderMap,
    /// What it asks for.
    pub uri: &'a Uri,
}

impl Visit {
    /// Somebody whose signature was checked, or a stranger, from somewhere.
    pub fn new(caller: Option<Arc<Session>>, signer: Signer, from: Option<HttpPeer>) -> Self {
        Self { caller, signer, from, session: None }
    }

    /// With their own rights, whatever buckets say.
    pub fn with_own_rights(self) -> Self {
        Self { session: self.caller.clone(), ..self }
    }

    /// Who it is; `None` for a stranger.
    pub fn login(&self) -> Option<&Login> {
        self.caller.as_ref().and_then(|caller| caller.login.as_ref())
    }
}

impl AppState {
    /// Who asks.
    pub fn visit<'r, T>(&self, request: &'r S3Request<T>) -> S3Result<&'r Visit> {
        request.extensions.get().ok_or_else(|| s3_error!(InternalError, "nobody has looked who asks"))
    }

    /// With whose rights the cluster is asked.
    pub fn session<T>(&self, request: &S3Request<T>) -> S3Result<Arc<Session>> {
        self.visit(request)?.session.clone().ok_or_else(|| s3_error!(AccessDenied))
    }

    /// The same for something that a request does besides.
    pub async fn admit_also<T>(
        &self,
        request: &S3Request<T>,
        action: &str,
        (bucket, key, version): (&str, &str, Option<&String>),
    ) -> S3Result<Arc<Session>> {
        let (headers, uri) = (&request.headers, &request.uri);
        let version = version.map(|version| &version[..]);
        let access_request = AccessRequest { action, bucket, key: Some(key), version, headers, uri };
        self.admit(self.visit(request)?, &access_request).await
    }

    /// Whether a lock is passed over that somebody wants to pass over. Whom a bucket lets in needs another right for that: what
    /// the gateway asks for them it could do anyway.
    pub async fn bypass<T>(
        &self,
        request: &S3Request<T>,
        wanted: Option<bool>,
        (session, what): (&Arc<Session>, (&str, &str, Option<&String>)),
    ) -> S3Result<bool> {
        let is_let_in = |session: &Arc<Session>| Arc::ptr_eq(session, self.people.gateway());
        if wanted != Some(true) || !is_let_in(session) {
            return Ok(wanted == Some(true));
        }
        match is_let_in(&self.admit_also(request, "s3:BypassGovernanceRetention", what).await?) {
            true => Ok(true),
            false => Err(s3_error!(AccessDenied, "the bucket does not let you pass over locks")),
        }
    }

    /// Refuses what a new object is to have besides its bytes to somebody who was let in to store bytes. Whose the bucket is, and
    /// with whom it was shared, may do all of it unless the policy says no.
    pub async fn admit_besides<T>(
        &self,
        request: &S3Request<T>,
        rules: &Rules,
        (bucket, key): (&str, &str),
    ) -> S3Result<()> {
        let (visit, headers, uri) = (self.visit(request)?, &request.headers, &request.uri);
        let is_let_in =
            visit.session.as_ref().is_some_and(|session| Arc::ptr_eq(session, self.people.gateway()));
        let is_granted = has_grant(rules, visit.login(), "s3:PutObject");
        for action in actions_besides(headers) {
            let access_request =
                AccessRequest { action, bucket, key: Some(key), version: None, headers, uri };
            match self.ask_policy(rules, visit, &access_request).await? {
                PolicyDecision::Allowed => {}
                PolicyDecision::Silent if !is_let_in || is_granted => {}
                _ => return Err(s3_error!(AccessDenied, "the bucket does not let you do {action} besides")),
            }
        }
        Ok(())
    }

    /// A visit that may do something.
    pub async fn enter(&self, visit: Visit, access_request: &AccessRequest<'_>) -> S3Result<Visit> {
        let session = Some(self.admit(&visit, access_request).await?);
        Ok(Visit { session, ..visit })
    }

    /// With whose rights somebody may do something. `AccessDenied` when they may not, if that is known here.
    pub async fn admit(&self, visit: &Visit, access_request: &AccessRequest<'_>) -> S3Result<Arc<Session>> {
        let rules = self.rules.of(self.people.gateway(), &bucket_name(access_request.bucket)?).await?;
        check_owner(&rules, access_request)?;
        let who = visit.login();
        let is_owner = who.is_some() && who == rules.owner.as_ref();
        let verdict = self.ask_policy(&rules, visit, access_request).await?;
        // Nobody can lock themselves out.
        let is_about_policy = access_request.action.ends_with("BucketPolicy");
        if verdict == PolicyDecision::Denied && !(is_owner && is_about_policy) {
            return Err(s3_error!(AccessDenied, "the policy of the bucket says no"));
        }
        if let Some(caller) = &visit.caller
            && (is_owner || !caller.is_whole)
        {
            return Ok(caller.clone());
        }
        let is_restricted = rules.block.restrict_public_buckets == Some(true)
            && rules.policy.as_ref().is_some_and(access::Policy::is_public);
        let is_let_in = (verdict == PolicyDecision::Allowed && !is_restricted)
            || (access_request.version.is_none() && has_grant(&rules, who, access_request.action))
            || self.has_object_grant(&rules, visit, access_request).await?;
        match &visit.caller {
            Some(caller) if is_let_in => caller.confirm().await.map_err(refused)?,
            Some(caller) => return Ok(caller.clone()),
            None if is_let_in => {}
            None => return Err(s3_error!(AccessDenied)),
        }
        Ok(self.people.gateway().clone())
    }

    async fn ask_policy(
        &self,
        rules: &Rules,
        visit: &Visit,
        access_request: &AccessRequest<'_>,
    ) -> S3Result<PolicyDecision> {
        let Some(policy) = &rules.policy else { return Ok(PolicyDecision::Silent) };
        let mut facts = self.facts(visit, access_request);
        if let Some(key) = access_request.key.filter(|_| policy.asks_for("s3:existingobjecttag")) {
            let version = access_request.version.map(str::to_owned);
            let found =
                look(self.people.gateway(), (access_request.bucket, key, version.as_ref()), Span::Nothing)
                    .await;
            add_tags(
                &mut facts,
                "s3:existingobjecttag/",
                found.ok().and_then(|(_, found)| tags(&found.fields)),
            );
        }
        let resource = access_request
            .key
            .map_or(access_request.bucket.to_owned(), |key| format!("{}/{key}", access_request.bucket));
        let action = versioned(access_request);
        Ok(policy.decide(&PolicyQuestion {
            who: visit.login().into(),
            action: &action,
            resource: &resource,
            facts: &facts,
        }))
    }

    /// What conditions can be about. Facts of the gateway's own have names that no header can have.
    fn facts(&self, visit: &Visit, access_request: &AccessRequest<'_>) -> Facts {
        let mut facts = Facts::new();
        let mut add = |name: String, value: String| drop(facts.insert(name, vec![value]));
        let text = |name: &str| {
            access_request.headers.get(name).and_then(|value| value.to_str().ok()).map(str::to_owned)
        };
        let now = self.people.config().env.clock.wall();
        let seconds = now.0 / 1000;
        add("aws:epochtime".to_owned(), seconds.to_string());
        add("aws:currenttime".to_owned(), seconds.to_string());
        if let Some(from) = visit.from {
            add("aws:sourceip".to_owned(), from.address.ip().to_canonical().to_string());
            add("aws:securetransport".to_owned(), from.is_secure.to_string());
        }
        if let Some(login) = visit.login() {
            add("aws:username".to_owned(), login.to_string());
            add("aws:userid".to_owned(), login.to_string());
            add("aws:principalarn".to_owned(), format!("arn:aws:iam::any:user/{login}"));
        }
        visit.signer.facts(now).for_each(|(name, value)| add(name.to_owned(), value));
        for (name, header) in [("aws:useragent", "user-agent"), ("aws:referer", "referer")] {
            text(header).into_iter().for_each(|value| add(name.to_owned(), value));
        }
        let query = access_request.uri.query().unwrap_or_default();
        for (name, value) in form_urlencoded::parse(query.as_bytes()) {
            let name = name.to_lowercase();
            if ["prefix", "delimiter", "max-keys", "versionid"].contains(&&name[..])
                || name.starts_with("x-amz-")
            {
                add(format!("s3:{name}"), value.into_owned());
            }
        }
        for name in access_request
            .headers
            .keys()
            .map(http::HeaderName::as_str)
            .filter(|name| name.starts_with("x-amz-"))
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

    /// True when an object itself says that somebody may do this. Where there is none, whoever may list the bucket may know.
    async fn has_object_grant(
        &self,
        rules: &Rules,
        visit: &Visit,
        access_request: &AccessRequest<'_>,
    ) -> S3Result<bool> {
        let permission = match access_request.action {
            "s3:GetObject" => Permission::Read,
            "s3:GetObjectAcl" => Permission::ReadAcl,
            "s3:PutObjectAcl" => Permission::WriteAcl,
            _ => return Ok(false),
        };
        let Some(key) = access_request.key.filter(|_| rules.has_acls) else { return Ok(false) };
        let version = access_request.version.map(str::to_owned);
        match look(self.people.gateway(), (access_request.bucket, key, version.as_ref()), Span::Nothing).await
        {
            Ok((_, found)) => {
                let acl = acl_of(&found.fields, rules.owner.as_ref())?;
                let is_own = visit.login().is_some() && visit.login() == acl.owner.as_ref();
                Ok(is_own || rules.counted(acl).allows(visit.login(), permission))
            }
            Err(e) if is_missing(&e) => self.may_list(rules, visit, access_request).await,
            Err(e) => Err(e),
        }
    }

    async fn may_list(
        &self,
        rules: &Rules,
        visit: &Visit,
        access_request: &AccessRequest<'_>,
    ) -> S3Result<bool> {
        if has_grant(rules, visit.login(), "s3:ListBucket") {
            return Ok(true);
        }
        let Some(policy) = &rules.policy else { return Ok(false) };
        let mut facts = self.facts(visit, access_request);
        facts
            .insert("s3:prefix".to_owned(), access_request.key.iter().map(|key| (*key).to_owned()).collect());
        let question = PolicyQuestion {
            who: visit.login().into(),
            action: "s3:ListBucket",
            resource: access_request.bucket,
            facts: &facts,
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

/// Whose an object is, and who was given what of it. One that does not say is the owner's of the bucket.
pub fn acl_of(fields: &Fields, owner: Option<&Login>) -> S3Result<Acl> {
    match fields.get(ACL) {
        Some(text) => text.parse().map_err(refused),
        None => Ok(Acl::private(owner.cloned())),
    }
}

/// Who names the owner of a bucket means that one.
fn check_owner(rules: &Rules, access_request: &AccessRequest<'_>) -> S3Result<()> {
    let expected =
        access_request.headers.get("x-amz-expected-bucket-owner").and_then(|value| value.to_str().ok());
    if expected.is_some_and(|expected| Some(expected) != rules.owner.as_ref().map(Login::as_str)) {
        return Err(s3_error!(AccessDenied, "the bucket belongs to somebody else"));
    }
    Ok(())
}

/// True when the grants of a bucket allow an action.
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
    rules.has_acls && rules.counted(rules.acl.clone()).allows(who, permission)
}

/// Actions that are others with a named version: `s3:GetObjectVersionAcl`.
const VERSIONED: [&str; 7] = [
    "s3:GetObject",
    "s3:GetObjectAcl",
    "s3:GetObjectTagging",
    "s3:PutObjectAcl",
    "s3:PutObjectTagging",
    "s3:DeleteObject",
    "s3:DeleteObjectTagging",
];

fn versioned(access_request: &AccessRequest<'_>) -> String {
    match access_request.version {
        Some(_) if VERSIONED.contains(&access_request.action) => {
            access_request.action.replacen("Object", "ObjectVersion", 1)
        }
        _ => access_request.action.to_owned(),
    }
}

/// What a query says by a name.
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
