//! The caller's own account: profile and two-factor authentication.

use axum::Json;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::StatusCode;
use proto::accounts::AccountChange;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;

/// A profile update.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct ProfileChange {
    /// Unchanged if omitted.
    name: Option<String>,
    /// Unchanged if omitted.
    email: Option<String>,
}

/// Updates your display name or email address.
#[utoipa::path(
    post, path = "/profile", tag = "session", request_body = ProfileChange,
    responses((status = 204, description = "Updated"), Problem)
)]
pub async fn describe(
    visitor: Visitor,
    JsonBody(ProfileChange { name, email }): JsonBody<ProfileChange>,
) -> Result<StatusCode> {
    let change = AccountChange::Describe { name, email };
    visitor.cluster.change_account(&visitor.login, change).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Enrolment data for an authenticator app.
#[derive(Clone, Serialize, ToSchema)]
pub struct Authenticator {
    /// The secret, for manual entry.
    secret: String,
    /// The secret as a URI, for a QR code.
    uri: String,
    /// To be sent back with the first code.
    sealed: String,
}

/// Starts two-factor enrolment. Nothing changes until a code confirms it.
#[utoipa::path(post, path = "/codes/new", tag = "session", responses((status = 200, body = Authenticator), Problem))]
pub async fn prepare_codes(visitor: Visitor) -> Result<Json<Authenticator>> {
    let prepared = visitor.cluster.prepare_codes(&visitor.login).await?;
    let label: String = form_urlencoded::byte_serialize(visitor.login.as_str().as_bytes()).collect();
    let uri = format!("otpauth://totp/CloudSync:{label}?secret={}&issuer=CloudSync", prepared.secret);
    Ok(Json(Authenticator { secret: prepared.secret, uri, sealed: STANDARD.encode(&prepared.sealed) }))
}

/// The first code from a new authenticator.
#[derive(Clone, Deserialize, ToSchema)]
pub struct FirstCode {
    code: String,
    /// The value returned when enrolment started.
    sealed: String,
}

/// Recovery codes for signing in without the authenticator.
#[derive(Clone, Serialize, ToSchema)]
pub struct RecoveryCodes {
    /// Single-use codes. Returned only once.
    codes: Vec<String>,
}

/// Enables two-factor authentication.
#[utoipa::path(
    post, path = "/codes", tag = "session", request_body = FirstCode,
    responses((status = 200, body = RecoveryCodes), Problem)
)]
pub async fn use_codes(
    visitor: Visitor,
    JsonBody(payload): JsonBody<FirstCode>,
) -> Result<Json<RecoveryCodes>> {
    let sealed = STANDARD.decode(&payload.sealed);
    let sealed = sealed
        .map_err(|_| Problem::invalid("'sealed' does not match the value returned during setup"))?
        .into();
    let change = AccountChange::UseCodes { code: payload.code, sealed };
    let changed = visitor.cluster.change_account(&visitor.login, change).await?;
    Ok(Json(RecoveryCodes { codes: changed.secrets }))
}

/// The code that confirms disabling two-factor authentication.
#[derive(Clone, Deserialize, ToSchema)]
pub struct LastCode {
    /// An authenticator code or recovery code.
    code: String,
}

/// Disables two-factor authentication.
#[utoipa::path(
    post, path = "/codes/end", tag = "session", request_body = LastCode,
    responses((status = 204, description = "One-time codes are off"), Problem)
)]
pub async fn drop_codes(
    visitor: Visitor,
    JsonBody(LastCode { code }): JsonBody<LastCode>,
) -> Result<StatusCode> {
    visitor.cluster.change_account(&visitor.login, AccountChange::DropCodes { code }).await?;
    Ok(StatusCode::NO_CONTENT)
}
