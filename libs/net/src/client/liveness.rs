//! Tells a dead connection from an idle or a slow one, for roaming clients.
//!
//! Owns: when to ping, when silence is death, and how much a transfer extends a timeout.
//! Knows nothing of: transports.

use std::pin::pin;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use env::time::{self, Duration, Instant};
use tokio::sync::Notify;

use super::roaming::{NetworkPath, Roaming};
use crate::limits::{
    HEARTBEAT, IDLE_PING_PERIOD, PEER_SILENCE_MS_MAX, RESENT_PACKET_COUNT_MAX, ROAMING_SILENCE_MAX,
    SILENT_ROUND_TRIP_COUNT, STALL_TIME_MIN, TRANSFER_SIZE_MIN, TRANSFER_TIME_MAX,
};

/// A transport's view of its connection.
pub(super) trait Probe: Sync {
    fn read(&self) -> Reading;

    /// Sends something that the server acknowledges.
    fn ping(&self);
}

/// A connection's totals at one time. Sizes are in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Reading {
    /// Changes whenever the server shows that it hears us.
    pub pulse: u64,
    /// Packets received, if the transport tells.
    pub packet_count: u64,
    pub received: u64,
    pub sent: u64,
    /// Handed to the transport, and not yet in `sent`.
    pub backlog: u64,
    pub round_trip: Duration,
    /// Silence that never counts as death.
    pub silence_min: Duration,
}

impl Reading {
    /// A server that does not hear us still resends a few packets.
    fn is_alive(&self, before: &Self) -> bool {
        self.pulse != before.pulse || self.packet_count > before.packet_count + RESENT_PACKET_COUNT_MAX
    }

    fn is_transferring(&self, before: &Self) -> bool {
        let moved = (self.received + self.sent).saturating_sub(before.received + before.sent);
        (self.received > before.received && moved >= TRANSFER_SIZE_MIN) || self.backlog >= TRANSFER_SIZE_MIN
    }

    fn silence_max(&self) -> Duration {
        (Duration::from_millis(PEER_SILENCE_MS_MAX) + self.round_trip * SILENT_ROUND_TRIP_COUNT)
            .clamp(self.silence_min, ROAMING_SILENCE_MAX)
    }
}

/// The state that a connection's calls share with its watchdog.
pub(super) struct Liveness {
    /// The calls in flight that somebody is waiting for: all but long polls.
    work_count: AtomicUsize,
    called: Notify,
    /// When a transfer was last seen, and the round trip.
    pace: Mutex<(Instant, Duration)>,
    /// A ping is overdue.
    is_quiet: AtomicBool,
    has_stalled: AtomicBool,
    roaming: Roaming,
    path: NetworkPath,
}

impl Liveness {
    pub(super) fn new(roaming: Roaming, path: NetworkPath, round_trip: Duration) -> Self {
        let pace = Mutex::new((time::now(), round_trip));
        let (work_count, called, is_quiet, has_stalled) = Default::default();
        Self { work_count, called, pace, is_quiet, has_stalled, roaming, path }
    }

    /// Whether the server has been silent for so long that further calls should try another path.
    pub(super) fn has_stalled(&self) -> bool {
        self.has_stalled.load(Relaxed)
    }

    /// Whether a newer connection has found a better path.
    pub(super) fn is_detour(&self) -> bool {
        self.roaming.path().is_some_and(|newest| newest < self.path)
    }

    fn stall(&self) {
        if !self.has_stalled.swap(true, Relaxed) {
            self.roaming.report_stall(self.path);
        }
    }

    /// Runs a call. Its timeout starts again for as long as the connection is transferring: the server keeps to the
    /// deadline once it has the request, so only the link can be the cause of a longer wait.
    ///
    /// A call that ends in silence stalls the connection, because its caller cannot wait until that counts as dead.
    pub(super) async fn attend<T>(
        &self,
        probe: &dyn Probe,
        is_work: bool,
        deadline: Instant,
        call: impl Future<Output = T>,
    ) -> Result<T, time::Elapsed> {
        let _work = is_work.then(|| Work::begin(&self.work_count));
        self.called.notify_one();
        let (mut call, mut end) = (pin!(call), deadline);
        let (timeout, before) = (deadline.saturating_duration_since(time::now()), probe.read());
        loop {
            if let Ok(answer) = time::timeout_at(end, &mut call).await {
                return Ok(answer);
            }
            let (transferred, round_trip) = *self.pace.lock().expect("lock poisoned");
            end = (deadline.max(transferred + timeout) + 2 * round_trip).min(deadline + TRANSFER_TIME_MAX);
            if end <= time::now() {
                let is_unheard = !probe.read().is_alive(&before);
                if timeout >= STALL_TIME_MIN && (is_unheard || self.is_quiet.load(Relaxed)) {
                    self.stall();
                }
                return Err(time::Elapsed);
            }
        }
    }

