//! Shared folders in a full cluster with signed-in users: concurrent sharing, revocation enforced for readers
//! on every node (I-ACL), and mount removal that deletes no data (I-TREE).

use client::{Endpoints, NewLink, mount_of, sign_in};
use env::Env;
use net::Transport;
use proto::accounts::{CreateAccount, Proof, SignedIn};
use proto::files::FileRef;
use proto::namespace::{DirRef, Expect, NewContent, mount_target};
use proto::shares::{AccessRole, ChangeAccess};
use types::{Login, NamespaceId, Principal, TenantId};

use super::*;

const PASSWORD: &str = "correct horse";

/// A signed-in user.
pub struct Person {
    pub signed: SignedIn,
    pub cluster: Arc<Cluster>,
}

impl Person {
    pub async fn new(world: &World, number: u64, name: &str) -> Self {
        Self::of_tenant(world, number, name, TenantId::FIRST).await
    }

    pub async fn of_tenant(world: &World, number: u64, name: &str, tenant: TenantId) -> Self {
        let new = CreateAccount {
            login: Login::parse(name).unwrap(),
            tenant,
            name: String::new(),
            email: String::new(),
            password: Some(PASSWORD.to_owned()),
            quota: None,
        };
        let login = new.login.clone();
        world.client(number).await.unwrap().create_account(new).await.unwrap();
        let (password, device) = (PASSWORD.to_owned(), "tablet".to_owned());
        Self::sign_in(world, number, Proof::Password { login, password, code: None, device }).await.unwrap()
    }

    pub async fn sign_in(world: &World, number: u64, proof: Proof) -> types::Result<Self> {
        let nodes = world.ids().into_iter().map(|id| world.address(id)).collect::<Vec<_>>();
        let admin = world.client(number).await?;
        let addresses: Vec<_> = admin.map().nodes.values().map(|node| node.native).collect();
        assert_eq!(nodes.len(), addresses.len(), "all nodes are there");
        let dialers = world.dialers(number);
        let signed = sign_in(&*dialers(None), &addresses, Transport::Quic, &proof).await?;
        let endpoints = Endpoints { addresses, transport: Transport::Quic };
        let dial = dialers(Some(signed.pass.clone()));
        let cluster =
            Cluster::connect(Env::simulated(world.random.u64()), dial, endpoints, Duration::from_secs(30))
                .await?;
        Ok(Self { signed, cluster })
    }

    /// The same user with a fresh session token.
    pub async fn sign_in_again(&self, world: &World, number: u64) -> Self {
        let token = self.signed.token.expect("a password sign-in returns a token");
        Self::sign_in(world, number, Proof::Token(token)).await.unwrap()
    }

    pub fn home(&self) -> Arc<Namespace> {
        self.namespace(self.signed.home)
    }

    pub fn namespace(&self, id: NamespaceId) -> Arc<Namespace> {
        Arc::new(Namespace::of(self.cluster.clone(), id))
    }

    /// Whether the user can reach a file through the mounts in their home.
    async fn finds(&self, path: &str) -> types::Result<bool> {
        let (namespace, at) = self.home().follow(&p(path)).await?;
        Ok(namespace.stat(&at).await?.is_some())
    }
}

pub fn p(path: &str) -> Path {
    Path::parse(path).unwrap()
}

pub async fn change(namespace: &Namespace, op: Op) {
    namespace.apply_all(Mode::Atomic, vec![op]).await.unwrap().remove(0).unwrap();
}

/// Stores a short text as a symlink, which needs no upload.
pub fn note(path: &str) -> Op {
    let content = NewContent::Symlink { target: "some words".to_owned() };
    Op::CommitVersion { path: p(path), expect: Expect::Absent, content, attributes: Default::default() }
}

pub async fn set_role(owner: &Cluster, namespace: NamespaceId, who: &str, role: Option<AccessRole>) {
    let changes = vec![(Principal::parse(who).unwrap(), role)];
    let change = ChangeAccess { namespace, changes, valid_ms: None, partly: false, message: String::new() };
    let changed = owner.change_access(change).await.unwrap();
    assert!(changed.results.iter().all(Result::is_ok), "{changed:?}");
}

