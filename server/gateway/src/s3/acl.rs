//! Bucket and object ACLs. `gate.rs` enforces them.

use std::collections::BTreeSet;

use access::{Acl, Grantee, Permission};
use http::HeaderMap;
use proto::objects::{ACL, ACL_GIVER, Fields, ObjectOp};
use s3s::dto::*;
use s3s::{S3Request, S3Response, S3Result, s3_error};
use types::Login;

use super::app_state::AppState;
use super::convert;
use super::error::to_s3_error;
use super::gate::RequestAuth;
use super::open::open_for_metadata;
use super::rules::Rules;
use super::settings::{self, name};

const ALL_USERS: &str = "http://acs.amazonaws.com/groups/global/AllUsers";
const AUTHENTICATED_USERS: &str = "http://acs.amazonaws.com/groups/global/AuthenticatedUsers";
const LOG_DELIVERY: &str = "http://acs.amazonaws.com/groups/s3/LogDelivery";

/// The ACL given in the headers, if any.
pub fn from_headers(
    headers: &HeaderMap,
    owner: Option<&Login>,
    bucket_owner: Option<&Login>,
) -> S3Result<Option<Acl>> {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let mut grants = Vec::new();
    for permission in Permission::ALL {
        let name = format!("x-amz-grant-{}", permission.name().to_lowercase().replace('_', "-"));
        for grantee in text(&name).into_iter().flat_map(|header| header.split(',')) {
            grants.push((parse_grantee(grantee.trim())?, permission));
        }
    }
    match (text("x-amz-acl"), grants.is_empty()) {
        (None, true) => Ok(None),
        (None, false) => Ok(Some(Acl { owner: owner.cloned(), grants })),
        (Some(canned), true) => Ok(Some(canned_acl(canned, owner, bucket_owner)?)),
        (Some(_), false) => Err(s3_error!(InvalidRequest, "specify either a canned ACL or grants, not both")),
    }
}

/// Expands a canned ACL.
fn canned_acl(name: &str, owner: Option<&Login>, bucket_owner: Option<&Login>) -> S3Result<Acl> {
    let mut acl = Acl::private(owner.cloned());
    let others = match name {
        "private" => vec![],
        "public-read" => vec![(Grantee::Anyone, Permission::Read)],
        "public-read-write" => {
            vec![(Grantee::Anyone, Permission::Read), (Grantee::Anyone, Permission::Write)]
        }
        "authenticated-read" => vec![(Grantee::SignedIn, Permission::Read)],
        "log-delivery-write" => {
            vec![(Grantee::LogDelivery, Permission::Write), (Grantee::LogDelivery, Permission::ReadAcl)]
        }
        "bucket-owner-read" | "bucket-owner-full-control" => {
            let permission = if name.ends_with("read") { Permission::Read } else { Permission::FullControl };
            let is_another = |bucket_owner: &&Login| Some(*bucket_owner) != owner;
            let named =
                bucket_owner.filter(is_another).map(|login| (Grantee::Person(login.clone()), permission));
            acl.grants.extend(named);
            return Ok(acl);
        }
        other => return Err(s3_error!(InvalidArgument, "unknown canned ACL {other}")),
    };
    acl.grants.splice(0..0, others);
    Ok(acl)
}

/// `id=bob`, or `uri=http://…/AllUsers`.
fn parse_grantee(text: &str) -> S3Result<Grantee> {
    let (kind, value) =
        text.split_once('=').ok_or_else(|| s3_error!(InvalidArgument, "{text} is not a valid grantee"))?;
    let value = value.trim_matches('"');
    match kind {
        "id" => user_grantee(value),
        "uri" => group_grantee(value),
        "emailAddress" => Err(s3_error!(UnresolvableGrantByEmailAddress)),
        _ => Err(s3_error!(InvalidArgument, "a grantee must be an id or a uri")),
    }
}

fn user_grantee(id: &str) -> S3Result<Grantee> {
    Login::parse(id).map(Grantee::Person).map_err(|_| s3_error!(InvalidArgument, "Invalid id"))
}

/// Rejects grants to unknown users. Those in `known` are assumed to exist.
pub async fn check_grantees_exist(app: &AppState, acl: &Acl, known: [Option<&Login>; 2]) -> S3Result<()> {
    let users = acl.grants.iter().filter_map(|(principal, _)| match principal {
        Grantee::Person(login) if !known.contains(&Some(login)) => Some(login.clone()),
        _ => None,
    });
    let users: BTreeSet<Login> = users.collect();
    match app.sessions.gateway().cluster.find_unknown(users).await.map_err(to_s3_error)?.first() {
        None => Ok(()),
        Some(login) => Err(s3_error!(InvalidArgument, "Invalid id: there is no account {login}")),
    }
}

fn group_grantee(uri: &str) -> S3Result<Grantee> {
    match uri {
        ALL_USERS => Ok(Grantee::Anyone),
        AUTHENTICATED_USERS => Ok(Grantee::SignedIn),
        LOG_DELIVERY => Ok(Grantee::LogDelivery),
        _ => Err(s3_error!(InvalidArgument, "Invalid group uri")),
    }
}

