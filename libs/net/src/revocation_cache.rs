//! A process's revocation cache, and whether it is fresh enough to serve users.
//!
//! Owns: which session tokens are stale, the connections using them, and the lease for serving users (I-ACL).
//! Knows nothing of: how revocations arrive (`node`), authorization (`access`).

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};

use env::Clock;
use env::mutant::Mutant;
use env::time::{self, Duration};
use proto::revocations::{About, Revocation, RevocationPage};
use proto::session_token::{SIGN_IN_AGAIN, SessionToken};
use tokio::sync::watch;
use types::limits::{REVOCATION_IDLE, REVOCATION_LEASE};
use types::{Error, ErrorCode, PartitionId, Result, RevocationId};

use crate::guests::{Guests, Seat};
use crate::limits::REVOCATION_WAIT_MAX;

/// The revocation cache of a process. Clones share state.
#[derive(Clone, Debug)]
pub struct RevocationCache(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    clock: Clock,
    state: Mutex<State>,
    /// Notifies waiters of changes to `state`.
    changed: watch::Sender<()>,
}

#[derive(Debug, Default)]
struct State {
    revocations: Revocations,
    /// Lease expiry on the boot-time clock, which runs during suspend.
    lease: Duration,
    /// When a user was last served, on the same clock.
    used: Option<Duration>,
    guests: Guests,
    /// Connections closed by revocations and not yet reported.
    closed: u32,
}

/// The known revocations, in order. Pure.
#[derive(Debug, Default)]
struct Revocations {
    known: RevocationId,
    floor: RevocationId,
    about: BTreeMap<About, VecDeque<(RevocationId, PartitionId, u64)>>,
    /// The subject of each, oldest first.
    order: VecDeque<(RevocationId, About)>,
}

impl Revocations {
    fn learn(&mut self, page: &RevocationPage) {
        for (id, Revocation { about, partition, index }) in
            page.revocations.iter().filter(|(id, _)| *id > self.known)
        {
            self.about.entry(about.clone()).or_default().push_back((*id, *partition, *index));
            self.order.push_back((*id, about.clone()));
        }
        self.known = self.known.max(page.newest);
        self.floor = self.floor.max(page.floor);
        while self.order.front().is_some_and(|(id, _)| *id <= self.floor)
            && let Some((_, about)) = self.order.pop_front()
            && let Entry::Occupied(mut entries) = self.about.entry(about)
        {
            entries.get_mut().pop_front();
            if entries.get().is_empty() {
                entries.remove();
            }
        }
    }

    /// The revocations for any of these subjects.
    fn of<'a>(
        &'a self,
        subjects: impl Iterator<Item = About> + 'a,
    ) -> impl Iterator<Item = (RevocationId, PartitionId, u64)> + 'a {
        subjects.filter_map(|about| self.about.get(&about)).flatten().copied()
    }

    /// Whether a session token's claims may have changed.
    fn is_stale(&self, pass: &SessionToken) -> bool {
        let is_relevant = |about: &About| {
            let is_link = pass.bounds.opened.is_some() && matches!(about, About::Device(_));
            !(is_link && Mutant::LinkOutlived.is_planted())
        };
        let mut entries = self.of(pass.subjects().filter(is_relevant));
        pass.noticed < self.floor || entries.any(|(id, ..)| id > pass.noticed)
    }
}

impl RevocationCache {
    /// Creates an empty cache.
    pub fn new(clock: Clock) -> Self {
        Self(Arc::new(Shared { clock, state: Mutex::default(), changed: watch::Sender::default() }))
    }

    /// The newest revocation enforced here.
    pub fn known(&self) -> RevocationId {
        self.lock().revocations.known
    }

    /// The start time of a poll, from which its lease is measured.
    pub fn begin(&self) -> Duration {
        self.0.clock.boot()
    }

    /// Applies the response to a poll that was sent at `started`.
    pub fn learn(&self, page: &RevocationPage, started: Duration) {
        let mut state = self.lock();
        let State { revocations, lease, guests, closed, .. } = &mut *state;
        let suspects = guests.concerned_by(page);
        revocations.learn(page);
        if !page.more {
            *lease = (*lease).max(started + REVOCATION_LEASE);
        }
        for seat in suspects.iter().filter(|seat| revocations.is_stale(&seat.pass)) {
            *closed += u32::from(guests.dismiss(seat));
        }
        guests.dismiss_expired(self.0.clock.agreed());
        drop(state);
        self.0.changed.send_replace(());
    }

