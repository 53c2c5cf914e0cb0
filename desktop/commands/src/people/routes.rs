//! `access who` and `unshare`: who reaches an item, and ending that.

use client::RoutesEnded;
use device::Session;
use proto::routes::{ItemRoute, Reacher, RoutePlace};
use serde_json::{Value, json};
use types::{Error, Path, counted, printable};

use super::report::enforcement_json;
use crate::args::UnshareRequest;
use crate::exit;
use crate::output::{Outcome, Table, time};

/// Lists the routes to an item and to what is inside it.
pub async fn who(session: &Session, path: &Path) -> exit::Result<Outcome> {
    let item = session.namespace().await?.item_at(path).await?;
    let list = session.cluster.list_routes(item, true).await?;
    let mut table = Table::new(&["who", "role", "on", "since", "until", "by", "state"]);
    for route in &list.routes {
        table.row([
            route.who.to_string(),
            route.role.to_string(),
            place(path, route),
            time(route.since),
            route.until.map(time).unwrap_or_default(),
            route.by.clone(),
            if route.is_paused { "paused".to_owned() } else { String::new() },
        ]);
    }
    let json = json!({
        "routes": list.routes.iter().map(|route| route_json(path, route)).collect::<Vec<_>>(),
        "closed": list.is_closed,
        "unknown": list.unknown.iter().map(|below| inside(path, below)).collect::<Vec<_>>(),
    });
    let mut outcome = Outcome::ok(table.without_empty(&["until", "state"]).render(), json);
    outcome.warnings.extend(list.unknown.iter().map(|below| unknown(path, below)));
    Ok(outcome)
}

/// Ends the access of the named principals, or everybody else's, at and below a path. It fails if any remains.
pub async fn unshare(session: &Session, request: UnshareRequest) -> exit::Result<Outcome> {
    let (who, path) = (session.members(request.who).await?, &request.path.path);
    let (item, shown) = (session.namespace().await?.item_at(path).await?, printable(path.to_string()));
    let not_shared =
        || Error::not_found(format!("{shown} is not shared that way: see `cloudsync access who`"));
    if path.is_root() {
        return Err(not_shared().into());
    }
    let RoutesEnded { ended, remaining, unknown: closed, is_folder, told } =
        session.cluster.end_routes(item, who.clone(), &session.principal()?).await?;
    let is_whole = remaining.is_empty() && closed.is_empty();
    if ended.is_empty() && is_whole && !is_folder {
        return Err(not_shared().into());
    }
    let counts = format!(
        "{} and {} ended",
        counted(ended.len() as u64, "share"),
        counted(told.connections.into(), "session")
    );
    let text = match &who[..] {
        _ if !is_whole => format!("access to {shown} remains; {counts}"),
        [] => format!("nobody else can use {shown} any more; {counts}"),
        [alone] => format!("{alone} cannot use {shown} any more; {counts}"),
        _ => format!("each of {} names cannot use {shown} any more; {counts}", who.len()),
    };
    let json = json!({
        "done": if who.is_empty() || !is_whole { ended.len() } else { who.len() },
        "failures": [],
        "ended": ended.iter().map(|route| route_json(path, route)).collect::<Vec<_>>(),
        "remaining": remaining.iter().map(|(_, route)| route_json(path, route)).collect::<Vec<_>>(),
        "told": enforcement_json(told),
    });
    let mut left = Vec::new();
    for (who, route) in &remaining {
        let (role, place, holder) = (route.role, place(path, route), route.who.to_string());
        left.push(match who.as_ref().map(ToString::to_string).filter(|who| *who != holder) {
            Some(who) => format!("{who} still has access as {role}, because of {holder} on {place}"),
            None => format!("{holder} still has access as {role}, because of {place}"),
        });
    }
    left.extend(closed.iter().map(|below| unknown(path, below)));
    Ok(Outcome::ok(text, json).leaving(left.into_iter().map(Error::conflict)))
}

fn inside(item: &Path, below: &Path) -> String {
    format!("{}{below}", item.to_string().trim_end_matches('/'))
}

fn unknown(item: &Path, below: &Path) -> String {
    format!("{} is closed to you, so others may have access there", printable(inside(item, below)))
}

fn place(item: &Path, route: &ItemRoute) -> String {
    match &route.place {
        RoutePlace::Here => printable(item.to_string()),
        RoutePlace::Above(_, name) => format!("the parent folder {}", printable(name)),
        RoutePlace::Below(below) => printable(inside(item, below)),
    }
}

fn route_json(item: &Path, route: &ItemRoute) -> Value {
    let (place, path) = match &route.place {
        RoutePlace::Here => ("here", Some(item.to_string())),
        RoutePlace::Above(..) => ("above", None),
        RoutePlace::Below(below) => ("below", Some(inside(item, below))),
    };
    let (kind, who) = match &route.who {
        Reacher::Member(who) => ("member", who.to_string()),
        Reacher::Recipient(login, _) => ("file-share", format!("user/{login}")),
        Reacher::Link(id) => ("link", id.to_string()),
        Reacher::Webhook(id) => ("webhook", id.to_string()),
        Reacher::BucketPolicy(_, who) => ("bucket-policy", who.to_string()),
        Reacher::BucketAcl(_, who) => ("bucket-acl", who.to_string()),
        Reacher::ObjectAcl(_, who) => ("object-acl", who.to_string()),
    };
    json!({
        "kind": kind,
        "who": who,
        "role": route.role.name(),
        "place": place,
        "path": path,
        "namespace": route.namespace.0,
        "by": route.by,
        "since_ms": route.since.0,
        "until_ms": route.until.map(|until| until.0),
        "paused": route.is_paused,
    })
}
