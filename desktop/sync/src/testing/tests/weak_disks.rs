//! File systems whose inode numbers, timestamps or events cannot be trusted.

use env::Random;
use env::time::{Duration, sleep};

use super::pair::{Pair, settle, with_pair};
use crate::FolderState::Synced;
use crate::testing::Personality::{Ext4, Fat};

const TWINS: &str = "d/ d/x:1 d/y:2 e/ e/x:3 e/y:4";

/// Files of equal size and time, which are too old to be hashed again for their age.
async fn twins(pair: &mut Pair) {
    ["d", "e"].iter().for_each(|dir| pair.b.mkdir(dir));
    [("d/x", "1"), ("d/y", "2"), ("e/x", "3"), ("e/y", "4")]
        .iter()
        .for_each(|(name, text)| pair.b.write(name, text));
    pair.expect(TWINS).await;
    pair.b.env.clock.jump(86_400_000);
    pair.b.folder().flush().await;
}

async fn remount(pair: &mut Pair, seed: u64, offline: impl FnOnce(&Pair)) {
    pair.b.kill().await;
    offline(pair);
    pair.b.volume.machine().files.remount(&Random::seeded(seed));
    pair.b.start().await;
}

#[test]
fn a_remount_changes_nothing() {
    with_pair(Fat, async |pair| {
        twins(pair).await;
        let records = pair.record_count();
        for seed in 0..20 {
            remount(pair, seed, |_| ()).await;
            pair.expect(TWINS).await;
            assert_eq!((pair.b.status().state, pair.record_count()), (Synced, records));
        }
    });
}

#[test]
fn a_move_is_believed_when_the_content_agrees() {
    for seed in 0..20 {
        with_pair(Fat, async |pair| {
            twins(pair).await;
            let records = pair.record_count();
            remount(pair, seed, |pair| {
                [("d", "q"), ("e", "p"), ("p/x", "z")].iter().for_each(|(old, new)| pair.b.rename(old, new));
            })
            .await;
            pair.expect("p/ p/y:4 q/ q/x:1 q/y:2 z:3").await;
            assert_eq!(pair.record_count(), records + 3);
        });
    }
}

#[test]
fn files_that_look_the_same_may_trade_places() {
    for (seed, is_running) in (0..10).flat_map(|seed| [(seed, false), (seed, true)]) {
        with_pair(Fat, async |pair| {
            twins(pair).await;
            let trade = |pair: &Pair| {
                [("d", "t"), ("e", "d"), ("t", "e"), ("e/y", "e/x")]
                    .iter()
                    .for_each(|(old, new)| pair.b.rename(old, new));
            };
            if is_running {
                trade(pair)
            } else {
                remount(pair, seed, trade).await
            }
            pair.expect("d/ d/x:3 d/y:4 e/ e/x:2").await;
        });
    }
}

#[test]
fn an_edit_that_keeps_size_and_time_is_found_before_the_file_is_replaced() {
    with_pair(Fat, async |pair| {
        twins(pair).await;
        ["d/x", "d/y"].iter().for_each(|name| pair.b.write_unseen(name, "b"));
        pair.a.write("d/x", "a");
        pair.a.remove("d/y");
        pair.expect("d/ d/x:a d/y:b e/ e/x:3 e/y:4").await;
        assert_eq!(pair.b.status().open_conflicts, 1);
    });
}

#[test]
fn an_edit_under_a_clock_that_was_set_back_is_found_at_the_next_start() {
    with_pair(Fat, async |pair| {
        pair.b.write("f", "1");
        settle().await;
        remount(pair, 0, |pair| {
            pair.b.write_unseen("f", "2");
            pair.b.env.clock.jump(7 * 86_400_000);
        })
        .await;
        pair.expect("f:2").await;
    });
}

#[test]
fn a_network_share_is_scanned_without_events() {
    with_pair(Ext4, async |pair| {
        pair.b.volume.machine().files.is_remote = true;
        remount(pair, 0, |_| ()).await;
        settle().await;
        pair.b.write("f", "1");
        pair.expect("f:1").await;
    });
}

#[test]
fn a_slow_copy_to_a_network_share_is_awaited_although_its_writer_is_unseen() {
    with_pair(Ext4, async |pair| {
        pair.b.volume.machine().files.is_remote = true;
        remount(pair, 0, |_| ()).await;
        settle().await;
        for count in 1..=100_usize {
            pair.b.write("film", &".".repeat(count * 40_000));
            sleep(Duration::from_secs(if count == 70 { 40 } else { 1 })).await;
            assert!(pair.a.snapshot().is_empty(), "after {count} writes");
        }
        settle().await;
        settle().await;
        assert_eq!(pair.a.snapshot()["film"].1.len(), 100 * 40_000);
        assert_eq!((pair.version_count("film"), pair.b.status().state), (1, Synced));
    });
}
