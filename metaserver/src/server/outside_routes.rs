//! The routes that no grant or link stands for: what S3 admits, and webhooks (I-READERS).

use std::collections::BTreeMap;

use access::{Acl, Policy};
use proto::accounts::login_slot;
use proto::buckets::{BucketInfo, ListObjects, Listed, ObjectEntry, OpenObject, Span};
use proto::hooks::HookInfo;
use proto::namespace::{Freshness, View};
use proto::objects::{ACL, ACL_GIVER, Fields, OWNERSHIP, POLICY, PUBLIC_ACCESS_BLOCK};
use proto::organisation::MayPublish;
use proto::routes::{Audience, ItemRoute, Reacher, RouteItem, RoutePlace};
use proto::shares::AccessRole;
use raft::State;
use tree::namespace::{self, Unfolded};
use types::{ErrorKind, Login, Millis, NamespaceId, ObjectKey, Path, Principal, Result, Seq};

use super::core::Metaserver;
use super::hooks::{HookState, state_of};

/// A folder as S3 serves it.
struct ServedBucket {
    name: String,
    info: BucketInfo,
    /// The key and the fields of the file that was asked about.
    object: Option<(String, Fields)>,
}

/// `folders` are in one partition that this node leads, and those above the item come nearest first. Only the nearest
/// one's webhooks hear of the item. With a `folder`, the ACLs of the files below it count too.
pub(super) async fn outside_routes(
    server: &Metaserver,
    folders: &[(NamespaceId, RoutePlace)],
    file: Option<RouteItem>,
    folder: Option<RouteItem>,
) -> Result<Vec<ItemRoute>> {
    let Some((first, _)) = folders.first() else { return Ok(Vec::new()) };
    let here = folders.iter().find(|(_, place)| *place == RoutePlace::Here);
    let nearest = here.or_else(|| folders.iter().find(|(_, place)| matches!(place, RoutePlace::Above(..))));
    let nearest = nearest.map(|(id, _)| *id);
    let ids = Vec::from_iter(folders.iter().map(|(id, _)| *id));
    let read = move |state: &State| {
        let mut found = Vec::<(Option<ServedBucket>, Vec<HookInfo>, _)>::new();
        for id in ids {
            let bucket = served_bucket(state, id, file)?;
            let below = folder.filter(|_| bucket.is_some()).map(|folder| files_with_acls(state, id, folder));
            found.push((bucket, namespace::list_hooks(state, id)?, below.transpose()?.unwrap_or_default()));
        }
        Ok(found)
    };
    let found = server.read_newest(&server.group(server.partition_of(*first))?, read).await?;
    let mut routes = Vec::new();
    for ((id, place), (bucket, hooks, below)) in folders.iter().zip(found) {
        if let Some(mut bucket) = bucket {
            routes.extend(bucket_routes(server, &bucket, place).await?);
            for (path, object) in below {
                bucket.object = Some(object);
                let own = bucket_routes(server, &bucket, place).await?.into_iter();
                let own = own.filter(|route| matches!(route.who, Reacher::ObjectAcl(..)));
                routes.extend(own.map(|route| ItemRoute { place: RoutePlace::Below(path.clone()), ..route }));
            }
        }
        if matches!(place, RoutePlace::Above(..)) && nearest != Some(*id) {
            continue;
        }
        for hook in hooks {
            let state = state_of(server, *id, (&hook.by, hook.created)).await?;
            routes.extend((state != HookState::Ended).then(|| ItemRoute {
                who: Reacher::Webhook(hook.id),
                role: AccessRole::Viewer,
                place: place.clone(),
                namespace: *id,
                by: hook.by,
                since: hook.created,
                until: None,
                is_paused: state == HookState::Paused,
            }));
        }
    }
    Ok(routes)
}

/// `None` unless the folder is a bucket, through which S3 reaches the file if there is one.
fn served_bucket(state: &State, id: NamespaceId, file: Option<RouteItem>) -> Result<Option<ServedBucket>> {
    let Some((name, info)) = namespace::find_bucket(state, id)? else { return Ok(None) };
    let Some(file) = file else {
        return Ok(Some(ServedBucket { name: name.to_string(), info, object: None }));
    };
    let path = namespace::locate_in_drive(state, id, file.inode, &|_| Ok(true))?.path;
    let text = path.map(|path| path.to_string().trim_start_matches('/').to_owned()).unwrap_or_default();
    let Ok(key) = ObjectKey::parse(&text) else { return Ok(None) };
    let view = View { namespace: id, freshness: Freshness::Linearizable };
    let request = OpenObject { view, key, version: None, span: Span::Nothing };
    match namespace::open_object(&Unfolded { state, may_enter: &|_| Ok(false) }, &request, Seq(0)) {
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
        opened => {
            Ok(Some(ServedBucket { name: name.to_string(), info, object: Some((text, opened?.fields)) }))
        }
    }
}

