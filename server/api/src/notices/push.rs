//! The Web Push subscription of the current session.

use axum::Json;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::{HeaderMap, StatusCode, header};
use proto::push::{PushChange, PushSubscription, Subscriber};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;

/// The notification settings of a session.
#[derive(Serialize, ToSchema)]
pub struct PushSettings {
    /// The `applicationServerKey` to subscribe with, in base64url. Null if notifications are turned off on this server.
    #[schema(required = true)]
    server_key: Option<String>,
    /// The endpoint that this session is subscribed with, if any.
    #[schema(required = true)]
    endpoint: Option<String>,
}

/// A subscription, as returned by the browser's `PushSubscription.toJSON()`.
#[derive(Deserialize, ToSchema)]
pub struct NewSubscription {
    /// An HTTPS URL at one of the allowed push services.
    endpoint: String,
    keys: SubscriptionKeys,
}

/// The keys that messages are encrypted with, in base64url.
#[derive(Deserialize, ToSchema)]
pub struct SubscriptionKeys {
    /// The browser's P-256 public key.
    p256dh: String,
    /// The 16-byte authentication secret.
    auth: String,
}

/// Returns the notification settings of this session.
#[utoipa::path(get, path = "/push", tag = "live", responses((status = 200, body = PushSettings), Problem))]
pub async fn show(visitor: Visitor) -> Result<Json<PushSettings>> {
    let status = visitor.cluster.fetch_push(subscriber(&visitor)).await?;
    Ok(Json(PushSettings {
        server_key: status.server_key.map(|key| URL_SAFE_NO_PAD.encode(key)),
        endpoint: status.subscription.map(|subscription| subscription.endpoint),
    }))
}

/// Turns notifications on for this session, replacing any earlier subscription.
#[utoipa::path(
    put, path = "/push", tag = "live", request_body = NewSubscription,
    responses((status = 204, description = "Notifications are on"), Problem)
)]
pub async fn subscribe(
    visitor: Visitor,
    headers: HeaderMap,
    JsonBody(new): JsonBody<NewSubscription>,
) -> Result<StatusCode> {
    let subscription = PushSubscription {
        endpoint: new.endpoint,
        public_key: decode_key("p256dh", &new.keys.p256dh)?,
        auth_secret: decode_key("auth", &new.keys.auth)?,
        contact: contact(&headers),
    };
    visitor.cluster.change_push(subscriber(&visitor), PushChange::Subscribe(subscription)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Turns notifications off for this session.
#[utoipa::path(delete, path = "/push", tag = "live", responses((status = 204, description = "Notifications are off"), Problem))]
pub async fn unsubscribe(visitor: Visitor) -> Result<StatusCode> {
    visitor.cluster.change_push(subscriber(&visitor), PushChange::Unsubscribe).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn subscriber(visitor: &Visitor) -> Subscriber {
    Subscriber { login: visitor.login.clone(), device: visitor.device }
}

fn decode_key<T: TryFrom<Vec<u8>>>(name: &str, text: &str) -> Result<T> {
    let key = URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok().and_then(|bytes| bytes.try_into().ok());
    key.ok_or_else(|| Problem::invalid(format!("`keys.{name}` is not base64url or has the wrong length")))
}

/// The web app's own address. Push services expect `https:`, even from an app on localhost.
fn contact(headers: &HeaderMap) -> Option<String> {
    let (_, host) = headers.get(header::ORIGIN)?.to_str().ok()?.split_once("://")?;
    Some(format!("https://{host}"))
}
