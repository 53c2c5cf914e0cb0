//! One person's page: what they have, and what an administrator does for them or about them.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use futures::stream::{self, StreamExt};
use proto::accounts::{AccountChange, AccountState};
use proto::audit::BreakGlass;
use proto::groups::{FindMemberships, group_slot};
use proto::holds::Destruction;
use proto::links::LinkScope;
use proto::rewind::{PreviewRewind, RewindRequest, StartRewind, Undoing};
use proto::roster::PersonRecord;
use proto::shares::ReachedNamespace;
use serde::{Deserialize, Serialize};
use types::{DeviceId, Login, Millis, Principal, RequestId, reason};
use utoipa::ToSchema;

use crate::admin::links::{self, LinkLine};
use crate::admin::people::PersonLine;
use crate::app::App;
use crate::files::entries::Role;
use crate::identity::devices::{self, Device};
use crate::limits::{EXPORT_OPEN_TIME, WEB_LOOKUP_IN_FLIGHT_MAX};
use crate::problem::{Problem, Reason, Result};
use crate::recovery::history::login_of;
use crate::request::input::JsonBody;
use crate::request::place::folder_name;
use crate::request::visitor::Visitor;

/// A shared folder or a bucket.
#[derive(Serialize, ToSchema)]
pub struct Belonging {
    /// Id of its namespace.
    ns: String,
    name: String,
    is_bucket: bool,
    owner: String,
    /// The person's highest role there.
    role: Role,
}

/// A legal hold on a person.
#[derive(Serialize, ToSchema)]
pub struct PersonHold {
    name: String,
    reason: String,
    /// In milliseconds since 1970.
    since: u64,
}

/// All about one account.
#[derive(Serialize, ToSchema)]
pub struct PersonDetails {
    person: PersonLine,
    devices: Vec<Device>,
    /// The names of its direct and indirect groups.
    groups: Vec<String>,
    /// Besides its home.
    owned: Vec<Belonging>,
    reached: Vec<Belonging>,
    /// The files that others have shared with it one by one.
    shared_files: Vec<LinkLine>,
    /// They stop working when it is disabled.
    links: Vec<LinkLine>,
    holds: Vec<PersonHold>,
}

async fn describe(app: &App, found: Vec<ReachedNamespace>) -> Vec<Belonging> {
    let one = |found: ReachedNamespace| async move {
        let bucket = types::NamespaceName::parse(&found.name).ok();
        let is_bucket = match bucket {
            Some(name) => app.config.cluster.fetch_bucket(&name).await.is_ok(),
            None => false,
        };
        let name = if found.name.is_empty() { folder_name(app, found.id).await? } else { found.name };
        let role = found.roles.iter().map(|(_, role)| *role).max()?.into();
        Some(Belonging { ns: found.id.to_string(), name, is_bucket, owner: login_of(&found.owner), role })
    };
    let all: Vec<_> = stream::iter(found).map(one).buffered(WEB_LOOKUP_IN_FLIGHT_MAX).collect().await;
    all.into_iter().flatten().collect()
}

/// Shows an account's devices, groups, folders, links and holds. Administrators only.
#[utoipa::path(
    get, path = "/organisation/people/{login}", tag = "administration",
    params(("login" = String, Path, description = "Login name of the account")),
    responses((status = 200, body = PersonDetails), Problem)
)]
pub async fn show(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Path(login): Path<String>,
) -> Result<Json<PersonDetails>> {
    visitor.require_administrator().await?;
    let (cluster, login) = (&visitor.cluster, Login::parse(&login)?);
    let (record, belongings) = (cluster.fetch_person(&login).await?, cluster.list_belongings(&login).await?);
    let (tenant, who) = (record.info.tenant, Principal::User(login.clone()));
    let groups =
        app.config.cluster.ask(group_slot(tenant), &FindMemberships { tenant, who }).await?.memberships;
    let holds = cluster.list_holds().await?.into_iter().filter(|hold| hold.held.id == record.info.home);
    let hold = |hold: proto::holds::NamedHold| PersonHold {
        name: hold.name,
        reason: hold.held.hold.reason,
        since: hold.held.hold.since.0,
    };
    Ok(Json(PersonDetails {
        devices: devices::of(&visitor, &login).await?,
        groups: groups.into_iter().map(|found| found.group.to_string()).collect(),
        owned: describe(&app, belongings.owned).await,
        reached: describe(&app, belongings.reached).await,
        shared_files: links::describe(&app, cluster.find_links(LinkScope::Recipient(login.clone())).await?)
            .await?,
        links: links::describe(&app, cluster.find_links(LinkScope::Creator(login)).await?).await?,
        holds: holds.map(hold).collect(),
        person: PersonLine::of(&app, record).await,
    }))
}

/// Something that an administrator does for a person, or about them.
#[derive(Deserialize, ToSchema)]
#[serde(tag = "action", rename_all = "snake_case")]
pub enum PersonAction {
    /// Disables the account, and gives all that it owns to a successor. It can be repeated.
    HandOver {
        /// The successor's login.
        to: String,
    },
    /// Sets the name to sign in with.
    Rename {
        /// Any text.
        user_name: String,
    },
    /// Signs one device out, ends the credentials that it has made, and pauses its links.
    SignOut {
        /// The `id` of one of the person's `devices`.
        device: String,
        /// Also ends its links for good, and the shares that it has made.
        #[serde(default)]
        with_made: bool,
        /// Keeps its credentials and links working, unless `with_made` is set.
        #[serde(default)]
        keep_made: bool,
    },
    /// Mails a link for choosing a password.
    Welcome,
    /// Places a legal hold on all that they own.
    Hold {
        /// It also names the hold.
        reason: String,
    },
    /// Lifts a hold.
    LiftHold {
        /// The hold's name.
        name: String,
    },
    /// Undoes everybody's changes to their files since a time.
    Rewind {
        /// In milliseconds since 1970.
        time: u64,
        /// Without this, the changes are only counted.
        #[serde(default)]
        apply: bool,
    },
    /// Lets you read their files for an hour, as for `GET /export?user=`. It is audited.
    OpenFiles {
        /// Recorded in the audit log.
        reason: String,
    },
    /// Erases the account and all that it owns, beyond any restore.
    Erase {
        /// Without this, it is only counted.
        #[serde(default)]
        apply: bool,
    },
}

