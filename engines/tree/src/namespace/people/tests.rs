//! Goal: names are never reused, groups have no cycles, codes are single-use, and row formats stay readable.
//! Method: commands on one partition, read back, plus golden bytes for each row.

use std::collections::BTreeSet;

use bytes::Bytes;
use expect_test::expect;
use kv::{Durability, Kv, MemKv, Overlay};
use proptest::prelude::*;
use proto::accounts::{AccountState, DeviceKind};
use proto::audit::{Actor, AuditEvent};
use proto::command::{Logged, NamespaceCommand, Stamped};
use proto::groups::GroupChange;
use proto::links::{LinkAction, LinkTarget, UseLink};
use proto::people::{
    AccountEdit, CodeUsed, Codes, NewAccount, NewDevice, NewSharedLink, PeopleChange, PeopleChanged,
    PeopleCommand,
};
use proto::revocations::About;
use proto::session_token::DeviceBounds;
use proto::shares::AccessRole;
use types::{
    DeviceId, ErrorKind, FeatureLevel, GroupName, Login, Millis, NamespaceId, PartitionId, Principal, Slot,
    TenantId,
};

use super::row::{AccessRow, AccountRow, AuditRangeRow, DeviceRow, GroupRow, MemberRow};
use super::*;
use crate::golden::{self, GoldenRow};
use crate::limits::LINK_USE_COUNT_MAX;
use crate::namespace::row::Pointer;
use crate::namespace::{NamespaceMachine, account, list_accounts, memberships};
use crate::{Replica, answer};

pub const TENANT: TenantId = TenantId::FIRST;

pub struct Bench {
    pub kv: MemKv,
    replica: Replica<NamespaceMachine>,
    index: u64,
}

impl Bench {
    fn new() -> Self {
        Self::at_level(2)
    }

    pub fn at_level(level: u32) -> Self {
        let replica = Replica::new(PartitionId(1), NamespaceMachine::default());
        let mut bench = Self { kv: MemKv::new(0), replica, index: 0 };
        bench.apply(&Logged::set_level(FeatureLevel(level)));
        bench
    }

    fn apply(&mut self, logged: &[u8]) -> Bytes {
        self.index += 1;
        let mut overlay = Overlay::new(&self.kv);
        let reply = self.replica.apply(&mut overlay, self.index, logged).unwrap();
        self.kv.write(overlay.into_batch(), Durability::Buffered).unwrap();
        reply
    }

    pub fn at(&mut self, time: u64, change: PeopleChange) -> Result<PeopleChanged> {
        self.at_by("admin/root", time, change)
    }

    pub fn at_by(&mut self, who: &str, time: u64, change: PeopleChange) -> Result<PeopleChanged> {
        let actor = Actor { who: who.into(), from: None };
        let command = NamespaceCommand::People(Box::new(PeopleCommand { actor, change }));
        answer::decode(&self.apply(&Stamped { time: Millis(time), command }.encode()))
    }

    /// Makes or resumes a credential from a device.
    fn make(&mut self, maker: DeviceId, change: PeopleChange) -> Result<DeviceId> {
        let actor = Actor { who: "user/ann".into(), from: None };
        let inner = NamespaceCommand::People(Box::new(PeopleCommand { actor, change }));
        let command = NamespaceCommand::OnDevice(maker, Box::new(inner));
        let changed: Result<PeopleChanged> =
            answer::decode(&self.apply(&Stamped { time: Millis(2), command }.encode()));
        changed.map(|changed| changed.device.unwrap())
    }

    pub fn create(&mut self, name: &str) -> Result<PeopleChanged> {
        let new = NewAccount {
            login: login(name),
            tenant: TENANT,
            name: String::new(),
            email: String::new(),
            password: "hash".into(),
            quota: None,
        };
        self.at(1, PeopleChange::CreateAccount(new))
    }

    fn edit(&mut self, time: u64, name: &str, edits: Vec<AccountEdit>) -> Result<PeopleChanged> {
        self.at(time, PeopleChange::EditAccount { login: login(name), action: "edit".into(), edits })
    }

    pub fn group(&mut self, name: &str, change: GroupChange) -> Result<PeopleChanged> {
        self.at(1, PeopleChange::ChangeGroup { tenant: TENANT, group: group(name), change })
    }

