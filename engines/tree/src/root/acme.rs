//! The states of ACME certificates. One node at a time changes each, by its version.

use kv::Read;
use proto::acme::AcmeState;
use types::{Error, Result};

use super::row::{ACME, AcmeRow};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{ACME_STATE_SIZE_MAX, ACME_SUBJECT_COUNT_MAX};
use crate::row::load;

/// See [`proto::acme::FetchAcme`].
pub fn acme_states(state: &dyn Read) -> Result<Vec<AcmeState>> {
    Ok(load::<AcmeRow>(state, ACME).map_err(Halt::into_error)?.unwrap_or_default().0)
}

/// A change that is sent twice succeeds twice.
pub(super) fn change(draft: &mut Draft<'_>, next: AcmeState) -> Result<(), Failure> {
    let AcmeRow(mut all) = load(draft, ACME)?.unwrap_or_default();
    if all.contains(&next) {
        return Ok(());
    }
    if proto::encode_plain(&next).len() > ACME_STATE_SIZE_MAX {
        return refuse(Error::invalid(format!("a certificate can have {ACME_STATE_SIZE_MAX} bytes")));
    }
    let present = all.iter().position(|it| it.subject == next.subject).map(|at| all.remove(at));
    if next.version != present.map_or(0, |it| it.version) + 1 {
        return refuse(Error::conflict("another node is ordering this certificate"));
    }
    // The newest come first. Those at the end are for names that no node has any more.
    all.insert(0, next);
    all.truncate(ACME_SUBJECT_COUNT_MAX);
    draft.put(ACME, &AcmeRow(all));
    Ok(())
}
