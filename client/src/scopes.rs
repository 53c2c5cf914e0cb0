//! App passwords, guests, and what each credential has made.

use proto::accounts::{CreateDevice, DeviceToken, login_slot};
use proto::handouts::NotedHandout;
use proto::scopes::{
    AccountScopes, CreateAccountToken, CreateAppPassword, CredentialScope, FetchScopes, PromoteGuest,
};
use types::{DeviceId, ErrorKind, Login, Result};

use crate::cluster::Cluster;

/// What became of the things that a removed credential had made.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct EndedWithDevice {
    /// The credentials and links that have ended.
    pub credentials: Vec<CredentialScope>,
    /// The access of others that has ended.
    pub handouts: Vec<NotedHandout>,
    /// Invited accounts, and the access that the caller may not end.
    pub remaining: Vec<NotedHandout>,
}

impl Cluster {
    /// Creates a credential that opens only the caller's files. It is listed as a device or as a token.
    pub async fn create_app_password(
        &self,
        login: &Login,
        new: CreateDevice,
        is_device: bool,
    ) -> Result<DeviceToken> {
        Ok(self.ask(login_slot(login), &CreateAppPassword { new, is_device }).await?.token)
    }

    /// Creates an API token that can do all that the caller can, within its bounds.
    pub async fn create_account_token(&self, login: &Login, new: CreateDevice) -> Result<DeviceToken> {
        Ok(self.ask(login_slot(login), &CreateAccountToken(new)).await?.token)
    }

    /// How far an account and its credentials reach.
    pub async fn fetch_scopes(&self, login: &Login) -> Result<AccountScopes> {
        self.ask(login_slot(login), &FetchScopes(login.clone())).await
    }

    /// Makes a guest a full member, and leaves a member as one. Administrators only.
    pub async fn promote_guest(&self, login: &Login) -> Result<()> {
        match self.fetch_scopes(login).await?.is_guest {
            true => self.ask(login_slot(login), &PromoteGuest(login.clone())).await,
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
    ) -> Result<EndedWithDevice> {
        let mut ended =
            EndedWithDevice { credentials: self.remove_made(login, id, own).await?, ..Default::default() };
        // Another device goes first, so that it gives out nothing more. The caller's own is needed until the end.
        let mut missing = None;
        if own != Some(id) {
            match self.sign_out_device(login, Some(id)).await {
                Err(e) if e.kind() != ErrorKind::NotFound => return Err(e),
                removed => missing = removed.err(),
            }
            ended.credentials.extend(self.remove_made(login, id, own).await?);
        }
        let makers = Vec::from_iter(ended.credentials.iter().map(|one| one.id).chain([id]));
        let mut handouts = self.list_handouts(login, &makers).await?;
        handouts.retain(|noted| own == Some(id) || noted.makers.last() != own.as_ref());
        if let Some(missing) = missing.filter(|_| ended.credentials.is_empty() && handouts.is_empty()) {
            return Err(missing);
        }
        for noted in handouts {
            match self.end_handout(noted.handout.clone()).await? && noted.copies.is_some() {
                true => ended.handouts.push(noted),
                false => ended.remaining.push(noted),
            }
        }
        if own == Some(id) {
            self.sign_out_device(login, own).await?;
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
                match self.sign_out_device(login, Some(one.id)).await {
                    Err(e) if e.kind() != ErrorKind::NotFound => return Err(e),
                    _ => removed.push(one),
                }
            }
        }
    }
}
