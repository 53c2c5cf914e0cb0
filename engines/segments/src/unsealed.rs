//! The queue of segments that need a footer.

use std::collections::VecDeque;

use crate::limits::SEGMENT_UNSEALED_COUNT_MAX;

/// Inactive segments that have no footer yet.
#[derive(Debug, Default)]
pub(crate) struct Unsealed {
    pub(crate) waiting: VecDeque<Waiting>,
    /// Segments before this one come from an earlier process and are checked individually.
    pub(crate) check_until: u32,
    /// The last attempt failed; retry when another segment is queued.
    pub(crate) is_paused: bool,
}

#[derive(Debug)]
pub(crate) struct Waiting {
    pub(crate) number: u32,
    pub(crate) end: u64,
    pub(crate) headers: Option<Vec<u8>>,
}

impl Unsealed {
    /// Queues a segment, with its record `headers` if they are known.
    pub(crate) fn push(&mut self, number: u32, end: u64, headers: Option<Vec<u8>>) {
        self.is_paused = false;
        let has_space = self.waiting.len() < SEGMENT_UNSEALED_COUNT_MAX;
        self.waiting.push_back(Waiting { number, end, headers: headers.filter(|_| has_space) });
    }

    /// Removes a segment that no longer needs a footer.
    pub(crate) fn forget(&mut self, number: u32) {
        self.waiting.retain(|waiting| waiting.number != number);
    }

    /// Segments before `number` may have no footer.
    pub(crate) fn check_until(&mut self, number: u32) {
        self.check_until = number;
    }

    /// True when there is something to do.
    pub(crate) fn is_due(&self) -> bool {
        !self.is_paused && (!self.waiting.is_empty() || self.check_until > 0)
    }
}
