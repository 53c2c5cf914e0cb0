//! `admin backup`: metadata backup and restore.

use std::collections::BTreeSet;
use std::sync::Arc;

use backup::BackupLocation;
use backup::archive::{Archive, ArchiveHeader};
use commands::args::{AdminBackup, RestoreRequest};
use commands::exit::{self, Exit, Failure};
use commands::output::{Outcome, Table, size, time};
use device::Session;
use env::Env;
use node::RealPlatform;
use node::config::{NodeConfig, variables};
use node::restore::{Restored, Restoring, restore};
use proto::backup::BackupInfo;
use proto::map::ClusterMap;
use serde_json::{Value, json};
use types::{Error, ErrorKind, NodeId, Result, counted};

use super::restored::{advice_to_forget, with_differences};
use crate::serve::load;

/// Runs a command; only some of them need a cluster.
pub async fn run(
    env: &Env,
    command: AdminBackup,
    session: impl AsyncFn() -> Result<Session>,
) -> exit::Result<Outcome> {
    if let AdminBackup::List { place: Some(place) } | AdminBackup::Verify { place, name: None } = &command
        && is_in_archive(env, place, None).await?
    {
        let advice = "use `cloudsync admin archive points` or `cloudsync admin archive verify`, with the key";
        return Err(
            Error::invalid(format!("{place} is an archive, whose copies are encrypted: {advice}")).into()
        );
    }
    match command {
        AdminBackup::Create { place } => {
            let cluster = session().await?.cluster;
            let made = backup::make(&cluster, &*open(env, &place)?).await?;
            let text =
                format!("{place}/{}: {}, {}", made.name, counted(made.row_count, "row"), size(made.size));
            Ok(Outcome {
                warnings: carried_indexes(&cluster.map()),
                ..Outcome::ok(text, as_json(&place, &made))
            })
        }
        AdminBackup::List { place: Some(place) } => {
            let found = backup::Contents::checked(&*open(env, &place)?).await?;
            Ok(listing(found.infos().into_iter().map(|info| (place.clone(), info)).collect()))
        }
        AdminBackup::List { place: None } => list_automatic(&session().await?).await,
        AdminBackup::Verify { place, name } => {
            let at = open(env, &place)?;
            let damaged = damaged_candidates(&*at, name.as_deref()).await?;
            let (name, record) = backup::find(&*at, name.as_deref()).await?;
            backup::verify(&*at, &name, &record).await?;
            let text = format!("{place}/{name} is intact: {}", counted(record.row_count(), "row"));
            let json =
                json!({ "place": place, "name": name, "rows": record.row_count(), "size": record.size() });
            let warnings = passed_over(damaged, &name);
            let exit = if warnings.is_empty() { Exit::Ok } else { Exit::Degraded };
            Ok(Outcome { text, json, warnings, exit, left: Vec::new() })
        }
        AdminBackup::Restore(request) => run_restore(env, request).await,
    }
}

fn open(env: &Env, place: &str) -> Result<Arc<dyn BackupLocation>> {
    backup::open_location(env, place, &variables())
}

/// Whether the place is an archive, and the named or newest backup there is one of its bases.
async fn is_in_archive(env: &Env, place: &str, name: Option<&str>) -> Result<bool> {
    if ArchiveHeader::read(env, place, &variables()).await.is_err() {
        return Ok(false);
    }
    let plain = open(env, place)?.names().await?;
    Ok(match name {
        Some(name) => !plain.iter().any(|other| other == name),
        None => plain.iter().max() < Archive::base_names(env, place, &variables()).await?.iter().max(),
    })
}

/// A warning for each region whose index is not of the backup's time.
fn carried_indexes(map: &ClusterMap) -> Vec<String> {
    let warning = |region| {
        format!(
            "region {} is down, so its chunk index is from an earlier backup: back up again when it has returned",
            map.regions.name(region)
        )
    };
    backup::down_regions(map).into_iter().map(warning).collect()
}

/// The damaged backups among which the newest is looked for; none if one is named.
async fn damaged_candidates(at: &dyn BackupLocation, name: Option<&str>) -> Result<Vec<(String, Error)>> {
    Ok(if name.is_none() { backup::Contents::of(at).await?.damaged } else { Vec::new() })
}

/// A warning for each damaged backup that is newer than the one used.
fn passed_over(damaged: Vec<(String, Error)>, used: &str) -> Vec<String> {
    let newer = damaged.into_iter().filter(|(name, _)| name.as_str() > used);
    newer.map(|(_, e)| format!("a newer backup is damaged or of a later release: {}", e.message())).collect()
}

