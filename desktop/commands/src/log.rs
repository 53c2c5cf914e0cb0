//! Log filtering, output and rate limiting.

mod file;

use std::collections::HashMap;
use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use env::disk::RealDisk;
use env::time::Instant;
use tracing::callsite::Identifier;
use tracing::{Event, Level, Metadata, Subscriber};
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::{Context, Filter, Layer as _, SubscriberExt as _};
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, fmt};
use types::limits::LOG_REMINDER_PERIOD;
use types::{Error, Result};

use file::LogFile;

/// This library warns on every failed heartbeat of every group.
const NOISY_LIBRARY: &str = "openraft";

static IS_QUIET: AtomicBool = AtomicBool::new(false);

/// Logging options for servers.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Logging {
    /// Log format: plain text, or one JSON object per line
    #[arg(long, value_enum, env = "CLOUDSYNC_LOG_FORMAT", default_value_t)]
    log_format: LogFormat,
    /// Log to this file instead of standard error; rotates at 16 MiB and keeps five files
    #[arg(long, value_name = "FILE", env = "CLOUDSYNC_LOG_FILE")]
    log_file: Option<PathBuf>,
}

/// The format of log lines.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub enum LogFormat {
    /// Human-readable text
    #[default]
    Text,
    /// One JSON object per line
    Json,
}

/// Starts server logging. SIGHUP reopens the file, for logrotate.
pub fn serve(logging: &Logging) -> Result<()> {
    let file = start("info,openraft=warn,openraft::core::raft_core=error,s3s=off,fuser=error", logging)?;
    env::on_hangup(move || {
        if let Some(Err(e)) = file.as_ref().map(LogFile::reopen) {
            tracing::warn!("cannot reopen the log file, continuing with the old one: {e}");
        }
    })?;
    Ok(())
}

/// Like [`serve`], but until [`end_quiet`] only warnings are shown, unless logging has been configured.
pub fn serve_quietly(logging: &Logging) -> Result<()> {
    let is_default = logging.log_file.is_none() && logging.log_format == LogFormat::Text;
    IS_QUIET.store(is_default && std::env::var_os("CLOUDSYNC_LOG").is_none(), Ordering::Relaxed);
    serve(logging)
}

/// Shows all messages from now on.
pub fn end_quiet() {
    IS_QUIET.store(false, Ordering::Relaxed);
}

/// Starts logging with the `CLOUDSYNC_LOG` filter (`RUST_LOG` syntax). Returns the log file, if any.
pub fn start(default: &str, logging: &Logging) -> Result<Option<LogFile>> {
    let filter = EnvFilter::try_from_env("CLOUDSYNC_LOG").unwrap_or_else(|_| EnvFilter::new(default));
    let color = logging.log_file.is_none() && std::io::stderr().is_terminal();
    let lines = fmt::layer().with_ansi(color);
    let open = |path: &PathBuf| {
        LogFile::open(Arc::new(RealDisk), path)
            .map_err(|e| Error::from(e).context(format!("log file {}", path.display())))
    };
    let file = logging.log_file.as_ref().map(open).transpose()?;
    let lines = match file.clone() {
        None => lines.with_writer(BoxMakeWriter::new(std::io::stderr)),
        Some(file) => lines.with_writer(BoxMakeWriter::new(move || file.clone())),
    };
    let lines = match logging.log_format {
        LogFormat::Text => lines.boxed(),
        LogFormat::Json => lines.json().flatten_event(true).with_current_span(false).boxed(),
    };
    tracing_subscriber::registry().with(filter).with(lines.with_filter(RateLimiter::default())).init();
    Ok(file)
}

/// Rate-limits a noisy library's messages per call site.
#[derive(Default)]
struct RateLimiter(Mutex<HashMap<Identifier, Instant>>);

impl RateLimiter {
    /// Whether this call site may log now.
    fn is_due(&self, what: Identifier, now: Instant) -> bool {
        let mut last_logged = self.0.lock().expect("lock poisoned");
        let is_due = last_logged.get(&what).is_none_or(|last| now >= *last + LOG_REMINDER_PERIOD);
        if is_due {
            last_logged.insert(what, now); // Bounded by the library's call sites.
        }
        is_due
    }
}

impl<S: Subscriber> Filter<S> for RateLimiter {
    fn enabled(&self, _: &Metadata<'_>, _: &Context<'_, S>) -> bool {
        true
    }

    fn event_enabled(&self, event: &Event<'_>, _: &Context<'_, S>) -> bool {
        let metadata = event.metadata();
        if IS_QUIET.load(Ordering::Relaxed) && *metadata.level() > Level::WARN {
            return false;
        }
        !metadata.target().starts_with(NOISY_LIBRARY) || self.is_due(metadata.callsite(), env::time::now())
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use env::time::{Duration, sleep};

    use super::*;

    /// Captured log output.
    #[derive(Clone, Default)]
    struct Lines(Arc<Mutex<Vec<u8>>>);

    impl Write for Lines {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().unwrap().extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[tokio::test(start_paused = true)]
    async fn repeated_messages_are_rate_limited() {
        let lines = Lines::default();
        let writer = lines.clone();
        let layer = fmt::layer().with_ansi(false).with_writer(move || writer.clone());
        let subscriber = tracing_subscriber::registry().with(layer.with_filter(RateLimiter::default()));
        let _default = tracing::subscriber::set_default(subscriber);
        for _ in 0..1_000 {
            tracing::warn!(target: "openraft::core", "no heartbeat");
            tracing::warn!(target: "node", "ours");
            sleep(LOG_REMINDER_PERIOD / 500 + Duration::from_millis(1)).await;
        }
        let text = String::from_utf8(lines.0.lock().unwrap().clone()).unwrap();
        let count = |part| text.lines().filter(|line| line.contains(part)).count();
        assert_eq!((count("no heartbeat"), count("ours")), (3, 1_000));
    }
}
