//! Goal: a comment is written only by those who may, and in nobody else's name (I-ACL).

use net::{Caller, Request, Service};
use proto::comments::{ChangeComment, CommentBody, CommentChange, ListComments};
use proto::files::FindFile;
use proto::namespace::Expect;
use proto::shares::AccessRole;
use types::{ErrorKind, Result, TenantId};

use super::authorization::guest;
use super::fixtures::{ANN_HOME, ann, caller, refused, save};
use super::world::World;

impl World {
    async fn file(&self, path: &str, content: &str) -> FindFile {
        let inode =
            self.write(vec![save(path, Expect::Absent, content)]).await.results.remove(0).unwrap().inode;
        FindFile { inode, hint: ANN_HOME }
    }

    async fn comment(&self, who: &Caller, file: FindFile, change: CommentChange<CommentBody>) -> Result<()> {
        let request = Request::of(&ChangeComment { file, id: 1, change }, Default::default());
        self.server(1).call(who, request, env::time::now()).await.map(drop)
    }
}

fn first() -> CommentChange<CommentBody> {
    CommentChange::Add(1, CommentBody { text: "Agreed".into(), passage: None, mentions: vec![] })
}

#[tokio::test(start_paused = true)]
async fn a_token_comments_only_if_its_role_does() {
    let world = World::one().await;
    let (file, token) = (world.file("/a", "text").await, |role| guest("ann", TenantId::FIRST, Some(role)));
    refused(world.comment(&token(AccessRole::Viewer), file, first()).await, ErrorKind::Denied, "not comment");
    world.comment(&token(AccessRole::Commenter), file, first()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn only_a_copy_adopts_a_comment_and_only_unchanged() {
    let (world, owner) = (World::one().await, caller(&ann()));
    let (file, copy) = (world.file("/a", "text").await, world.file("/copy", "text").await);
    let other = world.file("/other", "another text").await;
    world.comment(&owner, file, first()).await.unwrap();
    let list = async |file| world.ask(1, &ann(), &ListComments(file)).await.unwrap().comments;
    let (comment, proof) = list(file).await.remove(0);
    let mut forged = comment.clone();
    forged.author = "user/bob".into();
    let [genuine, forged] = [comment, forged].map(|comment| CommentChange::Adopt(Box::new(comment), proof));
    refused(world.comment(&owner, other, genuine.clone()).await, ErrorKind::Denied, "another file");
    refused(world.comment(&owner, copy, forged).await, ErrorKind::Denied, "another file");
    world.comment(&owner, copy, genuine).await.unwrap();
    assert_eq!(list(copy).await, list(file).await);
}
