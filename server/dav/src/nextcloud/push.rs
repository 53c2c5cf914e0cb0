//! `notify_push`: a WebSocket that tells an app when anything in its drive has changed.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use api::extension::{App, LIVE_BUFFER_SIZE, LIVE_RETRY_PAUSE, LIVE_SEND_TIMEOUT, Person};
use axum::Extension;
use axum::extract::State;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::response::Response;
use client::drive::{DriveStamp, Stamper};
use client::{Drive, Namespace, line};
use env::time::{sleep, timeout};
use futures::future::{FutureExt, select_all};
use net::HttpPeer;
use proto::accounts::Proof;
use types::Path;

use crate::limits::APP_PUSH_CHECK_PERIOD;

pub const SOCKET: &str = "/index.php/apps/notify_push/ws";

pub async fn connect(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<HttpPeer>,
    upgrade: WebSocketUpgrade,
) -> Response {
    let upgrade = upgrade.max_message_size(LIVE_BUFFER_SIZE).read_buffer_size(LIVE_BUFFER_SIZE);
    upgrade.on_upgrade(move |socket| run(app, peer.address.ip(), socket).map(drop))
}

/// Returns when the connection is to end. The app then polls, and reconnects.
async fn run(app: Arc<App>, from: IpAddr, mut socket: WebSocket) -> Option<()> {
    let password = timeout(LIVE_SEND_TIMEOUT, read_password(&mut socket)).await.ok()??;
    let found = async { app.sessions.find(Proof::Token(line::token_of(&password)?), from).await };
    let person = match found.await {
        Ok(person) => person,
        Err(e) if e.is_transient() => return None,
        Err(_) => return send(&mut socket, Message::text("err: Invalid credentials")).await,
    };
    let _permit = app.live.clone().try_acquire_owned().ok()?;
    let (mut known, mut heads) = (stamp(&person).await.ok()?, BTreeMap::new());
    send(&mut socket, Message::text("authenticated")).await?;
    loop {
        let (volumes, count) =
            (Vec::from_iter(known.volumes.iter().copied().chain([person.home])), heads.len());
        heads.extend(Vec::from_iter(
            volumes
                .iter()
                .filter(|id| !heads.contains_key(*id))
                .map(|id| (*id, app.config.follower.subscribe(*id))),
        ));
        // A change may have come before a new volume was followed.
        let is_following_all = heads.len() == count;
        heads.retain(|id, _| volumes.contains(id));
        if is_following_all {
            tokio::select! {
                _ = select_all(heads.values_mut().map(|head| head.changed().boxed())) => {}
                // No journal records a change of rights, and proxies close silent connections.
                () = sleep(APP_PUSH_CHECK_PERIOD) => send(&mut socket, Message::Ping(Default::default())).await?,
                () = closed(&mut socket) => return None,
            }
        }
        heads.values_mut().for_each(|head| head.mark_unchanged());
        let current = match stamp(&person).await {
            Err(e) if e.is_transient() => {
                heads.clear();
                sleep(LIVE_RETRY_PAUSE).await;
                send(&mut socket, Message::Ping(Default::default())).await?;
                continue;
            }
            current => current.ok()?,
        };
        if std::mem::replace(&mut known, current).etag != known.etag {
            send(&mut socket, Message::text("notify_file")).await?;
        }
    }
}

/// The login comes first, and then the password.
async fn read_password(socket: &mut WebSocket) -> Option<String> {
    let mut texts = Vec::new();
    while texts.len() < 2 {
        if let Message::Text(text) = socket.recv().await?.ok()? {
            texts.push(text.to_string());
        }
    }
    texts.pop()
}

async fn closed(socket: &mut WebSocket) {
    while let Some(Ok(_)) = socket.recv().await {}
}

async fn stamp(person: &Person) -> types::Result<DriveStamp> {
    let home = Arc::new(Namespace::of(person.cluster.clone(), person.home));
    Stamper::new(Drive::new(home.clone(), person.blocks().clone())).folder(&home, &Path::root()).await
}

async fn send(socket: &mut WebSocket, message: Message) -> Option<()> {
    timeout(LIVE_SEND_TIMEOUT, socket.send(message)).await.ok()?.ok()
}
