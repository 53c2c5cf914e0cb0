//! `admin hold`.

use commands::args::AdminHold;
use commands::output::{Outcome, Table, time};
use device::{NamespaceRef, Session};
use proto::drive::ListVolumes;
use proto::holds::NamedHold;
use proto::namespace::{Freshness, View};
use proto::protection::HeldNamespace;
use proto::shares::ReachedNamespace;
use serde_json::{Value, json};
use types::{ErrorKind, Login, NamespaceId, Path, Principal, Result};

/// Places, lifts or lists legal holds.
pub async fn hold(session: &Session, command: AdminHold) -> Result<Outcome> {
    match command {
        AdminHold::List => Ok(listing(&list(session).await?)),
        AdminHold::Set { what, reason, name } => {
            let ids = covered(session, &what).await?;
            session.cluster.place_hold(ids[0], name.as_deref(), &reason).await?;
            let json = changed(true, &name.unwrap_or(reason), &ids);
            let mut outcome = Outcome::ok(format!("{what} is under a legal hold"), json);
            let unheld = match unheld_mounts(session, ids[0]).await {
                Ok(unheld) => unheld,
                Err(e) => return Ok(outcome.leaving([e.context("the folders in it could not be listed")])),
            };
            // They were not asked for, since they belong to somebody else.
            outcome.json["uncovered"] =
                unheld.iter().map(|(path, id)| json!({ "path": path, "namespace": id.0 })).collect();
            outcome.warnings.extend(unheld.iter().map(|(path, id)| {
                format!("{path:?} leads to a folder that is not covered: to keep it, hold id:{id} too")
            }));
            Ok(outcome)
        }
        AdminHold::Lift { what, name } => {
            let ids = covered(session, &what).await?;
            let lifted =
                session.cluster.lift_hold(ids[0], name.as_deref()).await.map_err(|e| e.context(&what))?;
            let (left, mut text) = (list(session).await?, format!("lifted the legal hold on {what}"));
            for NamedHold { held, name, .. } in left.iter().filter(|hold| ids.contains(&hold.held.id)) {
                text += &format!("\n{:?} (id:{}) stays under the hold {name:?}", held.name, held.id);
            }
            // Nothing tells an old hold's copy on what has left from another hold with the same reason.
            let is_alike = |hold: &&NamedHold| {
                lifted.is_unnamed
                    && hold.is_unnamed
                    && hold.name == lifted.name
                    && !ids.contains(&hold.held.id)
            };
            for NamedHold { held, placed_on, .. } in
                left.iter().filter(is_alike).filter(|hold| hold.person.is_none())
            {
                text += &format!(
                    "\n{:?} of {} stays held for the same reason: to end that, run `cloudsync admin hold lift id:{placed_on}`",
                    held.name, held.owner
                );
            }
            Ok(Outcome::ok(text, changed(left.iter().any(|hold| hold.held.id == ids[0]), &lifted.name, &ids)))
        }
    }
}

/// The folders that show in a namespace and are under no hold, with their paths.
async fn unheld_mounts(session: &Session, namespace: NamespaceId) -> Result<Vec<(String, NamespaceId)>> {
    let view = View { namespace, freshness: Freshness::Linearizable };
    let mut request = ListVolumes { view, under: Path::root(), with_history: false, after: None };
    let (holds, mut unheld) = (list(session).await?, Vec::new());
    loop {
        let page = match session.cluster.ask(namespace.slot(), &request).await {
            // A bucket has no folders.
            Err(e) if e.kind() == ErrorKind::Invalid => return Ok(unheld),
            page => page?,
        };
        let others = page.mounts.iter().filter(|mount| holds.iter().all(|hold| hold.held.id != mount.target));
        unheld.extend(others.map(|mount| (mount.path.to_string(), mount.target)));
        if page.next <= request.after {
            return Ok(unheld);
        }
        request.after = page.next;
    }
}

fn changed(is_held: bool, name: &str, ids: &[NamespaceId]) -> Value {
    json!({ "held": is_held, "hold": name, "namespaces": Vec::from_iter(ids.iter().map(|id| id.0)) })
}

/// The namespace itself, and for a person, all else that they own now.
async fn covered(session: &Session, what: &NamespaceRef) -> Result<Vec<NamespaceId>> {
    let first = session.find_existing(what).await?;
    let NamespaceRef::Home(login) = what else { return Ok(vec![first]) };
    let others = owned(session, login).await?.into_iter().map(|found| found.id).filter(|id| *id != first);
    Ok([first].into_iter().chain(others).collect())
}

async fn owned(session: &Session, login: &Login) -> Result<Vec<ReachedNamespace>> {
    let who = Principal::User(login.clone());
    Ok(session
        .cluster
        .list_reach(&who)
        .await?
        .into_iter()
        .filter(|found| found.owner == who.to_string())
        .collect())
}

/// All holds, a person's with a line for each namespace that they own.
async fn list(session: &Session) -> Result<Vec<NamedHold>> {
    let mut all = session.cluster.list_holds().await?;
    for hold in all.clone() {
        let Some(login) = &hold.person else { continue };
        for ReachedNamespace { id, name, owner, .. } in owned(session, login).await? {
            if !all.iter().any(|other| other.held.id == id && other.name == hold.name) {
                let mut line = hold.clone();
                (line.held.id, line.held.name, line.held.owner) = (id, name, owner);
                all.push(line);
            }
        }
    }
    Ok(all)
}

fn listing(all: &[NamedHold]) -> Outcome {
    let mut table = Table::new(&["id", "name", "owner", "since", "by", "reason", "hold", "placed on"]);
    let mut lines = Vec::new();
    for each in all {
        let HeldNamespace { id, name, owner, hold } = each.held.clone();
        let person = all
            .iter()
            .filter(|other| other.placed_on == each.placed_on)
            .find_map(|other| other.person.as_ref());
        let placed_on = person.map_or(format!("id:{}", each.placed_on), |login| format!("~{login}"));
        lines.push(json!({
            "namespace": id.0,
            "name": name,
            "owner": owner,
            "since_ms": hold.since.0,
            "by": hold.by,
            "reason": hold.reason,
            "hold": each.name,
            "placed_on": placed_on,
        }));
        table.row([
            id.to_string(),
            name,
            owner,
            time(hold.since),
            hold.by,
            hold.reason,
            each.name.clone(),
            placed_on,
        ]);
    }
    Outcome::ok(table.render(), Value::from(lines))
}
