//! `link`: public links.

use client::NewLink;
use client::line::token_line;
use device::{NamespaceRef, Session};
use proto::links::{LinkAction, LinkDetails, LinkEdit, LinkInfo, LinkRule, LinkUse};
use serde_json::{Value, json};
use types::{DeviceId, Error, Login};

use super::ask::{prompt_hidden, read_password};
use super::devices::{remove, save_token};
use crate::args::{LinkCommand, PasswordArgs};
use crate::exit;
use crate::output::{Outcome, Table, time};
use crate::sync::at_path;

/// Runs a `link` subcommand for the current user.
pub async fn link(session: &Session, command: LinkCommand) -> exit::Result<Outcome> {
    let login = session.login()?.clone();
    let (path, role, valid, name, out, password, download_limit) = match command {
        LinkCommand::List => {
            let home = session.find(&NamespaceRef::Home(login.clone())).await?;
            let mut links = session.cluster.find_own_links(&login, home).await?;
            links.retain(|link| link.kind().is_public());
            return Ok(listing(&links, Some(&login)));
        }
        LinkCommand::Log { id } => {
            let creator = session.cluster.link_creator(DeviceId(id), &login).await?;
            return Ok(log(&session.cluster.list_link_uses(&creator, DeviceId(id)).await?));
        }
        LinkCommand::Resume { id } => {
            session.cluster.resume_link(DeviceId(id), LinkEdit::default()).await?;
            return Ok(Outcome::ok(format!("link {id} is resumed"), json!({ "link": id })));
        }
        LinkCommand::Remove { id } => {
            let creator = session.cluster.link_creator(DeviceId(id), &login).await?;
            return remove(session, &creator, Some(DeviceId(id))).await;
        }
        LinkCommand::Create { path, role, valid, downloads, password, password_stdin, name, out } => {
            let password = match (password_stdin, password) {
                (true, _) => Some(read_password(PasswordArgs { password_stdin }, "")?),
                (false, true) => Some(prompt_hidden("Link password: ")?),
                (false, false) => None,
            };
            (path, role, valid, name, out, password, downloads)
        }
    };
    let found = at_path(session, &path, async |session, path| {
        let (namespace, at) = session.namespace().await?.follow(path).await?;
        let entry = namespace.stat(&at).await?;
        let entry = entry.ok_or_else(|| Error::not_found(format!("{path} does not exist")))?;
        Ok((namespace, entry, path.clone()))
    });
    let (namespace, entry, path) = found.await?;
    let new = NewLink {
        namespace: namespace.id(),
        inode: entry.inode,
        role: role.into(),
        password,
        valid_ms: valid.map(|valid| valid.as_millis() as u64),
        name: name.unwrap_or_else(|| path.to_string()),
        download_limit,
    };
    let token = session.cluster.create_link(&login, new).await?;
    let (id, token) = (token.id, token_line(&token));
    let created = format!("public link {id}, which works without an account");
    let Some(out) = out else {
        // Scripts read the token from standard output.
        let mut outcome = Outcome::ok(token.clone(), json!({ "token": token, "link": id.0 }));
        outcome.warnings.push(format!("created {created}"));
        return Ok(outcome);
    };
    save_token(session, &login, (id, token), &out).await?;
    let shown = out.display().to_string();
    Ok(Outcome::ok(format!("wrote {shown}: {created}"), json!({ "credentials": shown, "link": id.0 })))
}

/// A row for each link. `own` is not named as their creator.
pub fn listing(links: &[LinkDetails], own: Option<&Login>) -> Outcome {
    let mut table =
        Table::new(&["id", "name", "opens", "as", "password", "downloads", "since", "ends", "by", "for"]);
    for LinkDetails { info: link, by, terms, is_lapsed, is_paused, stopped_by, until, .. } in links {
        table.row([
            link.id.to_string(),
            link.name.clone(),
            if link.is_file { "a file" } else { "a folder" }.to_owned(),
            link.role.to_string(),
            if link.has_password { "yes" } else { "" }.to_owned(),
            match (link.download_count, link.download_limit) {
                (0, None) => String::new(),
                (count, None) => count.to_string(),
                (count, Some(limit)) => format!("{count} of {limit}"),
            },
            time(link.created),
            match (*is_lapsed, *is_paused, *stopped_by) {
                (true, ..) => "ended".to_owned(),
                (false, true, _) => "paused".to_owned(),
                (false, false, Some(rule)) => format!("stopped: {}", explain(rule).1),
                (false, false, None) => until.map(time).unwrap_or_default(),
            },
            if Some(by) == own { String::new() } else { by.to_string() },
            terms.recipient.as_ref().map_or_else(|| "the public".to_owned(), Login::to_string),
        ]);
    }
    let json = |link: &LinkDetails| {
        let mut json = link_json(&link.info);
        json["by"] = link.by.as_str().into();
        json["for"] = link.terms.recipient.as_ref().map(Login::as_str).into();
        json["token"] = link.token.as_ref().map(token_line).into();
        json["is_lapsed"] = link.is_lapsed.into();
        json["is_paused"] = link.is_paused.into();
        json["stopped_by"] = link.stopped_by.map(|rule| explain(rule).0).into();
        json["expires_ms"] = link.until.map(|end| end.0).into();
        json
    };
    Outcome::ok(
        table.without_empty(&["password", "downloads", "ends", "by"]).render(),
        links.iter().map(json).collect(),
    )
}

/// A rule's name in `admin rules`, and what it holds against a link.
fn explain(rule: LinkRule) -> (&'static str, &'static str) {
    match rule {
        LinkRule::Makers => ("links", "its creator may have no public links"),
        LinkRule::Password => ("link-password", "it needs a password"),
        LinkRule::Age => ("link-days", "it is too old"),
    }
}

fn log(uses: &[LinkUse]) -> Outcome {
    let mut table = Table::new(&["time", "what", "path", "from"]);
    let name = |action| match action {
        LinkAction::Download => "download",
        LinkAction::Upload => "upload",
    };
    let mut values = Vec::new();
    for LinkUse { time: at, action, path, from } in uses {
        table.row([time(*at), name(*action).to_owned(), path.clone(), from.to_string()]);
        values.push(
            json!({ "time_ms": at.0, "action": name(*action), "path": path, "from": from.to_string() }),
        );
    }
    Outcome::ok(table.render(), values.into())
}

/// A link as JSON.
pub fn link_json(link: &LinkInfo) -> Value {
    json!({
        "link": link.id.0,
        "name": link.name,
        "namespace": link.namespace.0,
        "inode": link.inode.0,
        "is_file": link.is_file,
        "role": link.role.name(),
        "has_password": link.has_password,
        "created_ms": link.created.0,
        "expires_ms": link.expires.map(|time| time.0),
        "download_limit": link.download_limit,
        "download_count": link.download_count,
    })
}
