//! `policy`: retention of old versions and deleted files.

use device::Session;
use proto::retention::{Retention, RetentionChange, RetentionPreview};
use serde_json::{Value, json};
use types::limits::AUTOSAVE_SPAN;
use types::{NamespaceId, counted};

use crate::args::{PolicyArgs, PolicyCommand};
use crate::exit::{self, Failure};
use crate::output::{Outcome, describe, size};

/// Runs a retention command.
pub async fn run(session: &Session, command: PolicyCommand) -> exit::Result<Outcome> {
    let cluster = &session.cluster;
    match command {
        PolicyCommand::Show { cluster: true } => {
            Ok(policy_outcome(&cluster.fetch_cluster_retention().await?, None))
        }
        PolicyCommand::Show { cluster: false } => {
            let found = cluster.fetch_retention(session.namespace_id().await?).await?;
            let state = (found.own.is_some(), found.is_held);
            Ok(policy_outcome(&found.own.unwrap_or(found.cluster), Some(state)))
        }
        PolicyCommand::Preview { policy } => {
            let namespace = session.namespace_id().await?;
            let found = cluster.fetch_retention(namespace).await?;
            let is_modified = policy != PolicyArgs::default();
            let modified = is_modified.then(|| policy.change(found.own.unwrap_or(found.cluster)));
            let nested = session.drive().await?.shared_folders().await?.into_iter().map(|folder| folder.id);
            Ok(preview_outcome(
                &preview_all(session, &Vec::from_iter(nested.chain([namespace])), modified).await?,
            ))
        }
        PolicyCommand::Set { policy, cluster: true, yes, .. } => {
            let policy = policy.change(cluster.fetch_cluster_retention().await?);
            if !yes {
                return Err(Failure::refused(
                    "this applies to all namespaces without their own policy and may remove old versions: add --yes \
                     to do it",
                ));
            }
            cluster.set_cluster_retention(policy).await?;
            Ok(policy_outcome(&policy, None))
        }
        PolicyCommand::Set { policy, hold, release, inherit, yes, .. } => {
            let namespace = session.namespace_id().await?;
            let found = cluster.fetch_retention(namespace).await?;
            let own = match inherit {
                true => None,
                false if policy == PolicyArgs::default() => found.own,
                false => Some(policy.change(found.own.unwrap_or(found.cluster))),
            };
            let (after, is_held) = (own.unwrap_or(found.cluster), hold || (found.is_held && !release));
            let mut namespaces = vec![(namespace, found)];
            for folder in session.drive().await?.shared_folders().await? {
                namespaces.push((folder.id, cluster.fetch_retention(folder.id).await?));
            }
            // A shared folder follows its parent, unless it was given a policy of its own.
            let following =
                Vec::from_iter(namespaces.iter().filter(|(_, its)| its.own == found.own).map(|(id, _)| *id));
            if !yes && !is_held && (own != found.own || release) {
                let preview = preview_all(session, &following, Some(after)).await?;
                if preview.versions + preview.removed > 0 {
                    return Err(Failure::refused(format!(
                        "this {}: add --yes to do it",
                        summarize(&preview)
                    )));
                }
            }
            let mut left = Vec::new();
            for (id, _) in namespaces {
                // Set a hold before changing the policy, and release it afterwards.
                let changes = [
                    hold.then_some(RetentionChange::Hold(true)),
                    (own != found.own && following.contains(&id)).then_some(RetentionChange::Policy(own)),
                    release.then_some(RetentionChange::Hold(false)),
                ];
                match change_all(session, id, changes).await {
                    Err(e) if id == namespace => return Err(e.into()),
                    Err(e) => left.push(e.context(format!("repeat this with --namespace id:{id}"))),
                    Ok(()) => {}
                }
            }
            Ok(policy_outcome(&after, Some((own.is_some(), is_held))).leaving(left))
        }
    }
}

async fn change_all(
    session: &Session,
    id: NamespaceId,
    changes: [Option<RetentionChange>; 3],
) -> types::Result<()> {
    for change in changes.into_iter().flatten() {
        session.cluster.set_retention(id, change).await?;
    }
    Ok(())
}

