//! Changes objects in the shared folders of a folder bucket (I-DRIVE). The cluster itself reads through those.

use std::sync::Arc;

use proto::namespace::{Attributes, Done, Expect, Mode, Op};
use proto::objects::{Condition, ObjectOp};
use types::{Error, ErrorKind, ObjectKey, Path, Result};

use super::Bucket;
use crate::drive::Drive;
use crate::namespace::Namespace;

impl Bucket {
    /// Applies a change again in a nested shared folder, if it was refused because its key leads through one.
    pub(super) async fn or_nested(&self, done: Result<Done>, mut op: ObjectOp) -> Result<Done> {
        if !done.as_ref().is_err_and(|e| e.kind() == ErrorKind::Invalid) {
            return done;
        }
        let (volume, inner) = self.route(op.key()).await?;
        let is_nested = volume.id() != self.namespace.id();
        match (&mut op, inner) {
            (ObjectOp::Put { content, .. }, None) if content.manifest.size == 0 => {
                let mkdir =
                    Op::Mkdir { path: Path::root(), parents: true, attributes: Attributes::default() };
                return volume.apply_all(Mode::Atomic, vec![mkdir]).await?.remove(0);
            }
            (
                ObjectOp::Put { key, .. } | ObjectOp::Delete { key, .. } | ObjectOp::Describe { key, .. },
                Some(inner),
            ) if is_nested => {
                *key = inner;
            }
            (ObjectOp::Rename { source, condition, target, replace }, Some(inner)) => {
                let (from, Some(moved)) = self.route(source).await? else { return done };
                if from.id() != volume.id() {
                    return self.rename_across((&from, &moved, condition), (&volume, &inner, replace)).await;
                }
                (*source, *target) = (moved, inner);
            }
            _ => return done,
        }
        volume.apply_all(Mode::Atomic, vec![Op::Object(Box::new(op))]).await?.remove(0)
    }

    /// The namespace that holds a key, and the key there; `None` for a shared folder itself.
    async fn route(&self, key: &ObjectKey) -> Result<(Arc<Namespace>, Option<ObjectKey>)> {
        let (mut volume, mut inner) = (self.namespace.clone(), key.as_str());
        let first = inner.split_once('/').and_then(|(first, _)| Path::parse(&format!("/{first}")).ok());
        let Some(first) = first else { return Ok((volume, Some(key.clone()))) };
        let drive = Drive::new(self.namespace.clone(), self.blocks.clone());
        let mut mounts = drive.nested_below(self.namespace.id(), &first).await?;
        mounts.sort_by_key(|mount| mount.path.names().len());
        for mount in mounts {
            let Some(rest) = key.as_str().strip_prefix(&format!("{}/", mount.path)[1..]) else { continue };
            if self.is_for_others && self.cluster.list_access(mount.target).await?.is_closed == Some(true) {
                return Err(Error::denied("this key is in a closed folder"));
            }
            (volume, inner) = (drive.handle(mount.target), rest);
        }
        Ok((volume, (!inner.is_empty()).then(|| ObjectKey::parse(inner)).transpose()?))
    }

    async fn rename_across(
        &self,
        (from, source, condition): (&Namespace, &ObjectKey, &Condition),
        (to, target, replace): (&Namespace, &ObjectKey, &Condition),
    ) -> Result<Done> {
        let is_new = *replace == Condition { none_matches: Some("*".to_owned()), ..Condition::default() };
        if *condition != Condition::default() || !(is_new || *replace == Condition::default()) {
            return Err(Error::invalid(
                "a rename into or out of a shared folder takes no condition on an ETag",
            ));
        }
        let [source, target] = [source, target].map(|key| Path::parse(&format!("/{key}")));
        let replace = if is_new { Expect::Absent } else { Expect::Any };
        to.move_from(&self.blocks, (from, &source?), (&target?, replace)).await
    }
}
