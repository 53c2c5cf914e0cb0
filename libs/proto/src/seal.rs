//! Receipts and tickets: short proofs, made with the cluster's secret, that the holder may do one thing (I-AUTH).
//!
//! A chunk's hash alone grants nothing. A [`Receipt`] says "this chunk is durable and was touched in this GC
//! epoch"; a commit needs one per chunk. A [`Ticket`] says "this caller may read this chunk until this time";
//! opening a version issues tickets for a minute, renewable while the caller can read the namespace. For
//! large files both follow the manifest tree: a node's receipt is derived from its children's, and its
//! children's tickets from the node's.

use std::fmt;

use serde::{Deserialize, Serialize};
use types::limits::{TICKET_MS_MAX, TICKET_STEP_MS};
use types::{ChunkKey, Epoch, Error, GcEpoch, Generation, Millis, NamespaceId, Result, Scope, SecretId};

use crate::coverage::Coverage;
use crate::index::SentMark;
use crate::limits::TICKET_RENEW_MS_MAX;
use crate::regions::FIRST_REGION;

/// First 16 bytes of a keyed BLAKE3.
pub(crate) type Mac = [u8; 16];

/// A receipt's secret id from this one up stands for the cluster's secret after a restore.
const FIRST_RESTORED_ID: u16 = 1 << 15;
/// Number of such ids. It is a prime, so that restores at regular intervals do not share one.
const RESTORED_ID_COUNT: u64 = 32_749;

/// The secret that all nodes of a cluster share. It never leaves those nodes.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterSecret {
    /// The secret's id. Every proof names it, which allows for rotation.
    pub id: SecretId,
    /// Random bytes.
    pub bytes: [u8; 32],
}

impl fmt::Debug for ClusterSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ClusterSecret({}, …)", self.id)
    }
}

/// Proof that a chunk is stored and was in use in `epoch`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Always 0, except in old logs: a chunk's generation would tell when somebody first stored it.
    pub generation: Generation,
    /// GC epoch in which it was written or pinned.
    pub epoch: GcEpoch,
    /// File bytes it covers: its own or, for a manifest node, those of all chunks below it.
    pub size: u64,
    /// Id of the secret that authenticates it, or [`restored_id`].
    pub secret: SecretId,
    #[serde(with = "serde_bytes")]
    mac: Mac,
}

/// Permission to read one chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    /// The chunk's scope.
    pub scope: Scope,
    /// The namespace through which access was granted.
    pub namespace: NamespaceId,
    /// Not valid after this time.
    pub expires: Millis,
    /// Id of the secret that authenticates it.
    pub secret: SecretId,
    #[serde(with = "serde_bytes")]
    mac: Mac,
}

/// The reader name for tickets that open only manifest nodes, which administrators use to search for lost
/// data.
pub fn inspector(reader: &str) -> String {
    format!("{reader} inspects")
}

/// The secret id in the receipts of a cluster that was restored to this epoch. A restore makes the index forget chunks, so
/// it must outdate their receipts.
pub fn restored_id(epoch: Epoch) -> SecretId {
    SecretId(FIRST_RESTORED_ID + (epoch.history() % RESTORED_ID_COUNT) as u16)
}

impl ClusterSecret {
    /// A cluster's initial secret.
    pub const fn first(bytes: [u8; 32]) -> Self {
        Self { id: SecretId(1), bytes }
    }

    /// Issues a receipt. The caller must have just seen the chunk registered or pinned.
    pub fn receipt(&self, chunk: &ChunkKey, generation: Generation, epoch: GcEpoch, size: u64) -> Receipt {
        self.sign(chunk, Receipt { generation, epoch, size, secret: self.id, mac: Mac::default() })
    }

    /// Issues a receipt again, for these regions. The coverage replaces the first two bytes of the MAC, except for a single
    /// copy in the first region.
    pub fn cover(&self, chunk: &ChunkKey, receipt: Receipt, coverage: Coverage) -> Receipt {
        let plain = self.sign(chunk, receipt);
        if coverage == Coverage::of(FIRST_REGION) {
            return plain;
        }
        let bits = coverage.0.to_le_bytes();
        let mut mac = self.mac(&[b"coverage", &plain.mac, &bits]);
        mac[..bits.len()].copy_from_slice(&bits);
        Receipt { mac, ..plain }
    }

    /// Verifies an untrusted receipt and returns the regions that it vouches for; `Denied` unless this secret issued it
    /// for this chunk.
    pub fn check_receipt(&self, chunk: &ChunkKey, receipt: &Receipt) -> Result<Coverage> {
        if receipt.secret.0 < FIRST_RESTORED_ID {
            self.check_id(receipt.secret, "send the chunks again")?;
        }
        let claimed = Coverage(u16::from_le_bytes([receipt.mac[0], receipt.mac[1]]));
        let is_genuine = |coverage: &Coverage| {
            check(self.cover(chunk, *receipt, *coverage).mac, receipt.mac, String::new).is_ok()
        };
        let found = [Coverage::of(FIRST_REGION), claimed].into_iter().find(is_genuine);
        found.ok_or_else(|| {
            Error::denied(format!("the receipt for chunk {chunk} was not made by this cluster"))
        })
    }

