//! `access`: namespace permissions.

use device::Session;
use proto::shares::{AccessGrant, AccessRole, ChangeAccess, Told};
use serde_json::{Value, json};
use types::{Error, NamespaceId, Principal, Result, counted};

use super::report::enforcement_json;
use crate::args::AccessCommand;
use crate::exit::{self, Failure, kind_name};
use crate::output::{Outcome, Table, time};

/// Runs an `access` subcommand on the session's namespace.
pub async fn access(session: &Session, command: AccessCommand) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    if let AccessCommand::Reach { who } = command {
        let who = who.map_or_else(|| session.principal(), Ok)?;
        return reach(session, &who).await;
    }
    if let AccessCommand::Who { path } = command {
        return super::routes::who(session, &path.path).await;
    }
    let namespace = session.namespace_id().await?;
    match command {
        AccessCommand::List => list(session, namespace).await,
        AccessCommand::Grant { role, who, valid, partly } => {
            let who = session.grantees(who).await?;
            let changes = who.iter().map(|who| (who.clone(), Some(role.into()))).collect();
            let valid_ms = valid.map(|valid| valid.as_millis() as u64);
            let changed = cluster
                .change_access(ChangeAccess { namespace, changes, valid_ms, partly, message: String::new() })
                .await?;
            let what =
                format!("can use {} as {}", described(session, namespace).await, AccessRole::from(role));
            report_results(&who, &changed.results, changed.told, &what, partly)
        }
        AccessCommand::Revoke { who, partly } => {
            let who = session.members(who).await?;
            let changes = who.iter().map(|who| (who.clone(), None)).collect();
            let change = ChangeAccess { namespace, changes, valid_ms: None, partly, message: String::new() };
            let changed = cluster.change_access(change).await?;
            let what = format!("has no grant on {} any more", described(session, namespace).await);
            report_results(&who, &changed.results, changed.told, &what, partly)
        }
        AccessCommand::Give { owner, yes } => {
            if !yes {
                let text = format!("this would give namespace {namespace} to {owner}: add --yes to do it");
                return Err(Failure::refused(text));
            }
            let heir = session.grantees(vec![Principal::User(owner.clone())]).await?.remove(0).to_string();
            cluster.set_owner(namespace, heir.clone()).await?;
            let json = json!({ "namespace": namespace.0, "owner": heir });
            Ok(Outcome::ok(format!("it belongs to {owner} now"), json))
        }
        AccessCommand::Close => {
            let told = cluster.close_folder(namespace, true).await?;
            Ok(Outcome::ok(
                "the folder no longer inherits access from its parents".to_owned(),
                enforcement_json(told),
            ))
        }
        AccessCommand::Open => {
            let told = cluster.close_folder(namespace, false).await?;
            Ok(Outcome::ok(
                "the folder now inherits access from its parents".to_owned(),
                enforcement_json(told),
            ))
        }
        AccessCommand::Explain { who } => {
            let reasons = cluster.explain_access(namespace, &who).await?;
            if reasons.is_empty() {
                return Ok(Outcome::ok(
                    format!(
                        "{who} may not use it by any grant: `cloudsync access who` lists links and S3 too"
                    ),
                    json!({ "who": who.to_string(), "reasons": [] }),
                ));
            }
            let line = |reason: &proto::shares::AccessReason| {
                let AccessGrant { role, by, since, until, .. } = &reason.grant;
                let groups: Vec<String> =
                    reason.through.iter().map(|group| format!("group {group}")).collect();
                let through = if groups.is_empty() {
                    String::new()
                } else {
                    format!(" because of {}", groups.join(", in "))
                };
                let end = until.map(|until| format!(", until {}", time(until))).unwrap_or_default();
                format!("{who} is {role}{through}: by {by} on {}{end}", time(*since))
            };
            let json = reasons.iter().map(|reason| {
                let mut json = grant_json(&reason.grant);
                json["through"] = reason.through.iter().map(|group| group.as_str()).collect();
                json
            });
            let text = reasons.iter().map(line).collect::<Vec<_>>().join("\n");
            let json = json!({ "who": who.to_string(), "reasons": json.collect::<Vec<_>>() });
            Ok(Outcome::ok(text, json))
        }
        AccessCommand::Reach { .. } | AccessCommand::Who { .. } => {
            unreachable!("handled above, without a namespace")
        }
    }
}

