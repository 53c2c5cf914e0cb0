//! A person's full export as one archive.

use axum::response::Response;
use client::{Export, ExportContent};
use serde_json::{Value, json};
use types::{Principal, Result};

use super::ZipStream;
use crate::problem::{self, Problem};
use crate::request::input::QueryParams;
use crate::request::visitor::Visitor;
use types::Login;

/// Whose data to export.
#[derive(serde::Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub struct ExportParameters {
    /// Another login, for administrators. They get only the files that they may read.
    user: Option<String>,
}

/// Downloads all that you own as a ZIP archive: account data, files, older versions, the trash and comments.
#[utoipa::path(
    get, path = "/export", tag = "session", params(ExportParameters),
    responses((status = 200, description = "The archive", content_type = "application/zip", body = Vec<u8>), Problem)
)]
pub async fn download(
    visitor: Visitor,
    QueryParams(params): QueryParams<ExportParameters>,
) -> problem::Result<Response> {
    let login = params.user.map_or(Ok(visitor.login.clone()), |login| Login::parse(&login))?;
    let (account, export) = (
        account(&visitor, &login).await?,
        Export::of(&visitor.cluster, visitor.blocks().clone(), &login).await?,
    );
    visitor.reader.admit(front::Payload::Archive).await?;
    let now = (visitor.cluster.env.clock.wall().0 / 1000) as i64;
    let (mut archive, response) =
        ZipStream::begin(&visitor, visitor.drive(None)?, &format!("cloudsync-{login}.zip"));
    env::task::spawn(async move {
        let added = archive.add_export(export, &account, now).await;
        archive.finish(added).await;
    });
    Ok(response)
}

async fn account(visitor: &Visitor, login: &Login) -> Result<Value> {
    let cluster = &visitor.cluster;
    let account = cluster.fetch_account(login).await?;
    let devices = cluster.list_devices(login).await?.into_iter();
    let reached = cluster.list_reach(&Principal::User(login.clone())).await?.into_iter();
    let roles = |roles: &[(Principal, _)]| {
        Value::from_iter(
            roles.iter().map(|(who, role)| json!({ "through": who.to_string(), "role": format!("{role}") })),
        )
    };
    Ok(json!({
        "login": login.as_str(),
        "name": account.name,
        "email": account.email,
        "created_ms": account.created.0,
        "quota": account.quota,
        "devices": Value::from_iter(devices.map(|one| json!({ "name": one.name, "created_ms": one.created.0, "used_ms": one.used.0 }))),
        "access": Value::from_iter(reached.map(|one| json!({ "namespace": one.id.to_string(), "owner": one.owner, "roles": roles(&one.roles) }))),
    }))
}

impl ZipStream {
    async fn add_export(&mut self, mut export: Export, account: &Value, now: i64) -> Result<()> {
        self.add_text("account.json", now, &format!("{account:#}\n")).await?;
        while let Some(item) = export.next().await? {
            let name = self.names.add_path(&item.names);
            match item.content {
                ExportContent::Text(text) => self.add_text(&name, now, &text).await?,
                ExportContent::Object(bucket, opened) => {
                    let (size, modified) = (opened.entry.size, (opened.entry.modified.0 / 1000) as i64);
                    self.add_stream(&name, modified, size, bucket.read(*opened, None)).await?;
                }
                ExportContent::File(opened) => {
                    let modified = opened.version.attributes.modified.0.div_euclid(1_000_000_000);
                    self.add_file(*opened, &name, modified).await?;
                }
            }
        }
        self.add_omitted("These are not in the export.", &export.omitted, now).await
    }
}
