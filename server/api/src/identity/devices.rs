//! A user's signed-in devices.

use axum::Json;
use axum::extract::Path;
use http::StatusCode;
use proto::accounts::DeviceKind;
use proto::handouts::{Handout, NotedHandout};
use serde::Deserialize;
use serde::Serialize;
use types::{DeviceId, ErrorKind};
use utoipa::IntoParams;
use utoipa::ToSchema;

use crate::problem::{Problem, Reason, Result};
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// The kind of credential.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum SignedInKind {
    /// A browser or a machine.
    Device,
    /// A program or a script.
    Token,
    /// An S3 access key.
    Key,
    /// A password that was made for an app.
    AppPassword,
}

/// A device, token or access key.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Device {
    id: String,
    name: String,
    kind: SignedInKind,
    /// Creation time, in milliseconds since 1970.
    created: u64,
    /// The day on which it was last used.
    used: u64,
    #[schema(required = true)]
    expires: Option<u64>,
    /// Whether this device made the request.
    is_this: bool,
    /// It opens only files.
    is_app_password: bool,
    /// It can do all that you can, including making further credentials.
    opens_account: bool,
    /// The names of the devices, tokens, keys, links and shares that it has made, except this device.
    made: Vec<String>,
}

/// All of a user's devices.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Devices {
    devices: Vec<Device>,
}

/// Lists your devices, tokens and access keys.
#[utoipa::path(get, path = "/devices", tag = "session", responses((status = 200, body = Devices), Problem))]
pub async fn list(visitor: Visitor) -> Result<Json<Devices>> {
    Ok(Json(Devices { devices: of(&visitor, &visitor.login).await? }))
}

/// An account's devices, for its owner or an administrator.
pub async fn of(visitor: &Visitor, login: &types::Login) -> Result<Vec<Device>> {
    let devices = visitor.cluster.list_devices(login).await?;
    let scopes = visitor.cluster.fetch_scopes(login).await?;
    let ids = Vec::from_iter(devices.iter().map(|device| device.id).filter(|id| *id != visitor.device));
    let mut given = visitor.cluster.list_handouts(login, &ids).await?;
    given.retain(|noted| noted.makers.last() != Some(&visitor.device));
    let is_app = |id| scopes.find(id).is_some_and(|scope| scope.is_app);
    let only_files = |id| scopes.find(id).is_some_and(|scope| scope.opens_only_files);
    let device = |device: proto::accounts::DeviceInfo| Device {
        is_app_password: is_app(device.id),
        opens_account: !only_files(device.id)
            && device.kind != DeviceKind::Key
            && device.bounds == Default::default(),
        made: scopes
            .made_by(device.id)
            .filter(|one| one.id != visitor.device)
            .map(|one| one.name.clone())
            .chain(given.iter().filter(|noted| noted.makers.contains(&device.id)).map(NotedHandout::name))
            .collect(),
        id: device.id.to_string(),
        is_this: device.id == visitor.device,
        name: device.name,
        kind: match device.kind {
            DeviceKind::Device => SignedInKind::Device,
            DeviceKind::Token => SignedInKind::Token,
            DeviceKind::Key => SignedInKind::Key,
            DeviceKind::AppPassword => SignedInKind::AppPassword,
        },
        created: device.created.0,
        used: device.used.0,
        expires: device.expires.map(|expires| expires.0),
    };
    Ok(devices.into_iter().map(device).collect())
}

/// What ends with a device.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct RemovalParameters {
    /// Also ends its links for good, and the shares that it has made. Invited accounts stay.
    #[serde(default)]
    with_made: bool,
    /// Keeps its credentials and links working, unless `with_made` is set.
    #[serde(default)]
    keep_made: bool,
}

/// Signs a device out, ends the credentials that it has made, and pauses its links.
#[utoipa::path(
    delete, path = "/devices/{id}", tag = "session", params(("id" = String, Path, description = "Device id"), RemovalParameters),
    responses((status = 204, description = "The device is signed out"), Problem)
)]
pub async fn remove(
    visitor: Visitor,
    Path(id): Path<String>,
    QueryParams(params): QueryParams<RemovalParameters>,
) -> Result<StatusCode> {
    let id = id.parse().map_err(|_| Problem::not_found(format!("there is no device {id:?}")))?;
    if params.with_made {
        let ended =
            visitor.cluster.remove_with_made(&visitor.login, DeviceId(id), Some(visitor.device)).await?;
        if let Some(left) =
            ended.remaining.iter().find(|noted| !matches!(noted.handout, Handout::Invitation(_)))
        {
            let text = format!(
                "it is signed out, but you may no longer end {}: ask one of its managers",
                left.name()
            );
            return Err(Problem::new(Reason::Denied, text));
        }
    } else if params.keep_made {
        visitor.cluster.sign_out_device(&visitor.login, Some(DeviceId(id))).await?;
    } else {
        visitor.cluster.remove_device(&visitor.login, Some(DeviceId(id))).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Signs out all other devices, ends the credentials that they have made, and pauses their links.
#[utoipa::path(delete, path = "/devices", tag = "session", responses((status = 204, description = "All other devices are signed out"), Problem))]
pub async fn remove_others(visitor: Visitor) -> Result<StatusCode> {
    for device in visitor.cluster.list_devices(&visitor.login).await? {
        if device.id != visitor.device && device.kind == DeviceKind::Device {
            // It may have ended with an earlier one.
            match visitor.cluster.remove_device(&visitor.login, Some(device.id)).await {
                Err(e) if e.kind() != ErrorKind::NotFound => return Err(e.into()),
                _ => {}
            }
        }
    }
    Ok(StatusCode::NO_CONTENT)
}
