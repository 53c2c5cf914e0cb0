//! Reads chunks through each node in turn, since every coordinator has its own view of the map and its own disks.

use std::collections::BTreeSet;

use bytes::Bytes;
use chunk::manifest::{Content, node_id, parse_node};
use futures::StreamExt;
use futures::stream;
use net::Request;
use proto::block::{ChunkKind, GetChunk};
use proto::map::Role;
use proto::namespace::Opened;
use proto::seal::Ticket;
use types::limits::{CHUNK_ATTEMPT_TIMEOUT, MIB};
use types::{ChunkId, Error, ErrorKind, NodeId, Result};

use super::found::Served;
use super::retry::{READS_IN_FLIGHT, with_retries};
use crate::session::Session;

/// A chunk and its read ticket.
#[derive(Clone, Copy, Debug)]
pub(super) struct Source {
    id: ChunkId,
    kind: ChunkKind,
    ticket: Ticket,
    /// Upper bound on its size in bytes.
    size: u64,
}

/// The chunks that a version references directly.
pub(super) fn sources(opened: &Opened) -> Vec<Source> {
    let chunks: Vec<(ChunkId, ChunkKind, u64)> = match &opened.manifest.content {
        Content::Inline(_) | Content::Sealed { .. } => Vec::new(),
        Content::Chunks(chunks) => {
            chunks.iter().map(|chunk| (chunk.id, ChunkKind::Data, chunk.size.into())).collect()
        }
        Content::Tree { root, .. } => vec![(*root, ChunkKind::ManifestNode, MIB as u64)],
    };
    let chunks = chunks.into_iter().zip(&opened.tickets);
    chunks.map(|((id, kind, size), ticket)| Source { id, kind, ticket: *ticket, size }).collect()
}

/// Requests these chunks and their descendants from every live storage node, up to a byte limit.
pub(super) async fn ask_nodes(session: &Session, mut level: Vec<Source>, bytes_max: u64) -> Vec<Served> {
    let map = session.cluster.map();
    let can_serve = map.nodes.iter().filter(|(_, node)| node.up && node.roles.contains(&Role::Block));
    let nodes: Vec<NodeId> = can_serve.map(|(id, _)| *id).collect();
    let mut known = BTreeSet::new();
    let mut bytes_left = bytes_max;
    let mut served = Vec::new();
    while !level.is_empty() {
        level.retain(|source| {
            let cost = source.size * nodes.len() as u64;
            let is_asked = cost <= bytes_left && known.insert(source.id);
            bytes_left -= if is_asked { cost } else { 0 };
            is_asked
        });
        let pending = stream::iter(std::mem::take(&mut level)).map(|source| ask_all(session, source, &nodes));
        let mut pending = pending.buffered(READS_IN_FLIGHT);
        while let Some((answers, below)) = pending.next().await {
            served.extend(answers);
            level.extend(below);
        }
    }
    served
}

/// Each node's response, and the chunk's children if it is a manifest node.
async fn ask_all(session: &Session, source: Source, nodes: &[NodeId]) -> (Vec<Served>, Vec<Source>) {
    let mut served = Vec::new();
    let mut below = Vec::new();
    for node in nodes {
        let answer = with_retries(async || ask_with_renewal(session, source, *node).await).await;
        let outcome = answer.map(|sources| below = sources);
        served.push(Served { chunk: source.id, node: *node, outcome });
    }
    (served, below)
}

/// Renews the ticket if it is denied, since a survey can outlast it.
async fn ask_with_renewal(session: &Session, source: Source, node: NodeId) -> Result<Vec<Source>> {
    match ask(session, source, node).await {
        Err(e) if e.kind() == ErrorKind::Denied => {
            let ticket = session.blocks.renew(source.id, source.ticket).await?;
            ask(session, Source { ticket, ..source }, node).await
        }
        answer => answer,
    }
}

async fn ask(session: &Session, source: Source, node: NodeId) -> Result<Vec<Source>> {
    let Source { id, kind, ticket, .. } = source;
    let request = Request::of(&GetChunk { id, ticket, kind, range: None }, Bytes::new());
    let reply = session.cluster.call_node(node, request, CHUNK_ATTEMPT_TIMEOUT).await?;
    let tickets = reply.answer::<GetChunk>()?.tickets;
    let found = match kind {
        ChunkKind::Data => chunk::chunk_id(&reply.body),
        ChunkKind::ManifestNode => node_id(&reply.body),
    };
    if found != id {
        return Err(Error::corrupt(format!("the bytes hash to {found}")));
    }
    if kind == ChunkKind::Data {
        return Ok(Vec::new());
    }
    let listed = parse_node(&reply.body)?;
    let kind = if listed.level == 0 { ChunkKind::Data } else { ChunkKind::ManifestNode };
    let size = |bytes: u64| if listed.level == 0 { bytes } else { MIB as u64 };
    let below = listed.entries.iter().zip(tickets);
    Ok(below.map(|(entry, ticket)| Source { id: entry.id, kind, ticket, size: size(entry.size) }).collect())
}
