//! Delivers events to the webhook, one at a time and in order. They wait in memory for as long as it is down.

use std::sync::Arc;

use http::{Request, StatusCode};
use net::Web;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tracing::warn;
use types::{Error, Result};

use crate::limits::{
    EVENT_PAUSE, EVENT_PAUSE_MAX, EVENT_QUEUE_COUNT_MAX, EVENT_QUEUE_SIZE_MAX, EVENT_REJECTION_COUNT_MAX,
};

/// Answers that blame the event. Any other failure, such as a wrong path or password, can be mended at the receiver.
const REJECTIONS: [StatusCode; 3] =
    [StatusCode::BAD_REQUEST, StatusCode::PAYLOAD_TOO_LARGE, StatusCode::UNPROCESSABLE_ENTITY];

/// The delivery queue, if a webhook is configured.
#[derive(Clone, Debug, Default)]
pub struct Webhook(Option<Queue>);

#[derive(Clone, Debug)]
struct Queue {
    events: mpsc::Sender<(Box<str>, OwnedSemaphorePermit)>,
    /// A permit per byte.
    room: Arc<Semaphore>,
}

impl Webhook {
    /// Whether a webhook is configured.
    pub fn is_configured(&self) -> bool {
        self.0.is_some()
    }

    /// Queues an event, dropping it if the queue is full.
    pub fn publish(&self, text: String) {
        let Some(Queue { events, room }) = &self.0 else { return };
        let permit = room.clone().try_acquire_many_owned(u32::try_from(text.len()).unwrap_or(u32::MAX));
        let is_queued = permit.is_ok_and(|permit| events.try_send((text.into_boxed_str(), permit)).is_ok());
        if !is_queued {
            warn!("dropped an event: the queue for the webhook is full");
        }
    }

    /// Starts delivering to this URL.
    pub fn start(webhook: Option<(String, Arc<dyn Web>)>) -> Self {
        let Some((address, web)) = webhook else { return Self::default() };
        let (events, mut waiting) = mpsc::channel::<(Box<str>, OwnedSemaphorePermit)>(EVENT_QUEUE_COUNT_MAX);
        env::task::spawn(async move {
            while let Some((text, _permit)) = waiting.recv().await {
                if let Err(e) = deliver(&*web, &address, &text).await {
                    warn!("dropped an event: {e}");
                }
            }
        });
        Self(Some(Queue { events, room: Arc::new(Semaphore::new(EVENT_QUEUE_SIZE_MAX)) }))
    }
}

/// Fails only if the event can never be delivered.
async fn deliver(web: &dyn Web, address: &str, text: &str) -> Result<()> {
    let (mut pause, mut rejection_count) = (EVENT_PAUSE, 0);
    loop {
        let request =
            Request::post(address).header("content-type", "application/json").body(text.as_bytes().to_vec());
        let request = request.map_err(|e| Error::invalid(e.to_string()))?;
        let error = match web.fetch(request).await {
            Ok(answer) if answer.status().is_success() => return Ok(()),
            Ok(answer) => {
                rejection_count += usize::from(REJECTIONS.contains(&answer.status()));
                Error::unavailable(format!("the webhook returned {}", answer.status()))
            }
            Err(e) => e,
        };
        if rejection_count == EVENT_REJECTION_COUNT_MAX {
            return Err(error);
        }
        warn!("events are waiting for the webhook: {error}");
        env::time::sleep(pause).await;
        pause = (pause * 2).min(EVENT_PAUSE_MAX);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use async_trait::async_trait;
    use http::Response;

    use super::*;

    /// Fails with each of these statuses, or without an answer for 0, and then accepts events.
    #[derive(Debug)]
    struct Scripted {
        failures: Mutex<std::vec::IntoIter<u16>>,
        taken: mpsc::Sender<Vec<u8>>,
    }

    #[async_trait]
    impl Web for Scripted {
        async fn fetch(&self, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>> {
            let status = self.failures.lock().unwrap().next().unwrap_or(204);
            match status {
                0 => return Err(Error::unavailable("it is down")),
                204 => self.taken.try_send(request.into_body()).unwrap(),
                _ => {}
            }
            Ok(Response::builder().status(status).body(Vec::new()).unwrap())
        }
    }

    /// The sizes of the events that arrive, when events of these sizes are published at once.
    async fn delivered(failures: Vec<u16>, sizes: &[usize]) -> Vec<usize> {
        let (taken, mut arrivals) = mpsc::channel(sizes.len());
        let web: Arc<dyn Web> = Arc::new(Scripted { failures: Mutex::new(failures.into_iter()), taken });
        let webhook = Webhook::start(Some(("https://receiver.test/".to_owned(), web)));
        for size in sizes {
            webhook.publish("x".repeat(*size));
        }
        drop(webhook);
        let mut found = Vec::new();
        while let Some(body) = arrivals.recv().await {
            found.push(body.len());
        }
        found
    }

    #[tokio::test(start_paused = true)]
    async fn events_outlast_an_outage_in_order() {
        assert_eq!(delivered([0, 401, 404, 429, 500, 503].repeat(100), &[1, 2, 3]).await, [1, 2, 3]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_rejected_event_does_not_hold_up_the_others() {
        assert_eq!(delivered(vec![400; EVENT_REJECTION_COUNT_MAX], &[1, 2]).await, [2]);
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_events_are_bounded_in_size() {
        let most = EVENT_QUEUE_SIZE_MAX - 1;
        assert_eq!(delivered(vec![0], &[most, 2, 1]).await, [most, 1]);
    }
}
