//! `admin protection`, `admin hold`, `admin user erase` and `admin audit verify`.

mod history;
mod holds;

use std::collections::BTreeMap;
use std::path::Path;

use client::read_named_file;
use commands::args::{AdminProtection, Switch};
use commands::exit::{self, Exit, Failure};
use commands::output::{Outcome, describe, length, size, time};
use device::Session;
use proto::archive::ControlArchive;
use proto::audit_chain::AuditHash;
use proto::holds::Destruction;
use proto::protection::{ControlProtection, Erasure};
use serde_json::{Value, json};
use types::{ChunkId, Error, Login, PartitionId, Result, counted, hex};

pub use holds::hold;

/// Shows or changes the protection settings.
pub async fn run(session: &Session, command: AdminProtection) -> exit::Result<Outcome> {
    let request = match command {
        AdminProtection::Show => ControlProtection::Show,
        AdminProtection::Usage { login } => return Ok(history::usage(session, login).await?),
        AdminProtection::Release { login, yes } => return history::release(session, &login, yes).await,
        AdminProtection::Window { length, now } => {
            ControlProtection::Window { window_ms: length.as_millis() as u64, at_once: now }
        }
        AdminProtection::AuditReads { switch } => ControlProtection::AuditReads(switch == Switch::On),
    };
    let (settings, now) = (session.cluster.control_protection(request).await?, session.env.clock.agreed());
    let hidden = session.cluster.measure_hidden().await?;
    let (window_ms, until) =
        (settings.window_at(now), settings.earlier.map(|(_, until)| until).filter(|until| now < *until));
    let shown = |ms| if ms == 0 { "off".to_owned() } else { length(ms) };
    let later = until
        .map(|until| format!(" until {}, then {}", time(until), shown(settings.window_ms)))
        .unwrap_or_default();
    let origin = match (settings.is_added(), settings.has_yielded()) {
        (true, _) => " (added by an upgrade; it yields when space runs short, until you set it)",
        (_, true) => " (the window that an upgrade added has yielded for lack of space)",
        _ => "",
    };
    let text = describe(&[
        ("window", shown(window_ms) + &later + origin),
        ("keeps", format!("{}, at most {}", counted(hidden.count, "purged item"), size(hidden.bytes))),
        ("by person", "see `cloudsync admin protection usage`".to_owned()),
        ("audit of reads", if settings.audits_reads { "on" } else { "off" }.to_owned()),
    ]);
    let json = json!({
        "window_ms": window_ms,
        "next_window_ms": until.map(|_| settings.window_ms),
        "until_ms": until.map(|until| until.0),
        "added_by_upgrade": settings.is_added(),
        "yielded": settings.has_yielded(),
        "kept": hidden.count,
        "kept_bytes": hidden.bytes,
        "audit_reads": settings.audits_reads,
    });
    Ok(Outcome::ok(text, json))
}

