//! Comments on files, in threads.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path as Address, State};
use http::StatusCode;
use proto::comments::{ChangeComment, Comment, CommentBody, CommentChange, CommentList, Mention, Passage};
use proto::files::{FileAccess, FindFile};
use serde::{Deserialize, Serialize};
use types::Login;
use types::limits::MENTION_COUNT_MAX;
use utoipa::ToSchema;

use crate::app::App;
use crate::identity::people::{Cards, NamedPerson};
use crate::problem::{Problem, Result};
use crate::recovery::history::login_of;
use crate::request::input::JsonBody;
use crate::request::visitor::Visitor;
use crate::together::mentions::{find_readers, notify};

/// The part of a text that a thread is about.
#[derive(Serialize, Deserialize, ToSchema)]
pub struct CommentPassage {
    /// Its words when the thread began.
    quote: String,
    /// Where it begins: a Yjs relative position in base64.
    start: String,
    /// Where it ends, in the same form.
    end: String,
}

/// One contribution to a thread, with what the caller may do to it.
#[derive(Serialize, ToSchema)]
pub struct FileComment {
    id: String,
    author: NamedPerson,
    text: String,
    mentions: Vec<NamedPerson>,
    /// Milliseconds since 1970.
    created: u64,
    #[schema(required = true)]
    edited: Option<u64>,
    can_change: bool,
    can_remove: bool,
}

/// Who resolved a thread, and when.
#[derive(Serialize, ToSchema)]
pub struct ThreadResolution {
    by: NamedPerson,
    time: u64,
}

/// A comment and its answers.
#[derive(Serialize, ToSchema)]
pub struct CommentThread {
    /// The id of its first comment.
    id: String,
    #[schema(required = true)]
    passage: Option<CommentPassage>,
    #[schema(required = true)]
    resolved: Option<ThreadResolution>,
    comments: Vec<FileComment>,
}

/// A file's threads, oldest first.
#[derive(Serialize, ToSchema)]
pub struct Discussion {
    can_comment: bool,
    threads: Vec<CommentThread>,
}

/// Lists a file's comments.
#[utoipa::path(
    get, path = "/comments/{id}", tag = "together", params(("id" = String, Path, description = "The file's id")),
    responses((status = 200, body = Discussion), Problem)
)]
pub async fn list(
    State(app): State<Arc<App>>,
    mut visitor: Visitor,
    Address(id): Address<String>,
) -> Result<Json<Discussion>> {
    let CommentList { access, comments, .. } = visitor.open_comments(visitor.file(&id)?).await?;
    let mut people = std::collections::BTreeSet::new();
    for (comment, _) in &comments {
        people
            .extend([&comment.author].into_iter().chain(comment.resolved.iter().map(|(by, _)| by)).cloned());
        people.extend(comment.body.mentions.iter().map(Login::to_string));
    }
    let (cards, mut threads) = (Cards::load(&app, people.into_iter().collect()).await?, Vec::new());
    let acting = visitor.acting();
    for (Comment { id, thread, author, created, edited, resolved, body, .. }, _) in comments {
        if id == thread {
            let passage =
                body.passage.map(|Passage { quote, start, end }| CommentPassage { quote, start, end });
            let resolved =
                resolved.map(|(by, time)| ThreadResolution { by: cards.person(&by), time: time.0 });
            threads.push((id, CommentThread { id: id.to_string(), passage, resolved, comments: Vec::new() }));
        }
        let is_own = login_of(&author) == acting.as_str();
        let comment = FileComment {
            id: id.to_string(),
            author: cards.person(&author),
            text: body.text,
            mentions: body.mentions.iter().map(|login| cards.person(login.as_str())).collect(),
            created: created.0,
            edited: edited.map(|time| time.0),
            can_change: access.can_comment && is_own,
            can_remove: access.can_comment && (is_own || access.can_manage),
        };
        if let Some((_, found)) = threads.iter_mut().rfind(|(id, _)| *id == thread) {
            found.comments.push(comment);
        }
    }
    let threads = threads.into_iter().map(|(_, thread)| thread).collect();
    Ok(Json(Discussion { can_comment: access.can_comment, threads }))
}

/// A new comment.
#[derive(Deserialize, ToSchema)]
pub struct NewComment {
    text: String,
    /// The thread that it answers in. Without one, it starts a thread.
    thread: Option<String>,
    passage: Option<CommentPassage>,
    /// The logins of the people to notify.
    #[serde(default)]
    mentions: Vec<String>,
}

/// A comment that was added.
#[derive(Serialize, ToSchema)]
pub struct CommentAdded {
    id: String,
    /// The mentioned logins that were not notified.
    without_access: Vec<String>,
}

