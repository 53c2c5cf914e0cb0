//! Creates the cluster and its first namespace.

use std::collections::BTreeSet;
use std::time::Duration;

use proto::command::{Bootstrap, NamespaceCommand, RootCommand};
use proto::map::ROOT;
use proto::protection::ProtectionSettings;
use tracing::info;
use types::{ClusterId, ErrorKind, Millis, NamespaceName, Result};

use super::catalog::Catalog;
use super::core::Metaserver;
use crate::limits::{BOOTSTRAP_TIMEOUT, NODE_WATCH_PERIOD};

/// The namespace that every cluster has, and that the command line uses unless told otherwise.
const FIRST_NAMESPACE: &str = "home";
/// Owner of the first namespace: the administrator that `init` creates.
const FIRST_OWNER: &str = "admin/admin";

/// Creates the cluster on its first node. If the process is killed midway, the next start resumes.
pub(super) async fn bootstrap(
    server: &Metaserver,
    catalog: &Catalog,
    bootstrap: Bootstrap,
    window: Duration,
) -> Result<()> {
    for group in server.host.groups() {
        match group.initialize(BTreeSet::from([server.host.replica()])).await {
            Err(e) if e.kind() != ErrorKind::Exists => return Err(e),
            _ => {}
        }
    }
    // Other voters exist only after bootstrap, so this is a restart and another node may lead.
    if server.host.groups().iter().any(|group| group.voters().len() > 1) {
        return Ok(());
    }
    let deadline = env::time::now() + BOOTSTRAP_TIMEOUT;
    loop {
        match propose_bootstrap(server, catalog, &bootstrap, window).await {
            Err(e) if e.is_transient() && env::time::now() < deadline => {
                env::time::sleep(NODE_WATCH_PERIOD / 4).await
            }
            done => return done,
        }
    }
}

async fn propose_bootstrap(
    server: &Metaserver,
    catalog: &Catalog,
    bootstrap: &Bootstrap,
    window: Duration,
) -> Result<()> {
    let cluster: ClusterId =
        server.propose(ROOT, RootCommand::Bootstrap(Box::new(bootstrap.clone()))).await?;
    let name = NamespaceName::parse(FIRST_NAMESPACE).expect("a valid name");
    catalog.put_namespace(name, FIRST_OWNER.to_owned()).await?;
    if !window.is_zero() {
        protect(server, window).await?;
    }
    info!(%cluster, "the cluster is initialised");
    Ok(())
}

async fn protect(server: &Metaserver, window: Duration) -> Result<()> {
    let settings =
        ProtectionSettings { version: 1, window_ms: window.as_millis() as u64, ..Default::default() };
    for group in server.host.groups() {
        if server.is_tree(&group) {
            let () =
                server.propose(group.id(), NamespaceCommand::Protect(settings.rules_at(Millis(0)))).await?;
        }
    }
    match server.propose(ROOT, RootCommand::Protect(settings)).await {
        // An earlier start came this far.
        Err(e) if e.kind() == ErrorKind::Conflict => Ok(()),
        done => done,
    }
}
