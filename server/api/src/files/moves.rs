//! What a move would cost other people.

use axum::Json;
use client::SharingLoss;
use futures::stream::{self, StreamExt};
use serde::{Deserialize, Serialize};
use types::Name;
use utoipa::ToSchema;

use crate::limits::{WEB_LOOKUP_COUNT_MAX, WEB_LOOKUP_IN_FLIGHT_MAX};
use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::place::read_path;
use crate::request::visitor::Visitor;

/// A move of some entries of a folder into another.
#[derive(Deserialize, ToSchema)]
pub struct PlannedMove {
    /// Namespace id, or `home`.
    ns: String,
    /// Absolute path of the folder.
    path: String,
    /// At most 200.
    names: Vec<String>,
    /// The target's namespace.
    to_ns: String,
    /// Absolute path of the target folder.
    to: String,
}

/// The names whose sharing does not follow a move.
#[derive(Default, Serialize, ToSchema)]
pub struct MoveLosses {
    /// Links or memberships end.
    certain: Vec<String>,
    /// Any that exist end, but the caller cannot see them.
    unknown: Vec<String>,
}

/// Says which entries would lose links or members in a move.
#[utoipa::path(post, path = "/moves/preview", tag = "files", request_body = PlannedMove, responses((status = 200, body = MoveLosses), Problem))]
pub async fn preview(visitor: Visitor, JsonBody(planned): JsonBody<PlannedMove>) -> Result<Json<MoveLosses>> {
    let PlannedMove { ns, path, names, to_ns, to } = planned;
    if names.len() > WEB_LOOKUP_COUNT_MAX {
        return Err(Problem::invalid(format!("at most {WEB_LOOKUP_COUNT_MAX} names in one request")));
    }
    let (source, folder) = &visitor.drive(Some(&ns))?.resolve(&read_path(Some(&path))?).await?;
    let (target, _) = &visitor.drive(Some(&to_ns))?.resolve(&read_path(Some(&to))?).await?;
    let check = |name: String| async move {
        let loss = target.sharing_loss(source, &folder.join(Name::parse(&name)?)?).await?;
        Ok::<_, types::Error>((name, loss))
    };
    let (mut checks, mut losses) =
        (stream::iter(names).map(check).buffered(WEB_LOOKUP_IN_FLIGHT_MAX), MoveLosses::default());
    while let Some(checked) = checks.next().await {
        match checked {
            Ok((name, SharingLoss::Certain)) => losses.certain.push(name),
            Ok((name, SharingLoss::Unknown)) => losses.unknown.push(name),
            Err(e) if e.is_transient() => return Err(e.into()),
            // The move itself refuses what cannot be moved.
            _ => {}
        }
    }
    Ok(Json(losses))
}
