//! Names the tokens that open a whole account, and those that did so in an earlier release.

use client::Cluster;
use device::Session;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::accounts::DeviceKind;
use proto::scopes::AccountScopes;
use proto::session_token::DeviceBounds;
use types::{DeviceId, ErrorKind, Login, Result};

use super::finding::Finding;
use crate::limits::DOCTOR_ACCOUNT_COUNT_MAX;

/// The caller's own, or everybody's for an administrator. A script may need such a token, so this check never fails.
pub async fn wide_tokens(session: &Session) -> Vec<Finding> {
    let find = async {
        let logins = match session.cluster.list_accounts().await {
            Err(e) if e.kind() == ErrorKind::Denied => Vec::from_iter(session.login().cloned()),
            accounts => accounts?.into_iter().map(|account| account.login).collect(),
        };
        stream::iter(logins)
            .map(|login| of_account(&session.cluster, login))
            .buffered(DOCTOR_ACCOUNT_COUNT_MAX)
            .try_concat()
            .await
    };
    match find.await {
        Ok(findings) => findings,
        Err(e) if e.kind() == ErrorKind::Denied => Vec::new(),
        Err(e) => vec![Finding::good("tokens", format!("not checked: {}", e.message()))],
    }
}

async fn of_account(cluster: &Cluster, login: Login) -> Result<Vec<Finding>> {
    let (mut tokens, now) = (cluster.list_devices(&login).await?, cluster.env.clock.wall());
    tokens.retain(|token| {
        token.kind == DeviceKind::Token
            && token.bounds == DeviceBounds::default()
            && token.expires.is_none_or(|end| now < end)
    });
    if tokens.is_empty() {
        return Ok(Vec::new());
    }
    let scopes = cluster.fetch_scopes(&login).await?;
    let lines = tokens.iter().filter_map(|token| describe(&scopes, token.id, &login));
    Ok(lines.map(|line| Finding::good("tokens", line)).collect())
}

/// A token's requests are not recorded, so only a credential that it has made proves a use beyond files.
fn describe(scopes: &AccountScopes, id: DeviceId, login: &Login) -> Option<String> {
    let token = scopes.find(id)?;
    let name = format!("{} ({id})", token.name);
    if !token.opens_only_files {
        return Some(format!("{name} opens the whole account of {login}; replace it if it only needs files"));
    }
    let advice = match scopes.made_by(id).any(|made| !made.is_link) {
        true => "it has made credentials, so replace it",
        false => "if it needs more, replace it",
    };
    token.is_narrowed.then(|| {
        format!("{name} of {login} opens only files since the upgrade; {advice}: cloudsync token create NAME --account")
    })
}
