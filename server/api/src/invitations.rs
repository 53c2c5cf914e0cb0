//! Email invitations for people without an account.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use http::HeaderMap;
use net::HttpPeer;
use serde::{Deserialize, Serialize};
use types::Login;
use utoipa::ToSchema;

use crate::app::App;
use crate::input::JsonBody;
use crate::mail::read_address;
use crate::origin::public_url_of;
use crate::problem::{Problem, Reason, Result};
use crate::visitor::Visitor;

/// The person to invite.
#[derive(Deserialize, ToSchema)]
pub struct Invitation {
    /// The email address, which also becomes the login name.
    email: String,
}

/// The result of an invitation.
#[derive(Serialize, ToSchema)]
pub struct Invited {
    /// The login name to share with.
    login: String,
    /// A URL for choosing a password, returned only once. Until it is used, anyone who has it can sign in as
    /// this user.
    url: String,
    /// Whether the URL was emailed. If not, send it yourself.
    is_sent: bool,
}

/// Creates an account for an invitee. Fails with `denied` if only administrators may invite.
#[utoipa::path(
    post, path = "/invitations", tag = "sharing", request_body = Invitation,
    responses((status = 200, body = Invited), Problem)
)]
pub async fn invite(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
    JsonBody(Invitation { email }): JsonBody<Invitation>,
) -> Result<Json<Invited>> {
    if !app.config.can_invite || visitor.link_target.is_some() {
        return Err(Problem::new(
            Reason::Denied,
            "invitations are disabled: ask an administrator to create the account",
        ));
    }
    let email = email.trim();
    read_address(email)?;
    let login = Login::parse(email)?;
    app.inviters.count(&visitor.login)?;
    let password = app.config.cluster.invite(&login, &visitor.login).await?;
    let address = public_url_of(app.config.address.as_deref(), peer, &headers);
    let url = format!("{address}/join#{login}:{password}");
    let text = format!(
        "{by} invites you to share files on {address}.\n\nOpen this address and choose a password:\n\n  {url}\n\n\
         From then on you sign in as {login}.\n",
        by = visitor.login
    );
    // Email only the configured public URL, since a request's host is untrusted.
    let is_sent = match app.config.mailer.as_ref().filter(|_| app.config.address.is_some()) {
        Some(mailer) => {
            let sent = mailer.send(email, &format!("{} invites you", visitor.login), text).await;
            sent.inspect_err(|e| tracing::warn!("an invitation was not sent: {e}")).is_ok()
        }
        None => false,
    };
    Ok(Json(Invited { login: login.to_string(), url, is_sent }))
}
