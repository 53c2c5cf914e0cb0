//! Comments on files, and the notices that mentions leave. [`Comment`], [`CommentCommand`] and [`ChangeMentions`] are
//! also persisted.

use chunk::manifest::Manifest;
use serde::{Deserialize, Serialize};
use types::{ChunkId, InodeId, Login, Millis, NamespaceId, Result};

use crate::files::{FileAccess, FindFile};
use crate::seal::{ClusterSecret, Mac, check};

/// A comment. `T` is its [`CommentBody`], sealed while it is stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comment<T> {
    /// Chosen at random by the author, so that a repeated request adds nothing.
    pub id: u64,
    /// The id of its thread's first comment.
    pub thread: u64,
    /// Greater than that of the file's earlier comments.
    pub number: u64,
    /// The author's identity.
    pub author: String,
    /// When it was written.
    pub created: Millis,
    /// When it was last changed.
    pub edited: Option<Millis>,
    /// Who resolved the thread that it starts, and when.
    pub resolved: Option<(String, Millis)>,
    /// What it says.
    pub body: T,
}

impl<T> Comment<T> {
    /// The same comment with its body in another form.
    pub fn map_body<U>(self, change: impl FnOnce(T) -> Result<U>) -> Result<Comment<U>> {
        let Self { id, thread, number, author, created, edited, resolved, body } = self;
        Ok(Comment { id, thread, number, author, created, edited, resolved, body: change(body)? })
    }
}

/// Proof that a file with a certain content has a comment. It lets a copy adopt the comment with its author and times.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommentProof(#[serde(with = "serde_bytes")] Mac);

impl CommentProof {
    /// Vouches for a comment.
    pub fn new(secret: &ClusterSecret, content: ChunkId, comment: &Comment<CommentBody>) -> Self {
        Self(secret.mac(&[b"comment", &crate::encode_plain(&(content, comment))]))
    }

    /// `Denied` unless it was made for this content and this comment.
    pub fn check(
        self,
        secret: &ClusterSecret,
        content: ChunkId,
        comment: &Comment<CommentBody>,
    ) -> Result<()> {
        check(Self::new(secret, content, comment).0, self.0, || {
            "this comment is about another file".to_owned()
        })
    }
}

/// What a comment says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommentBody {
    /// Plain text.
    pub text: String,
    /// The part of the file that it is about.
    pub passage: Option<Passage>,
    /// The people who were notified.
    pub mentions: Vec<Login>,
}

/// A part of a text. It is empty for a reader whose access is younger than the comment (I-READERS).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passage {
    /// Its words when the comment was written.
    pub quote: String,
    /// Its start, as a position that only editors interpret.
    pub start: String,
    /// Its end, likewise.
    pub end: String,
}

/// Lists a file's comments. Links give no access to them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListComments(pub FindFile);

/// Response to [`ListComments`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommentList {
    /// The file, and what the caller may do.
    pub access: FileAccess,
    /// Oldest first.
    pub comments: Vec<(Comment<CommentBody>, CommentProof)>,
    /// The file lacks edits that its live document has stored.
    pub is_being_edited: bool,
}

/// Adds, changes or removes a comment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeComment {
    /// The file that it is about.
    pub file: FindFile,
    /// The comment's id.
    pub id: u64,
    /// The change to apply.
    pub change: CommentChange<CommentBody>,
}

/// A change to a comment. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CommentChange<T> {
    /// Adds it to the thread with this id, or starts one if the id is its own.
    Add(u64, T),
    /// Replaces what it says, but not its passage. For its author.
    Edit(T),
    /// Resolves or reopens the thread that it starts.
    Resolve(bool),
    /// Removes it, and the thread that it starts. For its author and for managers.
    Remove,
    /// Adds it as it was on the original of this file.
    Adopt(Box<Comment<T>>, CommentProof),
}

/// An authorized [`ChangeComment`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommentCommand {
    /// The file, with the namespace in which the caller was authorized.
    pub file: FindFile,
    /// The comment's id.
    pub id: u64,
    /// The caller's identity.
    pub actor: String,
    /// The caller may remove others' comments.
    pub can_manage: bool,
    /// The change to apply.
    pub change: CommentChange<Manifest>,
}

/// Returns those of some people who may read a namespace's files. For nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindReaders {
    /// The target namespace.
    pub namespace: NamespaceId,
    /// At most `MENTION_COUNT_MAX`.
    pub logins: Vec<Login>,
    /// Also return the owner, and everybody who was given access by name.
    pub with_members: bool,
}

/// The notice of a mention. It gives no access, and holds none of the comment's words.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mention {
    /// The file, with the namespace that it was in.
    pub file: FindFile,
    /// The comment's thread.
    pub thread: u64,
    /// The comment's id.
    pub comment: u64,
}

/// Lists an account's notices, newest first. For its owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListMentions {
    /// The account's login.
    pub login: Login,
}

/// Changes an account's notices. The response to an addition is the account's email address, if it is proved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeMentions {
    /// The account's login.
    pub login: Login,
    /// The change to apply.
    pub change: MentionChange,
}

/// A change to an account's notices. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MentionChange {
    /// Adds a notice by this person, and pushes it to the account's browsers. For nodes.
    Add(Mention, Login),
    /// Removes those about a file, or all. For the account's owner.
    Clear(Option<InodeId>),
    /// Adds the notice of an answer in a thread that the account takes part in. For nodes. Level 16.
    Answer(Mention),
}
