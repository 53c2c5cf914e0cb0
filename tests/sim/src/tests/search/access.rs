//! Searches and thumbnails show only what their caller may read at that moment (I-ACL).

use std::cell::Cell;
use std::collections::BTreeSet;

use client::NewLink;
use proto::accounts::Proof;
use proto::indexing::{QueryIndex, SearchScope};
use proto::namespace::{Freshness, NewContent, View, mount_target};
use proto::shares::{AccessRole, ListMounts};
use types::{Login, NamespaceId, Seq, TenantId};

use super::*;
use crate::tests::sharing::set_role;

pub(super) async fn mount(who: &Person, path: &str, namespace: NamespaceId) {
    let content = NewContent::Symlink { target: mount_target(namespace) };
    let (expect, attributes) = (Expect::Absent, Default::default());
    change(&who.home(), Op::CommitVersion { path: p(path), expect, content, attributes }).await;
}

#[test]
fn nothing_is_found_or_shown_without_access() {
    with_search(5, |world, admin, ann| async move {
        let (mut bob, home) = (Person::new(&world, 3, "bob").await, ann.signed.home);
        put(&ann, "/team/plan.txt", "merger").await;
        put(&ann, "/team/board/salaries.txt", "merger bonus").await;
        let photo = put(&ann, "/team/party.jpg", "faces").await;
        let private = put(&ann, "/diary.jpg", "private").await;
        for number in 0..30 {
            put_at(&ann, &format!("/other/merger {number}"), "x", 100).await;
        }
        put(&bob, "/my merger", "x").await;
        let team = ann.cluster.share(home, &p("/team")).await.unwrap();
        set_role(&ann.cluster, team, "bob", Some(AccessRole::Viewer)).await;
        // A mount grants nothing, and the files behind it do not crowd out Bob's own.
        mount(&bob, "/stolen", home).await;
        settle(&admin).await;
        let names = SearchQuery { fields: SearchFields::Names, ..SearchQuery::new("merger", 1) };
        assert_eq!(paths(&ask(&bob, "/", names).await), ["/my merger"]);
        assert_eq!(find(&bob, "bonus").await, ["/board/salaries.txt"], "not mounted yet");
        mount(&bob, "/ann", team).await;
        assert_eq!(find(&bob, "bonus").await, ["/ann/board/salaries.txt"]);
        assert_eq!(bob.cluster.fetch_thumbnail(team, photo, 256).await.unwrap().1, "faces");
        assert!(bob.cluster.fetch_thumbnail(home, private, 256).await.is_err());
        assert!(bob.cluster.fetch_thumbnail(team, private, 256).await.is_err());

        // Only nodes may ask the index itself.
        let scope = SearchScope {
            namespace: home,
            tenant: TenantId::FIRST,
            head: Seq(0),
            may_read: true,
            folder: None,
        };
        let direct = Request::of(
            &QueryIndex {
                query: SearchQuery::new("merger", 9),
                scopes: vec![scope],
                folder_names: Vec::new(),
                shared_files: Vec::new(),
            },
            Bytes::new(),
        );
        let refused = bob.cluster.call_node(NodeId(1), direct, Duration::from_secs(5)).await;
        assert_eq!(refused.unwrap_err().kind(), ErrorKind::Denied);

        // An administrator sees names, but neither text nor pictures.
        let seen = Arc::new(Namespace::of(admin.clone(), team));
        let count = async |text| {
            seen.search(&Path::root(), SearchQuery::new(text, 9), false).await.unwrap().hits.len()
        };
        assert_eq!((count("salaries").await, count("bonus").await), (1, 0));
        assert!(admin.fetch_thumbnail(team, photo, 256).await.is_err());
        let entry = seen.stat(&p("/party.jpg")).await.unwrap().unwrap();
        assert!(admin.fetch_placeholders(team, &[&entry]).await.is_err());

        // A link to one file shows that file and none of its creator's other files.
        let (role, name) = (AccessRole::Viewer, String::new());
        let new = NewLink {
            namespace: team,
            inode: photo,
            role,
            password: None,
            valid_ms: None,
            name,
            download_limit: None,
        };
        let token = ann.cluster.create_link(&Login::parse("ann").unwrap(), new).await.unwrap();
        let guest = Person::sign_in(&world, 4, Proof::Link { token, password: None, is_counted: false })
            .await
            .unwrap();
        let beside = put(&ann, "/team/beside.jpg", "others").await;
        assert!(guest.cluster.fetch_thumbnail(team, photo, 256).await.is_ok());
        assert!(guest.cluster.fetch_thumbnail(team, beside, 256).await.is_err());
        assert!(guest.cluster.fetch_thumbnail(home, private, 256).await.is_err());
        assert!(
            guest.namespace(team).search(&Path::root(), SearchQuery::new("plan", 9), false).await.is_err()
        );

        // A folder is closed while the index cannot follow: its disks are full.
        world.ids().into_iter().for_each(|id| world.disk(id).set_capacity(400 << 20));
        let board = ann.cluster.share(home, &p("/team/board")).await.unwrap();
        ann.cluster.close_folder(board, true).await.unwrap();
        bob = bob.sign_in_again(&world, 3).await;
        assert_eq!((find(&bob, "bonus").await.len(), find(&bob, "salaries").await.len()), (0, 0));
        assert_eq!(find(&bob, "plan").await, ["/ann/plan.txt"]);
        time::sleep(Duration::from_secs(2)).await;
        let jobs = admin.control_jobs(false).await.unwrap();
        assert!(
            jobs.nodes.iter().any(|(_, jobs)| jobs.as_ref().unwrap().problem.contains("full")),
            "{jobs:?}"
        );
        world.ids().into_iter().for_each(|id| world.disk(id).set_capacity(1 << 40));
        settle(&admin).await;
        assert_eq!(find(&ann.sign_in_again(&world, 2).await, "bonus").await, ["/team/board/salaries.txt"]);
    });
}