/// Erases a person, or previews that.
pub async fn erase(session: &Session, login: &Login, yes: bool) -> exit::Result<Outcome> {
    let tenant = session.cluster.fetch_account(login).await?.tenant;
    let Erasure { namespaces, comments, held, .. } =
        session.cluster.erase_person(login, tenant, !yes).await?;
    if !held.is_empty() {
        let mut found = session.cluster.find_obstacles(&Destruction::Person(login.clone())).await?;
        if found.is_empty() {
            found.extend(held.iter().map(|id| format!("id:{id} is under a legal hold")));
        }
        return Err(Failure::refused(format!("{login} cannot be erased: {}", found.join("; "))));
    }
    let spared = session.cluster.find_obstacles(&Destruction::Comments(login.clone())).await?;
    let kept = if yes && !spared.is_empty() {
        session.cluster.erase_person(login, tenant, true).await?.comments
    } else {
        0
    };
    let comments = comments.saturating_sub(kept);
    let note = match spared.is_empty() {
        true => String::new(),
        false => format!(
            "\nSome comments stay until the erasure is repeated without a hold: {}.",
            spared.join("; ")
        ),
    };
    let what =
        format!("{login}, with {} and {}", counted(namespaces, "namespace"), counted(comments, "comment"));
    if !yes {
        return Err(Failure::refused(format!(
            "this would erase {what}, beyond any restore: add --yes to do it{note}"
        )));
    }
    let archive = session.cluster.control_archive(ControlArchive::Show).await?.target;
    let days = archive.map(|(_, kept)| kept.days.max(kept.daily).max(kept.years * 366));
    let mut text = format!(
        "erased {what}.{note}\nGarbage collection will free their content. Backups hold their metadata until they are pruned.\n"
    );
    if let Some(days) = days {
        text += &format!(
            "The archive holds their data for up to {}, and no restore from it brings them back.\n",
            counted(days.into(), "more day")
        );
    }
    let json = json!({ "login": login.as_str(), "namespaces": namespaces, "comments": comments, "held_comments": kept, "archive_days": days });
    let left = (kept > 0).then(|| Error::conflict(format!("a hold has kept {}", counted(kept, "comment"))));
    Ok(Outcome::ok(text, json).leaving(left))
}

/// Checks the audit log's hash chains, and moves the anchor on if they hold.
pub async fn verify_audit(session: &Session, anchor: Option<&Path>) -> Result<Outcome> {
    let disk = &*session.env.disk;
    let at = |path: &Path, e: std::io::Error| Error::from(e).context(path.display());
    let anchors = match anchor.filter(|path| disk.exists(path)) {
        Some(path) => {
            let anchors = read_anchors(&String::from_utf8_lossy(
                &read_named_file(disk, path).map_err(|e| at(path, e))?,
            ));
            anchors.ok_or_else(|| {
                Error::invalid(format!("{} was not written by this command", path.display()))
            })?
        }
        None => BTreeMap::new(),
    };
    let checks = session.cluster.verify_audit(&anchors).await?;
    let problems = Vec::from_iter(
        checks
            .iter()
            .filter_map(|(id, check)| Some(format!("partition {id}: {}", check.as_ref().err()?.message()))),
    );
    let good = Vec::from_iter(checks.iter().filter_map(|(id, check)| Some((id, check.as_ref().ok()?))));
    let (entries, unchained) = good
        .iter()
        .fold((0, 0), |(all, old), (_, check)| (all + check.next - check.start, old + check.unchained));
    let json = json!({ "intact": problems.is_empty(), "entries": entries, "unchained": unchained, "problems": Value::from(problems.clone()) });
    if !problems.is_empty() {
        return Ok(Outcome {
            exit: Exit::Degraded,
            ..Outcome::ok(format!("the audit log is damaged:\n{}", problems.join("\n")), json)
        });
    }
    if let Some(path) = anchor {
        let lines = String::from_iter(
            good.iter().map(|(id, check)| format!("{id} {} {}\n", check.next, hex(check.hash))),
        );
        disk.write_atomic(path, lines.as_bytes()).map_err(|e| at(path, e))?;
    }
    let older = if unchained > 0 {
        format!("; {unchained} are older than the chain and cannot be checked")
    } else {
        String::new()
    };
    Ok(Outcome::ok(
        format!("the audit log is intact: {} in the chain{older}", counted(entries, "event")),
        json,
    ))
}

/// One line for each partition: its id, the number of its entries, and their hash.
fn read_anchors(text: &str) -> Option<BTreeMap<PartitionId, (u64, AuditHash)>> {
    let read = |line: &str| match Vec::from_iter(line.split_whitespace())[..] {
        [id, count, hash] => {
            Some((PartitionId(id.parse().ok()?), (count.parse().ok()?, ChunkId::parse(hash).ok()?.0)))
        }
        _ => None,
    };
    text.lines().filter(|line| !line.trim().is_empty()).map(read).collect()
}
