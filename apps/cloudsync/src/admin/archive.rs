//! `admin archive`: the commands that a running cluster carries out.

use commands::args::{AdminArchive, MomentArgs};
use commands::exit::{self, Exit, Failure};
use commands::output::{Outcome, Table, describe, size, span, time};
use device::Session;
use node::config::variables;
use proto::archive::{
    ArchiveRetention, ArchiveStatus, ArchiveTask, ArchiveTaskDone, ControlArchive, DrillReport, EndRehearsal,
    SetArchive,
};
use serde_json::{Value, json};
use types::limits::DAY_MS;
use types::{Error, Millis, Result, counted, printable};

use crate::limits::ARCHIVE_START_WAIT;

/// The variables that the cluster needs to reach a bucket.
const VARIABLES: [&str; 8] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
    "AWS_ENDPOINT_URL",
    "AWS_ENDPOINT_URL_S3",
    "AWS_REGION",
    "AWS_DEFAULT_REGION",
    "AWS_CA_BUNDLE",
];

/// A location as the nodes need it, and the variables that give access to it.
pub fn access(place: &str) -> Result<(String, Vec<(String, String)>)> {
    if place.starts_with("s3://") {
        let variables = variables().into_iter().filter(|(name, _)| VARIABLES.contains(&name.as_str()));
        return Ok((place.trim_end_matches('/').to_owned(), variables.collect()));
    }
    if place.contains("://") {
        return Err(Error::invalid("write s3://BUCKET/PREFIX, and put the address into AWS_ENDPOINT_URL"));
    }
    let path = std::path::PathBuf::from_iter(std::path::absolute(place)?.components());
    Ok((path.display().to_string(), Vec::new()))
}

/// Runs a command.
pub async fn run(session: &Session, command: AdminArchive) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    let show = async || cluster.control_archive(ControlArchive::Show).await;
    Ok(match command {
        AdminArchive::Set { place, days, daily, years, yes } => {
            let (location, variables) = access(&place)?;
            let window = cluster.protection_window().await?.div_ceil(DAY_MS) as u32;
            let first =
                ArchiveRetention { days: window.max(ArchiveRetention::default().days), ..Default::default() };
            set(
                session,
                SetArchive {
                    location: location.clone(),
                    variables,
                    days,
                    daily,
                    years,
                    otherwise: show().await?.target.map_or(first, |(_, retention)| retention),
                    may_drop_points: yes,
                },
            )
            .await?;
            let outcome = status(&await_first_copy(session, &location).await?);
            let advice =
                "Keep a copy of the unlock key away from this site: nothing can be restored without it.\n";
            Outcome { text: outcome.text + advice, ..outcome }
        }
        AdminArchive::Off { yes: false } => {
            let restore = match show().await?.source {
                Some(_) => {
                    ". If the restore waits for missing objects, it would end, and their files would stay unreadable"
                }
                None => "",
            };
            return Err(Failure::refused(format!(
                "this would stop archiving, so later changes would be lost with the site{restore}: add --yes to do it"
            )));
        }
        AdminArchive::Off { yes: true } => status(&cluster.control_archive(ControlArchive::Off).await?),
        AdminArchive::Status => with_rehearsal(status(&show().await?), cluster.is_rehearsal().await?),
        AdminArchive::EndRehearsal { yes } => end_rehearsal(session, yes).await?,
        AdminArchive::Report => report(&show().await?.drills),
        AdminArchive::Drill { full } => {
            done(cluster.run_archive_task(ArchiveTask::Drill { is_full: full }).await?)
        }
        AdminArchive::Recover { path, moment } => {
            let time = past_time(moment, session.env.clock.agreed())?;
            let time =
                time.ok_or_else(|| Failure::usage(Error::invalid("name the time with --ago or --to")))?;
            done(
                cluster
                    .run_archive_task(ArchiveTask::Recover {
                        namespace: session.namespace_id().await?,
                        path: path.path,
                        time,
                    })
                    .await?,
            )
        }
        AdminArchive::Offline(_) => unreachable!("offline commands run without a session"),
    })
}

/// The time that was named, if any. `Invalid` if it has yet to come.
pub fn past_time(moment: MomentArgs, now: Millis) -> Result<Option<Millis>> {
    match moment.time(now) {
        Some(later) if later > now => {
            Err(Error::invalid(format!("{} is in the future: choose an earlier time", time(later))))
        }
        past => Ok(past),
    }
}

