//! What an import may do to files and objects (I-IMPORT).

use proto::drive::Leaving;
use proto::namespace::{Expect, NewContent, Op, mounted};
use proto::objects::{LockChange, ObjectOp};

/// Whether an import may apply an operation. None copies, replaces an entry, or changes one that it has not seen.
pub fn may_import(op: &Op) -> bool {
    match op {
        Op::CommitVersion { content: NewContent::Symlink { target }, .. } if mounted(target).is_some() => {
            false
        }
        Op::CommitVersion { expect, .. } => matches!(expect, Expect::Absent | Expect::Version(..)),
        Op::Mkdir { .. } | Op::Share { .. } => true,
        Op::Rename { expect, replace, .. }
        | Op::MoveFrom { source: Leaving::Entry(_, expect), replace, .. } => {
            *expect != Expect::Any && *replace == Expect::Absent
        }
        Op::Remove { expect, recursive, .. } => *expect != Expect::Any && !recursive,
        // The bucket itself knows which versions are the import's.
        Op::Object(op) => matches!(
            **op,
            ObjectOp::Put { .. }
                | ObjectOp::Delete { bypass: false, .. }
                | ObjectOp::Describe { bypass: false, .. }
                | ObjectOp::Describe { lock: Some(LockChange::Until { is_soft: false, .. }), .. }
        ),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use proto::namespace::mount_target;
    use types::{InodeId, NamespaceId, Path, VersionId};

    use super::*;

    #[test]
    fn an_import_changes_only_what_it_has_seen() {
        let (path, seen) = (|| Path::parse("/a").unwrap(), Expect::Version(InodeId(2), VersionId(1)));
        let link = |expect, target| Op::CommitVersion {
            path: path(),
            expect,
            content: NewContent::Symlink { target },
            attributes: Default::default(),
        };
        let rename = |expect, replace| Op::Rename { source: path(), expect, target: path(), replace };
        let remove = |expect, recursive| Op::Remove { path: path(), expect, recursive };
        assert!(
            [link(seen, "b".into()), rename(seen, Expect::Absent), remove(seen, false)]
                .iter()
                .all(may_import)
        );
        for op in [
            link(Expect::Any, "b".into()),
            link(Expect::Inode(InodeId(2)), "b".into()),
            link(Expect::Absent, mount_target(NamespaceId(7))),
            rename(Expect::Any, Expect::Absent),
            rename(seen, seen),
            remove(Expect::Any, false),
            remove(seen, true),
            Op::Copy { source: path(), version: None, target: path(), expect: Expect::Absent },
            Op::Undelete { path: path() },
        ] {
            assert!(!may_import(&op), "{op:?}");
        }
    }
}
