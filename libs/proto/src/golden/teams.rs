//! Golden encodings of the commands of feature level 11.

use types::{DeviceId, Login, TenantId};

use super::people::people;
use super::*;
use crate::directory::{LetterClaim, LetterPurpose};
use crate::links::{LinkEdit, LinkTarget, LinkTerms};
use crate::marks::{ChangeMarks, MarkChange, Noticed};
use crate::people::{AccountEdit, NewAccount, NewSharedLink, PeopleChange};
use crate::seal::ClusterSecret;
use crate::shares::AccessRole;

#[test]
fn team_commands_are_frozen() {
    let (login, by) = (Login::parse("ann").unwrap(), Login::parse("bob").unwrap());
    let (namespace, inode, author) = (NamespaceId(1), InodeId(300), || "a".to_owned());
    let (name, email, password) = ("A".into(), "a@b".into(), "$p".into());
    let account =
        NewAccount { login: login.clone(), tenant: TenantId(1), name, email, password, quota: None };
    let target = LinkTarget { namespace, inode, is_file: true, role: AccessRole::Viewer };
    let link = NewSharedLink {
        hash: [0xaa; 32],
        target,
        password: None,
        name: "l".into(),
        expires: None,
        download_limit: None,
    };
    let terms = LinkTerms { message: "m".into(), recipient: Some(by.clone()) };
    let edit = LinkEdit {
        role: Some(AccessRole::Editor),
        password: Some(None),
        expires: Some(Some(Millis(5))),
        download_limit: None,
        message: Some("m".into()),
        target: Some((namespace, inode)),
    };
    let (salt, granted, edits) =
        (300, Millis(5), vec![AccountEdit::Prove("a@b".into()), AccountEdit::Reclaim]);
    let mark =
        |change| people("mark", PeopleChange::ChangeMarks(ChangeMarks { login: login.clone(), change }));
    let empty = WriteNamespace { ops: Vec::new(), ..write() };
    let lines = [
        command("deposit", NamespaceCommand::Deposit { author: author(), write: empty.clone() }),
        command("together", NamespaceCommand::WriteTogether { author: author(), writes: vec![empty] }),
        people("invite", PeopleChange::InviteAccount { account, by }),
        people("index", PeopleChange::IndexAccount { login: login.clone(), is_email_proved: true }),
        people("prove", PeopleChange::EditAccount { login: login.clone(), action: "p".into(), edits }),
        people("add_link", PeopleChange::AddLinkWith { login: login.clone(), link, terms, salt, granted }),
        people("edit_link", PeopleChange::EditLink { link: DeviceId(9), edit, salt, granted }),
        mark(MarkChange::Favour(inode)),
        mark(MarkChange::Disfavour(vec![inode])),
        mark(MarkChange::Open(inode)),
        mark(MarkChange::Notice(Noticed { folders: vec![namespace], files: vec![DeviceId(9)] })),
        mark(MarkChange::Forget(inode)),
    ];
    expect![[r#"
        deposit 01010b0000000100010b01610110010101010101010101010101010101010100
        together 01010b0000000100010c0161010110010101010101010101010101010101010100
        invite 01010b0000000100010408757365722f616e6e01000a0000011103616e6e010141036140620224700003626f62
        index 01010b0000000100010408757365722f616e6e01000a0000011203616e6e01
        prove 01010b0000000100010408757365722f616e6e01000a0000010103616e6e017002080361406209
        add_link 01010b0000000100010408757365722f616e6e01000a0000011303616e6e20(chunk)01ac02010000016c0000016d0103626f62ac0205
        edit_link 01010b0000000100010408757365722f616e6e01000a0000011409010301000101050001016d0101ac02ac0205
        mark 01010b0000000100010408757365722f616e6e01000a0000011503616e6e00ac02
        mark 01010b0000000100010408757365722f616e6e01000a0000011503616e6e0101ac02
        mark 01010b0000000100010408757365722f616e6e01000a0000011503616e6e02ac02
        mark 01010b0000000100010408757365722f616e6e01000a0000011503616e6e0301010109
        mark 01010b0000000100010408757365722f616e6e01000a0000011503616e6e04ac02
    "#]].assert_eq(&lines.concat());
}

/// Links and letters that are out in the world depend on these derivations.
#[test]
fn a_letter_token_is_bound_to_its_claim() {
    let (secret, login) = (ClusterSecret::first([7; 32]), Login::parse("ann").unwrap());
    let claim = LetterClaim { purpose: LetterPurpose::Reset, login: &login, address: "a@b", password: "$p" };
    let token = secret.letter_token(claim, Millis(9));
    expect!["0000000000095c65e0e16c6128dd95ba841337bd7975 ce9f8f1392afbd64d5a4f9863d70651fd757cb3c402f0acff7bff75a7a8cc7c7"].assert_eq(&format!("{token} {}", types::hex(secret.link_secret(300))));
    let works = |claim, token: &str, now| secret.check_letter_token(claim, token, Millis(now)).is_ok();
    assert!(works(claim, &token, 9) && !works(claim, &token, 10));
    let other = Login::parse("bob").unwrap();
    for changed in [
        LetterClaim { purpose: LetterPurpose::Confirm, ..claim },
        LetterClaim { login: &other, ..claim },
        LetterClaim { address: "c@d", ..claim },
        LetterClaim { password: "$q", ..claim },
    ] {
        assert!(!works(changed, &token, 0), "{changed:?}");
    }
    for bad in ["", "é", &token[..20], &token.replacen('9', "f", 1), &format!("{token}0")] {
        assert!(!works(claim, bad, 0), "{bad}");
    }
}
