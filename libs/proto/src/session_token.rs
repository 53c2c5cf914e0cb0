//! Session tokens: the cluster's authenticated claims about a signed-in user, presented on every connection.
//!
//! Nodes keep no session state. A token's claims hold as of a position in the revocation log. A later
//! revocation for its holder invalidates it, and the holder gets a new one (decision 0028).

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{
    DeviceId, Error, ErrorCode, GroupName, Identity, Login, Millis, NamespaceId, Result, RevocationId,
    SecretId, TenantId,
};

use crate::audit::Actor;
use crate::groups::ADMINISTRATORS;
use crate::revocations::About;
use crate::seal::{self, ClusterSecret, Mac};
use crate::shares::{AccessRole, LinkTarget};

/// Text in every error caused only by a stale session token. A client with a device token renews and retries.
pub const SIGN_IN_AGAIN: &str = "sign in again";

/// A user's identity and the claims used for authorization.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionToken {
    /// The account's login.
    pub login: Login,
    /// The account's tenant.
    pub tenant: TenantId,
    /// The device used to sign in.
    pub device: DeviceId,
    /// Upper bound on that device's permissions.
    pub bounds: DeviceBounds,
    /// Direct and indirect group memberships.
    pub groups: Vec<GroupName>,
    /// Since when the user has been in each of those.
    pub joined: Vec<Millis>,
    /// The revocation log position at which these claims held.
    pub noticed: RevocationId,
    /// The latest revocation affecting these claims at that position, or 0. Older tickets are invalid.
    pub changed: RevocationId,
    /// Not valid after this time.
    pub expires: Millis,
    /// What narrows it beyond its bounds. Serialized only at the end of a sealed token.
    #[serde(skip)]
    pub scope: SessionScope,
    /// The person who uses a link to a file that was shared with them. Serialized like the scope.
    #[serde(skip)]
    pub recipient: Option<Login>,
}

/// What keeps a session from the rest of the cluster (I-SCOPE). Level 16.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionScope {
    /// Its credential opens only files: an app password, or a token for which no more was asked.
    pub is_app: bool,
    /// Its account is a guest's.
    pub is_guest: bool,
    /// It can only set up the second factor that its account is required to have.
    pub needs_codes: bool,
}

/// Restricts a device to a subset of its owner's permissions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceBounds {
    /// The highest role allowed; `None` for no restriction.
    pub role: Option<AccessRole>,
    /// Only in these namespaces; empty for all.
    pub namespaces: Vec<NamespaceId>,
    /// For a link session, the only target that it can access. Serialized only at the end of a session token,
    /// never in rows or other messages.
    #[serde(skip)]
    pub opened: Option<LinkTarget>,
}

/// The caller for whom a front end asks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Represented {
    /// A user, by their encoded session token. The request has their rights.
    Session(Bytes),
    /// Somebody whom a bucket's policy or an ACL has admitted to this request, for which the node lends its rights.
    Admitted(Actor),
}

/// Wraps a request that a front end sends for somebody else. The node's connections are shared, so each
/// request names its caller. Nodes only. The body and the response are those of the inner request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AskFor {
    /// Whose request it is.
    pub who: Represented,
    /// The inner request's method.
    pub method: u16,
    /// The inner request, in its usual encoding.
    pub header: Bytes,
}

#[derive(Serialize, Deserialize)]
struct SealedSessionToken {
    #[serde(with = "serde_bytes")]
    pass: Vec<u8>,
    secret: SecretId,
    #[serde(with = "serde_bytes")]
    mac: Mac,
}

impl SessionToken {
    /// Whether the user administers accounts through group membership rather than a certificate.
    pub fn is_administrator(&self) -> bool {
        self.is_whole()
            && self.tenant == TenantId::FIRST
            && self.groups.iter().any(|group| group.as_str() == ADMINISTRATORS)
    }

    /// Whether it feeds its tenant's people and groups.
    pub fn is_provisioner(&self) -> bool {
        self.is_whole() && self.groups.iter().any(|group| group.as_str() == crate::roster::PROVISIONERS)
    }

    /// Whether it has all the powers of a full member's account.
    pub fn is_whole(&self) -> bool {
        self.bounds == DeviceBounds::default() && self.scope == SessionScope::default()
    }

    /// The holder's identity.
    pub fn identity(&self) -> Identity {
        Identity::User(self.login.to_string())
    }

    /// The reader that tickets are bound to: this user, with the permissions in effect since this revocation.
    pub fn reader(&self, changed: RevocationId) -> String {
        format!("user/{} {changed}", self.login)
    }

    /// The revocation subjects that invalidate this token.
    pub fn subjects(&self) -> impl Iterator<Item = About> {
        let groups = self.groups.iter().map(|group| About::Group(self.tenant, group.clone()));
        let rules = About::sessions_of(self.tenant, self.bounds.opened.is_some());
        let recipient = self.recipient.clone().map(About::Account);
        [About::Account(self.login.clone()), About::Device(self.device), rules]
            .into_iter()
            .chain(groups)
            .chain(recipient)
    }
}

