//! Checks that objects match their acknowledged writes. Pure.

use std::collections::{BTreeMap, BTreeSet};

use crate::objects::ObjectHistory;
use crate::verdict::{CheckResult, Invariant};

/// I-ACK, I-LIN and I-CAS for objects.
pub fn objects(object_history: &ObjectHistory) -> [CheckResult; 3] {
    let mut kept = CheckResult::new(Invariant::Ack, "every object matches its acknowledged writes");
    let mut read = CheckResult::new(
        Invariant::Lin,
        "reads return the last write, and no request is refused without cause",
    );
    let mut once = CheckResult::new(Invariant::Cas, "only one of several competing creates succeeds");
    for sighting in &object_history.sightings {
        let verdict = if sighting.is_last { &mut kept } else { &mut read };
        let (key, allowed_states, found) = (&sighting.key, &sighting.allowed_states, &sighting.found);
        verdict.judge(match allowed_states.contains(found) {
            true => Ok(()),
            false => Err(format!("object {key} is {found:?}, and not one of {allowed_states:?}")),
        });
    }
    object_history.refused.iter().for_each(|refused| read.judge(Err(refused.clone())));
    let mut winners: BTreeMap<&str, usize> = BTreeMap::new();
    object_history.created.iter().for_each(|(key, _)| *winners.entry(key).or_default() += 1);
    for key in object_history.attempted_keys.iter().collect::<BTreeSet<_>>() {
        once.judge(match winners.get(&key[..]).copied().unwrap_or(0) {
            0 | 1 => Ok(()),
            count => Err(format!("{count} clients have created object {key}")),
        });
    }
    [kept, read, once]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::content::Hash;
    use crate::objects::Sighting;

    #[test]
    fn acknowledged_objects_exist_and_are_created_once() {
        let [a, b] = [1, 2].map(|byte| Some(Hash([byte; 32])));
        let sighting = |allowed_states: &[_], found, is_last| Sighting {
            key: "k".to_owned(),
            allowed_states: allowed_states.to_vec(),
            found,
            is_last,
        };
        let count = |object_history: &ObjectHistory| {
            objects(object_history).map(|verdict| (verdict.exercised, verdict.violations.len()))
        };
        let good = ObjectHistory {
            sightings: vec![sighting(&[a], a, true), sighting(&[None, b], None, false)],
            created: vec![("s".to_owned(), Hash::default())],
            attempted_keys: vec!["s".to_owned(), "s".to_owned()],
            ..ObjectHistory::default()
        };
        assert_eq!(count(&good), [(1, 0), (1, 0), (1, 0)]);
        let bad = ObjectHistory {
            sightings: vec![sighting(&[a], None, true), sighting(&[None, b], a, false)],
            created: vec![("s".to_owned(), Hash::default()); 2],
            refused: vec!["put k".to_owned()],
            ..good
        };
        assert_eq!(count(&bad), [(1, 1), (2, 2), (1, 1)]);
    }
}