/// The files below a folder that have an ACL in a bucket, by their paths from the folder. It reads every file's entry.
fn files_with_acls(
    state: &State,
    bucket: NamespaceId,
    folder: RouteItem,
) -> Result<Vec<(Path, (String, Fields))>> {
    let Some(top) = namespace::locate_in_drive(state, bucket, folder.inode, &|_| Ok(true))?.path else {
        return Ok(Vec::new());
    };
    let prefix = String::from_iter(top.names().iter().map(|name| format!("{name}/")));
    let (state, view) = (
        &Unfolded { state, may_enter: &|_| Ok(false) },
        View { namespace: bucket, freshness: Freshness::Linearizable },
    );
    let (delimiter, limit) = (String::new(), u32::MAX);
    let mut list =
        ListObjects { view, prefix, delimiter, after: None, versions: false, limit, with_checksums: false };
    let mut found = Vec::new();
    loop {
        let page = namespace::list_objects(state, &list, Seq(0))?;
        for line in page.lines {
            let Listed::Object(ObjectEntry { key, .. }) = line else { continue };
            let text = key.to_string();
            let Ok(path) = Path::parse(&format!("/{}", &text[list.prefix.len()..])) else { continue };
            let fields = namespace::open_object(
                state,
                &OpenObject { view, key, version: None, span: Span::Nothing },
                Seq(0),
            )?
            .fields;
            found.extend(fields.contains_key(ACL).then_some((path, (text, fields))));
        }
        list.after = page.next;
        if list.after.is_none() {
            return Ok(found);
        }
    }
}

/// Those that a block or the organisation's rules keep out are paused. No setting records its time.
async fn bucket_routes(
    server: &Metaserver,
    bucket: &ServedBucket,
    place: &RoutePlace,
) -> Result<Vec<ItemRoute>> {
    let owner = match Principal::parse(&bucket.info.owner) {
        Ok(Principal::User(login)) => Some(login),
        _ => None,
    };
    let admitted = admitted(bucket, owner.as_ref())?;
    let may_publish = match owner.filter(|_| !admitted.is_empty()) {
        Some(owner) => server.ask_slot(login_slot(&owner), &MayPublish(owner.clone())).await?,
        None => true,
    };
    let blocks =
        |name: &str| !may_publish || setting(bucket, PUBLIC_ACCESS_BLOCK).contains(&format!("<{name}>true"));
    let is_public_policy = Policy::parse(&setting(bucket, POLICY)).is_ok_and(|policy| policy.is_public());
    let giver = bucket.object.as_ref().and_then(|(_, fields)| fields.get(ACL_GIVER));
    let route = |(who, role): (Reacher, AccessRole)| {
        let is_paused = match &who {
            Reacher::BucketPolicy(..) => is_public_policy && blocks("RestrictPublicBuckets"),
            Reacher::BucketAcl(_, Audience::Person(_)) | Reacher::ObjectAcl(_, Audience::Person(_)) => false,
            _ => blocks("IgnorePublicAcls"),
        };
        let is_on_file = matches!(who, Reacher::ObjectAcl(..));
        ItemRoute {
            who,
            role,
            place: if is_on_file { RoutePlace::Here } else { place.clone() },
            namespace: bucket.info.id,
            by: giver.filter(|_| is_on_file).unwrap_or(&bucket.info.owner).clone(),
            since: Millis(0),
            until: None,
            is_paused,
        }
    };
    Ok(admitted.into_iter().map(route).collect())
}

/// Whom the policy and the ACLs name besides the owner, each with their highest role.
fn admitted(bucket: &ServedBucket, owner: Option<&Login>) -> Result<BTreeMap<Reacher, AccessRole>> {
    let (ServedBucket { name, info, object }, mut found) = (bucket, BTreeMap::new());
    let mut add = |kind: fn(String, Audience) -> Reacher, audiences: Vec<(Audience, AccessRole)>| {
        for (who, role) in audiences {
            if !matches!(&who, Audience::Person(login) if Some(login) == owner) {
                let best: &mut AccessRole = found.entry(kind(name.clone(), who)).or_insert(role);
                *best = role.max(*best);
            }
        }
    };
    if let Ok(policy) = Policy::parse(&setting(bucket, POLICY)) {
        let resource = object.as_ref().map(|(key, _)| format!("{name}/{key}"));
        add(Reacher::BucketPolicy, policy.audiences(resource.as_deref()));
    }
    if !setting(bucket, OWNERSHIP).contains("BucketOwnerEnforced") {
        add(Reacher::BucketAcl, Acl::of_bucket(&info.objects, owner)?.audiences());
        if let Some((_, fields)) = object {
            add(Reacher::ObjectAcl, Acl::of_object(fields, &info.objects, owner)?.audiences());
        }
    }
    Ok(found)
}

/// Empty if the bucket has none of this name.
fn setting(bucket: &ServedBucket, name: &str) -> String {
    bucket
        .info
        .objects
        .settings
        .get(name)
        .map(|text| String::from_utf8_lossy(text).into_owned())
        .unwrap_or_default()
}