#[test]
fn users_share_and_unshare_a_folder() {
    in_a_healthy_cluster(|world, _, _| async move {
        let (ann, bob) = (Person::new(&world, 2, "ann").await, Person::new(&world, 3, "bob").await);
        let home = ann.home();
        let dirs = Op::Mkdir { path: p("/a/photos/new"), parents: true, attributes: Default::default() };
        change(&home, dirs).await;
        change(&home, note("/a/photos/f")).await;

        // From two machines at once, by path and by id.
        let inode = home.stat(&p("/a/photos")).await.unwrap().unwrap().inode;
        let (path, other) = (p("/a/photos"), ann.home());
        let (one, two) =
            tokio::join!(ann.cluster.share(ann.signed.home, &path), other.share(DirRef::Inode(inode)));
        let shared = one.unwrap();
        assert_eq!(two, Ok(shared));
        assert_eq!(home.stat(&path).await.unwrap().as_ref().and_then(mount_of), Some(shared));
        assert_eq!(ann.cluster.resolve(ann.signed.home, &p("/a/photos/f")).await, Ok((shared, p("/f"))));

        // Bob mounts it elsewhere and reads until his access is revoked.
        set_role(&ann.cluster, shared, "bob", Some(AccessRole::Viewer)).await;
        let content = NewContent::Symlink { target: mount_target(shared) };
        let (expect, attributes) = (Expect::Absent, Default::default());
        change(&bob.home(), Op::CommitVersion { path: p("/ann"), expect, content, attributes }).await;
        assert_eq!(bob.finds("/ann/f").await, Ok(true));
        // He keeps access to a subfolder that is shared with more users.
        let inner = ann.cluster.share(ann.signed.home, &p("/a/photos/new")).await.unwrap();
        assert_eq!(bob.cluster.resolve(bob.signed.home, &p("/ann/new")).await, Ok((inner, Path::root())));
        assert_eq!(bob.finds("/ann/new").await, Ok(true));
        let found = bob.cluster.list_shared(bob.signed.home).await.unwrap();
        assert_eq!(
            (found.len(), &found[0].folder.name[..], &found[0].places[..]),
            (1, "photos", &[p("/ann")][..])
        );

        // Access ends while the folder is in the trash, on every node.
        change(&home, Op::Remove { path: path.clone(), expect: Expect::Any, recursive: false }).await;
        assert_eq!(ann.finds("/a/photos/f").await, Ok(false));
        let is_shut_out = async || {
            for (node, namespace) in world.ids().into_iter().flat_map(|node| [(node, shared), (node, inner)])
            {
                let request = Request::of(&FetchNamespace { view: view(namespace) }, Bytes::new());
                let result = bob.cluster.call_node(node, request, Duration::from_secs(5)).await;
                assert!(result.is_err(), "node {node} admits a former member to {namespace}");
            }
        };
        is_shut_out().await;
        change(&home, Op::Undelete { path }).await;
        assert_eq!((ann.finds("/a/photos/f").await, bob.finds("/ann/f").await), (Ok(true), Ok(true)));

        set_role(&ann.cluster, shared, "bob", None).await;
        is_shut_out().await;
        assert_eq!(ann.finds("/a/photos/f").await, Ok(true));
    });
}

