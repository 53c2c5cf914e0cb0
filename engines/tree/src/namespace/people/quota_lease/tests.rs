//! Goal: despite lost, delayed or duplicated messages, an account's slots never exceed its quota in total,
//! and any one slot can use all of it. Method: random steps against the rows, with messages delivered in any
//! order.

use kv::{Durability, Kv, MemKv, Overlay};
use proptest::prelude::*;
use types::{FeatureLevel, Millis};

use super::*;
use crate::draft::At;

/// One random step. Slots are numbered from the account's own.
#[derive(Clone, Debug)]
enum Move {
    Write {
        slot: u16,
        bytes: u64,
    },
    Remove {
        slot: u16,
        bytes: u64,
    },
    Give {
        slot: u16,
        want: u64,
    },
    Return {
        slot: u16,
    },
    /// Delivers or redelivers an in-flight message.
    Deliver {
        which: usize,
        again: bool,
    },
    SetLimit(Option<u64>),
}

fn moves() -> impl Strategy<Value = Move> {
    let (slot, bytes) = (0..4u16, 0..60u64);
    prop_oneof![
        4 => (slot.clone(), bytes.clone()).prop_map(|(slot, bytes)| Move::Write { slot, bytes }),
        1 => (slot.clone(), bytes.clone()).prop_map(|(slot, bytes)| Move::Remove { slot, bytes }),
        3 => (1..4u16, bytes).prop_map(|(slot, want)| Move::Give { slot, want }),
        2 => (1..4u16).prop_map(|slot| Move::Return { slot }),
        6 => (any::<usize>(), any::<bool>()).prop_map(|(which, again)| Move::Deliver { which, again }),
    ]
}

struct Account {
    kv: MemKv,
    login: Login,
    in_flight: Vec<(Slot, QuotaLeaseStep)>,
}

impl Account {
    fn new(limit: u64) -> Self {
        let login = Login::parse("ann").unwrap();
        let mut account = Self { kv: MemKv::new(0), login: login.clone(), in_flight: Vec::new() };
        account.change(|draft| Ok(set_limit(draft, &login, Some(limit))?)).unwrap();
        account
    }

    fn slot(&self, number: u16) -> Slot {
        Slot::new((login_slot(&self.login).number() + number) % Slot::COUNT).unwrap()
    }

    fn change(&mut self, change: impl FnOnce(&mut Draft<'_>) -> Result<(), Failure>) -> Result<(), Failure> {
        let at = At { index: 1, time: Millis(1), level: FeatureLevel(3) };
        let mut draft = Draft::new(&self.kv, at);
        change(&mut draft)?;
        let mut overlay = Overlay::new(&self.kv);
        overlay.absorb(draft.into_changes());
        self.kv.write(overlay.into_batch(), Durability::Buffered).unwrap();
        Ok(())
    }

    fn step(&mut self, slot: Slot, step: QuotaLeaseStep) {
        let login = self.login.clone();
        self.change(|draft| Ok(super::step(draft, &login, slot, step)?)).unwrap();
    }

    fn row(&self, slot: Slot) -> QuotaLeaseRow {
        quota_lease(&self.kv, slot, &self.login).unwrap().unwrap_or_default()
    }

    fn share(&self, slot: Slot) -> QuotaLease {
        let shares = allotted(&self.kv, &self.login).unwrap();
        shares.into_iter().find(|(other, _)| *other == slot).map_or(QuotaLease::default(), |(_, share)| share)
    }

    fn used(&self) -> u64 {
        (0..4).map(|slot| self.row(self.slot(slot)).used).sum()
    }

    fn apply(&mut self, next: Move) {
        let owner = Principal::User(self.login.clone()).to_string();
        match next {
            Move::Write { slot, bytes } => {
                let slot = self.slot(slot);
                let _ = self.change(|draft| charge(draft, slot, &owner, bytes)); // Rejections are expected.
            }
            Move::Remove { slot, bytes } => {
                let slot = self.slot(slot);
                let bytes = bytes.min(self.row(slot).used);
                self.change(|draft| Ok(credit(draft, slot, &owner, bytes)?)).unwrap();
            }
            Move::Give { slot, want } => {
                let slot = self.slot(slot);
                self.step(slot, QuotaLeaseStep::Give { want });
                self.in_flight.push((slot, QuotaLeaseStep::Take(self.share(slot))));
            }
            Move::Return { slot } => {
                let slot = self.slot(slot);
                self.in_flight.push((slot, QuotaLeaseStep::Return { stamp: self.share(slot).stamp }));
            }
            Move::Deliver { which, again } => {
                let Some(at) = which.checked_rem(self.in_flight.len()) else { return };
                let (slot, step) = if again { self.in_flight[at] } else { self.in_flight.remove(at) };
                self.step(slot, step);
                if matches!(step, QuotaLeaseStep::Return { .. }) {
                    let QuotaLeaseRow { limit, stamp, .. } = self.row(slot);
                    self.in_flight.push((slot, QuotaLeaseStep::Settle(QuotaLease { limit, stamp })));
                }
            }
            Move::SetLimit(limit) => {
                let login = self.login.clone();
                self.change(|draft| Ok(set_limit(draft, &login, limit)?)).unwrap();
            }
        }
    }

    /// Extends a slot's quota lease as nodes do, without message loss.
    fn extend_lease(&mut self, slot: u16, want: u64) {
        for other in (1..4).filter(|other| *other != slot) {
            let other = self.slot(other);
            self.step(other, QuotaLeaseStep::Return { stamp: self.share(other).stamp });
            let QuotaLeaseRow { limit, stamp, .. } = self.row(other);
            self.step(other, QuotaLeaseStep::Settle(QuotaLease { limit, stamp }));
        }
        if slot > 0 {
            let slot = self.slot(slot);
            self.step(slot, QuotaLeaseStep::Give { want });
            self.step(slot, QuotaLeaseStep::Take(self.share(slot)));
        }
    }
}

proptest! {
    #[test]
    fn the_quota_is_never_exceeded_and_stays_fully_usable(
        moves in prop::collection::vec(moves(), 0..60),
        slot in 0..4u16,
    ) {
        let mut account = Account::new(100);
        for next in moves {
            account.apply(next.clone());
            prop_assert!(account.used() <= 100, "{} bytes after {next:?}", account.used());
        }
        let rest = 100 - account.used();
        let want = account.row(account.slot(slot)).used + rest;
        account.extend_lease(slot, want);
        account.apply(Move::Write { slot, bytes: rest });
        prop_assert_eq!(account.used(), 100);
        account.apply(Move::Write { slot, bytes: 1 });
        prop_assert_eq!(account.used(), 100);
    }
}

#[test]
fn a_late_quota_counts_existing_usage() {
    let mut account = Account::new(0);
    account.apply(Move::SetLimit(None));
    account.extend_lease(1, 10);
    assert_eq!(account.row(account.slot(1)).limit, u64::MAX, "no quota, no bound");
    account.apply(Move::Write { slot: 1, bytes: 70 });
    account.apply(Move::SetLimit(Some(100)));
    account.apply(Move::Write { slot: 0, bytes: 1 });
    assert_eq!(account.used(), 70, "another slot holds an unlimited lease until it returns it");
    account.extend_lease(0, 0);
    account.apply(Move::Write { slot: 0, bytes: 30 });
    account.apply(Move::Write { slot: 0, bytes: 1 });
    account.apply(Move::Write { slot: 1, bytes: 1 });
    assert_eq!(account.used(), 100);
}
