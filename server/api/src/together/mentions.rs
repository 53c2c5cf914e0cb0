//! Mentions in comments.
//!
//! Owns: telling nobody of a comment who may not read its file (I-ACL).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path as Address, State};
use http::StatusCode;
use proto::accounts::login_slot;
use proto::comments::{
    ChangeMentions, CommentBody, FindReaders, ListComments, ListMentions, Mention, MentionChange,
};
use proto::directory::{has_beginnings, words};
use proto::files::FileAccess;
use serde::{Deserialize, Serialize};
use tracing::warn;
use types::limits::{MENTION_COUNT_MAX, SUGGESTION_COUNT_MAX};
use types::{ErrorKind, Login};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::identity::people::{Cards, NamedPerson, People, can_browse, suggest};
use crate::problem::{Problem, Result};
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;

/// Those of some people who may read a file, and perhaps its other members. Only those who may comment on it are told.
pub async fn find_readers(
    app: &App,
    access: &FileAccess,
    logins: impl Iterator<Item = Login>,
    with_members: bool,
) -> Result<Vec<Login>> {
    let logins = Vec::from_iter(BTreeSet::from_iter(logins.take(MENTION_COUNT_MAX)));
    if (logins.is_empty() && !with_members) || !access.can_comment {
        return Ok(Vec::new());
    }
    let namespace = access.namespace;
    Ok(app.config.cluster.ask(namespace.slot(), &FindReaders { namespace, logins, with_members }).await?)
}

/// Leaves a notice for each mentioned person, and mails them in the background. The comment stands even if that fails.
pub async fn notify(app: &Arc<App>, by: &Login, (name, mention): (&str, Mention), body: CommentBody) {
    let mut addresses = Vec::new();
    for login in body.mentions.into_iter().filter(|login| login != by) {
        let change = ChangeMentions { login, change: MentionChange::Add(mention, by.clone()) };
        match app.config.cluster.ask(login_slot(&change.login), &change).await {
            Ok(address) => addresses.extend(address),
            Err(e) => warn!(login = %change.login, "a mention leaves no notice: {e}"),
        }
    }
    if addresses.is_empty() {
        return;
    }
    let (app, by, name) = (app.clone(), by.clone(), name.to_owned());
    env::task::spawn(async move {
        let Some((mailer, url)) = app.mail() else { return };
        let cards = Cards::load(&app, vec![by.to_string()]).await;
        let author = cards.map_or_else(|_| by.to_string(), |cards| cards.name(by.as_str()));
        let (subject, item, thread) =
            (format!("{author} mentioned you in {name}"), mention.file.inode, mention.thread);
        let text = format!(
            "{subject}:\n\n{}\n\nTo answer, open this link:\n\n  {url}/item/{item}?comment={thread}\n",
            body.text
        );
        for address in addresses.into_iter().filter(|_| app.mentions.admit(&by)) {
            if let Err(e) = mailer.send(&address, &subject, text.clone()).await {
                warn!("a mention was not mailed: {e}");
            }
        }
    });
}

/// Whom to look for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct MentionQuery {
    /// The beginnings of words of a name, a login, or a whole email address.
    #[serde(default)]
    q: String,
}

/// Finds people who have access to a file, and so can be mentioned.
#[utoipa::path(
    get, path = "/comments/{id}/people", tag = "together",
    params(("id" = String, Path, description = "The file's id"), MentionQuery),
    responses((status = 200, body = People), Problem)
)]
pub async fn people(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Address(id): Address<String>,
    QueryParams(MentionQuery { q }): QueryParams<MentionQuery>,
) -> Result<Json<People>> {
    let access = visitor.find_file(visitor.file(&id)?).await?;
    let found = suggest(&app, &visitor, visitor.tenant(), q.trim()).await?;
    let found = Vec::from_iter(found.into_iter().map(|card| card.login));
    // The directory's first suggestions may all be namesakes without access.
    let with_members = access.can_manage || can_browse(&app, &visitor).await?;
    let readers = find_readers(&app, &access, found.iter().cloned(), with_members).await?;
    let (cards, wanted) =
        (Cards::load(&app, readers.iter().map(Login::to_string).collect()).await?, words(&q));
    let is_meant = |login: &&Login| {
        found.contains(login)
            || has_beginnings(&words(&format!("{} {login}", cards.name(login.as_str()))), &wanted)
    };
    let people = readers.iter().filter(is_meant).take(SUGGESTION_COUNT_MAX);
    Ok(Json(People { people: people.map(|login| cards.person(login.as_str())).collect() }))
}

/// A comment that mentions you.
#[derive(Serialize, ToSchema)]
pub struct MentionNotice {
    /// The file's id.
    item: String,
    thread: String,
    comment: String,
    author: NamedPerson,
    text: String,
    /// Milliseconds since 1970.
    created: u64,
}

/// Your notices, newest first.
#[derive(Serialize, ToSchema)]
pub struct MentionNotices {
    mentions: Vec<MentionNotice>,
}

/// Lists the comments that mention you, as far as you can still read them.
#[utoipa::path(get, path = "/mentions", tag = "together", responses((status = 200, body = MentionNotices), Problem))]
pub async fn list(State(app): State<Arc<App>>, visitor: Visitor) -> Result<Json<MentionNotices>> {
    let login = visitor.login.clone();
    let notices = match visitor.cluster.ask(login_slot(&login), &ListMentions { login }).await {
        Err(e) if e.is_unknown_method() => Vec::new(),
        notices => notices?,
    };
    let mut comments = BTreeMap::new();
    for file in
        BTreeMap::from_iter(notices.iter().map(|notice| (notice.file.inode, notice.file))).into_values()
    {
        match visitor.cluster.ask(file.inode.slot(), &ListComments(file)).await {
            Ok(list) => {
                let is_wanted = |id| notices.iter().any(|notice| notice.comment == id);
                let wanted = list
                    .comments
                    .into_iter()
                    .map(|(comment, _)| comment)
                    .filter(|comment| is_wanted(comment.id));
                comments.extend(wanted.map(|comment| ((file.inode, comment.id), comment)));
            }
            Err(e) if [ErrorKind::Denied, ErrorKind::NotFound].contains(&e.kind()) => {}
            Err(e) => return Err(e.into()),
        }
    }
    let cards = Cards::load(&app, comments.values().map(|comment| comment.author.clone()).collect()).await?;
    let describe = |Mention { file, thread, comment }| {
        let found = comments.remove(&(file.inode, comment))?;
        let (item, thread, comment) = (file.inode.to_string(), thread.to_string(), comment.to_string());
        let (author, text, created) = (cards.person(&found.author), found.body.text, found.created.0);
        Some(MentionNotice { item, thread, comment, author, text, created })
    };
    Ok(Json(MentionNotices { mentions: notices.into_iter().filter_map(describe).collect() }))
}

/// Which notices to clear.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct NoticeScope {
    /// A file's id. Defaults to all files.
    file: Option<String>,
}

/// Clears your notices of mentions.
#[utoipa::path(delete, path = "/mentions", tag = "together", params(NoticeScope), responses((status = 204), Problem))]
pub async fn clear(visitor: Visitor, QueryParams(scope): QueryParams<NoticeScope>) -> Result<StatusCode> {
    let file = scope.file.map(|id| visitor.file(&id)).transpose()?;
    let change = MentionChange::Clear(file.map(|file| file.inode));
    visitor
        .cluster
        .ask(login_slot(&visitor.login), &ChangeMentions { login: visitor.login.clone(), change })
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