    pub fn add(&mut self, name: &str, who: &str) -> Result<()> {
        let members = vec![Principal::parse(who).unwrap()];
        self.group(name, GroupChange::Add { members, as_managers: false }).unwrap().results.remove(0)
    }

    pub fn groups_of(&self, who: &str) -> Vec<String> {
        let found = memberships(&self.kv, TENANT, &Principal::parse(who).unwrap()).unwrap();
        found.into_iter().map(|found| found.group.to_string()).collect()
    }
}

pub fn login(name: &str) -> Login {
    Login::parse(name).unwrap()
}

pub fn group(name: &str) -> GroupName {
    GroupName::parse(name).unwrap()
}

pub fn kind<T: std::fmt::Debug>(result: Result<T>) -> ErrorKind {
    result.unwrap_err().kind()
}

#[test]
fn a_login_is_never_reused() {
    let mut bench = Bench::new();
    let ann = bench.create("paypal").unwrap();
    assert_eq!(crate::namespace::head(&bench.kv, ann.home.unwrap()).unwrap().owner, "user/paypal");
    assert_eq!(kind(bench.create("paypal")), ErrorKind::Exists);
    assert_eq!(bench.create("paypa1").unwrap().alike, [login("paypal")]);
    // A deleted account can be restored for a while. After that its name is retired permanently.
    let state = |state| vec![AccountEdit::SetState(state)];
    let deleted = bench.edit(5, "paypal", state(AccountState::Deleted(Millis(100)))).unwrap();
    assert_eq!(deleted.about, [About::Account(login("paypal"))]);
    assert_eq!(kind(bench.create("paypal")), ErrorKind::Exists);
    bench.edit(100, "paypal", state(AccountState::Active)).unwrap();
    bench.edit(101, "paypal", state(AccountState::Deleted(Millis(200)))).unwrap();
    assert_eq!(kind(bench.edit(201, "paypal", state(AccountState::Active))), ErrorKind::Conflict);
    let listed = list_accounts(&bench.kv, None).unwrap().accounts;
    assert_eq!(listed.iter().map(|found| found.login.as_str()).collect::<Vec<_>>(), ["paypa1", "paypal"]);
}

#[test]
fn a_device_expiry_is_never_extended() {
    let mut bench = Bench::at_level(4);
    bench.create("ann").unwrap();
    for (valid, requested, want) in [(None, 50, 50), (Some(Millis(40)), 50, 40), (Some(Millis(60)), 50, 50)] {
        let (name, bounds) = ("k".to_owned(), DeviceBounds::default());
        let device = NewDevice { kind: DeviceKind::Key, name, hash: [1; 32], bounds, expires: valid };
        let added = bench.at(2, PeopleChange::AddDevice { login: login("ann"), device, code: None });
        let id = added.unwrap().device.unwrap();
        let expire = |login, device| PeopleChange::ExpireDevice { login, device, expires: Millis(requested) };
        assert_eq!(kind(bench.at(3, expire(login("bob"), id))), ErrorKind::NotFound);
        assert_eq!(bench.at(3, expire(login("ann"), id)).unwrap().about, [About::Device(id)]);
        assert_eq!(device::device(&bench.kv, id).unwrap().info.expires, Some(Millis(want)));
    }
}

fn new_device(kind: DeviceKind) -> NewDevice {
    NewDevice { kind, name: "d".to_owned(), hash: [1; 32], bounds: DeviceBounds::default(), expires: None }
}

#[test]
fn a_token_opens_only_files_unless_more_was_asked_for() {
    let mut bench = Bench::at_level(16);
    bench.create("ann").unwrap();
    let old = |kind| PeopleChange::AddDevice { login: login("ann"), device: new_device(kind), code: None };
    let device = new_device(DeviceKind::Token);
    let new =
        |opens_account| PeopleChange::AddToken { login: login("ann"), device: device.clone(), opens_account };
    let app = PeopleChange::AddApp(login("ann"), device.clone());
    let before = [old(DeviceKind::Device), old(DeviceKind::Key), old(DeviceKind::Token), app]
        .map(|change| bench.at(2, change).unwrap().device.unwrap());
    bench.apply(&Logged::set_level(FeatureLevel(17)));
    let after = [new(false), new(true)].map(|change| bench.at(3, change).unwrap().device.unwrap());
    let only_files = |id| session_scope(&bench.kv, &login("ann"), id).unwrap().is_app;
    assert_eq!((before.map(only_files), after.map(only_files)), ([false, false, true, true], [true, false]));
    let mut narrowed = account_scopes(&bench.kv, &login("ann"), Millis(3)).unwrap().credentials;
    narrowed.retain(|one| one.is_narrowed);
    assert_eq!(Vec::from_iter(narrowed.iter().map(|one| one.id)), [before[2]]);
}

