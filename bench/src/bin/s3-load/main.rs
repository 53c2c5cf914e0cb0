//! An S3 load generator that sends the same requests to any server over persistent connections.
//!
//! Owns: the requests, their order, and latency measurement.
//! Knows nothing of: the server's implementation, startup or resource usage (`bench/drivers/s3.py`).

#[path = "../../caller.rs"]
mod caller;
#[path = "../../percentiles.rs"]
mod percentiles;
#[path = "../../sign.rs"]
mod sign;
mod work;

use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use env::Env;
use types::Result;

use caller::Target;
use work::Case;

/// Benchmarks an S3 server and prints one line of JSON per case.
///
/// Reads credentials from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
#[derive(Debug, Parser)]
#[command(name = "s3-load", max_term_width = 100)]
struct Options {
    /// Server address, such as 127.0.0.1:7480; plain HTTP
    #[arg(long)]
    server: String,
    /// An existing bucket
    #[arg(long)]
    bucket: String,
    /// The region to sign requests for
    #[arg(long, default_value = "us-east-1")]
    region: String,
    /// Concurrent clients, each with its own connection
    #[arg(long, default_value_t = 16)]
    clients: usize,
    /// How long each case lasts
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// Total requests per second; latency then includes time spent behind schedule. Unlimited by default
    #[arg(long)]
    rate: Option<u32>,
    /// Objects created in advance for `get`, `list` and `delete`
    #[arg(long, default_value_t = 2_000)]
    objects: usize,
    /// An earlier run has created those objects
    #[arg(long)]
    prepared: bool,
    /// The cases to run, in order
    #[arg(required = true, value_enum)]
    cases: Vec<Case>,
    #[arg(long, env = "AWS_ACCESS_KEY_ID", hide = true)]
    key: String,
    #[arg(long, env = "AWS_SECRET_ACCESS_KEY", hide = true)]
    secret: String,
}

fn main() -> ExitCode {
    let args = Options::parse();
    match env::task::run(Box::pin(run(args))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(e) => {
            eprintln!("s3-load: {e}");
            ExitCode::FAILURE
        }
    }
}

async fn run(args: Options) -> Result<()> {
    use std::io::Write as _;
    let target = Target {
        env: Env::real(),
        server: args.server,
        bucket: args.bucket,
        region: args.region,
        key: args.key,
        secret: args.secret,
    };
    let load = work::Load {
        clients: args.clients,
        time: Duration::from_secs(args.seconds),
        rate: args.rate,
        objects: args.objects,
        is_prepared: args.prepared,
    };
    for case in args.cases {
        let line = work::measure(&target, &load, case).await?;
        writeln!(std::io::stdout().lock(), "{line}")?;
    }
    Ok(())
}
