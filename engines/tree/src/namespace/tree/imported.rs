//! Holds an import to the versions that it has brought itself (I-IMPORT).

use proto::imported_objects::NULL_VERSION;
use proto::objects::{ObjectOp, Versioning};
use types::{Error, ObjectVersion};

use super::Tree;
use crate::failure::{Failure, refuse};
use crate::namespace::objects::imported::name_of;
use crate::namespace::objects::read::{find, newest};
use crate::namespace::objects::row::BucketRow;

impl Tree<'_, '_> {
    /// Refuses an import's operation if it would cover, change or delete a version that was written here. Otherwise
    /// returns the bucket as the operation must see it: the source decides whether a version is the null version.
    pub(super) fn admit_import(&self, bucket: BucketRow, op: &ObjectOp) -> Result<BucketRow, Failure> {
        let Some(provenance) = &self.provenance else { return Ok(bucket) };
        let (state, namespace, key) = (&*self.state, self.namespace, op.key());
        let is_null = provenance.version_name.as_deref() == Some(NULL_VERSION);
        let touched = match op {
            ObjectOp::Delete { version: Some(version), .. }
            | ObjectOp::Describe { version: Some(version), .. } => {
                [find(state, namespace, key, *version)?, None]
            }
            ObjectOp::Put { .. } | ObjectOp::Delete { .. } if is_null => {
                [newest(state, namespace, key)?, find(state, namespace, key, ObjectVersion::Null)?]
            }
            ObjectOp::Put { .. } | ObjectOp::Delete { .. } if bucket.versioning != Versioning::Never => {
                [newest(state, namespace, key)?, None]
            }
            _ => return refuse(Error::invalid("it has versions, but its bucket has none: import again")),
        };
        for (version, _) in touched.into_iter().flatten() {
            if name_of(state, namespace, version)?.is_none() {
                return refuse(Error::exists(
                    "it was written or deleted here, so the source's change was left out",
                ));
            }
        }
        Ok(BucketRow { versioning: if is_null { Versioning::Suspended } else { Versioning::On }, ..bucket })
    }
}
