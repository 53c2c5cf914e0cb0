//! Remembers the stores of peers, to detect one that was rolled back, cloned or replaced.
//!
//! A replica that forgets a vote or an acknowledged entry can break consensus. Every message therefore
//! carries a [`Stamp`], and a peer that has seen a later one from that node rejects it.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex, MutexGuard};

use env::mutant::Mutant;
use kv::{Batch, Durability, Kv, Order};
use types::{NodeId, ReplicaId, Result, Stamp};

use crate::{blocking, codec};

/// Keys: `i` node -> the newest [`Stamp`] of one of its stores.
const PREFIX: &[u8] = b"i";

/// The newest stamp seen from each node.
#[derive(Debug)]
pub struct Roster {
    kv: Arc<dyn Kv>,
    newest: Mutex<BTreeMap<NodeId, Stamp>>,
}

/// The result of comparing a stamp with the node's recorded one.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    /// The same process, or one that came after it.
    Known,
    /// Must be persisted before its message is processed.
    New,
    /// Must be rejected.
    Refused(String),
}

impl Roster {
    /// Loads the recorded stamps.
    pub fn open(kv: Arc<dyn Kv>) -> Result<Self> {
        let mut rows = Vec::new();
        kv.scan(PREFIX, &kv::prefix_end(PREFIX), Order::Forward, &mut |_, value| {
            rows.push(value.to_vec());
            ControlFlow::Continue(())
        })?;
        let stamps: Vec<Stamp> = rows.iter().map(|row| codec::decode_stored(row)).collect::<Result<_>>()?;
        let newest = stamps.into_iter().map(|stamp| (stamp.replica.node(), stamp)).collect();
        Ok(Self { kv, newest: Mutex::new(newest) })
    }

    /// Records a stamp. Returns `Some(why)` if its sender must be rejected.
    pub fn meet(&self, stamp: &Stamp) -> Result<Option<String>> {
        let node = stamp.replica.node();
        let mut newest = self.lock();
        match judge(newest.get(&node), stamp) {
            Verdict::Refused(why) => return Ok(Some(why)),
            Verdict::Known => {
                let known = newest.get_mut(&node).expect("a known stamp has been recorded");
                known.mark = known.mark.max(stamp.mark);
            }
            Verdict::New => self.record(&mut newest, stamp)?,
        }
        Ok(None)
    }

    /// Records a stamp, even if it contradicts the known one of the same store.
    pub fn meet_forcibly(&self, stamp: &Stamp) -> Result<()> {
        let mut newest = self.lock();
        if newest.get(&stamp.replica.node()).is_none_or(|known| known.replica <= stamp.replica) {
            self.record(&mut newest, stamp)?;
        }
        Ok(())
    }

    fn record(&self, newest: &mut BTreeMap<NodeId, Stamp>, stamp: &Stamp) -> Result<()> {
        let mut batch = Batch::new();
        write(&mut batch, stamp);
        // Happens once per peer start, so blocking is acceptable.
        blocking::run(|| self.kv.write(batch, Durability::Synced))?;
        newest.insert(stamp.replica.node(), *stamp);
        Ok(())
    }

    /// The newest stamp of a node.
    pub fn newest(&self, node: NodeId) -> Option<Stamp> {
        self.lock().get(&node).copied()
    }

    /// The newest store of every other node.
    pub fn others(&self, own: NodeId) -> Vec<ReplicaId> {
        self.lock().values().map(|stamp| stamp.replica).filter(|replica| replica.node() != own).collect()
    }

