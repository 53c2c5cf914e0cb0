//! Lists the bucket policies with a statement that can never match.

use client::Cluster;
use futures::stream::{self, StreamExt};
use types::NamespaceName;

use crate::limits::DOCTOR_REQUEST_COUNT_MAX;

/// One line per bucket whose settings the caller may see.
pub async fn check(cluster: &Cluster) -> Vec<String> {
    let namespaces = match cluster.list_namespaces().await {
        Ok(namespaces) => namespaces,
        Err(e) => return vec![format!("not checked: {}", e.message())],
    };
    let names = namespaces.into_iter().filter(|found| !found.name.starts_with('~'));
    let checks =
        stream::iter(names.flat_map(|found| NamespaceName::parse(&found.name))).map(|name| async move {
            match node::find_policy_flaw(cluster, &name).await {
                Ok(Some(flaw)) => {
                    vec![format!("a part of the policy of {name} never matches, so put it again: {flaw}")]
                }
                Err(e) if e.is_transient() => vec![format!("{name} was not checked: {}", e.message())],
                _ => Vec::new(),
            }
        });
    checks.buffered(DOCTOR_REQUEST_COUNT_MAX).concat().await
}
