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
    ChangeMentions, Comment, CommentBody, CommentList, FindReaders, ListMentions, Mention, MentionChange,
};
use proto::directory::{PeopleQuery, has_beginnings, words};
use proto::files::FileAccess;
use proto::inbox::{InboxChange, MailNotice, OutgoingMail};
use proto::links::LinkScope;
use serde::{Deserialize, Serialize};
use tracing::warn;
use types::Login;
use types::limits::{MENTION_COUNT_MAX, SUGGESTION_COUNT_MAX};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::identity::people::{Cards, NamedPerson, People, can_browse, suggest};
use crate::problem::{Problem, Reason, Result};
use crate::recovery::history::login_of;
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
    let (cluster, now) = (&app.config.cluster, app.config.env.clock.wall());
    let mut readers = cluster
        .ask(namespace.slot(), &FindReaders { namespace, logins: logins.clone(), with_members })
        .await?;
    if with_members || readers.len() < logins.len() {
        let mut links = cluster.find_links(LinkScope::Item(namespace, access.entry.inode)).await?;
        links.retain(|link| {
            !link.is_lapsed && !link.is_paused && link.info.expires.is_none_or(|end| now <= end)
        });
        let recipients = links.into_iter().filter_map(|link| link.terms.recipient);
        readers.extend(recipients.filter(|login| with_members || logins.contains(login)));
    }
    Ok(Vec::from_iter(BTreeSet::from_iter(readers)))
}

/// Leaves a notice for each mentioned person and for those who have written in the thread before, and mails them in the
/// background. The comment stands even if that fails.
pub async fn notify(
    app: &Arc<App>,
    by: &Login,
    (name, mention): (&str, Mention),
    body: CommentBody,
    earlier: Vec<Login>,
) {
    let mentioned = body.mentions.into_iter().map(|login| (login, MentionChange::Add(mention, by.clone())));
    let all = mentioned.chain(earlier.into_iter().map(|login| (login, MentionChange::Answer(mention))));
    let mut told = Vec::new();
    for (login, change) in all.filter(|(login, _)| login != by) {
        let verb = if matches!(change, MentionChange::Add(..)) { "mentioned" } else { "answered" };
        let change = ChangeMentions { login, change };
        match app.config.cluster.ask(login_slot(&change.login), &change).await {
            Ok(address) => told.push((change.login, address, verb)),
            Err(e) => warn!(login = %change.login, "a comment leaves no notice: {e}"),
        }
    }
    if told.is_empty() || app.mail().is_none() {
        return;
    }
    let (app, by, name) = (app.clone(), by.clone(), name.to_owned());
    env::task::spawn(async move {
        let Some((mailer, url)) = app.mail() else { return };
        let cards = Cards::load(&app, vec![by.to_string()]).await;
        let author = cards.map_or_else(|_| by.to_string(), |cards| cards.name(by.as_str()));
        let path = format!("/item/{}?comment={}", mention.file.inode, mention.thread);
        for (login, address, verb) in told.into_iter().filter(|_| app.mentions.admit(&by)) {
            let subject = format!("{author} {verb} you in {name}");
            let text =
                format!("{subject}:\n\n{}\n\nTo answer, open this link:\n\n  {url}{path}\n", body.text);
            let notice = MailNotice::new(app.config.env.clock.wall(), subject.clone(), path.clone());
            let done = match address {
                Some(address) => {
                    let mail =
                        OutgoingMail { to: Some(address), subject, text, expires: None, is_urgent: false };
                    mailer.send_or_queue(&app.config.cluster, &login, mail).await
                }
                None => app.config.cluster.change_inbox(&login, InboxChange::Keep(notice)).await,
            };
            if let Err(e) = done {
                warn!("a comment was not mailed: {e}");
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
    mut visitor: Visitor,
    Address(id): Address<String>,
    QueryParams(MentionQuery { q }): QueryParams<MentionQuery>,
) -> Result<Json<People>> {
    // Through a link the caller finds only its creator, and whole logins.
    let (is_own, mut found, mut may_browse) = (visitor.link_target.is_none(), Vec::new(), false);
    if is_own {
        (found, may_browse) =
            (suggest(&app, &visitor, visitor.tenant(), q.trim()).await?, can_browse(&app, &visitor).await?);
    } else {
        let logins = Login::parse(q.trim()).into_iter().chain([visitor.login.clone()]).collect();
        found.extend(
            app.config.cluster.find_people(Some(visitor.tenant()), PeopleQuery::Logins(logins)).await?,
        );
    }
    let CommentList { access, comments, .. } = visitor.open_comments(visitor.file(&id)?).await?;
    let found = Vec::from_iter(found.into_iter().map(|card| card.login));
    // The directory's first suggestions may all be namesakes without access.
    let with_members = access.can_manage || may_browse;
    let mut candidates = found.clone();
    if !with_members {
        // Those whom the caller sees on the file anyway.
        let owner = app.config.cluster.list_access(access.namespace).await?.owner;
        let authors = comments.into_iter().map(|(comment, _)| comment.author);
        let visible = BTreeSet::from_iter(authors.chain([owner]));
        candidates.extend(visible.iter().filter_map(|who| Login::parse(&login_of(who)).ok()));
    }
    let readers = find_readers(&app, &access, candidates.into_iter(), with_members).await?;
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
    let mut found = noticed(&visitor).await?;
    found.retain(|(_, comment, _)| comment.body.mentions.contains(&visitor.login));
    let cards =
        Cards::load(&app, found.iter().map(|(_, comment, _)| comment.author.clone()).collect()).await?;
    let describe = |(Mention { file, thread, comment }, found, _): Noticed| {
        let (item, thread, comment) = (file.inode.to_string(), thread.to_string(), comment.to_string());
        let (author, text, created) = (cards.person(&found.author), found.body.text, found.created.0);
        MentionNotice { item, thread, comment, author, text, created }
    };
    Ok(Json(MentionNotices { mentions: found.into_iter().map(describe).collect() }))
}

/// A notice, with its comment and the name of its file.
pub type Noticed = (Mention, Comment<CommentBody>, String);

/// The mentions and answers that the caller can still read, newest first.
pub async fn noticed(visitor: &Visitor) -> Result<Vec<Noticed>> {
    let login = visitor.login.clone();
    let notices = visitor.cluster.ask(login_slot(&login), &ListMentions { login }).await?;
    let mut comments = BTreeMap::new();
    for file in
        BTreeMap::from_iter(notices.iter().map(|notice| (notice.file.inode, notice.file))).into_values()
    {
        let list = match visitor.read_comments(file).await {
            Err(e) if [Reason::Denied, Reason::NotFound].contains(&e.code()) => continue,
            read => read?.1,
        };
        let wanted =
            list.comments.into_iter().filter(|(it, _)| notices.iter().any(|notice| notice.comment == it.id));
        comments.extend(
            wanted.map(|(comment, _)| ((file.inode, comment.id), (comment, list.access.entry.name.clone()))),
        );
    }
    let join = |notice: Mention| {
        comments.remove(&(notice.file.inode, notice.comment)).map(|(comment, name)| (notice, comment, name))
    };
    Ok(notices.into_iter().filter_map(join).collect())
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
