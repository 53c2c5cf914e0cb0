//! Search and thumbnails in a full cluster: what is found, who may find it (I-ACL), and recovery.

mod access;
mod forgiving;
mod recovery;

use std::collections::BTreeSet;

use client::{Blocks, FileState, Uploader};
use proto::namespace::{Attributes, Expect};
use proto::search::{FileCategory, NodeJobs, SearchFields, SearchFilter, SearchQuery, SearchResults};
use types::{InodeId, Millis, Nanos};

use super::sharing::{Person, change, p};
use super::*;

const SMALL: Shape = Shape { nodes: 3, meta: 3, profile: Profile { k: 2, m: 1 }, pg_count: 8 };

/// Runs a scenario on three nodes that all index, with an administrator and the user Ann.
fn with_search<F: Future<Output = ()>>(seed: u64, scenario: impl FnOnce(World, Arc<Cluster>, Person) -> F) {
    with_ocr(seed, "", scenario);
}

fn with_ocr<F: Future<Output = ()>>(
    seed: u64,
    ocr_languages: &'static str,
    scenario: impl FnOnce(World, Arc<Cluster>, Person) -> F,
) {
    env::task::run_simulated(seed, async move {
        let mut world = World::new(seed, SMALL, &Trace::new(false));
        world.configure(|config| (config.search.enabled, config.search.jobs) = (true, 2));
        world.configure(|config| config.search.checkpoint_size_min = 0);
        world.configure(|config| config.search.ocr_languages = ocr_languages.to_owned());
        world.bootstrap().await.unwrap();
        time::sleep(Duration::from_secs(20)).await;
        let (admin, ann) = (world.client(1).await.unwrap(), Person::new(&world, 2, "ann").await);
        scenario(world, admin, ann).await;
    });
}

/// Stores a file that was modified at `second`, creating its folders and following mounts.
async fn put_at(who: &Person, path: &str, text: &str, second: i64) -> InodeId {
    let (namespace, path) = who.home().follow_to_entry(&p(path)).await.unwrap();
    let parent = path.split_last().unwrap().0;
    if !parent.is_root() {
        change(&namespace, Op::Mkdir { path: parent, parents: true, attributes: Default::default() }).await;
    }
    let state = namespace.stat(&path).await.unwrap().map_or(FileState::Absent, FileState::Present);
    let blocks = Arc::new(Blocks::new(who.cluster.clone()));
    let uploader = Uploader::new(who.cluster.clone(), namespace.clone(), blocks, Arc::default());
    let (source, modified) =
        (futures::stream::iter([Ok(Bytes::from(text.to_owned()))]), Nanos(second * 1_000_000_000));
    Box::pin(uploader.upload_stream(source, &path, &state, Attributes::at(modified))).await.unwrap();
    namespace.stat(&path).await.unwrap().unwrap().inode
}

async fn put(who: &Person, path: &str, text: &str) -> InodeId {
    put_at(who, path, text, 0).await
}

/// Creates a small file with a picture's name.
fn photo(number: u32) -> Op {
    let manifest = chunk::manifest::Manifest::inline(Bytes::from(format!("photo {number}")));
    let content = proto::namespace::NewContent::File { manifest, receipts: Vec::new() };
    Op::CommitVersion {
        path: p(&format!("/{number}.jpg")),
        expect: Expect::Absent,
        content,
        attributes: Default::default(),
    }
}

fn rename(source: &str, target: &str) -> Op {
    Op::Rename { source: p(source), expect: Expect::Any, target: p(target), replace: Expect::Absent }
}

fn remove(path: &str) -> Op {
    Op::Remove { path: p(path), expect: Expect::Any, recursive: true }
}

/// Waits until the workers that are up have nothing left to do, and returns their reports.
async fn settle(admin: &Cluster) -> Vec<(NodeId, NodeJobs)> {
    let is_idle =
        |jobs: &NodeJobs| jobs.waiting == [0; 3] && jobs.running == 0 && jobs.namespaces_behind == 0;
    let deadline = time::now() + Duration::from_secs(120);
    loop {
        time::sleep(Duration::from_secs(3)).await;
        let mut jobs = admin.control_jobs(false).await;
        if let Ok(jobs) = &mut jobs
            && jobs.nodes.iter().any(|(_, report)| report.is_err())
            && let Ok(status) = admin.fetch_status().await
        {
            jobs.nodes.retain(|(node, _)| status.map.nodes[node].up);
        }
        if let Ok(jobs) = &jobs
            && jobs.nodes.iter().all(|(_, report)| report.as_ref().is_ok_and(is_idle))
        {
            return jobs.nodes.iter().map(|(node, report)| (*node, report.clone().unwrap())).collect();
        }
        assert!(time::now() < deadline, "{jobs:?}");
    }
}

