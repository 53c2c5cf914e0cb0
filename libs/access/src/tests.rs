//! Table-driven authorization tests, with a letter for each allowed action.

use expect_test::expect;
use proto::groups::{ADMINISTRATORS, Membership};
use proto::links::LinkTarget;
use proto::session_token::{DeviceBounds, SessionToken};
use proto::shares::{AccessGrant, AccessList, AccessRole};
use types::{DeviceId, GroupName, Millis, NamespaceId, RevocationId};

use super::*;

const NOW: Millis = Millis(1000);
const HERE: NamespaceId = NamespaceId(7);

fn pass(name: &str, tenant: u32, bounds: DeviceBounds) -> (Identity, Option<SessionToken>) {
    let pass = SessionToken {
        scope: Default::default(),
        recipient: None,
        login: Login::parse(name).unwrap(),
        tenant: TenantId(tenant),
        device: DeviceId(1),
        bounds,
        groups: vec![GroupName::parse("design").unwrap()],
        joined: vec![Millis(1)],
        noticed: RevocationId(1),
        changed: RevocationId(0),
        expires: Millis(u64::MAX),
    };
    (pass.identity(), Some(pass))
}

fn grant(who: &str, role: AccessRole, until: Option<u64>) -> AccessGrant {
    let (who, until) = (Principal::parse(who).unwrap(), until.map(Millis));
    AccessGrant { who, role, by: "user/ann".into(), since: Millis(5), until }
}

fn facts<'a>(owner: &'a str, grants: &'a [AccessGrant]) -> NamespaceFacts<'a> {
    NamespaceFacts { namespace: HERE, owner, tenant: TenantId::FIRST, grants, above: &[], now: NOW }
}

/// A letter per allowed action and a dot per denied one, then a letter per privilege on an unrelated
/// namespace and on the caller's own.
fn line(name: &str, who: &(Identity, Option<SessionToken>)) -> String {
    let subject = (&who.0, who.1.as_ref());
    let (ann, own) = (Login::parse("ann").unwrap(), who.0.to_string());
    let actions = [
        ('s', Action::StoreChunks(Scope::FIRST)),
        ('t', Action::StoreChunks(Scope(2))),
        ('r', Action::ReadAnyChunk),
        ('b', Action::CreateBucket),
        ('v', Action::ViewCluster),
        ('g', Action::ViewTenant(TenantId::FIRST)),
        ('h', Action::ViewTenant(TenantId(2))),
        ('a', Action::AdministerCluster),
        ('n', Action::ActForAccount(&ann)),
        ('c', Action::ActAsNode),
        ('1', Action::ActFor(NodeId(1))),
        ('2', Action::ActFor(NodeId(2))),
    ];
    let letter = |(letter, action)| if authorize(subject, action).is_ok() { letter } else { '.' };
    let used = |owner: &str| privileges(subject, facts(owner, &[]));
    let allowed: String = actions.map(letter).iter().collect();
    format!("{name:<12} {allowed}  own {}  other {}\n", used(&own), used("user/eve"))
}

fn privileges(who: (&Identity, Option<&SessionToken>), facts: NamespaceFacts<'_>) -> String {
    let letter = |privilege: Privilege| {
        let is_allowed = authorize(who, Action::UseNamespace(privilege, facts)).is_ok();
        if is_allowed { format!("{privilege:?}").chars().next().unwrap() } else { '.' }
    };
    Privilege::ALL.map(letter).iter().collect()
}

