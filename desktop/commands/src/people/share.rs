//! `share` and `shared`: shared folders.

use client::drive::DriveEntry;
use client::{Drive, NewLink, SharedWithMe};
use device::Session;
use proto::links::LinkTerms;
use proto::namespace::{Attributes, DirRef, Expect, Kind, NewContent, Op, mount_target};
use proto::shares::{AccessRole, ChangeAccess, ShareFolder};
use serde_json::{Value, json};
use types::{Error, NamespaceId, Nanos, Path, Principal, counted, printable};

use super::access::report_results;
use crate::args::{ShareRequest, SharedCommand};
use crate::exit;
use crate::output::{Outcome, Table};
use crate::sync::at_path;

/// Shares a folder in place, or one file.
pub async fn share(session: &Session, request: ShareRequest) -> exit::Result<Outcome> {
    let ShareRequest { path, who, role, valid, partly, only, history, message } = request;
    let who = session.grantees(who).await?;
    let keeps_grants = history && role.is_none() && valid.is_none();
    let (role, valid_ms) =
        (role.map_or(AccessRole::Viewer, AccessRole::from), valid.map(|valid| valid.as_millis() as u64));
    let file = at_path(session, &path, async |session, path| {
        let file = Drive::of(session.namespace().await?).stat(path).await?;
        let Some(DriveEntry { volume: namespace, .. }) = &file else { return Ok(None) };
        let file = file.as_ref().map(DriveEntry::stored).filter(|entry| entry.kind == Kind::File);
        let (namespace, name) = (namespace.id(), path.to_string());
        Ok(file.map(|file| NewLink {
            namespace,
            inode: file.inode,
            role,
            password: None,
            valid_ms,
            name,
            download_limit: None,
        }))
    });
    if let Some(new) = file.await? {
        if history {
            return Err(
                Error::invalid("a file's share shows only its present version: share its folder").into()
            );
        }
        if only {
            let advice = "only a folder can be closed: move the file into one, and share that with --only";
            return Err(Error::invalid(advice).into());
        }
        return share_file(session, new, &who, message).await;
    }
    let shared = at_path(session, &path, async |session, path| {
        let top = session.namespace().await?;
        // A team's manager shares a closed folder without opening it.
        let id = match Drive::of(top.clone()).stat(path).await?.and_then(|found| found.stored().mount()) {
            Some(id) => id,
            None => top.share(DirRef::Path(path.clone())).await?,
        };
        Ok((id, path.clone()))
    });
    let (namespace, path) = shared.await?;
    let changes = who.iter().map(|who| (who.clone(), Some(role))).collect();
    let change = ChangeAccess { namespace, changes, valid_ms, partly, message };
    let changed = session
        .cluster
        .share_folder(ShareFolder { change, closes: only, with_history: history, keeps_grants })
        .await?;
    let what = match keeps_grants {
        true => format!("can read {} with its past", printable(path.to_string())),
        false => format!("can use {} as {role}", printable(path.to_string())),
    };
    let mut outcome = report_results(&who, &changed.results, changed.told, &what, partly)?;
    outcome.json["namespace"] = namespace.0.into();
    Ok(outcome)
}

/// Each person gets a link that opens only for them, whether or not another is refused.
async fn share_file(
    session: &Session,
    new: NewLink,
    who: &[Principal],
    message: String,
) -> exit::Result<Outcome> {
    let mut results = Vec::new();
    for who in who {
        let Principal::User(login) = who else {
            results
                .push(Err(Error::invalid("one file is shared with people: for a group, share its folder")));
            continue;
        };
        let terms = LinkTerms { recipient: Some(login.clone()), message: message.clone() };
        results.push(session.cluster.create_link_with(session.login()?, new.clone(), terms).await.map(drop));
    }
    let what = format!("can use {} as {}", printable(&new.name), new.role);
    report_results(who, &results, Default::default(), &what, true)
}

