//! The WebSocket of a live document.
//!
//! Owns: keeping a client in its room only while it has the rights that it came with (I-ACL).

use std::sync::Arc;

use axum::Json;
use axum::extract::ws::rejection::WebSocketUpgradeRejection;
use axum::extract::ws::{CloseFrame, Message, WebSocket, WebSocketUpgrade};
use axum::extract::{Path as Address, State};
use axum::response::{IntoResponse, Response};
use client::Namespace;
use client::conflicts::conflicts_in;
use collab::{Closing, MESSAGE_SIZE_MAX, Rescued, RoomVisit, Seat};
use env::time::{sleep, timeout};
use net::Guest;
use proto::files::{FileAccess, FindFile};
use proto::locks::{FileLock, LockKind};
use proto::namespace::Entry;
use serde::{Deserialize, Serialize};
use types::NamespaceId;
use types::limits::LIVE_REPEAT_PERIOD;
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::files::locks::HeldLock;
use crate::identity::people::Cards;
use crate::limits::{LIVE_BUFFER_SIZE, LIVE_SEND_TIMEOUT, REAUTHORIZE_TIMEOUT};
use crate::problem::{Problem, Reason, Result};
use crate::request::anchor::locate;
use crate::request::input::{JsonBody, QueryParams};
use crate::request::person::Person;
use crate::request::visitor::Visitor;

/// What a client says of itself.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct DocumentParameters {
    /// Asks for status messages.
    #[serde(default)]
    status: bool,
    /// The generation of the document that the client holds.
    generation: Option<u64>,
}

/// What the caller may do with a file.
#[derive(Serialize, ToSchema)]
pub struct DocumentRights {
    can_edit: bool,
    can_comment: bool,
    /// Another version of the file waits in the conflict list. Always false for those who cannot resolve it.
    has_conflict: bool,
    /// For an editor who cannot resolve conflicts: the `version` of each that holds their own text, for `/content`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    own_conflicts: Option<Vec<u64>>,
    /// The lock that keeps you from editing. A public link's visitors are not told.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    lock: Option<HeldLock>,
}

/// Edits a text file with others, over a WebSocket that speaks y-protocols. Without an upgrade, returns your rights.
#[utoipa::path(
    get, path = "/collab/{id}", tag = "together",
    params(("id" = String, Path, description = "The file's id"), DocumentParameters),
    responses((status = 101, description = "See the manual"), (status = 200, body = DocumentRights), Problem)
)]
pub async fn connect(
    State(app): State<Arc<App>>,
    mut visitor: Visitor,
    Address(id): Address<String>,
    QueryParams(params): QueryParams<DocumentParameters>,
    upgrade: Result<WebSocketUpgrade, WebSocketUpgradeRejection>,
) -> Result<Response> {
    let file = visitor.file(&id)?;
    visitor.open_file(file).await?;
    let person = visitor.person.clone();
    // First, so that no revocation falls between the check and the registration.
    let registration = register(&app, &person).ok_or_else(Problem::sign_in)?;
    let FileAccess { namespace, entry, can_edit, can_comment, .. } = person.find_file(file).await?;
    let Ok(upgrade) = upgrade else {
        let mut found = match can_edit {
            true => conflicts_in(&visitor.space(namespace).namespace, Some(file.inode)).await?,
            false => Vec::new(),
        };
        found.sort_by_key(|conflict| conflict.mine.changed);
        let numbers = (!found.is_empty()).then(|| Vec::from_iter(found.iter().map(|one| one.mine.version.0)));
        let has_conflict = numbers.is_some() && person.link_target.is_none();
        let own_conflicts = numbers.filter(|_| !has_conflict);
        let lock = if can_edit { None } else { find_lock(&app, &person, namespace, &entry).await? };
        return Ok(
            Json(DocumentRights { can_edit, can_comment, has_conflict, own_conflicts, lock }).into_response()
        );
    };
    let permit = app.live.clone().try_acquire_owned();
    let permit = permit.map_err(|_| Problem::new(Reason::Busy, "this node has too many live connections"))?;
    visitor.begin_download(&format!("/{}", entry.name), entry.content_root, u64::MAX).await?;
    let author = author_of(&app, &person);
    let is_guest = author.starts_with("link/");
    let name = match is_guest {
        true => "Guest".to_owned(),
        false => Cards::load(&app, vec![author.clone()]).await?.person(&author).name,
    };
    let DocumentParameters { status: wants_status, generation } = params;
    let visit = RoomVisit {
        namespace,
        author,
        device: Some(person.device),
        name,
        is_guest,
        can_edit,
        wants_status,
        generation,
    };
    let upgrade = upgrade.max_message_size(MESSAGE_SIZE_MAX).read_buffer_size(LIVE_BUFFER_SIZE);
    Ok(upgrade.on_upgrade(move |mut socket| async move {
        let mut seat = app.rooms.enter(file.inode, visit.clone()).await;
        let traffic = relay(&mut socket, &mut seat);
        let closing = Box::pin(guard((&app, &person), registration, (file, &visit), traffic)).await;
        drop(seat);
        if let Some((code, reason)) = closing.map(Closing::frame) {
            let _ =
                timeout(LIVE_SEND_TIMEOUT, close(socket, CloseFrame { code, reason: reason.into() })).await;
        }
        drop(permit);
    }))
}

