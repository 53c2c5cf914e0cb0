//! Golden row encodings of shared folders.
#![cfg(test)]

use expect_test::expect;
use proptest::prelude::*;
use proto::command::LEVEL_DRIVES;
use proto::known::{KnownFolder, KnownFolders};
use proto::links::{LinkAction, LinkScope, LinkTarget, LinkTerms, LinkUse};
use proto::marks::{Marks, Noticed};
use proto::namespace::Attributes;
use proto::push::PushSubscription;
use proto::shares::AccessRole;
use types::{DeviceId, InodeId, Login, Millis, NamespaceId, Path, Seq, Slot};

use super::key;
use super::row::{ClockRow, PastRow, Return, RootRow, Source, TeamRow, TieRow, TrashedRow};
use crate::golden::{self, GoldenRow, row};
use crate::namespace::NamespaceMachine;
use crate::namespace::people::key::{of_link_uses, of_shared_link, of_shared_link_of, of_subscription};
use crate::namespace::people::row::{AccessRow, GrantHistory};
use crate::namespace::people::{LinkTermsRow, SharedLinkRow, StandingRow, key as people_key};
use crate::namespace::row::{DirentRow, Pointer, RemovedRow};
use crate::row::{decode, encode};

fn rows() -> Vec<GoldenRow> {
    let slot = Slot::new(0x0102).unwrap();
    let (inode, id) = (InodeId::new(slot, 5), NamespaceId::new(slot, 7));
    let shared = RootRow { namespace: id, mount: Some(InodeId(300)), name: "a".into(), is_closed: true };
    let home = RootRow::of(id);
    let target = LinkTarget { namespace: id, inode, is_file: true, role: AccessRole::Viewer };
    let (device, login) = (DeviceId::new(slot, 5), Login::parse("ann").unwrap());
    let link = SharedLinkRow {
        login,
        hash: [0xaa; 32],
        target,
        password: Some("$p".into()),
        name: "l".into(),
        created: Millis(1),
        expires: Some(Millis(300)),
        download_limit: Some(3),
        download_count: 1,
    };
    let uses = vec![LinkUse {
        time: Millis(1),
        action: LinkAction::Download,
        path: "/a".into(),
        from: [127, 0, 0, 1].into(),
    }];
    let subscription = PushSubscription {
        endpoint: "e".into(),
        public_key: vec![4, 5],
        auth_secret: [7; 16],
        contact: Some("c".into()),
    };
    vec![
        row("root of a shared folder", key::of_root(inode), &shared),
        row("root of a home", key::of_root(inode), &home),
        row("link", of_shared_link(device), &link),
        row("uses of a link", of_link_uses(device), &uses),
        row("link of an account", of_shared_link_of(&link.login, device), &Pointer),
        row("mount", key::of_mount(id, NamespaceId(0x0301), InodeId(300)), &Pointer),
        row("push subscription", of_subscription(&link.login, device), &subscription),
    ]
}