    /// The mark that `sender` leaves by sending a chunk. Without the secret, it names neither.
    pub fn sent_mark(&self, sender: &str, chunk: &ChunkKey) -> SentMark {
        SentMark(self.mac(&[b"sent", &chunk.to_bytes(), sender.as_bytes()]))
    }

    /// Creates a ticket for `reader` (the text of an identity), who may read `namespace`, in which the chunk is used.
    pub fn ticket(&self, reader: &str, namespace: NamespaceId, chunk: &ChunkKey, now: Millis) -> Ticket {
        let expires = Millis(now.0 / TICKET_STEP_MS * TICKET_STEP_MS).plus(TICKET_MS_MAX);
        assert!(now < expires, "a ticket is valid when it is handed out (I-AUTH)");
        assert!(
            expires.since(now) <= TICKET_MS_MAX,
            "a ticket is valid for at most {TICKET_MS_MAX} ms (I-ACL)"
        );
        let mac = self.ticket_mac(reader, namespace, chunk, expires);
        Ticket { scope: chunk.scope, namespace, expires, secret: self.id, mac }
    }

    /// Renews a ticket. The caller must have just checked that `reader` can read its namespace. `Denied` if
    /// it is invalid or expired too long ago.
    pub fn renew(&self, reader: &str, chunk: &ChunkKey, ticket: &Ticket, now: Millis) -> Result<Ticket> {
        if now.since(ticket.expires) > TICKET_RENEW_MS_MAX {
            return Err(Error::denied(format!(
                "the ticket for chunk {chunk} expired too long ago: open the version again"
            )));
        }
        self.check_ticket(reader, chunk, ticket, Millis(0))?;
        Ok(self.ticket(reader, ticket.namespace, chunk, now))
    }

    /// Verifies an untrusted ticket; `Denied` if it has expired or is for another reader or chunk.
    pub fn check_ticket(&self, reader: &str, chunk: &ChunkKey, ticket: &Ticket, now: Millis) -> Result<()> {
        if now > ticket.expires {
            return Err(Error::denied(format!(
                "the ticket for chunk {chunk} has expired: renew it, or open the version again; if the \
                 ticket is new, this node's clock is wrong"
            )));
        }
        self.check_id(ticket.secret, "open the version again")?;
        let mac = self.ticket_mac(reader, ticket.namespace, chunk, ticket.expires);
        check(mac, ticket.mac, || format!("{reader} has no right to read chunk {chunk}"))
    }

    fn check_id(&self, id: SecretId, advice: &str) -> Result<()> {
        if id == self.id {
            return Ok(());
        }
        Err(Error::denied(format!(
            "it was made with secret {id}, this node has secret {}: {advice}",
            self.id
        )))
    }

    fn sign(&self, chunk: &ChunkKey, receipt: Receipt) -> Receipt {
        let Receipt { generation, epoch, size, secret, .. } = receipt;
        let parts = [generation.0.to_le_bytes(), size.to_le_bytes()].concat();
        let restore: &[u8] = if secret.0 < FIRST_RESTORED_ID { &[] } else { &secret.0.to_le_bytes() };
        let mac = self.mac(&[b"receipt", &chunk.to_bytes(), &parts, &epoch.0.to_le_bytes(), restore]);
        Receipt { mac, ..receipt }
    }

    fn ticket_mac(&self, reader: &str, namespace: NamespaceId, chunk: &ChunkKey, expires: Millis) -> Mac {
        let numbers = [namespace.0.to_le_bytes(), expires.0.to_le_bytes()].concat();
        self.mac(&[b"ticket", &chunk.to_bytes(), &numbers, reader.as_bytes()])
    }

    /// All parts but the last have a fixed length, so their concatenation is unambiguous.
    pub(crate) fn mac(&self, parts: &[&[u8]]) -> Mac {
        let mut hasher = blake3::Hasher::new_keyed(&self.bytes);
        for part in parts {
            hasher.update(part);
        }
        let mut mac = [0; 16];
        mac.copy_from_slice(&hasher.finalize().as_bytes()[..16]);
        mac
    }
}

/// Compares in constant time.
pub(crate) fn check(want: Mac, got: Mac, message: impl FnOnce() -> String) -> Result<()> {
    let difference = want.iter().zip(got).fold(0, |all, (a, b)| all | (a ^ b));
    if difference == 0 { Ok(()) } else { Err(Error::denied(message())) }
}

#[cfg(test)]
mod tests {
    use types::ChunkId;

    use super::*;

    const SECRET: ClusterSecret = ClusterSecret { id: SecretId(1), bytes: [7; 32] };
    const CHUNK: ChunkKey = ChunkKey { id: ChunkId([1; 32]), scope: Scope(1) };
    const HOME: NamespaceId = NamespaceId(5);
    const NOW: Millis = Millis(1_800_000_000_000);

    /// Another chunk, and the same bytes in another scope.
    const OTHERS: [ChunkKey; 2] =
        [ChunkKey { id: ChunkId([2; 32]), ..CHUNK }, ChunkKey { scope: Scope(2), ..CHUNK }];

