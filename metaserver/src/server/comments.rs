//! Requests about comments and mentions.

use std::collections::BTreeSet;
use std::sync::Arc;

use access::{Action, authorize};
use net::Caller;
use proto::accounts::AccountState;
use proto::command::NamespaceCommand;
use proto::comments::{
    ChangeComment, ChangeMentions, CommentBody, CommentChange, CommentCommand, CommentList, CommentProof,
    FindReaders, ListComments, ListMentions, Mention, MentionChange,
};
use proto::files::{FileAccess, FindFile};
use raft::State;
use tree::namespace;
use types::limits::{COMMENT_SIZE_MAX, MENTION_COUNT_MAX, QUOTE_SIZE_MAX};
use types::{Error, Login, Principal, Result};

use super::audit::{AuditLog, author};
use super::core::Metaserver;
use super::forwards::Forwards;
use super::holder::read_file;
use super::index::check_count;
use super::keys::ClusterKeys;
use super::people::groups_of;
use super::push::Notifier;
use crate::push::Audience;

/// Keeps comments, and tells people of mentions.
#[derive(Debug)]
pub(super) struct Comments {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    keys: Arc<ClusterKeys>,
    notifier: Arc<Notifier>,
}

impl Comments {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        keys: Arc<ClusterKeys>,
        notifier: Arc<Notifier>,
    ) -> Self {
        Self { server, audit_log, keys, notifier }
    }

    pub(super) async fn list_comments(
        &self,
        caller: &Caller,
        ListComments(file): ListComments,
    ) -> Result<CommentList> {
        let read = move |state: &State, _: &FileAccess| {
            Ok((namespace::list_comments(state, file.inode)?, namespace::is_being_edited(state, file.inode)?))
        };
        let (access, (sealed, is_being_edited)) = read_file(&self.server, caller, file, read).await?;
        let mut comments = Vec::new();
        for comment in sealed {
            let comment = comment.map_body(|body| proto::decode(&self.keys.open_salted(body)?))?;
            let proof = CommentProof::new(&self.server.secret, access.entry.content_root, &comment);
            comments.push((comment, proof));
        }
        Ok(CommentList { access, comments, is_being_edited })
    }

    pub(super) async fn change_comment(&self, caller: &Caller, request: ChangeComment) -> Result<()> {
        let ChangeComment { file, id, change } = request;
        let read = |state: &State, access: &FileAccess| namespace::head(state, access.namespace);
        let (access, head) = read_file(&self.server, caller, file, read).await?;
        if !access.can_comment {
            return Err(Error::denied("you may read this file, but not comment on it: ask its owner"));
        }
        let seal = |body: CommentBody| {
            check(&body).and_then(|()| self.keys.seal_salted(&proto::encode(&body), head.tenant))
        };
        let change = match change {
            CommentChange::Add(thread, body) => CommentChange::Add(thread, seal(body)?),
            CommentChange::Edit(body) => CommentChange::Edit(seal(body)?),
            CommentChange::Resolve(is_resolved) => CommentChange::Resolve(is_resolved),
            CommentChange::Remove => CommentChange::Remove,
            CommentChange::Adopt(original, _) if !access.can_edit || original.id != id => {
                return Err(Error::denied("only those who may edit a file can bring comments to it"));
            }
            CommentChange::Adopt(original, proof) => {
                proof.check(&self.server.secret, access.entry.content_root, &original)?;
                CommentChange::Adopt(Box::new(original.map_body(seal)?), proof)
            }
        };
        let action = match change {
            CommentChange::Edit(_) => Some("comment.edit"),
            CommentChange::Remove => Some("comment.remove"),
            _ => None,
        };
        let file = FindFile { hint: access.namespace, ..file };
        let command =
            CommentCommand { file, id, actor: author(caller), can_manage: access.can_manage, change };
        let (command, target) =
            (NamespaceCommand::Comment(Box::new(command)), format!("id:{} file {}", file.hint, file.inode));
        match action {
            Some(action) => self.audit_log.commit(caller, (action, target), file.hint.slot(), command).await,
            None => self.server.propose(self.server.partition_of(file.hint), command).await,
        }
    }

    pub(super) async fn find_readers(&self, caller: &Caller, request: FindReaders) -> Result<Vec<Login>> {
        authorize(caller.who(), Action::ActAsNode)?;
        let FindReaders { namespace, logins, with_members } = request;
        check_count(logins.len(), MENTION_COUNT_MAX)?;
        let group = self.server.group(self.server.partition_of(namespace))?;
        let audience = self.server.read_newest(&group, move |state| Audience::read(state, namespace)).await?;
        let now = self.server.env.clock.agreed();
        let mut readers = if with_members { audience.named_readers(now) } else { BTreeSet::new() };
        for login in logins {
            if !readers.contains(&login) {
                let who = Principal::User(login.clone());
                let groups = groups_of(&self.server, audience.tenant, &who).await?;
                readers.extend(audience.may_read(&login, &groups, now).then_some(login));
            }
        }
        Ok(readers.into_iter().collect())
    }

    pub(super) async fn list_mentions(&self, caller: &Caller, request: ListMentions) -> Result<Vec<Mention>> {
        authorize(caller.who(), Action::ActForAccount(&request.login))?;
        let (mut mentions, forwards) = self.stored_mentions(request.login).await?;
        mentions.iter_mut().for_each(|mention| mention.file.inode = forwards.present(mention.file.inode));
        Ok(mentions)
    }

    async fn stored_mentions(&self, login: Login) -> Result<(Vec<Mention>, Forwards)> {
        let group = self.server.group(self.server.login_partition(&login))?;
        let mentions =
            self.server.read_newest(&group, move |state| namespace::list_mentions(state, &login)).await?;
        let files = Vec::from_iter(mentions.iter().map(|mention| mention.file.inode));
        Ok((mentions, Forwards::of(&self.server, files).await))
    }

    pub(super) async fn change_mentions(
        &self,
        caller: &Caller,
        request: ChangeMentions,
    ) -> Result<Option<String>> {
        let ChangeMentions { login, change } = request.clone();
        let is_addition = matches!(change, MentionChange::Add(..) | MentionChange::Answer(_));
        authorize(caller.who(), if is_addition { Action::ActAsNode } else { Action::ActForAccount(&login) })?;
        let partition = self.server.login_partition(&login);
        if let MentionChange::Clear(Some(file)) = change {
            for file in self.stored_mentions(login.clone()).await?.1.aliases(&[file]) {
                let clear = ChangeMentions { login: login.clone(), change: MentionChange::Clear(Some(file)) };
                self.server.propose::<_, ()>(partition, NamespaceCommand::Mentions(clear)).await?;
            }
            return Ok(None);
        }
        self.server.propose::<_, ()>(partition, NamespaceCommand::Mentions(request)).await?;
        if !is_addition {
            return Ok(None);
        }
        let read = move |state: &State| {
            let account = namespace::account(state, &login)?.info;
            let is_proved =
                namespace::standing(state, &login)?.is_some_and(|row| row.has_proved(&account.email));
            let is_wanted = namespace::fetch_inbox(state, &login)?.mail == proto::inbox::MailChoice::Each;
            let address =
                (is_proved && is_wanted && account.state == AccountState::Active).then_some(account.email);
            Ok((address, namespace::find_subscribers(state, &[login])?))
        };
        let (address, subscribers) = self.server.read_newest(&self.server.group(partition)?, read).await?;
        if let MentionChange::Add(mention, by) = change {
            self.notifier.announce_mention(subscribers, mention, by);
        }
        Ok(address)
    }
}

fn check(CommentBody { text, passage, mentions }: &CommentBody) -> Result<()> {
    let mut parts = passage.iter().flat_map(|passage| [&passage.quote, &passage.start, &passage.end]);
    Err(Error::invalid(match () {
        () if text.trim().is_empty() => "a comment cannot be empty".to_owned(),
        () if text.len() > COMMENT_SIZE_MAX => {
            format!("a comment is limited to {COMMENT_SIZE_MAX} bytes: split it")
        }
        () if parts.any(|part| part.len() > QUOTE_SIZE_MAX) => {
            format!("a quote is limited to {QUOTE_SIZE_MAX} bytes: select a shorter passage")
        }
        () if mentions.len() > MENTION_COUNT_MAX => {
            format!("a comment can mention {MENTION_COUNT_MAX} people")
        }
        () => return Ok(()),
    }))
}
