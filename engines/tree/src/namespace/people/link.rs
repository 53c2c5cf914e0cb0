//! Rows that link accounts to provider identities. Format: `docs/internals/formats/metadata-rows.md`.

use bytes::Bytes;
use proto::accounts::login_slot;
use proto::command::LEVEL_NEWEST;
use proto::provider::Subject;
use serde::{Deserialize, Serialize};
use types::{FeatureLevel, Login, Millis};

use crate::draft::Draft;
use crate::failure::Halt;
use crate::namespace::key::key;
use crate::namespace::table::Table;
use crate::row::{Row, load, rows};

/// An account's provider link and linking window.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkRow {
    /// The linked subject.
    pub subject: Option<Subject>,
    /// Until this time, a provider sign-in under this name becomes the linked subject.
    pub open: Millis,
    /// When the provider last vouched for the subject; 0 if that is not recorded. This and the rest are of level 17.
    pub confirmed: Millis,
    /// The subject's refresh token, encrypted with the tenant's key.
    pub token: Option<Bytes>,
    /// A hash of the groups that the account has been made to follow; 0 if unknown.
    pub groups: u64,
    /// The account is disabled, and only because the provider has not confirmed the subject.
    pub is_suspended: bool,
}

impl Row for LinkRow {
    const NAME: &'static str = "links";
    const VERSION: u8 = 2;

    fn version_at(level: FeatureLevel) -> u8 {
        if level < LEVEL_NEWEST { 1 } else { 2 }
    }

    fn to_plain(&self, version: u8) -> Vec<u8> {
        match version {
            1 => proto::encode_plain(&(&self.subject, self.open)),
            _ => proto::encode_plain(self),
        }
    }

    fn from_plain(version: u8, plain: &[u8]) -> types::Result<Self> {
        if version > 1 {
            return proto::decode_plain(plain);
        }
        let (subject, open) = proto::decode_plain(plain)?;
        Ok(Self { subject, open, ..Self::default() })
    }
}

/// The account that a provider subject last signed in to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubjectRow {
    /// The account's login.
    pub login: Login,
}

rows! {
    "subjects" = SubjectRow;
}

/// Key of a [`LinkRow`].
pub fn of_link(login: &Login) -> Vec<u8> {
    key(login_slot(login), Table::Link, &[login.as_str().as_bytes()])
}

/// Key of a [`SubjectRow`].
pub fn of_subject(subject: &Subject) -> Vec<u8> {
    key(subject.slot(), Table::Subject, &[&subject.hash()])
}

/// Leaves the account's state to whoever changes it now. Returns whether it was suspended.
pub(super) fn forget_suspension(draft: &mut Draft<'_>, login: &Login) -> Result<bool, Halt> {
    let Some(row) = load::<LinkRow>(draft, &of_link(login))?.filter(|row| row.is_suspended) else {
        return Ok(false);
    };
    draft.put(of_link(login), &LinkRow { is_suspended: false, ..row });
    Ok(true)
}
