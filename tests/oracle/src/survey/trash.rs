//! Restores the whole trash, so that the survey inspects it too.

use proto::namespace::{Expect, Op};
use types::{Error, InodeId, Name, Path, Result};

use crate::session::Session;

/// Directory for restored entries and for those that occupy their paths.
const BACK: &str = "/back";
/// Approximate size of a change in bytes.
const OP_SIZE: usize = 100;

/// Restores these paths, given in removal order. Returns those that failed or came back different.
pub(super) async fn restore_all(session: &Session, trash: &[(Path, InodeId)]) -> Result<Vec<String>> {
    let mut bad_restores = Vec::new();
    let apply = async |op: Op| session.namespace.apply(op, OP_SIZE).await;
    let back = |inode: InodeId| Path::parse(BACK)?.join(Name::parse(&inode.to_string())?);
    apply(Op::Mkdir { path: Path::parse(BACK)?, parents: true, attributes: Default::default() }).await?;
    // The entry most recently removed from a path is restored first.
    for (path, inode) in trash.iter().rev() {
        let (parent, _) = path.split_last().ok_or_else(|| Error::internal("the root was removed"))?;
        apply(Op::Mkdir { path: parent, parents: true, attributes: Default::default() }).await?;
        if let Some(entry) = session.namespace.stat(path).await? {
            apply(mv(path.clone(), back(entry.inode)?)).await?;
        }
        let found = match apply(Op::Undelete { path: path.clone() }).await {
            Ok(done) => done.inode,
            Err(e) if e.is_transient() => return Err(e),
            Err(e) => {
                bad_restores.push(format!("{path} cannot be restored: {e}"));
                continue;
            }
        };
        if found != *inode {
            bad_restores.push(format!("{path} came back as {found}, the journal says {inode}"));
        }
        apply(mv(path.clone(), back(found)?)).await?;
    }
    Ok(bad_restores)
}

fn mv(source: Path, target: Path) -> Op {
    Op::Rename { source, expect: Expect::Any, target, replace: Expect::Absent }
}
