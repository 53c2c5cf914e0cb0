//! Where a single commit spends its time, from the client through leader and follower and back.
//!
//! Nodes log an event at each step (`CLOUDSYNC_LOG=commit=trace`). One client commits one file at a time and all processes share
//! the machine's clock, so an event belongs to the commit during which it was logged.

use std::net::Ipv4Addr;

use env::OpenMode;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use types::{Error, Result};

use crate::context::Bench;
use crate::data::noise;
use crate::deployment::{Deployment, Kind};
use crate::figure::{Figure, median};
use crate::session::Session;

/// Maximum number of traced commits; more would rotate the nodes' logs.
const COMMIT_COUNT_MAX: usize = 2000;
/// Number of samples for each component of the latency floor.
const PROBE_COUNT: usize = 200;
/// Approximate size in bytes of a commit, on the wire and in the log.
const COMMIT_SIZE: usize = 400;

/// The node that logs a step's event.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Side {
    Leader,
    /// The follower that acknowledges first.
    Follower,
}

/// The critical path: the event that ends each step, and the step's title.
const STEPS: [(Side, &str, &str); 11] = [
    (Side::Leader, "received", "client to leader"),
    (Side::Leader, "queued", "leader: authorize, encrypt, encode"),
    (Side::Leader, "appended", "leader: propose, append"),
    (Side::Follower, "appended", "leader to follower's log"),
    (Side::Follower, "writing", "follower: wake the log's thread"),
    (Side::Follower, "synced", "follower: write, fdatasync"),
    (Side::Follower, "acknowledged", "follower: acknowledge"),
    (Side::Leader, "replicated", "follower to leader"),
    (Side::Leader, "applying", "leader: await its own log, commit"),
    (Side::Leader, "applied", "leader: apply"),
    (Side::Leader, "answered", "leader: return the result"),
];
/// Title of the step that ends at the client.
const LAST_STEP: &str = "leader to client";

/// One node's events in time order, as (µs since 1970, name).
type Events = Vec<(i64, String)>;

/// Traces commits on three nodes; returns a figure for each step, the total and the floor.
pub async fn trace(bench: &Bench) -> Result<Vec<Figure>> {
    let variables =
        vec![("CLOUDSYNC_LOG", "commit=trace".to_owned()), ("CLOUDSYNC_LOG_FORMAT", "json".to_owned())];
    let deployment = Deployment::start_with(bench, Kind::Meta, variables).await?;
    let commits = commit(bench, &deployment).await?;
    let nodes: Vec<Events> = deployment.logs()?.iter().map(|log| parse(log)).collect();
    deployment.stop().await;

    let paths: Vec<Vec<f64>> = commits.iter().filter_map(|commit| critical_path(&nodes, *commit)).collect();
    if paths.is_empty() {
        return Err(Error::internal("no commit has all its steps in the nodes' logs"));
    }
    let steps = STEPS.iter().map(|(_, _, title)| *title).chain([LAST_STEP]);
    let figure = |(index, title): (usize, &str)| {
        Figure::new(title, "µs", paths.iter().map(|path| path[index]).collect())
    };
    let mut figures: Vec<Figure> = steps.enumerate().map(figure).collect();
    let total = format!("whole commit, {} of {} traced", paths.len(), commits.len());
    figures.push(Figure::new(total, "µs", paths.iter().map(|path| path.iter().sum()).collect()));
    let floor = 2.0 * round_trip().await? + parallel_syncs(bench).await?;
    figures.push(Figure::new("floor: two round trips, three parallel fdatasyncs", "µs", vec![floor]));
    Ok(figures)
}

/// Commits one file after another; returns when each began and ended.
async fn commit(bench: &Bench, deployment: &Deployment) -> Result<Vec<(i64, i64)>> {
    let session = Session::open_small(&bench.env, &deployment.credentials()).await?;
    session.make_dir("trace").await?;
    let (content, start) = (noise("trace", super::cloudsync::CONTENT_SIZE), env::time::now());
    let mut commits = Vec::new();
    while start.elapsed() < bench.plan.commit_time && commits.len() < COMMIT_COUNT_MAX {
        let started = micros(OffsetDateTime::now_utc());
        session.commit_small("trace", &[format!("file-{:06}", commits.len())], &content).await?;
        commits.push((started, micros(OffsetDateTime::now_utc())));
    }
    Ok(commits)
}

