//! A person's inbox. It is read from the shares, comments, links and alarms themselves, so it shows only what they may still
//! see, and nothing is written for it when something happens (decision 0081).

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use futures::stream::{self, StreamExt, TryStreamExt};
use http::StatusCode;
use proto::inbox::{InboxChange, MailChoice};
use proto::links::{LinkKind, LinkScope};
use proto::marks::Arrival;
use proto::shares::AccessRole;
use serde::{Deserialize, Serialize};
use types::{DeviceId, Millis, Path, Principal};
use utoipa::ToSchema;

use crate::app::App;
use crate::identity::people::{Cards, NamedPerson};
use crate::limits::{INBOX_COUNT_MAX, WEB_LOOKUP_IN_FLIGHT_MAX};
use crate::problem::{Problem, Result};
use crate::request::input::JsonBody;
use crate::request::place::name_of;
use crate::request::visitor::Visitor;
use crate::together::mentions;

/// What has happened.
#[derive(Clone, Copy, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum InboxKind {
    /// A folder or a file was shared with you.
    Shared,
    /// A comment mentions you.
    Mentioned,
    /// Somebody has answered in a thread that you take part in.
    Answered,
    /// Files have arrived through a request of yours.
    Received,
    /// A device has destroyed many of your files.
    Alarm,
    /// An app waits for your leave to write into a shared folder.
    AppWaits,
    /// An app waits for your leave to send changes from before your access to a folder ended.
    AppOutdated,
}

/// One thing in an inbox.
#[derive(Serialize, ToSchema)]
pub struct InboxItem {
    kind: InboxKind,
    /// In milliseconds since 1970.
    time: u64,
    is_new: bool,
    /// `null` for a link's visitor and for an administrator without an account.
    #[schema(required = true)]
    by: Option<NamedPerson>,
    /// The name of the folder or file; for an alarm, of one of its files; for an app, the folder's path.
    name: String,
    /// A comment, the message with a shared file, the name of the last file that has arrived, or an app's name.
    text: String,
    /// The files that have arrived since you last looked, or that an alarm is about.
    count: u64,
    /// Its page, below the web app's address.
    path: String,
    /// The id of the app that waits.
    #[schema(required = true)]
    device: Option<String>,
}

/// How somebody is told by email.
#[derive(Clone, Copy, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum MailSetting {
    /// One email for each item.
    Each,
    /// One email a day at most, without what you have seen.
    Daily,
    /// None, except for alarms.
    Never,
}

/// Your inbox.
#[derive(Serialize, ToSchema)]
pub struct Inbox {
    /// The newest 100.
    items: Vec<InboxItem>,
    mail: MailSetting,
}

/// An item with the identity that has caused it.
type Found = (InboxItem, String);

fn item(kind: InboxKind, (time, by): (Millis, String), name: String, path: String) -> Found {
    let text = String::new();
    (InboxItem { kind, time: time.0, is_new: false, by: None, name, text, count: 0, path, device: None }, by)
}

/// Lists shares, mentions, answers, requested files, alarms and waiting apps.
#[utoipa::path(get, path = "/inbox", tag = "together", responses((status = 200, body = Inbox), Problem))]
pub async fn list(State(app): State<Arc<App>>, visitor: Visitor) -> Result<Json<Inbox>> {
    let state = visitor.cluster.fetch_inbox(&visitor.login).await?;
    let (folders, files, comments, arrivals) = futures::try_join!(
        shared_folders(&visitor),
        shared_files(&app, &visitor),
        mentions::noticed(&visitor),
        arrivals(&visitor, state.read)
    )?;
    let mut found = Vec::from_iter([folders, files, arrivals].into_iter().flatten());
    for (mention, comment, name) in comments {
        let kind = if comment.body.mentions.contains(&visitor.login) {
            InboxKind::Mentioned
        } else {
            InboxKind::Answered
        };
        let path = format!("/item/{}?comment={}", mention.file.inode, mention.thread);
        let (item, by) = item(kind, (comment.created, comment.author), name, path);
        found.push((InboxItem { text: comment.body.text, ..item }, by));
    }
    for waiting in visitor.cluster.list_waiting_apps(&visitor.login).await? {
        let kind = if waiting.has_lapsed { InboxKind::AppOutdated } else { InboxKind::AppWaits };
        let (item, by) =
            item(kind, (waiting.since, String::new()), waiting.path.to_string(), "/account".to_owned());
        found
            .push((InboxItem { text: waiting.name, device: Some(waiting.device.0.to_string()), ..item }, by));
    }
    found.sort_by_key(|(item, _)| std::cmp::Reverse(item.time));
    found.truncate(INBOX_COUNT_MAX);
    let cards = Cards::load(&app, found.iter().map(|(_, by)| by.clone()).collect()).await?;
    let complete = |(item, by): Found| InboxItem {
        is_new: item.time > state.read.0,
        by: cards.card(&by).map(|_| cards.person(&by)),
        ..item
    };
    let mail = match state.mail {
        MailChoice::Daily => MailSetting::Daily,
        MailChoice::Never => MailSetting::Never,
        _ => MailSetting::Each,
    };
    Ok(Json(Inbox { items: found.into_iter().map(complete).collect(), mail }))
}

