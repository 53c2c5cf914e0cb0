//! An organisation's rules, team folders and administrators (I-RULES).

use bytes::Bytes;
use net::Request;
use proto::Call;
use proto::accounts::{AccountChange, ChangeAccount, CreateDevice, Proof};
use proto::audit::SearchAudit;
use proto::groups::{ADMINISTRATORS, ChangeGroup, GroupChange};
use proto::inbox::{ChangeInbox, FetchInbox, InboxChange, MailNotice, Notify, SendWelcome};
use proto::known::{AllowApp, FetchKnown, ListWaitingApps, NoteKnown, SyncingApp};
use proto::links::{CreateLink, LinkTarget};
use proto::map::PartitionKind;
use proto::namespace::{DirRef, Op, Stat};
use proto::organisation::{FetchRules, MayPublish, OfferFolder, OrganisationRules, SetRules};
use proto::roster::{
    AccountKind, ControlDirectory, CreateOwner, CreateServiceKey, FindNamed, GatherHome, GiveFolder,
    ListAllLinks, ListPeople, PeopleSelection, Provision, RosterStep,
};
use proto::shares::AccessRole;
use types::{ErrorKind, GroupName, Millis, NamespaceId, PartitionId, Principal, Result, TenantId};

use super::fixtures::{ANN_HOME, admin, caller, mkdir, p, refused};
use super::people::{PASSWORD, UserCluster, login, password, stat_root};
use super::world::World;

const TENANT: TenantId = TenantId::FIRST;

fn owner(name: &str, kind: AccountKind) -> CreateOwner {
    let (login, name) = (login(name), name.to_owned());
    CreateOwner { login, tenant: TENANT, kind, name, quota: None, folder: None }
}

/// For the tests that cover every method.
pub fn organisation_requests() -> Vec<Request> {
    fn of<Q: Call>(question: Q) -> Request {
        Request::of(&question, Bytes::new())
    }
    let (ann, partition, namespace) = (|| login("ann"), PartitionId(1), ANN_HOME);
    let new = CreateDevice { name: "k".into(), bounds: Default::default(), valid_ms: None };
    let (notice, message) = (MailNotice::default(), String::new());
    let app = || SyncingApp { login: ann(), device: types::DeviceId(0) };
    vec![
        of(FetchRules(TENANT)),
        of(SetRules(TENANT, OrganisationRules::default())),
        of(MayPublish(ann())),
        of(OfferFolder { tenant: TENANT, folder: namespace, changes: vec![], reserved: Default::default() }),
        of(FindNamed("ann".into())),
        of(ListPeople { partition, selection: PeopleSelection::Logins(vec![]) }),
        of(Provision(TENANT, RosterStep::AllowRemovals)),
        of(ControlDirectory(false)),
        of(owner("backup", AccountKind::Service)),
        of(CreateServiceKey { login: login("backup"), new, is_token: true }),
        of(GatherHome(ann(), login("bob"))),
        of(GiveFolder(namespace, login("nobody"))),
        of(proto::roster::RenameTeam(login("nobody"), "Sales".into())),
        of(proto::sharing::NameFolder(NamespaceId::new(namespace.slot(), 999), "Sales".into())),
        of(ListAllLinks(partition, None)),
        of(SearchAudit { partition, before: u64::MAX, filter: Default::default(), limit: 1 }),
        of(FetchInbox(ann())),
        of(ChangeInbox(ann(), InboxChange::Read(Millis(1)))),
        of(Notify { login: ann(), notice, message, is_urgent: false }),
        of(SendWelcome(ann())),
        of(FetchKnown(app())),
        of(NoteKnown(app(), vec![])),
        of(ListWaitingApps(ann())),
        of(AllowApp(app(), p("/team"))),
    ]
}

impl UserCluster {
    async fn organisation() -> Self {
        Self(World::one().await)
    }

    async fn rule(&self, change: impl FnOnce(&mut OrganisationRules)) -> Result<()> {
        let mut rules = self.administer(&FetchRules(TENANT)).await?.0;
        change(&mut rules);
        self.administer(&SetRules(TENANT, rules)).await
    }

    async fn group_of(&self, name: &str, members: &[String]) -> GroupName {
        let group = GroupName::parse(name).unwrap();
        let members = members.iter().map(|who| Principal::parse(who).unwrap()).collect();
        for change in [GroupChange::Create, GroupChange::Add { members, as_managers: false }] {
            self.administer(&ChangeGroup { tenant: TENANT, group: group.clone(), change }).await.unwrap();
        }
        group
    }

