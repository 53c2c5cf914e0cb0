//! `export`: a user's data in open formats.

use std::collections::BTreeSet;
use std::path::Path as LocalPath;
use std::sync::Arc;

use client::{
    Downloader, Export, ExportContent, ExportItem, NameRules, Namespace, ObjectStream, Progress,
    TransferOptions, TreeReport, download_file, local_name,
};
use device::Session;
use env::{Disk, OpenMode};
use futures::TryStreamExt;
use proto::audit::AuditEvent;
use proto::groups::GroupMember;
use proto::shares::ReachedNamespace;
use serde_json::{Value, json};
use types::{Error, ErrorKind, GroupName, Login, Path, Principal, Result, TenantId, counted};

use super::link::link_json;
use super::report::{account_json, audit_event_json, device_json, reached_json};
use crate::exit;
use crate::files::download_outcome;
use crate::output::{Outcome, with_strings};

/// Writes a user's account data as JSON and downloads their files.
pub async fn export(session: &Session, dir: &LocalPath, user: Option<Login>) -> exit::Result<Outcome> {
    let (cluster, start) = (&session.cluster, env::time::now());
    let login = user.map_or_else(|| session.login().cloned(), Ok)?;
    let who = Principal::User(login.clone());
    let account = cluster.fetch_account(&login).await?;
    let reached = cluster.list_reach(&who).await?;
    let devices = cluster.list_devices(&login).await?;
    let groups = groups(session, account.tenant, &who).await?;
    let mut documents = vec![
        ("account.json", account_json(&account, session.cluster.stored_by(&login).await.ok())),
        ("devices.json", devices.iter().map(device_json).collect()),
        ("groups.json", groups.into()),
        ("access.json", reached.iter().map(reached_json).collect()),
        ("links.json", cluster.list_links(&login).await?.iter().map(link_json).collect()),
    ];
    let audit_refusal = match cluster.list_audit_events().await {
        Ok(events) => {
            let events = events.iter().filter(|event| concerns(event, &login));
            documents.push(("audit.json", events.map(audit_event_json).collect()));
            None
        }
        Err(e) if e.kind() == ErrorKind::Denied => Some(e),
        Err(e) => return Err(e.into()),
    };
    let disk = &session.env.disk;
    let with_dir = |e: std::io::Error| Error::from(e).context(dir.display());
    disk.create_dir_all(dir).map_err(with_dir)?;
    for (name, value) in &documents {
        let text = serde_json::to_string_pretty(&with_strings(value.clone()))
            .map_err(|e| Error::internal(e.to_string()))?
            + "\n";
        disk.write_atomic(&dir.join(name), text.as_bytes()).map_err(with_dir)?;
    }
    let mut report = TreeReport::default();
    for namespace in reached.iter().filter(|namespace| namespace.owner == who.to_string()) {
        if cluster.find_object_bucket(&namespace.name).await?.is_none() {
            report.add(files(session, namespace, &dir.join("files")).await);
        }
    }
    history(session, &login, dir, &mut report).await?;
    let mut outcome =
        download_outcome(&report, false, session.received_bytes(), start.elapsed().as_secs_f64());
    let documents = counted(documents.len() as u64, "file");
    outcome.text = format!("exported {login}: account data in {documents}; {}", outcome.text);
    outcome.json["audit_log"] = audit_refusal.is_none().into();
    // The audit log is the organisation's, so it is no part of what people export for themselves.
    if audit_refusal.is_some() && session.login().is_ok_and(|own| *own == login) {
        outcome.warnings.push("ask an administrator to export your audit log entries".to_owned());
        return Ok(outcome);
    }
    Ok(outcome.leaving(audit_refusal.map(|e| e.context("the audit log"))))
}

/// Downloads older versions, the trash, comments and objects. Whatever is left out is a failure in the report.
async fn history(session: &Session, login: &Login, dir: &LocalPath, report: &mut TreeReport) -> Result<()> {
    let (disk, blocks, progress) = (&session.env.disk, session.blocks(), Progress::default());
    let mut export = match Export::of(&session.cluster, blocks.clone(), login).await {
        Err(e) if e.kind() == ErrorKind::Denied => {
            report.fail(dir.to_owned(), e.context("versions, trash, comments and objects"));
            return Ok(());
        }
        export => export?,
    };
    let (mut objects, mut object_count, mut object_bytes) = (BTreeSet::new(), 0_u64, 0_u64);
    while let Some(ExportItem { names, content }) = export.next().await? {
        let path = names.iter().fold(dir.to_owned(), |path, name| path.join(local_name(name)));
        let save = async {
            disk.create_dir_all(path.parent().unwrap_or(dir))?;
            match content {
                ExportContent::Text(text) => Ok(disk.write_atomic(&path, text.as_bytes())?),
                ExportContent::Object(bucket, opened) => {
                    if !objects.insert(NameRules::NATIVE.key(&names.join("/")).into_owned()) {
                        return Err(Error::invalid(
                            "another key has this name here: download it with an S3 client",
                        ));
                    }
                    object_bytes += save_object(&**disk, bucket.read(*opened, None), dir, &path).await?;
                    object_count += 1;
                    Ok(())
                }
                ExportContent::File(_) if disk.exists(&path) => Ok(()),
                ExportContent::File(opened) => {
                    download_file(disk.clone(), blocks.clone(), *opened, &path, &progress).await.map(drop)
                }
            }
        };
        if names[0] != "files"
            && let Err(e) = save.await
        {
            report.fail(path, e);
        }
    }
    report.files += object_count;
    report.bytes += object_bytes;
    for what in export.omitted {
        report.fail(dir.to_owned(), Error::denied(what));
    }
    Ok(())
}

