//! `doctor`: diagnoses common problems with credentials, this machine and the cluster.
//!
//! Owns: the checks and their suggested fixes.
//! Knows nothing of: applying fixes; it is read-only.

mod acme;
mod kernels;
mod policies;
#[cfg(test)]
mod tests;
mod webhooks;

use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use client::health::{Health, backup_problem};
use commands::doctor::{Finding, connection, report, wide_tokens};
use commands::output::{Outcome, length, size, time};
use device::credentials::expiry_warning;
use device::{Session, SessionOptions};
use env::Env;
use extract::{ExternalTool, ExtractError, OCR_LANGUAGES_DEFAULT, Sandbox, TOOL_SAMPLES};
use futures::future::join_all;
use node::config::{NodeConfig, PortSecurity};
use proto::archive::{ArchiveStatus, ControlArchive};
use proto::backup::BackupStatus;
use proto::cluster::ClusterStatus;
use types::limits::CLOCK_SKEW_WARNING_MS;
use types::{Millis, counted};

use crate::admin;
use crate::limits::{DESCRIPTOR_COUNT_MIN, FREE_SIZE_WARN};
use crate::serve;

/// 2026-01-01. This predates the program, so a clock that reads earlier is wrong.
const PLAUSIBLE_TIME: Millis = Millis(1_767_225_600_000);

/// Checks this machine and the cluster, and the local node if its configuration is given.
pub async fn doctor(env: &Env, options: &SessionOptions, config: Option<&Path>) -> Outcome {
    report(&run_checks(env, options, config).await)
}

/// Runs all checks in display order.
pub async fn run_checks(env: &Env, options: &SessionOptions, config: Option<&Path>) -> Vec<Finding> {
    let now = env.clock.wall();
    let mut findings = vec![descriptors(env::process::descriptor_limits().ok()), kernels::check()];
    let session = Session::open(env, options, true).await;
    let own = session.as_ref().ok().and_then(|session| session.credentials.credentials().ok());
    findings.extend(own.map(|own| match expiry_warning(&own, now) {
        None => Finding::good("credentials", format!("{}, until {}", own.identity(), time(own.expires()))),
        Some(warning) => Finding::bad("credentials", warning, "renew them before they expire"),
    }));
    findings.extend(session.as_ref().ok().map(connection));
    let status = match &session {
        Ok(session) => session.cluster.fetch_status().await,
        Err(e) => Err(e.clone()),
    };
    findings.push(clock(now, status.as_ref().ok()));
    match &status {
        Ok(status) => findings.extend([versions(status), cluster(status)]),
        Err(e) if e.is_other_protocol() => {
            let remedy = if session.is_ok() { admin::MIXED_RELEASES } else { "use one release everywhere" };
            findings.push(Finding::error("versions", e, remedy));
        }
        Err(e) if session.is_ok() && e.is_transient() => findings.push(Finding::error(
            "cluster",
            e,
            "a node answers, but the metadata has no quorum: see `cloudsync admin cluster status`",
        )),
        Err(e) => findings.push(Finding::error(
            "cluster",
            e,
            "check that --credentials names the right file and that a node is running and reachable",
        )),
    }
    if let (Ok(session), Ok(_)) = (&session, &status) {
        findings.extend(session.cluster.fetch_backup_status().await.ok().as_ref().map(backup));
        findings.extend(session.cluster.protection_window().await.ok().map(window));
        findings
            .extend(session.cluster.control_archive(ControlArchive::Show).await.ok().as_ref().map(archive));
        // Such a webhook may be intended, so this check never fails.
        let private = webhooks::check(&session.cluster).await;
        findings.extend(private.into_iter().map(|found| Finding::good("webhooks", found)));
        findings.extend(
            policies::check(&session.cluster).await.into_iter().map(|found| Finding::good("policies", found)),
        );
        findings.extend(wide_tokens(session).await);
        let rules = session.cluster.fetch_rules(types::TenantId::FIRST).await.ok();
        let alarm = rules.and_then(|(_, removals)| removals.alarm());
        findings.extend(alarm.map(|(found, remedy)| Finding::bad("directory", found, remedy)));
    }
    let config = config.map(|path| serve::load(env, path));
    let languages =
        config.iter().flatten().map(|config| &*config.search.ocr_languages).find(|it| !it.is_empty());
    findings.extend(previews(
        try_tools(languages.unwrap_or(OCR_LANGUAGES_DEFAULT)).await,
        extract::landlock_abi(),
    ));
    let subject = config.iter().flatten().find_map(|config| config.acme.subject());
    if let (Ok(session), Ok(_), Some(subject)) = (&session, &status, subject) {
        findings.push(match acme::check(&session.cluster, &subject).await {
            Ok(found) => Finding::good("https", found),
            Err((found, remedy)) => Finding::bad("https", found, remedy),
        });
    }
    if let Some(config) = config {
        match config {
            Ok(config) => findings.extend(node(env, &config)),
            Err(e) => findings.push(Finding::error("configuration", &e, "correct the file, or the variable")),
        }
    }
    findings
}

