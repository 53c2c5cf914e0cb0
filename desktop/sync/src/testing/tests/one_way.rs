//! A one-way folder never changes its source.

use super::pair::{Pair, settle, with_pair};
use crate::Direction;
use crate::FolderState::{Attention, Synced};
use crate::testing::Personality::Ext4;

async fn one_way(pair: &mut Pair, direction: Direction) {
    pair.a.mkdir("d");
    ["d/f", "g", "h"].iter().for_each(|name| pair.a.write(name, "1"));
    settle().await;
    pair.b.kill().await;
    pair.b.config.direction = direction;
    pair.b.volume.machine().changed.clear();
    pair.b.start().await;
}

#[test]
fn a_folder_that_only_uploads_keeps_its_files() {
    with_pair(Ext4, async |pair| {
        one_way(pair, Direction::Upload).await;
        pair.a.write("d/theirs", "2");
        pair.a.write("g", "2");
        pair.a.remove("h");
        settle().await;
        assert_eq!((pair.b.status().state, pair.b.status().problem_count), (Attention, 1));
        pair.b.write("g", "3");
        pair.b.remove("d");
        settle().await;
        assert_eq!([pair.a.listing(), pair.b.listing()], ["d/ d/theirs:2 g:3 h:1", "g:3 h:1"]);
        assert_eq!((pair.b.status().state, pair.b.volume.machine().changed.len()), (Synced, 0));
    });
}

#[test]
fn a_folder_that_only_downloads_sends_nothing_and_destroys_no_edit() {
    with_pair(Ext4, async |pair| {
        one_way(pair, Direction::Download).await;
        pair.b.remove("d");
        pair.b.rename("h", "moved");
        ["g", "mine"].iter().for_each(|name| pair.b.write(name, "b"));
        let records = pair.record_count();
        pair.a.write("g", "a");
        settle().await;
        assert_eq!((&*pair.b.listing(), pair.record_count()), ("d/ d/f:1 g:b h:1 mine:b", records + 1));
        assert_eq!(pair.b.problems().matches("only downloads").count(), 2);
        ["g", "mine"].iter().for_each(|name| pair.b.remove(name));
        pair.expect("d/ d/f:1 g:a h:1").await;
        assert_eq!(pair.b.status().state, Synced);
    });
}
