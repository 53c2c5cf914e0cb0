//! Arguments of `up`.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use clap::Args;

use super::values::{ListenAddress, listen_address};

/// Options of a single-process cluster.
#[derive(Debug, Args)]
pub struct UpArgs {
    /// Node configuration file (TOML), for TLS, mail, a public name and every other key; flags override it
    #[arg(long, value_name = "FILE")]
    pub config: Option<PathBuf>,
    /// Data directory; defaults to ./cloudsync-data
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// Number of disks; defaults to 6 for a new cluster, otherwise to the existing disks
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(2..=128))]
    pub disks: Option<u16>,
    /// Listen address; defaults to 127.0.0.1:7400. Administration uses the next port. S3 and the web app
    /// follow it, with HTTPS beyond loopback
    #[arg(long, value_name = "ADDR")]
    pub listen: Option<SocketAddr>,
    /// Address that clients and nodes connect to, when listening on 0.0.0.0 or [::]
    #[arg(long, value_name = "IP")]
    pub advertise: Option<IpAddr>,
    /// S3 listen address, or `off`; defaults to port 7480 alongside 7400, if free
    #[arg(long, value_name = "ADDR", value_parser = listen_address)]
    pub s3: Option<ListenAddress>,
    /// Web app listen address, or `off`; defaults to port 7490 alongside 7400, if free
    #[arg(long, value_name = "ADDR", value_parser = listen_address)]
    pub web: Option<ListenAddress>,
    /// TOML file with a `[sign_in]` table that configures the provider for `cloudsync login --sso`
    #[arg(long, value_name = "FILE")]
    pub sign_in: Option<PathBuf>,
    /// Do not index files or make thumbnails
    #[arg(long)]
    pub no_search: bool,
    /// Allow creating the cluster in an existing directory
    #[arg(long)]
    pub new: bool,
}
