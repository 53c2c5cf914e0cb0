//! Confirming an email address, and resetting a password by email.

use std::sync::Arc;

use axum::extract::State;
use http::StatusCode;
use proto::directory::{LetterPurpose, PeopleQuery, ProofStep};
use proto::inbox::OutgoingMail;
use serde::Deserialize;
use types::{ErrorKind, Login, reason};
use utoipa::ToSchema;

use crate::app::App;
use crate::limits::{CONFIRMATION_LETTER_TIME, LETTER_COUNT_MAX, RESET_LETTER_TIME};
use crate::problem::{Problem, Reason, Result};
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;

fn no_mail() -> Problem {
    Problem::new(Reason::Denied, "this service sends no email: ask an administrator")
}

/// Mails a link that confirms the address in your profile.
#[utoipa::path(post, path = "/email/send", tag = "session", responses((status = 204, description = "Sent"), Problem))]
pub async fn send_confirmation(State(app): State<Arc<App>>, visitor: Visitor) -> Result<StatusCode> {
    let ((mailer, url), login) = (app.mail().ok_or_else(no_mail)?, &visitor.login);
    must_own_address_alone(&visitor).await?;
    let issue = ProofStep::Issue(LetterPurpose::Confirm, CONFIRMATION_LETTER_TIME.as_millis() as u64);
    let letter = app.config.cluster.prove_address(login, issue).await?;
    let letter =
        letter.ok_or_else(|| Problem::invalid("your profile has no email address: add one first"))?;
    if !app.letters.admit(login) {
        return Err(Problem::new(
            Reason::Busy,
            format!("{LETTER_COUNT_MAX} emails were sent today: try again tomorrow"),
        ));
    }
    let site = &app.config.brand.name;
    let text = format!(
        "To confirm that this address belongs to the account {login} on {site}, open this link:\n\n  \
         {url}/confirm#{}\n\nIf that is not your account, ignore this email.\n",
        letter.token
    );
    mailer.send(&letter.address, &format!("Confirm your address for {site}"), text).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// A mailed token.
#[derive(Deserialize, ToSchema)]
pub struct Confirmation {
    token: String,
}

/// Confirms your address, so that others can find you by it and you can reset your password.
#[utoipa::path(
    post, path = "/email/confirm", tag = "session", request_body = Confirmation,
    responses((status = 204, description = "Confirmed"), Problem)
)]
pub async fn confirm(
    visitor: Visitor,
    JsonBody(Confirmation { token }): JsonBody<Confirmation>,
) -> Result<StatusCode> {
    must_own_address_alone(&visitor).await?;
    visitor.cluster.prove_address(&visitor.login, ProofStep::Confirm(token)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// An address that stood for two people could no longer be shared with. A limited token is refused too.
async fn must_own_address_alone(visitor: &Visitor) -> Result<()> {
    let address = visitor.cluster.fetch_account(&visitor.login).await?.email;
    let holders = visitor.cluster.find_people(Some(visitor.tenant()), PeopleQuery::Address(address)).await?;
    match holders.iter().all(|card| card.login == visitor.login) {
        true => Ok(()),
        false => Err(Problem::new(
            Reason::Exists,
            "this address belongs to another account: enter a different one",
        )
        .because(reason::address_taken())),
    }
}

/// Whose password was forgotten.
#[derive(Deserialize, ToSchema)]
pub struct Forgotten {
    /// A login or a confirmed email address.
    login: String,
}

/// Mails a link for choosing a new password, if there is such an account with a confirmed address. The response is the
/// same either way.
#[utoipa::path(
    post, path = "/password/forgot", tag = "session", request_body = Forgotten,
    responses((status = 204, description = "Accepted"), Problem)
)]
pub async fn forgot(
    State(app): State<Arc<App>>,
    JsonBody(Forgotten { login }): JsonBody<Forgotten>,
) -> Result<StatusCode> {
    app.mail().ok_or_else(no_mail)?;
    let name = login.trim();
    let mut cards = app.config.cluster.find_people(None, PeopleQuery::Address(name.to_owned())).await?;
    let logins = Vec::from_iter(
        Login::parse(name).into_iter().filter(|login| cards.iter().all(|card| card.login != *login)),
    );
    cards.extend(app.config.cluster.find_people(None, PeopleQuery::Logins(logins)).await?);
    // In the background, so that the time taken does not tell whether the account exists.
    for card in cards.into_iter().filter(|card| app.letters.admit(&card.login)) {
        let app = app.clone();
        env::task::spawn(async move {
            if let Err(problem) = send_reset(&app, &card.login).await {
                tracing::warn!(login = %card.login, ?problem, "a password reset was not sent");
            }
        });
    }
    Ok(StatusCode::NO_CONTENT)
}

async fn send_reset(app: &App, login: &Login) -> Result<()> {
    let ((mailer, url), site) = (app.mail().ok_or_else(no_mail)?, &app.config.brand.name);
    let valid_ms = RESET_LETTER_TIME.as_millis() as u64;
    let expires = Some(app.config.env.clock.agreed().plus(valid_ms));
    let issue = ProofStep::Issue(LetterPurpose::Reset, valid_ms);
    let Some(letter) = app.config.cluster.prove_address(login, issue).await? else { return Ok(()) };
    let text = format!(
        "To choose a new password for {login} on {site}, open this link within an hour:\n\n  {url}/reset#{login}:{}\n\n\
         If you did not ask for this, ignore this email. Your password stays as it is.\n",
        letter.token
    );
    let (to, subject) = (Some(letter.address), format!("Reset your password for {site}"));
    let mail = OutgoingMail { to, subject, text, expires, is_urgent: true };
    Ok(mailer.send_or_queue(&app.config.cluster, login, mail).await?)
}

/// A new password, and the proof that it may be set.
#[derive(Deserialize, ToSchema)]
pub struct PasswordReset {
    login: String,
    /// From the email.
    token: String,
    password: String,
}

/// Sets a new password. Devices stay signed in. Two-factor codes still apply.
#[utoipa::path(
    post, path = "/password/reset", tag = "session", request_body = PasswordReset,
    responses((status = 204, description = "Updated"), Problem)
)]
pub async fn reset(
    State(app): State<Arc<App>>,
    JsonBody(request): JsonBody<PasswordReset>,
) -> Result<StatusCode> {
    let PasswordReset { login, token, password } = request;
    match app.config.cluster.prove_address(&Login::parse(&login)?, ProofStep::Reset { token, password }).await
    {
        Err(e) if e.kind() == ErrorKind::NotFound => Err(Problem::new(
            Reason::Denied,
            "this email's link has expired or was used already: ask for a new one",
        )),
        done => Ok(done.map(|_| StatusCode::NO_CONTENT)?),
    }
}