    /// The commands that the tree partitions have applied.
    fn command_count(&self) -> u64 {
        let applied = |id| self.0.group(1, id).applied();
        self.0.map(1).of_kind(PartitionKind::Tree).map(applied).sum()
    }

    /// Makes a team folder for a group of this size, and returns it with the commands that this has taken.
    async fn team_of_size(&self, name: &str, size: usize) -> (NamespaceId, u64) {
        let members = Vec::from_iter((0..size).map(|number| format!("{name}{number}")));
        for member in &members {
            self.create(member).await;
        }
        let (group, before) =
            (format!("group/{}", self.group_of(name, &members).await), self.command_count());
        let folder = self.administer(&owner(name, AccountKind::Team)).await.unwrap().unwrap();
        assert_eq!(
            self.share(&caller(&admin()), folder, &[(&group, Some(AccessRole::Editor))]).await,
            [Ok(())]
        );
        (folder, self.command_count() - before)
    }
}

#[tokio::test(start_paused = true)]
async fn a_tighter_rule_stops_an_old_link() {
    let cluster = UserCluster::organisation().await;
    let home = cluster.create("ann").await;
    let ann = cluster.sign_in("ann").await;
    let inode = cluster.change(&ann, home, 1, mkdir("/a")).await.inode;
    let namespace =
        cluster.change(&ann, home, 2, Op::Share { dir: DirRef::Path(p("/a")) }).await.namespace.unwrap();
    let target = LinkTarget { namespace, inode, is_file: false, role: AccessRole::Viewer };
    let new = CreateLink {
        target,
        password: None,
        valid_ms: None,
        name: "l".into(),
        download_limit: None,
        terms: Default::default(),
    };
    let token = cluster.ask_any(&ann.caller(), &new).await.unwrap().token;
    let open = || cluster.authenticate(Proof::Link { token, password: None, is_counted: false });
    let visitor = super::people::Guest { signed: open().await.unwrap() };
    cluster.ask_any(&visitor.caller(), &stat_root(namespace)).await.unwrap();

    cluster.rule(|rules| rules.needs_link_password = true).await.unwrap();
    assert!(
        cluster.ask_any(&visitor.caller(), &stat_root(namespace)).await.is_err(),
        "its session has ended"
    );
    refused(open().await, ErrorKind::Denied, "requires a password");
    refused(cluster.ask_any(&ann.caller(), &new).await, ErrorKind::Denied, "requires a password");

    let press = cluster.group_of("press", &["ann".to_owned()]).await;
    cluster.rule(|rules| rules.exempt = vec![press]).await.unwrap();
    open().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_team_folder_costs_no_write_per_member() {
    let cluster = UserCluster::organisation().await;
    let ((_, for_one), (folder, for_many)) =
        (cluster.team_of_size("few", 1).await, cluster.team_of_size("many", 12).await);
    assert_eq!(for_many, for_one);
    let member = cluster.sign_in("many7").await;
    let stat = Stat { path: p("/many"), ..stat_root(member.signed.home) };
    assert_eq!(cluster.ask_any(&member.caller(), &stat).await.unwrap().entry.mount(), Some(folder));
    assert!(cluster.authenticate(password("many", PASSWORD)).await.is_err(), "nobody signs in as a team");
}

#[tokio::test(start_paused = true)]
async fn the_last_administrator_stays() {
    let cluster = UserCluster::organisation().await;
    for name in ["ann", "bob"] {
        cluster.create(name).await;
    }
    let inner = cluster.group_of("it", &["ann".to_owned(), "bob".to_owned()]).await;
    let all = cluster.group_of(ADMINISTRATORS, &["group/it".to_owned()]).await;
    let ann = cluster.sign_in("ann").await.caller();
    let disable = |name| ChangeAccount { login: login(name), change: AccountChange::Disable };
    cluster.ask_any(&ann, &disable("bob")).await.unwrap();
    refused(
        cluster.ask_any(&ann, &disable("ann")).await.map(drop),
        ErrorKind::Conflict,
        "last administrator",
    );
    let remove = |who: &str| GroupChange::Remove(vec![Principal::parse(who).unwrap()]);
    for (group, change) in
        [(&all, remove("group/it")), (&inner, remove("ann")), (&inner, GroupChange::Delete)]
    {
        let change = ChangeGroup { tenant: TENANT, group: group.clone(), change };
        refused(cluster.ask_any(&ann, &change).await, ErrorKind::Conflict, "last administrator");
    }
    refused(
        cluster.rule(|rules| rules.is_provider_only = true).await,
        ErrorKind::Conflict,
        "nobody could sign in",
    );
}
