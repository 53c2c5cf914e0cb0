//! Golden encodings of search, thumbnails and the messages between indexing nodes.

use expect_test::expect;
use types::{Identity, InodeId, Millis, NamespaceId, NodeId, PartitionId, Path, Seq, TenantId};

use super::{CHUNK, entry, hex};
use crate::indexing::{
    CheckFiles, CheckNamespaces, HeadPage, IndexMatch, IndexMatches, IndexNotes, ListHeads, OpenCheckpoints,
    QueryIndex, ReadPlaceholders, ReadTextGap, RenderPreview, RenderThumbnail, RenewWorkerLease, ReportJobs,
    Requestor, SearchScope, VisibleFile, VisibleNamespace,
};
use crate::pictures::{
    FindCopies, ListPictures, PictureRange, PictureTimeline, QueryCopies, QueryPictures, YearMonth,
};
use crate::search::{
    ClusterJobs, ControlJobs, FailedJob, FetchPlaceholders, FetchPreview, FetchTextGap, FetchThumbnail,
    FileCategory, IndexProgress, NodeJobs, Placeholder, Search, SearchFields, SearchFilter, SearchHit,
    SearchNotes, SearchQuery, SearchResults, SnippetPart, ThumbnailInfo,
};

const NAMESPACE: NamespaceId = NamespaceId(1);
const INODE: InodeId = InodeId(2);
const TENANT: TenantId = TenantId(3);
const PROGRESS: IndexProgress = IndexProgress { is_partial: true, done: 4, waiting: 5 };

fn query() -> SearchQuery {
    let filter = SearchFilter {
        categories: FileCategory::ALL.to_vec(),
        owner: Some("o".into()),
        is_shared: Some(true),
        modified_after: Some(Millis(1)),
        modified_before: Some(Millis(2)),
        size_min: Some(3),
        size_max: Some(4),
    };
    SearchQuery { text: "q".into(), fields: SearchFields::Text, filter, limit: 5 }
}

fn snippet() -> Vec<SnippetPart> {
    vec![SnippetPart { text: "s".into(), is_match: true }]
}

fn path() -> Path {
    Path::parse("/p").unwrap()
}

