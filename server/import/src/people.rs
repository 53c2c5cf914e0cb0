//! Finds or makes the accounts of a source, through the cluster's one reconciler.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use client::roster::{Roster, RosterPerson, RosterPlan, RosterReport, RosterScope};
use futures::stream::{self, StreamExt, TryStreamExt};
use metaserver::check_hash;
use proto::accounts::{AccountChange, AccountInfo, AccountState};
use proto::import::{
    IMPORT_AUTHOR, ImportKey, ImportNote, ImportStamp, ImportStep, NoteChange, NoteSelection,
};
use proto::roster::{AccountKind, DirectoryFeed, PeopleFilter, PersonRecord, folded};
use types::{Error, ErrorKind, GroupName, Login, Principal, Result, TenantId, printable};

use crate::groups;
use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::{Ledger, Notes, noted};
use crate::limits::HOMES_IN_FLIGHT;
use crate::pass::Pass;
use crate::record::{Id, SourceAccount};
use crate::report::{Count, FindingKind};
use crate::survey::Survey;

/// Whom the source's ids stand for. In a preview, those who have yet to be made are `None`.
#[derive(Debug, Default)]
pub struct People {
    pub accounts: BTreeMap<Id, Option<Arc<Ledger>>>,
    pub groups: BTreeMap<Id, Option<GroupName>>,
    /// Imported accounts that were deleted here.
    pub deleted: BTreeMap<Id, Arc<Ledger>>,
    /// Imported groups that were deleted here.
    pub deleted_groups: BTreeSet<Id>,
    /// Imported accounts that the source no longer has.
    pub gone: Vec<Arc<Ledger>>,
}

impl People {
    /// Whether a version has this author. Any will do once the source has forgotten who it was.
    pub fn may_be_author(&self, author: &str, id: Option<&Id>) -> bool {
        id.is_none_or(|id| !self.accounts.contains_key(id)) || author == self.author(id)
    }

    /// What a version says of who saved it.
    pub fn author(&self, id: Option<&Id>) -> String {
        match id.and_then(|id| self.accounts.get(id)?.as_ref()) {
            Some(it) => Principal::User(it.info.login.clone()).to_string(),
            None => format!("{IMPORT_AUTHOR}unknown"),
        }
    }
}

/// The cluster's accounts.
#[derive(Default)]
struct Present {
    /// Those of this source, each with the note of its home that says so.
    own: BTreeMap<ImportKey, (AccountInfo, Option<ImportNote>)>,
    /// All, each with whether it is one of those.
    named: BTreeMap<String, (PersonRecord, bool)>,
}

impl Present {
    async fn read(pass: &Pass) -> Result<Self> {
        let all = pass.cluster.list_people(&PeopleFilter::default()).await?;
        let ledgers = Vec::from_iter(all.iter().map(|it| Ledger::new(pass, it.info.clone())));
        let read = Vec::from_iter(ledgers.iter().map(|ledger| ledger.notes(NoteKind::Account, |_| true)));
        let notes: Vec<Notes> = stream::iter(read).buffered(HOMES_IN_FLIGHT).try_collect().await?;
        let (mut present, tag) = (Self::default(), pass.keys.tag());
        for (person, notes) in all.into_iter().zip(notes) {
            // A new account has no note yet.
            let id = person.profile.source.as_ref().and_then(|source| source.details.strip_prefix(&tag));
            let key = notes.keys().next().copied().or(id.map(|id| pass.key(NoteKind::Account, &id)));
            present.own.extend(key.map(|key| (key, (person.info.clone(), notes.get(&key).copied()))));
            present.named.insert(folded(person.user_name()), (person, key.is_some()));
        }
        Ok(present)
    }

    /// The account, and its note. A namesake would get somebody else's files, so the address must agree too.
    fn find(
        &self,
        pass: &Pass,
        account: &SourceAccount,
    ) -> Result<Option<(&AccountInfo, Option<ImportNote>)>> {
        let is_theirs = |it: &PersonRecord| {
            let has_address =
                account.email.as_ref().is_some_and(|email| it.info.email.eq_ignore_ascii_case(email));
            let is_member = it.profile.kind == AccountKind::Person && it.info.tenant == TenantId::FIRST;
            has_address && !it.info.email.is_empty() && it.is_email_proved && is_member && !it.is_guest
        };
        match (
            self.own.get(&pass.key(NoteKind::Account, &account.id)),
            self.named.get(&folded(&account.login)),
        ) {
            (Some((own, note)), _) => Ok(Some((own, *note))),
            (None, Some((named, false))) if is_theirs(named) => Ok(Some((&named.info, None))),
            (None, Some((named, false))) => Err(Error::exists(format!(
                "the account {} has this name, but not this address: if it is the same person, give both the same address, \
                 and otherwise another login in the export",
                named.info.login
            ))),
            (None, Some(_)) => Err(twice()),
            (None, None) => Ok(None),
        }
    }
}

