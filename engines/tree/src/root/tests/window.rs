//! An upgrade adds a protection window, unless somebody has chosen one or none (I-WINDOW).

use proto::command::{LEVEL_KEEP, LEVEL_NEWEST};
use proto::protection::ProtectionSettings;

use super::*;

#[test]
fn an_upgrade_adds_a_window_unless_one_was_chosen() {
    const WEEK_MS: u64 = 7 * 86_400_000;
    // Each earlier change, as its window and whether it audits reads.
    for (changes, want) in [
        (vec![], (WEEK_MS, true)),
        (vec![(0, true)], (WEEK_MS, true)),
        (vec![(0, false)], (0, false)),
        (vec![(WEEK_MS, false), (0, false), (0, true)], (0, false)),
        (vec![(5, false)], (5, false)),
    ] {
        let bench = Bench::new(1);
        bench.apply_bytes(&Logged::set_level(LEVEL_KEEP)).unwrap();
        for (version, (window_ms, audits_reads)) in (1..).zip(changes.clone()) {
            let settings = ProtectionSettings { version, window_ms, earlier: None, audits_reads };
            bench.ok::<()>(RootCommand::Protect(settings));
        }
        let before = protection(&bench.0).unwrap();
        bench.apply_bytes(&Logged::set_level(LEVEL_NEWEST)).unwrap();
        let after = protection(&bench.0).unwrap();
        assert_eq!((after.window_ms, after.is_added()), want, "{changes:?}");
        assert_eq!(after.audits_reads, before.audits_reads);
    }
}

#[test]
fn a_new_cluster_gets_none_by_reaching_the_level() {
    let bench = Bench::empty();
    bench.apply_bytes(&Logged::set_level(LEVEL_NEWEST)).unwrap();
    bench.ok::<ClusterId>(RootCommand::Bootstrap(Box::new(bootstrap())));
    assert_eq!(protection(&bench.0), Ok(ProtectionSettings::default()));
}
