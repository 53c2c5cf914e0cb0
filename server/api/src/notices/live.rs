//! Live connections, which notify a client when a watched namespace changes so that it can reload.
//!
//! Owns: recovering from a lost message within seconds, and never notifying a client that has lost access.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::response::Response;
use client::Namespace;
use env::time::{Instant, now, sleep_until, timeout};
use follow::Subscription;
use futures::future::{FutureExt, pending, select_all};
use net::Guest;
use serde::{Deserialize, Serialize};
use tokio::sync::OwnedSemaphorePermit;
use types::limits::LIVE_REPEAT_PERIOD;
use types::{ErrorKind, Seq};
use utoipa::ToSchema;

use crate::app::App;
use crate::limits::{LIVE_BUFFER_SIZE, LIVE_MESSAGE_SIZE_MAX, LIVE_SEND_TIMEOUT, LIVE_WATCH_COUNT_MAX};
use crate::problem::{Problem, Reason, Result};
use crate::request::input::JsonBody;
use crate::request::person::{Person, Space};
use crate::request::visitor::Visitor;

/// A client message: its complete set of watches.
#[derive(Deserialize, ToSchema)]
#[schema(as = Watches)]
pub struct ClientMessage {
    /// At most 32.
    watch: Vec<WatchRequest>,
}

/// A watched path.
#[derive(Clone, Deserialize, ToSchema)]
pub struct WatchRequest {
    /// Chosen by the client, and repeated in the answers.
    id: String,
    /// Namespace id. Defaults to `home`, the caller's own files.
    ns: Option<String>,
    /// Absolute path. Defaults to `/`.
    path: Option<String>,
}

/// A server message.
#[derive(Serialize)]
#[serde(untagged)]
enum ServerMessage<'a> {
    /// A watch's namespace is at this journal position.
    At {
        id: &'a str,
        seq: u64,
        #[serde(skip_serializing_if = "Option::is_none")]
        history: Option<String>,
    },
    /// The watched path is gone or no longer accessible.
    Gone { id: &'a str, code: Reason },
    /// The client has been signed out.
    SignedOut { signed_out: bool },
}

/// Streams change notifications over a WebSocket.
#[utoipa::path(
    get, path = "/live", tag = "live",
    responses((status = 101, description = "A stream of JSON messages: see the manual"), Problem)
)]
pub async fn connect(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    upgrade: Result<WebSocketUpgrade, axum::extract::ws::rejection::WebSocketUpgradeRejection>,
) -> Result<Response> {
    let upgrade = upgrade
        .map_err(|e| Problem::invalid(format!("this endpoint requires a WebSocket: {}", e.body_text())))?;
    let permit = app.live.clone().try_acquire_owned();
    let permit = permit.map_err(|_| Problem::new(Reason::Busy, "this node has too many live connections"))?;
    let person = visitor.person.clone();
    // The library's default buffer is four times the size of all other per-connection state.
    let upgrade = upgrade.max_message_size(LIVE_MESSAGE_SIZE_MAX).read_buffer_size(LIVE_BUFFER_SIZE);
    Ok(upgrade
        .on_upgrade(move |socket| Live { app, person, socket, watches: Vec::new(), _permit: permit }.run()))
}

/// The state of each watch, in request order.
#[derive(Serialize, ToSchema)]
pub struct Positions {
    positions: Vec<Position>,
}

/// The state of a watch.
#[derive(Serialize, ToSchema)]
pub struct Position {
    id: String,
    /// The journal position of its namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    seq: Option<u64>,
    /// Names the latest restore, if any. Positions can be compared only within one history.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    history: Option<String>,
    /// Why there is none: the path is gone or no longer accessible.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    code: Option<Reason>,
}