#[test]
fn a_nextcloud_app_that_was_stored_as_a_device_opens_only_files() {
    let mut bench = Bench::at_level(15);
    bench.create("ann").unwrap();
    for (name, is_app) in [
        ("Mozilla/5.0 (Linux) mirall/3.7.3", true),
        ("laptop (Desktop Client - Linux)", true),
        ("Chrome on Android", false),
        ("nextcloud-host", false),
    ] {
        let device = NewDevice { name: name.to_owned(), ..new_device(DeviceKind::Device) };
        let add = PeopleChange::AddDevice { login: login("ann"), device, code: None };
        let id = bench.at(2, add).unwrap().device.unwrap();
        assert_eq!(session_scope(&bench.kv, &login("ann"), id).unwrap().is_app, is_app, "{name}");
    }
}

fn add_link(target: LinkTarget, download_limit: Option<u32>) -> PeopleChange {
    let (hash, name) = ([1; 32], "l".to_owned());
    let link = NewSharedLink { hash, target, password: None, name, expires: None, download_limit };
    PeopleChange::AddLink { login: login("ann"), link }
}

#[test]
fn a_device_takes_along_its_credentials_and_pauses_its_links() {
    let mut bench = Bench::at_level(17);
    bench.create("ann").unwrap();
    let add = || PeopleChange::AddDevice {
        login: login("ann"),
        device: new_device(DeviceKind::Device),
        code: None,
    };
    let end = |device, asker| PeopleChange::EndDevice { login: login("ann"), device, asker };
    let (namespace, inode) = (NamespaceId(7), types::InodeId(5));
    let target = LinkTarget { namespace, inode, is_file: true, role: AccessRole::Viewer };
    let laptop = bench.at(2, add()).unwrap().device.unwrap();
    let [child, phone] = [(); 2].map(|()| bench.make(laptop, add()).unwrap());
    let sign_out = PeopleChange::RemoveDevice { login: login("ann"), device: Some(laptop) };
    assert_eq!(
        bench.at(2, sign_out).unwrap().about,
        [About::Device(laptop)],
        "signing out ends nothing else"
    );
    let [grandchild, watch] = [child, phone].map(|maker| bench.make(maker, add()).unwrap());
    let [link, spared] = [grandchild, phone].map(|maker| bench.make(maker, add_link(target, None)).unwrap());

    let about = bench.at(2, end(laptop, Some(phone))).unwrap().about;
    assert_eq!(about.len(), 3);
    assert!([child, grandchild, link].into_iter().all(|id| about.contains(&About::Device(id))));
    let left = list_devices(&bench.kv, &login("ann")).unwrap().devices;
    assert_eq!(BTreeSet::from_iter(left.iter().map(|device| device.id)), BTreeSet::from([phone, watch]));
    assert_eq!([link, spared].map(|id| is_link_paused(&bench.kv, id).unwrap()), [true, false]);
    assert_eq!(kind(bench.at(2, end(laptop, Some(phone)))), ErrorKind::NotFound);
    assert_eq!(
        bench.make(child, add()).unwrap_err().kind(),
        ErrorKind::Denied,
        "a late request makes nothing"
    );

    bench.make(watch, PeopleChange::ResumeLink(link)).unwrap();
    assert!(!is_link_paused(&bench.kv, link).unwrap());
    bench.at(2, end(watch, Some(phone))).unwrap();
    assert!(is_link_paused(&bench.kv, link).unwrap(), "it belongs to the device that resumed it");
}

