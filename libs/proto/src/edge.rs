//! Messages and keys of edges: caches outside the cluster that hold none of its secrets (decision 0045).
//!
//! A reader exchanges its [`Ticket`] for an [`EdgeTicket`], which the edge checks with an [`EdgeKey`]. No node and no
//! other edge accepts anything made with that key (I-AUTH).

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::{ChunkId, ChunkKey, Error, Identity, Millis, NamespaceId, NodeId, Result};

use crate::seal::{self, ClusterSecret, Mac, Ticket};

/// Names one key of one edge. Not a secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EdgeKeyId {
    /// The name in the edge's certificate.
    pub edge: String,
    /// Chosen by the cluster, so that a stolen certificate cannot fetch the key of the running edge.
    pub salt: [u8; 16],
}

/// A key that only checks [`EdgeTicket`]s.
#[derive(Clone, Serialize, Deserialize)]
pub struct EdgeKey([u8; 32]);

impl fmt::Debug for EdgeKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("EdgeKey(…)")
    }
}

/// A value to which an edge requires tickets to be bound. It proves their age without comparing clocks
/// (I-ACL).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Challenge {
    /// The key that will check the tickets.
    pub key: EdgeKeyId,
    /// Random; `None` for a read plan, whose tickets go straight to the edge.
    pub nonce: Option<u64>,
}

/// Permission to read one chunk at one edge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EdgeTicket {
    /// The hash of the chunk.
    pub id: ChunkId,
    /// Lets only this edge fetch the chunk from the cluster.
    pub origin: Ticket,
    /// From the [`Challenge`].
    pub nonce: Option<u64>,
    mac: Mac,
}

/// Identifies an edge to the HTTP front ends, which then answer downloads with read plans. Grants no access.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EdgeToken {
    key: EdgeKeyId,
    expires: Millis,
    mac: Mac,
}

/// Requests a new key and token. Edges only.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct RenewEdgeLease {}

/// Response to [`RenewEdgeLease`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EdgeLease {
    /// Included in challenges.
    pub id: EdgeKeyId,
    /// Stays in the edge's memory.
    pub key: EdgeKey,
    /// Sent with forwarded downloads.
    pub token: EdgeToken,
}

/// Exchanges the caller's tickets for an edge's, in order. `Denied` wherever a chunk read would be.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ExchangeTickets {
    /// As received from the edge.
    pub challenge: Challenge,
    /// At most `TICKET_RENEW_COUNT_MAX`.
    pub tickets: Vec<(ChunkId, Ticket)>,
}

/// Asks an edge for a [`Challenge`].
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct FetchChallenge {}

/// Reads a whole data chunk at an edge, as the reply's body. `Denied` once the challenge has expired.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct GetEdgeChunk(pub EdgeTicket);

/// Consecutive bytes of a download.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PlanStep {
    /// Content that is stored in the metadata.
    Inline(Bytes),
    /// A hole of this length.
    Zeros(u32),
    /// A chunk, with the offset and length of the needed bytes.
    Chunk(EdgeTicket, u32, u32),
}

impl PlanStep {
    /// Length in bytes.
    pub fn size(&self) -> u64 {
        match self {
            Self::Inline(bytes) => bytes.len() as u64,
            Self::Zeros(count) | Self::Chunk(_, _, count) => u64::from(*count),
        }
    }
}

/// The body that an edge receives in place of a download's content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadPlan {
    /// Length of the real body in bytes.
    pub length: u64,
    /// The first page.
    pub steps: Vec<PlanStep>,
    /// The node and id for [`ContinuePlan`]; `None` if there is only one step.
    pub session: Option<(NodeId, u64)>,
}

/// Checks the reader's access again and returns a page of steps. Only for the edge that received the plan.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ContinuePlan {
    /// From [`ReadPlan::session`].
    pub id: u64,
    /// Where the page starts in the real body.
    pub offset: u64,
}

/// Ends the session of a plan, given its id.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct ClosePlan(pub u64);

impl EdgeTicket {
    /// The id within its scope.
    pub fn chunk(&self) -> ChunkKey {
        self.id.within(self.origin.scope)
    }
}

impl EdgeKey {
    /// `Denied` unless the ticket was issued for this key. The caller checks the nonce.
    pub fn check(&self, ticket: &EdgeTicket) -> Result<()> {
        let want = self.sign(ticket.id, ticket.origin, ticket.nonce);
        seal::check(want.mac, ticket.mac, || {
            format!("the ticket for chunk {} is not for this edge", ticket.id)
        })
    }

    fn sign(&self, id: ChunkId, origin: Ticket, nonce: Option<u64>) -> EdgeTicket {
        EdgeTicket { id, origin, nonce, mac: mac(&self.0, &(id, origin, nonce)) }
    }
}

impl ClusterSecret {
    /// Issues a lease. The caller must have authenticated the edge and chosen a random salt.
    pub fn edge_lease(&self, id: EdgeKeyId, expires: Millis) -> EdgeLease {
        let token = EdgeToken { key: id.clone(), expires, mac: self.edge_token_mac(&id, expires) };
        EdgeLease { key: self.edge_key(&id), id, token }
    }

