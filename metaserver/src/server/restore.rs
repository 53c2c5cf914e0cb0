//! Meets stores and receipts from the history that a restore has discarded.

use proto::seal::restored_id;
use types::{Result, SecretId, Stamp};

use super::core::Metaserver;

/// The secret id of the receipts that partitions issue and accept.
pub(super) fn receipt_id(server: &Metaserver) -> SecretId {
    let epoch = server.map().epoch;
    if epoch.is_restored() { restored_id(epoch) } else { server.secret.id }
}

/// Records a store's stamp. Returns why the store must not participate, if so.
pub(super) fn meet_store(server: &Metaserver, stamp: &Stamp) -> Result<Option<String>> {
    let node = stamp.replica.node();
    let map = server.map();
    match map.replica(node).filter(|_| map.epoch.is_restored()) {
        // The roster has never seen the stores of a readmitted node.
        Some(listed) if stamp.replica < listed => {
            Ok(Some(format!("the metadata store of node {node} has been replaced by a new one")))
        }
        // If it is from a competing restore, recording it would outdate the store that the node registers next.
        Some(listed) if stamp.replica > listed => Ok(None),
        _ => server.host.meet(stamp),
    }
}