#[test]
fn the_audit_log_calls_things_what_they_are_from_level_17() {
    let actions = |level| {
        let mut bench = Bench::at_level(level);
        bench.create("ann").unwrap();
        let (namespace, inode) = (NamespaceId(7), types::InodeId(5));
        let target = LinkTarget { namespace, inode, is_file: true, role: AccessRole::Viewer };
        let PeopleChange::AddLink { link, .. } = add_link(target, None) else { unreachable!() };
        let terms = proto::links::LinkTerms { message: String::new(), recipient: Some(login("bob")) };
        for change in [
            PeopleChange::AddApp(login("ann"), new_device(DeviceKind::Token)),
            PeopleChange::AddDevice { login: login("ann"), device: new_device(DeviceKind::Key), code: None },
            add_link(target, None),
            PeopleChange::AddLinkWith { login: login("ann"), link, terms, salt: 1, granted: Millis(2) },
        ] {
            let device = bench.at(2, change).unwrap().device;
            bench.at(3, PeopleChange::RemoveDevice { login: login("ann"), device }).unwrap();
        }
        let events = list_audit_events(&bench.kv, 0).unwrap().events;
        Vec::from_iter(events.into_iter().skip(1).map(|(_, event)| event.action)).join(" ")
    };
    assert_eq!(
        actions(16),
        "device.add device.remove device.add device.remove link.create device.remove link.create device.remove"
    );
    assert_eq!(
        actions(17),
        "app-password.create app-password.revoke key.create key.revoke link.create link.revoke share.create share.end"
    );
}

#[test]
fn link_uses_are_counted() {
    let mut bench = Bench::at_level(6);
    bench.create("ann").unwrap();
    let (namespace, inode) = (NamespaceId(7), types::InodeId(5));
    let target = LinkTarget { namespace, inode, is_file: true, role: AccessRole::Viewer };
    let link = bench.at(2, add_link(target, Some(2))).unwrap().device.unwrap();
    let mut note = |time, action| {
        let (path, from) = (format!("/{time}"), [10, 0, 0, 1].into());
        bench.at(time, PeopleChange::UseLink(UseLink { link, action, path, from })).map(drop)
    };
    assert_eq!(note(3, LinkAction::Download), Ok(()));
    assert_eq!(note(4, LinkAction::Download), Ok(()));
    assert_eq!(note(5, LinkAction::Download).unwrap_err().kind(), ErrorKind::Denied);
    let count = LINK_USE_COUNT_MAX as u64;
    (6..6 + count).for_each(|time| assert_eq!(note(time, LinkAction::Upload), Ok(())));
    let listed = list_links(&bench.kv, &login("ann")).unwrap();
    assert_eq!((listed[0].download_count, listed[0].download_limit), (2, Some(2)));
    let uses = list_link_uses(&bench.kv, &login("ann"), link).unwrap();
    let times: Vec<u64> = uses.iter().map(|used| used.time.0).collect();
    assert_eq!(times, (6..6 + count).collect::<Vec<_>>(), "the oldest are forgotten");
    assert_eq!(list_link_uses(&bench.kv, &login("bob"), link).unwrap_err().kind(), ErrorKind::NotFound);
    bench.at(99, PeopleChange::RemoveDevice { login: login("ann"), device: Some(link) }).unwrap();
    assert!(list_link_uses(&bench.kv, &login("ann"), link).is_err());
}

/// A link is revoked like a device, but survives a password change.
#[test]
fn links_stop_working_when_removed() {
    let mut bench = Bench::at_level(6);
    bench.create("ann").unwrap();
    let mut link = || {
        let (namespace, inode) = (NamespaceId(7), types::InodeId(5));
        let target = LinkTarget { namespace, inode, is_file: false, role: AccessRole::Viewer };
        bench.at(2, add_link(target, None)).unwrap().device.unwrap()
    };
    let [first, second, third] = [link(), link(), link()];
    let left = |bench: &Bench| {
        let links = list_links(&bench.kv, &login("ann")).unwrap();
        links.into_iter().map(|link| link.id).collect::<Vec<_>>()
    };
    assert_eq!(left(&bench), [first, second, third]);
    assert!(list_devices(&bench.kv, &login("ann")).unwrap().devices.is_empty(), "a link is no device");
    let remove = |who, device| PeopleChange::RemoveDevice { login: login(who), device };
    bench.create("bob").unwrap();
    assert_eq!(kind(bench.at(3, remove("bob", Some(first)))), ErrorKind::NotFound);
    assert_eq!(bench.at(3, remove("ann", Some(first))).unwrap().about, [About::Device(first)]);
    bench.edit(4, "ann", vec![AccountEdit::SignOut { keep: Some(DeviceId(1)) }]).unwrap();
    assert_eq!(left(&bench), [second, third]);
    let about = bench.edit(5, "ann", vec![AccountEdit::SignOut { keep: None }]).unwrap().about;
    assert!(about.contains(&About::Device(second)) && left(&bench).is_empty());
}

