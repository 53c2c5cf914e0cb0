//! The planner's decisions as a table, and the invariants (I-SYNC) on random trees.

use env::Random;
use expect_test::{Expect, expect};
use proto::namespace::Kind;

use super::model::Model;
use super::{Plan, Step};
use crate::item::{ItemId, Location, ROOT, Side};
use crate::trees::Trees;

/// Runs a user's commands: `dir/` and `file:content` create or write, `mv a b`, `rm a`, `chmod a`, and for this
/// device `exclude a` and `mount a`.
fn run(model: &mut Model, side: Side, script: &str) {
    let find = |model: &Model, path: &str| {
        model.on(side).into_iter().find(|id| model.path(side, *id).unwrap() == path)
    };
    let locate = |model: &Model, path: &str| match path.rsplit_once('/') {
        Some((dir, name)) => Location { parent: find(model, dir).unwrap(), name: name.into() },
        None => Location { parent: ROOT, name: path.into() },
    };
    for command in script.split(", ").filter(|command| !command.is_empty()) {
        let words: Vec<&str> = command.split([' ', ':']).collect();
        let id = words.get(1).and_then(|path| find(model, path));
        match words[..] {
            ["mv", _, to] => model.rename(side, id.unwrap(), locate(model, to)),
            ["rm", _] => model.delete(side, id.unwrap()),
            ["chmod", _] => model.change(side, id.unwrap(), |node| node.is_executable = true),
            ["exclude", _] => model.edit(id.unwrap(), |item| item.is_excluded = true).unwrap(),
            ["mount", _] => model.mount(id.unwrap()),
            [path, content] => match find(model, path) {
                Some(id) => model.write(side, id, content.parse().unwrap()),
                None => _ = model.create(side, locate(model, path), content.parse().ok()).unwrap(),
            },
            _ => _ = model.create(side, locate(model, command.trim_end_matches('/')), None).unwrap(),
        }
    }
}

/// Checks that every order of steps leads to the same trees.
#[track_caller]
fn check_on(ignores_case: bool, [base, local, remote]: [&str; 3], want: &Expect) {
    for seed in 0..20 {
        let (mut model, random) = (Model::default(), Random::seeded(seed));
        model.rules.ignores_case = ignores_case;
        run(&mut model, Side::Remote, base);
        model.settle(&random);
        run(&mut model, Side::Local, local);
        run(&mut model, Side::Remote, remote);
        model.settle(&random);
        let [local, remote] = [Side::Local, Side::Remote].map(|side| model.listing(side).join(" "));
        let trees = if local == remote { local } else { format!("local {local}; remote {remote}") };
        let conflicts: String =
            model.conflicts.iter().map(|content| format!("; conflict {content}")).collect();
        want.assert_eq(&format!("{trees}{conflicts}"));
    }
}

#[track_caller]
fn check(base: &str, local: &str, remote: &str, want: Expect) {
    check_on(false, [base, local, remote], &want);
}

#[test]
fn attributes_merge_independently() {
    check("a:1", "mv a b", "a:2", expect!["b:2"]);
    check("a:1", "chmod a", "a:2, mv a b", expect!["b:2*"]);
    check("d/, d/a:1", "d/a:2, d/b:3", "mv d e", expect!["e/ e/a:2 e/b:3"]);
    check("a:1", "mv a b", "mv a c", expect!["c:1"]);
}

#[test]
fn only_different_content_conflicts() {
    check("a:1", "a:2", "a:2", expect!["a:2"]);
    check("a:1", "a:2", "a:3", expect!["a:3; conflict 2"]);
    check("a:1", "a:1", "a:3", expect!["a:3"]);
    check("", "d/, d/a:1, d/b:2, d/c:3", "d/, d/a:1, d/c:4", expect!["d/ d/a:1 d/b:2 d/c:4; conflict 3"]);
}