/// Waits for as long as a small cluster needs.
async fn await_first_copy(session: &Session, location: &str) -> Result<ArchiveStatus> {
    let deadline = env::time::now() + ARCHIVE_START_WAIT;
    loop {
        let found = session.cluster.control_archive(ControlArchive::Show).await?;
        if is_settled(&found, location)? || env::time::now() >= deadline {
            return Ok(found);
        }
        env::time::sleep(ARCHIVE_START_WAIT / 100).await;
    }
}

/// Whether the first copy is done or stuck. `Conflict` if the cluster no longer writes to this location.
fn is_settled(status: &ArchiveStatus, location: &str) -> Result<bool> {
    if status.target.as_ref().is_none_or(|(current, _)| current != location) {
        return Err(Error::conflict(
            "another command has turned the archive off or moved it: see `cloudsync admin archive status`",
        ));
    }
    Ok(status.progress.content_lag_ms.is_some() || !status.problems().is_empty())
}

async fn set(session: &Session, request: SetArchive) -> exit::Result<()> {
    let dropped = session.cluster.set_archive(&request).await?.dropped;
    let Some((first, last)) = dropped.first().zip(dropped.last()) else { return Ok(()) };
    Err(Failure::refused(format!(
        "this would delete {} from {} to {}, or the seconds that follow them: add --yes to do it",
        counted(dropped.len() as u64, "point"),
        time(*first),
        time(*last)
    )))
}

fn with_rehearsal(mut outcome: Outcome, is_rehearsal: bool) -> Outcome {
    outcome.json["rehearsal"] = is_rehearsal.into();
    if is_rehearsal {
        outcome.text += REHEARSAL;
    }
    outcome
}

/// What a rehearsal means.
pub const REHEARSAL: &str = "This is a rehearsal: it sends no mail, webhook or push message, and keeps its backups in its data directory.\n";

async fn end_rehearsal(session: &Session, yes: bool) -> exit::Result<Outcome> {
    let json = json!({ "rehearsal": false });
    if !session.cluster.is_rehearsal().await? {
        return Ok(Outcome::ok("this cluster is no rehearsal", json));
    }
    if !yes {
        return Err(Failure::refused("this cluster would send mail and webhooks, and its backups in `gc.backups` would replace the original's: stop that for good, and add --yes".to_owned()));
    }
    session.cluster.ask_root(&EndRehearsal).await?;
    Ok(Outcome::ok(
        "this is now the real cluster: give it an archive with `cloudsync admin archive set`",
        json,
    ))
}

/// A drill's problem, which has a line for each damaged object.
pub fn damage_lines(problem: &str) -> String {
    Vec::from_iter(problem.lines().map(printable)).join("\n")
}

/// How much would be lost with the site.
pub fn lag(status: &ArchiveStatus) -> String {
    match (&status.target, status.progress.metadata_lag_ms, status.progress.content_lag_ms) {
        (None, ..) => "off".to_owned(),
        (_, Some(metadata), Some(content)) => {
            format!("metadata is {} behind, content {}", seconds(metadata), seconds(content))
        }
        _ => "making a full copy, and cannot restore the present until that is done".to_owned(),
    }
}

fn seconds(ms: u64) -> String {
    if ms < 60_000 { format!("{:.1} s", ms as f64 / 1000.0) } else { span(ms / 1000) }
}

/// The output of `admin archive status`.
pub fn status(status: &ArchiveStatus) -> Outcome {
    let mut facts =
        vec![("archive", status.target.as_ref().map_or("off".to_owned(), |(location, _)| location.clone()))];
    if let Some((_, ArchiveRetention { days, daily, years })) = status.target {
        let [days, daily, years] =
            [(days, "day"), (daily, "day"), (years, "year")].map(|(count, unit)| counted(count.into(), unit));
        facts.push(("state", lag(status)));
        facts.push(("keeps", format!("every second of {days}, each of {daily}, each month of {years}")));
        facts.push((
            "last drill",
            status.drills.last().map_or("none yet".to_owned(), |drill| {
                format!("{}: {}", time(drill.started), verdict(drill))
            }),
        ));
    }
    let fetched = counted(status.progress.refilled, "chunk");
    facts.extend(
        status
            .source
            .as_ref()
            .map(|source| ("restoring", format!("content from {source}, {fetched} so far"))),
    );
    let problems = status.problems();
    let text = describe(&facts)
        + &String::from_iter(problems.iter().map(|problem| format!("! {}\n", printable(problem))));
    let json = json!({
        "place": status.target.as_ref().map(|(location, _)| location),
        "keeps": status.target.as_ref().map(|(_, kept)| json!({ "days": kept.days, "daily": kept.daily, "years": kept.years })),
        "metadata_lag_ms": status.progress.metadata_lag_ms,
        "content_lag_ms": status.progress.content_lag_ms,
        "restoring_from": status.source,
        "restored_chunks": status.progress.refilled,
        "drill": status.drills.last().map(drill_json),
        "problems": problems,
    });
    Outcome { exit: if problems.is_empty() { Exit::Ok } else { Exit::Degraded }, ..Outcome::ok(text, json) }
}