async fn ask(who: &Person, folder: &str, query: SearchQuery) -> SearchResults {
    who.home().search(&p(folder), query, folder == "/").await.unwrap()
}

fn paths(results: &SearchResults) -> Vec<String> {
    results.hits.iter().map(|hit| hit.location.as_ref().unwrap_or(&hit.path).to_string()).collect()
}

/// The paths that a query finds, best first.
async fn find(who: &Person, text: &str) -> Vec<String> {
    paths(&ask(who, "/", SearchQuery::new(text, 1000)).await)
}

fn run_count(world: &World) -> u64 {
    world.ids().into_iter().map(|id| world.platform(id).decoders.run_count()).sum()
}

#[test]
fn names_are_found_by_any_part_and_despite_typing_errors() {
    with_search(1, |_world, _, ann| async move {
        let names =
            ["IMG_2024-07.bin", "quarterlyReport.bin", "Report.bin", "reporter.bin", "misreported.bin"];
        for name in names.into_iter().chain(["Größe Café.bin", "東京都の地図.bin", "京都.bin"]) {
            put(&ann, &format!("/a/{name}"), "x").await;
        }
        time::sleep(Duration::from_secs(1)).await;
        for (query, expected) in [
            ("report", &["Report.bin", "quarterlyReport.bin", "reporter.bin", "misreported.bin"][..]),
            ("2024 img", &["IMG_2024-07.bin"]),
            ("img_2024-07.BIN", &["IMG_2024-07.bin"]),
            ("2025", &[]),
            ("qu", &["quarterlyReport.bin"]),
            ("MisreporTEd", &["misreported.bin"]),
            ("img - 2024", &["IMG_2024-07.bin"]),
            ("terlyrep", &["quarterlyReport.bin"]),
            ("qaurterli", &["quarterlyReport.bin"]),
            ("grosse cafe\u{301}", &["Größe Café.bin"]),
            ("東京", &["東京都の地図.bin"]),
            ("京都", &["京都.bin", "東京都の地図.bin"]),
            ("*:* OR (", &[]),
            ("?", &[]),
        ] {
            let expected = Vec::from_iter(expected.iter().map(|name| format!("/a/{name}")));
            assert_eq!(find(&ann, query).await, expected, "{query}");
        }
        let refused = ann.home().search(&Path::root(), SearchQuery::new("a.".repeat(70), 10), false).await;
        assert_eq!(refused.unwrap_err().kind(), ErrorKind::Invalid);
    });
}

#[test]
fn text_is_found_in_its_language_and_read_once() {
    with_search(2, |world, admin, ann| async move {
        let long =
            format!("{} the zebra is at the end", "Nothing of interest happens on this line. ".repeat(500));
        put(&ann, "/long.txt", &long).await;
        put(&ann, "/en.txt", "We have paid the outstanding invoices, and they thanked us for that.").await;
        put(&ann, "/de.txt", "Die alten Häuser in der Straße wurden im letzten Sommer gründlich renoviert.")
            .await;
        put(&ann, "/ja.txt", "明日は東京で会議があります。").await;
        time::sleep(Duration::from_secs(3)).await;
        for (query, expected) in [
            ("invoice", &["/en.txt"][..]),
            ("haus", &["/de.txt"]),
            ("STRASSE hauser", &["/de.txt"]),
            ("会議", &["/ja.txt"]),
            ("議会", &[]),
            ("\"outstanding invoices\"", &["/en.txt"]),
            ("\"invoices outstanding\"", &[]),
            ("invoice zebra", &[]),
        ] {
            assert_eq!(find(&ann, query).await, expected, "{query}");
        }
        let snippet = ask(&ann, "/", SearchQuery::new("zebras", 5)).await.hits.remove(0).snippet;
        assert!(snippet.iter().any(|part| part.is_match && part.text == "zebra"), "{snippet:?}");

        // Copies, moves and sharing read nothing again; an edit replaces the text.
        put(&ann, "/d/own.txt", &long.replace("zebra", "okapi")).await;
        settle(&admin).await;
        let runs = run_count(&world);
        put(&ann, "/a/b/copy.txt", &long).await;
        change(&ann.home(), rename("/a", "/c")).await;
        ann.cluster.share(ann.signed.home, &p("/d")).await.unwrap();
        settle(&admin).await;
        assert_eq!(run_count(&world), runs);
        // In another namespace a copy is read, or its speed would tell that somebody has the original.
        ann.cluster.share(ann.signed.home, &p("/c")).await.unwrap();
        settle(&admin).await;
        assert_eq!(run_count(&world), runs + 1);
        put(&ann, "/long.txt", "only a horse").await;
        settle(&admin).await;
        assert_eq!(find(&ann, "zebra").await, ["/c/b/copy.txt"]);
    });
}

