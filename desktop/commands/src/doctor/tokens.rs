//! Names the tokens that open a whole account, since an app that only needs files should have an app password.

use client::Cluster;
use device::Session;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::accounts::DeviceKind;
use proto::session_token::DeviceBounds;
use types::{ErrorKind, Login, Result};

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
    if !tokens.is_empty() {
        let scopes = cluster.fetch_scopes(&login).await?;
        tokens.retain(|token| !scopes.find(token.id).is_some_and(|scope| scope.is_app));
    }
    let advice = "recommended if it only needs files: an app password";
    let lines = tokens
        .iter()
        .map(|token| format!("{} ({}) opens the whole account of {login}; {advice}", token.name, token.id));
    Ok(lines.map(|line| Finding::good("tokens", line)).collect())
}
