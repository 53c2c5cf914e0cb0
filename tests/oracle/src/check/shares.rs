//! I-ACL for shared folders: exactly the authorized users have access, by any route. Pure.

use crate::shares::{MoveObservation, ShareAttempt, SharesSeen};
use crate::verdict::{CheckResult, Invariant};

/// I-ACL: a grant applies through inheritance and links, at every node, while it lasts. I-ACK: members'
/// writes persist. I-TREE: a moving entry is always complete somewhere.
pub fn shared(shared: &SharesSeen) -> [CheckResult; 4] {
    let SharesSeen { tried, added, observations, end } = shared;
    let [refused, admitted] = rights(tried);
    let mut kept = CheckResult::new(Invariant::Ack, "files that members add to a shared folder persist");
    for (what, is_there) in added {
        kept.judge(if *is_there { Ok(()) } else { Err(format!("{what} is gone")) });
    }
    let mut moved = CheckResult::new(Invariant::Tree, "a moving folder is always complete somewhere");
    observations.iter().for_each(|observation| moved.judge(check_move(observation)));
    end.iter().for_each(|end| moved.judge(end.clone()));
    [refused, admitted, kept, moved]
}

fn rights(all: &[ShareAttempt]) -> [CheckResult; 2] {
    let mut refused = CheckResult::new(Invariant::Acl, "unauthorized users cannot use a shared folder");
    let mut admitted = CheckResult::new(Invariant::Acl, "authorized users can use a shared folder");
    for tried in all {
        let ShareAttempt { is_allowed, is_done, .. } = *tried;
        let verdict = if is_allowed { &mut admitted } else { &mut refused };
        verdict.judge(match (is_allowed, is_done) {
            (false, true) => Err(format!("{tried}, and succeeded")),
            (true, false) => Err(format!("{tried}, and was refused")),
            _ => Ok(()),
        });
    }
    [refused, admitted]
}

/// A moving folder may briefly be in both locations but never in neither. The source was checked first.
fn check_move(observation: &MoveObservation) -> Result<(), String> {
    let MoveObservation { what, at_source, at_target } = observation;
    match (at_source, at_target) {
        (None, None) => Err(format!("{what}: the folder was in neither location")),
        (Some(false), _) | (_, Some(false)) => Err(format!("{what}: a part of it was missing")),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shares::{AccessRoute, Folder, Participant, ShareAction};

    /// Checks each invariant's exercise and violation counts.
    #[track_caller]
    fn check(all: &SharesSeen, want: [(u64, usize); 4]) {
        let found = shared(all).map(|verdict| (verdict.exercised, verdict.violations.len()));
        assert_eq!(found, want, "{all:?}");
    }

    /// Takes (authorized, admitted) pairs.
    fn tried(all: &[(bool, bool)]) -> SharesSeen {
        let (who, folder, action, route) =
            (Participant::Visitor, Folder::Work, ShareAction::Read, AccessRoute::Direct);
        let one = |(is_allowed, is_done): &(bool, bool)| {
            let (is_allowed, is_done) = (*is_allowed, *is_done);
            ShareAttempt { who, folder, action, route, is_allowed, is_done, after_ms: 7 }
        };
        SharesSeen { tried: all.iter().map(one).collect(), ..SharesSeen::default() }
    }

    #[test]
    fn only_authorized_users_get_access() {
        check(&tried(&[]), [(0, 0); 4]);
        check(&tried(&[(true, true), (false, false)]), [(1, 0), (1, 0), (0, 0), (0, 0)]);
        check(&tried(&[(true, false)]), [(0, 0), (1, 1), (0, 0), (0, 0)]);
        check(&tried(&[(false, true), (false, false)]), [(2, 1), (0, 0), (0, 0), (0, 0)]);
    }

    #[test]
    fn nothing_is_lost() {
        let added = vec![("/a".to_owned(), true), ("/b".to_owned(), false)];
        check(&SharesSeen { added, ..SharesSeen::default() }, [(0, 0), (0, 0), (2, 1), (0, 0)]);
        for (at_source, at_target, is_good) in [
            (Some(true), None, true),
            (None, Some(true), true),
            (Some(true), Some(true), true),
            (None, None, false),
            (None, Some(false), false),
            (Some(false), None, false),
        ] {
            let observations = vec![MoveObservation { what: String::new(), at_source, at_target }];
            let want = [(0, 0), (0, 0), (0, 0), (1, usize::from(!is_good))];
            check(&SharesSeen { observations, ..SharesSeen::default() }, want);
        }
        let end = Some(Err("it cannot be read".to_owned()));
        check(&SharesSeen { end, ..SharesSeen::default() }, [(0, 0), (0, 0), (0, 0), (1, 1)]);
    }
}
