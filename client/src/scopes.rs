//! App passwords, guests, and what each credential has made.

use proto::MessageTail;
use proto::accounts::{CreateDevice, DeviceToken, login_slot};
use proto::scopes::{AccountScopes, CreateAppPassword, CredentialScope, FetchScopes, PromoteGuest};
use types::{DeviceId, ErrorKind, Login, Result};

use crate::cluster::Cluster;

impl Cluster {
    /// Creates a credential that opens only the caller's files. It is listed as a device or as a token. `None` until all
    /// nodes are updated.
    pub async fn create_app_password(
        &self,
        login: &Login,
        new: CreateDevice,
        is_device: bool,
    ) -> Result<Option<DeviceToken>> {
        match self
            .ask(login_slot(login), &CreateAppPassword { new, is_device, tail: MessageTail::default() })
            .await
        {
            Err(e) if e.is_unknown_method() => Ok(None),
            created => Ok(Some(created?.token)),
        }
    }

    /// How far an account and its credentials reach. An older cluster lists none.
    pub async fn fetch_scopes(&self, login: &Login) -> Result<AccountScopes> {
        match self.ask(login_slot(login), &FetchScopes(login.clone(), MessageTail::default())).await {
            Err(e) if e.is_unknown_method() => Ok(AccountScopes::default()),
            scopes => scopes,
        }
    }

    /// Makes a guest a full member, and leaves a member as one. Administrators only.
    pub async fn promote_guest(&self, login: &Login) -> Result<()> {
        match self.fetch_scopes(login).await?.is_guest {
            true => self.ask(login_slot(login), &PromoteGuest(login.clone(), MessageTail::default())).await,
            false => Ok(()),
        }
    }

    /// Removes a credential, which may be gone already, and all that it has made except the caller's `own` device. Returns
    /// what went with it.
    pub async fn remove_with_made(
        &self,
        login: &Login,
        id: DeviceId,
        own: Option<DeviceId>,
    ) -> Result<Vec<CredentialScope>> {
        let mut ended = self.remove_made(login, id, own).await?;
        match self.remove_device(login, Some(id)).await {
            Err(e) if e.kind() != ErrorKind::NotFound || ended.is_empty() => return Err(e),
            _ if own == Some(id) => {}
            _ => ended.extend(self.remove_made(login, id, own).await?),
        }
        Ok(ended)
    }

    async fn remove_made(
        &self,
        login: &Login,
        maker: DeviceId,
        own: Option<DeviceId>,
    ) -> Result<Vec<CredentialScope>> {
        let mut removed = Vec::<CredentialScope>::new();
        loop {
            // They can make others until they are gone.
            let is_ended = |id: &DeviceId| *id == maker || removed.iter().any(|gone| gone.id == *id);
            let mut made = self.fetch_scopes(login).await?.credentials;
            made.retain(|one| Some(one.id) != own && one.makers.iter().any(is_ended));
            if made.is_empty() {
                return Ok(removed);
            }
            for one in made {
                match self.remove_device(login, Some(one.id)).await {
                    Err(e) if e.kind() != ErrorKind::NotFound => return Err(e),
                    _ => removed.push(one),
                }
            }
        }
    }
}