fn twice() -> Error {
    Error::exists("an account with another id in this source has this login")
}

pub async fn import(pass: &Pass, survey: &Survey) -> Result<People> {
    let mut people = People::default();
    if pass.source.directory_name().is_some() {
        for (id, (name, account)) in &survey.accounts {
            let missing =
                || Error::not_found(format!("there is no account {name}: see `cloudsync admin user list`"));
            let login = pass.cluster.find_named(&account.login).await?.ok_or_else(missing)?;
            people
                .accounts
                .insert(id.clone(), Some(Ledger::new(pass, pass.cluster.fetch_account(&login).await?)));
        }
        return Ok(people);
    }
    let (made, refused) = create_accounts(pass, survey).await?;
    let (mut present, mut taken) = (Present::read(pass).await?, BTreeSet::<Login>::new());
    for (id, (subject, account)) in survey.accounts.iter().filter(|(id, _)| !refused.contains(*id)) {
        let key = pass.key(NoteKind::Account, id);
        match pass.tolerate(subject, present.find(pass, account))? {
            Some(Some((info, _))) if !taken.insert(info.login.clone()) => {
                pass.note(FindingKind::Failed, subject, twice().message());
            }
            Some(Some((info, _))) if matches!(info.state, AccountState::Deleted(_)) => {
                pass.note(
                    FindingKind::Failed,
                    subject,
                    "its account was deleted here: leave it out of the export",
                );
                people.deleted.insert(id.clone(), Ledger::new(pass, info.clone()));
            }
            Some(Some((info, note))) => {
                let ledger = Ledger::new(pass, info.clone());
                let (is_new, is_disabled) = (made.contains(&info.login), account.disabled == Some(true));
                follow(pass, (subject, &ledger, is_new), (key, note), is_disabled).await?;
                people.accounts.insert(id.clone(), Some(ledger));
            }
            Some(None) if !pass.applies() => _ = people.accounts.insert(id.clone(), None),
            _ => {}
        }
        present.own.remove(&key);
    }
    for (key, (info, note)) in present.own {
        let gone = Ledger::new(pass, info);
        let subject = gone.info.login.as_str();
        if (pass.options.may_remove && !survey.has_gaps) || note == Some(account_note(true)) {
            follow(pass, (subject, &gone, false), (key, note), true).await?;
        } else if gone.info.state == AccountState::Active {
            pass.note(FindingKind::Pending, subject, "the export no longer has this account");
        }
        people.gone.push(gone);
    }
    groups::import(pass, survey, &mut people).await?;
    Ok(people)
}

/// Returns the new logins, and the ids whose login another of the export's accounts has too.
async fn create_accounts(pass: &Pass, survey: &Survey) -> Result<(BTreeSet<Login>, BTreeSet<Id>)> {
    let (present, mut names, mut refused) = (Present::read(pass).await?, BTreeSet::new(), BTreeSet::new());
    let mut roster = Roster::new(DirectoryFeed::List, TenantId::FIRST, RosterScope::Additions);
    for (id, (subject, account)) in
        survey.accounts.iter().filter(|(_, (_, it))| present.find(pass, it) == Ok(None))
    {
        if !names.insert(folded(&account.login)) {
            pass.note(FindingKind::Failed, subject, twice().message());
            refused.insert(id.clone());
            continue;
        }
        let mut person = RosterPerson::default();
        (person.user_name, person.quota, person.place) =
            (account.login.clone(), account.quota, subject.clone());
        (person.name, person.email) =
            (account.name.clone().unwrap_or_default(), account.email.clone().unwrap_or_default());
        person.details = pass.keys.tag() + &id.0;
        for unfit in person.drop_unfit_details() {
            pass.note(FindingKind::Adapted, "accounts", unfit.message());
        }
        if let Err(why) = usable_hash(account)
            && account.disabled != Some(true)
        {
            let advice = "sign in through a provider, or use `cloudsync admin user reset`";
            pass.note(FindingKind::Adapted, subject, &format!("{}: {advice}", why.message()));
        }
        if account.quota == Some(0) {
            let text = "its quota of 0 allows no files: for another, use `cloudsync admin user quota`";
            pass.note(FindingKind::Adapted, subject, text);
        }
        roster.people.push(person);
    }
    let made = reconcile(pass, "accounts", roster).await?.created.into_iter().map(|(login, _)| login);
    let made = BTreeSet::from_iter(made);
    made.iter().for_each(|login| pass.count(Count::Accounts, login.as_str(), "this account is missing"));
    Ok((made, refused))
}