    /// Persists the peers' log positions. Updates lost in a crash are learned again.
    pub fn save(&self) -> Result<()> {
        let mut batch = Batch::new();
        self.lock().values().for_each(|stamp| write(&mut batch, stamp));
        self.kv.write(batch, Durability::Buffered)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Stamp>> {
        self.newest.lock().expect("never poisoned: no panic inside")
    }
}

/// Remembers a stamp as the newest of its node.
pub fn write(batch: &mut Batch, stamp: &Stamp) {
    batch.put(&key(stamp.replica.node()), &codec::encode(stamp));
}

fn key(node: NodeId) -> Vec<u8> {
    [PREFIX, &node.0.to_be_bytes()].concat()
}

/// Explains how a store's `own` stamp contradicts the `known` one, if it does.
pub fn contradiction(known: &Stamp, own: &Stamp) -> Option<String> {
    match judge(Some(known), own) {
        Verdict::Refused(why) => Some(why),
        Verdict::Known | Verdict::New => None,
    }
}

/// Messages from one process may be reordered, so marks can decrease within a start, but not across starts.
fn judge(known: Option<&Stamp>, heard: &Stamp) -> Verdict {
    let Some(known) = known else { return Verdict::New };
    let node = heard.replica.node();
    let refused = |what: String| Verdict::Refused(format!("the metadata store of node {node} {what}"));
    if heard.replica > known.replica {
        return Verdict::New;
    }
    if Mutant::IdentityUnchecked.is_planted() {
        return Verdict::Known;
    }
    if heard.replica < known.replica {
        return refused("has been replaced by a new one".to_owned());
    }
    let (before, now) = (&known.start, &heard.start);
    if now.store != before.store {
        return refused(format!("is not the one known as replica {}", heard.replica));
    }
    if now.count < before.count || (now.count == before.count && now.nonce != before.nonce) {
        return refused(format!(
            "is a copy: start {} is on record, and start {} is older or from another process",
            before.count, now.count
        ));
    }
    if now.count == before.count {
        return Verdict::Known;
    }
    if heard.mark < known.mark {
        return refused(format!(
            "has been rolled back: its log ends at commit {}, but it had acknowledged {}",
            heard.mark, known.mark
        ));
    }
    Verdict::New
}

#[cfg(test)]
mod tests {
    use kv::MemKv;
    use types::{Start, StoreUuid};

    use super::*;

    /// Store number, UUID, start count, nonce and mark of node 7.
    type Values = (u16, u8, u64, u64, u64);

    fn stamp((store, uuid, count, nonce, mark): Values) -> Stamp {
        let start = Start { store: StoreUuid([uuid; 16]), count, nonce };
        Stamp { replica: ReplicaId::new(NodeId(7), store), start, mark }
    }

    /// Checks that each stamp in turn is accepted, or rejected with the given substring.
    #[track_caller]
    fn check(stamps: &[(Values, Result<(), &str>)]) {
        let kv = MemKv::new(1);
        for restart in [false, true] {
            let mut roster = Roster::open(Arc::new(kv.clone())).unwrap();
            for (values, want) in stamps {
                if restart {
                    roster.save().unwrap();
                    kv::Kv::flush(&kv).unwrap();
                    roster = Roster::open(Arc::new(kv.clone())).unwrap();
                }
                match (roster.meet(&stamp(*values)).unwrap(), want) {
                    (None, Ok(())) => {}
                    (Some(why), Err(part)) => assert!(why.contains(part), "{why}"),
                    (found, want) => panic!("{values:?}: {found:?}, want {want:?}"),
                }
            }
            kv.lose();
        }
    }

    #[tokio::test]
    async fn a_store_that_advances_is_accepted() {
        check(&[((1, 9, 1, 5, 0), Ok(())), ((1, 9, 1, 5, 80), Ok(())), ((1, 9, 1, 5, 70), Ok(()))]);
        check(&[((1, 9, 1, 5, 80), Ok(())), ((1, 9, 2, 6, 80), Ok(())), ((1, 9, 7, 7, 81), Ok(()))]);
        check(&[((1, 9, 4, 5, 80), Ok(())), ((2, 8, 1, 1, 0), Ok(()))]);
    }

    #[tokio::test]
    async fn a_store_other_than_the_known_one_is_refused() {
        let first = ((1, 9, 4, 5, 80), Ok(()));
        check(&[first, ((1, 9, 3, 2, 90), Err("is a copy"))]);
        check(&[first, ((1, 9, 4, 6, 90), Err("is a copy"))]);
        check(&[first, ((1, 8, 5, 6, 90), Err("is not the one known"))]);
        check(&[first, ((1, 9, 5, 6, 79), Err("rolled back: its log ends at commit 79"))]);
        check(&[first, ((2, 8, 1, 1, 0), Ok(())), ((1, 9, 5, 6, 99), Err("replaced by a new one"))]);
        // A rejected stamp is not recorded.
        check(&[first, ((1, 9, 5, 6, 79), Err("rolled back")), ((1, 9, 4, 5, 81), Ok(()))]);
    }
}
