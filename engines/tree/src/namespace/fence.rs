//! The GC fence, which admits only receipts for chunks that garbage collection has seen in use or not yet
//! examined (I-GC).

use kv::Read;
use proto::command::LEVEL_ERROR_CODES;
use proto::gc::RECEIPT_IS_OLD;
use proto::seal::Receipt;
use types::limits::GC_RETRY_MS;
use types::{Error, ErrorCode, GcEpoch, Result};

use super::key;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::row::load;

/// Receipts that are older than this epoch are refused.
pub fn gc_fence(state: &dyn Read) -> Result<GcEpoch> {
    load_fence(state).map_err(Halt::into_error)
}

fn load_fence(state: &dyn Read) -> Result<GcEpoch, Halt> {
    Ok(load(state, &key::of_fence())?.unwrap_or_default())
}

/// Moves the fence forward, never back.
pub fn raise(draft: &mut Draft<'_>, epoch: GcEpoch) -> Result<GcEpoch, Failure> {
    let fence = load_fence(draft)?.max(epoch);
    draft.put(key::of_fence(), &fence);
    Ok(fence)
}

/// Refuses a reference to chunks that may have been collected since their receipts were made.
pub fn check(draft: &Draft<'_>, receipts: &[Receipt]) -> Result<(), Failure> {
    let Some(oldest) = receipts.iter().map(|receipt| receipt.epoch).min() else { return Ok(()) };
    if oldest >= load_fence(draft)? {
        return Ok(());
    }
    let old = match draft.at.level >= LEVEL_ERROR_CODES {
        true => Error::stale_epoch(RECEIPT_IS_OLD),
        // Recognized by its message: the retry delay occupies the field for the code.
        false => Error::busy(RECEIPT_IS_OLD, GC_RETRY_MS),
    };
    refuse(old.with_code(ErrorCode::ReceiptIsOld))
}