/// Returns the current journal positions, for clients that cannot open the WebSocket.
#[utoipa::path(
    post, path = "/live", tag = "live", request_body = ClientMessage,
    responses((status = 200, body = Positions), Problem)
)]
pub async fn poll(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    JsonBody(ClientMessage { watch }): JsonBody<ClientMessage>,
) -> Result<Json<Positions>> {
    if watch.len() > LIVE_WATCH_COUNT_MAX {
        return Err(Problem::invalid(format!("at most {LIVE_WATCH_COUNT_MAX} watches in one request")));
    }
    let mut positions = Vec::new();
    for wanted in watch {
        let (seq, code) = match fetch_position(&app, &visitor, &wanted).await {
            Ok(seq) => (Some(seq.0), None),
            Err(problem) if [Reason::Busy, Reason::Unavailable].contains(&problem.code()) => {
                return Err(problem);
            }
            Err(problem) => (None, Some(problem.code())),
        };
        positions.push(Position { id: wanted.id, seq, history: history(&app), code });
    }
    Ok(Json(Positions { positions }))
}

fn history(app: &App) -> Option<String> {
    let epoch = app.config.cluster.map().epoch;
    epoch.is_restored().then(|| epoch.history().to_string())
}

async fn fetch_position(app: &App, person: &Person, wanted: &WatchRequest) -> Result<Seq> {
    let space = resolve_watch(person, wanted).await?;
    let seq = Namespace::of(app.config.cluster.clone(), space.namespace.id()).fetch_namespace().await?.seq;
    // The client's next read must reflect this position.
    space.namespace.see(seq);
    Ok(seq)
}

struct Live {
    app: Arc<App>,
    person: Arc<Person>,
    socket: WebSocket,
    watches: Vec<Watch>,
    _permit: OwnedSemaphorePermit,
}

struct Watch {
    wanted: WatchRequest,
    space: Arc<Space>,
    subscription: Subscription,
    /// The last position that was sent.
    sent: Option<Seq>,
}

/// An event on a live connection.
enum Event {
    Received(Option<Message>),
    /// The watch at this index has changed.
    Changed(usize),
    Repeat,
    /// The user's permissions have changed.
    Revoked,
}

impl Live {
    async fn run(mut self) {
        let mut repeat = now() + LIVE_REPEAT_PERIOD;
        let Some(mut registration) = self.registration() else { return };
        loop {
            let should_close = match self.next(&registration, repeat).await {
                Event::Received(Some(Message::Text(text))) => self.on_message(&text).await.is_none(),
                Event::Received(Some(Message::Close(_)) | None) => true,
                Event::Received(Some(_)) => false,
                Event::Changed(index) => self.on_change(index).await.is_none(),
                Event::Repeat => {
                    repeat = now() + LIVE_REPEAT_PERIOD;
                    self.notify_all().await.is_none()
                }
                Event::Revoked => match self.renew_session().await {
                    Some(renewed) => {
                        registration = renewed;
                        self.reauthorize().await.is_none()
                    }
                    None => true,
                },
            };
            if should_close {
                return;
            }
        }
    }

    async fn next(&mut self, registration: &Guest, repeat: Instant) -> Event {
        let changes: Vec<_> =
            self.watches.iter_mut().map(|watch| watch.subscription.changed().boxed()).collect();
        let changed = match changes.is_empty() {
            true => pending().boxed(),
            false => select_all(changes).map(|(_, index, _)| index).boxed(),
        };
        tokio::select! {
            message = self.socket.recv() => Event::Received(message.and_then(std::result::Result::ok)),
            index = changed => Event::Changed(index),
            () = sleep_until(repeat) => Event::Repeat,
            () = registration.dismissed() => Event::Revoked,
        }
    }

    /// Registers the connection with the revocation cache.
    fn registration(&self) -> Option<Guest> {
        let claims = self.app.session_claims(&self.person)?;
        Some(self.app.config.revocation_cache.welcome(Arc::new(claims)))
    }

    /// Renews the session token, or tells the client that it is signed out.
    async fn renew_session(&mut self) -> Option<Guest> {
        let old = self.person.user_session.pass();
        match self.person.user_session.renew(&old).await {
            Ok(()) => self.registration(),
            Err(e) => {
                if e.kind() == ErrorKind::Denied {
                    self.send(&ServerMessage::SignedOut { signed_out: true }).await;
                }
                None
            }
        }
    }