fn micros(time: OffsetDateTime) -> i64 {
    time.unix_timestamp() * 1_000_000 + i64::from(time.microsecond())
}

fn parse(log: &str) -> Events {
    let event = |line: &str| {
        let line: serde_json::Value = serde_json::from_str(line).ok()?;
        let time = OffsetDateTime::parse(line["timestamp"].as_str()?, &Rfc3339).ok()?;
        Some((micros(time), line["message"].as_str()?.to_owned()))
    };
    let mut events: Events = log.lines().filter_map(event).collect();
    events.sort();
    events
}

/// The duration of each step of one commit; `None` when an event is missing.
fn critical_path(nodes: &[Events], (started, ended): (i64, i64)) -> Option<Vec<f64>> {
    let find = |events: &Events, name: &str, from: i64| {
        let later = &events[events.partition_point(|(time, _)| *time < from)..];
        let mut during = later.iter().take_while(|(time, _)| *time <= ended);
        during.find(|(_, event)| event == name).map(|(time, _)| *time)
    };
    let leader = nodes.iter().find(|events| find(events, STEPS[0].1, started).is_some())?;
    let through = |follower: &Events| {
        let mut times = vec![started];
        for (side, name, ..) in STEPS {
            times.push(find(if side == Side::Leader { leader } else { follower }, name, *times.last()?)?);
        }
        times.push(ended);
        Some(times)
    };
    let times = nodes.iter().filter_map(through).min_by(|a, b| a.iter().rev().cmp(b.iter().rev()))?;
    Some(times.windows(2).map(|pair| (pair[1] - pair[0]) as f64).collect())
}

/// Median µs of an echo over plain TCP on loopback.
async fn round_trip() -> Result<f64> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let mut client = TcpStream::connect(listener.local_addr()?).await?;
    let (mut input, mut output) = listener.accept().await?.0.into_split();
    env::task::spawn(async move { tokio::io::copy(&mut input, &mut output).await });
    let (mut bytes, mut took) = ([0; COMMIT_SIZE], Vec::new());
    for _ in 0..PROBE_COUNT {
        let started = env::time::now();
        client.write_all(&bytes).await?;
        client.read_exact(&mut bytes).await?;
        took.push(started.elapsed().as_secs_f64() * 1e6);
    }
    Ok(median(&took))
}

/// Median µs of an overwrite with fdatasync while two other threads do the same, as three replicas on one disk do.
async fn parallel_syncs(bench: &Bench) -> Result<f64> {
    let writers = (0..3).map(|number| {
        let path = bench.scratch.join(format!("floor-{number}"));
        bench.env.disk.submit(move |disk| {
            let file = disk.open(&path, OpenMode::CreateNew)?;
            file.write_at(&[&vec![0; PROBE_COUNT * COMMIT_SIZE]], 0)?;
            file.sync_data()?;
            let sync = |index: usize| {
                let started = env::time::now();
                file.write_at(&[&[1; COMMIT_SIZE]], (index * COMMIT_SIZE) as u64)?;
                file.sync_data()?;
                Ok(started.elapsed().as_secs_f64() * 1e6)
            };
            (0..PROBE_COUNT).map(sync).collect::<Result<Vec<f64>>>()
        })
    });
    Ok(median(&futures::future::try_join_all(writers).await?.concat()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(side: Side, times: &[i64]) -> Events {
        let names = STEPS.iter().filter(|step| step.0 == side).map(|step| step.1.to_owned());
        times.iter().copied().zip(names).collect()
    }

    #[test]
    fn the_path_leads_through_the_follower_that_acknowledges_first() {
        let nodes = [
            node(Side::Follower, &[31, 32, 77, 78]),
            node(Side::Leader, &[10, 20, 30, 80, 90, 100, 110]),
            node(Side::Follower, &[40, 50, 60, 70]),
        ];
        assert_eq!(critical_path(&nodes, (0, 120)), Some(vec![10.0; 12]));
        assert_eq!(critical_path(&nodes, (0, 105)), None, "an event after the end belongs to another commit");
    }
}
