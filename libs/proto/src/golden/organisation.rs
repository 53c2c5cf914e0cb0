//! Golden encodings of the commands that change an organisation.

use types::{GroupName, Login, Principal};

use super::*;
use crate::audit::Actor;
use crate::inbox::{InboxChange, MailChoice, MailNotice};
use crate::organisation::{OfferFolder, OrganisationChange as Change, OrganisationRules, ProfileEdit};
use crate::people::{NewAccount, PeopleChange, PeopleCommand};
use crate::roster::{AccountKind, DirectoryFeed, DirectorySource, GroupEntry, GroupProfile, PersonEntry};

#[test]
fn organisation_commands_are_frozen() {
    let (tenant, folder, ann) = (TenantId(2), NamespaceId(3), || Login::parse("ann").unwrap());
    let (group, source) =
        (|| GroupName::parse("g").unwrap(), || DirectorySource::new(DirectoryFeed::Ldap, "i".into()));
    let (user_name, name, email) = ("u".to_owned(), "n".to_owned(), "e".to_owned());
    let new = NewAccount {
        login: ann(),
        tenant,
        name: name.clone(),
        email: email.clone(),
        password: String::new(),
        quota: None,
    };
    let person =
        PersonEntry { login: ann(), is_new: true, user_name, name, email, quota: Some(4), source: source() };
    let (profile, add) = (GroupProfile::new("l".into(), Some(source())), vec![Principal::User(ann())]);
    let entry = GroupEntry { group: group(), is_new: false, profile, add, remove: Vec::new() };
    let mut rules = OrganisationRules::default();
    (rules.changed, rules.link_makers, rules.link_days_max) = (Millis(1), Some(vec![group()]), Some(7));
    (rules.needs_link_password, rules.needs_second_factor, rules.default_quota) = (true, true, Some(9));
    let offer = OfferFolder {
        tenant,
        folder,
        changes: vec![(Principal::Group(group()), true)],
        reserved: Default::default(),
    };
    let changes = [
        ("person", Change::Person(tenant, person.into(), "h".into())),
        ("group", Change::Group(tenant, entry.into())),
        ("owner", Change::CreateOwner(new, AccountKind::Service)),
        ("rename", Change::Profile(ann(), ProfileEdit::Rename("r".into()))),
        ("folder", Change::Profile(ann(), ProfileEdit::Folder(folder))),
        ("placed", Change::Profile(ann(), ProfileEdit::Placed(folder))),
        ("quota", Change::Profile(ann(), ProfileEdit::DefaultQuota(Some(5)))),
        ("rules", Change::SetRules(tenant, rules.into())),
        ("count", Change::CountRemovals(tenant, 6)),
        ("allow", Change::AllowRemovals(tenant)),
        ("offer", Change::Offer(offer)),
        ("read", Change::Inbox(ann(), InboxChange::Read(Millis(7)))),
        ("choose", Change::Inbox(ann(), InboxChange::Choose(MailChoice::Never))),
        ("keep", Change::Inbox(ann(), InboxChange::Keep(MailNotice::new(Millis(8), "s".into(), "p".into())))),
        ("mailed", Change::Inbox(ann(), InboxChange::Mailed(Millis(8)))),
    ];
    let lines = changes.map(|(label, change)| {
        let (actor, change) = (Actor { who: "w".into(), from: None }, PeopleChange::Organise(change));
        command(label, NamespaceCommand::People(Box::new(PeopleCommand { actor, change })))
    });
    expect![[r#"
        person 010110000000010001040177001d000203616e6e010175016e016501040201690000000168
        group 010110000000010001040177001d0102016700016c01020169000000000108757365722f616e6e00
        owner 010110000000010001040177001d0203616e6e02016e0165000002
        rename 010110000000010001040177001d0303616e6e000172
        folder 010110000000010001040177001d0303616e6e0103
        placed 010110000000010001040177001d0303616e6e0203
        quota 010110000000010001040177001d0303616e6e030105
        rules 010110000000010001040177001d04020101010167000101070001000109000000
        count 010110000000010001040177001d050206
        allow 010110000000010001040177001d0602
        offer 010110000000010001040177001d070203010767726f75702f670100
        read 010110000000010001040177001d0803616e6e0007
        choose 010110000000010001040177001d0803616e6e0102
        keep 010110000000010001040177001d0803616e6e020801730170
        mailed 010110000000010001040177001d0803616e6e0308
        give 0101100000000100011b03016f01
    "#]]
    .assert_eq(&(lines.concat() + &command("give", NamespaceCommand::GiveFolder(folder, "o".into(), true))));
}