#[test]
fn user_messages_are_frozen() {
    let hit = SearchHit {
        namespace: NAMESPACE,
        path: path(),
        location: None,
        entry: entry(),
        owner: "o".into(),
        snippet: snippet(),
    };
    let jobs = NodeJobs {
        buckets: 1,
        names: 2,
        namespaces_behind: 3,
        waiting: [4, 5, 6],
        running: 7,
        done: 8,
        oldest_ms: 9,
        failed_count: 10,
        failed: vec![FailedJob { namespace: NAMESPACE, name: "n".into(), reason: "r".into() }],
        index_bytes: 11,
        cache_bytes: 12,
        problem: "p".into(),
    };
    let others = vec![(NamespaceId(6), "o".to_owned())];
    let lines = [
        hex("fields", &[SearchFields::Both, SearchFields::Names, SearchFields::Text]),
        hex("search", &Search { query: query(), namespace: NAMESPACE, folder: Some(INODE), others }),
        hex("results", &SearchResults { hits: vec![hit], has_more: false, progress: PROGRESS }),
        hex("fetch_thumbnail", &FetchThumbnail { namespace: NAMESPACE, inode: INODE, size: 256 }),
        hex("thumbnail", &ThumbnailInfo { media_type: "a/b".into(), content_root: CHUNK }),
        hex(
            "fetch_placeholders",
            &FetchPlaceholders { namespace: NAMESPACE, files: vec![("n".into(), CHUNK)] },
        ),
        hex("placeholder", &Placeholder { hash: vec![1], width: 2, height: 3 }),
        hex("control_jobs", &ControlJobs { retry: true }),
        hex("jobs", &ClusterJobs { nodes: vec![(NodeId(1), Ok(jobs))] }),
    ];
    expect![[r#"
        fields 0100000102
        search 01000171020b0102030405060708090a0001016f01010101010201030104050101020106016f
        results 0100010101017000016e0601ac02070220(chunk)000901a0030103612f620106757365722e78017900016f0101730100010405
        fetch_thumbnail 010001028002
        thumbnail 010003612f6220(chunk)
        fetch_placeholders 01000101016e20(chunk)
        placeholder 010001010203
        control_jobs 010001
        jobs 01000101000102030405060708090a0101016e01720b0c0170
    "#]].assert_eq(&lines.concat());
}

#[test]
fn messages_between_nodes() {
    let (namespace, tenant, partition, head) = (NAMESPACE, TENANT, PartitionId(4), Seq(5));
    let requestor = || Requestor::new((&Identity::Node(NodeId(6)), None));
    let (owner, mounts) = ("o".into(), vec![(NamespaceId(7), path())]);
    let scopes = vec![SearchScope { namespace, tenant, head, may_read: true, folder: Some(INODE) }];
    let matches = vec![IndexMatch {
        namespace,
        inode: INODE,
        name: "n".into(),
        content_root: Some(CHUNK),
        score: 1.0,
        snippet: snippet(),
    }];
    let lines = [
        hex("renew_lease", &RenewWorkerLease { is_worker: true, known: vec![NodeId(6)] }),
        hex("list_heads", &ListHeads { partition, after: Some(namespace) }),
        hex("heads", &HeadPage { heads: vec![(namespace, head)], next: None }),
        hex("open_checkpoints", &OpenCheckpoints { create: true }),
        hex(
            "check_namespaces",
            &CheckNamespaces {
                partition,
                requestor: requestor(),
                namespaces: vec![namespace],
                with_links: false,
            },
        ),
        hex(
            "namespace",
            &VisibleNamespace {
                tenant,
                owner,
                head,
                may_read: true,
                is_shared: false,
                mounts,
                shared_files: Vec::new(),
            },
        ),
        hex(
            "check_files",
            &CheckFiles { partition, requestor: requestor(), files: vec![(namespace, INODE)] },
        ),
        hex("file", &VisibleFile { path: path(), entry: entry(), tenant, may_read: true }),
        hex(
            "query_index",
            &QueryIndex { query: query(), scopes, folder_names: Vec::new(), shared_files: Vec::new() },
        ),
        hex("matches", &IndexMatches { matches, progress: PROGRESS, notes: Default::default() }),
        hex("render_thumbnail", &RenderThumbnail { namespace, tenant, entry: entry(), size: 256 }),
        hex("read_placeholders", &ReadPlaceholders { namespace, tenant, files: vec![("n".into(), CHUNK)] }),
        hex("report_jobs", &ReportJobs { retry: true }),
    ];
    expect![[r#"
        renew_lease 0100010106
        list_heads 0100040101
        heads 010001010500
        open_checkpoints 010001
        check_namespaces 01000400060000010100
        namespace 010003016f050100010701017000
        check_files 01000400060000010102
        file 0100010170016e0601ac02070220(chunk)000901a0030103612f620106757365722e780179000301
        query_index 01000171020b0102030405060708090a0001016f0101010101020103010405010103050101020000
        matches 0100010102016e0120(chunk)000000000000f03f01017301010405000000
        render_thumbnail 01000103016e0601ac02070220(chunk)000901a0030103612f620106757365722e780179008002
        read_placeholders 0100010301016e20(chunk)
        report_jobs 010001
    "#]]
    .assert_eq(&lines.concat());
}

#[test]
fn pictures() {
    let (namespace, folder, files) = (NAMESPACE, Some(INODE), vec![("n".to_owned(), CHUNK)]);
    let range = PictureRange { utc_offset: -1, offset: 2, limit: 3 };
    let scopes = vec![SearchScope { namespace, tenant: TENANT, head: Seq(5), may_read: true, folder }];
    let months = vec![(YearMonth { year: 1, month: 2 }, 3)];
    let lines = [
        hex("list_pictures", &ListPictures { namespace, folder, range }),
        hex("find_copies", &FindCopies { namespace, files: files.clone() }),
        hex("query_pictures", &QueryPictures { scopes: scopes.clone(), range }),
        hex(
            "timeline",
            &PictureTimeline { months, pictures: vec![(-1, (namespace, INODE))], progress: PROGRESS },
        ),
        hex("query_copies", &QueryCopies { scopes, files }),
    ];
    expect![[r#"
        list_pictures 0100010102010203
        find_copies 01000101016e20(chunk)
        query_pictures 010001010305010102010203
        timeline 01000102020301010102010405
        query_copies 01000101030501010201016e20(chunk)
    "#]]
    .assert_eq(&lines.concat());
}

#[test]
fn notes_and_previews() {
    let (namespace, inode, tenant) = (NAMESPACE, INODE, TENANT);
    let (gaps, entry) = (vec![(namespace, inode, types::TextGap::Unreadable)], entry());
    let lines = [
        hex("search_notes", &SearchNotes { partial: Vec::new(), gaps: gaps.clone(), incomplete_count: 3 }),
        hex("index_notes", &IndexNotes { partial: Vec::new(), gaps, incomplete_count: 3 }),
        hex("fetch_preview", &FetchPreview { namespace, inode }),
        hex("fetch_text_gap", &FetchTextGap { namespace, inode }),
        hex("render_preview", &RenderPreview { namespace, tenant, entry: entry.clone() }),
        hex("read_text_gap", &ReadTextGap { namespace, tenant, entry }),
    ];
    expect![[r#"
        search_notes 0100000101020503
        index_notes 0100000101020503
        fetch_preview 01000102
        fetch_text_gap 01000102
        render_preview 01000103016e0601ac02070220(chunk)000901a0030103612f620106757365722e78017900
        read_text_gap 01000103016e0601ac02070220(chunk)000901a0030103612f620106757365722e78017900
    "#]]
    .assert_eq(&lines.concat());
}

#[test]
fn videos() {
    use crate::video::{FetchVideo, RenderVideo, VideoInfo, VideoSize};
    let (namespace, segment) = (NAMESPACE, Some((360, 7)));
    let (mut info, entry) = (VideoInfo::default(), entry());
    (info.content_root, info.tenant, info.media_type) = (entry.content_root, TENANT, "v".to_owned());
    (info.duration_ms, info.segment_ms, info.segment_count) = (1, 2, 3);
    info.sizes = vec![VideoSize::new(4, (5, 6), 7)];
    let lines = [
        hex("fetch_video", &FetchVideo { namespace, inode: INODE, segment }),
        hex("render_video", &RenderVideo { namespace, tenant: TENANT, entry, segment }),
        hex("video_info", &info),
    ];
    expect![[r#"
        fetch_video 0100010201e80207
        render_video 01000103016e0601ac02070220(chunk)000901a0030103612f620106757365722e7801790001e80207
        video_info 010020(chunk)0301760102030104050607
    "#]]
    .assert_eq(&lines.concat());
}
