//! What connected devices cost, whether or not anything changes. Pure.

use commands::args::PlanArgs;
use net::QUIC_CLIENT_COUNT_MAX;
use types::limits::NODE_DEVICE_COUNT_MAX;

use super::units::*;

/// The devices that are connected in the busiest hour.
#[derive(Clone, Copy, Debug)]
pub struct Devices {
    pub count: f64,
    /// Those that wait once for all their folders.
    waiting: f64,
    /// The folders of the others, each of which takes a connection.
    polls: f64,
    folders_per_device: f64,
}

impl Devices {
    pub fn of(args: &PlanArgs) -> Self {
        let count = args.users as f64 * args.devices_per_user * args.online_percent / 100.0;
        let (old, folders_per_device) = (count * args.old_client_percent / 100.0, args.folders_per_device);
        Self { count, waiting: count - old, polls: old * folders_per_device, folders_per_device }
    }

    /// The machines that their connections take. Each kind has its own limit.
    pub fn machines(self) -> f64 {
        (self.count / NODE_DEVICE_COUNT_MAX as f64).max(self.polls / QUIC_CLIENT_COUNT_MAX as f64)
    }

    /// The partitions whose voters can hold all polls.
    pub fn partitions(self, voters: f64) -> f64 {
        self.polls / (voters * QUIC_CLIENT_COUNT_MAX as f64)
    }

    pub fn memory(self) -> f64 {
        self.waiting * DEVICE_MEMORY_SIZE * self.weight() + self.polls * POLL_MEMORY_SIZE
    }

    /// With `renewal_rate` further sign-ins a second, as revocations cause them.
    pub fn cores(self, renewal_rate: f64) -> f64 {
        let connections = (self.waiting + self.polls) / self.count.max(1.0);
        let reads = SIGN_IN_READ_COUNT + self.folders_per_device;
        let renewal = connections * HANDSHAKE_SECONDS + reads * READ_SECONDS;
        let idle = self.waiting * DEVICE_CORES * self.weight() + self.polls * POLL_CORES;
        idle + (self.count / RENEWAL_SECONDS + renewal_rate) * renewal
    }

    /// Bytes a second in each direction.
    pub fn keep_alive(self) -> f64 {
        (self.waiting + self.polls) * DEVICE_BYTE_RATE / 2.0
    }

    /// Bytes a second of a map with this many slots, while it keeps changing.
    pub fn maps(self, slot_count: f64) -> f64 {
        (self.count - self.waiting) * slot_count * MAP_SLOT_SIZE / MAP_POLL_SECONDS
    }

    /// A device was measured with three folders. Each further one is taken to add a thirtieth.
    fn weight(self) -> f64 {
        1.0 + (self.folders_per_device - 3.0).max(0.0) / 30.0
    }
}
