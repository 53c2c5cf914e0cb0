//! Asks the source, without a key, for all that its policy would open here. An account may block what a policy allows.

use backup::{ObjectListed, VersionCursor};
use futures::FutureExt;
use futures::stream::{self, StreamExt, TryStreamExt};
use gateway::foreign::{ForeignPolicy, PolicyOpening, StrangerAction, tag_pairs};
use proto::objects::BucketChange;
use types::{ErrorKind, Result};

use super::state::BucketPass;
use crate::limits::OBJECTS_IN_FLIGHT;

/// What sets the policy as far as the source is seen to follow it; `None` if that is all of it.
pub async fn narrow(bucket: &BucketPass<'_>, written: &[BucketChange]) -> Result<Option<Vec<BucketChange>>> {
    let [BucketChange::Set(name, Some(document))] = written else { return Ok(None) };
    let Some(policy) = ForeignPolicy::parse(document) else { return Ok(Some(Vec::new())) };
    let mut seen = Vec::new();
    for opening in policy.openings() {
        if is_seen(bucket, &opening).await? {
            seen.push(opening);
        }
    }
    Ok(policy.narrowed(&seen).map(|text| match text.is_empty() {
        true => Vec::new(),
        false => vec![BucketChange::Set(name.clone(), Some(text.into()))],
    }))
}

async fn is_seen(bucket: &BucketPass<'_>, opening: &PolicyOpening) -> Result<bool> {
    let (name, value) = match opening.action {
        StrangerAction::Read | StrangerAction::ReadVersion => return are_served(bucket, opening).await,
        StrangerAction::List => ("list-type", "2"),
        StrangerAction::ListVersions => ("versions", ""),
        StrangerAction::Locate => ("location", ""),
    };
    for prefix in &opening.prefixes {
        let mut query = vec![(name, value.to_owned())];
        if opening.action != StrangerAction::Locate {
            query.extend([("prefix", prefix.clone()), ("max-keys", "1".to_owned())]);
        }
        if !bucket.source.answers_stranger(query).await? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether a stranger gets each object that it would open, and there is one. A pass over a prefix opens nothing, so it
/// needs none.
async fn are_served(bucket: &BucketPass<'_>, opening: &PolicyOpening) -> Result<bool> {
    let (mut next, mut has_proof) = (Some(VersionCursor::default()), !bucket.prefix.is_empty());
    while let Some(after) = next {
        let page = bucket.source.list_versions(bucket.prefix, &after).await?;
        let asked = Vec::from_iter(page.versions.iter().map(|it| is_served(bucket, opening, it).boxed()));
        let answers: Vec<Option<bool>> =
            stream::iter(asked).buffer_unordered(OBJECTS_IN_FLIGHT).boxed().try_collect().await?;
        if answers.contains(&Some(false)) {
            return Ok(false);
        }
        has_proof |= answers.contains(&Some(true));
        next = page.next;
    }
    Ok(has_proof)
}

/// `None` for a version that would stay closed here, or that is gone.
async fn is_served(
    bucket: &BucketPass<'_>,
    opening: &PolicyOpening,
    listed: &ObjectListed,
) -> Result<Option<bool>> {
    let (source, by_id) = (&bucket.source, opening.action == StrangerAction::ReadVersion);
    if listed.content.is_none() || !(by_id || listed.is_latest) {
        return Ok(None);
    }
    let name = (listed.key.as_str(), by_id.then_some(listed.id.as_str()));
    let tagging = if opening.needs_tags() { source.tags(name).await? } else { None };
    let tags = tagging.as_deref().map_or(Ok(Vec::new()), tag_pairs);
    if tags.is_ok_and(|tags| !opening.reaches(&format!("{}/{}", bucket.name, listed.key), tags)) {
        return Ok(None);
    }
    if source.serves_stranger(name).await? {
        return Ok(Some(true));
    }
    let is_gone = source.head(name).await.is_err_and(|e| e.kind() == ErrorKind::NotFound);
    Ok((!is_gone).then_some(false))
}