/// Lists incoming and outgoing shares, or mounts or leaves one.
pub async fn shared(session: &Session, command: Option<SharedCommand>) -> exit::Result<Outcome> {
    let (folder, path) = match command {
        Some(SharedCommand::Add { folder, path }) => (folder, path),
        Some(SharedCommand::Leave { folder }) => return leave(session, session.find(&folder).await?).await,
        None => {
            let principal = session.principal()?;
            let found = session.cluster.list_shared(session.namespace_id().await?).await?;
            return Ok(listing(&principal, &found));
        }
    };
    let namespace = session.find_existing(&folder).await?;
    // Check access now rather than on first use.
    let top = client::Namespace::of(session.cluster.clone(), namespace).stat(&Path::root()).await;
    top.map_err(|e| folder.named(Some(namespace), e))?;
    let (home, at) = session.namespace().await?.follow_to_entry(&path.path).await?;
    let content = NewContent::Symlink { target: mount_target(namespace) };
    let attributes = Attributes::at(Nanos::from(session.env.clock.wall()));
    let op = Op::CommitVersion { path: at, expect: Expect::Absent, content, attributes };
    let done = home.apply(op, size_of::<Op>()).await?;
    let text = format!("{} is there", printable(path.path.to_string()));
    let json = json!({ "path": path.path.to_string(), "inode": done.inode.0, "namespace": namespace.0 });
    Ok(Outcome::ok(text, json))
}

async fn leave(session: &Session, namespace: NamespaceId) -> exit::Result<Outcome> {
    let changes = vec![(Principal::User(session.login()?.clone()), None)];
    let change = ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() };
    let changed = session.cluster.change_access(change).await?;
    changed.results.into_iter().collect::<types::Result<Vec<()>>>()?;
    let json = json!({ "namespace": namespace.0 });
    Ok(Outcome::ok(format!("id:{namespace} is not shared with you any more"), json))
}

fn listing(me: &Principal, found: &[SharedWithMe]) -> Outcome {
    let mut table = Table::new(&["name", "owner", "as", "shared with", "where", "id"]);
    for SharedWithMe { folder, places } in found {
        let role = |(holder, role): &(Principal, AccessRole)| match holder == me {
            true => role.to_string(),
            false => format!("{role} ({holder})"),
        };
        let places: Vec<String> = places.iter().map(Path::to_string).collect();
        table.row([
            folder.name.clone(),
            folder.owner.clone(),
            folder.roles.iter().map(role).collect::<Vec<_>>().join(", "),
            counted(folder.grant_count, "name"),
            places.join(", "),
            format!("id:{}", folder.id),
        ]);
    }
    Outcome::ok(table.without_empty(&["where"]).render(), found.iter().map(shared_json).collect())
}

fn shared_json(SharedWithMe { folder, places }: &SharedWithMe) -> Value {
    let role =
        |(holder, role): &(Principal, AccessRole)| json!({ "who": holder.to_string(), "role": role.name() });
    json!({
        "namespace": folder.id.0,
        "name": folder.name,
        "owner": folder.owner,
        "roles": folder.roles.iter().map(role).collect::<Vec<_>>(),
        "grants": folder.grant_count,
        "paths": places.iter().map(Path::to_string).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proto::shares::SharedFolder;

    use super::*;

    #[test]
    fn shared_folders_are_listed_with_their_location() {
        let who = |text: &str| Principal::parse(text).unwrap();
        let found = [SharedWithMe {
            folder: SharedFolder {
                id: NamespaceId(7),
                name: "photos".into(),
                owner: "user/ann".into(),
                roles: vec![(who("bob"), AccessRole::Viewer), (who("group/family"), AccessRole::Editor)],
                grant_count: 2,
                since: types::Millis(0),
            },
            places: vec![Path::parse("/from ann").unwrap()],
        }];
        let outcome = listing(&who("bob"), &found);
        expect![[r#"
            name    owner     as                             shared with  where      id
            photos  user/ann  viewer, editor (group/family)  2 names      /from ann  id:7
        "#]]
        .assert_eq(&outcome.text);
        expect![[r#"{"grants":2,"name":"photos","namespace":7,"owner":"user/ann","paths":["/from ann"],"roles":[{"role":"viewer","who":"user/bob"},{"role":"editor","who":"group/family"}]}"#]]
            .assert_eq(&outcome.json[0].to_string());
    }
}
