//! Goal: an overloaded server keeps doing useful work, and shares it fairly. Method: a service with one processor,
//! whose callers give up as clients do, on a paused clock.

use futures::future::join_all;
use proto::Method;
use proto::namespace::{FetchNamespace, Freshness, View};
use proto::overload::Shortage;
use tokio::sync::Mutex;
use types::NamespaceId;
use types::limits::LEADER_ATTEMPT_TIMEOUT;

use super::*;
use crate::in_turn;

/// Requests a second.
const CAPACITY: u64 = 200;
const SECONDS: u64 = 10;

#[derive(Default)]
struct Processor(Mutex<()>);

#[async_trait]
impl Service for Processor {
    async fn call(&self, caller: &Caller, request: Request, deadline: Instant) -> Result<Reply> {
        let work = async {
            if request.method == Method::Stat as u16 {
                time::sleep(Duration::from_secs(60)).await;
            }
            if request.method == Method::FetchMap as u16 {
                return Ok(Reply::default());
            }
            let _processor = self.0.lock().await;
            time::sleep(ms(1000 / CAPACITY)).await;
            Ok(Reply::default())
        };
        in_turn(caller, (request.method, request.header.clone()), deadline, Box::pin(work)).await
    }
}

struct World(Switchboard, Arc<crate::Counters>);

impl World {
    fn new() -> Self {
        let network = Switchboard::new();
        let counters = network.attach_with_load(address(1), Arc::new(Processor::default()), Load::default());
        Self(network, counters)
    }

    /// Sends requests at a fixed rate, each as the person and about the namespace that its number selects. Returns how many
    /// were served.
    async fn offer(&self, rate: u64, method: Method, select: impl Fn(u64) -> (u64, u64)) -> u64 {
        let (started, select) = (time::now(), &select);
        let ask = |number: u64| async move {
            time::sleep_until(started + Duration::from_micros(number * 1_000_000 / rate)).await;
            let (person, namespace) = select(number);
            let view = View { namespace: NamespaceId(namespace), freshness: Freshness::Stale };
            let request =
                Request { method: method as u16, ..Request::of(&FetchNamespace { view }, Bytes::new()) };
            let dial = self.0.dialer(address(2), Identity::User(format!("user{person}")));
            match call(&dial, address(1), request, LEADER_ATTEMPT_TIMEOUT).await {
                Ok(_) => 1,
                Err(e) if method == Method::Stat || e.kind() == ErrorKind::Busy => 0,
                Err(e) => panic!("work was begun too late to be of use: {e}"),
            }
        };
        join_all((0..rate * SECONDS).map(ask)).await.into_iter().sum()
    }

    async fn quiet_person(&self) {
        assert_eq!(self.offer(10, Method::FetchNamespace, |_| (9999, 9999)).await, 10 * SECONDS);
    }
}

#[tokio::test(start_paused = true)]
async fn ten_times_the_capacity_leaves_it_useful_and_a_quiet_person_unharmed() {
    let world = World::new();
    let loud = world.offer(10 * CAPACITY, Method::FetchNamespace, |number| (number % 4, number % 4));
    let (served, ()) = futures::join!(loud, world.quiet_person());
    assert!(served > CAPACITY * SECONDS * 9 / 10, "{served}");
    let slowed = world.1.slowdowns().recent();
    assert!(slowed.iter().any(|it| it.shortage == Shortage::Metadata && it.who.starts_with("user/user")));
    assert!(slowed.iter().all(|it| it.who != "user/user9999"), "{slowed:?}");
    assert_eq!(world.offer(CAPACITY / 2, Method::FetchNamespace, |_| (1, 1)).await, CAPACITY * SECONDS / 2);
    assert_eq!(world.1.slowdowns().recent(), []);
}

#[tokio::test(start_paused = true)]
async fn a_flood_of_trifles_does_not_make_the_real_work_late() {
    let world = World::new();
    let trifles = world.offer(6 * CAPACITY, Method::FetchMap, |number| (10 + number % 40, 0));
    let (served, _) =
        futures::join!(world.offer(3 * CAPACITY, Method::FetchNamespace, |number| (number % 4, 1)), trifles);
    assert!(served > CAPACITY * SECONDS * 9 / 10, "{served}");
}

#[tokio::test(start_paused = true)]
async fn a_crowd_in_one_namespace_has_one_share() {
    let world = World::new();
    let crowd = world.offer(5 * CAPACITY, Method::FetchNamespace, |number| (number % 1000, 7));
    futures::join!(crowd, world.quiet_person());
    assert_eq!(world.1.slowdowns().recent()[0].who, "namespace 7");
}

#[tokio::test(start_paused = true)]
async fn requests_that_hang_do_not_hold_up_the_others() {
    let world = World::new();
    futures::join!(world.offer(100, Method::Stat, |_| (1, 1)), world.quiet_person());
}
