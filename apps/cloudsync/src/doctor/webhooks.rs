//! Lists the webhooks that go to private networks.

use client::Cluster;
use futures::stream::{self, StreamExt};
use proto::catalog::NamespaceInfo;
use proto::hooks::HookInfo;

use crate::limits::{DOCTOR_LOOKUP_TIMEOUT, DOCTOR_REQUEST_COUNT_MAX};

/// One line per webhook. An administrator sees those of all users.
pub async fn check(cluster: &Cluster) -> Vec<String> {
    let namespaces = match cluster.list_namespaces().await {
        Ok(namespaces) => namespaces,
        Err(e) => return vec![format!("not checked: {}", e.message())],
    };
    let checks = stream::iter(namespaces).map(|namespace| check_namespace(cluster, namespace));
    checks.buffered(DOCTOR_REQUEST_COUNT_MAX).concat().await
}

async fn check_namespace(cluster: &Cluster, namespace: NamespaceInfo) -> Vec<String> {
    let hooks = match cluster.list_hooks(namespace.id).await {
        Ok(hooks) => hooks,
        Err(e) if e.is_transient() => {
            return vec![format!("not checked in namespace {}: {}", namespace.id, e.message())];
        }
        Err(_) => return Vec::new(),
    };
    let mut findings = Vec::new();
    for HookInfo { id, url, by, .. } in hooks {
        if let Some(concern) = concern(&url).await {
            let text =
                format!("{url} {concern} (webhook {id} of namespace {}, created by {by})", namespace.id);
            findings.push(text);
        }
    }
    findings
}

async fn concern(url: &str) -> Option<String> {
    let url = url.parse().ok()?;
    // Internal names often resolve only on the nodes.
    let Ok(Ok(addresses)) = env::time::timeout(DOCTOR_LOOKUP_TIMEOUT, net::look_up(&url)).await else {
        return Some("has a name that this machine cannot resolve".to_owned());
    };
    let private = addresses.iter().find(|address| !net::is_public(address.ip()))?;
    Some(format!("goes to the private address {}", private.ip()))
}