#[test]
fn equal_hits_come_newest_first_on_a_page_of_any_length() {
    with_search(8, |_, admin, ann| async move {
        for number in 100..220 {
            put_at(&ann, &format!("/note {number}.txt"), &format!("ledger {number}"), 1 + number % 2).await;
        }
        settle(&admin).await;
        for word in ["note", "ledger"] {
            let all = ask(&ann, "/", SearchQuery::new(word, 1000)).await;
            assert_eq!(all.hits.len(), 120);
            assert!(
                all.hits.is_sorted_by(|a, b| a.entry.attributes.modified >= b.entry.attributes.modified),
                "{word}"
            );
            for limit in [5, 70, 100] {
                let page = ask(&ann, "/", SearchQuery::new(word, limit)).await;
                assert_eq!(paths(&page), paths(&all)[..limit as usize], "{word}");
            }
        }
    });
}

#[test]
fn filters_apply_before_the_limit() {
    with_search(3, |world, admin, ann| async move {
        for number in 0..40 {
            put_at(
                &ann,
                &format!("/many/plan {number}.md"),
                &format!("budget budget {number}"),
                2000 + number,
            )
            .await;
        }
        put_at(&ann, "/old/deep/plan.csv", &format!("budget{}", ",other".repeat(50)), 1000).await;
        put_at(&ann, "/old/team/plan b.txt", "budget and more", 1500).await;
        ann.cluster.share(ann.signed.home, &p("/old/team")).await.unwrap();
        let team = ann.cluster.resolve(ann.signed.home, &p("/old/team")).await.unwrap().0;
        Person::new(&world, 3, "bob").await;
        super::sharing::set_role(&ann.cluster, team, "bob", Some(proto::shares::AccessRole::Viewer)).await;
        settle(&admin).await;

        let (none, csv, team) = (SearchFilter::default, "/old/deep/plan.csv", "/old/team/plan b.txt");
        for (fields, text) in [(SearchFields::Names, "plan"), (SearchFields::Text, "budget")] {
            for (folder, filter, expected) in [
                ("/", SearchFilter { categories: vec![FileCategory::Spreadsheet], ..none() }, &[csv][..]),
                ("/", SearchFilter { size_min: Some(100), ..none() }, &[csv]),
                ("/", SearchFilter { modified_before: Some(Millis(1_200_000)), ..none() }, &[csv]),
                ("/", SearchFilter { is_shared: Some(true), owner: Some("Ann".into()), ..none() }, &[team]),
                ("/", SearchFilter { owner: Some("bob".into()), ..none() }, &[]),
                ("/old", none(), &[csv, team]),
                ("/old/deep", none(), &[csv]),
                ("/old/team", none(), &[team]),
            ] {
                let query = SearchQuery { fields, filter, ..SearchQuery::new(text, 2) };
                let found = ask(&ann, folder, query.clone()).await;
                let sorted = Vec::from_iter(BTreeSet::from_iter(paths(&found)));
                assert_eq!(
                    (sorted, found.has_more),
                    (expected.iter().map(|e| e.to_string()).collect(), false),
                    "{query:?}"
                );
            }
        }
        let newest = ask(&ann, "/many", SearchQuery::new("", 2)).await;
        assert_eq!(paths(&newest), ["/many/plan 39.md", "/many/plan 38.md"]);
        assert!(newest.has_more && newest.progress.percent().is_none());
    });
}

