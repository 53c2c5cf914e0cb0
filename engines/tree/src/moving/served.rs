//! Restricts reads to the slots that a replica serves, whatever map they were routed by (I-SLOT).

use std::marker::PhantomData;
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicU16, Ordering};

use bytes::Bytes;
use kv::{Order, Read, Visit};
use types::{Result, Slot};

use super::custody::{Custody, custody_of};
use super::slotted::{Slotted, not_served};
use crate::failure::Halt;

/// A view of a partition for one request.
///
/// Reading within a slot that is not served fails with `StaleEpoch`. A scan across slots skips those that another
/// partition serves, and fails at one that may be served nowhere.
#[derive(Debug)]
pub struct ServedSlots<S, R> {
    state: R,
    rows: PhantomData<fn() -> S>,
    /// The last slot found to be served. Most requests stay within one.
    known: AtomicU16,
}

impl<S: Slotted, R: Read> ServedSlots<S, R> {
    /// Wraps a partition's state.
    pub fn new(state: R) -> Self {
        Self { state, rows: PhantomData, known: AtomicU16::new(Slot::COUNT) }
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
        if self.is_visible(slot)? { Ok(()) } else { Err(S::not_served(slot)) }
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
            let slot = S::slot_of(key);
            match slot.map_or(Ok(true), |slot| self.is_visible(slot)) {
                Ok(true) => visit(key, value),
                // A partition-wide index interleaves slots.
                Ok(false) if own_slot(key).is_none() => ControlFlow::Continue(()),
                stop => {
                    hidden = stop.map(|_| slot);
                    ControlFlow::Break(())
                }
            }
        })?;
        hidden
    }
}

/// The slot that a key begins with; `None` for a partition-wide key, or one that ends there.
fn own_slot(key: &[u8]) -> Option<Slot> {
    let [high, low, _] = *key.first_chunk()?;
    Slot::new(u16::from_be_bytes([high, low]))
}

impl<S: Slotted, R: Read> Read for ServedSlots<S, R> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>> {
        S::slot_of(key).map_or(Ok(()), |slot| self.check(slot))?;
        self.state.get(key)
    }

    fn scan(&self, start: &[u8], end: &[u8], order: Order, visit: &mut Visit<'_>) -> Result<()> {
        if let Some(slot) = own_slot(start)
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