fn account_note(is_disabled: bool) -> ImportNote {
    ImportNote { state: ImportStamp([u8::from(is_disabled); 8]), ..ImportNote::default() }
}

/// Disables an account when the source does, and only then, so one that was enabled here stays so.
async fn follow(
    pass: &Pass,
    (subject, ledger, is_new): (&str, &Ledger, bool),
    (key, before): (ImportKey, Option<ImportNote>),
    is_disabled: bool,
) -> Result<()> {
    let (info, after) = (&ledger.info, Some(account_note(is_disabled)));
    match (&info.state, is_disabled) {
        (AccountState::Deleted(_), _) => return Ok(()),
        (AccountState::Active, true) if before == after => pass.differs(subject, "it was enabled here"),
        (AccountState::Active, true) => {
            let done = match pass.applies() {
                true => pass.cluster.change_account(&info.login, AccountChange::Disable).await.map(drop),
                false => Ok(()),
            };
            if pass.tolerate(subject, done)?.is_none() {
                return Ok(());
            }
            if !is_new {
                pass.count(Count::Accounts, subject, "it can sign in here, but not in the source");
            }
        }
        (AccountState::Active, false) | (_, true) => {}
        (_, false) => {
            pass.keep(subject, "it can sign in only in the source: see `cloudsync admin user enable`")
        }
    }
    if pass.applies() && before != after { ledger.rewrite(key, before, after).await } else { Ok(()) }
}

pub async fn reconcile(pass: &Pass, subject: &str, roster: Roster) -> Result<RosterReport> {
    let plan = RosterPlan::new(&roster, &pass.cluster.read_roster(roster.feed, roster.tenant).await?)?;
    let report = if pass.applies() { pass.cluster.apply_roster(plan).await? } else { plan.preview() };
    report.warnings.iter().for_each(|text| pass.note(FindingKind::Adapted, subject, &printable(text)));
    for problem in &report.problems {
        pass.tolerate::<()>(subject, Err(problem.clone()))?;
    }
    Ok(report)
}

fn usable_hash(account: &SourceAccount) -> Result<&String> {
    let hash = account.password_hash.as_ref().ok_or_else(|| Error::not_found("it has no password"))?;
    check_hash(hash).map(|()| hash)
}

pub async fn set_password(pass: &Pass, home: &Home) -> Result<()> {
    let key = pass.key(NoteKind::Password, &());
    let before = home.list(NoteSelection::Keys(vec![key])).await?.get(&key).map(|item| item.note);
    let Ok(hash) = usable_hash(&home.listed) else {
        let is_listed = home.listed.disabled != Some(true) && home.listed.id != Id::default();
        return match before.is_some() && is_listed {
            true => report_last_password(pass, home, noted(key, before, None)).await,
            false => Ok(()),
        };
    };
    let state = ImportStamp::of(hash);
    if before.is_some_and(|note| note.state == state) {
        return Ok(());
    }
    let change = noted(key, before, Some(ImportNote { state, ..ImportNote::default() }));
    match if pass.applies() { home.take(ImportStep::Password(hash.clone(), change)).await } else { Ok(()) } {
        Ok(()) => pass.count(Count::Passwords, &home.subject, "it does not have the source's password"),
        Err(e) if e.kind() == ErrorKind::Exists => pass.keep(&home.subject, e.message()),
        failed => _ = pass.tolerate(&home.subject, failed)?,
    }
    Ok(())
}

/// The last password stays, since the source may only have hashed it in another way.
async fn report_last_password(pass: &Pass, home: &Home, forget: NoteChange) -> Result<()> {
    if pass.applies() {
        match home.take(ImportStep::Password(String::new(), forget)).await {
            Err(e) if e.kind() == ErrorKind::Exists => {}
            done => return pass.tolerate(&home.subject, done).map(drop),
        }
    }
    let kind = if pass.verifies() { FindingKind::Differs } else { FindingKind::Adapted };
    let text = "the source no longer has a usable password for it, and the last one works here: \
                use `cloudsync admin user reset`, and run another pass";
    pass.note(kind, &home.subject, text);
    Ok(())
}
