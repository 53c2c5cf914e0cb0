//! Golden encodings of shared folder and link commands and messages.

use types::{DeviceId, Login, PartitionId, Principal};

use super::people::people;
use super::*;
use crate::accounts::{DeviceToken, Invite, Proof, SignIn, SignedIn};
use crate::drive::Leaving;
use crate::files::{FileRef, ListFileVersions, OpenFile, StatFile};
use crate::hooks::{CreateHook, HookChange, HookCreated, HookInfo, HookList, ListHooks, RemoveHook};
use crate::links::{
    CreateLink, LinkAction, LinkCreated, LinkInfo, LinkTarget, LinkUse, LinkUses, ListLinkUses, UseLink,
};
use crate::people::{NewSharedLink, PeopleChange};
use crate::shares::{AccessRole, CloseFolder, ListMounts, ListShared, MountList, SharedFolder, SharedPage};
use crate::trash::ListRemoved;

#[test]
fn sharing_commands_are_frozen() {
    let (namespace, inode) = (NamespaceId(1), InodeId(300));
    let target = LinkTarget { namespace, inode, is_file: true, role: AccessRole::Viewer };
    let link = NewSharedLink {
        hash: [0xaa; 32],
        target,
        password: Some("$p".into()),
        name: "l".into(),
        expires: Some(Millis(5)),
        download_limit: Some(300),
    };
    let share = |dir| {
        let write = WriteNamespace { ops: vec![Op::Share { dir }], ..write() };
        command("share", NamespaceCommand::Write { author: "user/ann".into(), write })
    };
    let lines = [
        share(DirRef::Path(Path::parse("/a").unwrap())),
        share(DirRef::Inode(inode)),
        people("add_link", PeopleChange::AddLink { login: Login::parse("ann").unwrap(), link }),
        people("use_link", PeopleChange::UseLink(used())),
        people("close_folder", PeopleChange::CloseFolder(CloseFolder { namespace, is_closed: true })),
        hook("create_hook", HookChange::Create { url: "https://a".into(), salt: 300 }),
        hook("remove_hook", HookChange::Remove(300)),
        hook("hook_told", HookChange::Delivered(300, Seq(5))),
    ];
    expect![[r#"
        share 0101060000000100010108757365722f616e6e01100101010101010101010101010101010101010c00010161
        share 0101060000000100010108757365722f616e6e01100101010101010101010101010101010101010c01ac02
        add_link 0101060000000100010408757365722f616e6e01000a0000010c03616e6e20(chunk)01ac02010001022470016c010501ac02
        use_link 0101060000000100010408757365722f616e6e01000a0000010d0901022f61007f000001
        close_folder 0101060000000100010408757365722f616e6e01000a0000010e0101
        create_hook 0101060000000100010408757365722f616e6e01000a0000010f01000968747470733a2f2f61ac02
        remove_hook 0101060000000100010408757365722f616e6e01000a0000010f0101ac02
        hook_told 0101060000000100010408757365722f616e6e01000a0000010f0102ac0205
    "#]].assert_eq(&lines.concat());
}

#[test]
fn drive_commands_are_frozen() {
    let path = Path::parse("/a").unwrap();
    let move_from = |source| {
        let op = Op::MoveFrom { from: NamespaceId(2), source, target: path.clone(), replace: Expect::Absent };
        let write = WriteNamespace { ops: vec![op], ..write() };
        command("move_from", NamespaceCommand::Write { author: "user/ann".into(), write })
    };
    let lines = [move_from(Leaving::Entry(path.clone(), Expect::Any)), move_from(Leaving::Removed(Seq(300)))];
    expect![[r#"
        move_from 01010a0000000100010108757365722f616e6e01100101010101010101010101010101010101010d02000101610001016101
        move_from 01010a0000000100010108757365722f616e6e01100101010101010101010101010101010101010d0201ac0201016101
    "#]].assert_eq(&lines.concat());
}

fn hook(name: &str, change: HookChange) -> String {
    people(name, PeopleChange::ChangeHooks { namespace: NamespaceId(1), change })
}

#[test]
fn change_feed_messages_are_frozen() {
    let namespace = NamespaceId(300);
    let info = HookInfo {
        id: 300,
        url: "u".into(),
        by: "user/ann".into(),
        created: Millis(3),
        delivered: Seq(5),
        problem: "p".into(),
    };
    let view = View { namespace, freshness: Freshness::Linearizable };
    let (path, after) = (Path::parse("/a").unwrap(), Some(Name::parse("b").unwrap()));
    let list_removed = ListRemoved { view, removed: Seq(300), path, after, limit: 10 };
    let lines = [
        hex("create_hook", &CreateHook { namespace, url: "u".into() }),
        hex("hook_created", &HookCreated { id: 300, secret: [0xaa; 32] }),
        hex("list_hooks", &ListHooks { namespace }),
        hex("hooks", &HookList { hooks: vec![info] }),
        hex("remove_hook", &RemoveHook { namespace, id: 300 }),
        hex("close_folder", &CloseFolder { namespace, is_closed: true }),
        hex("list_removed", &list_removed),
        hex("invite", &Invite { login: Login::parse("bob").unwrap(), by: Login::parse("ann").unwrap() }),
    ];
    expect![[r#"
        create_hook 0100ac020175
        hook_created 0100ac02(chunk)
        list_hooks 0100ac02
        hooks 010001ac02017508757365722f616e6e03050170
        remove_hook 0100ac02ac02
        close_folder 0100ac0201
        list_removed 0100ac0200ac020101610101620a
        invite 010003626f6203616e6e
    "#]]
    .assert_eq(&lines.concat());
}

fn used() -> UseLink {
    let from = [127, 0, 0, 1].into();
    UseLink { link: DeviceId(9), action: LinkAction::Upload, path: "/a".into(), from }
}

#[test]
fn sharing_messages_are_frozen() {
    let (namespace, inode) = (NamespaceId(1), InodeId(300));
    let view = View { namespace, freshness: Freshness::Linearizable };
    let path = Path::parse("/a").unwrap();
    let (login, id) = (Login::parse("ann").unwrap(), DeviceId(9));
    let target = LinkTarget { namespace, inode, is_file: false, role: AccessRole::Editor };
    let token = DeviceToken { id, secret: [0xaa; 32] };
    let signed = |link| SignedIn {
        login: login.clone(),
        home: namespace,
        pass: Bytes::from_static(b"p"),
        expires: Millis(5),
        token: None,
        is_temporary: false,
        link,
    };
    let folder = SharedFolder {
        id: namespace,
        name: "a".into(),
        owner: "user/ann".into(),
        roles: vec![(Principal::User(login.clone()), AccessRole::Owner)],
        grant_count: 300,
        since: Millis(3),
    };
    let info = LinkInfo {
        id,
        namespace,
        inode,
        is_file: false,
        role: AccessRole::Editor,
        has_password: true,
        name: "l".into(),
        created: Millis(3),
        expires: None,
        download_limit: None,
        download_count: 300,
    };
    let UseLink { action, path: used_path, from, .. } = used();
    let uses = vec![LinkUse { time: Millis(3), action, path: used_path, from }];
    let proof = Proof::Link { token, password: Some("p".into()), is_counted: false };
    let create = CreateLink {
        target,
        password: Some("p".into()),
        valid_ms: Some(300),
        name: "l".into(),
        download_limit: Some(3),
        terms: Default::default(),
    };
    let lines = [
        hex("stat_file", &StatFile { view, file: FileRef::Path(path.clone()) }),
        hex("open_file", &OpenFile { view, file: FileRef::Inode(inode), version: Some(VersionId(2)) }),
        hex(
            "list_file_versions",
            &ListFileVersions { view, file: FileRef::Inode(inode), before: None, limit: 300 },
        ),
        hex("list_mounts", &ListMounts { view }),
        hex("mounts", &MountList { mounts: vec![(namespace, path)] }),
        hex("list_shared", &ListShared { partition: PartitionId(3), after: Some(namespace) }),
        hex("shared", &SharedPage { folders: vec![folder], next: None }),
        hex("create_link", &create),
        hex("link", &LinkCreated { token }),
        hex("link_info", &info),
        hex("use_link", &used()),
        hex("list_link_uses", &ListLinkUses { login: login.clone(), link: id }),
        hex("link_uses", &LinkUses { uses }),
        hex("sign_in", &SignIn { proof, from: None }),
        hex("signed_in", &signed(None)),
        hex("signed_in_by_link", &signed(Some(target))),
    ];
    expect![[r#"
        stat_file 0100010000010161
        open_file 0100010001ac020102
        list_file_versions 0100010001ac0200ac02
        list_mounts 01000100
        mounts 01000101010161
        list_shared 0100030101
        shared 01000101016108757365722f616e6e0108757365722f616e6e05ac020300
        create_link 010001ac02000301017001ac02016c01030000
        link 01000920(chunk)
        link_info 01000901ac02000301016c030000ac02
        use_link 01000901022f61007f000001
        list_link_uses 010003616e6e09
        link_uses 0100010301022f61007f000001
        sign_in 0100040920(chunk)0101700000
        signed_in 010003616e6e01017005000000
        signed_in_by_link 010003616e6e0101700500000101ac020003
    "#]]
    .assert_eq(&lines.concat());
}