    /// I-GC, I-AUTH: a commit cannot reference a chunk without proof that it is stored.
    #[test]
    fn receipts_prove_only_their_own_claims() {
        let receipt = SECRET.receipt(&CHUNK, Generation(3), GcEpoch(4), 5);
        assert_eq!(SECRET.check_receipt(&CHUNK, &receipt), Ok(Coverage::of(FIRST_REGION)));
        for other in OTHERS {
            assert!(SECRET.check_receipt(&other, &receipt).is_err(), "{other}");
        }
        for changed in [
            Receipt { generation: Generation(4), ..receipt },
            Receipt { epoch: GcEpoch(5), ..receipt },
            Receipt { size: 6, ..receipt },
            Receipt { secret: SecretId(2), ..receipt },
        ] {
            assert!(SECRET.check_receipt(&CHUNK, &changed).is_err(), "{changed:?}");
        }
        assert!(ClusterSecret { bytes: [8; 32], ..SECRET }.check_receipt(&CHUNK, &receipt).is_err());
    }

    #[test]
    fn a_receipt_cannot_be_carried_across_a_restore() {
        let [first, second] = [1, 2].map(|history| restored_id(Epoch(history * Epoch::HISTORY_SPAN)));
        let before = SECRET.receipt(&CHUNK, Generation(3), GcEpoch(4), 5);
        let after = SECRET.cover(&CHUNK, Receipt { secret: first, ..before }, Coverage::of(FIRST_REGION));
        assert_eq!(SECRET.check_receipt(&CHUNK, &after), Ok(Coverage::of(FIRST_REGION)));
        for forged in [Receipt { secret: first, ..before }, Receipt { secret: second, ..after }] {
            assert!(SECRET.check_receipt(&CHUNK, &forged).is_err(), "{forged:?}");
        }
    }

    #[test]
    fn a_seal_from_another_secret_is_identified() {
        let other = ClusterSecret { id: SecretId(7), ..SECRET };
        let receipt = other.receipt(&CHUNK, Generation(3), GcEpoch(4), 5);
        let error = SECRET.check_receipt(&CHUNK, &receipt).unwrap_err();
        assert!(error.message().contains("with secret 7, this node has secret 1: send"), "{error}");
        let ticket = other.ticket("user/a", HOME, &CHUNK, NOW);
        let error = SECRET.check_ticket("user/a", &CHUNK, &ticket, NOW).unwrap_err();
        assert!(error.message().contains("with secret 7, this node has secret 1: open"), "{error}");
    }

    #[test]
    fn tickets_issued_in_one_step_expire_together() {
        let expires = |now: u64| SECRET.ticket("user/a", HOME, &CHUNK, Millis(now)).expires.0;
        for (now, want) in [
            (0, TICKET_MS_MAX),
            (TICKET_STEP_MS - 1, TICKET_MS_MAX),
            (TICKET_STEP_MS, TICKET_STEP_MS + TICKET_MS_MAX),
            (7 * TICKET_STEP_MS + 1, 7 * TICKET_STEP_MS + TICKET_MS_MAX),
        ] {
            assert_eq!(expires(now), want, "at {now}");
        }
    }

    #[test]
    fn tickets_are_bound_to_reader_chunk_and_expiry() {
        let ticket = SECRET.ticket("user/a", HOME, &CHUNK, NOW);
        let check = |reader, chunk, ticket: &Ticket, now| SECRET.check_ticket(reader, &chunk, ticket, now);
        assert_eq!(check("user/a", CHUNK, &ticket, NOW), Ok(()));
        assert!(check("user/b", CHUNK, &ticket, NOW).is_err());
        for other in OTHERS {
            assert!(check("user/a", other, &ticket, NOW).is_err(), "{other}");
        }
        assert!(check("user/a", CHUNK, &ticket, NOW.plus(TICKET_MS_MAX + 1)).is_err());
        for changed in [
            Ticket { expires: ticket.expires.plus(1), ..ticket },
            Ticket { namespace: NamespaceId(6), ..ticket },
        ] {
            assert!(check("user/a", CHUNK, &changed, NOW).is_err());
            assert!(SECRET.renew("user/a", &CHUNK, &changed, NOW).is_err());
        }
    }

    #[test]
    fn tickets_are_renewed_for_a_day() {
        let ticket = SECRET.ticket("user/a", HOME, &CHUNK, NOW);
        let renew = |reader, chunk: &ChunkKey, now| SECRET.renew(reader, chunk, &ticket, now);
        for later in [0, TICKET_STEP_MS, TICKET_MS_MAX + 1, TICKET_RENEW_MS_MAX] {
            let now = NOW.plus(later);
            assert_eq!(
                renew("user/a", &CHUNK, now),
                Ok(SECRET.ticket("user/a", HOME, &CHUNK, now)),
                "{later}"
            );
            assert!(renew("user/b", &CHUNK, now).is_err() && renew("user/a", &OTHERS[0], now).is_err());
        }
        assert!(renew("user/a", &CHUNK, ticket.expires.plus(TICKET_RENEW_MS_MAX + 1)).is_err());
    }
}