#[test]
fn a_deletion_never_beats_an_edit_or_a_move() {
    check("a:1", "rm a", "a:2", expect!["a:2"]);
    check("a:1", "a:2", "rm a", expect!["a:2"]);
    check("a:1", "a:1", "rm a", expect![""]);
    check("d/, d/e/, d/e/a:1, d/b:2", "rm d", "d/e/a:3", expect!["d/ d/e/ d/e/a:3"]);
    check("d/, d/a:1", "d/b:2", "rm d", expect!["d/ d/b:2"]);
    check("d/, d/e/, d/e/a:1, d/b:2", "mv d/e e", "rm d", expect!["e/ e/a:1"]);
}

#[test]
fn swaps_chains_and_inversions_keep_identities() {
    check("a:1, b:2", "mv a t, mv b a, mv t b", "a:3", expect!["a:2 b:3"]);
    check("a:1, b:2", "a:3", "mv b c, mv a b", expect!["b:3 c:2"]);
    check("a/, a/b/, a/b/f:1", "mv a/b b, mv a b/a", "", expect!["b/ b/a/ b/f:1"]);
    check("a/, a/f:1", "", "mv a/f t, rm a, mv t a", expect!["a:1"]);
}

#[test]
fn in_a_move_cycle_the_cluster_wins() {
    check("a/, b/", "mv a b/a", "mv b a/b", expect!["a/ a/b/"]);
}

#[test]
fn different_items_with_one_name_are_both_kept() {
    check("", "x:1", "x/", expect!["x (2):1 x/"]);
    check("a:1, b:2", "mv a c", "mv b c", expect!["c (2):1 c:2"]);
    check("a:1", "rm a, a/", "a:2", expect!["a (2)/ a:2"]);
}

#[test]
fn names_that_differ_in_case_are_separated_once() {
    check_on(true, ["a:1", "", "mv a A"], &expect!["A:1"]);
    check_on(true, ["a:1", "mv a A", "a:2"], &expect!["A:2"]);
    check_on(true, ["a:1", "", "A:2"], &expect!["A (2):2 a:1"]);
    check_on(true, ["", "a:1", "A:1"], &expect!["A:1"]);
}

#[test]
fn an_excluded_directory_goes_only_after_its_changes_are_uploaded() {
    check("d/, d/a:1, b:2", "d/a:3, d/c:4, exclude d", "", expect!["local b:2; remote b:2 d/ d/a:3 d/c:4"]);
    check("d/, d/e/, d/e/a:1, exclude d/e", "rm d", "", expect!["local d/; remote d/ d/e/ d/e/a:1"]);
}

#[test]
fn deleting_a_shared_folder_only_leaves_it() {
    let (mut model, random) = (Model::default(), Random::seeded(1));
    run(&mut model, Side::Remote, "s/, mount s, s/a:1, s/b:2");
    model.settle(&random);
    run(&mut model, Side::Local, "mv s/a a, rm s");
    model.log.clear();
    model.settle(&random);
    assert_eq!(model.listing(Side::Remote), ["a:1"]);
    let deletions: Vec<_> = model.log.iter().filter(|(_, step)| matches!(step, Step::Delete(_))).collect();
    assert_eq!(deletions, [&(ItemId(1), Step::Delete(Side::Remote))]);
}

#[test]
fn a_move_between_namespaces_deletes_only_after_the_copy_exists() {
    let (mut model, random) = (Model::default(), Random::seeded(1));
    run(&mut model, Side::Remote, "s/, mount s, a:1");
    model.settle(&random);
    run(&mut model, Side::Local, "mv a s/a");
    let original = model.on(Side::Remote)[1];
    model.process_item(original);
    assert!(matches!(model.process_item(original), Plan::Wait(_)));
    model.settle(&random);
    assert_eq!(model.listing(Side::Remote), ["s/", "s/a:1"]);
}