    /// Verifies an untrusted token; `Denied` if it is forged or has expired.
    pub fn open_edge_token(&self, token: EdgeToken, now: Millis) -> Result<EdgeKeyId> {
        let want = self.edge_token_mac(&token.key, token.expires);
        seal::check(want, token.mac, || "the edge token was not made by this cluster".to_owned())?;
        if now > token.expires { Err(Error::denied("the edge token has expired")) } else { Ok(token.key) }
    }

    /// Issues a ticket for an edge. The caller must have just checked that the reader may read the chunk.
    pub fn edge_ticket(
        &self,
        challenge: &Challenge,
        namespace: NamespaceId,
        chunk: &ChunkKey,
        now: Millis,
    ) -> EdgeTicket {
        let reader = Identity::Edge(challenge.key.edge.clone()).to_string();
        self.edge_key(&challenge.key).sign(
            chunk.id,
            self.ticket(&reader, namespace, chunk, now),
            challenge.nonce,
        )
    }

    fn edge_key(&self, id: &EdgeKeyId) -> EdgeKey {
        EdgeKey(self.derive(b"edge tickets", &crate::encode_plain(id)))
    }

    fn edge_token_mac(&self, id: &EdgeKeyId, expires: Millis) -> Mac {
        mac(&self.derive(b"edge tokens", &[]), &(id, expires))
    }
}

fn mac(key: &[u8; 32], claims: &impl Serialize) -> Mac {
    let hash = blake3::keyed_hash(key, &crate::encode_plain(claims));
    *hash.as_bytes().first_chunk().expect("a hash is longer than a MAC")
}

#[cfg(test)]
mod tests {
    use types::Scope;

    use super::*;

    const SECRET: ClusterSecret = ClusterSecret::first([7; 32]);
    const CHUNK: ChunkKey = ChunkKey { id: ChunkId([1; 32]), scope: Scope(1) };
    const HOME: NamespaceId = NamespaceId(5);
    const NOW: Millis = Millis(1000);

    fn lease(edge: &str, salt: u8) -> EdgeLease {
        SECRET.edge_lease(EdgeKeyId { edge: edge.to_owned(), salt: [salt; 16] }, NOW)
    }

    fn ticket() -> EdgeTicket {
        SECRET.edge_ticket(&Challenge { key: lease("paris", 1).id, nonce: Some(9) }, HOME, &CHUNK, NOW)
    }

    #[test]
    fn any_change_invalidates_a_ticket() {
        let (key, bytes) = (lease("paris", 1).key, crate::encode_plain(&ticket()));
        assert_eq!(key.check(&ticket()), Ok(()));
        for at in 0..bytes.len() {
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            assert!(crate::decode_plain(&changed).and_then(|ticket| key.check(&ticket)).is_err(), "{at}");
        }
    }

    /// I-AUTH: neither the cluster, another edge, nor the same edge's next lease accepts tickets signed with
    /// a stolen key.
    #[test]
    fn a_stolen_key_opens_nothing_else() {
        let (stolen, origin) = (lease("paris", 1), ticket().origin);
        assert_eq!(SECRET.check_ticket("edge/paris", &CHUNK, &origin, NOW), Ok(()));
        assert!(SECRET.check_ticket("edge/rome", &CHUNK, &origin, NOW).is_err());

        let forged = stolen.key.sign(ChunkId([2; 32]), origin, Some(9));
        assert!(SECRET.check_ticket("edge/paris", &forged.chunk(), &forged.origin, NOW).is_err());
        assert!(lease("rome", 1).key.check(&forged).is_err());
        assert!(lease("paris", 2).key.check(&forged).is_err());

        let thief = ClusterSecret::first(stolen.key.0);
        let minted = thief.ticket("edge/paris", HOME, &CHUNK, NOW);
        assert!(SECRET.check_ticket("edge/paris", &CHUNK, &minted, NOW).is_err());
        assert!(SECRET.open_edge_token(thief.edge_lease(stolen.id, NOW).token, NOW).is_err());
    }

    #[test]
    fn a_token_expires_and_cannot_be_extended() {
        let EdgeLease { id, token, .. } = lease("paris", 1);
        assert_eq!(SECRET.open_edge_token(token.clone(), NOW), Ok(id));
        assert!(SECRET.open_edge_token(token.clone(), NOW.plus(1)).is_err());
        assert!(SECRET.open_edge_token(EdgeToken { expires: NOW.plus(1), ..token }, NOW).is_err());
    }

    #[test]
    fn plans_and_leases_are_frozen() {
        let steps = vec![PlanStep::Inline("a".into()), PlanStep::Zeros(2), PlanStep::Chunk(ticket(), 3, 4)];
        let plan = ReadPlan { length: 7, steps, session: Some((NodeId(1), 2)) };
        let bytes = crate::encode_plain(&(plan, lease("paris", 1)));
        expect_test::expect![[r#"
            07030001610102022001010101010101010101010101010101010101010101010101010101010101010105e0d4030110
            bd7d0aabe191d1066bd4862f648ed3a0010949b1e7e2d37476239d42bea177acbc6b0304010102057061726973010101
            0101010101010101010101010149231e106d3bdf8684009c6e40294cd243b05c580df3815cf6f7c1de700ed266057061
            72697301010101010101010101010101010101e807f8e2d6bf451a0973c8542f5eac79c035"#]]
        .assert_eq(&bytes.chunks(48).map(types::hex).collect::<Vec<_>>().join("\n"));
    }
}