/// Returns its size. It gets its name only when it is whole.
async fn save_object(
    disk: &dyn Disk,
    mut bytes: ObjectStream,
    dir: &LocalPath,
    path: &LocalPath,
) -> Result<u64> {
    let (unfinished, mut size) = (dir.join(".unfinished"), 0_u64);
    let saved = async {
        let file = disk.open(&unfinished, OpenMode::Create)?;
        file.set_len(0)?;
        while let Some(piece) = bytes.try_next().await? {
            file.write_at(&[&piece[..]], size)?;
            size += piece.len() as u64;
        }
        file.sync_data()?;
        drop(file);
        Ok::<_, Error>(disk.rename(&unfinished, path)?)
    }
    .await;
    if saved.is_err() {
        let _ = disk.remove_file(&unfinished); // The first error says more.
    }
    saved.map(|()| size)
}

/// Whether the user is the actor or a subject. Details name users as `user/ann` or `user/ann=viewer`.
fn concerns(event: &AuditEvent, login: &Login) -> bool {
    let name = Principal::User(login.clone()).to_string();
    let is_named = event.detail.split(' ').any(|word| word.split('=').next() == Some(&name));
    event.actor.who == name || event.target == login.as_str() || event.target == name || is_named
}

/// The user's direct groups. Only members and administrators can see a group's membership.
async fn groups(session: &Session, tenant: TenantId, who: &Principal) -> Result<Vec<Value>> {
    let mut found = Vec::new();
    let groups = match session.cluster.list_groups(tenant).await {
        // A guest sees none.
        Err(e) if e.kind() == ErrorKind::Denied => Vec::new(),
        groups => groups?,
    };
    for (group, _) in groups {
        let members = match session.cluster.list_members(tenant, &group.name).await {
            Err(e) if e.kind() == ErrorKind::Denied => continue,
            members => members?,
        };
        let own = members.into_iter().find(|member| member.who == *who);
        found.extend(own.map(|own| membership(&group.name, &own)));
    }
    Ok(found)
}

fn membership(group: &GroupName, own: &GroupMember) -> Value {
    json!({ "group": group.as_str(), "manager": own.is_manager, "by": own.by, "since_ms": own.since.0 })
}

/// Downloads a namespace into its own directory and reports unreadable entries.
async fn files(session: &Session, namespace: &ReachedNamespace, dir: &LocalPath) -> TreeReport {
    let name =
        if namespace.name.is_empty() { format!("id-{}", namespace.id) } else { namespace.name.clone() };
    let local_path = dir.join(local_name(&name));
    let source = Arc::new(Namespace::of(session.cluster.clone(), namespace.id));
    let mut report = TreeReport::default();
    let top = match source.describe(&Path::root()).await {
        Ok(Some(found)) => found.entry,
        Ok(None) => return report,
        Err(e) => {
            report.fail(local_path, e);
            return report;
        }
    };
    // Skip mounts: other users' folders are excluded, and this user's are exported as separate namespaces.
    let options =
        TransferOptions { xattrs: true, hard_links: true, one_namespace: true, ..TransferOptions::default() };
    let downloader = Downloader::new(source, session.blocks(), options, Arc::new(Progress::default()));
    downloader.download(&Path::root(), top, &local_path).await
}

#[cfg(test)]
mod tests {
    use proto::audit::Actor;
    use types::Millis;

    use super::*;

    #[test]
    fn an_event_concerns_every_user_it_names() {
        let login = Login::parse("ann").unwrap();
        for (who, target, detail, want) in [
            ("user/ann", "user/bob", "", true),
            ("admin/root", "ann", "", true),
            ("provider/p", "user/ann", "", true),
            ("user/bob", "~bob (id:7)", "user/eve=none user/ann=viewer", true),
            ("user/bob", "group/design", "user/eve user/ann", true),
            ("user/bob", "anna", "user/anna=viewer", false),
            ("user/bob", "~ann (id:7)", "group/ann=viewer", false),
        ] {
            let actor = Actor { who: who.into(), from: None };
            let (action, target, detail) = (String::new(), target.to_owned(), detail.to_owned());
            let event = AuditEvent { time: Millis(0), actor, action, target, detail };
            assert_eq!(concerns(&event, &login), want, "{event:?}");
        }
    }
}
