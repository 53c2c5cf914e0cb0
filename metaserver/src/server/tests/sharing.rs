//! Granting and revoking access to shared folders and links (I-ACL, I-AUTH).

use proto::accounts::{DeviceToken, Proof, RemoveDevice};
use proto::command::LEVEL_OF_SHARING;
use proto::files::{FileRef, OpenFile, StatFile};
use proto::links::{CreateLink, LinkTarget, ListLinks};
use proto::namespace::{DirRef, Done, Expect, Freshness, ListDir, Mode, Op, OrderBy, View, WriteNamespace};
use proto::shares::{AccessRole, ChangeAccess, ExplainAccess, ListReach, ListShared};
use types::{ErrorKind, InodeId, NamespaceId, Principal, RequestId, Result};

use super::people::{Guest, Town, login};
use super::words::{mkdir, p, refused, save};
use super::world::World;
use crate::limits::PASSWORD_FAILURE_COUNT_FREE;

async fn town() -> Town {
    Town(World::one().await.at_level(LEVEL_OF_SHARING).await)
}

fn write(namespace: NamespaceId, request: u8, op: Op) -> WriteNamespace {
    WriteNamespace { namespace, request: RequestId([request; 16]), mode: Mode::Atomic, ops: vec![op] }
}

fn view(namespace: NamespaceId) -> View {
    View { namespace, freshness: Freshness::Linearizable }
}

fn look(namespace: NamespaceId) -> ListDir {
    let (dir, order) = (DirRef::Path(p("/")), OrderBy::Name);
    ListDir { view: view(namespace), dir, order, descending: false, after: None, limit: 9 }
}

impl Town {
    pub async fn change(&self, who: &Guest, namespace: NamespaceId, request: u8, op: Op) -> Done {
        let written = self.ask_any(&who.caller(), &write(namespace, request, op)).await.unwrap();
        written.results[0].clone().unwrap()
    }

    pub async fn give(&self, who: &Guest, namespace: NamespaceId, to: &str, role: Option<AccessRole>) {
        let changes = vec![(Principal::parse(to).unwrap(), role)];
        let change = ChangeAccess { namespace, changes, valid_ms: None, partly: false };
        assert_eq!(self.ask_any(&who.caller(), &change).await.unwrap().results, [Ok(())]);
    }

    async fn link(&self, who: &Guest, target: LinkTarget, password: Option<&str>) -> DeviceToken {
        let password = password.map(str::to_owned);
        let new = CreateLink { target, password, valid_ms: None, name: "l".into(), download_limit: None };
        self.ask_any(&who.caller(), &new).await.unwrap().token
    }

    async fn enter(&self, token: DeviceToken, password: Option<&str>) -> Result<Guest> {
        let password = password.map(str::to_owned);
        self.show(Proof::Link { token, password, is_counted: false }).await.map(|signed| Guest { signed })
    }
}

/// A nested folder inherits the outer folder's permissions immediately.
#[tokio::test(start_paused = true)]
async fn access_to_a_folder_extends_to_nested_folders() {
    let town = town().await;
    let home = town.create("ann").await;
    town.create("bob").await;
    let (ann, bob) = (town.sign_in("ann").await, town.sign_in("bob").await);
    for (request, op) in [(1, mkdir("/a")), (2, mkdir("/a/b"))] {
        town.change(&ann, home, request, op).await;
    }
    let share = |path: &str| Op::Share { dir: DirRef::Path(p(path)) };
    let inner = town.change(&ann, home, 3, share("/a/b")).await.namespace.unwrap();
    let outer = town.change(&ann, home, 4, share("/a")).await.namespace.unwrap();
    refused(town.ask_any(&bob.caller(), &look(inner)).await, ErrorKind::Denied, "ask its owner");
    town.give(&ann, outer, "bob", Some(AccessRole::Editor)).await;
    assert!(town.ask_any(&bob.caller(), &look(inner)).await.is_ok());
    town.change(&bob, inner, 5, mkdir("/by-bob")).await;
    let who = Principal::parse("bob").unwrap();
    let reasons =
        town.ask_any(&bob.caller(), &ExplainAccess { namespace: inner, who }).await.unwrap().reasons;
    assert_eq!(reasons.len(), 1);
    // An editor cannot manage access.
    let asked = town.ask_any(&bob.caller(), &write(inner, 6, share("/by-bob"))).await;
    refused(asked, ErrorKind::Denied, "may not manage access");
    town.give(&ann, inner, "bob", Some(AccessRole::Viewer)).await;
    town.give(&ann, outer, "bob", None).await;
    let bob = town.again(&bob).await;
    assert!(town.ask_any(&bob.caller(), &look(inner)).await.is_ok(), "this was given to him itself");
    refused(town.ask_any(&bob.caller(), &look(outer)).await, ErrorKind::Denied, "ask its owner");
    town.give(&ann, inner, "bob", None).await;
    let bob = town.again(&bob).await;
    refused(town.ask_any(&bob.caller(), &look(inner)).await, ErrorKind::Denied, "ask its owner");
}

