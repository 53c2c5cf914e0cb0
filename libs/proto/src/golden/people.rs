//! Golden encodings of account commands and messages.

use types::{DeviceId, GroupName, Login, PartitionId, Principal, RevocationId};

use super::*;
use crate::accounts::{AccountState, DeviceKind};
use crate::audit::Actor;
use crate::groups::GroupChange;
use crate::organisation::OrganisationChange;
use crate::people::{AccountEdit, CodeUsed, Codes, NewAccount, NewDevice, PeopleChange, PeopleCommand};
use crate::provider::ProviderChange;
use crate::revocations::{About, FollowRevocations, Revocation};
use crate::session_token::{DeviceBounds, SessionToken};
use crate::shares::AccessRole;

pub fn people(name: &str, change: PeopleChange) -> String {
    let actor = Actor { who: "user/ann".into(), from: Some("10.0.0.1".parse().unwrap()) };
    command(name, NamespaceCommand::People(Box::new(PeopleCommand { actor, change })))
}

#[test]
fn account_commands_are_frozen() {
    let (login, group) = (Login::parse("ann").unwrap(), GroupName::parse("design").unwrap());
    let (tenant, namespace) = (TenantId(2), NamespaceId(1));
    let bounds = DeviceBounds { role: Some(AccessRole::Viewer), namespaces: vec![namespace], opened: None };
    let account = NewAccount {
        login: login.clone(),
        tenant,
        name: "A".into(),
        email: "a@b".into(),
        password: "$p".into(),
        quota: Some(300),
    };
    let device = NewDevice {
        kind: DeviceKind::Token,
        name: "t".into(),
        hash: [0xaa; 32],
        bounds: bounds.clone(),
        expires: Some(Millis(5)),
    };
    let codes = Codes { sealed: Bytes::from_static(b"s"), used: 300, recovery: vec![[7; 16]] };
    let edits = vec![
        AccountEdit::Describe { name: Some("B".into()), email: None },
        AccountEdit::SetPassword { hash: "$q".into(), is_temporary: true },
        AccountEdit::SignOut { keep: Some(DeviceId(9)) },
        AccountEdit::SetQuota(None),
        AccountEdit::SetState(AccountState::Deleted(Millis(5))),
        AccountEdit::SetCodes(Some(codes)),
        AccountEdit::UseCode(CodeUsed::Recovery([7; 16])),
        AccountEdit::CountFailure,
    ];
    let members = vec![Principal::User(login.clone()), Principal::Group(group.clone())];
    let changes = vec![(members[1].clone(), Some(AccessRole::Editor)), (members[0].clone(), None)];
    let in_group = |change| PeopleChange::ChangeGroup { tenant, group: group.clone(), change };
    let revocation = Revocation { about: About::Device(DeviceId(9)), partition: PartitionId(2), index: 300 };
    let pass = SessionToken {
        scope: Default::default(),
        recipient: None,
        login: login.clone(),
        tenant,
        device: DeviceId(9),
        bounds,
        groups: vec![group.clone()],
        joined: vec![Millis(1)],
        noticed: RevocationId(300),
        changed: RevocationId(4),
        expires: Millis(5),
    };
    let lines = [
        people("create_account", PeopleChange::CreateAccount(account)),
        people("edit_account", PeopleChange::EditAccount { login: login.clone(), action: "e".into(), edits }),
        people(
            "add_device",
            PeopleChange::AddDevice { login: login.clone(), device, code: Some(CodeUsed::Step(300)) },
        ),
        people("use_device", PeopleChange::UseDevice(DeviceId(9))),
        people("remove_device", PeopleChange::RemoveDevice { login, device: None }),
        people("create_group", in_group(GroupChange::Create)),
        people("delete_group", in_group(GroupChange::Delete)),
        people("add_members", in_group(GroupChange::Add { members: members.clone(), as_managers: true })),
        people("remove_members", in_group(GroupChange::Remove(members))),
        people(
            "change_access",
            PeopleChange::ChangeAccess { namespace, changes, until: Some(Millis(5)), partly: true },
        ),
        people("set_quota", PeopleChange::SetQuota { namespace, limit: Some(300) }),
        people("note", PeopleChange::Note { action: "a".into(), target: "t".into(), detail: "d".into() }),
        command("announce", RootCommand::Announce(vec![revocation])),
        hex("follow", &FollowRevocations { node: NodeId(3), known: RevocationId(300), closed: 2 }),
        hex("pass", &pass),
    ];
    expect![[r#"
        create_account 0101020000000100010408757365722f616e6e01000a0000010003616e6e0201410361406202247001ac02
        edit_account 0101020000000100010408757365722f616e6e01000a0000010103616e6e01650800010142000102247101020109030004020505010173ac02010707070707070707070707070707070706010707070707070707070707070707070707
        add_device 0101020000000100010408757365722f616e6e01000a0000010203616e6e01017420(chunk)0100010101050100ac02
        use_device 0101020000000100010408757365722f616e6e01000a0000010309
        remove_device 0101020000000100010408757365722f616e6e01000a0000010403616e6e00
        create_group 0101020000000100010408757365722f616e6e01000a00000105020664657369676e00
        delete_group 0101020000000100010408757365722f616e6e01000a00000105020664657369676e01
        add_members 0101020000000100010408757365722f616e6e01000a00000105020664657369676e020208757365722f616e6e0c67726f75702f64657369676e01
        remove_members 0101020000000100010408757365722f616e6e01000a00000105020664657369676e030208757365722f616e6e0c67726f75702f64657369676e
        change_access 0101020000000100010408757365722f616e6e01000a0000010601020c67726f75702f64657369676e010308757365722f616e6e00010501
        set_quota 0101020000000100010408757365722f616e6e01000a000001070101ac02
        note 0101020000000100010408757365722f616e6e01000a00000108016101740164
        announce 0101020000000100010801010902ac02
        follow 010003ac0202
        pass 010003616e6e020901000101010664657369676e0101ac020405
    "#]]
    .assert_eq(&lines.concat());
}

#[test]
fn commands_of_level_17_are_frozen() {
    let (ann, namespaces) = (|| Login::parse("ann").unwrap(), vec![NamespaceId(1)]);
    let device = NewDevice {
        kind: DeviceKind::Token,
        name: "t".into(),
        hash: [0xaa; 32],
        bounds: DeviceBounds { role: Some(AccessRole::Viewer), namespaces, opened: None },
        expires: Some(Millis(5)),
    };
    let edit = |edit| PeopleChange::EditAccount { login: ann(), action: "e".into(), edits: vec![edit] };
    let token = Some(Bytes::from_static(b"s"));
    let confirm = ProviderChange::Confirm { login: ann(), renews: Some(Millis(5)), token, groups: 300 };
    let suspend = ProviderChange::Suspend { login: ann(), confirmed: Millis(5) };
    let lines = [
        people("add_token", PeopleChange::AddToken { login: ann(), device, opens_account: true }),
        people(
            "end_device",
            PeopleChange::EndDevice { login: ann(), device: DeviceId(9), asker: Some(DeviceId(8)) },
        ),
        people("resume_link", PeopleChange::ResumeLink(DeviceId(9))),
        people("leave_directory", edit(AccountEdit::LeaveDirectory)),
        people("leave_provider", edit(AccountEdit::LeaveProvider)),
        people("note_reset", edit(AccountEdit::NoteReset)),
        people("sign_out_since_reset", edit(AccountEdit::SignOutSinceReset { keep: Some(DeviceId(9)) })),
        people("confirm", PeopleChange::Provider(confirm)),
        people("suspend", PeopleChange::Provider(suspend)),
        people(
            "note_removals",
            PeopleChange::Organise(OrganisationChange::NoteRemovals(TenantId(2), 6, true)),
        ),
    ];
    expect![[r#"
        add_token 0101110000000100010408757365722f616e6e01000a0000011e03616e6e01017420(chunk)01000101010501
        end_device 0101110000000100010408757365722f616e6e01000a0000011f03616e6e090108
        resume_link 0101110000000100010408757365722f616e6e01000a0000012009
        leave_directory 0101110000000100010408757365722f616e6e01000a0000010103616e6e0165010c
        leave_provider 0101110000000100010408757365722f616e6e01000a0000010103616e6e0165010d
        note_reset 0101110000000100010408757365722f616e6e01000a0000010103616e6e0165010e
        sign_out_since_reset 0101110000000100010408757365722f616e6e01000a0000010103616e6e0165010f0109
        confirm 0101110000000100010408757365722f616e6e01000a0000010a0503616e6e0105010173ac02
        suspend 0101110000000100010408757365722f616e6e01000a0000010a0603616e6e05
        note_removals 0101110000000100010408757365722f616e6e01000a0000011d09020601
    "#]]
    .assert_eq(&lines.concat());
}