fn from_document(document: &AccessControlPolicy, owner: Option<&Login>) -> S3Result<Acl> {
    let named = document.owner.as_ref().and_then(|owner| owner.id.as_deref());
    if named.is_some_and(|named| Some(named) != owner.map(Login::as_str)) {
        return Err(s3_error!(AccessDenied, "the owner cannot be changed"));
    }
    let grant = |grant: &Grant| {
        let (Some(grantee), Some(permission)) = (&grant.grantee, &grant.permission) else {
            return Err(s3_error!(MalformedACLError));
        };
        let permission =
            Permission::parse(permission.as_str()).ok_or_else(|| s3_error!(MalformedACLError))?;
        let principal = match (grantee.type_.as_str(), &grantee.id, &grantee.uri) {
            (Type::CANONICAL_USER, Some(id), _) => user_grantee(id)?,
            (Type::GROUP, _, Some(uri)) => group_grantee(uri)?,
            (Type::AMAZON_CUSTOMER_BY_EMAIL, ..) => return Err(s3_error!(UnresolvableGrantByEmailAddress)),
            _ => return Err(s3_error!(MalformedACLError)),
        };
        Ok((principal, permission))
    };
    let grants = document.grants.iter().flatten().map(grant).collect::<S3Result<_>>()?;
    Ok(Acl { owner: owner.cloned(), grants })
}

fn grants(acl: &Acl) -> Option<Vec<Grant>> {
    let grant = |(principal, permission): &(Grantee, Permission)| {
        let (type_, id, uri) = match principal {
            Grantee::Anyone => (Type::GROUP, None, Some(ALL_USERS.to_owned())),
            Grantee::SignedIn => (Type::GROUP, None, Some(AUTHENTICATED_USERS.to_owned())),
            Grantee::LogDelivery => (Type::GROUP, None, Some(LOG_DELIVERY.to_owned())),
            Grantee::Person(login) => (Type::CANONICAL_USER, Some(login.to_string()), None),
        };
        let type_ = Type::from_static(type_);
        let grantee = s3s::dto::Grantee { display_name: id.clone(), email_address: None, id, type_, uri };
        Grant {
            grantee: Some(grantee),
            permission: Some(s3s::dto::Permission::from_static(permission.name())),
        }
    };
    // Groups come first, as in canned ACLs.
    let (users, groups): (Vec<_>, Vec<_>) =
        acl.grants.iter().partition(|(principal, _)| matches!(principal, Grantee::Person(_)));
    Some(groups.into_iter().chain(users).map(grant).collect())
}

fn owner(acl: &Acl) -> Option<Owner> {
    acl.owner.as_ref().and_then(|owner| convert::owner(owner.as_str()))
}

/// The fields that hold an object's ACL. The cluster takes them only from a manager, or from the gateway.
fn fields_of(acl: &Acl, giver: &RequestAuth) -> Fields {
    Fields::from([(ACL.to_owned(), acl.to_string()), (ACL_GIVER.to_owned(), giver.actor().who)])
}

/// The fields with a new object's owner and ACL; none for the default.
pub async fn for_new_object<T>(app: &AppState, request: &S3Request<T>, rules: &Rules) -> S3Result<Fields> {
    let (auth, headers) = (app.auth(request)?, &request.headers);
    let canned = headers.get("x-amz-acl").and_then(|value| value.to_str().ok());
    if !rules.has_acls {
        let has_grants = headers.keys().any(|name| name.as_str().starts_with("x-amz-grant-"));
        return match canned {
            None | Some("bucket-owner-full-control") if !has_grants => Ok(Fields::new()),
            _ => Err(s3_error!(AccessControlListNotSupported, "The bucket does not allow ACLs")),
        };
    }
    let (who, bucket_owner) = (auth.login(), rules.owner.as_ref());
    let goes_to_bucket_owner = canned == Some("bucket-owner-full-control") && prefers_bucket_owner(rules);
    // A member's right must end with their grant, and a file's readers are those of its folder.
    let is_writers = auth.is_admitted() && !rules.objects.has_files && !goes_to_bucket_owner;
    let owner = if is_writers { who } else { bucket_owner };
    let acl = from_headers(headers, owner, bucket_owner)?.unwrap_or_else(|| Acl::private(owner.cloned()));
    rules.check_acl(app.sessions.gateway(), &acl).await?;
    check_grantees_exist(app, &acl, [who, bucket_owner]).await?;
    Ok(if acl == Acl::private(bucket_owner.cloned()) { Fields::new() } else { fields_of(&acl, auth) })
}

fn prefers_bucket_owner(rules: &Rules) -> bool {
    let controls: Option<OwnershipControls> = settings::read(&rules.objects, name::OWNERSHIP).ok().flatten();
    let mut rules = controls.iter().flat_map(|controls| &controls.rules);
    rules.any(|rule| rule.object_ownership.as_str() == ObjectOwnership::BUCKET_OWNER_PREFERRED)
}