/// One random change. Few names and small trees make the two sides' changes collide.
fn perturb(model: &mut Model, side: Side, random: &Random, content: &mut u8) {
    let pick = |ids: &[ItemId]| ids.get(random.below(ids.len().max(1) as u64) as usize).copied();
    let (dirs, files): (Vec<_>, Vec<_>) =
        model.on(side).into_iter().partition(|id| model.items[id].kind == Kind::Dir);
    let parent = pick(&[&[ROOT], &dirs[..]].concat()).unwrap();
    let at = Location { parent, name: ["a", "b", "c", "A"][random.below(4) as usize].into() };
    *content += 1;
    match (random.below(12), pick(&model.on(side)), pick(&files)) {
        (0..2, ..) => _ = model.create(side, at, None),
        (2..4, ..) => _ = model.create(side, at, Some(*content)),
        (4..8, Some(id), _) => model.rename(side, id, at),
        (8, Some(id), _) => model.delete(side, id),
        (9, _, Some(id)) => model.change(side, id, |node| node.is_executable ^= true),
        (_, _, Some(id)) => model.write(side, id, *content),
        _ => {}
    }
}

fn random_case(seed: u64) {
    let (mut model, random, mut content) = (Model::default(), Random::seeded(seed), 0);
    model.rules.ignores_case = random.below(4) == 0;
    (0..random.below(24)).for_each(|_| perturb(&mut model, Side::Local, &random, &mut content));
    model.settle(&random);
    let dirs: Vec<_> =
        model.items.iter().filter(|(_, item)| item.kind == Kind::Dir).map(|(id, _)| *id).collect();
    let special = dirs.get(random.below(12) as usize).copied();
    match (special, random.below(2)) {
        (Some(id), 0) => model.mount(id),
        (Some(id), _) => model.edit(id, |item| item.is_excluded = true).unwrap(),
        _ => {}
    }
    let sides =
        [&[Side::Local][..], &[Side::Remote], &[Side::Local, Side::Remote]][random.below(6).min(2) as usize];
    let is_interleaved = sides.len() == 2 && random.below(2) == 0;
    model.log.clear();
    let before = model.clone();
    for _ in 0..random.below(14) {
        perturb(&mut model, sides[random.below(sides.len() as u64) as usize], &random, &mut content);
        // Users keep working while sync is halfway done, which is also what a crash leaves behind.
        for _ in 0..if is_interleaved { random.below(6) } else { 0 } {
            let id = model.items.keys().nth(random.below(model.items.len() as u64 + 1) as usize).copied();
            let _: Option<Plan> = id.map(|id| model.process_item(id));
        }
    }
    let changed = model.clone();
    model.settle(&random);

    for (id, item) in &model.items {
        assert!(
            if model.is_excluded(*id).unwrap() { item.local.is_none() } else { item.is_synced() },
            "{item:?}"
        );
    }
    let kept: Vec<u8> = model.items.values().filter_map(|item| model.content(Side::Remote, item)).collect();
    let lost: Vec<_> = model
        .live
        .iter()
        .filter(|content| !kept.contains(content) && !model.conflicts.contains(content))
        .collect();
    assert!(lost.is_empty(), "contents {lost:?} are lost");
    if special.is_some() || (model.rules.ignores_case && sides != [Side::Local]) {
        return;
    }
    if let [side] = sides {
        assert_eq!(
            model.listing(side.other()),
            changed.listing(*side),
            "one side's changes are copied exactly"
        );
        assert!(model.conflicts.is_empty());
    }
    for (id, step) in model.log.iter().filter(|_| !is_interleaved) {
        let is_untouched = before.items.get(id).is_some_and(|item| changed.items.get(id) == Some(item));
        assert!(!is_untouched, "no user changed {id:?}, but sync did: {step:?}");
    }
}

/// `SYNC_CASES=1000000` is the nightly run.
#[test]
fn random_changes_converge_without_loss() {
    let count = std::env::var("SYNC_CASES").map_or(20_000, |count| count.parse().unwrap());
    for seed in 0..count {
        assert!(std::panic::catch_unwind(|| random_case(seed)).is_ok(), "seed {seed}");
    }
}