async fn list(session: &Session, namespace: NamespaceId) -> exit::Result<Outcome> {
    let access = session.cluster.list_access(namespace).await?;
    let mut table = Table::new(&["who", "role", "since", "until", "by"]);
    table.row([access.owner.clone(), "owner".into(), String::new(), String::new(), String::new()]);
    for grant in &access.grants {
        let until = grant.until.map(time).unwrap_or_default();
        table.row([
            grant.who.to_string(),
            grant.role.to_string(),
            time(grant.since),
            until,
            grant.by.clone(),
        ]);
    }
    let grants: Vec<Value> = access.grants.iter().map(grant_json).collect();
    Ok(Outcome::ok(table.render(), json!({ "owner": access.owner, "grants": grants })))
}

/// Describes the namespace with its owner, as a reminder of the current identity: `the home of user/ann`.
async fn described(session: &Session, namespace: NamespaceId) -> String {
    let owner = session.cluster.list_access(namespace).await.map(|access| access.owner);
    session.described(owner.ok().as_deref())
}

async fn reach(session: &Session, who: &Principal) -> exit::Result<Outcome> {
    let found = session.cluster.list_reach(who).await?;
    let mut table = Table::new(&["name", "id", "owner", "as"]);
    let roles = |roles: &[(Principal, proto::shares::AccessRole)]| {
        let role = |(holder, role): &(Principal, proto::shares::AccessRole)| match holder == who {
            true => role.to_string(),
            false => format!("{role} ({holder})"),
        };
        roles.iter().map(role).collect::<Vec<_>>().join(", ")
    };
    for namespace in &found {
        let id = format!("id:{}", namespace.id);
        table.row([namespace.name.clone(), id, namespace.owner.clone(), roles(&namespace.roles)]);
    }
    Ok(Outcome::ok(table.render(), found.iter().map(super::report::reached_json).collect()))
}

fn grant_json(grant: &AccessGrant) -> Value {
    json!({
        "who": grant.who.to_string(),
        "role": grant.role.name(),
        "by": grant.by,
        "since_ms": grant.since.0,
        "until_ms": grant.until.map(|until| until.0),
    })
}

/// Reports each failed principal, and whether the change was applied to the rest.
pub fn report_results(
    who: &[Principal],
    results: &[Result<()>],
    told: Told,
    what: &str,
    partly: bool,
) -> exit::Result<Outcome> {
    let failed: Vec<(&Principal, &Error)> =
        who.iter().zip(results).filter_map(|(who, result)| result.as_ref().err().map(|e| (who, e))).collect();
    let done = if failed.is_empty() || partly { who.len() - failed.len() } else { 0 };
    let json = json!({
        "done": done,
        "failures": failed.iter().map(|(who, e)| {
            json!({ "who": who.to_string(), "kind": kind_name(e.kind()), "message": e.message() })
        }).collect::<Vec<_>>(),
        "told": enforcement_json(told),
    });
    let text = match who {
        [alone] if done == 1 => format!("{alone} {what}"),
        _ if done > 1 => format!("each of {done} names {what}"),
        _ => format!("{} {what}", counted(done as u64, "name")),
    };
    if let [(_, error)] = failed[..]
        && who.len() == 1
    {
        return Err(Failure::from(error.clone()));
    }
    let mut outcome = Outcome::ok(text, json).leaving(failed.iter().map(|&(who, e)| e.clone().context(who)));
    if !failed.is_empty() && !partly {
        outcome.warnings.push("nothing was changed: add --partly to do the rest".to_owned());
    }
    Ok(outcome)
}
