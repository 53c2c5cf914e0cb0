//! Granting and revoking access to shared folders and links (I-ACL, I-AUTH).

use proto::accounts::{DeviceToken, Proof, RemoveDevice};
use proto::files::{FileRef, OpenFile, StatFile};
use proto::links::{CreateLink, LinkTarget};
use proto::links::{FindLinks, LinkScope};
use proto::namespace::{DirRef, Done, Expect, Freshness, ListDir, Mode, Op, OrderBy, View, WriteNamespace};
use proto::shares::{AccessRole, ChangeAccess, ExplainAccess, ListReach, ListShared};
use types::{ErrorKind, InodeId, NamespaceId, Principal, RequestId, Result};

use super::fixtures::{mkdir, p, refused, save};
use super::people::{Guest, UserCluster, login};
use super::world::World;
use crate::limits::PASSWORD_FAILURE_COUNT_FREE;

async fn cluster() -> UserCluster {
    UserCluster(World::one().await)
}

fn write(namespace: NamespaceId, request: u8, op: Op) -> WriteNamespace {
    WriteNamespace { namespace, request: RequestId([request; 16]), mode: Mode::Atomic, ops: vec![op] }
}

fn view(namespace: NamespaceId) -> View {
    View { namespace, freshness: Freshness::Linearizable }
}

fn list_root(namespace: NamespaceId) -> ListDir {
    let (dir, order) = (DirRef::Path(p("/")), OrderBy::Name);
    ListDir { view: view(namespace), dir, order, descending: false, after: None, limit: 9 }
}

impl UserCluster {
    pub async fn change(&self, who: &Guest, namespace: NamespaceId, request: u8, op: Op) -> Done {
        let written = self.ask_any(&who.caller(), &write(namespace, request, op)).await.unwrap();
        written.results[0].clone().unwrap()
    }

    pub async fn set_role(&self, who: &Guest, namespace: NamespaceId, to: &str, role: Option<AccessRole>) {
        let changes = vec![(Principal::parse(to).unwrap(), role)];
        let change =
            ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() };
        assert_eq!(self.ask_any(&who.caller(), &change).await.unwrap().results, [Ok(())]);
    }

    async fn link(&self, who: &Guest, target: LinkTarget, password: Option<&str>) -> DeviceToken {
        let password = password.map(str::to_owned);
        let new = CreateLink {
            target,
            password,
            valid_ms: None,
            name: "l".into(),
            download_limit: None,
            terms: Default::default(),
        };
        self.ask_any(&who.caller(), &new).await.unwrap().token
    }

    async fn open_link(&self, token: DeviceToken, password: Option<&str>) -> Result<Guest> {
        let password = password.map(str::to_owned);
        self.authenticate(Proof::Link { token, password, is_counted: false })
            .await
            .map(|signed| Guest { signed })
    }
}

/// A nested folder inherits the outer folder's permissions immediately.
#[tokio::test(start_paused = true)]
async fn access_to_a_folder_extends_to_nested_folders() {
    let cluster = cluster().await;
    let home = cluster.create("ann").await;
    cluster.create("bob").await;
    let (ann, bob) = (cluster.sign_in("ann").await, cluster.sign_in("bob").await);
    for (request, op) in [(1, mkdir("/a")), (2, mkdir("/a/b"))] {
        cluster.change(&ann, home, request, op).await;
    }
    let share = |path: &str| Op::Share { dir: DirRef::Path(p(path)) };
    let inner = cluster.change(&ann, home, 3, share("/a/b")).await.namespace.unwrap();
    let outer = cluster.change(&ann, home, 4, share("/a")).await.namespace.unwrap();
    refused(cluster.ask_any(&bob.caller(), &list_root(inner)).await, ErrorKind::Denied, "ask its owner");
    cluster.set_role(&ann, outer, "bob", Some(AccessRole::Editor)).await;
    assert!(cluster.ask_any(&bob.caller(), &list_root(inner)).await.is_ok());
    cluster.change(&bob, inner, 5, mkdir("/by-bob")).await;
    let who = Principal::parse("bob").unwrap();
    let reasons =
        cluster.ask_any(&bob.caller(), &ExplainAccess { namespace: inner, who }).await.unwrap().reasons;
    assert_eq!(reasons.len(), 1);
    // An editor cannot manage access.
    let result = cluster.ask_any(&bob.caller(), &write(inner, 6, share("/by-bob"))).await;
    refused(result, ErrorKind::Denied, "may not manage access");
    cluster.set_role(&ann, inner, "bob", Some(AccessRole::Viewer)).await;
    cluster.set_role(&ann, outer, "bob", None).await;
    let bob = cluster.sign_in_again(&bob).await;
    assert!(cluster.ask_any(&bob.caller(), &list_root(inner)).await.is_ok(), "his direct grant remains");
    refused(cluster.ask_any(&bob.caller(), &list_root(outer)).await, ErrorKind::Denied, "ask its owner");
    cluster.set_role(&ann, inner, "bob", None).await;
    let bob = cluster.sign_in_again(&bob).await;
    refused(cluster.ask_any(&bob.caller(), &list_root(inner)).await, ErrorKind::Denied, "ask its owner");
}

