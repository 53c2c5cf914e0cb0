//! Arguments for `cloudsync edge`.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{ArgGroup, Args};

use super::people::bytes;

/// The cache and the listeners of an edge.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("listeners").args(["listen", "s3", "web"]).required(true).multiple(true)))]
pub struct EdgeArgs {
    /// Directory for cached chunks
    #[arg(long, value_name = "DIR")]
    pub cache: PathBuf,
    /// Disk space for cached chunks, such as 500GB
    #[arg(long, value_name = "SIZE", value_parser = bytes)]
    pub cache_size: u64,
    /// Listen address for native clients
    #[arg(long, value_name = "ADDR")]
    pub listen: Option<SocketAddr>,
    /// S3 listen address
    #[arg(long, value_name = "ADDR", requires = "s3_origin")]
    pub s3: Option<SocketAddr>,
    /// The cluster's S3 endpoint
    #[arg(long, value_name = "URL", requires = "s3")]
    pub s3_origin: Option<String>,
    /// Listen address for the web app and API
    #[arg(long, value_name = "ADDR", requires = "web_origin")]
    pub web: Option<SocketAddr>,
    /// The cluster's web endpoint
    #[arg(long, value_name = "URL", requires = "web")]
    pub web_origin: Option<String>,
    /// Private CA of those endpoints (PEM)
    #[arg(long, value_name = "FILE")]
    pub origin_ca: Option<PathBuf>,
    /// HTTPS certificate chain (PEM); required unless --s3 and --web listen on loopback
    #[arg(long, value_name = "FILE", requires = "key_file")]
    pub certificate_file: Option<PathBuf>,
    /// Private key of that certificate (PEM)
    #[arg(long, value_name = "FILE", requires = "certificate_file")]
    pub key_file: Option<PathBuf>,
    /// Listen address for /metrics and /readyz
    #[arg(long, value_name = "ADDR")]
    pub metrics: Option<SocketAddr>,
}
