//! Meets nodes, disks, stores and receipts from the history that a restore has discarded.

use access::{Action, authorize};
use net::Caller;
use proto::command::{LEVEL_RESTORE, MapChange};
use proto::map::ClusterMap;
use proto::restore::Readmit;
use proto::seal::restored_id;
use raft::{Group, State};
use tracing::info;
use tree::root;
use types::{Result, SecretId, Stamp};

use super::Metaserver;

impl Metaserver {
    pub(super) async fn readmit(&self, caller: &Caller, request: Readmit) -> Result<ClusterMap> {
        authorize(&caller.identity, Action::ActFor(request.node))?;
        self.require_root_leader()?;
        let (node, asked) = (request.node, request.clone());
        let is_new = move |state: &State| root::would_readmit(state, &asked);
        if self.read_newest(&self.root()?, is_new).await? {
            self.change_map(MapChange::Readmit(request)).await?;
            info!(%node, "took in a node or disks that joined after the backup");
        }
        self.current_map()
    }

    /// The secret id of the receipts that a partition issues or accepts.
    pub(super) fn receipt_id(&self, group: &Group) -> Result<SecretId> {
        let epoch = self.map.borrow().epoch;
        // Builds below this level know only the plain id.
        let is_restored = epoch.is_restored() && group.read(|state| tree::level(state))? >= LEVEL_RESTORE;
        Ok(if is_restored { restored_id(epoch) } else { self.secret.id })
    }

    /// Records a store's stamp. Returns why the store must not participate, if so.
    pub(super) fn meet_store(&self, stamp: &Stamp) -> Result<Option<String>> {
        let node = stamp.replica.node();
        let listed = {
            let map = self.map.borrow();
            map.replica(node).filter(|_| map.epoch.is_restored())
        };
        match listed {
            // The roster has never seen the stores of a readmitted node.
            Some(listed) if stamp.replica < listed => {
                Ok(Some(format!("the metadata store of node {node} has been replaced by a new one")))
            }
            // If it is from a competing restore, recording it would outdate the store that the node registers next.
            Some(listed) if stamp.replica > listed => Ok(None),
            _ => self.host.meet(stamp),
        }
    }
}
