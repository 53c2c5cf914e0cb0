//! Runs an edge until it is stopped.

use client::read_named_file;
use commands::args::EdgeArgs;
use commands::output::{Format, Outcome, describe};
use device::service::notify;
use device::{SessionOptions, credentials};
use edge::{Edge, EdgeConfig};
use env::supervisor::{self, SupervisorEvent};
use env::{Env, task, time};
use net::Upstream;
use node::Certificate;
use serde_json::Value;
use types::limits::STOP_TIMEOUT;
use types::{Error, Result};

use crate::serve::stop_signal;

/// Prints the listen addresses once the edge is ready.
pub async fn run(env: &Env, options: &SessionOptions, args: EdgeArgs, format: Format) -> Result<Outcome> {
    let certificate = Certificate::read(env, args.certificate_file.as_ref(), args.key_file.as_ref())?;
    let config = configure(env, options, args).await?;
    let _ = env::process::raise_descriptor_limit(); // A low limit only means fewer connections.
    let edge = Edge::start(env, config, certificate.as_ref().map(Certificate::shown)).await?;
    let (mut stop, _reloading) = (stop_signal()?, certificate.map(Certificate::keep));
    let addresses: Vec<_> =
        edge.addresses.iter().map(|(name, address)| (*name, address.to_string())).collect();
    Outcome::ok(format!("The edge is up.\n{}", describe(&addresses)), Value::from_iter(addresses))
        .print(format)?;
    notify(SupervisorEvent::Ready);
    task::spawn(supervisor::send_keepalives());
    stop.requested().await;
    notify(SupervisorEvent::Stopping);
    let _ = time::timeout(STOP_TIMEOUT / 2, edge.stop()).await; // Longer downloads are cut off.
    Ok(Outcome::default())
}

async fn configure(env: &Env, options: &SessionOptions, args: EdgeArgs) -> Result<EdgeConfig> {
    let authorities = args
        .origin_ca
        .map(|path| read_named_file(&*env.disk, &path).map_err(|e| Error::from(e).context(path.display())));
    let authorities = authorities.transpose()?.map(|pem| String::from_utf8_lossy(&pem).into_owned());
    let mut proxies = Vec::new();
    for (name, listener) in [("s3", args.s3.zip(args.s3_origin)), ("web", args.web.zip(args.web_origin))] {
        let Some((address, url)) = listener else { continue };
        // The origin sees only the edge's connection, and would mistake a plaintext request for an encrypted
        // one.
        if args.certificate_file.is_none() && !address.ip().is_loopback() {
            return Err(Error::invalid(format!(
                "--{name} {address} needs --certificate-file and --key-file"
            )));
        }
        proxies.push((name, address, Upstream::new(env, &url, authorities.as_deref())?));
    }
    let path = credentials::path(env, options, false);
    let stored = credentials::load(env, options, &path)?;
    let known_nodes = credentials::known_nodes(env, &stored, &path);
    Ok(EdgeConfig {
        credentials: stored.resolve(Some(&known_nodes)).await?,
        known_nodes,
        cache_dir: args.cache,
        cache_size: args.cache_size,
        native: args.listen,
        proxies,
        metrics: args.metrics,
    })
}
