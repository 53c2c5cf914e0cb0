//! I-ACL: revocations take effect. Pure.

use types::limits::{REVOCATION_CHUNK_GRACE, REVOCATION_LEASE};

use crate::revokes::Right;
use crate::revokes::{AccessKind, Attempt};
use crate::verdict::{CheckResult, Invariant};

/// How long a partitioned node may still honour a ticket.
const CHUNK_MS_MAX: u64 = (REVOCATION_LEASE.as_millis() + REVOCATION_CHUNK_GRACE.as_millis()) as u64;

/// I-ACL: a request begun after a revocation was acknowledged is rejected: immediately by metaservers, and by
/// blockservers once the partition grace period is over.
pub fn revoked(attempts: &[Attempt]) -> [CheckResult; 2] {
    let mut metadata = CheckResult::new(Invariant::Acl, "no access is granted after a revocation");
    let mut chunks = CheckResult::new(Invariant::Acl, "a ticket stops working soon after a revocation");
    for attempt in attempts {
        let verdict = match attempt.access_kind {
            AccessKind::Metadata | AccessKind::SignIn => &mut metadata,
            AccessKind::Chunk if attempt.after_ms > CHUNK_MS_MAX => &mut chunks,
            AccessKind::Chunk => continue,
        };
        verdict.judge(if attempt.is_granted {
            Err(format!("{attempt}, and access was granted"))
        } else {
            Ok(())
        });
    }
    [metadata, chunks]
}

/// The same for the revocation workload, whose first verdict is green only if every kind of right was revoked.
pub fn revoked_in_every_way(attempts: &[Attempt]) -> [CheckResult; 2] {
    let mut verdicts = revoked(attempts);
    let was_tried =
        |lost| attempts.iter().any(|one| one.lost == lost && one.access_kind != AccessKind::Chunk);
    if !Right::ALL.into_iter().all(was_tried) {
        verdicts[0].exercised = 0;
    }
    verdicts
}

#[cfg(test)]
mod tests {
    use types::NodeId;

    use super::*;

    /// Takes attempts (target, delay after revocation, admitted) and checks the exercise and violation
    /// counts.
    #[track_caller]
    fn check(attempts: &[(AccessKind, u64, bool)], want: [(u64, usize); 2]) {
        let attempt = |(access_kind, after_ms, is_granted): &(AccessKind, u64, bool)| Attempt {
            access_kind: *access_kind,
            node: Some(NodeId(1)),
            lost: Right::Grant,
            after_ms: *after_ms,
            is_granted: *is_granted,
        };
        let found = revoked(&attempts.iter().map(attempt).collect::<Vec<_>>());
        assert_eq!(found.map(|verdict| (verdict.exercised, verdict.violations.len())), want, "{attempts:?}");
    }

    #[test]
    fn a_kind_of_revocation_that_was_left_out_makes_the_verdict_grey() {
        let all = Right::ALL.map(|lost| Attempt {
            access_kind: AccessKind::Metadata,
            node: None,
            lost,
            after_ms: 0,
            is_granted: false,
        });
        assert_eq!([&all[..], &all[1..]].map(|attempts| revoked_in_every_way(attempts)[0].exercised), [4, 0]);
    }

    #[test]
    fn metadata_access_ends_at_once_and_chunk_access_a_little_later() {
        check(&[], [(0, 0), (0, 0)]);
        check(
            &[(AccessKind::Metadata, 0, false), (AccessKind::Chunk, CHUNK_MS_MAX + 1, false)],
            [(1, 0), (1, 0)],
        );
        check(&[(AccessKind::Metadata, 0, true), (AccessKind::SignIn, 9, true)], [(2, 2), (0, 0)]);
        check(&[(AccessKind::Chunk, CHUNK_MS_MAX, true)], [(0, 0), (0, 0)]);
        check(&[(AccessKind::Chunk, CHUNK_MS_MAX + 1, true)], [(0, 0), (1, 1)]);
    }
}