/// The node asks, since somebody who has only this file may not.
async fn find_lock(
    app: &App,
    person: &Person,
    namespace: NamespaceId,
    file: &Entry,
) -> Result<Option<HeldLock>> {
    let (node, author) = (&app.config.cluster, author_of(app, person));
    if author.starts_with("link/") {
        return Ok(None);
    }
    let (namespace, path) = locate(node, namespace, file.inode).await?;
    let locks = Namespace::of(node.clone(), namespace).list_locks(&path, false).await?.covering;
    let is_obstacle = |lock: &FileLock| lock.terms.kind == LockKind::Program || lock.holder != author;
    let Some(lock) = locks.into_iter().map(|(_, lock)| lock).find(is_obstacle) else { return Ok(None) };
    let cards = Cards::load(app, vec![lock.holder.clone()]).await?;
    Ok(Some(HeldLock::new(&cards, String::new(), lock)))
}

/// The identity that versions record. For a link, this is not its creator.
fn author_of(app: &App, person: &Person) -> String {
    match (app.session_claims(person).and_then(|claims| claims.recipient), person.link_target) {
        (Some(recipient), _) => format!("user/{recipient}"),
        (None, Some(_)) => format!("link/{}", person.device),
        (None, None) => format!("user/{}", person.login),
    }
}

fn register(app: &App, person: &Person) -> Option<Guest> {
    Some(app.config.revocation_cache.welcome(Arc::new(app.session_claims(person)?)))
}

/// Runs a client's traffic until its rights change. After a revocation it is paused until they are confirmed.
async fn guard(
    (app, person): (&App, &Person),
    mut registration: Guest,
    (file, visit): (FindFile, &RoomVisit),
    traffic: impl Future<Output = Option<Closing>>,
) -> Option<Closing> {
    let mut traffic = std::pin::pin!(traffic);
    let file = FindFile { hint: visit.namespace, ..file };
    let check = async || match person.find_file(file).await {
        Ok(access) if (access.namespace, access.can_edit) == (visit.namespace, visit.can_edit) => Ok(()),
        Ok(_) => Err(Closing::Again),
        Err(e) => Err(Closing::from(e)),
    };
    // Grants and links also expire, and folders move.
    let check_often = async || loop {
        sleep(LIVE_REPEAT_PERIOD).await;
        if let Err(closing) = check().await {
            return closing;
        }
    };
    loop {
        tokio::select! {
            biased;
            () = registration.dismissed() => {}
            closing = check_often() => return Some(closing),
            closing = &mut traffic => return closing,
        }
        let renew = async {
            person.user_session.renew(&person.user_session.pass()).await?;
            let renewed = register(app, person).ok_or(Closing::Again)?;
            check().await.map(|()| renewed)
        };
        match timeout(REAUTHORIZE_TIMEOUT, renew).await.unwrap_or(Err(Closing::Again)) {
            Ok(renewed) => registration = renewed,
            Err(closing) => return Some(closing),
        }
    }
}

/// Passes messages both ways. Returns `None` if the client has gone.
async fn relay(socket: &mut WebSocket, seat: &mut Seat) -> Option<Closing> {
    loop {
        tokio::select! {
            message = seat.receive() => match message {
                Ok(bytes) => timeout(LIVE_SEND_TIMEOUT, socket.send(Message::Binary(bytes))).await.ok()?.ok()?,
                Err(closing) => return Some(closing),
            },
            message = socket.recv() => match message? {
                Ok(Message::Binary(bytes)) => seat.send(bytes).await,
                Ok(Message::Text(_)) => return Some(Closing::Malformed),
                Ok(Message::Close(_)) => return None,
                Ok(_) => {}
                // If the connection still works, the message was over the limit.
                Err(_) => return Some(Closing::TooLarge),
            },
        }
    }
}

/// Reads on until the client answers, since closing with unread data would reset the connection and lose the reason.
async fn close(mut socket: WebSocket, frame: CloseFrame) {
    if socket.send(Message::Close(Some(frame))).await.is_ok() {
        while let Some(Ok(_)) = socket.recv().await {}
    }
}

/// Edits that could not be sent over the WebSocket.
#[derive(Deserialize, ToSchema)]
pub struct UnsentText {
    /// The last text that the client knew to be stored.
    base: String,
    /// The client's text.
    text: String,
}

/// What became of them.
#[derive(Serialize, ToSchema)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum MergeOutcome {
    /// The file has the changes.
    Merged,
    /// The text is in the conflict list.
    Conflict,
}

/// Merges the changes from `base` to `text` into a file, or else puts `text` in the conflict list.
#[utoipa::path(
    post, path = "/collab/{id}", tag = "together", params(("id" = String, Path, description = "The file's id")),
    request_body = UnsentText, responses((status = 200, body = MergeOutcome), Problem)
)]
pub async fn merge(
    State(app): State<Arc<App>>,
    mut visitor: Visitor,
    Address(id): Address<String>,
    JsonBody(UnsentText { base, text }): JsonBody<UnsentText>,
) -> Result<Json<MergeOutcome>> {
    let access = visitor.open_file(visitor.file(&id)?).await?;
    if !access.can_edit {
        return Err(Problem::new(
            Reason::Denied,
            "you may only read this file, or it is locked: ask its owner",
        ));
    }
    let (space, author) = (visitor.space(access.namespace), author_of(&app, &visitor));
    let rescue = collab::rescue(&app.rooms, (&space.namespace, &author), access.entry.inode, (&base, &text));
    Ok(Json(match Box::pin(rescue).await? {
        Rescued::Merged => MergeOutcome::Merged,
        Rescued::Conflict => MergeOutcome::Conflict,
    }))
}
