//! Plans stay within their fault budget and cover every fault.

use std::collections::{BTreeMap, BTreeSet};

use types::limits::CLOCK_SKEW_MAX;

use super::*;

#[test]
fn a_seed_has_one_plan_and_seeds_differ() {
    let options = PlanOptions::default();
    assert_eq!(Plan::draw(7, &options), Plan::draw(7, &options));
    assert_ne!(Plan::draw(7, &options).schedule, Plan::draw(8, &options).schedule);
}

#[test]
fn plans_stay_within_the_budget() {
    for seed in 0..300 {
        let plan = Plan::draw(seed, &PlanOptions::default());
        let is_voter = |node: &NodeId| node.0 <= plan.shape.meta;
        let mut metadata_faults = 0;
        let (mut damaged, mut skews) = (BTreeSet::new(), BTreeMap::from([(NodeId(1), 0)]));
        for scheduled in &plan.schedule {
            match &scheduled.fault {
                Fault::Crash(nodes) | Fault::Split(nodes) => {
                    let voters = nodes.iter().filter(|node| is_voter(node)).count();
                    let most = if matches!(scheduled.fault, Fault::Split(_)) { 1 } else { 2 };
                    assert!(nodes.len() <= 2 && voters <= most, "{scheduled}");
                    assert!(nodes.len() < 2 || nodes[0] != nodes[1], "{scheduled}");
                }
                Fault::CutOneWay(from, to) => assert_ne!(from, to),
                Fault::ClockJump(node, ms) => *skews.entry(*node).or_insert(0) += ms,
                Fault::WriteError(node)
                | Fault::ShortWrite(node)
                | Fault::BitRot(node, _)
                | Fault::Misdirect(node, _)
                | Fault::LostSegments(node, _)
                | Fault::StoreErrors(node, _) => {
                    assert!(!is_voter(node), "{scheduled}");
                    damaged.insert(*node);
                }
                Fault::Metadata(nodes, damage) => {
                    assert!(nodes.iter().all(is_voter), "{scheduled}");
                    assert!(
                        nodes.len() == 1 || (nodes.len() == 2 && damage.affects_only_states()),
                        "{scheduled}"
                    );
                    assert!(nodes.len() == 1 || nodes[0] != nodes[1], "{scheduled}");
                    metadata_faults += 1;
                    damaged.extend(nodes.iter().filter(|_| *damage == MetadataDamage::NodeRolledBack));
                }
                Fault::MetadataBehind(node, behind, damage) => {
                    assert!(node != behind && [node, behind].iter().all(|node| node.0 <= 3), "{scheduled}");
                    assert!(
                        matches!(
                            damage,
                            MetadataDamage::Lost | MetadataDamage::LogLost | MetadataDamage::RolledBack
                        ),
                        "{scheduled}"
                    );
                    metadata_faults += 1;
                }
                _ => {}
            }
        }
        damaged.extend(plan.gone());
        let voters_gone = plan.gone().into_iter().filter(is_voter).count();
        assert!(metadata_faults + voters_gone <= 1, "seed {seed}: more than one voter loses data");
        assert!(damaged.len() <= 2, "seed {seed}");
        let (least, most) = (skews.values().min().unwrap(), skews.values().max().unwrap());
        assert!(most - least <= CLOCK_SKEW_MAX.as_millis() as i64, "seed {seed}: {skews:?}");
        let end = |scheduled: &ScheduledFault| scheduled.at_ms + scheduled.fault.lead_ms() + scheduled.for_ms;
        let ends = plan.schedule.windows(2).all(|two| end(&two[0]) < two[1].at_ms);
        assert!(ends, "seed {seed}: two faults at once");
    }
}

#[test]
fn permanent_losses_come_last_and_leave_enough_nodes() {
    for (kind, count) in [(FaultKind::Voter, 1), (FaultKind::Loss, 2)] {
        let kinds = FaultKind::ALL.into_iter().filter(|other| !other.is_permanent()).chain([kind]).collect();
        let options = PlanOptions { kinds, ..PlanOptions::default() };
        let plans = (0..100).map(|seed| Plan::draw(seed, &options));
        let plans = Vec::from_iter(plans.filter(|plan| !plan.gone().is_empty()));
        assert!((5..60).contains(&plans.len()), "{} of 100 seeds lose nodes", plans.len());
        for plan in plans {
            let (last, before) = plan.schedule.split_last().unwrap();
            assert!(last.at_ms >= 60_000 && last.fault.gone().len() == count, "{last}");
            assert!(before.iter().all(|scheduled| scheduled.fault.gone().is_empty()), "{}", plan.seed);
        }
    }
}

#[test]
fn every_kind_is_drawn_and_can_be_left_out() {
    let word = |what: &dyn std::fmt::Debug| {
        format!("{what:?}").chars().take_while(char::is_ascii_alphabetic).collect::<String>()
    };
    let kinds: BTreeSet<String> = (0..100)
        .flat_map(|seed| Plan::draw(seed, &PlanOptions::default()).schedule)
        .flat_map(|scheduled| match scheduled.fault {
            Fault::Metadata(_, damage) | Fault::MetadataBehind(_, _, damage) => {
                vec![word(&scheduled.fault), word(&damage)]
            }
            fault => vec![word(&fault)],
        })
        .collect();
    assert_eq!(kinds.len(), 30 + 7, "{kinds:?}");
    let only = PlanOptions { kinds: vec![FaultKind::Pause], ..PlanOptions::default() };
    for scheduled in (0..20).flat_map(|seed| Plan::draw(seed, &only).schedule) {
        let is_pause =
            matches!(scheduled.fault, Fault::Pause(_) | Fault::Suspend(_) | Fault::SuspendLeader(_));
        assert!(is_pause, "{scheduled}");
    }
    let all = Plan::draw(3, &PlanOptions::default());
    let fewer = Plan::draw(3, &PlanOptions { without: vec![0], ..PlanOptions::default() });
    assert_eq!(fewer.schedule, all.schedule[1..]);
    assert_eq!(FaultKind::parse("diskrot"), Some(FaultKind::DiskRot));
    assert_eq!(FaultKind::parse("x"), None);
}
