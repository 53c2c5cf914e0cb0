//! Probes one node continuously, whether or not access is allowed.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chunk::manifest::Content;
use env::Random;
use env::time::{now, sleep};
use net::{Dial, Request, Target, Transport};
use proto::block::{ChunkKind, GetChunk};
use proto::map::{NodeInfo, Role};
use proto::namespace::{Freshness, OpenVersion, Stat, View};
use types::{NodeId, Path};

use super::attempt::AccessKind;
use super::context::{FILE, RevokeContext};

/// Request timeout, since the node may be paused.
const TIMEOUT: Duration = Duration::from_millis(1_500);
/// Pause between attempts.
const PAUSE_MS: u64 = 120;

/// Tries each kind of access in turn until stopped.
pub(super) async fn run(context: Arc<RevokeContext>, node: NodeId, info: NodeInfo, random: Random) {
    let target = Target { transport: Transport::Quic, address: info.native, node: Some(node) };
    while !context.is_over() {
        sleep(Duration::from_millis(1 + random.below(PAUSE_MS))).await;
        let (dial, chunk, revoked) = {
            let reader_state = context.reader_state();
            let Some(last) = (reader_state.dials.len() as u64).checked_sub(1) else { continue };
            (
                reader_state.dials[random.below(last + 1) as usize].clone(),
                reader_state.chunk.clone(),
                reader_state.revoked,
            )
        };
        let is_meta = info.roles.contains(&Role::Meta);
        let (access_kind, request) = match chunk {
            Some(chunk) if !is_meta || random.below(4) == 0 => {
                (AccessKind::Chunk, Request::of(&chunk, Bytes::new()))
            }
            _ if is_meta => (AccessKind::Metadata, metadata_request(&context, &random)),
            _ => continue,
        };
        let started = now();
        let answer = dial.call(&target, request, TIMEOUT).await;
        context.note(revoked, started, access_kind, Some(node), &answer);
    }
}

/// A linearizable or stale read of the namespace.
fn metadata_request(context: &RevokeContext, random: &Random) -> Request {
    let freshness = if random.below(3) == 0 { Freshness::Linearizable } else { Freshness::Stale };
    let view = View { namespace: context.namespace, freshness };
    match random.below(2) {
        0 => Request::of(&Stat { view, path: Path::root() }, Bytes::new()),
        _ => Request::of(&open_version(view), Bytes::new()),
    }
}

fn open_version(view: View) -> OpenVersion {
    OpenVersion { view, path: Path::parse(FILE).expect("a path"), version: None }
}

/// The file's first chunk and its ticket, from any node that returns them.
pub(super) async fn open(context: &RevokeContext, dial: &dyn Dial) -> Option<GetChunk> {
    let view = View { namespace: context.namespace, freshness: Freshness::Linearizable };
    let request = Request::of(&open_version(view), Bytes::new());
    for (node, info) in context.owner.map().nodes.iter().filter(|(_, info)| info.roles.contains(&Role::Meta))
    {
        let target = Target { transport: Transport::Quic, address: info.native, node: Some(*node) };
        let Ok(reply) = dial.call(&target, request.clone(), TIMEOUT).await else { continue };
        let opened = reply.answer::<OpenVersion>().ok()?;
        let Content::Chunks(chunks) = &opened.manifest.content else { return None };
        let (chunk, ticket) = (chunks.first()?, *opened.tickets.first()?);
        return Some(GetChunk { id: chunk.id, ticket, kind: ChunkKind::Data, range: None });
    }
    None
}