    /// Replaces the set of watches. `None` ends the connection.
    async fn on_message(&mut self, text: &str) -> Option<()> {
        let ClientMessage { watch } = serde_json::from_str(text).ok()?;
        if watch.len() > LIVE_WATCH_COUNT_MAX {
            return None;
        }
        self.watches.clear();
        self.watch(watch).await
    }

    /// Reauthorizes all watches after a permission change.
    async fn reauthorize(&mut self) -> Option<()> {
        let watches = std::mem::take(&mut self.watches);
        self.watch(watches.into_iter().map(|watch| watch.wanted).collect()).await
    }

    async fn watch(&mut self, wanted: Vec<WatchRequest>) -> Option<()> {
        for wanted in wanted {
            match resolve_watch(&self.person, &wanted).await {
                Ok(space) => {
                    let subscription = self.app.config.follower.subscribe(space.namespace.id());
                    self.watches.push(Watch { wanted, space, subscription, sent: None });
                    self.notify(self.watches.len() - 1, true).await?;
                }
                Err(problem) => {
                    self.send(&ServerMessage::Gone { id: &wanted.id, code: problem.code() }).await?
                }
            }
        }
        Some(())
    }

    /// Ends a watch whose folder was deleted or whose grant has expired, which no revocation announces. True if it goes on.
    async fn check_access(&mut self, index: usize, reasons: &[Reason]) -> Option<bool> {
        let watch = &self.watches[index];
        let is_own = self.person.link_target.is_none() && watch.space.namespace.id() == self.person.home;
        let problem = if is_own { None } else { resolve_watch(&self.person, &watch.wanted).await.err() };
        let Some(code) = problem.map(|problem| problem.code()).filter(|code| reasons.contains(code)) else {
            return Some(true);
        };
        let ended = self.watches.remove(index);
        self.send(&ServerMessage::Gone { id: &ended.wanted.id, code }).await.map(|()| false)
    }

    /// A client whose path has gone hears of the change, and can follow a folder that was moved.
    async fn on_change(&mut self, index: usize) -> Option<()> {
        if self.check_access(index, &[Reason::Denied]).await? {
            self.notify(index, false).await
        } else {
            Some(())
        }
    }

    async fn notify_all(&mut self) -> Option<()> {
        for index in (0..self.watches.len()).rev() {
            self.check_access(index, &[Reason::Denied, Reason::NotFound]).await?;
        }
        // Only sending reveals a client that has vanished, and proxies close silent connections.
        if self.watches.is_empty() {
            return self.send_frame(Message::Ping(Default::default())).await;
        }
        for index in 0..self.watches.len() {
            self.notify(index, true).await?;
        }
        Some(())
    }

    async fn notify(&mut self, index: usize, may_repeat: bool) -> Option<()> {
        let watch = &mut self.watches[index];
        let Ok(seq) = watch.subscription.head().await else {
            return Some(()); // The position is sent once it is known.
        };
        if watch.sent.replace(seq) == Some(seq) && !may_repeat {
            return Some(());
        }
        // The client's next read must reflect this position.
        watch.space.namespace.see(seq);
        let id = watch.wanted.id.clone();
        let history = history(&self.app);
        self.send(&ServerMessage::At { id: &id, seq: seq.0, history }).await
    }

    async fn send(&mut self, message: &ServerMessage<'_>) -> Option<()> {
        self.send_frame(Message::text(serde_json::to_string(message).ok()?)).await
    }

    async fn send_frame(&mut self, message: Message) -> Option<()> {
        timeout(LIVE_SEND_TIMEOUT, self.socket.send(message)).await.ok()?.ok()
    }
}

/// Authorizes and resolves a watched path.
async fn resolve_watch(person: &Person, wanted: &WatchRequest) -> Result<Arc<Space>> {
    let (space, path) = person.find(wanted.ns.as_deref(), wanted.path.as_deref()).await?;
    let found = space.namespace.stat(&path).await?;
    let sent = wanted.path.as_deref().unwrap_or("/");
    found.ok_or_else(|| Problem::missing(&sent))?;
    Ok(space)
}