impl ClusterSecret {
    /// Issues a session token. The caller must have just verified its claims.
    pub fn seal_session_token(&self, pass: &SessionToken) -> Bytes {
        let mut sealed = crate::encode_plain(pass);
        if let Some(opened) = &pass.bounds.opened {
            sealed.extend(crate::encode_plain(opened));
            sealed.extend(pass.recipient.iter().flat_map(crate::encode_plain));
        } else if pass.scope != SessionScope::default() {
            sealed.extend(crate::encode_plain(&pass.scope));
        }
        let pass = sealed;
        let mac = self.mac(&[b"session", &pass]);
        crate::encode_plain(&SealedSessionToken { pass, secret: self.id, mac }).into()
    }

    /// Verifies an untrusted session token; `Denied` unless it was issued with this cluster secret.
    pub fn open_session_token(&self, sealed: &[u8]) -> Result<SessionToken> {
        let unknown = || {
            Error::denied(format!(
                "the pass was not made by this cluster: {SIGN_IN_AGAIN} with `cloudsync login`"
            ))
            .with_code(ErrorCode::SignInAgain)
        };
        let SealedSessionToken { pass, secret, mac } = crate::decode_plain(sealed).map_err(|_| unknown())?;
        if secret != self.id {
            return Err(unknown());
        }
        seal::check(self.mac(&[b"session", &pass]), mac, String::new).map_err(|_| unknown())?;
        let (mut pass, rest): (SessionToken, _) = postcard::take_from_bytes(&pass).map_err(|_| unknown())?;
        // A link's target is longer than a scope.
        if rest.len() == size_of::<SessionScope>() {
            pass.scope = crate::decode_plain(rest).map_err(|_| unknown())?;
        } else if !rest.is_empty() {
            let (opened, rest) = postcard::take_from_bytes(rest).map_err(|_| unknown())?;
            let recipient = (!rest.is_empty()).then(|| crate::decode_plain(rest));
            (pass.bounds.opened, pass.recipient) =
                (Some(opened), recipient.transpose().map_err(|_| unknown())?);
        }
        Ok(pass)
    }
}

#[cfg(test)]
mod tests {
    use types::ErrorKind;

    use super::*;

    fn pass() -> SessionToken {
        SessionToken {
            scope: Default::default(),
            recipient: None,
            login: Login::parse("ann").unwrap(),
            tenant: TenantId(2),
            device: DeviceId(3),
            bounds: DeviceBounds {
                role: Some(AccessRole::Viewer),
                namespaces: vec![NamespaceId(4)],
                opened: None,
            },
            groups: vec![GroupName::parse("design").unwrap()],
            joined: vec![Millis(1)],
            noticed: RevocationId(5),
            changed: RevocationId(3),
            expires: Millis(6),
        }
    }

    /// I-AUTH: changing any byte invalidates a session token.
    #[test]
    fn a_modified_session_token_is_rejected() {
        let secret = ClusterSecret::first([7; 32]);
        let sealed = secret.seal_session_token(&pass());
        assert_eq!(secret.open_session_token(&sealed), Ok(pass()));
        for at in 0..sealed.len() {
            let mut changed = sealed.to_vec();
            changed[at] ^= 1;
            assert_eq!(secret.open_session_token(&changed).unwrap_err().kind(), ErrorKind::Denied, "{at}");
            assert!(secret.open_session_token(&sealed[..at]).is_err(), "{at}");
        }
        for other in [ClusterSecret::first([8; 32]), ClusterSecret { id: SecretId(2), ..secret.clone() }] {
            assert!(other.open_session_token(&sealed).is_err());
        }
    }

    /// A build without link support rejects link sessions and accepts all others.
    #[test]
    fn a_link_session_token_names_its_target() {
        let secret = ClusterSecret::first([7; 32]);
        let (namespace, inode) = (NamespaceId(4), types::InodeId(9));
        let opened = LinkTarget { namespace, inode, is_file: true, role: AccessRole::Viewer };
        let mut pass = pass();
        let plain = secret.seal_session_token(&pass);
        pass.bounds.opened = Some(opened);
        assert_eq!(secret.open_session_token(&secret.seal_session_token(&pass)), Ok(pass));
        let SealedSessionToken { pass, .. } = crate::decode_plain(&plain).unwrap();
        assert!(crate::decode_plain::<SessionToken>(&pass).is_ok(), "it has no trailing bytes");
    }

    #[test]
    fn a_session_token_is_revoked_through_its_holder_and_groups() {
        let group = About::Group(TenantId(2), GroupName::parse("design").unwrap());
        let rules = About::sessions_of(TenantId(2), false);
        let want = [About::Account(Login::parse("ann").unwrap()), About::Device(DeviceId(3)), rules, group];
        assert_eq!(pass().subjects().collect::<Vec<_>>(), want);
        assert_eq!(pass().identity().to_string(), "user/ann");
    }
}
