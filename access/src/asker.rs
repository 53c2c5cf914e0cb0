//! Who asks.

use proto::session_token::SessionToken;
use types::{Identity, TenantId};

/// Who asks: an identity, and what the cluster has found out about it when it signed in.
#[derive(Clone, Copy, Debug)]
pub struct Asker<'a> {
    pub(crate) identity: &'a Identity,
    pub(crate) pass: Option<&'a SessionToken>,
}

impl<'a> From<&'a Identity> for Asker<'a> {
    fn from(identity: &'a Identity) -> Self {
        Self { identity, pass: None }
    }
}

impl<'a> From<(&'a Identity, Option<&'a SessionToken>)> for Asker<'a> {
    fn from((identity, pass): (&'a Identity, Option<&'a SessionToken>)) -> Self {
        Self { identity, pass }
    }
}

impl Asker<'_> {
    /// Whose data they work with. Who comes with a certificate is of the first tenant.
    pub(crate) fn tenant(&self) -> TenantId {
        self.pass.map_or(TenantId::FIRST, |pass| pass.tenant)
    }

    /// True for a device that may do whatever its owner may.
    pub(crate) fn is_whole(&self) -> bool {
        self.pass.is_none_or(|pass| pass.bounds == Default::default())
    }

    /// True for who administers people without a certificate.
    pub(crate) fn is_administrator(&self) -> bool {
        self.is_whole() && self.pass.is_some_and(SessionToken::is_administrator)
    }
}