#[test]
fn a_page_is_full_although_its_best_matches_are_gone() {
    with_search(7, |world, admin, ann| async move {
        for number in 0..9 {
            put_at(&ann, &format!("/plan {number}"), "x", 0).await;
        }
        settle(&admin).await;
        let page = async || ask(&ann, "/", SearchQuery::new("plan", 4)).await;
        // The index cannot follow while its disks are full.
        world.ids().into_iter().for_each(|id| world.disk(id).set_capacity(400 << 20));
        for has_more in [true, false] {
            let before = paths(&page().await);
            for path in &before[..if has_more { 3 } else { 2 }] {
                change(&ann.home(), remove(path)).await;
            }
            let after = page().await;
            assert_eq!((after.hits.len(), after.has_more), (4, has_more));
            assert!(!paths(&after).contains(&before[0]));
        }
    });
}

#[test]
fn the_list_of_mounts_reveals_no_name_inside_a_closed_folder() {
    with_search(6, |world, _, ann| async move {
        let (bob, home) = (Person::new(&world, 3, "bob").await, ann.signed.home);
        put(&ann, "/team/board/layoffs/list.txt", "x").await;
        let team = ann.cluster.share(home, &p("/team")).await.unwrap();
        ann.cluster.share(home, &p("/team/board/layoffs")).await.unwrap();
        let board = ann.cluster.share(home, &p("/team/board")).await.unwrap();
        set_role(&ann.cluster, team, "bob", Some(AccessRole::Viewer)).await;
        let mounts = async |who: Person| {
            let view = View { namespace: team, freshness: Freshness::Linearizable };
            let list = who.cluster.ask(team.slot(), &ListMounts { view }).await.unwrap();
            BTreeSet::from_iter(list.mounts.iter().map(|(_, path)| path.to_string()))
        };
        let all = BTreeSet::from(["/board".to_owned(), "/board/layoffs".to_owned()]);
        assert_eq!(mounts(bob.sign_in_again(&world, 3).await).await, all);
        ann.cluster.close_folder(board, true).await.unwrap();
        assert_eq!(mounts(bob.sign_in_again(&world, 3).await).await, BTreeSet::from(["/board".to_owned()]));
        assert_eq!(mounts(ann.sign_in_again(&world, 2).await).await, all);
    });
}

