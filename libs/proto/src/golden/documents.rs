//! Golden encodings of the commands of feature level 12.

use types::Login;

use super::*;
use crate::comments::{
    ChangeMentions, Comment, CommentBody, CommentChange, CommentCommand, CommentProof, Mention,
    MentionChange, Passage,
};
use crate::documents::{Append, Checkpoint, DocumentUpdate, SaveDocument, SaveStep};
use crate::files::FindFile;

#[test]
fn document_commands_are_frozen() {
    let (namespace, inode, version) = (NamespaceId(1), InodeId(300), VersionId(2));
    let (file, login) = (FindFile { inode, hint: namespace }, Login::parse("ann").unwrap());
    let content = || Manifest::inline(Bytes::from_static(b"u"));
    let update = Some(DocumentUpdate { authors: vec!["a".into()], content: content() });
    let append = Append { inode, namespace, generation: 7, base: Some(version), update };
    let save = |step| {
        command(
            "save",
            NamespaceCommand::SaveDocument(Box::new(SaveDocument { inode, generation: 7, epoch: 3, step })),
        )
    };
    let snapshot = Some((content(), vec![]));
    let checkpoint = Checkpoint {
        namespace,
        version,
        covered: 9,
        author: "a".into(),
        ops: vec![],
        snapshot,
        is_merge: true,
    };
    let comment = |change| {
        let comment = CommentCommand { file, id: 5, actor: "a".into(), can_manage: true, change };
        command("comment", NamespaceCommand::Comment(Box::new(comment)))
    };
    let mentions = |change| {
        command("mentions", NamespaceCommand::Mentions(ChangeMentions { login: login.clone(), change }))
    };
    let passage = Some(Passage { quote: "q".into(), start: "s".into(), end: "e".into() });
    let body = CommentBody { text: "t".into(), passage, mentions: vec![login.clone()] };
    let (author, created, edited, resolved) = ("b".into(), Millis(6), None, None);
    let original =
        Comment { id: 5, thread: 4, number: 2, author, created, edited, resolved, body: body.clone() };
    let proof =
        CommentProof::new(&crate::seal::ClusterSecret::first([1; 32]), types::ChunkId([2; 32]), &original);
    let lines = [
        command("append", NamespaceCommand::Append(vec![append])),
        save(SaveStep::Checkpoint(Box::new(checkpoint))),
        save(SaveStep::Close),
        save(SaveStep::Stall { is_full: true }),
        comment(CommentChange::Add(4, content())),
        comment(CommentChange::Edit(content())),
        comment(CommentChange::Resolve(true)),
        comment(CommentChange::Remove),
        comment(CommentChange::Adopt(Box::new(original.map_body(|_| Ok(content())).unwrap()), proof)),
        mentions(MentionChange::Add(Mention { file, thread: 4, comment: 5 }, login.clone())),
        mentions(MentionChange::Clear(Some(inode))),
        line("body", &crate::encode(&body)),
    ];
    expect![[r#"
        append 01010c0000000100010d01ac0201070102010101610101000175
        save 01010c0000000100010eac020703000102090161000101010001750001
        save 01010c0000000100010eac02070301
        save 01010c0000000100010eac0207030201
        comment 01010c0000000100010fac02010501610100040101000175
        comment 01010c0000000100010fac020105016101010101000175
        comment 01010c0000000100010fac0201050161010201
        comment 01010c0000000100010fac02010501610103
        comment 01010c0000000100010fac02010501610104050402016206000001010001751082a7840696d0333a387f073cacd0dd0b
        mentions 01010c0000000100011003616e6e00ac0201040503616e6e
        mentions 01010c0000000100011003616e6e0101ac02
        body 01000174010171017301650103616e6e
    "#]]
    .assert_eq(&lines.concat());
}