/// What an action has done, or would do.
#[derive(Default, Serialize, ToSchema)]
pub struct ActionDone {
    /// The folders that were handed over, the changes of a rewind, or the namespaces of an erasure.
    count: u64,
    /// What stays although it was meant to go, each in a sentence.
    remaining: Vec<String>,
}

/// Acts on an account. Administrators only.
#[utoipa::path(
    post, path = "/organisation/people/{login}", tag = "administration", request_body = PersonAction,
    params(("login" = String, Path, description = "Login name of the account")),
    responses((status = 200, body = ActionDone), Problem)
)]
pub async fn act(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    Path(login): Path<String>,
    JsonBody(action): JsonBody<PersonAction>,
) -> Result<Json<ActionDone>> {
    visitor.require_administrator().await?;
    let (cluster, login, mut done) = (&visitor.cluster, Login::parse(&login)?, ActionDone::default());
    let record = cluster.fetch_person(&login).await?;
    let (home, top) = (record.info.home, record.profile.folder.unwrap_or(record.info.home));
    match action {
        PersonAction::HandOver { to } => {
            done.count = hand_over(&visitor, &record, &Login::parse(&to)?).await?
        }
        PersonAction::Rename { user_name } => cluster.rename_person(&login, &user_name).await?,
        PersonAction::SignOut { device, with_made, keep_made } => {
            let id = DeviceId(
                device.parse().map_err(|_| Problem::not_found(format!("there is no device {device:?}")))?,
            );
            match with_made {
                true => {
                    let ended = cluster.remove_with_made(&login, id, Some(visitor.device)).await?;
                    done.remaining = ended.remaining.iter().map(|noted| noted.name()).collect();
                }
                false if keep_made => drop(cluster.sign_out_device(&login, Some(id)).await?),
                false => drop(cluster.remove_device(&login, Some(id)).await?),
            }
        }
        PersonAction::Welcome => cluster.welcome(&login).await?,
        PersonAction::Hold { reason } => cluster.place_hold(home, None, &reason).await?,
        PersonAction::LiftHold { name } => drop(cluster.lift_hold(home, Some(&name)).await?),
        PersonAction::Rewind { time, apply } => {
            let (path, time, undoing) = (types::Path::root(), Millis(time), Undoing::Everyone);
            let request = RewindRequest { namespace: top, path, time, undoing };
            let partition = cluster.map().namespace_partition(top);
            done.count =
                cluster.ask_slowly(partition, &PreviewRewind(request.clone())).await?.tally.change_count();
            if apply {
                cluster
                    .ask_slowly(partition, &StartRewind(request, RequestId(app.config.env.random.bytes())))
                    .await?;
            }
        }
        PersonAction::OpenFiles { reason } => {
            let owned = cluster.list_belongings(&login).await?.owned.into_iter().map(|found| found.id);
            for namespace in owned.chain([home]) {
                let (reason, valid_ms) = (reason.clone(), EXPORT_OPEN_TIME.as_millis() as u64);
                cluster.break_glass(BreakGlass { namespace, reason, valid_ms }).await?;
            }
        }
        PersonAction::Erase { apply } => done = erase(&visitor, &record, apply).await?,
    }
    Ok(Json(done))
}

/// Checks what it can before the first change. An error after that says that there was one.
async fn hand_over(visitor: &Visitor, record: &PersonRecord, heir: &Login) -> Result<u64> {
    let (cluster, login) = (&visitor.cluster, &record.info.login);
    let heir = cluster.check_successor(login, heir).await?;
    require_other(visitor, login)?;
    if record.info.state == AccountState::Active {
        cluster.change_account(login, AccountChange::Disable).await?;
    }
    let count = cluster.hand_over(login, &heir).await.map_err(|e| {
        let unfinished = reason::hand_over_unfinished(login, &e.message());
        e.context(format!("{login} is disabled, and the hand-over must be repeated")).because(unfinished)
    })?;
    Ok(count as u64)
}

fn require_other(visitor: &Visitor, login: &Login) -> Result<()> {
    let text = "you would be signed out before the end: ask another administrator";
    match *login == visitor.login {
        true => Err(Problem::invalid(text).because(reason::own_account())),
        false => Ok(()),
    }
}

async fn erase(visitor: &Visitor, record: &PersonRecord, apply: bool) -> Result<ActionDone> {
    let (cluster, login) = (&visitor.cluster, &record.info.login);
    require_other(visitor, login)?;
    let found = cluster.erase_person(login, record.info.tenant, !apply).await?;
    if !found.held.is_empty() {
        let why = cluster.find_obstacles(&Destruction::Person(login.clone())).await?.join("; ");
        return Err(Problem::new(
            Reason::Conflict,
            format!("{login} cannot be erased while data is held: {why}"),
        )
        .because(reason::account_held()));
    }
    Ok(ActionDone {
        count: found.namespaces,
        remaining: cluster.find_obstacles(&Destruction::Comments(login.clone())).await?,
    })
}
