//! Encodes each map once, however many nodes and clients ask for it. A large cluster's takes tens of milliseconds.

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use proto::cluster::MapFetched;
use proto::map::ClusterMap;
use types::Epoch;

/// The last map that was sent, and its encoding.
#[derive(Debug, Default)]
pub struct EncodedMap(Mutex<Option<(Arc<ClusterMap>, Bytes)>>);

impl EncodedMap {
    /// An encoded [`MapFetched`] for a caller with the map of that epoch.
    pub fn since(&self, have: Epoch, map: &Arc<ClusterMap>) -> Bytes {
        if map.epoch <= have {
            return proto::encode(&MapFetched { map: None });
        }
        let mut last = self.0.lock().expect("lock poisoned");
        last.take_if(|(sent, _)| !Arc::ptr_eq(sent, map));
        let encode = || (map.clone(), proto::encode(&MapFetched { map: Some(ClusterMap::clone(map)) }));
        last.get_or_insert_with(encode).1.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipients_share_one_encoding_until_the_map_changes() {
        let (encoded, old) = (EncodedMap::default(), Arc::new(crate::balancer::tests::map_of(&[[1, 2, 3]])));
        let new = Arc::new(ClusterMap { epoch: old.epoch.next(), ..ClusterMap::clone(&old) });
        let read = |bytes: Bytes| proto::decode::<MapFetched>(&bytes).unwrap().map.map(Arc::new);
        let first = encoded.since(Epoch(0), &old);
        assert_eq!(read(encoded.since(old.epoch, &old)), None);
        assert_eq!(encoded.since(Epoch(0), &old).as_ptr(), first.as_ptr());
        assert_eq!(read(encoded.since(old.epoch, &new)), Some(new));
        assert_eq!(read(first), Some(old));
    }
}
