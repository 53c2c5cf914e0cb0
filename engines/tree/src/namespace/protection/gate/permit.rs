//! What a draft asks for before it deletes kept data. It has a file of its own, so that the draft needs no more of the gate.

/// Only the gate can make one.
#[derive(Debug)]
pub struct DeletePermit(pub(super) ());