    /// Number of connections closed by revocations since the last call.
    pub fn take_closed(&self) -> u32 {
        std::mem::take(&mut self.lock().closed)
    }

    /// Waits until this node has current or recent users.
    pub async fn wanted(&self) {
        let mut changed = self.0.changed.subscribe();
        loop {
            let now = self.0.clock.boot();
            if self.lock().used.is_some_and(|used| now < used + REVOCATION_IDLE) {
                return;
            }
            let _ = changed.changed().await; // The sender lives as long as this.
        }
    }

    /// Waits until the cache is fresh enough to serve users, allowing it to be `grace` older. `Unavailable`
    /// on timeout.
    pub async fn freshen(&self, grace: Duration) -> Result<()> {
        let mut changed = self.0.changed.subscribe();
        let is_fresh = || {
            let now = self.0.clock.boot();
            let mut state = self.lock();
            let was_idle = state.used.is_none_or(|used| now >= used + REVOCATION_IDLE);
            state.used = Some(now);
            (now < state.lease + grace, was_idle)
        };
        let (mut fresh, was_idle) = is_fresh();
        if was_idle {
            self.0.changed.send_replace(());
        }
        let wait = async {
            while !fresh {
                let _ = changed.changed().await; // As above.
                (fresh, _) = is_fresh();
            }
        };
        time::timeout(REVOCATION_WAIT_MAX, wait).await.map_err(|time::Elapsed| {
            Error::unavailable("this node cannot check permissions at the moment: ask another, or try again")
        })
    }

    /// Returns `Denied` for a stale session token, which its holder must renew.
    pub fn check(&self, pass: &SessionToken) -> Result<()> {
        let login = &pass.login;
        if self.0.clock.agreed() > pass.expires {
            return Err(Error::denied(format!("the session of {login} has expired: {SIGN_IN_AGAIN}"))
                .with_code(ErrorCode::SignInAgain));
        }
        if self.lock().revocations.is_stale(pass) {
            return Err(Error::denied(format!("the permissions of {login} have changed: {SIGN_IN_AGAIN}"))
                .with_code(ErrorCode::SignInAgain));
        }
        Ok(())
    }

    /// The newest known revocation for any of these subjects; 0 if none.
    pub fn changed(&self, subjects: impl Iterator<Item = About>) -> RevocationId {
        self.lock().revocations.of(subjects).map(|(id, ..)| id).max().unwrap_or_default()
    }

    /// Index of the partition's last command that affected this user. A replica without it cannot authorize
    /// them.
    pub fn index_of(&self, pass: &SessionToken, partition: PartitionId) -> u64 {
        let state = self.lock();
        let subjects = pass.subjects().chain([About::SLOT_MOVE]);
        let entries = state.revocations.of(subjects).filter(|(_, from, _)| *from == partition);
        entries.map(|(.., index)| index).max().unwrap_or(0)
    }

    /// The reader names that this user's tickets may be bound to, newest first.
    pub fn readers(&self, pass: &SessionToken) -> Vec<String> {
        let state = self.lock();
        let mut changes: Vec<RevocationId> =
            state.revocations.of(pass.subjects()).map(|(id, ..)| id).collect();
        changes.extend([pass.changed, RevocationId(0)]);
        changes.retain(|id| *id <= pass.changed);
        changes.sort_by(|a, b| b.cmp(a));
        changes.dedup();
        changes.into_iter().map(|changed| pass.reader(changed)).collect()
    }

    /// Registers a user's connection until the guard is dropped.
    pub fn welcome(&self, pass: Arc<SessionToken>) -> Guest {
        let mut state = self.lock();
        let seat = state.guests.seat(pass);
        if state.revocations.is_stale(&seat.pass) || self.0.clock.agreed() > seat.pass.expires {
            state.guests.dismiss(&seat);
        }
        Guest { revocation_cache: self.clone(), seat }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().expect("lock poisoned")
    }
}

