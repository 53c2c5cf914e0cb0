//! `uploads`: lists and drops unfinished uploads.

use client::drive::UnfinishedUpload;
use device::Session;
use serde_json::json;
use types::{Result, counted, printable};

use crate::output::{Outcome, Table, size, time};

/// Lists the uploads, or those that it has dropped.
pub async fn uploads(session: &Session, should_drop: bool) -> Result<Outcome> {
    let drive = session.drive().await?;
    let (mut table, mut json) = (Table::new(&["name", "sender", "arrived", "last data"]), Vec::new());
    let mut left = Vec::new();
    for upload in drive.unfinished_uploads().await? {
        if should_drop && let Err(e) = drive.drop_upload(&upload).await {
            left.push(e.context(printable(&upload.name)));
            continue;
        }
        let UnfinishedUpload { name, author, bytes, changed, .. } = upload;
        json.push(json!({ "name": name, "author": author, "bytes": bytes, "changed_ms": changed.0 }));
        table.row([name, author, size(bytes), time(changed)]);
    }
    let text = if should_drop {
        format!("dropped {}", counted(json.len() as u64, "upload"))
    } else {
        table.render()
    };
    Ok(Outcome::ok(text, json.into()).leaving(left))
}