#[test]
fn what_is_looked_at_comes_first_and_a_poisoned_file_is_tried_three_times() {
    with_search(4, |world, admin, ann| async move {
        let home = ann.signed.home;
        ann.home().apply_all(Mode::Atomic, (0..200).map(photo).collect()).await.unwrap();
        time::sleep(Duration::from_secs(1)).await;
        let last = ann.home().stat(&p("/199.jpg")).await.unwrap().unwrap();
        assert_eq!(ann.cluster.fetch_thumbnail(home, last.inode, 256).await.unwrap().1, "photo 199");
        assert!(run_count(&world) < 100, "the requested thumbnail is rendered ahead of the queue");
        assert!(ask(&ann, "/", SearchQuery::new("x", 1)).await.progress.percent().is_some());
        settle(&admin).await;
        assert_eq!(run_count(&world), 200);
        let placeholder = ann.cluster.fetch_placeholders(home, &[&last]).await.unwrap().remove(0).unwrap();
        assert_eq!(placeholder.hash, b"photo 19");

        let poisoned = put(&ann, "/bad.jpg", "poison").await;
        let failed = Vec::from_iter(settle(&admin).await.into_iter().flat_map(|(_, jobs)| jobs.failed));
        assert!(
            matches!(&failed[..], [job] if job.name == "bad.jpg" && job.reason.contains("memory")),
            "{failed:?}"
        );
        let refused = ann.cluster.fetch_thumbnail(home, poisoned, 256).await.unwrap_err();
        assert_eq!((refused.kind(), run_count(&world)), (ErrorKind::NotFound, 203));
        assert_eq!(ann.cluster.control_jobs(true).await.unwrap_err().kind(), ErrorKind::Denied);
        admin.control_jobs(true).await.unwrap();
        settle(&admin).await;
        assert_eq!(run_count(&world), 206);

        // Removing the files clears their cache entries.
        let removals = (0..200).map(|number| remove(&format!("/{number}.jpg")));
        ann.home().apply_all(Mode::Atomic, removals.collect()).await.unwrap();
        time::sleep(Duration::from_secs(70) + types::limits::SIM_GC_PERIOD).await;
        assert_eq!(
            settle(&admin).await.iter().map(|(_, jobs)| jobs.cache_bytes).sum::<u64>(),
            4096,
            "one failure is left"
        );
    });
}

#[test]
fn a_timeline_merges_the_owners_folders_from_several_nodes() {
    with_search(9, |world, admin, ann| async move {
        let (bob, owner) = (Person::new(&world, 3, "bob").await, Some("user/ann".to_owned()));
        for number in 0..6 {
            let name = types::NamespaceName::parse(&format!("album{number}")).unwrap();
            access::mount(
                &ann,
                &format!("/{number}"),
                admin.create_namespace(&name, owner.clone()).await.unwrap(),
            )
            .await;
        }
        let path_of = |day: i64| format!("/{}/{day}.jpg", day % 6);
        for day in 0..40 {
            put_at(&ann, &path_of(day), &format!("day {day}"), day * 86_400 + 1).await;
        }
        put(&bob, "/party/his.jpg", "his").await;
        let party = bob.cluster.share(bob.signed.home, &p("/party")).await.unwrap();
        super::sharing::set_role(&bob.cluster, party, "ann", Some(proto::shares::AccessRole::Viewer)).await;
        access::mount(&ann, "/party", party).await;
        assert_eq!(settle(&admin).await.iter().filter(|(_, jobs)| jobs.names > 6).count(), 3);

        let mut listed = Vec::new();
        for offset in (0..49).step_by(7) {
            let range = proto::pictures::PictureRange { utc_offset: 0, offset, limit: 7 };
            let page = ann.home().list_pictures(&Path::root(), range).await.unwrap();
            assert_eq!(
                Vec::from_iter(page.months.iter().map(|(of, count)| (of.month, *count))),
                [(2, 9), (1, 31)]
            );
            listed
                .extend(page.pictures.into_iter().map(|(_, hit)| hit.unwrap().location.unwrap().to_string()));
        }
        assert_eq!(listed, Vec::from_iter((0..40).rev().map(path_of)));

        let files =
            ["day 5", "his", "day 38"].map(|text| ("a.JPG".to_owned(), chunk::chunk_id(text.as_bytes())));
        let copies = ann.cluster.find_copies(ann.signed.home, files.into()).await.unwrap();
        let names = Vec::from_iter(copies.iter().map(|hit| hit.as_ref().map(|hit| &hit.entry.name[..])));
        assert_eq!(names, [Some("5.jpg"), None, Some("38.jpg")]);
    });
}
