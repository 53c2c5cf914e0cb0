//! The options that enable LAN peers.

use std::net::SocketAddr;

use clap::Args;

/// How to exchange chunks with other computers on the local network.
#[derive(Clone, Debug, Args)]
pub struct LanArgs {
    /// Exchange downloaded content with devices on the local network, listening on ADDR [default: 0.0.0.0:7420]
    #[arg(long, value_name = "ADDR", num_args = 0..=1, require_equals = true, default_missing_value = "0.0.0.0:7420")]
    pub lan: Option<SocketAddr>,
    /// Ask this peer instead of finding peers by broadcast; repeatable
    #[arg(long, value_name = "ADDR", requires = "lan")]
    pub lan_peer: Vec<SocketAddr>,
}
