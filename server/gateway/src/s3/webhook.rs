//! Delivers events to the webhook, one at a time.

use std::sync::Arc;

use http::Request;
use net::Web;
use tokio::sync::mpsc;
use tracing::warn;

use crate::limits::{EVENT_ATTEMPT_COUNT, EVENT_PAUSE, EVENT_QUEUE_COUNT_MAX};

/// The delivery queue, if a webhook is configured.
#[derive(Clone, Debug, Default)]
pub struct Webhook(Option<mpsc::Sender<String>>);

impl Webhook {
    /// Whether a webhook is configured.
    pub fn is_configured(&self) -> bool {
        self.0.is_some()
    }

    /// Queues an event, dropping it if the queue is full.
    pub fn publish(&self, text: String) {
        if self.0.as_ref().is_some_and(|queue| queue.try_send(text).is_err()) {
            warn!("dropped an event: {EVENT_QUEUE_COUNT_MAX} others are queued for the webhook");
        }
    }

    /// Starts delivering to this URL.
    pub fn start(webhook: Option<(String, Arc<dyn Web>)>) -> Self {
        let Some((address, web)) = webhook else { return Self::default() };
        let (sender, mut events) = mpsc::channel::<String>(EVENT_QUEUE_COUNT_MAX);
        env::task::spawn(async move {
            while let Some(text) = events.recv().await {
                if let Err(e) = deliver(&*web, &address, &text).await {
                    warn!("dropped an event: {e}");
                }
            }
        });
        Self(Some(sender))
    }
}

async fn deliver(web: &dyn Web, address: &str, text: &str) -> types::Result<()> {
    let mut outcome = Ok(());
    for _ in 0..EVENT_ATTEMPT_COUNT {
        let request =
            Request::post(address).header("content-type", "application/json").body(text.as_bytes().to_vec());
        let request = request.map_err(|e| types::Error::invalid(e.to_string()))?;
        outcome = match web.fetch(request).await {
            Ok(answer) if answer.status().is_success() => return Ok(()),
            Ok(answer) => Err(types::Error::unavailable(format!("the webhook returned {}", answer.status()))),
            Err(e) => Err(e),
        };
        env::time::sleep(EVENT_PAUSE).await;
    }
    outcome
}
