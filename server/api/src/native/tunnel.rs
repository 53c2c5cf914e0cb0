//! The tunnel's way in: a WebSocket that leads to a node's native port.
//!
//! A client names a node, never an address, so nothing outside the cluster map can be reached.

use std::future::ready;
use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{Message, WebSocketUpgrade};
use axum::response::Response;
use bytes::Bytes;
use futures::{SinkExt, StreamExt};
use net::tunnel::{BUFFER_SIZE, Relay};
use net::{HttpPeer, Request};
use proto::approvals::AnnounceTunnel;
use proto::map::{ClusterMap, Role};
use serde::Deserialize;
use types::NodeId;
use types::limits::LEADER_ATTEMPT_TIMEOUT;
use utoipa::IntoParams;

use crate::app::App;
use crate::limits::TUNNEL_LINE_TIME_MAX;
use crate::problem::{Problem, Reason, Result};
use crate::request::input::QueryParams;

/// Where a tunnel leads.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(deny_unknown_fields)]
pub struct TunnelParameters {
    /// The node's id. Defaults to a node that can sign a client in.
    node: Option<u64>,
}

/// Carries the native protocol's TLS stream to a node, in binary WebSocket messages. The node authenticates the client.
#[utoipa::path(
    get, path = "/tunnel", tag = "session", params(TunnelParameters),
    responses((status = 101, description = "The WebSocket is open"), Problem)
)]
pub async fn connect(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    QueryParams(params): QueryParams<TunnelParameters>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response> {
    if !app.config.has_tunnel {
        return Err(Problem::new(Reason::Denied, "the tunnel is turned off with `web.tunnel`"));
    }
    let (cluster, map) = (&app.config.cluster, app.config.cluster.map());
    let node = params.node.map(NodeId).or_else(|| nearest_meta_node(&app, &map));
    let (node, info) = node
        .and_then(|node| map.nodes.get_key_value(&node))
        .ok_or_else(|| Problem::not_found("the cluster has no such node"))?;
    let upgrade =
        upgrade.map_err(|_| Problem::invalid("this needs a WebSocket: a proxy must pass `Upgrade` on"))?;
    // The node sees the handshake within come from this address, and would let it pass.
    let turn = env::time::timeout(TUNNEL_LINE_TIME_MAX, app.new_tunnels.turn(1)).await;
    turn.map_err(|_| Problem::new(Reason::Busy, "this node gets new tunnels faster than it can open them"))?;
    let permit = app.tunnels.clone().try_acquire_owned();
    let permit = permit.map_err(|_| Problem::new(Reason::Busy, "this node has too many tunnels"))?;
    // The reason would name a private address.
    let relay = Relay::open(info.native).await;
    let relay = relay.map_err(|_| Problem::new(Reason::Unavailable, "that node does not answer"))?;
    let announcement = AnnounceTunnel { relay: relay.address()?, client: peer.address.ip().to_canonical() };
    // Without it the node would take this one's address for the client's.
    let announced =
        cluster.call_node(*node, Request::of(&announcement, Bytes::new()), LEADER_ATTEMPT_TIMEOUT).await;
    announced.map_err(|_| Problem::new(Reason::Unavailable, "that node does not answer"))?;
    let upgrade =
        upgrade.max_message_size(BUFFER_SIZE).max_frame_size(BUFFER_SIZE).read_buffer_size(BUFFER_SIZE);
    Ok(upgrade.on_upgrade(move |socket| async move {
        let (sink, messages) = socket.split();
        let from_client = messages.take_while(|message| ready(message.is_ok())).filter_map(|message| {
            ready(if let Ok(Message::Binary(bytes)) = message { Some(bytes) } else { None })
        });
        relay.run(from_client, sink.with(|bytes| ready(Ok::<_, axum::Error>(Message::Binary(bytes))))).await;
        drop(permit);
    }))
}

fn nearest_meta_node(app: &App, map: &ClusterMap) -> Option<NodeId> {
    let (own, region) = (app.config.node_address, app.config.cluster.region());
    let metas = map.nodes.iter().filter(|(_, node)| node.roles.contains(&Role::Meta));
    metas
        .min_by_key(|(id, node)| (node.native != own, !node.up, map.region_of(**id) != region))
        .map(|(id, _)| *id)
}
