//! What a pass did, and all that it could not do as the source says.

use std::collections::BTreeMap;

use types::Error;

use crate::limits::FINDING_COUNT_MAX;

/// What a report counts. In a preview, that is what a pass would do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Count {
    /// Accounts that were created or disabled.
    Accounts,
    /// Passwords that were set.
    Passwords,
    /// Groups that were created or changed.
    Groups,
    /// New folders.
    Folders,
    /// New files.
    Files,
    /// New versions, also of new files.
    Versions,
    /// Their size.
    Bytes,
    /// Files and folders that were moved or renamed.
    Moved,
    /// Those that went to the trash.
    Removed,
    /// Versions of objects that were deleted.
    Deleted,
    /// Settings of a bucket, and tags and locks of its objects, that were changed.
    Settings,
    /// New grants and links.
    Shared,
    /// Those that have ended.
    Revoked,
    /// Files that needed nothing.
    Unchanged,
    /// Files that were changed or deleted here, and stay so.
    Spared,
    /// Items that were left out because their folder or their owner was.
    Skipped,
}

/// Why an item is in a report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FindingKind {
    /// It was not imported.
    Failed,
    /// A verification found it different.
    Differs,
    /// The source no longer has it, and its removal needs consent.
    Pending,
    /// It was changed here, so the source's change was left out.
    Kept,
    /// It has no equivalent, and arrived in another form.
    Adapted,
}

/// Something that its administrator should read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Why it is listed.
    pub kind: FindingKind,
    /// The line or the path.
    pub subject: String,
    /// What happened, and what to do.
    pub text: String,
}

/// The outcome of a pass.
#[derive(Clone, Debug, Default)]
pub struct ImportReport {
    /// Without those that are 0.
    pub counts: BTreeMap<Count, u64>,
    /// The first of each kind.
    pub findings: Vec<Finding>,
    /// How many there are of each kind, listed or not.
    pub finding_counts: BTreeMap<FindingKind, u64>,
    /// Why the pass has ended early.
    pub stopped: Option<Error>,
}

impl ImportReport {
    pub(crate) fn add(&mut self, count: Count, more: u64) {
        if more > 0 {
            *self.counts.entry(count).or_default() += more;
        }
    }

    pub(crate) fn note(&mut self, kind: FindingKind, subject: &str, text: &str) {
        let count = self.finding_counts.entry(kind).or_default();
        *count += 1;
        if *count <= FINDING_COUNT_MAX as u64 {
            self.findings.push(Finding { kind, subject: subject.to_owned(), text: text.to_owned() });
        }
    }
}
