//! Answers a sender's request for the files that an upload may be a copy of.

use std::collections::BTreeMap;

use futures::future::try_join_all;
use net::Caller;
use proto::lookalikes::{FindLookalikes, LOOKALIKE_COUNT_MAX, LOOKALIKE_QUESTION_COUNT_MAX, QueryLookalikes};
use proto::pictures::IndexedFile;
use proto::search::{Search, SearchQuery};
use types::{Error, Result};

use super::{SearchService, owner};
use crate::coordinator::Coverage;
use crate::limits::PEER_TIMEOUT;

impl SearchService {
    pub(super) async fn find_lookalikes(
        &self,
        caller: &Caller,
        FindLookalikes { namespace, home, files }: FindLookalikes,
    ) -> Result<Vec<Vec<IndexedFile>>> {
        if files.len() > LOOKALIKE_QUESTION_COUNT_MAX {
            return Err(Error::invalid(format!(
                "ask for at most {LOOKALIKE_QUESTION_COUNT_MAX} files at a time"
            )));
        }
        let (rights, others) = (self.rights(caller)?, Vec::from_iter(home.map(|home| (home, String::new()))));
        let search = Search { query: SearchQuery::new("", 1), namespace, folder: None, others };
        let coverage = Coverage::find(&rights, &search).await?;
        let (ownership, mut scopes) = (self.ownership().await?, BTreeMap::<_, Vec<_>>::new());
        for scope in coverage.namespaces.values().map(|covered| covered.scope).filter(|scope| scope.may_read)
        {
            scopes.entry(owner(&ownership, scope.namespace)?).or_default().push(scope);
        }
        let ask = |(node, scopes)| {
            self.ask(caller, node, QueryLookalikes { scopes, files: files.clone() }, PEER_TIMEOUT)
        };
        let mut found = vec![Vec::new(); files.len()];
        for (at, file) in
            try_join_all(scopes.into_iter().map(ask)).await?.into_iter().flat_map(|(part, _)| part)
        {
            if let Some(same) = found.get_mut(at as usize).filter(|same| same.len() < LOOKALIKE_COUNT_MAX) {
                same.push(file);
            }
        }
        // The index may still list a file that has moved to where the caller cannot see it.
        let mut hits = coverage.readable(&rights, &found.concat()).await?.into_iter();
        found.iter_mut().for_each(|same| same.retain(|_| hits.next().flatten().is_some()));
        Ok(found)
    }
}