pub async fn bucket(
    app: &AppState,
    request: S3Request<GetBucketAclInput>,
) -> S3Result<S3Response<GetBucketAclOutput>> {
    // Read with the caller's permissions, since the gateway's cache is not public.
    settings::bucket(app, &request, &request.input.bucket).await?;
    let rules = app.rules_of(&request.input.bucket).await?;
    Ok(S3Response::new(GetBucketAclOutput { grants: grants(&rules.acl), owner: owner(&rules.acl) }))
}

fn check_has_acls(rules: &Rules) -> S3Result<()> {
    let refusal = || s3_error!(AccessControlListNotSupported, "The bucket does not allow ACLs");
    rules.has_acls.then_some(()).ok_or_else(refusal)
}

/// The requested ACL, from headers or the body.
async fn requested_acl(
    app: &AppState,
    headers: &HeaderMap,
    document: Option<&AccessControlPolicy>,
    owner: Option<&Login>,
    rules: &Rules,
) -> S3Result<Acl> {
    let acl = match (from_headers(headers, owner, rules.owner.as_ref())?, document) {
        (Some(acl), None) => acl,
        (None, Some(document)) => from_document(document, owner)?,
        (None, None) => {
            return Err(s3_error!(MissingSecurityHeader, "Your request was missing a required header"));
        }
        (Some(_), Some(_)) => return Err(s3_error!(UnexpectedContent)),
    };
    rules.check_acl(app.sessions.gateway(), &acl).await?;
    check_grantees_exist(app, &acl, [owner, rules.owner.as_ref()]).await?;
    Ok(acl)
}

pub async fn set_bucket(
    app: &AppState,
    request: S3Request<PutBucketAclInput>,
) -> S3Result<S3Response<PutBucketAclOutput>> {
    let (input, rules) = (&request.input, app.rules_of(&request.input.bucket).await?);
    check_has_acls(&rules)?;
    let owner = rules.owner.as_ref();
    let acl =
        requested_acl(app, &request.headers, input.access_control_policy.as_ref(), owner, &rules).await?;
    settings::set(app, &request, &input.bucket, name::ACL, Some(acl.to_string().into())).await?;
    Ok(S3Response::new(PutBucketAclOutput {}))
}

pub async fn object(
    app: &AppState,
    request: S3Request<GetObjectAclInput>,
) -> S3Result<S3Response<GetObjectAclOutput>> {
    let GetObjectAclInput { bucket, key, version_id, .. } = &request.input;
    let rules = app.rules_of(bucket).await?;
    let (_, opened) = open_for_metadata(app, &request, (bucket, key, version_id.as_ref())).await?;
    let acl = match rules.has_acls {
        true => rules.acl_of(&opened.fields)?,
        false => Acl::private(rules.owner.clone()),
    };
    let (grants, owner) = (grants(&acl), owner(&acl));
    Ok(S3Response::new(GetObjectAclOutput { grants, owner, ..GetObjectAclOutput::default() }))
}

pub async fn set_object(
    app: &AppState,
    request: S3Request<PutObjectAclInput>,
) -> S3Result<S3Response<PutObjectAclOutput>> {
    let input = &request.input;
    let rules = app.rules_of(&input.bucket).await?;
    check_has_acls(&rules)?;
    let version = input.version_id.as_ref();
    let (bucket, opened) = open_for_metadata(app, &request, (&input.bucket, &input.key, version)).await?;
    let owner = rules.acl_of(&opened.fields)?.owner;
    let document = input.access_control_policy.as_ref();
    let acl = requested_acl(app, &request.headers, document, owner.as_ref(), &rules).await?;
    let (key, version) = (convert::key(&input.key)?, Some(opened.entry.which()));
    let fields =
        fields_of(&acl, app.auth(&request)?).into_iter().map(|(name, value)| (name, Some(value))).collect();
    let op = ObjectOp::Describe { key, version, fields, lock: None, bypass: false };
    bucket.apply(op).await.map_err(to_s3_error)?;
    Ok(S3Response::new(PutObjectAclOutput::default()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn canned_acls_are_expanded() {
        let (ann, bob) = (Login::parse("ann").unwrap(), Login::parse("bob").unwrap());
        for (name, want) in [
            ("private", "bob;FULL_CONTROL bob"),
            ("public-read", "bob;READ *;FULL_CONTROL bob"),
            ("public-read-write", "bob;READ *;WRITE *;FULL_CONTROL bob"),
            ("authenticated-read", "bob;READ @;FULL_CONTROL bob"),
            ("bucket-owner-read", "bob;FULL_CONTROL bob;READ ann"),
        ] {
            assert_eq!(canned_acl(name, Some(&bob), Some(&ann)).unwrap().to_string(), want);
        }
        assert!(canned_acl("public", Some(&bob), None).is_err());
        for bad in ["bob", "id=-", "uri=http://x", "emailAddress=a@b"] {
            assert!(parse_grantee(bad).is_err(), "{bad}");
        }
    }
}