/// I-AUTH, I-ACL: the full authorization matrix.
#[test]
fn the_authorization_matrix_holds() {
    let reads = DeviceBounds { role: Some(AccessRole::Viewer), namespaces: vec![], opened: None };
    let elsewhere = DeviceBounds { role: None, namespaces: vec![NamespaceId(8)], opened: None };
    let lines = [
        line("node", &(Identity::Node(NodeId(1)), None)),
        line("admin", &(Identity::Admin("root".into()), None)),
        line("certified", &(Identity::User("ann".into()), None)),
        line("signed in", &pass("ann", 1, DeviceBounds::default())),
        line("other tenant", &pass("bob", 2, DeviceBounds::default())),
        line("reading", &pass("ann", 1, reads)),
        line("elsewhere", &pass("ann", 1, elsewhere)),
        line("stranger", &(Identity::Anonymous, None)),
    ];
    expect![[r#"
        node         str.vgh..c1.  own SRCAEM.  other SRCAEM.
        admin        st.bvghan...  own SRCAEMO  other S......
        certified    s..bvg..n...  own SRCAEMO  other .......
        signed in    s..bvg..n...  own SRCAEMO  other .......
        other tenant .t.bv.h.....  own SRCAEMO  other .......
        reading      ....vg......  own SR.....  other .......
        elsewhere    s...vg......  own .......  other .......
        stranger     ............  own .......  other .......
    "#]]
    .assert_eq(&lines.concat());
}

#[test]
fn each_role_allows_its_actions() {
    let (ann, pass) = pass("ann", 1, DeviceBounds::default());
    let table: String = AccessRole::ALL
        .iter()
        .map(|role| {
            let grants = [grant("ann", *role, None)];
            format!("{:<10} {}\n", role.name(), privileges((&ann, pass.as_ref()), facts("user/eve", &grants)))
        })
        .collect();
    expect![[r#"
        viewer     SR.....
        uploader   ...A...
        commenter  SRC....
        editor     SRCAE..
        manager    SRCAEM.
        owner      SRCAEMO
    "#]]
    .assert_eq(&table);
    let used = |grants: &[AccessGrant]| privileges((&ann, pass.as_ref()), facts("user/eve", grants));
    let (viewer, uploader) = (AccessRole::Viewer, AccessRole::Uploader);
    assert_eq!(used(&[grant("ann", viewer, None), grant("group/design", uploader, None)]), "SR.A...");
    assert_eq!(used(&[grant("ann", viewer, Some(999))]), ".......", "the grant has expired");
    assert_eq!(used(&[grant("ann", viewer, Some(1000))]), "SR.....");
}

/// A link grants access to its target only while its creator can manage that access.
#[test]
fn a_link_grants_access_only_to_its_target() {
    let link = |role, is_file| {
        let opened = LinkTarget { namespace: HERE, inode: InodeId(5), is_file, role };
        pass("ann", 1, DeviceBounds { role: Some(role), namespaces: vec![HERE], opened: Some(opened) })
    };
    let viewer = link(AccessRole::Viewer, false);
    fn used(who: &(Identity, Option<SessionToken>), facts: NamespaceFacts<'_>) -> String {
        privileges((&who.0, who.1.as_ref()), facts)
    }
    assert_eq!(used(&viewer, facts("user/ann", &[])), "SR.....");
    assert_eq!(used(&link(AccessRole::Editor, false), facts("user/ann", &[])), "SRCAE..");
    for (role, want) in [(AccessRole::Manager, "SR....."), (AccessRole::Editor, ".......")] {
        let grants = [grant("ann", role, None)];
        assert_eq!(used(&viewer, facts("user/eve", &grants)), want);
    }
    let elsewhere = NamespaceFacts { namespace: NamespaceId(8), ..facts("user/ann", &[]) };
    assert_eq!(used(&viewer, elsewhere), ".......");
    assert_eq!(
        used(&viewer, NamespaceFacts { above: &[HERE], ..elsewhere }),
        "SR.....",
        "it is nested inside the link's target"
    );
    let is_authorized =
        |who: &(Identity, Option<SessionToken>), action| authorize((&who.0, who.1.as_ref()), action).is_ok();
    let file = link(AccessRole::Viewer, true);
    for (method, for_folder, for_file) in [
        (Method::ListDir, true, false),
        (Method::OpenFile, true, true),
        (Method::OpenFiles, false, false),
        (Method::PullJournal, false, false),
        (Method::ListReach, false, false),
        (Method::ListGroups, false, false),
    ] {
        let allowed =
            (is_authorized(&viewer, Action::Ask(method)), is_authorized(&file, Action::Ask(method)));
        assert_eq!(allowed, (for_folder, for_file), "{method:?}");
        assert!(is_authorized(&pass("ann", 1, DeviceBounds::default()), Action::Ask(method)));
    }
    for (named, want) in [(Some(InodeId(5)), true), (Some(InodeId(6)), false), (None, false)] {
        assert_eq!(is_authorized(&file, Action::NameFile(named)), want);
        assert!(is_authorized(&viewer, Action::NameFile(named)));
    }
    assert!(!is_authorized(&viewer, Action::ActForAccount(&Login::parse("ann").unwrap())));
}

#[test]
fn an_administrator_named_like_a_user_is_another_identity() {
    let owner = Identity::User("ann".into()).to_string();
    assert_ne!(owner, Identity::Admin("ann".into()).to_string());
    let eve = Identity::User("user/ann".into());
    assert!(authorize(&eve, Action::UseNamespace(Privilege::See, facts(&owner, &[]))).is_err());
    assert_eq!(principals(&eve), []);
}

#[test]
fn users_get_access_directly_and_through_groups() {
    let (ann, pass) = pass("ann", 1, DeviceBounds::default());
    let shown: Vec<String> = principals((&ann, pass.as_ref())).iter().map(Principal::to_string).collect();
    assert_eq!(shown, ["user/ann", "group/design"]);
    assert_eq!(principals(&Identity::Admin("Root".into()))[0].to_string(), "admin/Root");
    assert_eq!(principals(&Identity::Node(NodeId(1))), []);
}

#[test]
fn every_source_of_access_is_reported() {
    let group = |name: &str| GroupName::parse(name).unwrap();
    let memberships = [
        Membership { group: group("design"), through: vec![] },
        Membership { group: group("staff"), through: vec![group("design")] },
    ];
    let grants = vec![
        grant("ann", AccessRole::Viewer, Some(999)),
        grant("ann", AccessRole::Editor, None),
        grant("bob", AccessRole::Editor, None),
        grant("group/staff", AccessRole::Viewer, None),
        grant("group/board", AccessRole::Manager, None),
    ];
    let access = AccessList { owner: "user/eve".into(), grants, is_closed: None };
    let explained = |who: &str| {
        let reasons = explain(&Principal::parse(who).unwrap(), &access, Millis(3), &memberships, NOW);
        let through = |groups: &[GroupName]| groups.iter().map(|g| g.as_str()).collect::<Vec<_>>().join(">");
        reasons
            .iter()
            .map(|r| format!("{}:{}", r.grant.role, through(&r.through)))
            .collect::<Vec<_>>()
            .join(" ")
    };
    assert_eq!(explained("ann"), "editor: viewer:design>staff");
    assert_eq!(explained("eve"), "owner: viewer:design>staff");
}

#[test]
fn a_refusal_names_the_caller_the_action_and_the_remedy() {
    let denial =
        |identity: Identity, action| authorize(&identity, action).unwrap_err().message().to_owned() + "\n";
    let text = [
        denial(Identity::Anonymous, Action::ViewCluster),
        denial(Identity::Node(NodeId(2)), Action::ActFor(NodeId(1))),
        denial(Identity::User("ann".into()), Action::UseNamespace(Privilege::Edit, facts("user/eve", &[]))),
    ];
    expect![[r#"
        anonymous may not view the cluster: sign in, or present a cluster certificate
        node/2 may not act for node 1: only that node may
        user/ann may not change files in this folder: ask its owner for access
    "#]]
    .assert_eq(&text.concat());
}

#[test]
fn a_refusal_blames_a_limited_credential_only_if_it_is_the_cause() {
    let (identity, pass) =
        pass("ann", 1, DeviceBounds { role: Some(AccessRole::Viewer), ..Default::default() });
    let denial = |privilege, owner| {
        let who = AuthSubject { identity: &identity, pass: pass.as_ref() };
        authorize(who, Action::UseNamespace(privilege, facts(owner, &[]))).unwrap_err().message().to_owned()
    };
    assert!(denial(Privilege::Edit, "user/ann").contains("with this limited credential"));
    assert!(denial(Privilege::See, "user/eve").ends_with("ask its owner for access"));
}

#[test]
fn the_administrators_group_manages_only_users() {
    let in_group = |tenant, bounds| {
        let (identity, pass) = pass("ann", tenant, bounds);
        let pass =
            pass.map(|pass| SessionToken { groups: vec![GroupName::parse(ADMINISTRATORS).unwrap()], ..pass });
        (identity, pass)
    };
    let bound = DeviceBounds { role: Some(AccessRole::Viewer), ..DeviceBounds::default() };
    let lines = [
        line("one of them", &in_group(1, DeviceBounds::default())),
        line("limited", &in_group(1, bound)),
        line("elsewhere", &in_group(2, DeviceBounds::default())),
    ];
    expect![[r#"
        one of them  s..bvghan...  own SRCAEMO  other .......
        limited      ....vg......  own SR.....  other .......
        elsewhere    .t.bv.h.n...  own SRCAEMO  other .......
    "#]]
    .assert_eq(&lines.concat());
}

/// I-AUTH: an edge's certificate grants access to the map and nothing else.
#[test]
fn an_edge_only_reads_the_map() {
    let edge = Identity::Edge("paris".into());
    assert_eq!(authorize(&edge, Action::ViewCluster), Ok(()));
    let others = [
        Action::ReadAnyChunk,
        Action::StoreChunks(Scope::FIRST),
        Action::ExchangeTickets,
        Action::ActAsNode,
        Action::AdministerCluster,
    ];
    for action in Method::ALL.iter().copied().map(Action::Ask).chain(others) {
        assert!(authorize(&edge, action).is_err(), "{action:?}");
    }
}
