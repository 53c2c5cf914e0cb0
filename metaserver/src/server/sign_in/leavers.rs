//! Whom an administrator cannot enable, because a directory or the identity provider decides (I-ROSTER).

use proto::accounts::AccountState;
use proto::groups::{ListMembers, group_slot};
use proto::people::AccountEdit;
use proto::roster::{DirectoryFeed, PROVISIONERS, PersonRecord};
use types::{Error, ErrorKind, GroupName, Result, TenantId};

use super::SignIns;

impl SignIns {
    /// The edits that enable an account. It leaves a directory that has disabled it and has been given up.
    pub(in super::super) async fn enabling(&self, person: &PersonRecord) -> Result<Vec<AccountEdit>> {
        let login = &person.info.login;
        if let Some(reason) = self.barrier(person).await? {
            return Err(Error::conflict(match person.info.state {
                AccountState::Deleted(_) => format!(
                    "`cloudsync admin user disable {login}` undoes the deletion and keeps the account closed. {reason}"
                ),
                _ => reason,
            }));
        }
        let leave = disabled_by(person).map(|_| AccountEdit::LeaveDirectory);
        Ok(leave.into_iter().chain([AccountEdit::SetState(AccountState::Active)]).collect())
    }

    /// Why somebody else keeps this account closed, and what to do about it.
    pub(in super::super) async fn barrier(&self, person: &PersonRecord) -> Result<Option<String>> {
        let login = &person.info.login;
        let is_from_ldap = self.has_directory() && person.profile.is_from(DirectoryFeed::Ldap);
        Ok(match disabled_by(person) {
            Some(DirectoryFeed::Ldap) if is_from_ldap => Some(format!(
                "LDAP has disabled or removed {login}: enable them there. If you have given up LDAP, remove the [ldap] \
                 table first"
            )),
            Some(DirectoryFeed::Scim) if self.uses_scim(person.info.tenant).await? => Some(format!(
                "SCIM has disabled or deleted {login}: enable them there, at the identity provider. If you have given up \
                 SCIM, run `cloudsync group remove {PROVISIONERS} cloudsync-scim-{}` first, and leave that group empty",
                person.info.tenant
            )),
            _ if person.is_suspended && self.has_provider() && !is_from_ldap => Some(format!(
                "the identity provider has not confirmed {login}: their next single sign-on enables the account. If you \
                 have given up the provider, remove the [sign_in] table first"
            )),
            _ => None,
        })
    }

    /// SCIM has no table to remove, so it is given up by emptying its group. Without one, an administrator's token feeds it.
    async fn uses_scim(&self, tenant: TenantId) -> Result<bool> {
        let list = ListMembers { tenant, group: GroupName::parse(PROVISIONERS)?, after: None };
        match self.server.ask_slot(group_slot(tenant), &list).await {
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(true),
            page => Ok(!page?.members.is_empty()),
        }
    }
}

/// An account list is an administrator's own word, so it does not count.
fn disabled_by(person: &PersonRecord) -> Option<DirectoryFeed> {
    let source = person.profile.source.as_ref()?;
    (!source.is_active() && source.feed != DirectoryFeed::List).then_some(source.feed)
}