/// Ann grants, revokes, closes and reopens while Bob searches continuously. A request that began after a change was
/// acknowledged, and ended before the next began, must agree with it.
#[test]
fn a_search_agrees_with_every_acknowledged_change_of_access() {
    for seed in env::testing::seeds(10..13) {
        with_search(seed, |world, admin, ann| async move {
            let bob = Person::new(&world, 3, "bob").await;
            put(&ann, "/team/inner/secret.txt", "merger").await;
            let photo = put(&ann, "/team/inner/secret.jpg", "faces").await;
            let team = ann.cluster.share(ann.signed.home, &p("/team")).await.unwrap();
            let inner = ann.cluster.share(ann.signed.home, &p("/team/inner")).await.unwrap();
            mount(&bob, "/inner", inner).await;
            settle(&admin).await;

            // The number of changes started, and Bob's access unless one is in progress.
            let (truth, is_over, checked) =
                (Cell::new((0, Some(false))), Cell::new(false), Cell::new([0; 2]));
            let changes = async {
                let (random, mut is_granted, mut is_closed) = (env::Random::seeded(seed), false, false);
                for round in 1..=30 {
                    truth.set((round, None));
                    let ann = ann.sign_in_again(&world, 2).await;
                    if random.below(3) == 0 {
                        is_closed = !is_closed;
                        ann.cluster.close_folder(inner, is_closed).await.unwrap();
                    } else {
                        is_granted = !is_granted;
                        set_role(&ann.cluster, team, "bob", is_granted.then_some(AccessRole::Viewer)).await;
                    }
                    truth.set((round, Some(is_granted && !is_closed)));
                    time::sleep(Duration::from_millis(random.below(600))).await;
                }
                is_over.set(true);
            };
            let searches = async {
                let (first, mut bob) = (&bob, bob.sign_in_again(&world, 3).await);
                while !is_over.get() {
                    let before = truth.get();
                    let (home, root) = (bob.home(), Path::root());
                    let (found, picture) = tokio::join!(
                        home.search(&root, SearchQuery::new("merger", 9), true),
                        bob.cluster.fetch_thumbnail(inner, photo, 256)
                    );
                    let is_signed_out =
                        found.is_err() || picture.as_ref().is_err_and(|e| e.kind() != ErrorKind::NotFound);
                    if let (_, Some(may)) = before
                        && truth.get() == before
                        && (!may || !is_signed_out)
                    {
                        let seen = (found.is_ok_and(|found| !found.hits.is_empty()), picture.is_ok());
                        assert_eq!(seen, (may, may), "seed {seed}, change {before:?}");
                        checked.update(|[no, yes]| [no + u32::from(!may), yes + u32::from(may)]);
                    }
                    if is_signed_out {
                        bob = first.sign_in_again(&world, 3).await;
                    }
                }
            };
            tokio::join!(Box::pin(changes), Box::pin(searches));
            assert!(checked.get().iter().all(|count| *count > 10), "{checked:?}");
        });
    }
}

/// The inner folder is shared first, so its mount is older than the folders around it.
#[test]
fn nested_shared_folders_are_searched_without_revealing_closed_ones() {
    with_search(6, |world, admin, ann| async move {
        let (bob, home) = (Person::new(&world, 3, "bob").await, ann.signed.home);
        put(&ann, "/team/secret/inner/plan.txt", "merger").await;
        let inner = ann.cluster.share(home, &p("/team/secret/inner")).await.unwrap();
        let team = ann.cluster.share(home, &p("/team")).await.unwrap();
        let secret = ann.cluster.share(home, &p("/team/secret")).await.unwrap();
        set_role(&ann.cluster, team, "bob", Some(AccessRole::Viewer)).await;
        mount(&bob, "/ann", team).await;
        settle(&admin).await;
        assert_eq!(
            paths(&ask(&ann, "/team", SearchQuery::new("merger", 9)).await),
            ["/team/secret/inner/plan.txt"]
        );
        assert_eq!(find(&bob, "merger").await, ["/ann/secret/inner/plan.txt"]);

        set_role(&ann.cluster, inner, "bob", Some(AccessRole::Viewer)).await;
        ann.cluster.close_folder(secret, true).await.unwrap();
        assert_eq!(find(&bob.sign_in_again(&world, 3).await, "merger").await, ["/plan.txt"]);
    });
}
