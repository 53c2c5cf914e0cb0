//! Web Push subscriptions: at most one per device, deleted together with the device.

use kv::{Order, Read};
use proto::accounts::AccountState;
use proto::push::{ChangePush, PushChange, PushSubscription, Subscriber};
use types::limits::PUSH_SUBSCRIPTION_COUNT_MAX;
use types::{DeviceId, Error, Login, Millis, Result};

use super::row::{AccountRow, DeviceRow};
use super::{device, key};
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::namespace::read::client_read;
use crate::namespace::row::bad_key;
use crate::row::{load, rows, scan_page};

rows! { "push subscriptions" = PushSubscription; }

/// Returns a device's subscription, unless the device has expired or its account is disabled.
pub fn push_subscription(
    state: &dyn Read,
    subscriber: &Subscriber,
    now: Millis,
) -> Result<Option<PushSubscription>> {
    let Subscriber { login, device: id } = subscriber;
    client_read(|| {
        let account: Option<AccountRow> = load(state, &key::of_account(login))?;
        let device: Option<DeviceRow> = load(state, &key::of_device(*id))?;
        let is_signed_in = account.is_some_and(|account| account.state == AccountState::Active)
            && device.is_some_and(|device| device.expires.is_none_or(|expires| now <= expires));
        Ok(load(state, &key::of_subscription(login, *id))?.filter(|_| is_signed_in))
    })
}

/// Lists the subscribed devices of the given accounts.
pub fn find_subscribers(state: &dyn Read, logins: &[Login]) -> Result<Vec<Subscriber>> {
    client_read(|| {
        let mut subscribers = Vec::new();
        for login in logins {
            let devices = subscribed_devices(state, login)?.into_iter();
            subscribers.extend(devices.map(|device| Subscriber { login: login.clone(), device }));
        }
        Ok(subscribers)
    })
}

pub(super) fn change(draft: &mut Draft<'_>, request: ChangePush) -> Result<(), Failure> {
    let Subscriber { login, device: id } = request.subscriber;
    let key = key::of_subscription(&login, id);
    let current: Option<PushSubscription> = load(draft, &key)?;
    match request.change {
        PushChange::Subscribe(subscription) => {
            device::owned_device(draft, &login, id)?;
            if current.is_none() && subscribed_devices(draft, &login)?.len() >= PUSH_SUBSCRIPTION_COUNT_MAX {
                return refuse(Error::conflict(format!(
                    "notifications are already on in {PUSH_SUBSCRIPTION_COUNT_MAX} browsers: sign out of one first"
                )));
            }
            draft.put(key, &subscription);
        }
        PushChange::Unsubscribe => draft.delete(key),
        PushChange::Expire { endpoint } => {
            if current.is_some_and(|current| current.endpoint == endpoint) {
                draft.delete(key);
            }
        }
    }
    Ok(())
}

fn subscribed_devices(state: &dyn Read, login: &Login) -> Result<Vec<DeviceId>, Halt> {
    let (start, end) = key::subscriptions_of(login);
    let mut devices = Vec::new();
    scan_page(state, (&start, &end, Order::Forward), PUSH_SUBSCRIPTION_COUNT_MAX, |key, _| {
        devices.push(key::device_of(key).ok_or_else(bad_key::<PushSubscription>)?);
        Ok(())
    })?;
    Ok(devices)
}
