//! Erasure coders, built once per profile.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Mutex};

use chunk::erasure::{Kernel, Stripe};
use types::{Profile, Result};

/// Caches one coder for each combination of data and parity shard counts.
pub(crate) struct StripeCache {
    kernel: Kernel,
    coders: Mutex<BTreeMap<(u8, u8), Arc<Stripe>>>,
}

impl StripeCache {
    pub(crate) fn new(kernel: Kernel) -> Self {
        Self { kernel, coders: Mutex::default() }
    }

    /// Returns the coder for a profile, building it on first use.
    pub(crate) fn get(&self, profile: Profile) -> Result<Arc<Stripe>> {
        let mut coders = self.coders.lock().expect("lock poisoned");
        let stripe = match coders.entry((profile.k, profile.m)) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(Arc::new(Stripe::new(profile, self.kernel)?)),
        };
        assert_eq!(
            stripe.profile(),
            profile,
            "a coder for another profile would produce different bytes (I-READ)"
        );
        Ok(stripe.clone())
    }
}