    /// Completes when the server has not answered for too long. It counts its own looks rather than time, so a process
    /// that was stopped does not blame the server.
    pub(super) async fn until_silent(&self, probe: &impl Probe) {
        let (mut before, mut silence) = (probe.read(), Duration::ZERO);
        loop {
            let is_idle = silence.is_zero() && self.work_count.load(Relaxed) == 0;
            if is_idle && time::timeout(IDLE_PING_PERIOD, self.called.notified()).await.is_err() {
                before = probe.read();
                probe.ping();
            }
            time::sleep(HEARTBEAT).await;
            let now = probe.read();
            silence = if now.is_alive(&before) { Duration::ZERO } else { silence + HEARTBEAT };
            if silence > now.silence_max() {
                return self.stall();
            }
            self.is_quiet.store(silence >= STALL_TIME_MIN + 2 * now.round_trip, Relaxed);
            if !silence.is_zero() {
                probe.ping();
            }
            let mut pace = self.pace.lock().expect("lock poisoned");
            *pace = (if now.is_transferring(&before) { time::now() } else { pace.0 }, now.round_trip);
            before = now;
        }
    }
}

/// Counts a call as work until it is dropped.
struct Work<'a>(&'a AtomicUsize);

impl<'a> Work<'a> {
    fn begin(count: &'a AtomicUsize) -> Self {
        count.fetch_add(1, Relaxed);
        Self(count)
    }
}

impl Drop for Work<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    //! All times are those of a paused clock.

    use std::future::pending;

    use super::*;

    /// A server that answers pings until `dies`, and receives `rate` bytes between two looks until then.
    struct Server {
        started: Instant,
        dies: Duration,
        rate: u64,
        reading: Mutex<Reading>,
        pings: Mutex<Vec<Duration>>,
    }

    impl Server {
        fn new(dies: u64, rate: u64, round_trip_ms: u64) -> Self {
            let reading = Reading { round_trip: Duration::from_millis(round_trip_ms), ..Reading::default() };
            let dies = Duration::from_secs(dies);
            Self { started: time::now(), dies, rate, reading: reading.into(), pings: Mutex::default() }
        }

        fn answer(&self, size: u64) {
            let mut now = self.reading.lock().unwrap();
            if self.started.elapsed() < self.dies {
                (now.received, now.pulse) = (now.received + size, now.pulse + size);
            }
        }

        fn liveness(&self, roaming: &Roaming) -> Liveness {
            Liveness::new(roaming.clone(), NetworkPath::Quic, self.reading.lock().unwrap().round_trip)
        }

        /// How long a call lasts that is never answered, and whether the connection was given up.
        async fn ends_call(&self, is_work: bool, timeout: u64) -> (u64, bool) {
            let liveness = self.liveness(&Roaming::default());
            let call =
                liveness.attend(self, is_work, time::now() + Duration::from_secs(timeout), pending::<()>());
            let is_dead = tokio::select! {
                biased;
                _ = call => false,
                () = liveness.until_silent(self) => true,
            };
            (self.started.elapsed().as_secs(), is_dead)
        }
    }

    impl Probe for Server {
        fn read(&self) -> Reading {
            let reading = *self.reading.lock().unwrap();
            self.answer(self.rate);
            reading
        }

        fn ping(&self) {
            self.pings.lock().unwrap().push(self.started.elapsed());
            self.answer(30);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_long_poll_pings_rarely() {
        let server = Server::new(999, 0, 0);
        assert_eq!(server.ends_call(false, 600).await, (600, false));
        let gaps = Vec::from_iter(server.pings.lock().unwrap().windows(2).map(|two| two[1] - two[0]));
        assert!(gaps.len() > 20 && gaps.iter().all(|gap| *gap >= IDLE_PING_PERIOD));
    }

    #[tokio::test(start_paused = true)]
    async fn death_is_noticed_quickly_only_while_work_is_pending_and_the_link_is_fast() {
        for (is_work, round_trip_ms, seconds) in [(true, 1, 12), (true, 600, 22), (false, 1, 29)] {
            let server = Server::new(10, 0, round_trip_ms);
            assert_eq!(server.ends_call(is_work, 600).await, (seconds, true));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn calls_that_hear_nothing_stall_their_connection_once_unless_they_are_brief() {
        for (dies, timeout_ms, stall_count) in [(0, 1500, 1), (0, 300, 0), (999, 1500, 0)] {
            let (server, roaming) = (Server::new(dies, 1, 1), Roaming::default());
            let liveness = server.liveness(&roaming);
            for _ in 0..2 {
                let deadline = time::now() + Duration::from_millis(timeout_ms);
                liveness.attend(&server, true, deadline, pending::<()>()).await.unwrap_err();
            }
            assert_eq!((liveness.has_stalled(), roaming.stall_count()), (stall_count > 0, stall_count));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_that_ends_in_silence_stalls_its_connection_before_that_is_dead() {
        for (dies, has_stalled) in [(1, true), (999, false)] {
            let server = Server::new(dies, 0, 1);
            let liveness = server.liveness(&Roaming::default());
            let deadline = time::now() + Duration::from_secs(3);
            tokio::select! {
                _ = liveness.attend(&server, true, deadline, pending::<()>()) => {}
                () = liveness.until_silent(&server) => panic!("it is too early for that"),
            }
            assert_eq!(liveness.has_stalled(), has_stalled);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_transfer_extends_a_timeout_and_not_for_ever() {
        assert_eq!(Server::new(999, 0, 0).ends_call(true, 10).await, (10, false));
        assert_eq!(Server::new(999, 0, 1000).ends_call(true, 10).await, (12, false));
        assert_eq!(Server::new(999, 5000, 0).ends_call(true, 10).await, (130, false));
    }
}
