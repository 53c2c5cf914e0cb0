//! The caller being authorized.

use proto::session_token::SessionScope;
use proto::session_token::SessionToken;
use types::{Identity, TenantId};

/// A caller: its identity and any session claims.
#[derive(Clone, Copy, Debug)]
pub struct AuthSubject<'a> {
    pub(crate) identity: &'a Identity,
    pub(crate) pass: Option<&'a SessionToken>,
}

impl<'a> From<&'a Identity> for AuthSubject<'a> {
    fn from(identity: &'a Identity) -> Self {
        Self { identity, pass: None }
    }
}

impl<'a> From<(&'a Identity, Option<&'a SessionToken>)> for AuthSubject<'a> {
    fn from((identity, pass): (&'a Identity, Option<&'a SessionToken>)) -> Self {
        Self { identity, pass }
    }
}

impl AuthSubject<'_> {
    /// The caller's tenant. Certificate holders belong to the first.
    pub(crate) fn tenant(&self) -> TenantId {
        self.pass.map_or(TenantId::FIRST, |pass| pass.tenant)
    }

    pub(crate) fn scope(&self) -> SessionScope {
        self.pass.map(|pass| pass.scope).unwrap_or_default()
    }

    /// Whether the device has all its owner's permissions.
    pub(crate) fn is_unrestricted(&self) -> bool {
        self.pass.is_none_or(|pass| pass.bounds == Default::default())
    }

    pub(crate) fn is_provisioner(&self) -> bool {
        self.pass.is_some_and(SessionToken::is_provisioner)
    }

    /// Whether the caller administers accounts through group membership.
    pub(crate) fn is_administrator(&self) -> bool {
        self.pass.is_some_and(SessionToken::is_administrator)
    }
}
