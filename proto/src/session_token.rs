//! The pass: what the cluster has found out about somebody who signed in, sealed by it and shown with every connection.
//!
//! No node keeps sessions. What a pass says was true at a position of the cluster's notices; a later notice about its
//! holder makes it worthless, and the holder gets another (decision 0028).

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{
    DeviceId, Error, ErrorCode, GroupName, Identity, Login, Millis, NamespaceId, Result, RevocationId,
    SecretId, TenantId,
};

use crate::groups::ADMINISTRATORS;
use crate::revocations::About;
use crate::seal::{self, ClusterSecret, Mac};
use crate::shares::{AccessRole, LinkTarget};

/// What every refusal says that comes of a pass alone: who has a token gets another pass and asks again.
pub const SIGN_IN_AGAIN: &str = "sign in again";

/// Who somebody is, and what of that decides about rights.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionToken {
    /// Whose account it is.
    pub login: Login,
    /// Whose data they work with.
    pub tenant: TenantId,
    /// What they have signed in with.
    pub device: DeviceId,
    /// What that may do at most.
    pub bounds: DeviceBounds,
    /// The groups they are in, also through other groups.
    pub groups: Vec<GroupName>,
    /// All of this was so when this was the newest notice.
    pub noticed: RevocationId,
    /// The newest one about any of it by then; 0 for none. Tickets from before it are worthless.
    pub changed: RevocationId,
    /// Not valid after this time.
    pub expires: Millis,
}

/// What a device may do of all that its owner may.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceBounds {
    /// No more than this role; `None` for all of the owner's rights.
    pub role: Option<AccessRole>,
    /// Only in these namespaces; empty for all.
    pub namespaces: Vec<NamespaceId>,
    /// Who comes with a link opens this and nothing else. Only passes have it, at their end: no row and no other message does.
    #[serde(skip)]
    pub opened: Option<LinkTarget>,
}

/// A request of somebody who has signed in at a door of a node, which shows their pass with each: its connections are shared.
/// Only nodes may; the answer is that to the request, and its raw bytes travel beside this.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AskFor {
    /// Sealed, as whoever asks has it.
    pub pass: Bytes,
    /// The verb of the request.
    pub method: u16,
    /// The question, encoded as it would be without this.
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
    /// True for somebody who administers people without a certificate.
    pub fn is_administrator(&self) -> bool {
        self.tenant == TenantId::FIRST && self.groups.iter().any(|group| group.as_str() == ADMINISTRATORS)
    }

    /// Its holder, as everywhere.
    pub fn identity(&self) -> Identity {
        Identity::User(self.login.to_string())
    }

    /// Whom tickets are made for: for this person, with the rights that they had from this notice on.
    pub fn reader(&self, changed: RevocationId) -> String {
        format!("user/{} {changed}", self.login)
    }

    /// What a notice can be about that makes it worthless.
    pub fn subjects(&self) -> impl Iterator<Item = About> {
        let groups = self.groups.iter().map(|group| About::Group(self.tenant, group.clone()));
        [About::Account(self.login.clone()), About::Device(self.device)].into_iter().chain(groups)
    }
}

impl ClusterSecret {
    /// Seals a pass. Only for who has just seen that it is true.
    pub fn seal_session_token(&self, pass: &SessionToken) -> Bytes {
        let mut sealed = crate::encode_plain(pass);
        if let Some(opened) = &pass.bounds.opened {
            sealed.extend(crate::encode_plain(opened));
        }
        let pass = sealed;
        let mac = self.mac(&[b"pass", &pass]);
        crate::encode_plain(&SealedSessionToken { pass, secret: self.id, mac }).into()
    }

    /// Reads a pass that came from outside; `Denied` when this cluster has not made it, or not with this secret.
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
        seal::check(self.mac(&[b"pass", &pass]), mac, String::new).map_err(|_| unknown())?;
        let (mut pass, rest): (SessionToken, _) = postcard::take_from_bytes(&pass).map_err(|_| unknown())?;
        if !rest.is_empty() {
            pass.bounds.opened = Some(crate::decode_plain(rest).map_err(|_| unknown())?);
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
            login: Login::parse("ann").unwrap(),
            tenant: TenantId(2),
            device: DeviceId(3),
            bounds: DeviceBounds {
                role: Some(AccessRole::Viewer),
                namespaces: vec![NamespaceId(4)],
                opened: None,
            },
            groups: vec![GroupName::parse("design").unwrap()],
            noticed: RevocationId(5),
            changed: RevocationId(3),
            expires: Millis(6),
        }
    }

    /// I-AUTH: whoever changes a byte of a pass has none.
    #[test]
    fn a_pass_is_good_as_it_was_made() {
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

    /// A build that knows no links refuses theirs, and reads all others.
    #[test]
    fn a_pass_of_a_link_says_what_it_opens() {
        let secret = ClusterSecret::first([7; 32]);
        let (namespace, inode) = (NamespaceId(4), types::InodeId(9));
        let opened = LinkTarget { namespace, inode, is_file: true, role: AccessRole::Viewer };
        let mut pass = pass();
        let plain = secret.seal_session_token(&pass);
        pass.bounds.opened = Some(opened);
        assert_eq!(secret.open_session_token(&secret.seal_session_token(&pass)), Ok(pass));
        let SealedSessionToken { pass, .. } = crate::decode_plain(&plain).unwrap();
        assert!(crate::decode_plain::<SessionToken>(&pass).is_ok(), "nothing is behind it");
    }

    #[test]
    fn a_pass_is_about_its_holder_and_groups() {
        let group = About::Group(TenantId(2), GroupName::parse("design").unwrap());
        let want = [About::Account(Login::parse("ann").unwrap()), About::Device(DeviceId(3)), group];
        assert_eq!(pass().subjects().collect::<Vec<_>>(), want);
        assert_eq!(pass().identity().to_string(), "user/ann");
    }
}
