//! `dev cluster`: the commands for a cluster of real processes on this machine.
//!
//! Owns: the validation and output of these commands.
//! Knows nothing of: how such a cluster is started and stopped (`node::dev`).

mod waiting;

use std::path::Path;

use commands::args::DevCommand;
use commands::exit::{Exit, Failure};
use commands::output::{Outcome, Table};
use device::{NamespaceRef, SessionOptions};
use env::Env;
use node::config::{overriding_variables, variables};
use node::dev::{DevCluster, DevShape, Started, Wan};
use serde_json::{Value, json};
use types::{Error, Result, counted};

use crate::admin;
use waiting::StartupProgress;

/// Runs a command on the cluster in `dir`.
pub async fn run(
    env: &Env,
    options: &SessionOptions,
    dir: &Path,
    command: DevCommand,
) -> Result<Outcome, Failure> {
    let cluster = DevCluster::at(env, dir, env::process::current_exe().map_err(Error::from)?)?;
    if matches!(command, DevCommand::Status | DevCommand::Leader | DevCommand::Kill { .. }) {
        cluster.enter()?;
    }
    Ok(match command {
        DevCommand::Up { nodes, zones, profile, regions, no_namespaces } => {
            let cluster = cluster.with_regions(Wan::new(regions).map_err(Failure::usage)?, !no_namespaces);
            up(&cluster, DevShape { nodes, zones, profile }).await?
        }
        DevCommand::Exec { region, command } => {
            cluster.exec(&region, command).map(|()| Outcome::ok("", Value::Null))?
        }
        DevCommand::Route => cluster.route().await.map(|()| Outcome::ok("", Value::Null))?,
        DevCommand::Link { from, to, delay, loss, one_way } => {
            cluster.set_link(&from, &to, delay, loss)?;
            if !one_way {
                cluster.set_link(&to, &from, delay, loss)?;
            }
            Outcome::ok(format!("changed the link from {from} to {to}"), json!({ "from": from, "to": to }))
        }
        DevCommand::Status => status(&cluster).await?,
        DevCommand::Env => variables_of(&cluster)?,
        DevCommand::Leader => leader(&cluster, &options.namespace).await?,
        DevCommand::Kill { nodes } => {
            let killed = cluster.kill(&nodes).await?;
            cluster.wait_until_noticed(&nodes).await?;
            Outcome::ok(format!("killed {}", list(&killed)), json!({ "killed": killed }))
        }
        DevCommand::Restart { nodes } => {
            cluster.restart(&nodes).await?;
            Outcome::ok(format!("started {}", list(&nodes)), json!({ "started": nodes }))
        }
        DevCommand::Down => {
            let count = cluster.down().await?;
            let stopped = counted(count as u64, "node");
            let text = format!("stopped {stopped}; the data stays in {}", cluster.dir().display());
            Outcome::ok(text, json!({ "stopped": count }))
        }
    })
}

async fn up(cluster: &DevCluster, shape: DevShape) -> Result<Outcome, Failure> {
    if let Some(name) = overriding_variables(&variables()).first() {
        return Err(Failure::usage(Error::invalid(format!(
            "{name} is set: it would override the configuration of every node; unset it, and edit each node's node.toml instead"
        ))));
    }
    shape.check().map_err(Failure::usage)?;
    if cluster.is_foreign()? {
        return Err(Failure::refused(format!(
            "{} is not empty and not a cluster: choose another directory",
            cluster.dir().display()
        )));
    }
    cluster.prepare(shape)?;
    cluster.enter()?;
    let waiting = StartupProgress::start();
    let Started { connection, nodes, was_up } = cluster.up(shape, &|what| waiting.report(what)).await?;
    drop(waiting);
    let mut text = format!(
        "{} {}, cluster {}; to use it:\n{}",
        counted(nodes as u64, "node"),
        if was_up { "already up" } else { "up" },
        connection.cluster.map().cluster,
        variables_of(cluster)?.text
    );
    let credentials = cluster.credentials().display().to_string();
    let mut json = json!({ "nodes": nodes, "was_up": was_up, "credentials": credentials });
    let wan = cluster.layout()?.wan;
    if let Some(first) = wan.regions.first() {
        let network = if wan.namespaces.is_some() { "network namespaces" } else { "delays in the transport" };
        let dir = cluster.dir().display();
        text += &format!(
            "\nthe regions are kept apart by {network}; to work in one:\ncloudsync dev cluster --dir {dir} exec {first} -- $SHELL"
        );
        json["network"] = network.into();
    }
    Ok(Outcome::ok(text, json))
}

/// Shows the processes, then the cluster's health.
async fn status(cluster: &DevCluster) -> Result<Outcome> {
    let mut table = Table::new(&["node", ">pid", "process", "zone", "roles", "native"]);
    let mut values = Vec::new();
    let layout = cluster.layout()?;
    for node in &layout.nodes {
        let pid = cluster.running(node);
        let state = if pid.is_some() { "running" } else { "stopped" };
        table.row([
            node.number.to_string(),
            pid.map(|pid| pid.to_string()).unwrap_or_default(),
            state.to_owned(),
            layout.config(node, cluster.dir())?.location().to_string(),
            if node.is_meta { "meta,block" } else { "block" }.to_owned(),
            node.native.to_string(),
        ]);
        values.push(
            json!({ "node": node.number, "pid": pid, "native": node.native.to_string(), "zone": node.zone }),
        );
    }
    Ok(match cluster.fetch_status().await {
        Ok(status) => {
            let health = admin::cluster(&status, None, None);
            let text = format!("{}\n{}", table.render(), health.text);
            Outcome { text, json: json!({ "processes": values, "cluster": health.json }), ..health }
        }
        Err(e) => Outcome {
            text: table.render(),
            json: json!({ "processes": values, "cluster": Value::Null }),
            warnings: vec![format!("the cluster does not answer: {}", e.message())],
            exit: Exit::Error,
            left: Vec::new(),
        },
    })
}

/// The environment variable that points commands at this cluster.
fn variables_of(cluster: &DevCluster) -> Result<Outcome> {
    cluster.layout()?;
    let file = cluster.credentials().display().to_string();
    let text = format!("export CLOUDSYNC_CREDENTIALS='{}'", file.replace('\'', r"'\''"));
    Ok(Outcome::ok(text, json!({ "CLOUDSYNC_CREDENTIALS": file })))
}

/// Prints the id of the node that leads the namespace's partition.
async fn leader(cluster: &DevCluster, name: &NamespaceRef) -> Result<Outcome> {
    cluster.layout()?;
    let client = cluster.connect().await?.cluster;
    let id = match name {
        NamespaceRef::Name(name) => client.find_namespace(name).await?,
        NamespaceRef::Home(login) => client.fetch_account(login).await?.home,
        NamespaceRef::Id(id) => *id,
    };
    let partition = client.map().namespace_partition(id);
    let node = cluster.leader(partition).await?;
    Ok(Outcome::ok(node.to_string(), json!({ "node": node, "partition": partition.0 })))
}

fn list(numbers: &[u64]) -> String {
    if numbers.is_empty() {
        return "nothing: none of them was running".to_owned();
    }
    let numbers: Vec<String> = numbers.iter().map(u64::to_string).collect();
    format!("node {}", numbers.join(", "))
}
