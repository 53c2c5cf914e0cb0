//! Makes changes that name paths depend on the inodes that those paths lead to (I-CAS).
//!
//! Another device may just have given a directory's path to a different one. So the changes go in one atomic batch with
//! a check of each premise: a rename onto itself, which changes nothing.

use std::collections::BTreeMap;

use proto::namespace::{Done, Expect, Mode, Op};
use types::{InodeId, Path, Result};

/// Paths, with the inodes that they must lead to. Each takes the place of one operation in a batch.
pub type Premises = BTreeMap<Path, InodeId>;

/// Sends `ops` through `write` if the premises hold, and returns a result for each.
pub async fn write_if<Fut: Future<Output = Result<Vec<Result<Done>>>>>(
    premises: Premises,
    mode: Mode,
    ops: Vec<Op>,
    write: impl Fn(Mode, Vec<Op>) -> Fut,
) -> Result<Vec<Result<Done>>> {
    let check = |(path, inode): (Path, InodeId)| Op::Rename {
        source: path.clone(),
        expect: Expect::Inode(inode),
        target: path,
        replace: Expect::Absent,
    };
    let checks: Vec<Op> = premises.into_iter().map(check).collect();
    if checks.is_empty() {
        return write(mode, ops).await;
    }
    let results = write(Mode::Atomic, [&checks[..], &ops].concat()).await?;
    if results.iter().all(Result::is_ok) {
        return Ok(results.into_iter().skip(checks.len()).collect());
    }
    // If the premises hold, one refused operation must not hold up the others.
    match write(Mode::PerItem, checks).await?.into_iter().find_map(Result::err) {
        Some(error) => Ok(vec![Err(error); ops.len()]),
        None => write(mode, ops).await,
    }
}