#[test]
fn a_reset_spares_only_the_links_of_an_account_that_was_never_used() {
    let (signed_in, has_key) = (Some((DeviceKind::Device, true)), Some((DeviceKind::Key, false)));
    for (used, links_left) in [(None, 1), (signed_in, 0), (has_key, 0)] {
        let mut bench = Bench::at_level(16);
        bench.create("ann").unwrap();
        let (namespace, inode) = (NamespaceId(7), types::InodeId(5));
        let target = LinkTarget { namespace, inode, is_file: false, role: AccessRole::Viewer };
        bench.at(2, add_link(target, None)).unwrap();
        if let Some((kind, is_removed)) = used {
            let (name, bounds) = ("d".to_owned(), DeviceBounds::default());
            let device = NewDevice { kind, name, hash: [1; 32], bounds, expires: None };
            let added = bench.at(3, PeopleChange::AddDevice { login: login("ann"), device, code: None });
            let device = added.unwrap().device;
            if is_removed {
                bench.at(4, PeopleChange::RemoveDevice { login: login("ann"), device }).unwrap();
            }
        }
        bench.edit(5, "ann", vec![AccountEdit::SignOutIfUsed]).unwrap();
        assert_eq!(list_links(&bench.kv, &login("ann")).unwrap().len(), links_left, "{used:?}");
        assert!(list_devices(&bench.kv, &login("ann")).unwrap().devices.is_empty());
    }
}

#[test]
fn no_group_contains_itself() {
    let mut bench = Bench::new();
    for name in ["a", "b", "c"] {
        bench.group(name, GroupChange::Create).unwrap();
    }
    bench.add("a", "ann").unwrap();
    bench.add("b", "group/a").unwrap();
    bench.add("c", "group/b").unwrap();
    assert_eq!(bench.groups_of("ann"), ["a", "b", "c"]);
    for (name, who) in [("a", "group/a"), ("a", "group/b"), ("a", "group/c")] {
        assert_eq!(kind(bench.add(name, who)), ErrorKind::Invalid, "{who} in {name}");
    }
    assert_eq!(kind(bench.add("a", "group/d")), ErrorKind::NotFound);
    let gone = bench.group("b", GroupChange::Delete).unwrap();
    assert_eq!(gone.about, [About::Group(TENANT, group("b"))]);
    assert_eq!(bench.groups_of("ann"), ["a"]);
    assert_eq!(kind(bench.group("b", GroupChange::Create)), ErrorKind::Exists);
}

proptest! {
    /// However groups are nested, walking up terminates.
    #[test]
    fn groups_have_no_loops(pairs in proptest::collection::vec((0..6u8, 0..6u8), 0..30)) {
        let mut bench = Bench::new();
        let name = |n: u8| format!("g{n}");
        (0..6).for_each(|n| drop(bench.group(&name(n), GroupChange::Create).unwrap()));
        for (above, below) in pairs {
            let _ = bench.add(&name(above), &format!("group/{}", name(below)));
        }
        for n in 0..6 {
            let above: BTreeSet<String> = bench.groups_of(&format!("group/{}", name(n))).into_iter().collect();
            prop_assert!(!above.contains(&name(n)));
        }
    }
}

#[test]
fn a_code_is_accepted_only_once() {
    let mut bench = Bench::new();
    bench.create("ann").unwrap();
    let codes = Codes { sealed: Bytes::new(), used: 7, recovery: vec![[1; 16], [2; 16]] };
    bench.edit(1, "ann", vec![AccountEdit::SetCodes(Some(codes))]).unwrap();
    let mut used = |code| bench.edit(1, "ann", vec![AccountEdit::UseCode(code)]).map(drop);
    for (code, want) in [
        (CodeUsed::Step(7), false),
        (CodeUsed::Step(8), true),
        (CodeUsed::Step(8), false),
        (CodeUsed::Recovery([2; 16]), true),
        (CodeUsed::Recovery([2; 16]), false),
    ] {
        assert_eq!(used(code).is_ok(), want, "{code:?}");
    }
    assert_eq!(account(&bench.kv, &login("ann")).unwrap().info.recovery_count, 1);
}

