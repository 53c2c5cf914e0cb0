//! The cursors of `watch`. After a restore, the same journal positions stand for other changes, so the leading digits of
//! those changes' cursors name the restore. A change keeps its cursor through all later restores.

use types::{Millis, Seq};

use crate::limits::{CURSOR_POSITION_COUNT, CURSOR_RESTORE_COUNT};

/// The cursors of a cluster with these [`proto::archive::RestoreList::histories`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchCursors(pub Vec<(u64, Millis)>);

impl WatchCursors {
    /// The cursor for a position in today's journal.
    pub fn at(&self, seq: Seq) -> u64 {
        self.of(seq, Millis(u64::MAX))
    }

    /// The cursor that is printed with a change of that time.
    pub fn of(&self, seq: Seq, time: Millis) -> u64 {
        let restore = self.0.iter().rfind(|(_, start)| *start <= time);
        restore.map_or(0, |(history, _)| 1 + history % CURSOR_RESTORE_COUNT) * CURSOR_POSITION_COUNT + seq.0
    }

    /// The position that a cursor names, in whichever history.
    pub fn position(&self, cursor: u64) -> Seq {
        Seq(if self.0.is_empty() { cursor } else { cursor % CURSOR_POSITION_COUNT })
    }

    /// The latest history that cursors name; 0 for none.
    pub fn history(&self) -> u64 {
        self.0.last().map_or(0, |(history, _)| *history)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_names_the_history_of_its_change() {
        let (cursors, seq) = (WatchCursors(vec![(40, Millis(100)), (9051, Millis(200))]), Seq(7));
        for (time, want) in
            [(99, 7), (100, 41_000_000_000_007), (199, 41_000_000_000_007), (200, 51_000_000_000_007)]
        {
            assert_eq!(cursors.of(seq, Millis(time)), want, "{time}");
            assert_eq!(cursors.position(want), seq);
        }
        assert_eq!(cursors.at(seq), 51_000_000_000_007);
        assert_eq!(WatchCursors(Vec::new()).at(seq), 7);
    }
}
