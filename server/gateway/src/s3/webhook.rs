//! Delivers events to the webhook, one at a time and in order. They wait on disk until it has accepted them.

use std::path::Path;
use std::sync::Arc;

use env::Disk;
use env::task::AbortHandle;
use http::{Request, StatusCode};
use net::Web;
use tracing::warn;
use types::{Error, Result};

use super::spool::Spool;
use crate::limits::{EVENT_PAUSE, EVENT_PAUSE_MAX, EVENT_REJECTION_COUNT_MAX};

/// Answers that blame the event. Any other failure, such as a wrong path or password, can be mended at the receiver.
const REJECTIONS: [StatusCode; 3] =
    [StatusCode::BAD_REQUEST, StatusCode::PAYLOAD_TOO_LARGE, StatusCode::UNPROCESSABLE_ENTITY];

/// The delivery queue, if a webhook is configured.
#[derive(Clone, Debug, Default)]
pub struct Webhook(Option<Queue>);

#[derive(Clone, Debug)]
struct Queue {
    /// Each text has the events of one request, a line for each.
    spool: Arc<Spool>,
    delivery: AbortHandle,
}

impl Webhook {
    /// Whether a webhook is configured.
    pub fn is_configured(&self) -> bool {
        self.0.is_some()
    }

    /// Whether so many events wait that no request may cause more.
    pub fn is_full(&self) -> bool {
        self.0.as_ref().is_some_and(|queue| queue.spool.is_full())
    }

    /// Returns once the events are durable. None may contain a line break.
    pub async fn publish(&self, events: Vec<String>) -> Result<()> {
        match &self.0 {
            Some(queue) if !events.is_empty() => queue.spool.add(events.join("\n")).await,
            _ => Ok(()),
        }
    }

    /// Starts delivering to this URL, first what waits in `dir`.
    pub fn start(webhook: Option<(String, Arc<dyn Web>)>, disk: &Arc<dyn Disk>, dir: &Path) -> Result<Self> {
        let Some((address, web)) = webhook else { return Ok(Self::default()) };
        let spool = Spool::open(disk, dir).map_err(|e| Error::from(e).context(dir.display()))?;
        let delivery = env::task::spawn(deliver_all(spool.clone(), web, address)).abort_handle();
        Ok(Self(Some(Queue { spool, delivery })))
    }

    /// Leaves the remaining events to the next start.
    pub fn stop(&self) {
        if let Some(queue) = &self.0 {
            queue.delivery.abort();
        }
    }
}

async fn deliver_all(spool: Arc<Spool>, web: Arc<dyn Web>, address: String) {
    loop {
        let number = spool.oldest().await;
        let text = match spool.read(number).await {
            Ok(text) => text,
            Err(e) => {
                warn!("events are waiting until their file can be read: {e}");
                env::time::sleep(EVENT_PAUSE_MAX).await;
                continue;
            }
        };
        for event in text.lines() {
            if let Err(e) = deliver(&*web, &address, event).await {
                warn!("dropped an event: {e}");
            }
        }
        if let Err(e) = spool.remove(number).await {
            warn!("could not remove the file of delivered events: {e}");
        }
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
    use env::disk::SimDisk;
    use http::Response;
    use tokio::sync::mpsc;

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

    fn start(disk: &SimDisk, failures: Vec<u16>) -> (Webhook, mpsc::Receiver<Vec<u8>>) {
        let (taken, arrivals) = mpsc::channel(9);
        let web: Arc<dyn Web> = Arc::new(Scripted { failures: Mutex::new(failures.into_iter()), taken });
        let disk: Arc<dyn Disk> = Arc::new(disk.clone());
        let receiver = Some(("https://receiver.test/".to_owned(), web));
        (Webhook::start(receiver, &disk, Path::new("/events")).unwrap(), arrivals)
    }

    async fn publish(webhook: &Webhook, events: &[&str]) {
        webhook.publish(events.iter().map(ToString::to_string).collect()).await.unwrap();
    }

    async fn expect(arrivals: &mut mpsc::Receiver<Vec<u8>>, events: &[&str]) {
        for event in events {
            assert_eq!(arrivals.recv().await.unwrap(), event.as_bytes());
        }
    }

    #[tokio::test(start_paused = true)]
    async fn events_outlast_an_outage_in_order() {
        let (webhook, mut arrivals) = start(&SimDisk::new(1), [0, 401, 404, 429, 500, 503].repeat(100));
        publish(&webhook, &["1", "2"]).await;
        publish(&webhook, &["3"]).await;
        expect(&mut arrivals, &["1", "2", "3"]).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_rejected_event_does_not_hold_up_the_others() {
        let (webhook, mut arrivals) = start(&SimDisk::new(1), vec![400; EVENT_REJECTION_COUNT_MAX]);
        publish(&webhook, &["1", "2"]).await;
        expect(&mut arrivals, &["2"]).await;
    }

    #[tokio::test(start_paused = true)]
    async fn waiting_events_outlast_a_power_cut() {
        let disk = SimDisk::new(1);
        let (webhook, _arrivals) = start(&disk, vec![0; 1000]);
        publish(&webhook, &["1"]).await;
        publish(&webhook, &["2"]).await;
        webhook.stop();
        let (webhook, mut arrivals) = start(&disk.after_crash(&env::Random::seeded(1)), Vec::new());
        publish(&webhook, &["3"]).await;
        expect(&mut arrivals, &["1", "2", "3"]).await;
    }
}