/// Adds a comment, and notifies the mentioned people who have access to the file.
#[utoipa::path(
    post, path = "/comments/{id}", tag = "together", params(("id" = String, Path, description = "The file's id")),
    request_body = NewComment, responses((status = 200, body = CommentAdded), Problem)
)]
pub async fn add(
    State(app): State<Arc<App>>,
    mut visitor: Visitor,
    Address(id): Address<String>,
    JsonBody(NewComment { text, thread, passage, mentions }): JsonBody<NewComment>,
) -> Result<Json<CommentAdded>> {
    let access = visitor.open_file(visitor.file(&id)?).await?;
    let file = FindFile { inode: access.entry.inode, hint: access.namespace };
    let readers = find_mentioned(&app, &access, &mentions).await?;
    let id = app.config.env.random.u64();
    let thread = thread.map_or(Ok(id), |thread| read_id(&thread))?;
    let passage = passage.map(|CommentPassage { quote, start, end }| Passage { quote, start, end });
    let body = CommentBody { text, passage, mentions: readers.clone() };
    apply(&visitor, ChangeComment { file, id, change: CommentChange::Add(thread, body.clone()) }).await?;
    let mut earlier = Vec::new();
    if thread != id {
        let all = visitor.open_comments(file).await.map(|list| list.comments).unwrap_or_default();
        let authors = all
            .into_iter()
            .filter(|(comment, _)| comment.thread == thread)
            .map(|(comment, _)| login_of(&comment.author));
        let authors =
            authors.filter_map(|login| Login::parse(&login).ok()).filter(|login| !readers.contains(login));
        earlier =
            find_readers(&app, &access, Vec::from_iter(authors).into_iter(), false).await.unwrap_or_default();
    }
    let mention = Mention { file, thread, comment: id };
    notify(&app, &visitor.acting(), (&access.entry.name, mention), body, earlier).await;
    let is_reader = |login: &String| Login::parse(login).is_ok_and(|login| readers.contains(&login));
    let without_access = mentions.into_iter().filter(|login| !is_reader(login)).collect();
    Ok(Json(CommentAdded { id: id.to_string(), without_access }))
}

async fn find_mentioned(app: &App, access: &FileAccess, mentions: &[String]) -> Result<Vec<Login>> {
    if mentions.len() > MENTION_COUNT_MAX {
        return Err(Problem::invalid(format!("a comment can mention {MENTION_COUNT_MAX} people")));
    }
    find_readers(app, access, mentions.iter().filter_map(|login| Login::parse(login).ok()), false).await
}

/// A change to a comment.
#[derive(Deserialize, ToSchema)]
pub struct CommentEdit {
    /// The new text of your own comment.
    text: Option<String>,
    /// The logins that the new text mentions. Those who were not mentioned before are notified.
    mentions: Option<Vec<String>>,
    /// Resolves or reopens the thread that the comment starts.
    is_resolved: Option<bool>,
}

/// Changes your own comment, or resolves a thread.
#[utoipa::path(
    patch, path = "/comments/{id}/{comment}", tag = "together", request_body = CommentEdit,
    params(("id" = String, Path, description = "The file's id"), ("comment" = String, Path, description = "The comment's id")),
    responses((status = 204), Problem)
)]
pub async fn change(
    State(app): State<Arc<App>>,
    mut visitor: Visitor,
    Address((file, id)): Address<(String, String)>,
    JsonBody(CommentEdit { text, mentions, is_resolved }): JsonBody<CommentEdit>,
) -> Result<StatusCode> {
    let (file, id) = (visitor.file(&file)?, read_id(&id)?);
    let CommentList { access, comments, .. } = visitor.open_comments(file).await?;
    let text = match (text, is_resolved) {
        (Some(text), None) => text,
        (None, Some(is_resolved)) => {
            return apply(&visitor, ChangeComment { file, id, change: CommentChange::Resolve(is_resolved) })
                .await;
        }
        _ => return Err(Problem::invalid("send either `text` or `is_resolved`")),
    };
    let (old, _) = comments.into_iter().find(|(comment, _)| comment.id == id).ok_or_else(missing)?;
    let mentions = match mentions {
        Some(mentions) => find_mentioned(&app, &access, &mentions).await?,
        None => old.body.mentions.clone(),
    };
    let mut body = CommentBody { text, mentions, passage: old.body.passage };
    let status =
        apply(&visitor, ChangeComment { file, id, change: CommentChange::Edit(body.clone()) }).await?;
    body.mentions.retain(|login| !old.body.mentions.contains(login));
    let mention =
        Mention { file: FindFile { hint: access.namespace, ..file }, thread: old.thread, comment: id };
    notify(&app, &visitor.acting(), (&access.entry.name, mention), body, Vec::new()).await;
    Ok(status)
}

/// Removes your own comment, or as a manager anybody's. A thread goes with its first comment.
#[utoipa::path(
    delete, path = "/comments/{id}/{comment}", tag = "together",
    params(("id" = String, Path, description = "The file's id"), ("comment" = String, Path, description = "The comment's id")),
    responses((status = 204), Problem)
)]
pub async fn remove(
    mut visitor: Visitor,
    Address((file, id)): Address<(String, String)>,
) -> Result<StatusCode> {
    let change =
        ChangeComment { file: visitor.file(&file)?, id: read_id(&id)?, change: CommentChange::Remove };
    visitor.open_comments(change.file).await?;
    apply(&visitor, change).await
}

async fn apply(visitor: &Visitor, change: ChangeComment) -> Result<StatusCode> {
    visitor.cluster.ask(change.file.inode.slot(), &change).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn read_id(text: &str) -> Result<u64> {
    text.parse().map_err(|_| missing())
}

fn missing() -> Problem {
    Problem::not_found("this comment was removed")
}