#[test]
fn a_refused_command_leaves_no_audit_entry_or_state() {
    let mut bench = Bench::new();
    let home = bench.create("ann").unwrap().home.unwrap();
    let events = |bench: &Bench| list_audit_events(&bench.kv, 0).unwrap().events.len();
    assert_eq!(events(&bench), 1);
    let changes = vec![
        (Principal::parse("bob").unwrap(), Some(AccessRole::Viewer)),
        (Principal::parse("ann").unwrap(), Some(AccessRole::Viewer)),
    ];
    let change = |partly| PeopleChange::ChangeAccess {
        namespace: home,
        changes: changes.clone(),
        until: None,
        partly,
    };
    let results = bench.at(1, change(false)).unwrap().results;
    assert!(results[0].is_ok() && results[1].is_err());
    assert_eq!((events(&bench), list_access(&bench.kv, home).unwrap().grants.len()), (1, 0));
    bench.at(1, change(true)).unwrap();
    assert_eq!((events(&bench), list_access(&bench.kv, home).unwrap().grants.len()), (2, 1));
}

fn rows() -> Vec<GoldenRow> {
    let slot = Slot::new(0x0102).unwrap();
    let (home, id, ann) = (NamespaceId::new(slot, 7), DeviceId::new(slot, 5), login("ann"));
    let who = Principal::parse("group/design").unwrap();
    let codes = Codes { sealed: Bytes::from_static(b"s"), used: 300, recovery: vec![[0xbb; 16]] };
    let account = AccountRow {
        tenant: TENANT,
        name: "A".into(),
        email: "a@b".into(),
        state: AccountState::Deleted(Millis(300)),
        created: Millis(1),
        home,
        password: "$p".into(),
        is_temporary: true,
        codes: Some(codes),
        failures: 2,
        failed: Millis(3),
        signed_in: Some(Millis(4)),
    };
    let bounds = DeviceBounds { role: Some(AccessRole::Viewer), namespaces: vec![home], opened: None };
    let device = DeviceRow {
        login: ann.clone(),
        kind: DeviceKind::Token,
        name: "t".into(),
        hash: [0xaa; 32],
        bounds,
        created: Millis(1),
        used: Millis(2),
        expires: Some(Millis(3)),
    };
    let by = || "user/ann".to_owned();
    let access = AccessRow {
        role: AccessRole::Editor,
        by: by(),
        since: Millis(1),
        until: Some(Millis(2)),
        history: None,
    };
    let event = AuditEvent {
        time: Millis(1),
        actor: Actor { who: by(), from: Some("10.0.0.1".parse().unwrap()) },
        action: "a".into(),
        target: "t".into(),
        detail: "d".into(),
    };
    let design = group("design");
    vec![
        golden::row("account", key::of_account(&ann), &account),
        golden::row("account of the partition", key::of_listed(&ann), &Pointer),
        golden::row("device", key::of_device(id), &device),
        golden::row("devices", key::of_device_count(proto::accounts::login_slot(&ann)), &300u64),
        golden::row("device of an account", key::of_device_of(&ann, id), &Pointer),
        golden::row(
            "group",
            key::of_group(TENANT, &design),
            &GroupRow { created: Millis(1), deleted: Some(Millis(2)), member_count: 300 },
        ),
        golden::row(
            "member",
            key::of_member(TENANT, &design, &who),
            &MemberRow { is_manager: true, by: by(), since: Millis(1) },
        ),
        golden::row("group of a member", key::of_member_of(TENANT, &who, &design), &Pointer),
        golden::row("access", key::of_access(home, &who), &access),
        golden::row("accesses", key::of_access_count(home), &300u64),
        golden::row("quota", key::of_quota(home), &300u64),
        golden::row(
            "allotment",
            key::of_quota_lease(Slot::default(), &ann),
            &QuotaLeaseRow { limit: 300, used: 1, given: 2, stamp: 3 },
        ),
        golden::row(
            "allotted",
            key::of_allotted(&ann, Slot::default()),
            &proto::quotas::QuotaLease { limit: 300, stamp: 3 },
        ),
        golden::row("reach", key::of_reach("user/ann", home), &Pointer),
        golden::row("event", key::of_audit_event(300), &event),
        golden::row("events", key::of_audit_range(), &AuditRangeRow { first: 1, next: 300 }),
    ]
}

