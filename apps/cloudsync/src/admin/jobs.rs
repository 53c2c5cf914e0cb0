//! `admin jobs`: the progress and failures of the cluster's own jobs, of indexing and of thumbnails.

use commands::exit::Exit;
use commands::output::{Outcome, Table, size, span};
use device::Session;
use proto::search::{ClusterJobs, FailedJob, NodeJobs};
use proto::upkeep::{JobProgress, ListUpkeep};
use serde_json::{Value, json};
use types::{ErrorKind, NodeId, Result, counted};

/// Reports each node's work. With `retry`, failed jobs are queued again first.
pub async fn run(session: &Session, retry: bool) -> Result<Outcome> {
    let listed = session.cluster.ask_root(&ListUpkeep).await;
    let upkeep = listed.clone().ok();
    let mut outcome = match session.cluster.control_jobs(retry).await {
        // Search may be off.
        Err(e) if e.kind() == ErrorKind::Unavailable && upkeep.is_some() && !retry => {
            let others =
                if upkeep.as_ref().is_some_and(Vec::is_empty) { "No other job is running.\n" } else { "" };
            Outcome::ok(
                format!("Nothing is known about indexing: {}\n{others}", e.message()),
                json!({ "nodes": [], "indexing_problem": e.message() }),
            )
        }
        indexing => report(&indexing?),
    };
    outcome.json["upkeep"] = json!(upkeep.as_ref().map(|jobs| Vec::from_iter(jobs.iter().map(upkeep_json))));
    if let Some(jobs) = upkeep.filter(|jobs| !jobs.is_empty()) {
        outcome.text = format!("{}\n{}", outcome.text, upkeep_table(&jobs));
    }
    if let Err(e) = listed {
        outcome.text += &format!("Nothing is known about the other jobs: {}\n", e.message());
    }
    Ok(outcome)
}

fn upkeep_table(jobs: &[JobProgress]) -> String {
    let mut table =
        Table::new(&["job", "phase", ">done", ">running", ">phase ends in", "trying again after"]);
    for job in jobs {
        table.row([
            job.name.clone(),
            job.phase.clone(),
            format!("{}/{}", job.done_count, job.task_count),
            span(job.running_ms / 1000),
            job.left_ms.map_or_else(|| "?".to_owned(), |ms| span(ms.div_ceil(1000))),
            job.problem.clone().unwrap_or_else(|| "-".to_owned()),
        ]);
    }
    table.render()
}

fn upkeep_json(job: &JobProgress) -> Value {
    json!({
        "name": job.name,
        "phase": job.phase,
        "done": job.done_count,
        "tasks": job.task_count,
        "running_ms": job.running_ms,
        "left_ms": job.left_ms,
        "problem": job.problem,
    })
}

/// Unreadable files are normal. Only a node that is unresponsive or stuck makes the result degraded.
fn report(cluster: &ClusterJobs) -> Outcome {
    let mut nodes = Table::new(&[
        ">node", ">names", ">behind", ">waiting", ">running", ">done", ">oldest", ">failed", ">index",
        ">cache",
    ]);
    let mut failures = Table::new(&[">node", ">namespace", "file", "reason"]);
    let (mut failed_count, mut listed_count, mut warnings) = (0, 0, Vec::new());
    for (node, jobs) in &cluster.nodes {
        let problem = jobs.as_ref().map_or_else(|error| error.message(), |jobs| &jobs.problem);
        warnings.extend((!problem.is_empty()).then(|| format!("node {node}: {problem}")));
        let Ok(jobs) = jobs else { continue };
        nodes.row(row(*node, jobs));
        for FailedJob { namespace, name, reason } in &jobs.failed {
            failures.row([node.to_string(), namespace.to_string(), name.clone(), reason.clone()]);
        }
        failed_count += jobs.failed_count;
        listed_count += jobs.failed.len() as u64;
    }
    let mut text = nodes.render();
    if failed_count > 0 {
        let listed =
            if listed_count < failed_count { format!(" ({listed_count} listed)") } else { String::new() };
        let files = counted(failed_count, "file");
        text =
            format!("{text}\n{files} could not be read{listed}; --retry tries again\n{}", failures.render());
    }
    let json = json!({ "nodes": cluster.nodes.iter().map(node_json).collect::<Vec<_>>() });
    let exit = if warnings.is_empty() { Exit::Ok } else { Exit::Degraded };
    Outcome { text, json, warnings, exit, left: Vec::new() }
}