#[tokio::test(start_paused = true)]
async fn shared_folders_are_found() {
    let cluster = cluster().await;
    let home = cluster.create("ann").await;
    cluster.create("bob").await;
    let (ann, bob) = (cluster.sign_in("ann").await, cluster.sign_in("bob").await);
    cluster.change(&ann, home, 1, mkdir("/photos")).await;
    let shared = Op::Share { dir: DirRef::Path(p("/photos")) };
    let id = cluster.change(&ann, home, 2, shared).await.namespace.unwrap();
    cluster.set_role(&ann, id, "bob", Some(AccessRole::Viewer)).await;
    let partition = cluster.0.map(1).namespace_partition(id);
    for (who, role) in [(&ann, AccessRole::Owner), (&bob, AccessRole::Viewer)] {
        let page = cluster.ask_any(&who.caller(), &ListShared { partition, after: None }).await.unwrap();
        let found: Vec<_> =
            page.folders.iter().map(|f| (f.id, &f.name[..], f.roles[0].1, f.grant_count)).collect();
        assert_eq!(found, [(id, "photos", role, 1)]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_link_admits_a_visitor_without_an_account() {
    let cluster = cluster().await;
    let home = cluster.create("ann").await;
    let ann = cluster.sign_in("ann").await;
    let file = cluster.change(&ann, home, 1, save("/f", Expect::Absent, "one")).await.inode;
    let other = cluster.change(&ann, home, 2, mkdir("/d")).await.inode;
    let target = LinkTarget { namespace: home, inode: file, is_file: true, role: AccessRole::Viewer };
    let token = cluster.link(&ann, target, Some("open sesame")).await;
    refused(cluster.open_link(token, None).await.map(drop), ErrorKind::Conflict, "asks for a password");
    refused(cluster.open_link(token, Some("open")).await.map(drop), ErrorKind::Denied, "wrong password");
    let wrong = DeviceToken { secret: [0; 32], ..token };
    refused(
        cluster.open_link(wrong, Some("open sesame")).await.map(drop),
        ErrorKind::Denied,
        "this link has expired or was revoked",
    );
    let guest = cluster.open_link(token, Some("open sesame")).await.unwrap();
    assert_eq!((guest.signed.link, guest.signed.home), (Some(target), home));

    let open = |inode: InodeId| OpenFile { view: view(home), file: FileRef::Inode(inode), version: None };
    let opened = cluster.ask_any(&guest.caller(), &open(file)).await.unwrap();
    assert_eq!(opened.version.size, 3);
    let stat = StatFile { view: view(home), file: FileRef::Path(p("/f")) };
    refused(cluster.ask_any(&guest.caller(), &open(other)).await, ErrorKind::Denied, "with a link");
    refused(cluster.ask_any(&guest.caller(), &stat).await, ErrorKind::Denied, "with a link");
    refused(cluster.ask_any(&guest.caller(), &list_root(home)).await, ErrorKind::Denied, "with a link");
    let (partition, who) = (cluster.0.map(1).namespace_partition(home), Principal::parse("ann").unwrap());
    let reach = ListReach { partition, who, after: None };
    refused(cluster.ask_any(&guest.caller(), &reach).await, ErrorKind::Denied, "with a link");

    let links = cluster.ask_any(&ann.caller(), &FindLinks(LinkScope::Creator(login("ann")))).await.unwrap();
    assert_eq!(
        links.iter().map(|link| (link.info.id, link.info.has_password)).collect::<Vec<_>>(),
        [(token.id, true)]
    );
    let remove = RemoveDevice { login: login("ann"), device: Some(token.id), keeps_made: false };
    cluster.ask_any(&ann.caller(), &remove).await.unwrap();
    assert!(cluster.ask_any(&guest.caller(), &open(file)).await.is_err());
    refused(
        cluster.open_link(token, Some("open sesame")).await.map(drop),
        ErrorKind::Denied,
        "this link has expired or was revoked",
    );
}

/// Guessing takes longer each time, as with accounts.
#[tokio::test(start_paused = true)]
async fn passwords_of_links_are_slow_to_guess() {
    let cluster = cluster().await;
    let home = cluster.create("ann").await;
    let ann = cluster.sign_in("ann").await;
    let inode = cluster.change(&ann, home, 1, save("/f", Expect::Absent, "one")).await.inode;
    let target = LinkTarget { namespace: home, inode, is_file: true, role: AccessRole::Viewer };
    let token = cluster.link(&ann, target, Some("open sesame")).await;
    for _ in 0..PASSWORD_FAILURE_COUNT_FREE {
        refused(cluster.open_link(token, Some("wheat")).await.map(drop), ErrorKind::Denied, "wrong password");
    }
    refused(cluster.open_link(token, Some("open sesame")).await.map(drop), ErrorKind::Busy, "wrong");
}
