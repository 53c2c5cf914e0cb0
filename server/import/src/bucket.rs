//! One pass over a bucket of an S3 service (decision 0086).
//!
//! What a setting closes or spares holds before any object arrives. What it opens or deletes begins after the last.

mod objects;
mod plan;
mod settings;
mod state;
mod walk;

use backup::BucketReader;
use futures::future::try_join;
use futures::{FutureExt, TryStreamExt};
use proto::accounts::AccountState;
use proto::buckets::BucketInfo;
use proto::imported_objects::IMPORTED_FROM;
use proto::objects::BucketChange;
use types::{Error, ErrorKind, Login, NamespaceName, Principal, Result, TenantId, printable};

use self::state::BucketPass;
use crate::home::Home;
use crate::ledger::Ledger;
use crate::limits::OBJECTS_IN_FLIGHT;
use crate::pass::Pass;
use crate::record::SourceAccount;

pub async fn import(pass: &Pass, name: &NamespaceName, prefix: &str) -> Result<()> {
    let [user] = &pass.options.users[..] else {
        return Err(Error::invalid("a bucket goes to one account or service account: name it with --user"));
    };
    let missing = || {
        Error::not_found(format!("there is no account {}: see `cloudsync admin user list`", printable(user)))
    };
    let owner = pass.cluster.find_named(user).await?.ok_or_else(missing)?;
    let (account, source) = (pass.cluster.fetch_account(&owner).await?, pass.contents.bucket(name.as_str())?);
    if account.tenant != TenantId::FIRST {
        return Err(Error::invalid("a bucket can only go to an account of the first tenant"));
    }
    if matches!(account.state, AccountState::Deleted(_)) {
        return Err(Error::conflict(format!("{owner} was deleted: name another account")));
    }
    // Nothing is made for a source that cannot be listed.
    let is_empty = is_empty(&source, prefix).await? && is_empty(&source, "").await.unwrap_or(true);
    let ledger =
        find_or_create(pass, name, &source.url(), &owner).await?.map(|it| Ledger::of(pass, account, it.id));
    let home = Home::new(pass, ledger, (name.to_string(), SourceAccount::default()), Default::default());
    let (probe, differs, leftovers) = Default::default();
    let bucket = &BucketPass { pass, name, prefix, source, owner, home, probe, differs, leftovers };
    let (last, is_lockable) = settings::carry_first(bucket).boxed().await?;
    let keys = walk::keys(bucket);
    let work = keys
        .try_for_each_concurrent(OBJECTS_IN_FLIGHT, |key| objects::import(bucket, key, is_lockable).boxed());
    try_join(work.boxed(), walk::measure(bucket).boxed()).await?;
    objects::remove_leftovers(bucket, is_empty).boxed().await?;
    settings::carry_last(bucket, last).boxed().await
}

async fn is_empty(source: &BucketReader, prefix: &str) -> Result<bool> {
    let first = source.list_versions(prefix, &Default::default()).await?;
    Ok(first.versions.is_empty() && first.next.is_none())
}

/// The administrator makes it and gives it away, and a pass that was killed between the two goes on from there.
async fn find_or_create(
    pass: &Pass,
    name: &NamespaceName,
    url: &str,
    owner: &Login,
) -> Result<Option<BucketInfo>> {
    if pass.applies() {
        let mark = BucketChange::Set(IMPORTED_FROM.to_owned(), Some(url.to_owned().into()));
        if pass.cluster.fetch_bucket(name).await.is_err_and(|e| e.kind() == ErrorKind::NotFound) {
            let made = pass.cluster.create_bucket(name, vec![mark]).await;
            made.map(drop).or_else(|e| if e.kind() == ErrorKind::Exists { Ok(()) } else { Err(e) })?;
        }
    }
    let bucket = match pass.cluster.fetch_bucket(name).await {
        Err(e) if e.kind() == ErrorKind::NotFound && !pass.applies() => return Ok(None),
        found => found?,
    };
    let wanted = Principal::User(owner.clone()).to_string();
    let refusal = match bucket.objects.settings.get(IMPORTED_FROM).map(|it| String::from_utf8_lossy(it)) {
        None => format!("there is a bucket {name} here that no import has made: delete it first"),
        Some(other) if other != url => {
            format!("{name} was imported from {other}: set AWS_ENDPOINT_URL to that service")
        }
        _ if bucket.owner == wanted => return Ok(Some(bucket)),
        _ if matches!(Principal::parse(&bucket.owner), Ok(Principal::Admin(_))) => {
            if pass.applies() {
                pass.cluster.set_owner(bucket.id, wanted).await?;
            }
            return Ok(Some(bucket));
        }
        _ => format!("{name} belongs to {} here: name that account with --user", bucket.owner),
    };
    Err(Error::conflict(refusal))
}