fn descriptors(limits: Option<(u64, u64)>) -> Finding {
    match limits {
        None => Finding::bad("open files", "the limit could not be determined", "check `ulimit -n`"),
        Some((_, hard_limit)) if hard_limit < DESCRIPTOR_COUNT_MIN => Finding::bad(
            "open files",
            format!("at most {hard_limit}"),
            format!(
                "a node needs {DESCRIPTOR_COUNT_MIN}: raise `ulimit -Hn`, or LimitNOFILE= of its service"
            ),
        ),
        Some((_, hard_limit)) => Finding::good("open files", format!("up to {hard_limit}")),
    }
}

/// Converts a sample with each external program, in the sandbox.
async fn try_tools(languages: &str) -> Vec<(ExternalTool, Result<(), ExtractError>)> {
    let sandbox = &Sandbox::default();
    join_all(
        TOOL_SAMPLES.map(|sample| async move { (sample.tool, sample.convert(sandbox, languages).await) }),
    )
    .await
}

/// Reports the extraction and sandboxing features that this machine lacks. A node works without them, so this
/// check never fails.
fn previews(tried: Vec<(ExternalTool, Result<(), ExtractError>)>, landlock_abi: Option<i32>) -> Vec<Finding> {
    let Some(abi) = landlock_abi else { return vec![Finding::good("sandbox", extract::NO_LANDLOCK)] };
    let (mut working, mut found) = (Vec::new(), Vec::new());
    for (tool @ ExternalTool { program, package, purpose }, outcome) in tried {
        match outcome {
            Ok(()) => working.push(program),
            Err(error) if error == tool.missing() => {
                found.push(format!("{program} is missing: a node needs it for {purpose} (package {package})"))
            }
            Err(error) => found.push(format!("{program} does not work for {purpose}: {error}")),
        }
    }
    found.extend((!working.is_empty()).then(|| format!("converted a sample with {}", working.join(", "))));
    let sandbox = format!("decoders have no access to the network or to a node's files (Landlock ABI {abi})");
    let previews = found.into_iter().map(|found| Finding::good("previews", found));
    previews.chain([Finding::good("sandbox", sandbox)]).collect()
}

/// Compares the local clock with the majority of nodes.
fn clock(now: Millis, status: Option<&ClusterStatus>) -> Finding {
    let reports = status.into_iter().flat_map(|status| status.nodes.values());
    let walls = reports.filter_map(|node| Some(node.last.as_ref()?.wall.plus(node.silent_ms?)));
    let mut walls: Vec<Millis> = walls.collect();
    walls.sort_unstable();
    let remedy =
        "set the clock, preferably with NTP: a wrong clock causes certificates and tickets to be rejected";
    let skew_max = CLOCK_SKEW_WARNING_MS.unsigned_abs();
    match walls.get(walls.len() / 2) {
        _ if now < PLAUSIBLE_TIME => Finding::bad("clock", format!("it is {} here", time(now)), remedy),
        Some(theirs) if now.0.abs_diff(theirs.0) > skew_max => {
            let found = format!("it is {} here and {} in the cluster", time(now), time(*theirs));
            Finding::bad("clock", found, remedy)
        }
        // Which node is wrong is for the check of the cluster to say.
        Some(theirs) if walls.iter().any(|wall| wall.0.abs_diff(theirs.0) > skew_max) => {
            Finding::good("clock", "this machine agrees with most nodes, but not with all")
        }
        Some(_) => Finding::good("clock", "in sync with the cluster"),
        None => Finding::good("clock", format!("{}, not compared with the cluster", time(now))),
    }
}

fn versions(status: &ClusterStatus) -> Finding {
    if let Some((id, _)) = status.nodes.iter().find(|(_, node)| node.has_other_protocol) {
        let found = format!("node {id} runs a release with another protocol");
        return Finding::bad("versions", found, "finish the upgrade");
    }
    let heartbeats = status.nodes.values().filter_map(|node| node.last.as_ref());
    let releases = std::collections::BTreeSet::from_iter(heartbeats.map(|last| last.release.as_str()));
    if releases.len() > 1 {
        let found = format!("nodes run different versions ({})", Vec::from_iter(releases).join(" and "));
        return Finding::bad("versions", found, "finish the upgrade");
    }
    Finding::good("versions", format!("{}, fully supported by the cluster", proto::RELEASE))
}

