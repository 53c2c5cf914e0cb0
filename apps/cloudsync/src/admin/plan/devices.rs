//! What connected devices cost, whether or not anything changes. Pure.

use commands::args::PlanArgs;
use types::limits::NODE_DEVICE_COUNT_MAX;

use super::units::*;

/// The devices that are connected in the busiest hour.
#[derive(Clone, Copy, Debug)]
pub struct Devices {
    pub count: f64,
    folders_per_device: f64,
}

impl Devices {
    pub fn of(args: &PlanArgs) -> Self {
        let count = args.users as f64 * args.devices_per_user * args.online_percent / 100.0;
        Self { count, folders_per_device: args.folders_per_device }
    }

    /// The machines that their connections take.
    pub fn machines(self) -> f64 {
        self.count / NODE_DEVICE_COUNT_MAX as f64
    }

    pub fn memory(self) -> f64 {
        self.count * DEVICE_MEMORY_SIZE * self.weight()
    }

    /// With `renewal_rate` further sign-ins a second, as revocations cause them.
    pub fn cores(self, renewal_rate: f64) -> f64 {
        let reads = SIGN_IN_READ_COUNT + self.folders_per_device;
        let renewal = HANDSHAKE_SECONDS + reads * READ_SECONDS;
        let idle = self.count * DEVICE_CORES * self.weight();
        idle + (self.count / RENEWAL_SECONDS + renewal_rate) * renewal
    }

    /// Bytes a second in each direction.
    pub fn keep_alive(self) -> f64 {
        self.count * DEVICE_BYTE_RATE / 2.0
    }

    /// A device was measured with three folders. Each further one is taken to add a thirtieth.
    fn weight(self) -> f64 {
        1.0 + (self.folders_per_device - 3.0).max(0.0) / 30.0
    }
}
