//! Rewinding a folder: the chart of its activity, the preview, the job, and the alarms that suggest one.

use axum::Json;
use client::drive::RewindJobs;
use http::StatusCode;
use proto::protection::AlarmKind;
use proto::rewind::{CountChanges, RewindAction, RewindPreview, Undoing};
use serde::{Deserialize, Serialize};
use types::limits::CLOCK_MIN;
use types::{DeviceId, Login, Millis, Principal};
use utoipa::{IntoParams, ToSchema};

use crate::problem::{Problem, Result};
use crate::recovery::history::login_of;
use crate::request::input::{JsonBody, QueryParams};
use crate::request::place::{Place, read_path};
use crate::request::visitor::Visitor;

/// What to rewind. Without `device`, `by`, `everyone` or `undo`, it undoes your changes and anybody's deletions.
#[derive(Clone, Debug, Deserialize, ToSchema)]
pub struct RewindOrder {
    /// Namespace id. Defaults to `home`.
    ns: Option<String>,
    /// The folder or file. Defaults to `/`.
    path: Option<String>,
    /// The time to go back to, in milliseconds since 1970. Not needed with `undo`.
    time: Option<u64>,
    /// Undo only the changes made on the device with this id.
    device: Option<String>,
    /// Undo only the changes of the person with this login.
    by: Option<String>,
    /// Undo colleagues' edits too.
    everyone: Option<bool>,
    /// Take back the rewind with this id.
    undo: Option<String>,
}

/// What a rewind does to an entry.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RewindEffect {
    /// It gets its earlier content.
    Revert,
    /// The version of that time is gone, so it gets the one before.
    RevertOlder,
    /// It returns from the trash.
    Restore,
    /// It gets its earlier name or place.
    Move,
    /// It was added later, and goes to the trash.
    Trash,
    /// It was deleted for good, and returns to the trash or to its file's history.
    Recover,
    /// Somebody else has changed it, and that stays.
    Keep,
    /// It cannot be brought back.
    Skip,
}

/// An entry that a rewind affects.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct RewindExample {
    path: String,
    /// For a move, the path that it leaves; for a skipped entry, the reason.
    detail: String,
}

/// All entries with one effect.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct RewindGroup {
    effect: RewindEffect,
    count: u64,
    /// The first few. A finished rewind has them only for `skip`.
    examples: Vec<RewindExample>,
}

/// What a rewind would do, or has done.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct RewindSummary {
    /// The number of changes, which leaves out `keep` and `skip`.
    changes: u64,
    /// Only the effects that occur.
    groups: Vec<RewindGroup>,
}

impl From<RewindPreview> for RewindSummary {
    fn from(preview: RewindPreview) -> Self {
        use RewindEffect::{Keep, Move, Recover, Restore, Revert, RevertOlder, Skip, Trash};
        let group = |(action, effect): (RewindAction, RewindEffect)| {
            let items = preview.items.iter().filter(|item| item.action == action);
            let examples = items
                .map(|item| RewindExample { path: item.path.clone(), detail: item.detail.clone() })
                .collect();
            Some(RewindGroup { effect, count: preview.tally.of(action), examples })
                .filter(|group| group.count > 0)
        };
        let effects = RewindAction::ALL.into_iter().zip([
            Revert,
            RevertOlder,
            Restore,
            Move,
            Trash,
            Recover,
            Keep,
            Skip,
        ]);
        Self { changes: preview.tally.change_count(), groups: effects.filter_map(group).collect() }
    }
}

/// A rewind that was started.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct StartedRewind {
    id: String,
    /// The folder or file; `/` for somebody else's rewind.
    path: String,
    /// The time that it goes back to.
    time: u64,
    started: u64,
    by: String,
    done: bool,
    /// The number of steps that are known to remain.
    left: u64,
    summary: RewindSummary,
}

impl From<RewindJobs> for StartedRewind {
    fn from(jobs: RewindJobs) -> Self {
        let job = jobs.first();
        Self {
            id: job.id.to_string(),
            path: jobs.path().to_string(),
            time: job.scope.request.time.0,
            started: job.started.0,
            by: login_of(&job.by),
            done: jobs.has_ended(),
            left: jobs.left(),
            summary: jobs.summary().into(),
        }
    }
}

impl RewindOrder {
    async fn prepare<'a>(
        &self,
        visitor: &Visitor,
        drive: &'a client::Drive,
    ) -> Result<client::drive::DriveRewind<'a>> {
        let id = |text: &str| text.parse().map_err(|_| Problem::invalid(format!("{text:?} is not an id")));
        let (path, mut time) = (read_path(self.path.as_deref())?, self.time.map(Millis));
        let undoing = match (&self.undo, &self.device, &self.by) {
            (Some(undo), None, None) => {
                let earlier = drive.rewind_jobs(&path, id(undo)?).await?;
                time = Some(earlier.first().started);
                Undoing::Rewind(earlier.first().id)
            }
            (None, Some(device), None) => Undoing::Device(DeviceId(id(device)?)),
            (None, None, Some(by)) => Undoing::Person(Principal::User(Login::parse(by)?).to_string()),
            (None, None, None) if self.everyone == Some(true) => Undoing::Everyone,
            (None, None, None) => Undoing::Own,
            _ => return Err(Problem::invalid("name only one of 'undo', 'device' and 'by'")),
        };
        let time = time
            .filter(|time| *time >= CLOCK_MIN)
            .ok_or_else(|| Problem::invalid("name the 'time' to go back to, in milliseconds"))?;
        Ok(drive.rewind(&path, time, undoing, &Principal::User(visitor.login.clone()).to_string()).await?)
    }
}