/// A connected user.
#[derive(Debug)]
pub struct Guest {
    revocation_cache: RevocationCache,
    seat: Arc<Seat>,
}

impl Guest {
    /// The user's session token.
    pub fn pass(&self) -> &Arc<SessionToken> {
        &self.seat.pass
    }

    /// False once the session token has been invalidated.
    pub fn is_session_valid(&self) -> bool {
        self.revocation_cache.check(self.pass()).is_ok()
    }

    /// Waits until the session token is invalidated.
    pub async fn dismissed(&self) {
        self.seat.dismissed().await;
    }
}

impl Drop for Guest {
    fn drop(&mut self) {
        self.revocation_cache.lock().guests.dismiss(&self.seat);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
    use std::task::{Context, Wake};

    use env::Env;
    use futures::FutureExt;
    use proto::session_token::DeviceBounds;
    use types::{DeviceId, ErrorKind, GroupName, Login, Millis, TenantId};

    use super::*;

    fn pass(name: &str, noticed: u64) -> Arc<SessionToken> {
        Arc::new(SessionToken {
            scope: Default::default(),
            recipient: None,
            login: Login::parse(name).unwrap(),
            tenant: TenantId::FIRST,
            device: DeviceId(1),
            bounds: DeviceBounds::default(),
            groups: vec![GroupName::parse("design").unwrap()],
            joined: vec![Millis(1)],
            noticed: RevocationId(noticed),
            changed: RevocationId(0),
            expires: Millis(u64::MAX),
        })
    }

    fn page(revocations: &[(u64, About)], newest: u64, floor: u64) -> RevocationPage {
        let revocation = |(id, about): &(u64, About)| {
            (
                RevocationId(*id),
                Revocation { about: about.clone(), partition: PartitionId(2), index: 10 * id },
            )
        };
        let revocations = revocations.iter().map(revocation).collect();
        RevocationPage { revocations, newest: RevocationId(newest), floor: RevocationId(floor), more: false }
    }

    /// I-ACL: a revocation invalidates earlier claims about its subject.
    #[tokio::test]
    async fn a_revocation_invalidates_its_subject() {
        let revocation_cache = RevocationCache::new(Env::simulated(0).clock);
        let (ann, bob) = (pass("ann", 3), pass("bob", 5));
        let guest = revocation_cache.welcome(ann.clone());
        assert!(guest.dismissed().now_or_never().is_none());
        let group = About::Group(TenantId::FIRST, GroupName::parse("design").unwrap());
        let eve = About::Account(Login::parse("eve").unwrap());
        revocation_cache.learn(&page(&[(4, group), (5, eve)], 5, 0), revocation_cache.begin());
        assert_eq!(revocation_cache.check(&ann).unwrap_err().kind(), ErrorKind::Denied);
        assert!(guest.dismissed().now_or_never().is_some());
        assert_eq!((revocation_cache.take_closed(), revocation_cache.take_closed()), (1, 0));
        assert_eq!(revocation_cache.check(&bob), Ok(()));
        assert_eq!(
            (
                revocation_cache.index_of(&bob, PartitionId(2)),
                revocation_cache.index_of(&bob, PartitionId(3))
            ),
            (40, 0)
        );
        assert_eq!(revocation_cache.changed(bob.subjects()), RevocationId(4));
        // Pruned revocations could have affected anyone.
        revocation_cache.learn(&page(&[], 9, 6), revocation_cache.begin());
        assert!(revocation_cache.check(&bob).is_err() && revocation_cache.check(&pass("bob", 6)).is_ok());
        assert_eq!(revocation_cache.known(), RevocationId(9));
    }

    /// Counts how often its task is woken.
    #[derive(Default)]
    struct Alarm(AtomicUsize);

    impl Wake for Alarm {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Relaxed);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_is_woken_only_when_its_session_ends() {
        let clock = Env::simulated(0).clock;
        let revocation_cache = RevocationCache::new(clock.clone());
        let brief =
            SessionToken { expires: clock.agreed().plus(1000), ..SessionToken::clone(&pass("cyd", 9)) };
        let guests = [pass("ann", 3), pass("bob", 3), brief.into(), pass("dee", 9)];
        let guests = guests.map(|pass| revocation_cache.welcome(pass));
        let mut waits = guests.each_ref().map(|guest| (Box::pin(guest.dismissed()), Arc::<Alarm>::default()));
        for (wait, alarm) in &mut waits {
            assert!(wait.poll_unpin(&mut Context::from_waker(&alarm.clone().into())).is_pending());
        }
        let woken_by = |page: RevocationPage| {
            revocation_cache.learn(&page, revocation_cache.begin());
            waits.each_ref().map(|(_, alarm)| alarm.0.swap(0, Relaxed))
        };
        let account = |name| About::Account(Login::parse(name).unwrap());
        assert_eq!(woken_by(page(&[], 3, 0)), [0, 0, 0, 0]);
        assert_eq!(woken_by(page(&[(4, account("ann")), (5, account("dee"))], 5, 0)), [1, 0, 0, 0]);
        assert_eq!(woken_by(page(&[], 9, 6)), [0, 1, 0, 0]);
        time::sleep(Duration::from_secs(2)).await;
        assert_eq!(woken_by(page(&[], 9, 6)), [0, 0, 1, 0]);
        assert_eq!(revocation_cache.take_closed(), 2);
        let late = revocation_cache.welcome(pass("ann", 3));
        assert!(late.dismissed().now_or_never().is_some(), "it was stale before it came");
    }

    #[test]
    fn a_revocation_visits_only_the_connections_that_it_ends() {
        for count in [5_000, if std::env::var_os("ALL_WAITERS").is_some() { 2_000_000 } else { 50_000 }] {
            let (mut guests, mut revocations) = (Guests::default(), Revocations::default());
            let account = |number: u64| About::Account(Login::parse(&format!("user{number}")).unwrap());
            for number in 0..count {
                guests.seat(pass(&format!("user{number}"), if number == 0 { 0 } else { count }));
            }
            revocations.learn(&page(&Vec::from_iter((1..=count).map(|id| (id, account(id)))), count, 0));
            let next = page(&[(count + 1, account(7))], count + 1, 2);
            assert_eq!(guests.concerned_by(&next).len(), 2, "its subject, and the one from before the floor");
            revocations.learn(&next);
            assert_eq!(
                [revocations.order.len(), revocations.about.len()],
                [count - 1, count - 2].map(|it| it as usize)
            );
        }
    }

    #[test]
    fn tickets_from_before_a_change_are_renewable_and_distinguishable() {
        let revocation_cache = RevocationCache::new(Env::simulated(0).clock);
        let ann = || About::Account(Login::parse("ann").unwrap());
        revocation_cache.learn(&page(&[(4, ann()), (6, ann()), (8, ann())], 8, 0), revocation_cache.begin());
        let then = SessionToken { changed: RevocationId(6), ..SessionToken::clone(&pass("ann", 7)) };
        assert_eq!(revocation_cache.readers(&then), ["user/ann 6", "user/ann 4", "user/ann 0"]);
        assert_eq!(revocation_cache.readers(&pass("bob", 7)), ["user/bob 0"]);
    }

    #[tokio::test(start_paused = true)]
    async fn users_are_served_while_the_lease_is_valid() {
        let revocation_cache = RevocationCache::new(Env::simulated(0).clock);
        assert!(revocation_cache.wanted().now_or_never().is_none());
        let error = revocation_cache.freshen(Duration::ZERO).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unavailable);
        revocation_cache.wanted().await;
        let started = revocation_cache.begin();
        let wait = async { revocation_cache.freshen(Duration::ZERO).await.unwrap() };
        tokio::join!(wait, async { revocation_cache.learn(&page(&[], 1, 0), started) });
        time::sleep(REVOCATION_LEASE).await;
        assert!(revocation_cache.freshen(Duration::ZERO).await.is_err());
        revocation_cache.learn(&page(&[], 1, 0), started);
        assert!(revocation_cache.freshen(Duration::ZERO).await.is_err(), "an old poll grants no new lease");
        assert!(revocation_cache.freshen(REVOCATION_LEASE * 9).await.is_ok());
        time::sleep(REVOCATION_IDLE).await;
        assert!(revocation_cache.wanted().now_or_never().is_none());
    }
}