fn cluster(status: &ClusterStatus) -> Finding {
    let health = Health::of(status);
    match health.problems.first() {
        None => Finding::good("cluster", "healthy"),
        Some(first) => {
            let more = match health.problems.len() {
                1 => String::new(),
                count => format!(", and {} more", counted(count as u64 - 1, "problem")),
            };
            Finding::bad(
                "cluster",
                format!("{first}{more}"),
                "see `cloudsync admin cluster status` for details",
            )
        }
    }
}

/// An upgrade must not turn a passing check into a failing one, so this only recommends.
fn window(window_ms: u64) -> Finding {
    let advice = "no window, so a stolen device can destroy history; recommended: `cloudsync admin protection window 7d`";
    Finding::good(
        "protection",
        if window_ms == 0 { advice.to_owned() } else { format!("a window of {}", length(window_ms)) },
    )
}

fn archive(status: &ArchiveStatus) -> Finding {
    match status.problems().join("; ") {
        problems if !problems.is_empty() => {
            Finding::bad("archive", problems, "see `cloudsync admin archive status`")
        }
        _ if status.target.is_none() => Finding::good(
            "archive",
            "off, so nothing outlives this site; recommended: `cloudsync admin archive set`",
        ),
        _ => Finding::good("archive", admin::archive_lag(status)),
    }
}

fn backup(status: &BackupStatus) -> Finding {
    let age = admin::backup_age(status);
    match backup_problem(status) {
        None => Finding::good("backup", age),
        Some(problem) => Finding::bad(
            "backup",
            format!("{age}; {problem}"),
            "remove the cause, and meanwhile run `cloudsync admin backup create DIRECTORY`",
        ),
    }
}

/// Checks the local node, whether or not it is running.
fn node(env: &Env, config: &NodeConfig) -> Vec<Finding> {
    let disk = &*env.disk;
    let directory = |subject, path: &Path| match disk.space(path) {
        Err(e) => Finding::bad(
            subject,
            format!("{}: {e}", path.display()),
            "mount it, or correct the path in the configuration",
        ),
        Ok(space) if space.free < FREE_SIZE_WARN => Finding::bad(
            subject,
            format!("{}: {} free", path.display(), size(space.free)),
            "free some space, or add a disk",
        ),
        Ok(space) => Finding::good(subject, format!("{}: {} free", path.display(), size(space.free))),
    };
    let listen = [Some(config.native), Some(config.control), config.admin];
    let disks = config.disks.iter().map(|path| directory("disk", path));
    std::iter::once(directory("data", &config.data))
        .chain(disks)
        .chain(listen.into_iter().flatten().map(port))
        .chain(http_ports(env, config))
        .collect()
}

/// Says who gets plain HTTP on the ports that carry secrets, and how to recognise the node's own certificate.
fn http_ports(env: &Env, config: &NodeConfig) -> Vec<Finding> {
    let own = serve::own_certificate(env, config).map_or_else(
        || "made when it starts, and readable by its user".to_owned(),
        |(path, fingerprint)| format!("{}, SHA-256 {fingerprint}", path.display()),
    );
    let mut findings = Vec::new();
    for (subject, port, proxies) in [
        ("web", config.web.listen.zip(config.web_security()), &config.web.proxies),
        ("s3", config.s3.listen.zip(config.s3_security()), &config.s3.proxies),
    ] {
        let Some((address, security)) = port else { continue };
        let proxies = String::from_iter(proxies.iter().map(|proxy| format!(" and {proxy}")));
        let found = match security {
            PortSecurity::Loopback => {
                format!("{address} serves plain HTTP, which only this machine can reach")
            }
            PortSecurity::Own => format!(
                "{address} serves HTTPS with the node's own certificate ({own}); plain HTTP only to loopback{proxies}"
            ),
            PortSecurity::Given => format!("{address} serves only HTTPS"),
        };
        findings.push(Finding::good(subject, found));
    }
    findings
}

fn port(address: SocketAddr) -> Finding {
    match TcpListener::bind(address) {
        Ok(_) => Finding::good("port", format!("{address} is free")),
        Err(e) if e.kind() == std::io::ErrorKind::AddrInUse => {
            Finding::good("port", format!("{address} is in use, as expected while the node is running"))
        }
        Err(e) => Finding::bad("port", format!("{address}: {e}"), "choose one of this machine's addresses"),
    }
}