#[tokio::test(start_paused = true)]
async fn shared_folders_are_found() {
    let town = town().await;
    let home = town.create("ann").await;
    town.create("bob").await;
    let (ann, bob) = (town.sign_in("ann").await, town.sign_in("bob").await);
    town.change(&ann, home, 1, mkdir("/photos")).await;
    let shared = Op::Share { dir: DirRef::Path(p("/photos")) };
    let id = town.change(&ann, home, 2, shared).await.namespace.unwrap();
    town.give(&ann, id, "bob", Some(AccessRole::Viewer)).await;
    let partition = town.0.map(1).namespace_partition(id);
    for (who, role) in [(&ann, AccessRole::Owner), (&bob, AccessRole::Viewer)] {
        let page = town.ask_any(&who.caller(), &ListShared { partition, after: None }).await.unwrap();
        let found: Vec<_> =
            page.folders.iter().map(|f| (f.id, &f.name[..], f.roles[0].1, f.grant_count)).collect();
        assert_eq!(found, [(id, "photos", role, 1)]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_link_admits_a_visitor_without_an_account() {
    let town = town().await;
    let home = town.create("ann").await;
    let ann = town.sign_in("ann").await;
    let file = town.change(&ann, home, 1, save("/f", Expect::Absent, "one")).await.inode;
    let other = town.change(&ann, home, 2, mkdir("/d")).await.inode;
    let target = LinkTarget { namespace: home, inode: file, is_file: true, role: AccessRole::Viewer };
    let token = town.link(&ann, target, Some("open sesame")).await;
    refused(town.enter(token, None).await.map(drop), ErrorKind::Conflict, "asks for a password");
    refused(town.enter(token, Some("open")).await.map(drop), ErrorKind::Denied, "wrong password");
    let wrong = DeviceToken { secret: [0; 32], ..token };
    refused(town.enter(wrong, Some("open sesame")).await.map(drop), ErrorKind::Denied, "this link has ended");
    let guest = town.enter(token, Some("open sesame")).await.unwrap();
    assert_eq!((guest.signed.link, guest.signed.home), (Some(target), home));

    let open = |inode: InodeId| OpenFile { view: view(home), file: FileRef::Inode(inode), version: None };
    let opened = town.ask_any(&guest.caller(), &open(file)).await.unwrap();
    assert_eq!(opened.version.size, 3);
    let stat = StatFile { view: view(home), file: FileRef::Path(p("/f")) };
    refused(town.ask_any(&guest.caller(), &open(other)).await, ErrorKind::Denied, "with a link");
    refused(town.ask_any(&guest.caller(), &stat).await, ErrorKind::Denied, "with a link");
    refused(town.ask_any(&guest.caller(), &look(home)).await, ErrorKind::Denied, "with a link");
    let (partition, who) = (town.0.map(1).namespace_partition(home), Principal::parse("ann").unwrap());
    let reach = ListReach { partition, who, after: None };
    refused(town.ask_any(&guest.caller(), &reach).await, ErrorKind::Denied, "with a link");

    let links = town.ask_any(&ann.caller(), &ListLinks { login: login("ann") }).await.unwrap().links;
    assert_eq!(links.iter().map(|link| (link.id, link.has_password)).collect::<Vec<_>>(), [(token.id, true)]);
    let remove = RemoveDevice { login: login("ann"), device: Some(token.id) };
    town.ask_any(&ann.caller(), &remove).await.unwrap();
    assert!(town.ask_any(&guest.caller(), &open(file)).await.is_err());
    refused(town.enter(token, Some("open sesame")).await.map(drop), ErrorKind::Denied, "this link has ended");
}

/// Guessing takes longer each time, as with accounts.
#[tokio::test(start_paused = true)]
async fn passwords_of_links_are_slow_to_guess() {
    let town = town().await;
    let home = town.create("ann").await;
    let ann = town.sign_in("ann").await;
    let inode = town.change(&ann, home, 1, save("/f", Expect::Absent, "one")).await.inode;
    let target = LinkTarget { namespace: home, inode, is_file: true, role: AccessRole::Viewer };
    let token = town.link(&ann, target, Some("open sesame")).await;
    for _ in 0..PASSWORD_FAILURE_COUNT_FREE {
        refused(town.enter(token, Some("wheat")).await.map(drop), ErrorKind::Denied, "wrong password");
    }
    refused(town.enter(token, Some("open sesame")).await.map(drop), ErrorKind::Busy, "wrong");
}
