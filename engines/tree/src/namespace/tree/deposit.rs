//! Changes by somebody who may only add files. Their outcome does not depend on what is there already.

use proto::namespace::{Attributes, Done, Expect, Kind, Op};
use types::{InodeId, Name, Nanos, Path, Seq, numbered};

use super::Tree;
use crate::failure::Failure;
use crate::limits::DEPOSIT_NUMBER_MAX;

impl Tree<'_, '_> {
    /// Like [`Tree::apply`], but creates missing folders, uses existing ones, and numbers any other name that is taken.
    pub fn deposit(&mut self, op: Op) -> Result<Done, Failure> {
        match op {
            op if self.bucket.is_some() => self.apply(op),
            Op::Mkdir { path, attributes, .. } => {
                let path = self.free_path(&path, Kind::Dir)?;
                let done = self.apply(Op::Mkdir { path, parents: true, attributes })?;
                // Either would tell a new folder from an old one.
                Ok(Done { inode: InodeId(0), seq: Seq(0), ..done })
            }
            Op::CommitVersion { path, expect: Expect::Absent, content, attributes } => {
                let path = self.free_path(&path, Kind::File)?;
                if let Some((parent, _)) = path.split_last() {
                    let attributes = Attributes::at(Nanos::from(self.time));
                    self.apply(Op::Mkdir { path: parent, parents: true, attributes })?;
                }
                self.apply(Op::CommitVersion { path, expect: Expect::Absent, content, attributes })
            }
            op => self.apply(op),
        }
    }

    /// The path that is most like `wanted` and at which an entry of this kind can be.
    fn free_path(&self, wanted: &Path, kind: Kind) -> Result<Path, Failure> {
        let (mut path, mut dir) = (Path::root(), Some(self.row.root));
        for (depth, first) in wanted.names().iter().enumerate() {
            let is_dir = kind == Kind::Dir || depth + 1 < wanted.names().len();
            // Beyond that, the journal position is a number that is hardly ever taken.
            let mut numbers = (2..=DEPOSIT_NUMBER_MAX).chain(DEPOSIT_NUMBER_MAX + self.row.seq.0..);
            let mut name = first.clone();
            dir = loop {
                match dir.map(|dir| self.dirent(dir, &name)).transpose()?.flatten() {
                    None => break None,
                    Some(row) if is_dir && row.kind == Kind::Dir => break Some(row.inode),
                    Some(_) => {
                        let number = numbers.next().expect("the range has no end");
                        name = Name::parse(&numbered(first.as_str(), number)).map_err(Failure::Refused)?;
                    }
                }
            };
            path = path.join(name).map_err(Failure::Refused)?;
        }
        Ok(path)
    }
}