/// A folder's new owner gets all its contents and sole control of access.
#[test]
fn a_former_owner_keeps_no_access_to_a_folder() {
    in_a_healthy_cluster(|world, _, _| async move {
        let ann = Person::new(&world, 2, "ann").await;
        let (bob, eve) = (Person::new(&world, 3, "bob").await, Person::new(&world, 4, "eve").await);
        let home = ann.home();
        change(&home, Op::Mkdir { path: p("/a/in"), parents: true, attributes: Default::default() }).await;
        change(&home, note("/a/f")).await;
        change(&home, note("/a/in/f")).await;
        let inner = ann.cluster.share(ann.signed.home, &p("/a/in")).await.unwrap();
        let outer = ann.cluster.share(ann.signed.home, &p("/a")).await.unwrap();
        set_role(&ann.cluster, ann.signed.home, "eve", Some(AccessRole::Editor)).await;
        let sees = async |who: &Person, id| {
            let found = who.namespace(id).stat(&p("/f")).await;
            found.map(|found| found.is_some()).map_err(|e| e.kind())
        };
        assert_eq!(sees(&eve, outer).await, Ok(true), "the folder is inside a home that she can access");

        ann.cluster.set_owner(outer, "user/bob".to_owned()).await.unwrap();
        let (ann, eve) = (ann.sign_in_again(&world, 2).await, eve.sign_in_again(&world, 4).await);
        assert_eq!(sees(&ann, outer).await, Err(ErrorKind::Denied));
        assert_eq!(
            sees(&eve, outer).await,
            Err(ErrorKind::Denied),
            "through the home of a user without access"
        );
        assert_eq!(sees(&bob, outer).await, Ok(true));
        assert_eq!(sees(&bob, inner).await, Ok(true), "it is in his folder");
    });
}

fn view(namespace: NamespaceId) -> proto::namespace::View {
    proto::namespace::View { namespace, freshness: proto::namespace::Freshness::Linearizable }
}

/// A link grants access only to its target, until it is removed.
#[test]
fn a_link_opens_one_thing() {
    in_a_healthy_cluster(|world, _, _| async move {
        let ann = Person::new(&world, 2, "ann").await;
        let home = ann.home();
        change(&home, note("/secret")).await;
        change(&home, note("/letter")).await;
        let inode = home.stat(&p("/letter")).await.unwrap().unwrap().inode;
        let new = NewLink {
            namespace: ann.signed.home,
            inode,
            role: AccessRole::Viewer,
            password: Some("open sesame".into()),
            valid_ms: None,
            name: "letter".into(),
            download_limit: None,
        };
        let token = ann.cluster.create_link(&ann.signed.login, new).await.unwrap();
        let sign_in = |password: Option<&str>| {
            Person::sign_in(
                &world,
                4,
                Proof::Link { token, password: password.map(str::to_owned), is_counted: false },
            )
        };
        let kind = |entered: types::Result<Person>| entered.err().map(|e| e.kind());
        assert_eq!(kind(sign_in(None).await), Some(ErrorKind::Conflict));
        assert_eq!(kind(sign_in(Some("open wheat")).await), Some(ErrorKind::Denied));
        let guest = sign_in(Some("open sesame")).await.unwrap();
        assert_eq!(
            guest.signed.link.map(|link| (link.namespace, link.inode)),
            Some((ann.signed.home, inode))
        );

        let there = guest.home();
        // It follows the file.
        let (source, target) = (p("/letter"), p("/sent"));
        change(&home, Op::Rename { source, expect: Expect::Any, target, replace: Expect::Absent }).await;
        let opened = there.open_file(&FileRef::Inode(inode), None).await.unwrap();
        assert_eq!(opened.version.target, "some words");
        let secret = home.stat(&p("/secret")).await.unwrap().unwrap().inode;
        for result in [
            there.find(&FileRef::Inode(secret)).await.map(drop),
            there.find(&FileRef::Path(p("/secret"))).await.map(drop),
            there.stat(&p("/secret")).await.map(drop),
            there.list_dir(&Path::root(), None).await.map(drop),
            guest.cluster.list_devices(&ann.signed.login).await.map(drop),
        ] {
            assert_eq!(result.map_err(|e| e.kind()), Err(ErrorKind::Denied));
        }

        let links = ann.cluster.list_links(&ann.signed.login).await.unwrap();
        assert_eq!(
            links.iter().map(|link| (link.id, link.has_password)).collect::<Vec<_>>(),
            [(token.id, true)]
        );
        ann.cluster.remove_device(&ann.signed.login, Some(token.id)).await.unwrap();
        assert!(there.open_file(&FileRef::Inode(inode), None).await.is_err());
        assert_eq!(kind(sign_in(Some("open sesame")).await), Some(ErrorKind::Denied));
    });
}
