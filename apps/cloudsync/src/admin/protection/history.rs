//! `admin protection usage` and `release`.

use commands::exit::{self, Failure};
use commands::output::{Outcome, Table, size};
use device::Session;
use proto::holds::Destruction;
use serde_json::{Value, json};
use types::{Login, Result};

/// Lists people by the space that their history and their metadata take.
pub async fn usage(session: &Session, only: Option<Login>) -> Result<Outcome> {
    let accounts = match only {
        Some(login) => vec![session.cluster.fetch_account(&login).await?],
        None => session.cluster.list_accounts().await?,
    };
    let mut found = Vec::new();
    for account in accounts {
        found.push((session.cluster.measure_history(&account.login).await?, account.login));
    }
    found.sort_by_key(|(space, _)| std::cmp::Reverse(space.total() + space.metadata));
    let mut table = Table::new(&[
        "login",
        ">versions and trash",
        ">hidden",
        ">bound",
        ">entries",
        ">metadata",
        ">bound",
        "uploads",
    ]);
    let mut lines = Vec::new();
    for (space, login) in &found {
        let uploads = if space.is_full() || space.is_metadata_full() { "wait" } else { "" };
        table.row([
            login.to_string(),
            size(space.visible),
            size(space.hidden),
            space.bound.map(size).unwrap_or_default(),
            space.entries.to_string(),
            size(space.metadata),
            space.metadata_bound.map(size).unwrap_or_default(),
            uploads.to_owned(),
        ]);
        lines.push(json!({
            "login": login.as_str(),
            "visible_bytes": space.visible,
            "hidden_bytes": space.hidden,
            "bound_bytes": space.bound,
            "full": space.is_full(),
            "entries": space.entries,
            "metadata_bytes": space.metadata,
            "metadata_bound_bytes": space.metadata_bound,
            "metadata_full": space.is_metadata_full(),
        }));
    }
    let advice = "People purge their own versions and trash. `cloudsync admin protection release LOGIN` destroys what is hidden.";
    Ok(Outcome::ok(format!("{}\n{advice}", table.render().trim_end()), Value::from(lines)))
}

/// Destroys what the window keeps of a person, or previews that.
pub async fn release(session: &Session, login: &Login, yes: bool) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    cluster.fetch_account(login).await?;
    let before = cluster.measure_history(login).await?.hidden;
    let obstacles = cluster.find_obstacles(&Destruction::Hidden(login.clone())).await?;
    let spared = String::from_iter(obstacles.iter().map(|obstacle| format!("; kept: {obstacle}")));
    if !yes {
        return Err(Failure::refused(format!(
            "this would destroy up to {} that were purged from the files of {login}, beyond any rewind: add --yes to do it{spared}",
            size(before)
        )));
    }
    cluster.release_hidden(login).await?;
    let left = cluster.measure_history(login).await?.hidden;
    let released = before.saturating_sub(left);
    if released == 0 && !obstacles.is_empty() {
        return Err(Failure::refused(format!("no space of {login} was released{spared}")));
    }
    let text =
        format!("released {} of {login}; garbage collection will free the space{spared}", size(released));
    Ok(Outcome::ok(
        text,
        json!({ "login": login.as_str(), "released_bytes": released, "hidden_bytes": left, "kept": obstacles }),
    ))
}