fn verdict(drill: &DrillReport) -> String {
    let [metadata, content, rto] = [drill.metadata_rpo_ms, drill.content_rpo_ms, drill.rto_ms].map(seconds);
    drill.problem.as_ref().map_or_else(
        || format!("passed, RPO {metadata} for metadata and {content} for content, RTO {rto}"),
        |_| "failed".to_owned(),
    )
}

/// What a drill or a verification has checked.
pub fn checked(drill: &DrillReport) -> String {
    let counts = [
        (drill.files, "file"),
        (drill.digests, "digest"),
        (drill.chunks, "reference"),
        (drill.objects, "object"),
    ];
    let [files, digests, chunks, objects] = counts.map(|(count, unit)| counted(count, unit));
    format!(
        "restored {} with {files}, compared {digests}, checked {chunks} to content and read {objects}",
        time(drill.target)
    )
}

/// A drill in JSON.
pub fn drill_json(drill: &DrillReport) -> Value {
    json!({
        "passed": drill.problem.is_none(),
        "problem": drill.problem,
        "started_ms": drill.started.0,
        "restored_ms": drill.target.0,
        "metadata_rpo_ms": drill.metadata_rpo_ms,
        "content_rpo_ms": drill.content_rpo_ms,
        "rto_ms": drill.rto_ms,
        "files": drill.files,
        "digests": drill.digests,
        "references": drill.chunks,
        "objects": drill.objects,
    })
}

fn report(drills: &[DrillReport]) -> Outcome {
    let mut table =
        Table::new(&["started", "restored", ">files", ">metadata RPO", ">content RPO", ">RTO", "result"]);
    for drill in drills {
        let figures = [
            time(drill.target),
            drill.files.to_string(),
            seconds(drill.metadata_rpo_ms),
            seconds(drill.content_rpo_ms),
            seconds(drill.rto_ms),
        ];
        let figures = if drill.problem.is_none() { figures } else { Default::default() };
        let result = drill.problem.as_ref().map_or("passed".to_owned(), |why| format!("failed: {why}"));
        table.row([time(drill.started)].into_iter().chain(figures).chain([result]));
    }
    Outcome::ok(table.render(), drills.iter().map(drill_json).collect())
}

fn done(done: ArchiveTaskDone) -> Outcome {
    match done {
        ArchiveTaskDone::Drilled(drill) => match &drill.problem {
            None => Outcome::ok(
                format!("the drill has {}\nIt {}", verdict(&drill), checked(&drill)),
                drill_json(&drill),
            ),
            Some(why) => Outcome {
                exit: Exit::Degraded,
                ..Outcome::ok(format!("the drill has failed: {}", damage_lines(why)), drill_json(&drill))
            },
        },
        ArchiveTaskDone::Recovered { time: at, folder, files, bytes } => Outcome::ok(
            format!("recovered {} ({}) of {} into {folder}", counted(files, "file"), size(bytes), time(at)),
            json!({ "time_ms": at.0, "folder": folder.to_string(), "files": files, "bytes": bytes }),
        ),
    }
}

#[cfg(test)]
mod tests {
    use types::ErrorKind;

    use super::*;

    #[test]
    fn set_waits_only_for_its_own_archive() {
        let settled = |place: Option<&str>| {
            let target = place.map(|place| (place.to_owned(), ArchiveRetention::default()));
            is_settled(&ArchiveStatus { target, ..Default::default() }, "/here").map_err(|e| e.kind())
        };
        let gone = Err(ErrorKind::Conflict);
        assert_eq!([Some("/here"), Some("/there"), None].map(settled), [Ok(false), gone, gone]);
    }
}