/// What a policy would purge in all of these namespaces.
async fn preview_all(
    session: &Session,
    namespaces: &[NamespaceId],
    policy: Option<Retention>,
) -> types::Result<RetentionPreview> {
    let mut sum = RetentionPreview::default();
    for id in namespaces {
        let one = session.cluster.preview_retention(*id, policy).await?;
        (sum.versions, sum.files) = (sum.versions + one.versions, sum.files + one.files);
        (sum.bytes, sum.removed) = (sum.bytes + one.bytes, sum.removed + one.removed);
    }
    Ok(sum)
}

/// Formats a policy and, for a namespace, whether it is inherited or on hold.
fn policy_outcome(policy: &Retention, namespace: Option<(bool, bool)>) -> Outcome {
    let until = |ms: u64| format!("until it is {} old", age(ms));
    let autosaves = AUTOSAVE_SPAN.as_secs() / 60;
    let mut lines = vec![
        (
            "every version",
            format!(
                "{}; of one user's saves within {autosaves} minutes, only the last",
                until(policy.every_ms)
            ),
        ),
        ("the last of an hour", until(policy.hourly_ms)),
        ("the last of a day", until(policy.daily_ms)),
        ("the last of a week", until(policy.weekly_ms)),
        ("the newest", format!("{} of each file always", policy.newest_count)),
        ("the trash", policy.trash_ms.map_or("for ever".into(), |ms| format!("for {}", age(ms)))),
    ];
    let mut json = json!({
        "every_ms": policy.every_ms,
        "hourly_ms": policy.hourly_ms,
        "daily_ms": policy.daily_ms,
        "weekly_ms": policy.weekly_ms,
        "newest": policy.newest_count,
        "trash_ms": policy.trash_ms,
    });
    if let Some((is_own, is_held)) = namespace {
        let origin = if is_own { "of this namespace" } else { "of the cluster" };
        lines.insert(0, ("policy", origin.to_owned()));
        json["own"] = is_own.into();
        json["held"] = is_held.into();
        if is_held {
            lines.push(("held", "nothing is permanently deleted".to_owned()));
        }
    }
    Outcome::ok(describe(&lines), json)
}

/// `7 days`, `36 hours`.
fn age(ms: u64) -> String {
    let hours = ms / 3_600_000;
    if hours.is_multiple_of(24) { counted(hours / 24, "day") } else { counted(hours, "hour") }
}

fn preview_outcome(preview: &RetentionPreview) -> Outcome {
    let json: Value = json!({
        "bytes": preview.bytes,
        "versions": preview.versions,
        "files": preview.files,
        "removed": preview.removed,
    });
    Outcome::ok(summarize(preview), json)
}

/// Summarises the bytes, versions and trash entries that a policy would delete.
fn summarize(preview: &RetentionPreview) -> String {
    let removed = match preview.removed {
        0 => String::new(),
        count => format!(", and {} in the trash", counted(count, "thing")),
    };
    let (versions, files) = (counted(preview.versions, "version"), counted(preview.files, "file"));
    format!("frees at most {} of old versions: {versions} of {files}{removed}", size(preview.bytes))
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;

    #[test]
    fn policies_are_shown() {
        let policy = Retention { every_ms: 36 * 3_600_000, ..Retention::default() };
        let outcome = policy_outcome(&policy, Some((true, true)));
        expect![[r#"
            policy               of this namespace
            every version        until it is 36 hours old; of one user's saves within 3 minutes, only the last
            the last of an hour  until it is 7 days old
            the last of a day    until it is 90 days old
            the last of a week   until it is 365 days old
            the newest           10 of each file always
            the trash            for 30 days
            held                 nothing is permanently deleted
        "#]]
        .assert_eq(&outcome.text);
        assert_eq!(outcome.json["held"], true);
        let preview =
            RetentionPreview { versions: 12_204, files: 830, bytes: 41 << 30, removed: 1, next: None };
        let text =
            "frees at most 44 GB of old versions: 12204 versions of 830 files, and 1 thing in the trash";
        assert_eq!(summarize(&preview), text);
    }
}
