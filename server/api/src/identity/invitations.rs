//! Email invitations for people without an account.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use http::HeaderMap;
use net::HttpPeer;
use proto::directory::{LetterPurpose, PeopleQuery, ProofStep};
use serde::{Deserialize, Serialize};
use types::limits::LINK_MESSAGE_SIZE_MAX;
use types::{Login, reason};
use utoipa::ToSchema;

use crate::app::App;
use crate::identity::people::Cards;
use crate::limits::{CONFIRMATION_LETTER_TIME, INVITATION_COUNT_MAX};
use crate::notices::mail::read_address;
use crate::problem::{Problem, Reason, Result};
use crate::request::input::JsonBody;
use crate::request::origin::public_url_of;
use crate::request::visitor::Visitor;

/// The person to invite.
#[derive(Deserialize, ToSchema)]
pub struct Invitation {
    /// The email address, which also becomes the login name.
    email: String,
    /// Invites a full member instead of a guest. Administrators only.
    as_member: Option<bool>,
    /// The name of the file or folder that is about to be shared, for the email.
    item: Option<String>,
    /// Goes into the email; at most 1,000 bytes.
    message: Option<String>,
}

/// The result of an invitation.
#[derive(Serialize, ToSchema)]
pub struct Invited {
    /// The login name to share with.
    login: String,
    /// A URL for choosing a password, returned only once. Until it is used, anyone who has it can sign in as
    /// this user, so it leaves the account pending.
    url: String,
    /// Whether the URL was emailed. If not, send it yourself.
    is_sent: bool,
    /// The mail server did not take the email.
    has_failed: bool,
}

/// Creates a guest's account for an invitee. Fails with `denied` if only administrators may invite.
#[utoipa::path(
    post, path = "/invitations", tag = "sharing", request_body = Invitation,
    responses((status = 200, body = Invited), Problem)
)]
pub async fn invite(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    headers: HeaderMap,
    visitor: Visitor,
    JsonBody(Invitation { email, as_member, item, message }): JsonBody<Invitation>,
) -> Result<Json<Invited>> {
    if !app.config.can_invite || visitor.link_target.is_some() {
        return Err(Problem::new(
            Reason::Denied,
            "invitations are disabled: ask an administrator to create the account",
        )
        .because(reason::no_invitations()));
    }
    if !app.session_claims(&visitor).is_some_and(|claims| claims.is_whole()) {
        return Err(Problem::new(
            Reason::Denied,
            "guests, app passwords and limited tokens cannot invite: ask a member, or sign in",
        ));
    }
    let as_member = as_member == Some(true);
    if as_member && !visitor.is_administrator() {
        return Err(Problem::new(Reason::Denied, "only an administrator can invite a full member"));
    }
    let (email, offer) = (email.trim(), describe_offer(item, message)?);
    read_address(email)?;
    let login = Login::parse(email)?;
    if let Some(known) =
        visitor.cluster.find_people(None, PeopleQuery::Address(email.to_owned())).await?.first()
    {
        let text = format!("{email} already belongs to {}: share with them instead", known.login);
        return Err(Problem::new(Reason::Exists, text));
    }
    if !app.invitations.admit(&visitor.login) {
        let text = format!("you have invited {INVITATION_COUNT_MAX} people today: try again tomorrow");
        return Err(Problem::new(Reason::Busy, text));
    }
    let password = app.config.cluster.invite(&login, &visitor.login).await?;
    app.config.cluster.note_invitation((&visitor.login, visitor.device), &login).await?;
    if as_member {
        visitor.cluster.promote_guest(&login).await?;
    }
    let url =
        format!("{}/join#{login}:{password}", public_url_of(app.config.address.as_deref(), peer, &headers));
    let sent = send(&app, &visitor.login, (&login, email), (&url, &offer)).await;
    let has_failed = sent.is_err();
    let is_sent =
        sent.inspect_err(|problem| tracing::warn!(?problem, "an invitation was not sent")).unwrap_or(false);
    Ok(Json(Invited { login: login.to_string(), url, is_sent, has_failed }))
}

/// The paragraphs that say what is shared, and why.
fn describe_offer(item: Option<String>, message: Option<String>) -> Result<String> {
    if item.iter().chain(&message).any(|text| text.len() > LINK_MESSAGE_SIZE_MAX) {
        return Err(Problem::invalid(format!("a message must have at most {LINK_MESSAGE_SIZE_MAX} bytes")));
    }
    let item = item.map(|name| format!("Shared with you: {}", types::printable(name)));
    let parts = item.into_iter().chain(message).filter(|text| !text.trim().is_empty());
    Ok(parts.map(|text| text.trim().to_owned() + "\n\n").collect())
}

/// Mails an invitation, if emails can be sent. Only the email has the token that proves the address.
async fn send(
    app: &App,
    by: &Login,
    (login, email): (&Login, &str),
    (url, offer): (&str, &str),
) -> Result<bool> {
    let Some((mailer, address)) = app.mail() else { return Ok(false) };
    let issue = ProofStep::Issue(LetterPurpose::Reset, CONFIRMATION_LETTER_TIME.as_millis() as u64);
    let letter = app.config.cluster.prove_address(login, issue).await.ok().flatten();
    let token = letter.map(|letter| format!(":{}", letter.token)).unwrap_or_default();
    let by = Cards::load(app, vec![by.to_string()]).await?.name(by.as_str());
    let text = format!(
        "{by} invites you to share files on {address}.\n\n{offer}Open this address and choose a password:\n\n  {url}{token}\n\n\
         From then on you sign in as {login}.\n"
    );
    mailer.send(email, &format!("{by} invites you"), text).await?;
    Ok(true)
}
