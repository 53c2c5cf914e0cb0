//! Row keys for accounts, groups and grants. Each starts with the slot of the account, tenant or namespace.
//! Partition-wide indexes sort after all slots.

use proto::accounts::login_slot;
use proto::groups::group_slot;
use proto::links::LinkScope;
use types::{DeviceId, GroupName, Login, NamespaceId, Principal, Slot, TenantId};

use crate::namespace::key::{key, rows_of};
use crate::namespace::table::Table;
use crate::row::PARTITION;

/// Terminates a name in a key; names cannot contain it.
const END: &[u8] = &[0];

/// Key of an [`AccountRow`](super::row::AccountRow).
pub fn of_account(login: &Login) -> Vec<u8> {
    [&accounts_like(login).0[..], login.as_str().as_bytes()].concat()
}

/// Key range of the accounts whose names are confusable with this one.
pub fn accounts_like(login: &Login) -> (Vec<u8>, Vec<u8>) {
    let start = key(login_slot(login), Table::Account, &[login.alike().as_bytes(), END]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// The name after a key's last zero byte.
pub fn last_name(key: &[u8]) -> Option<&str> {
    let at = key.iter().rposition(|byte| *byte == 0)?;
    std::str::from_utf8(&key[at + 1..]).ok()
}

/// Index key for an account of the partition.
pub fn of_listed(login: &Login) -> Vec<u8> {
    [&PARTITION[..], &[Table::Listed.tag(), 0], login.as_str().as_bytes()].concat()
}

/// Index key range of the partition's accounts after a given one.
pub fn listed(after: Option<&Login>) -> (Vec<u8>, Vec<u8>) {
    let prefix = [&PARTITION[..], &[Table::Listed.tag(), 0]].concat();
    let start = after.map_or_else(|| prefix.clone(), |after| [&of_listed(after)[..], END].concat());
    (start, kv::prefix_end(&prefix))
}

/// Key of a [`StandingRow`](super::row::StandingRow).
pub fn of_standing(login: &Login) -> Vec<u8> {
    key(login_slot(login), Table::Standing, &[login.as_str().as_bytes()])
}

/// Index key prefix of the accounts with a word in their name that starts like this.
pub fn word_prefix(tenant: TenantId, word: &str) -> Vec<u8> {
    [&PARTITION[..], &[Table::Directory.tag(), b'w'], &tenant.0.to_be_bytes(), word.as_bytes()].concat()
}

/// Index key prefix of the accounts that have proved an address.
pub fn address_prefix(address: &str) -> Vec<u8> {
    [&PARTITION[..], &[Table::Directory.tag(), b'@'], address.as_bytes()].concat()
}

/// Index key of an account under one of those prefixes; without a login, where its keys start.
pub fn of_entry(prefix: &[u8], login: Option<&Login>) -> Vec<u8> {
    [prefix, END, login.map_or("", Login::as_str).as_bytes()].concat()
}

/// Key of an account's marks.
pub fn of_marks(login: &Login) -> Vec<u8> {
    key(login_slot(login), Table::Marks, &[login.as_str().as_bytes()])
}

/// Key of a [`DeviceRow`](super::row::DeviceRow).
pub fn of_device(id: DeviceId) -> Vec<u8> {
    key(id.slot(), Table::Device, &[&id.0.to_be_bytes()[2..]])
}

/// Key of the number of devices that were added in a slot.
pub fn of_device_count(slot: Slot) -> Vec<u8> {
    key(slot, Table::DeviceCount, &[])
}

/// Index key for an account's device.
pub fn of_device_of(login: &Login, id: DeviceId) -> Vec<u8> {
    [&devices_of(login).0[..], &id.0.to_be_bytes()].concat()
}

/// Index key range for an account's devices.
pub fn devices_of(login: &Login) -> (Vec<u8>, Vec<u8>) {
    let start = key(login_slot(login), Table::DeviceOf, &[login.as_str().as_bytes(), END]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// Key of a device's push subscription.
pub fn of_subscription(login: &Login, id: DeviceId) -> Vec<u8> {
    [&subscriptions_of(login).0[..], &id.0.to_be_bytes()].concat()
}

/// Key range of an account's push subscriptions.
pub fn subscriptions_of(login: &Login) -> (Vec<u8>, Vec<u8>) {
    let start = key(login_slot(login), Table::Subscription, &[login.as_str().as_bytes(), END]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// The device id in an index key.
pub fn device_of(key: &[u8]) -> Option<DeviceId> {
    key.last_chunk::<8>().map(|bytes| DeviceId(u64::from_be_bytes(*bytes)))
}

/// Key of a [`SharedLinkRow`](super::row::SharedLinkRow).
pub fn of_shared_link(id: DeviceId) -> Vec<u8> {
    key(id.slot(), Table::SharedLink, &[&id.0.to_be_bytes()[2..]])
}

/// Key of a [`LinkTermsRow`](super::row::LinkTermsRow).
pub fn of_link_terms(id: DeviceId) -> Vec<u8> {
    key(id.slot(), Table::LinkTerms, &[&id.0.to_be_bytes()[2..]])
}

/// The index key prefix of a set of links. The link's id follows.
pub fn linked(scope: &LinkScope) -> Vec<u8> {
    let index = |kind: u8, rest: &[u8]| [&PARTITION[..], &[Table::Linked.tag(), kind], rest].concat();
    match scope {
        LinkScope::Id(id) => of_shared_link(*id),
        LinkScope::Creator(login) => shared_links_of(login).0,
        LinkScope::Recipient(login) => index(b'r', &[login.as_str().as_bytes(), END].concat()),
        LinkScope::Namespace(id) => index(b'n', &id.0.to_be_bytes()),
        LinkScope::Item(_, inode) => index(b'i', &inode.0.to_be_bytes()),
    }
}

/// Key of a link's access log.
pub fn of_link_uses(id: DeviceId) -> Vec<u8> {
    key(id.slot(), Table::LinkUses, &[&id.0.to_be_bytes()[2..]])
}

/// Index key for an account's link.
pub fn of_shared_link_of(login: &Login, id: DeviceId) -> Vec<u8> {
    [&shared_links_of(login).0[..], &id.0.to_be_bytes()].concat()
}

/// Index key range for an account's links.
pub fn shared_links_of(login: &Login) -> (Vec<u8>, Vec<u8>) {
    let start = key(login_slot(login), Table::SharedLinkOf, &[login.as_str().as_bytes(), END]);
    let end = kv::prefix_end(&start);
    (start, end)
}

fn of_tenant(tenant: TenantId, table: Table, parts: &[&[u8]]) -> Vec<u8> {
    key(group_slot(tenant), table, &[&[&tenant.0.to_be_bytes()[..], END], parts].concat())
}

/// Key of a [`GroupRow`](super::row::GroupRow).
pub fn of_group(tenant: TenantId, group: &GroupName) -> Vec<u8> {
    of_tenant(tenant, Table::Group, &[group.as_str().as_bytes()])
}

/// Key range of a tenant's groups after a given one.
pub fn groups(tenant: TenantId, after: Option<&GroupName>) -> (Vec<u8>, Vec<u8>) {
    let prefix = of_tenant(tenant, Table::Group, &[]);
    let start = after.map_or_else(|| prefix.clone(), |after| [&of_group(tenant, after)[..], END].concat());
    (start, kv::prefix_end(&prefix))
}

/// Key of a [`MemberRow`](super::row::MemberRow).
pub fn of_member(tenant: TenantId, group: &GroupName, who: &Principal) -> Vec<u8> {
    of_tenant(tenant, Table::Member, &[group.as_str().as_bytes(), END, who.to_string().as_bytes()])
}

/// Key range of a group's members after a given one.
pub fn members(tenant: TenantId, group: &GroupName, after: Option<&Principal>) -> (Vec<u8>, Vec<u8>) {
    let prefix = of_tenant(tenant, Table::Member, &[group.as_str().as_bytes(), END]);
    let start =
        after.map_or_else(|| prefix.clone(), |after| [&of_member(tenant, group, after)[..], END].concat());
    (start, kv::prefix_end(&prefix))
}

/// Index key from a member to a group.
pub fn of_member_of(tenant: TenantId, who: &Principal, group: &GroupName) -> Vec<u8> {
    of_tenant(tenant, Table::MemberOf, &[who.to_string().as_bytes(), END, group.as_str().as_bytes()])
}

/// Index key range of a principal's groups.
pub fn groups_of(tenant: TenantId, who: &Principal) -> (Vec<u8>, Vec<u8>) {
    let start = of_tenant(tenant, Table::MemberOf, &[who.to_string().as_bytes(), END]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// Key of an [`AccessRow`](super::row::AccessRow).
pub fn of_access(namespace: NamespaceId, who: &Principal) -> Vec<u8> {
    [&accesses(namespace).0[..], who.to_string().as_bytes()].concat()
}

/// Key range of a namespace's grants.
pub fn accesses(namespace: NamespaceId) -> (Vec<u8>, Vec<u8>) {
    let start = key(namespace.slot(), Table::Access, &[&namespace.0.to_be_bytes()[2..], END]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// Key of a namespace's grant count.
pub fn of_access_count(namespace: NamespaceId) -> Vec<u8> {
    key(namespace.slot(), Table::AccessCount, &[&namespace.0.to_be_bytes()[2..]])
}

/// Key of a namespace's quota.
pub fn of_quota(namespace: NamespaceId) -> Vec<u8> {
    key(namespace.slot(), Table::Quota, &[&namespace.0.to_be_bytes()[2..]])
}

/// Key of the [`QuotaLeaseRow`](super::row::QuotaLeaseRow) of an account in a slot.
pub fn of_quota_lease(slot: Slot, login: &Login) -> Vec<u8> {
    key(slot, Table::QuotaLease, &[login.as_str().as_bytes()])
}

/// Key of another slot's quota lease.
pub fn of_allotted(login: &Login, slot: Slot) -> Vec<u8> {
    [&allotted(login).0[..], &slot.to_bytes()].concat()
}

/// Key range of the other slots' leases.
pub fn allotted(login: &Login) -> (Vec<u8>, Vec<u8>) {
    let start = key(login_slot(login), Table::Allotted, &[login.as_str().as_bytes(), END]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// The slot in a lease's key.
pub fn allotted_slot(key: &[u8]) -> Option<Slot> {
    key.last_chunk::<2>().and_then(|bytes| Slot::new(u16::from_be_bytes(*bytes)))
}

/// Index key from a grantee (an identity or [`Principal`] in text form) to a namespace.
pub fn of_reach(who: &str, namespace: NamespaceId) -> Vec<u8> {
    [&PARTITION[..], &[Table::Reach.tag()], who.as_bytes(), END, &namespace.0.to_be_bytes()].concat()
}

/// Index key range of a grantee's namespaces after a given one.
pub fn reach(who: &str, after: Option<NamespaceId>) -> (Vec<u8>, Vec<u8>) {
    let prefix = [&PARTITION[..], &[Table::Reach.tag()], who.as_bytes(), END].concat();
    let start = after.map_or_else(|| prefix.clone(), |after| of_reach(who, after.next()));
    (start, kv::prefix_end(&prefix))
}

/// The namespace in an index key.
pub fn reached(key: &[u8]) -> Option<NamespaceId> {
    key.last_chunk::<8>().map(|bytes| NamespaceId(u64::from_be_bytes(*bytes)))
}

/// Key of a [`HookRow`](super::hook::HookRow).
pub fn of_hook(namespace: NamespaceId, id: u64) -> Vec<u8> {
    [&hooks(namespace).0[..], &id.to_be_bytes()].concat()
}

/// Key range of a namespace's hooks.
pub fn hooks(namespace: NamespaceId) -> (Vec<u8>, Vec<u8>) {
    rows_of(namespace, Table::Hook)
}

/// Index key for a hook of the partition.
pub fn of_hooked(namespace: NamespaceId, id: u64) -> Vec<u8> {
    [&PARTITION[..], &[Table::Hooked.tag()], &namespace.0.to_be_bytes(), &id.to_be_bytes()].concat()
}

/// Index key range of the partition's webhooks after a given one.
pub fn hooked(after: Option<(NamespaceId, u64)>) -> (Vec<u8>, Vec<u8>) {
    let prefix = [&PARTITION[..], &[Table::Hooked.tag()]].concat();
    let start = after.map_or_else(|| prefix.clone(), |(id, hook)| of_hooked(id, hook + 1));
    (start, kv::prefix_end(&prefix))
}

/// The namespace and webhook id in an index key.
pub fn hook_of(key: &[u8]) -> Option<(NamespaceId, u64)> {
    let (rest, _) = key.split_last_chunk::<8>()?;
    Some((reached(rest)?, last_number(key)?))
}

/// Key of an audit event.
pub fn of_audit_event(number: u64) -> Vec<u8> {
    [&PARTITION[..], &[Table::AuditEvent.tag()], &number.to_be_bytes()].concat()
}

/// The number that a key ends with.
pub fn last_number(key: &[u8]) -> Option<u64> {
    key.last_chunk::<8>().map(|bytes| u64::from_be_bytes(*bytes))
}

/// Key of the [`AuditRangeRow`](super::row::AuditRangeRow).
pub fn of_audit_range() -> Vec<u8> {
    [&PARTITION[..], &[Table::AuditRange.tag()]].concat()
}

/// Key of the [`DeliveredRow`](super::row::DeliveredRow).
pub fn of_delivered() -> Vec<u8> {
    key(Slot::default(), Table::Delivered, &[])
}

/// Key of a [`CredentialRow`](super::row::CredentialRow).
pub fn of_credential(id: DeviceId) -> Vec<u8> {
    key(id.slot(), Table::Credential, &[&id.0.to_be_bytes()[2..]])
}

/// Marks an account as a guest's.
pub fn of_guest(login: &Login) -> Vec<u8> {
    key(login_slot(login), Table::Guest, &[login.as_str().as_bytes()])
}

/// Key range of an account's handouts.
pub fn handouts_of(login: &Login) -> (Vec<u8>, Vec<u8>) {
    let start = key(login_slot(login), Table::Handout, &[login.as_str().as_bytes(), END]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// Key of an account's profile.
pub fn of_profile(login: &Login) -> Vec<u8> {
    key(login_slot(login), Table::Profile, &[login.as_str().as_bytes()])
}

/// Key of the stored part of an account's inbox.
pub fn of_inbox(login: &Login) -> Vec<u8> {
    key(login_slot(login), Table::Inbox, &[login.as_str().as_bytes()])
}

/// Key of a group's profile.
pub fn of_group_profile(tenant: TenantId, group: &GroupName) -> Vec<u8> {
    of_tenant(tenant, Table::GroupProfile, &[group.as_str().as_bytes()])
}

/// Key of a [`TenantRow`](super::row::TenantRow).
pub fn of_tenant_row(tenant: TenantId) -> Vec<u8> {
    of_tenant(tenant, Table::Tenant, &[])
}

/// Key prefix of the folders that are offered to a principal, or to anybody. A namespace's id follows the former.
pub fn offers(tenant: TenantId, who: Option<&Principal>) -> Vec<u8> {
    let who = who.map(|who| [who.to_string().as_bytes(), END].concat());
    of_tenant(tenant, Table::Offer, &[&who.unwrap_or_default()])
}

/// Key of the folders that a credential's app has known.
pub fn of_known(id: DeviceId) -> Vec<u8> {
    key(id.slot(), Table::Known, &[&id.0.to_be_bytes()])
}

/// Key of the time at which an account was last enabled again.
pub fn of_returned(login: &Login) -> Vec<u8> {
    key(login_slot(login), Table::Returned, &[login.as_str().as_bytes()])
}
