//! Golden encodings of single sign-on commands and messages.

use types::{GroupName, Login};

use super::people::people;
use super::*;
use crate::accounts::{Proof, SignIn};
use crate::people::PeopleChange;
use crate::provider::{BeginSignIn, Claim, FindSubject, ProviderChange, Returned, Subject, Vouched};

#[test]
fn provider_messages_are_frozen() {
    let (login, groups) = (Login::parse("ann").unwrap(), vec![GroupName::parse("design").unwrap()]);
    let (tenant, subject) = (TenantId(2), Subject { issuer: "https://a".into(), id: "7".into() });
    let (name, email) = ("A".to_owned(), "a@b".to_owned());
    let create = ProviderChange::Create {
        login: login.clone(),
        tenant,
        name: name.clone(),
        email: email.clone(),
        subject: subject.clone(),
    };
    let change = |name: &str, change| people(name, PeopleChange::Provider(change));
    let show = |name: &str, proof| hex(name, &SignIn { proof, from: None });
    let returned = Returned {
        code: "c".into(),
        verifier: "v".into(),
        nonce: "n".into(),
        redirect: "r".into(),
        device: "d".into(),
    };
    let vouched = |claim| {
        let (subject, login, groups) = (subject.clone(), login.clone(), Some(groups.clone()));
        Proof::Vouched(Vouched { subject, login, claim, groups, device: "d".into(), refresh_token: None })
    };
    let begin =
        BeginSignIn { redirect: "r".into(), state: "s".into(), nonce: "n".into(), challenge: "c".into() };
    let lines = [
        change("expect", ProviderChange::Expect { login: login.clone(), until: Millis(300) }),
        change("link", ProviderChange::Link { login: login.clone(), subject: subject.clone() }),
        change("create", create),
        change("remember", ProviderChange::Remember { subject: subject.clone(), login: login.clone() }),
        change("follow", ProviderChange::Follow { tenant, login: login.clone(), groups: groups.clone() }),
        hex("begin", &begin),
        show("returned", Proof::Returned(returned)),
        show("known", vouched(Claim::Known)),
        show("named", vouched(Claim::Named)),
        show("new", vouched(Claim::New { tenant, name, email })),
        hex("find", &FindSubject { subject: subject.clone(), login: Some(login.clone()) }),
        line("hash", &subject.hash()),
    ];
    expect![[r#"
        expect 0101030000000100010408757365722f616e6e01000a0000010a0003616e6eac02
        link 0101030000000100010408757365722f616e6e01000a0000010a0103616e6e0968747470733a2f2f610137
        create 0101030000000100010408757365722f616e6e01000a0000010a0203616e6e020141036140620968747470733a2f2f610137
        remember 0101030000000100010408757365722f616e6e01000a0000010a030968747470733a2f2f61013703616e6e
        follow 0101030000000100010408757365722f616e6e01000a0000010a040203616e6e010664657369676e
        begin 010001720173016e0163
        returned 01000201630176016e0172016400
        known 0100030968747470733a2f2f61013703616e6e0001010664657369676e01640000
        named 0100030968747470733a2f2f61013703616e6e0101010664657369676e01640000
        new 0100030968747470733a2f2f61013703616e6e020201410361406201010664657369676e01640000
        find 01000968747470733a2f2f6101370103616e6e
        hash 15f5b72af6274a0a679c0ff557c7e85167e5dc19fd18f8a327bcac5561c23b23
    "#]].assert_eq(&lines.concat());
}
