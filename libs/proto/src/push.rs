//! Web Push subscriptions (RFC 8030). A subscription belongs to a signed-in device and is deleted with it.

use serde::{Deserialize, Serialize};
use types::{DeviceId, Login, PartitionId};

use crate::seal::ClusterSecret;

/// Where a browser receives push messages, and the keys to encrypt them with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushSubscription {
    /// The URL at the browser's push service.
    pub endpoint: String,
    /// The browser's P-256 public key, as an uncompressed point.
    pub public_key: Vec<u8>,
    /// The browser's authentication secret (RFC 8291).
    pub auth_secret: [u8; 16],
    /// The URL of the web app, which identifies the sender to the push service (RFC 8292).
    pub contact: Option<String>,
}

/// A device that has or wants a subscription.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscriber {
    /// The account that is signed in.
    pub login: Login,
    /// The browser's session.
    pub device: DeviceId,
}

/// Reads a device's subscription. Allowed for that device and for nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchPush(pub Subscriber);

/// Response to [`FetchPush`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushStatus {
    /// The cluster's VAPID public key, or `None` if the cluster does not send notifications.
    pub server_key: Option<Vec<u8>>,
    /// The device's subscription, if it has one.
    pub subscription: Option<PushSubscription>,
}

/// Changes a device's subscription. Allowed for that device and for nodes. Also persisted as a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangePush {
    /// Must still be signed in to subscribe, otherwise the result is `NotFound`.
    pub subscriber: Subscriber,
    /// The change to make.
    pub change: PushChange,
}

/// An idempotent change to a subscription. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PushChange {
    /// Creates or replaces the subscription.
    Subscribe(PushSubscription),
    /// Removes the subscription.
    Unsubscribe,
    /// Removes the subscription unless it has been replaced in the meantime.
    Expire {
        /// The endpoint that the push service no longer knows.
        endpoint: String,
    },
}

/// Lists the subscribed devices of several accounts. Allowed for nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindSubscribers {
    /// The partition that holds the accounts.
    pub partition: PartitionId,
    /// At most `PUSH_LOOKUP_COUNT_MAX` accounts.
    pub logins: Vec<Login>,
}

/// Response to [`FindSubscribers`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubscriberList {
    /// One entry per subscription.
    pub subscribers: Vec<Subscriber>,
}

impl ClusterSecret {
    /// The seed of the VAPID key. Changing its derivation invalidates every subscription.
    pub fn vapid_seed(&self) -> [u8; 32] {
        self.derive(b"vapid", &[])
    }
}