/// The folders that others have shared, and the alarms about the caller's files and about the teams that they manage.
async fn shared_folders(visitor: &Visitor) -> Result<Vec<Found>> {
    let (cluster, own) = (&visitor.cluster, &Principal::User(visitor.login.clone()));
    let mut folders =
        Vec::from_iter(cluster.list_shared(visitor.home).await?.into_iter().map(|found| found.folder));
    folders.retain(|folder| folder.owner != own.to_string());
    let managed =
        folders.iter().filter(|folder| folder.roles.iter().any(|(_, role)| *role == AccessRole::Manager));
    let watched = Vec::from_iter(managed.map(|folder| folder.id).chain([visitor.home]));
    let one = |folder: proto::shares::SharedFolder| async move {
        let reasons = match cluster.explain_access(folder.id, own).await {
            Err(e) if e.is_transient() => return Err(e),
            reasons => reasons.unwrap_or_default(),
        };
        let first = reasons.into_iter().map(|reason| reason.grant).min_by_key(|grant| grant.since);
        let first = first.filter(|grant| grant.by != own.to_string());
        Ok(first.map(|grant| {
            item(InboxKind::Shared, (grant.since, grant.by), folder.name, format!("/shared/{}", folder.id))
        }))
    };
    let found: Vec<_> =
        stream::iter(folders).map(one).buffered(WEB_LOOKUP_IN_FLIGHT_MAX).try_collect().await?;
    let (mut found, mut seen) = (Vec::from_iter(found.into_iter().flatten()), BTreeSet::new());
    for id in watched.into_iter().filter(|_| !visitor.scope().is_guest) {
        let alarms = match cluster.list_alarms(id).await {
            Err(e) if e.is_transient() => return Err(e.into()),
            alarms => alarms.unwrap_or_default(),
        };
        for alarm in alarms
            .into_iter()
            .filter(|alarm| !alarm.is_dismissed && seen.insert((alarm.namespace, alarm.device)))
        {
            let path = if id == visitor.home { "/files".to_owned() } else { format!("/shared/{id}") };
            let (item, by) = item(InboxKind::Alarm, (alarm.raised, alarm.author), alarm.example, path);
            found.push((InboxItem { count: alarm.count, ..item }, by));
        }
    }
    Ok(found)
}

async fn shared_files(app: &App, visitor: &Visitor) -> Result<Vec<Found>> {
    let mut found = Vec::new();
    for link in visitor.shared_files().await?.into_iter().rev().take(INBOX_COUNT_MAX) {
        let Some(name) = name_of(app, link.info.namespace, link.info.inode).await else { continue };
        let (item, by) = item(
            InboxKind::Shared,
            (link.info.created, link.by.to_string()),
            name,
            format!("/item/{}", link.info.inode),
        );
        found.push((InboxItem { text: link.terms.message, ..item }, by));
    }
    Ok(found)
}

async fn arrivals(visitor: &Visitor, read: Millis) -> Result<Vec<Found>> {
    let (cluster, mut found) = (&visitor.cluster, Vec::new());
    let links = cluster.find_links(LinkScope::Creator(visitor.login.clone())).await?;
    let mut arrivals = cluster.fetch_marks(&visitor.login).await?.arrivals;
    let requests = links.into_iter().rev().filter(|link| link.kind() == LinkKind::FileRequest);
    for link in Vec::from_iter(requests.take(INBOX_COUNT_MAX)) {
        let uses = cluster.list_link_uses(&visitor.login, link.info.id).await?;
        arrivals.extend(Arrival::of(link.info.name, link.info.inode, uses));
    }
    for Arrival { name, folder, times, last } in arrivals {
        let count = times.iter().filter(|time| **time > read).count() as u64;
        let time = times.last().copied().unwrap_or_default();
        let (item, by) = item(InboxKind::Received, (time, String::new()), name, format!("/item/{folder}"));
        found.push((InboxItem { count, text: last.trim_start_matches('/').to_owned(), ..item }, by));
    }
    Ok(found)
}

/// A change to your inbox. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
pub struct InboxUpdate {
    /// Marks the items up to this time as seen.
    read: Option<u64>,
    mail: Option<MailSetting>,
}

/// Marks items as seen, or chooses how you are told by email.
#[utoipa::path(post, path = "/inbox", tag = "together", request_body = InboxUpdate, responses((status = 204, description = "Updated"), Problem))]
pub async fn change(
    visitor: Visitor,
    JsonBody(InboxUpdate { read, mail }): JsonBody<InboxUpdate>,
) -> Result<StatusCode> {
    let choice = mail.map(|mail| match mail {
        MailSetting::Each => MailChoice::Each,
        MailSetting::Daily => MailChoice::Daily,
        MailSetting::Never => MailChoice::Never,
    });
    for change in
        read.map(|time| InboxChange::Read(Millis(time))).into_iter().chain(choice.map(InboxChange::Choose))
    {
        visitor.cluster.change_inbox(&visitor.login, change).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// A folder for which an app waits, as its item names it.
#[derive(Deserialize, ToSchema)]
pub struct AppLeave {
    /// The item's `device`.
    device: String,
    /// The item's `name`.
    folder: String,
}

/// Lets an app that syncs by path send its changes to a folder.
#[utoipa::path(post, path = "/inbox/allow", tag = "together", request_body = AppLeave, responses((status = 204, description = "Allowed"), Problem))]
pub async fn allow(
    visitor: Visitor,
    JsonBody(AppLeave { device, folder }): JsonBody<AppLeave>,
) -> Result<StatusCode> {
    let device = device.parse().map_err(|_| Problem::invalid("a device's id is a number"))?;
    visitor.cluster.allow_app(&visitor.login, DeviceId(device), Path::parse(&folder)?).await?;
    Ok(StatusCode::NO_CONTENT)
}
