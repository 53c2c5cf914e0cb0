//! Golden row encodings of live documents, comments and mentions.
#![cfg(test)]

use bytes::Bytes;
use chunk::manifest::Manifest;
use expect_test::expect;
use proptest::prelude::*;
use proto::comments::{Comment, Mention};
use proto::documents::{DocumentHead, DocumentUpdate, Stall};
use proto::files::FindFile;
use types::{InodeId, Login, Millis, NamespaceId, Slot, VersionId};

use super::row::{
    MentionsRow, SnapshotRow, of_comment, of_document, of_mentions, of_snapshot, of_unsaved, of_update,
};
use crate::golden::{self, GoldenRow, row};
use crate::namespace::NamespaceMachine;
use crate::namespace::row::Pointer;

fn rows() -> Vec<GoldenRow> {
    let slot = Slot::new(0x0102).unwrap();
    let (inode, namespace) = (InodeId::new(slot, 5), NamespaceId::new(slot, 7));
    let content = || Manifest::inline(Bytes::from_static(b"u"));
    let head = DocumentHead {
        generation: 1,
        epoch: 2,
        merge_count: 3,
        namespace,
        version: VersionId(4),
        floor: 5,
        head: 6,
        log_size: 7,
        since: Millis(8),
        last: Millis(9),
        is_overtaken: true,
        is_closed: false,
        stall: Some(Stall { time: Millis(10), is_full: true }),
    };
    let (created, edited, resolved) = (Millis(4), Some(Millis(5)), Some(("b".into(), Millis(6))));
    let comment = Comment {
        id: 1,
        thread: 2,
        number: 3,
        author: "a".into(),
        created,
        edited,
        resolved,
        body: content(),
    };
    let mention = Mention { file: FindFile { inode, hint: namespace }, thread: 2, comment: 1 };
    vec![
        row("document", of_document(inode), &head),
        row("snapshot", of_snapshot(inode), &SnapshotRow(content())),
        row("update", of_update(inode, 6), &DocumentUpdate { authors: vec!["a".into()], content: content() }),
        row("unsaved", of_unsaved(inode), &Pointer),
        row("comment", of_comment(inode, 1), &comment),
        row("mentions", of_mentions(&Login::parse("ann").unwrap()), &MentionsRow(vec![mention])),
    ]
}

#[test]
fn document_rows_are_frozen() {
    golden::check::<NamespaceMachine>(
        &rows(),
        expect![[r#"
        document: 010221000000000005 = 0101000102038780808080808081010405060708090100010a01
        snapshot: 010224000000000005 = 0101000101000175
        update: 0102230000000000050000000000000006 = 0101000101610101000175
        unsaved: ffff2a0102000000000005 = 010100
        comment: 0102250000000000050000000000000001 = 0101000102030161040105010162060101000175
        mentions: 007d26616e6e = 010100018580808080808081018780808080808081010201
    "#]],
    );
}

proptest! {
    #[test]
    fn damaged_document_rows_are_handled_safely(damage in golden::damage()) {
        golden::check_corruption::<NamespaceMachine>(&rows(), &damage);
    }
}
