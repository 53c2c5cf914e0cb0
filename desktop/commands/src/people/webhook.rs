//! `webhook`: change notifications over HTTP.

use client::hook_secret_text;
use device::Session;
use proto::hooks::HookInfo;
use serde_json::json;
use types::{Error, NamespaceId, Path, printable};

use crate::args::WebhookCommand;
use crate::exit;
use crate::output::{Outcome, Table, time};

/// Runs a `webhook` subcommand.
pub async fn webhook(session: &Session, command: WebhookCommand) -> exit::Result<Outcome> {
    match command {
        WebhookCommand::Create { url, folder } => {
            let namespace = find(session, &folder.path).await?;
            let created = session.cluster.create_hook(namespace, url).await?;
            let secret = hook_secret_text(&created);
            Ok(Outcome::ok(secret.clone(), json!({ "webhook": created.id, "secret": secret })))
        }
        WebhookCommand::List { folder } => {
            let namespace = find(session, &folder.path).await?;
            Ok(listing(session.cluster.list_hooks(namespace).await?))
        }
        WebhookCommand::Remove { id, folder } => {
            let namespace = find(session, &folder.path).await?;
            session.cluster.remove_hook(namespace, id).await?;
            Ok(Outcome::ok(format!("removed webhook {id}"), json!({ "removed": id })))
        }
    }
}

/// Webhooks attach to a namespace: a home or a shared folder.
async fn find(session: &Session, path: &Path) -> exit::Result<NamespaceId> {
    let (namespace, at) = session.namespace().await?.follow(path).await?;
    if !at.is_root() {
        let shown = printable(path.to_string());
        return Err(Error::invalid(format!(
            "{shown} is not a shared folder: share it first, or use / for your home"
        ))
        .into());
    }
    Ok(namespace.id())
}

fn listing(hooks: Vec<HookInfo>) -> Outcome {
    let mut table = Table::new(&["id", "address", "since", "problem"]);
    let mut rows = Vec::new();
    for HookInfo { id, url, by, created, delivered: seq, problem } in hooks {
        table.row([id.to_string(), url.clone(), time(created), problem.clone()]);
        rows.push(json!({
            "webhook": id, "url": url, "by": by, "created_ms": created.0, "told": seq.0, "problem": problem,
        }));
    }
    Outcome::ok(table.without_empty(&["problem"]).render(), rows.into())
}
