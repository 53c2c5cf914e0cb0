//! What all steps of a bucket's pass share.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex};

use backup::BucketReader;
use tokio::sync::OnceCell;
use types::{Login, NamespaceName, ObjectKey, ObjectVersion};

use crate::home::Home;
use crate::pass::Pass;

/// An imported version that the source no longer has, with its id there.
pub struct Leftover(pub ObjectKey, pub String, pub ObjectVersion);

pub struct BucketPass<'a> {
    pub pass: &'a Pass,
    pub name: &'a NamespaceName,
    pub prefix: &'a str,
    pub source: Arc<BucketReader>,
    pub owner: Login,
    /// The bucket here, which has its notes. Only a preview may lack one.
    pub home: Home,
    /// Whether the source's key may read tags and locks, which it would otherwise leave out in silence.
    pub probe: OnceCell<()>,
    /// Something here is not known to be as in the source.
    pub differs: AtomicBool,
    pub leftovers: Mutex<Vec<Leftover>>,
}

impl BucketPass<'_> {
    pub fn note_difference(&self) {
        self.differs.store(true, Relaxed);
    }
}