fn row(node: NodeId, jobs: &NodeJobs) -> [String; 10] {
    let waiting: u64 = jobs.waiting.iter().sum();
    let is_idle = waiting == 0 && jobs.namespaces_behind == 0;
    [
        node.to_string(),
        jobs.names.to_string(),
        jobs.namespaces_behind.to_string(),
        waiting.to_string(),
        jobs.running.to_string(),
        jobs.done.to_string(),
        if is_idle { "-".to_owned() } else { span(jobs.oldest_ms / 1000) },
        jobs.failed_count.to_string(),
        size(jobs.index_bytes),
        size(jobs.cache_bytes),
    ]
}

fn node_json((node, jobs): &(NodeId, Result<NodeJobs>)) -> Value {
    let jobs = match jobs {
        Ok(jobs) => jobs,
        Err(error) => return json!({ "node": node.0, "answered": false, "problem": error.message() }),
    };
    let [viewed, new, backfill] = jobs.waiting;
    let failure =
        |job: &FailedJob| json!({ "namespace": job.namespace.0, "name": job.name, "reason": job.reason });
    json!({
        "node": node.0,
        "answered": true,
        "problem": (!jobs.problem.is_empty()).then_some(&jobs.problem),
        "buckets": jobs.buckets,
        "names": jobs.names,
        "namespaces_behind": jobs.namespaces_behind,
        "waiting": { "viewed": viewed, "new": new, "backfill": backfill },
        "running": jobs.running,
        "done": jobs.done,
        "oldest_ms": jobs.oldest_ms,
        "failed": jobs.failed_count,
        "failures": jobs.failed.iter().map(failure).collect::<Vec<_>>(),
        "index_bytes": jobs.index_bytes,
        "cache_bytes": jobs.cache_bytes,
    })
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use types::{Error, NamespaceId};

    use super::*;

    #[test]
    fn failed_files_are_listed_and_only_node_problems_degrade() {
        let failed =
            FailedJob { namespace: NamespaceId(7), name: "a\n.jpg".into(), reason: "truncated".into() };
        let busy = NodeJobs {
            names: 1200,
            waiting: [1, 2, 30],
            oldest_ms: 180_000,
            failed_count: 2,
            failed: vec![failed],
            index_bytes: 1_500_000,
            ..NodeJobs::default()
        };
        let mut cluster =
            ClusterJobs { nodes: vec![(NodeId(1), Ok(busy)), (NodeId(2), Ok(NodeJobs::default()))] };
        let outcome = report(&cluster);
        expect![[r#"
            node  names  behind  waiting  running  done  oldest  failed   index  cache
               1   1200       0       33        0     0   3 min       2  1.5 MB    0 B
               2      0       0        0        0     0       -       0     0 B    0 B

            2 files could not be read (1 listed); --retry tries again
            node  namespace  file     reason
               1          7  a\n.jpg  truncated
        "#]]
        .assert_eq(&outcome.text);
        assert_eq!(outcome.exit, Exit::Ok);

        cluster.nodes.push((NodeId(3), Err(Error::unavailable("no answer"))));
        cluster
            .nodes
            .push((NodeId(4), Ok(NodeJobs { problem: "the disk is full".into(), ..NodeJobs::default() })));
        let outcome = report(&cluster);
        assert_eq!(outcome.warnings, ["node 3: no answer", "node 4: the disk is full"]);
        assert_eq!((outcome.exit, &outcome.json["nodes"][2]["answered"]), (Exit::Degraded, &json!(false)));
    }
}