#[test]
fn rows_about_readers_are_frozen() {
    let slot = Slot::new(0x0102).unwrap();
    let (inode, id, ann) = (InodeId::new(slot, 5), NamespaceId::new(slot, 7), Login::parse("ann").unwrap());
    let sources = [
        Source::Private,
        Source::Folder(NamespaceId(1)),
        Source::Mover("m".into()),
        Source::Trash(Millis(1)),
    ];
    let past = PastRow {
        arrivals: sources.map(|source| (source, Millis(2))).into(),
        settled: Millis(3),
        deleted_from: Some(InodeId(4)),
        returned: Some(Return { by: "r".into(), time: Millis(5), deleted: Millis(6) }),
        dated: Some(Millis(7)),
    };
    let history = Some(GrantHistory { began: Millis(2), opened: Some(Millis(3)) });
    let grant =
        AccessRow { role: AccessRole::Viewer, by: "b".into(), since: Millis(1), until: None, history };
    let folders = [(Path::parse("/a").unwrap(), KnownFolder::Doubtful)].into();
    let rows = [
        row("past", key::of_past(inode), &past),
        row(
            "clock",
            key::of_clock(slot),
            &ClockRow { latest: Millis(1), has_arrivals: true, returned: Millis(2) },
        ),
        row("team", key::of_team(id), &TeamRow { owner: "t".into(), founded: Millis(1) }),
        row("tie", key::of_tie(inode, &ann), &TieRow(NamespaceId(1))),
        row("grant", people_key::of_access(id, &types::Principal::User(ann)), &grant),
        row(
            "known",
            people_key::of_known(DeviceId::new(slot, 5)),
            &KnownFolders { folders, awaits_migration: true },
        ),
    ];
    golden::check::<NamespaceMachine>(
        &rows,
        expect![[r#"
        past: 010214000000000005 = 01010004000201010202016d0203010203010401017205060107
        clock: 010215 = 010100010102
        team: 010216000000000007 = 010100017401
        tie: 010217000000000005616e6e = 01010001
        grant: 01027800000000000700757365722f616e6e = 0101000001620100020103
        known: 0102180102000000000005 = 010100010101610201
    "#]],
    );
}

#[test]
fn shared_folder_rows_are_frozen() {
    golden::check::<NamespaceMachine>(
        &rows(),
        expect![[r#"
            root of a shared folder: 010251000000000005 = 01010087808080808080810101ac02016101
            root of a home: 010251000000000005 = 010100878080808080808101000000
            link: 010257000000000005 = 01010003616e6e20(hash)878080808080808101858080808080808101010001022470016c0101ac02010301
            uses of a link: 01025a000000000005 = 010100010100022f61007f000001
            link of an account: 007d59616e6e000102000000000005 = 010100
            mount: 01024d0000000000070000000000000301000000000000012c = 010100
            push subscription: 007d41616e6e000102000000000005 = 010100016502040507070707070707070707070707070707010163
        "#]],
    );
}

#[test]
fn drive_rows_are_frozen() {
    let (slot, path) = (Slot::new(0x0102).unwrap(), Path::parse("/a").unwrap());
    let (id, holder, mount) = (NamespaceId::new(slot, 7), NamespaceId::new(slot, 1), InodeId(300));
    let removed = Seq(9);
    let trashed =
        TrashedRow { holder, removed, mount, path: path.clone(), is_closed: true, is_purged: false };
    let rows = [
        row("shared folder in the trash", key::of_trashed(id), &trashed),
        row("its index", key::of_trashed_by(holder, removed, id), &Pointer),
    ];
    golden::check::<NamespaceMachine>(
        &rows,
        expect![[r#"
        shared folder in the trash: 010235000000000007 = 01010081808080808080810109ac020101610100
        its index: 01023600000000000100000000000000090102000000000007 = 010100
    "#]],
    );
    let dirent = DirentRow::dir(mount, Millis(1), Attributes::default());
    let above = vec![(holder, path)];
    let removed =
        RemovedRow { dir: mount, path: "/b".into(), dirent, time: Millis(2), author: "a".into(), above };
    let bytes = encode(&removed, LEVEL_DRIVES);
    assert_eq!(decode(&bytes), Ok(removed));
    expect!["020100ac02022f62ac02000001002000000000000000000000000000000000000000000000000000000000000000000000000000000002016101818080808080808101010161"].assert_eq(&format!("{bytes:x}"));
}

#[test]
fn team_rows_are_frozen() {
    let (slot, login) = (Slot::new(0x0102).unwrap(), Login::parse("ann").unwrap());
    let (inode, id, link) = (InodeId::new(slot, 5), NamespaceId::new(slot, 7), DeviceId::new(slot, 5));
    let standing = StandingRow { proved: "a@b".into(), invited_by: Some(login.clone()), is_pending: true };
    let terms = LinkTerms { message: "m".into(), recipient: Some(login.clone()) };
    let noticed = Noticed { folders: vec![id], files: vec![link] };
    let marks =
        Marks { favourites: vec![inode], recent: vec![(inode, Millis(5))], noticed, ..Marks::default() };
    let linked = |scope| [people_key::linked(&scope), link.0.to_be_bytes().to_vec()].concat();
    let entry = |prefix: Vec<u8>| people_key::of_entry(&prefix, Some(&login));
    let rows = [
        row("standing", people_key::of_standing(&login), &standing),
        row("word", entry(people_key::word_prefix(types::TenantId(1), "an")), &Pointer),
        row("address", entry(people_key::address_prefix("a@b")), &Pointer),
        row("marks", people_key::of_marks(&login), &marks),
        row(
            "terms",
            people_key::of_link_terms(link),
            &LinkTermsRow { terms, salt: Some(300), granted: Millis(5) },
        ),
        row("link by namespace", linked(LinkScope::Namespace(id)), &Pointer),
        row("link by item", linked(LinkScope::Item(id, inode)), &Pointer),
        row("link by recipient", linked(LinkScope::Recipient(login.clone())), &Pointer),
    ];
    golden::check::<NamespaceMachine>(
        &rows,
        expect![[r#"
        standing: 007d37616e6e = 010100036140620103616e6e01
        word: ffff2b7700000001616e00616e6e = 010100
        address: ffff2b4061406200616e6e = 010100
        marks: 007d39616e6e = 0101000185808080808080810101858080808080808101050187808080808080810101858080808080808101
        terms: 010238000000000005 = 010100016d0103616e6e01ac0205
        link by namespace: ffff2d6e01020000000000070102000000000005 = 010100
        link by item: ffff2d6901020000000000050102000000000005 = 010100
        link by recipient: ffff2d72616e6e000102000000000005 = 010100
    "#]],
    );
}

#[test]
fn a_mount_is_found_by_its_key() {
    let (id, mount) = (NamespaceId(0x0301), InodeId(300));
    assert_eq!(key::mount_of(&key::of_mount(NamespaceId(9), id, mount)), Some((id, mount)));
}

proptest! {
    #[test]
    fn damaged_shared_folder_rows_are_handled_safely(damage in golden::damage()) {
        golden::check_corruption::<NamespaceMachine>(&rows(), &damage);
    }
}
