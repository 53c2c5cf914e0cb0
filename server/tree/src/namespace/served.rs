//! Restricts reads to the slots that a replica serves, whatever map they were routed by (I-SLOT).

use std::ops::ControlFlow;
use std::sync::atomic::{AtomicU16, Ordering};

use bytes::Bytes;
use kv::{Order, Read, Visit};
use types::{Result, Slot};

use super::custody::{Custody, custody_of, not_served, slot_of};
use super::key::split;
use crate::failure::Halt;

/// A view of a tree partition for one request.
///
/// Reading within a slot that is not served fails with `StaleEpoch`. A scan across slots skips those that another
/// partition serves, and fails at one that may be served nowhere.
#[derive(Debug)]
pub struct ServedSlots<R> {
    state: R,
    /// The last slot found to be served. Most requests stay within one.
    known: AtomicU16,
}

impl<R: Read> ServedSlots<R> {
    /// Wraps a partition's state.
    pub fn new(state: R) -> Self {
        Self { state, known: AtomicU16::new(Slot::COUNT) }
    }

    fn is_visible(&self, slot: Slot) -> Result<bool> {
        if self.known.load(Ordering::Relaxed) == slot.number() {
            return Ok(true);
        }
        match custody_of(&self.state, slot).map_err(Halt::into_error)?.custody {
            Custody::Serving | Custody::Exporting => {
                self.known.store(slot.number(), Ordering::Relaxed);
                Ok(true)
            }
            Custody::Importing | Custody::Gone => Ok(false),
            Custody::Frozen | Custody::Verified => Err(not_served(slot)),
        }
    }

    fn check(&self, slot: Slot) -> Result<()> {
        if self.is_visible(slot)? { Ok(()) } else { Err(not_served(slot)) }
    }

    /// Scans up to the first hidden slot and returns it, so that the caller can seek past its rows.
    fn scan_visible(
        &self,
        start: &[u8],
        end: &[u8],
        order: Order,
        visit: &mut Visit<'_>,
    ) -> Result<Option<Slot>> {
        let mut hidden = Ok(None);
        self.state.scan(start, end, order, &mut |key, value| {
            let slot = slot_of(key);
            match slot.map_or(Ok(true), |slot| self.is_visible(slot)) {
                Ok(true) => visit(key, value),
                // A partition-wide index interleaves slots.
                Ok(false) if split(key).is_none() => ControlFlow::Continue(()),
                stop => {
                    hidden = stop.map(|_| slot);
                    ControlFlow::Break(())
                }
            }
        })?;
        hidden
    }
}

impl<R: Read> Read for ServedSlots<R> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        slot_of(key).map_or(Ok(()), |slot| self.check(slot))?;
        self.state.get(key)
    }

    fn scan(&self, start: &[u8], end: &[u8], order: Order, visit: &mut Visit<'_>) -> Result<()> {
        if let Some((slot, ..)) = split(start)
            && end.starts_with(&slot.to_bytes())
        {
            self.check(slot)?;
            return self.state.scan(start, end, order, visit);
        }
        let (mut start, mut end) = (start.to_vec(), end.to_vec());
        while let Some(hidden) = self.scan_visible(&start, &end, order, visit)? {
            match order {
                Order::Forward => start = kv::prefix_end(&hidden.to_bytes()),
                Order::Backward => end = hidden.to_bytes().to_vec(),
            }
        }
        Ok(())
    }
}