/// Shows what a rewind would change.
#[utoipa::path(post, path = "/rewinds/preview", tag = "files", request_body = RewindOrder, responses((status = 200, body = RewindSummary), Problem))]
pub async fn preview(
    visitor: Visitor,
    JsonBody(order): JsonBody<RewindOrder>,
) -> Result<Json<RewindSummary>> {
    let drive = visitor.drive(order.ns.as_deref())?;
    Ok(Json(order.prepare(&visitor, &drive).await?.preview().await?.into()))
}

/// Starts a rewind, which goes on in the background. Editors only.
#[utoipa::path(post, path = "/rewinds", tag = "files", request_body = RewindOrder, responses((status = 200, body = StartedRewind), Problem))]
pub async fn start(visitor: Visitor, JsonBody(order): JsonBody<RewindOrder>) -> Result<Json<StartedRewind>> {
    let drive = visitor.drive(order.ns.as_deref())?;
    Ok(Json(order.prepare(&visitor, &drive).await?.start().await?.into()))
}

/// The latest rewinds.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Rewinds {
    /// Newest first.
    rewinds: Vec<StartedRewind>,
    /// For how long what was deleted for good can still be brought back, in milliseconds.
    window_ms: u64,
}

/// Lists the latest rewinds of the drive that holds a folder.
#[utoipa::path(get, path = "/rewinds", tag = "files", params(Place), responses((status = 200, body = Rewinds), Problem))]
pub async fn list(visitor: Visitor, QueryParams(place): QueryParams<Place>) -> Result<Json<Rewinds>> {
    let jobs = visitor.drive(place.ns.as_deref())?.list_rewinds(&read_path(place.path.as_deref())?).await?;
    Ok(Json(Rewinds {
        rewinds: jobs.into_iter().map(Into::into).collect(),
        window_ms: visitor.cluster.protection_window().await?,
    }))
}

/// Consecutive periods of equal length.
#[derive(Clone, Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub struct Periods {
    /// Namespace id. Defaults to `home`.
    ns: Option<String>,
    /// A folder. The counts are those of the whole drive or shared folder that holds it.
    path: Option<String>,
    /// The start of the first period, in milliseconds since 1970.
    from: u64,
    /// The length of each, in milliseconds.
    period: u64,
    /// How many there are.
    count: u32,
}

/// Activity over time.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ChangeCounts {
    /// The number of changes in each period.
    counts: Vec<u64>,
}

/// Counts changes over time, to find the moment to go back to.
#[utoipa::path(get, path = "/rewinds/chart", tag = "files", params(Periods), responses((status = 200, body = ChangeCounts), Problem))]
pub async fn chart(
    visitor: Visitor,
    QueryParams(periods): QueryParams<Periods>,
) -> Result<Json<ChangeCounts>> {
    let Periods { ns, path, from, period: period_ms, count } = periods;
    let namespace = visitor.drive(ns.as_deref())?.resolve(&read_path(path.as_deref())?).await?.0.id();
    let request = CountChanges { namespace, from: Millis(from), period_ms, count };
    Ok(Json(ChangeCounts { counts: visitor.cluster.ask(namespace.slot(), &request).await? }))
}

/// What a device seems to be doing.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum AlarmCause {
    Encryption,
    Deletion,
}

/// An alarm about your files. To undo what it reports, rewind `ns` to `since` for `device`.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct OpenAlarm {
    ns: String,
    device: String,
    /// The device's name, if it is yours and still signed in.
    #[schema(required = true)]
    device_name: Option<String>,
    /// The person whose device it is.
    by: String,
    cause: AlarmCause,
    since: u64,
    /// How many files it had affected when the alarm was raised.
    count: u64,
    /// The name of one of them.
    example: String,
}

/// The alarms that nobody has dismissed.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct OpenAlarms {
    alarms: Vec<OpenAlarm>,
}

/// Lists the alarms about mass encryption or deletion of your files.
#[utoipa::path(get, path = "/alarms", tag = "files", responses((status = 200, body = OpenAlarms), Problem))]
pub async fn alarms(visitor: Visitor) -> Result<Json<OpenAlarms>> {
    let mut found =
        if visitor.scope().is_guest { Vec::new() } else { visitor.cluster.list_alarms(visitor.home).await? };
    found.retain(|alarm| !alarm.is_dismissed);
    let devices =
        if found.is_empty() { Vec::new() } else { visitor.cluster.list_devices(&visitor.login).await? };
    let open = |alarm: proto::protection::Alarm| OpenAlarm {
        ns: alarm.namespace.to_string(),
        device: alarm.device.to_string(),
        device_name: devices
            .iter()
            .find(|device| device.id == alarm.device)
            .map(|device| device.name.clone()),
        by: login_of(&alarm.author),
        cause: if alarm.kind == AlarmKind::Encryption {
            AlarmCause::Encryption
        } else {
            AlarmCause::Deletion
        },
        since: alarm.since.0,
        count: alarm.count,
        example: alarm.example,
    };
    Ok(Json(OpenAlarms { alarms: found.into_iter().map(open).collect() }))
}

/// Dismisses the alarm about a device.
#[utoipa::path(
    delete, path = "/alarms/{device}", tag = "files", params(("device" = String, Path, description = "Device id")),
    responses((status = 204, description = "The alarm is dismissed"), Problem)
)]
pub async fn dismiss(
    visitor: Visitor,
    axum::extract::Path(device): axum::extract::Path<String>,
) -> Result<StatusCode> {
    let id = device.parse().map_err(|_| Problem::not_found(format!("there is no device {device:?}")))?;
    visitor.cluster.dismiss_alarm(visitor.home, DeviceId(id)).await?;
    Ok(StatusCode::NO_CONTENT)
}
