//! Copies a file between namespaces by sharing its chunks; no data moves.

use proto::namespace::{Done, Expect, NewContent, Op};
use types::limits::MIB;
use types::{Error, ErrorCode, Path, Result, VersionId};

use crate::blocks::Blocks;
use crate::namespace::Namespace;

/// A concurrent GC cycle can invalidate the receipts, but is unlikely to do so on consecutive attempts.
const ATTEMPTS: usize = 3;

impl Namespace {
    /// Atomically copies a version (by default the newest) of a file in `source` to `target`. Returns
    /// `Invalid` across tenants, which never share data.
    pub async fn copy_from(
        &self,
        blocks: &Blocks,
        (source, path, version): (&Self, &Path, Option<VersionId>),
        (target, expect): (&Path, Expect),
    ) -> Result<Done> {
        if source.scope().await? != self.scope().await? {
            return Err(Error::invalid(format!(
                "{path} belongs to another tenant: fetch it with `cloudsync get`, and store it with `cloudsync put`"
            )));
        }
        let opened = source.open_version(path, version).await?;
        let attributes = opened.version.attributes;
        for attempt in 1.. {
            let content = match opened.version.target.as_str() {
                "" => {
                    let receipts = blocks.refer(&[(&opened.manifest, &opened.tickets)]).await?.remove(0);
                    NewContent::File { manifest: opened.manifest.clone(), receipts }
                }
                target => NewContent::Symlink { target: target.to_owned() },
            };
            let op =
                Op::CommitVersion { path: target.clone(), expect, content, attributes: attributes.clone() };
            match self.apply(op, MIB / 16).await {
                Err(e) if e.code() == Some(ErrorCode::ReceiptIsOld) && attempt < ATTEMPTS => {}
                done => return done,
            }
        }
        unreachable!("the loop ends by returning")
    }
}