#[test]
fn account_rows_are_frozen() {
    golden::check::<NamespaceMachine>(
        &rows(),
        expect![[r#"
            account: 007d70616e6e00616e6e = 0101000101410361406202ac020187808080808080810102247001010173ac0201(id)02030104
            account of the partition: ffff5000616e6e = 010100
            device: 010271000000000005 = 01010003616e6e01017420(hash)01000187808080808080810101020103
            devices: 007d6f = 010100ac02
            device of an account: 007d66616e6e000102000000000005 = 010100
            group: 30ac67000000010064657369676e = 010100010102ac02
            member: 30ac68000000010064657369676e0067726f75702f64657369676e = 0101000108757365722f616e6e01
            group of a member: 30ac62000000010067726f75702f64657369676e0064657369676e = 010100
            access: 0102780000000000070067726f75702f64657369676e = 0101000308757365722f616e6e010102
            accesses: 010279000000000007 = 010100ac02
            quota: 01027a000000000007 = 010100ac02
            allotment: 000077616e6e = 010100ac02010203
            allotted: 007d73616e6e000000 = 010100ac0203
            reach: ffff52757365722f616e6e000102000000000007 = 010100
            event: ffff44000000000000012c = 0101000108757365722f616e6e01000a000001016101740164
            events: ffff45 = 01010001ac02
        "#]],
    );
}

proptest! {
    #[test]
    fn damaged_user_rows_are_handled_safely(damage in golden::damage()) {
        golden::check_corruption::<NamespaceMachine>(&rows(), &damage);
    }
}

#[test]
fn the_audit_log_keeps_what_is_young_and_shrinks_again() {
    use proto::audit_chain::{AUDIT_EVENT_COUNT_MAX, AUDIT_KEEP_TIME, AUDIT_YOUNG_COUNT_MAX};

    let old = AUDIT_KEEP_TIME.as_millis() as u64 + 1000;
    for (level, count, time, evicted) in [
        (16, AUDIT_EVENT_COUNT_MAX - 1, old, 0),
        (16, AUDIT_EVENT_COUNT_MAX, old, 1),
        (16, AUDIT_EVENT_COUNT_MAX + 5, old - 2000, 0),
        (16, AUDIT_EVENT_COUNT_MAX + 5, old, 2),
        (16, AUDIT_YOUNG_COUNT_MAX, 1000, 1),
        (15, AUDIT_EVENT_COUNT_MAX, 1000, 1),
        (17, AUDIT_EVENT_COUNT_MAX + 5, old, 0),
        (17, AUDIT_YOUNG_COUNT_MAX, 1000, 0),
    ] {
        let mut bench = Bench::at_level(level);
        let home = bench.create("ann").unwrap().home.unwrap();
        let grant = |name: &str| PeopleChange::ChangeAccess {
            namespace: home,
            changes: vec![(Principal::parse(name).unwrap(), Some(AccessRole::Viewer))],
            until: None,
            partly: false,
        };
        bench.at(1, grant("bob")).unwrap();
        bench.at(1, grant("carol")).unwrap();
        let hashes = fetch_audit_chain(&bench.kv, 0).unwrap().events;
        // The events between the third and the newest do not matter.
        let mut batch = kv::Batch::new();
        let range = AuditRangeRow { first: 0, next: count };
        batch.put(&key::of_audit_range(), &crate::row::encode(&range, FeatureLevel(level)));
        bench.kv.write(batch, Durability::Buffered).unwrap();
        bench.at(time, grant("dave")).unwrap();

        let page = fetch_audit_chain(&bench.kv, 0).unwrap();
        assert_eq!((page.range, page.events[0].0), ((evicted, count + 1), evicted), "{level} {count} {time}");
        let base =
            evicted.checked_sub(1).map_or_else(Default::default, |last| hashes[last as usize].2.unwrap());
        assert_eq!(page.ends.map(|ends| (ends.start, ends.base)), Some((evicted, base)));
        proto::audit_chain::ChainCheck::begin(&page, None).unwrap();
    }
}
