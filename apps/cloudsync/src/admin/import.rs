//! `admin import`: one pass over a source, and its report.

use std::sync::Arc;

use client::Progress;
use commands::args::ImportArgs;
use commands::exit::{self, Exit, Failure};
use commands::known::known_files;
use commands::output::{Outcome, describe, size};
use commands::progress::Bar;
use device::Session;
use import::{Count, Finding, FindingKind, ImportMode, ImportOptions, ImportReport, Source};
use serde_json::{Map, json};
use types::{Error, counted, escape_control_chars};

/// Each with its name in JSON, and its label.
const COUNTS: [(Count, &str, &str); 16] = [
    (Count::Accounts, "accounts", "accounts made or disabled"),
    (Count::Passwords, "passwords", "passwords set"),
    (Count::Groups, "groups", "groups made or changed"),
    (Count::Folders, "folders", "new folders"),
    (Count::Files, "files", "new files"),
    (Count::Versions, "versions", "new versions"),
    (Count::Bytes, "bytes", "their size"),
    (Count::Moved, "moved", "moved or renamed"),
    (Count::Removed, "removed", "moved to the trash"),
    (Count::Deleted, "deleted", "versions deleted"),
    (Count::Settings, "settings", "settings, tags and locks changed"),
    (Count::Shared, "shared", "new grants and links"),
    (Count::Revoked, "ended", "ended grants and links"),
    (Count::Unchanged, "unchanged", "files without a new version"),
    (Count::Spared, "spared", "files that stay changed or deleted here"),
    (Count::Skipped, "skipped", "left out with a folder, owner or quota"),
];

/// Each with its name in JSON, and its heading.
const KINDS: [(FindingKind, &str, &str); 5] = [
    (FindingKind::Adapted, "adapted", "In another form"),
    (FindingKind::Kept, "kept", "Changed here, and kept so"),
    (FindingKind::Pending, "pending", "Not removed, which takes --yes and a source that is whole"),
    (FindingKind::Differs, "differs", "Different"),
    (FindingKind::Failed, "failed", "Failed"),
];

/// Runs the command.
pub async fn run(session: &Session, args: ImportArgs) -> exit::Result<Outcome> {
    let ImportArgs { source, users, into, people_only, dry_run, verify, yes } = args;
    if people_only && source.to_string_lossy().contains("://") {
        return Err(Failure::usage(Error::invalid("a bucket has no people: leave out --people-only")));
    }
    let known = known_files(&session.env, &source);
    let source = Source::open(&session.env, &source, into).await?;
    let mode = if verify {
        ImportMode::Verify
    } else if dry_run {
        ImportMode::Preview
    } else {
        ImportMode::Apply
    };
    let variables = super::archive::access("s3://")?.1;
    let options = ImportOptions {
        mode,
        users,
        is_people_only: people_only,
        may_remove: yes,
        variables,
        known: known.clone(),
    };
    let progress = Arc::<Progress>::default();
    let bar = Bar::start(0, 0, progress.clone());
    let report =
        Box::pin(import::run((session.cluster.clone(), session.blocks()), source, options, progress)).await;
    bar.finish();
    known.save(&*session.env.disk, !verify && report.as_ref().is_ok_and(|report| report.stopped.is_none()));
    Ok(outcome(&report?, mode))
}

fn outcome(report: &ImportReport, mode: ImportMode) -> Outcome {
    let count_of = |kind| report.finding_counts.get(&kind).copied().unwrap_or(0);
    let mut text = String::new();
    for (kind, _, heading) in KINDS.into_iter().filter(|(kind, ..)| count_of(*kind) > 0) {
        let listed = Vec::from_iter(report.findings.iter().filter(|finding| finding.kind == kind));
        let line =
            |it: &&Finding| format!("  {}\n", escape_control_chars(&format!("{}: {}", it.subject, it.text)));
        text += &format!("{heading}:\n{}", String::from_iter(listed.iter().map(line)));
        let others = count_of(kind) - listed.len() as u64;
        text += &if others > 0 { format!("  and {others} more\n\n") } else { "\n".to_owned() };
    }
    let shown = |(count, _, label): (Count, &str, &'static str)| {
        let value =
            *report.counts.get(&count).filter(|_| mode != ImportMode::Verify || count == Count::Unchanged)?;
        Some((label, if count == Count::Bytes { size(value) } else { value.to_string() }))
    };
    text += &describe(&Vec::from_iter(COUNTS.into_iter().filter_map(shown)));
    let (failed, pending) = (count_of(FindingKind::Failed), count_of(FindingKind::Pending));
    let differences = count_of(FindingKind::Differs) + pending;
    let left = count_of(FindingKind::Kept) + report.counts.get(&Count::Skipped).copied().unwrap_or(0);
    let (exit, verdict) = match (&report.stopped, mode) {
        (Some(e), _) => {
            (Exit::Error, format!("The import has stopped: {}. Run it again to resume.", e.message()))
        }
        (_, ImportMode::Verify) if differences + failed > 0 => (
            Exit::Degraded,
            format!(
                "Found {}, and {} that could not be compared.",
                counted(differences, "difference"),
                counted(failed, "item")
            ),
        ),
        (_, ImportMode::Verify) => (Exit::Ok, "No difference was found.".to_owned()),
        (_, ImportMode::Preview) => {
            (if failed + left > 0 { Exit::Error } else { Exit::Ok }, "Nothing was changed.".to_owned())
        }
        _ if failed > 0 && left > 0 => {
            let (failed, left) = (counted(failed, "item"), counted(left, "other"));
            (
                Exit::Error,
                format!("{failed} failed, and this pass has left out {left}: mend that, and run it again."),
            )
        }
        _ if failed > 0 => {
            (Exit::Error, format!("{} failed: mend that, and run it again.", counted(failed, "item")))
        }
        _ if pending > 0 => (Exit::Unsafe, format!("The source no longer has {}.", counted(pending, "item"))),
        _ if left > 0 => (Exit::Error, format!("This pass has left out {}.", counted(left, "item"))),
        _ => (Exit::Ok, "This pass is complete.".to_owned()),
    };
    let counts = COUNTS
        .map(|(count, name, _)| (name.to_owned(), report.counts.get(&count).copied().unwrap_or(0).into()));
    let name_of = |kind| KINDS.into_iter().find(|it| it.0 == kind).map(|it| it.1);
    let finding = |it: &Finding| json!({ "kind": name_of(it.kind), "subject": it.subject, "text": it.text });
    let json = json!({
        "counts": Map::from_iter(counts),
        "finding_counts": Map::from_iter(KINDS.map(|(kind, name, _)| (name.to_owned(), count_of(kind).into()))),
        "findings": Vec::from_iter(report.findings.iter().map(finding)),
        "stopped": report.stopped.as_ref().map(Error::message),
    });
    Outcome { exit, ..Outcome::ok(text + &verdict, json) }
}