/// Lists the cluster's automatic backups.
async fn list_automatic(session: &Session) -> exit::Result<Outcome> {
    let (mut found, mut warnings, mut seen) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (node, answer) in session.cluster.list_backups().await {
        match answer {
            Ok(mut list) => {
                // Nodes that share a destination list the same backups.
                list.backups.retain(|info| seen.insert((list.place.clone(), info.name.clone())));
                let place = if list.place.contains("://") {
                    list.place
                } else {
                    format!("node {node}: {}", list.place)
                };
                found.extend(list.backups.into_iter().map(|info| (place.clone(), info)));
            }
            Err(e) => warnings.push(format!("node {node}: {}", e.message())),
        }
    }
    found.sort_by(|a, b| (&a.1.name, &a.0).cmp(&(&b.1.name, &b.0)));
    let listed = listing(found);
    warnings.extend(listed.warnings);
    let exit = if warnings.is_empty() { Exit::Ok } else { Exit::Degraded };
    Ok(Outcome { warnings, exit, text: listed.text, json: listed.json, left: Vec::new() })
}

fn listing(found: Vec<(String, BackupInfo)>) -> Outcome {
    let mut table = Table::new(&["name", "made", ">rows", ">size", "place"]);
    let mut warnings = Vec::new();
    for (place, info) in &found {
        if is_damaged(info) {
            warnings.push(format!(
                "{place}/{} is damaged, or of a later release, and cannot be used: see `cloudsync admin backup verify`",
                info.name
            ));
        }
        table.row([
            info.name.clone(),
            time(info.made),
            info.row_count.to_string(),
            size(info.size),
            place.clone(),
        ]);
    }
    let exit = if warnings.is_empty() { Exit::Ok } else { Exit::Degraded };
    let json = found.iter().map(|(place, info)| as_json(place, info)).collect();
    Outcome { text: table.render(), json, warnings, exit, left: Vec::new() }
}

/// A valid backup always has rows.
fn is_damaged(info: &BackupInfo) -> bool {
    info.row_count == 0
}

fn as_json(place: &str, info: &BackupInfo) -> Value {
    let BackupInfo { name, made, row_count, size } = info;
    let damaged = is_damaged(info);
    json!({ "place": place, "name": name, "made_ms": made.0, "rows": row_count, "size": size, "damaged": damaged })
}

async fn run_restore(env: &Env, request: RestoreRequest) -> exit::Result<Outcome> {
    let config = match &request.config {
        Some(path) => load(env, path)?,
        None => NodeConfig {
            data: std::path::absolute(&request.data).map_err(Error::from)?,
            ..NodeConfig::default()
        },
    };
    if is_in_archive(env, &request.place, request.name.as_deref()).await? {
        return super::offline::restore_as_backup(env, &request, &config).await;
    }
    let RestoreRequest { place, name, node, key, .. } = request;
    let at = open(env, &place)?;
    let damaged = damaged_candidates(&*at, name.as_deref()).await?;
    let from = Restoring { place: &*at, name: name.as_deref(), node: node.map(NodeId), key: key.as_deref() };
    let done = restore(env, Arc::new(RealPlatform::new(env.clone())), &config, &from).await;
    let restored = done.map_err(|error| match error.kind() {
        ErrorKind::Exists | ErrorKind::Conflict => Failure { exit: Exit::Unsafe, error },
        _ => error.into(),
    })?;
    let doubt = |e: &Error| {
        format!("revocations, holds and erasures since the backup may be undone: {}", e.message())
    };
    let warnings =
        passed_over(damaged, &restored.name).into_iter().chain(restored.doubts.iter().map(doubt)).collect();
    Ok(with_differences(Outcome { warnings, ..restore_outcome(&restored) }, &restored.differences, &config))
}

fn restore_outcome(restored: &Restored) -> Outcome {
    let Restored { node, name, record, others, later_cycles, .. } = restored;
    let mut text = format!(
        "node {node} has the metadata of {}: {}. Start it; changes made after the backup are lost.\n",
        time(record.made),
        counted(record.row_count(), "row")
    );
    text += &format!(
        "Revocations, holds and erasures are those of {}: repeat any later ones.\n",
        time(restored.known_until.unwrap_or(record.made))
    );
    text += &advice_to_forget(others);
    if *later_cycles > 0 {
        text += &format!(
            "{} of garbage collection ran after this backup: once the cluster is up, `cloudsync admin lost list` \
             shows the affected files.\n",
            counted((*later_cycles).into(), "cycle")
        );
    }
    text += "Then start all other nodes, including any that joined after the backup. Once the cluster is healthy, \
             `cloudsync admin verify` reads every file.\n";
    let json = json!({
        "node": node.0,
        "name": name,
        "made_ms": record.made.0,
        "rows": record.row_count(),
        "others": others.iter().map(|node| node.0).collect::<Vec<_>>(),
        "later_cycles": later_cycles,
    });
    Outcome::ok(text, json)
}
