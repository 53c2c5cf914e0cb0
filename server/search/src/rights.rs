//! Asks the metadata leaders what a caller may see at this moment (I-ACL). Nothing here is cached.

use std::collections::BTreeMap;

use client::Cluster;
use futures::future::try_join_all;
use proto::Call;
use proto::indexing::{CheckFiles, CheckNamespaces, Requestor, VisibleFile, VisibleNamespace};
use types::{InodeId, NamespaceId, PartitionId, Result};

/// One caller's access.
pub struct Rights<'a> {
    pub cluster: &'a Cluster,
    pub requestor: Requestor,
}

impl Rights<'_> {
    /// In request order; `None` for a namespace that is missing or may not be seen.
    pub async fn namespaces(
        &self,
        ids: &[NamespaceId],
        with_links: bool,
    ) -> Result<Vec<Option<VisibleNamespace>>> {
        let ask = |partition, namespaces| CheckNamespaces {
            partition,
            requestor: self.requestor.clone(),
            namespaces,
            with_links,
        };
        self.check(ids, |id| *id, ask).await
    }

    /// In request order; `None` for a file that is missing or may not be seen.
    pub async fn files(&self, files: &[(NamespaceId, InodeId)]) -> Result<Vec<Option<VisibleFile>>> {
        let ask = |partition, files| CheckFiles { partition, requestor: self.requestor.clone(), files };
        self.check(files, |(id, _)| *id, ask).await
    }

    /// Sends one request per partition, and starts over if a slot moves.
    async fn check<T: Copy, A, Q: Call<Answer = Vec<Option<A>>>>(
        &self,
        items: &[T],
        namespace: fn(&T) -> NamespaceId,
        request: impl Fn(PartitionId, Vec<T>) -> Q,
    ) -> Result<Vec<Option<A>>> {
        let once = || async {
            let (map, mut indexes) = (self.cluster.map(), BTreeMap::<PartitionId, Vec<usize>>::new());
            for (index, item) in items.iter().enumerate() {
                indexes.entry(map.namespace_partition(namespace(item))).or_default().push(index);
            }
            let mut requests = Vec::new();
            for (partition, indexes) in &indexes {
                let (partition, question) =
                    (*partition, request(*partition, indexes.iter().map(|at| items[*at]).collect()));
                requests.push(async move { self.cluster.ask(partition, &question).await });
            }
            let mut found = Vec::from_iter(items.iter().map(|_| None));
            for (indexes, answers) in indexes.values().zip(try_join_all(requests).await?) {
                indexes.iter().zip(answers).for_each(|(index, answer)| found[*index] = answer);
            }
            Ok(found)
        };
        net::rerouted(self.cluster.watch_map(), once).await
    }
}
