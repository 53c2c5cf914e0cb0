//! Requests about comments and mentions.

use std::collections::BTreeSet;
use std::sync::Arc;

use access::{Action, authorize};
use net::Caller;
use proto::accounts::AccountState;
use proto::command::NamespaceCommand;
use proto::comments::{
    ChangeComment, ChangeMentions, Comment, CommentBody, CommentChange, CommentCommand, CommentList,
    CommentProof, FindReaders, ListComments, ListMentions, Mention, MentionChange, Passage,
};
use proto::files::{FileAccess, FindFile};
use proto::links::LinkScope;
use raft::State;
use tree::namespace::{self, ReachJudge};
use types::limits::{COMMENT_SIZE_MAX, MENTION_COUNT_MAX, QUOTE_SIZE_MAX};
use types::{Error, Login, Millis, Principal, Result};

use super::accessors;
use super::audit::{AuditLog, author};
use super::core::Metaserver;
use super::forwards::Forwards;
use super::history::Histories;
use super::holder::read_file;
use super::index::check_count;
use super::keys::ClusterKeys;
use super::link_rows::collect_everywhere;
use super::people::groups_of;
use super::push::Notifier;
use crate::metadata_growth::MetadataGrowth;

/// Keeps comments, and tells people of mentions.
#[derive(Debug)]
pub(super) struct Comments {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    keys: Arc<ClusterKeys>,
    notifier: Arc<Notifier>,
    histories: Arc<Histories>,
}

impl Comments {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        keys: Arc<ClusterKeys>,
        notifier: Arc<Notifier>,
        histories: Arc<Histories>,
    ) -> Self {
        Self { server, audit_log, keys, notifier, histories }
    }

    pub(super) async fn list_comments(
        &self,
        caller: &Caller,
        ListComments(file): ListComments,
    ) -> Result<CommentList> {
        let (who, now) = (accessors::of_caller(caller), self.server.env.clock.agreed());
        let read = move |state: &State, access: &FileAccess| {
            let sealed = namespace::list_comments(state, file.inode)?;
            let since = match who.is_person() && !sealed.is_empty() {
                true => namespace::reads_quotes_since(
                    ReachJudge { state, who: &who, now },
                    file.inode,
                    access.namespace,
                )?,
                false => Some(Millis(0)),
            };
            Ok((sealed, since, namespace::is_being_edited(state, file.inode)?))
        };
        let (access, (sealed, since, is_being_edited)) = read_file(&self.server, caller, file, read).await?;
        let shared = if sealed.is_empty() { None } else { self.shared_since(caller).await? };
        let since = since.zip(shared).map(|(reached, shared)| reached.max(shared));
        let mut comments = Vec::new();
        for comment in sealed {
            let mut comment: Comment<CommentBody> =
                comment.map_body(|body| proto::decode(&self.keys.open_salted(body)?))?;
            if since.is_none_or(|since| since > Millis(0) && comment.created <= since) {
                // Its ends hold the text around it.
                comment.body.passage = comment.body.passage.map(|_| Passage::default());
            }
            let proof = CommentProof::new(&self.server.secret, access.entry.content_root, &comment);
            comments.push((comment, proof));
        }
        Ok(CommentList { access, comments, is_being_edited })
    }

    /// When the file's share that the caller uses was made; 0 without a link, and `None` for any other link.
    async fn shared_since(&self, caller: &Caller) -> Result<Option<Millis>> {
        let Some(pass) = caller.pass.as_ref().filter(|pass| pass.bounds.opened.is_some()) else {
            return Ok(Some(Millis(0)));
        };
        let Some(recipient) = pass.recipient.clone() else { return Ok(None) };
        let shares = collect_everywhere(&self.server, vec![LinkScope::Recipient(recipient)]).await?;
        Ok(shares.iter().find(|share| share.info.id == pass.device).map(|share| share.info.created))
    }

    pub(super) async fn change_comment(&self, caller: &Caller, request: ChangeComment) -> Result<()> {
        let ChangeComment { file, id, change } = request;
        let is_edit = matches!(change, CommentChange::Edit(_));
        let read = move |state: &State, access: &FileAccess| {
            let all = if is_edit { namespace::list_comments(state, file.inode)? } else { Vec::new() };
            Ok((namespace::head(state, access.namespace)?, all.into_iter().find(|comment| comment.id == id)))
        };
        let (access, (head, old)) = read_file(&self.server, caller, file, read).await?;
        if !access.can_comment {
            return Err(Error::denied("you may read this file, but not comment on it: ask its owner"));
        }
        let seal = |body: CommentBody| {
            check(&body).and_then(|()| self.keys.seal_salted(&proto::encode(&body), head.tenant))
        };
        let change = match change {
            CommentChange::Add(thread, body) => CommentChange::Add(thread, seal(body)?),
            CommentChange::Edit(mut body) => {
                // The passage stays, also if it is withheld from its author by now.
                if let Some(old) = old {
                    let old: CommentBody = proto::decode(&self.keys.open_salted(old.body)?)?;
                    body.passage = old.passage;
                }
                CommentChange::Edit(seal(body)?)
            }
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
        self.histories.admit_metadata(&head.owner, file.hint.slot(), MetadataGrowth::of(&command)).await?;
        match action {
            Some(action) => self.audit_log.commit(caller, (action, target), file.hint.slot(), command).await,
            None => self.server.propose(self.server.partition_of(file.hint), command).await,
        }
    }

    pub(super) async fn find_readers(&self, caller: &Caller, request: FindReaders) -> Result<Vec<Login>> {
        authorize(caller.who(), Action::ActAsNode)?;
        let FindReaders { namespace, logins, with_members } = request;
        check_count(logins.len(), MENTION_COUNT_MAX)?;
        let audience = super::ties::audience(&self.server, namespace).await?;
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
