//! Imports an account list, and welcomes its people by email.

use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::State;
use client::roster::{RosterChange, RosterScope, RosterValues, from_csv};
use http::{HeaderMap, header};
use serde::{Deserialize, Serialize};
use types::{Login, decode_text_file, reason};
use utoipa::{IntoParams, ToSchema};

use crate::app::App;
use crate::limits::{WEB_IMPORT_COUNT_MAX, WEB_JSON_SIZE_MAX};
use crate::problem::{Problem, Reason, Result};
use crate::request::input::{QueryParams, read_body};
use crate::request::visitor::Visitor;

/// What to do with a list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ImportParameters {
    /// Without this, nothing is changed.
    #[serde(default)]
    apply: bool,
    /// The list is complete: whoever came from an earlier list and is missing is disabled.
    #[serde(default)]
    complete: bool,
    /// Mails each new person a link for choosing a password.
    #[serde(default)]
    welcome: bool,
}

/// A person who is new.
#[derive(Serialize, ToSchema)]
pub struct ImportedPerson {
    login: String,
    /// The first password, to be handed on; `null` in a preview, and if a welcome was mailed. Returned only once.
    #[schema(required = true)]
    password: Option<String>,
}

/// What a list can set in an account.
#[derive(Serialize, ToSchema)]
pub struct ListedValues {
    name: String,
    email: String,
    /// In bytes.
    #[schema(required = true)]
    quota: Option<u64>,
    is_active: bool,
}

/// An account before and after its line is applied.
#[derive(Serialize, ToSchema)]
pub struct ListedChange {
    login: String,
    /// Absent for a new account.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    old: Option<ListedValues>,
    new: ListedValues,
}

impl From<RosterChange> for ListedChange {
    fn from(RosterChange { login, old, new }: RosterChange) -> Self {
        let listed =
            |RosterValues { name, email, quota, is_active }| ListedValues { name, email, quota, is_active };
        Self { login: login.to_string(), old: old.map(listed), new: listed(new) }
    }
}

/// What an import has done, or would do.
#[derive(Serialize, ToSchema)]
pub struct Imported {
    created: Vec<ImportedPerson>,
    /// The logins of those who have other details, or are enabled again.
    changed: Vec<String>,
    /// The logins of those who can no longer sign in.
    disabled: Vec<String>,
    /// The lines that were left out and the welcomes that were not sent, each with the reason.
    problems: Vec<String>,
    /// What was done as the list says, but may be a mistake.
    warnings: Vec<String>,
    /// In a preview, the values of each account that a line creates or changes.
    values: Vec<ListedChange>,
}

/// Creates and updates accounts from CSV with a header row, as `admin user import --update` does. If any line is invalid,
/// nothing is imported. Administrators only.
#[utoipa::path(
    post, path = "/organisation/import", tag = "administration", params(ImportParameters),
    request_body(content = Vec<u8>, content_type = "text/csv"), responses((status = 200, body = Imported), Problem)
)]
pub async fn import(
    State(app): State<Arc<App>>,
    visitor: Visitor,
    QueryParams(params): QueryParams<ImportParameters>,
    headers: HeaderMap,
    body: Body,
) -> Result<Json<Imported>> {
    visitor.require_administrator().await?;
    // No form can send this type, so no other site can forge the request.
    if !headers.get(header::CONTENT_TYPE).is_some_and(|kind| kind.as_bytes().starts_with(b"text/csv")) {
        return Err(Problem::invalid("the request needs the header 'Content-Type: text/csv'"));
    }
    if params.welcome && app.mail().is_none() {
        return Err(Problem::new(
            Reason::Denied,
            "this service sends no email: set up [mail] and `web.address` first",
        ));
    }
    let scope = if params.complete { RosterScope::Complete } else { RosterScope::Changes };
    let rosters = from_csv(&decode_text_file(&read_body(body, WEB_JSON_SIZE_MAX).await?)?, scope)?;
    if rosters.iter().map(|roster| roster.people.len()).sum::<usize>() > WEB_IMPORT_COUNT_MAX {
        let text = format!(
            "the list has more than {WEB_IMPORT_COUNT_MAX} people: split it, or use `cloudsync admin user import`"
        );
        return Err(
            Problem::new(Reason::TooLarge, text).because(reason::list_too_long(&WEB_IMPORT_COUNT_MAX))
        );
    }
    // It goes on if the browser leaves, so that nobody is created without their welcome.
    let task = env::task::spawn(async move {
        let turn = if params.apply { Some(app.importing.lock().await) } else { None };
        let mut report = visitor.cluster.import_accounts(&rosters, params.apply).await?;
        drop(turn);
        if params.apply && params.welcome {
            visitor.cluster.welcome_created(&mut report).await;
        }
        let texts = |logins: Vec<Login>| Vec::from_iter(logins.iter().map(Login::to_string));
        let problems = Vec::from_iter(report.problems.iter().map(|e| e.message().to_owned()));
        let created = report.created.into_iter();
        let created =
            created.map(|(login, password)| ImportedPerson { login: login.to_string(), password }).collect();
        Ok(Json(Imported {
            created,
            changed: texts(report.changed),
            disabled: texts(report.disabled),
            problems,
            warnings: report.warnings,
            values: report.values.into_iter().map(ListedChange::from).collect(),
        }))
    });
    task.await.map_err(|_| Problem::new(Reason::Unavailable, "the import was interrupted: repeat it"))?
}
