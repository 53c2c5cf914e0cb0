//! `admin verify`: reads files, and names those that cannot be read.

use client::verify::{Verified, verify};
use commands::exit::{self, Exit};
use commands::output::{Outcome, Table, size};
use device::Session;
use proto::verify::StoredVersion;
use serde_json::json;
use types::{counted, printable};

/// Reads every version, or a sample.
pub async fn run(session: &Session, sample: Option<u32>) -> exit::Result<Outcome> {
    Ok(outcome(&verify(&session.cluster, sample.map(|count| count as usize)).await?))
}

/// The versions that cannot be read, as a table and in JSON.
pub fn listing(Verified { namespaces, unreadable, .. }: &Verified) -> (Table, Vec<serde_json::Value>) {
    let mut table = Table::new(&["owner", "namespace", ">version", ">size", "path", "problem"]);
    let mut files = Vec::new();
    for StoredVersion { namespace: id, path, version, is_newest, is_removed, size: bytes, problem, .. } in
        unreadable
    {
        let (owner, name) = namespaces.get(id).map_or(("", ""), |info| (&info.owner, &info.name));
        // A shared folder has no name.
        let name = if name.is_empty() { format!("id:{id}") } else { name.to_owned() };
        files.push(json!({
            "owner": owner,
            "namespace": name,
            "namespace_id": id.to_string(),
            "path": path,
            "version": version.0,
            "newest": is_newest,
            "deleted": is_removed,
            "size": bytes,
            "problem": problem,
        }));
        let version = format!(
            "{version}{}",
            if *is_removed {
                " (deleted)"
            } else if *is_newest {
                ""
            } else {
                " (old)"
            }
        );
        let problem = problem.clone().unwrap_or_default();
        table.row([owner.to_owned(), name, version, size(*bytes), printable(path.clone()), problem]);
    }
    (table, files)
}

fn outcome(verified: &Verified) -> Outcome {
    let (Verified { total, checked, bytes, unreadable, .. }, (table, files)) = (verified, listing(verified));
    let read = match checked < total {
        true => format!("a sample of {checked} of {} ({})", counted(*total, "file version"), size(*bytes)),
        false => format!("{} ({})", counted(*checked, "file version"), size(*bytes)),
    };
    let json = json!({ "versions": total, "checked": checked, "bytes": bytes, "unreadable": files });
    if unreadable.is_empty() {
        return Outcome::ok(format!("checked {read}: all can be read"), json);
    }
    let text = format!(
        "checked {read}: {} cannot be read. Bring back missing disks and nodes. If they are gone for good, \
         remove them all with `cloudsync admin disk remove-lost`, then upload the files again\n{}",
        unreadable.len(),
        table.render()
    );
    Outcome { exit: Exit::Degraded, ..Outcome::ok(text, json) }
}
