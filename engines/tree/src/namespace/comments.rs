//! The comments of a file, and the notices of an account.

use chunk::manifest::Manifest;
use kv::{Order, Read};
use proto::comments::{ChangeMentions, Comment, CommentChange, CommentCommand, Mention, MentionChange};
use types::{Error, InodeId, Login, Millis, NamespaceId, Result};

use super::documents::row::{MentionsRow, of_comment, of_mentions};
use super::holder::find_in_place;
use super::key::rows_of_inode;
use super::people::row::AccountRow;
use super::protection::gate::{self, Clearance, Loss};
use super::read::client_read;
use super::sharing::past::{Stop, trail};
use super::sharing::reach::{ReachJudge, ReachPurpose};
use super::sharing::row::Source;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse};
use crate::limits::{COMMENT_COUNT_MAX, COMMENTS_SIZE_MAX, NOTICE_COUNT_MAX};
use crate::namespace::table::Table;
use crate::row::{decode, load, scan_page};

/// A file's comments, oldest first.
pub fn list_comments(state: &dyn Read, file: InodeId) -> Result<Vec<Comment<Manifest>>> {
    client_read(|| Ok(all(state, file)?))
}

/// The time after which a comment's quote is part of somebody's past of a file; `None` if no quote is (I-READERS).
pub fn reads_quotes_since(reach: ReachJudge<'_>, file: InodeId, hint: NamespaceId) -> Result<Option<Millis>> {
    let mut since = reach.since(file, hint, ReachPurpose::History(""))?;
    // Whoever has brought the file along has brought its comments too, whoever wrote them.
    for stop in trail(reach.state, file, hint).map_err(Halt::into_error)? {
        if let Stop::Arrived(Source::Mover(mover), _) = stop {
            let moved = reach.since(file, hint, ReachPurpose::History(&mover))?;
            since = since.zip(moved).map(|(one, other)| one.max(other));
        }
    }
    Ok(since)
}

pub(super) fn all(state: &dyn Read, file: InodeId) -> Result<Vec<Comment<Manifest>>, Halt> {
    let ((start, end), mut comments) = (rows_of_inode(file, Table::Comment), Vec::<Comment<Manifest>>::new());
    scan_page(state, (&start, &end, Order::Forward), COMMENT_COUNT_MAX, |_, value| {
        comments.push(decode(value)?);
        Ok(())
    })?;
    comments.sort_by_key(|comment| comment.number);
    Ok(comments)
}

/// Applies a change. Each is idempotent.
pub fn change(draft: &mut Draft<'_>, command: CommentCommand) -> Result<(), Failure> {
    let CommentCommand { file, id, actor, can_manage, change } = command;
    find_in_place(draft, file)?;
    let (comments, now) = (all(draft, file.inode)?, draft.at.time);
    let find = |id| comments.iter().find(|comment| comment.id == id).cloned();
    let comment = match (change, find(id)) {
        (CommentChange::Add(..) | CommentChange::Adopt(..), Some(_)) | (CommentChange::Remove, None) => {
            return Ok(());
        }
        (CommentChange::Adopt(original, _), None) => {
            Comment { id, number: comments.last().map_or(1, |last| last.number + 1), ..*original }
        }
        (CommentChange::Add(thread, body), None) => {
            if thread != id && find(thread).is_none_or(|first| first.thread != thread) {
                return refuse(Error::not_found("this thread was removed: start a new one"));
            }
            let number = comments.last().map_or(1, |last| last.number + 1);
            Comment { id, thread, number, author: actor, created: now, edited: None, resolved: None, body }
        }
        (_, None) => return refuse(Error::not_found("this comment was removed")),
        (CommentChange::Resolve(_), Some(old)) if old.thread != id => {
            return refuse(Error::invalid("only a whole thread can be resolved: name its first comment"));
        }
        (CommentChange::Resolve(is_resolved), Some(old)) => {
            Comment { resolved: is_resolved.then_some((actor, now)), ..old }
        }
        (CommentChange::Edit(body), Some(old)) if old.author == actor => {
            gate::clear(draft, Loss::Comment(file.inode, Some(file.hint), &old.author))?;
            Comment { edited: Some(now), body, ..old }
        }
        (CommentChange::Remove, Some(old)) if old.author == actor || can_manage => {
            let removed = comments.iter().filter(|comment| comment.id == id || comment.thread == id);
            let clear = |comment: &Comment<Manifest>| {
                gate::clear(draft, Loss::Comment(file.inode, Some(file.hint), &comment.author))
                    .map(|cleared| (comment.id, cleared))
            };
            let cleared = removed.map(clear).collect::<Result<Vec<_>, Failure>>()?;
            for (id, clearance) in cleared {
                clearance.delete(draft, of_comment(file.inode, id))?;
            }
            return Ok(());
        }
        (_, Some(_)) => return refuse(Error::denied("this is somebody else's comment: answer it instead")),
    };
    let sizes = comments.iter().filter(|other| other.id != id).chain([&comment]).map(|each| each.body.size);
    if sizes.clone().count() > COMMENT_COUNT_MAX || sizes.sum::<u64>() > COMMENTS_SIZE_MAX {
        return refuse(Error::conflict("this file has no room for more comments: remove some resolved ones"));
    }
    draft.put(of_comment(file.inode, id), &comment);
    Ok(())
}

/// Erases an author's comments on a file. Others' answers go with their thread, unless it `keeps_answers`: then the
/// oldest one begins the thread.
pub(super) fn erase(
    draft: &mut Draft<'_>,
    clearance: &Clearance,
    (file, author): (InodeId, &str),
    keeps_answers: bool,
) -> Result<(), Halt> {
    let (theirs, others): (Vec<_>, Vec<_>) =
        all(draft, file)?.into_iter().partition(|comment| comment.author == author);
    for gone in theirs {
        clearance.delete(draft, of_comment(file, gone.id))?;
        let (mut first, mut resolved) = (None, gone.resolved);
        for answer in others.iter().filter(|answer| answer.thread == gone.id) {
            let (key, thread) = (of_comment(file, answer.id), *first.get_or_insert(answer.id));
            match keeps_answers {
                true => draft.put(key, &Comment { thread, resolved: resolved.take(), ..answer.clone() }),
                false => clearance.delete(draft, key)?,
            }
        }
    }
    Ok(())
}

/// An account's notices, newest first.
pub fn list_mentions(state: &dyn Read, login: &Login) -> Result<Vec<Mention>> {
    client_read(|| Ok(load::<MentionsRow>(state, &of_mentions(login))?.unwrap_or_default().0))
}

pub fn change_mentions(
    draft: &mut Draft<'_>,
    ChangeMentions { login, change }: ChangeMentions,
) -> Result<(), Failure> {
    AccountRow::find(draft, &login)?;
    let MentionsRow(mut mentions) = load(draft, &of_mentions(&login))?.unwrap_or_default();
    match change {
        MentionChange::Add(mention, _) | MentionChange::Answer(mention) => {
            mentions.retain(|other| *other != mention);
            mentions.insert(0, mention);
            mentions.truncate(NOTICE_COUNT_MAX);
        }
        MentionChange::Clear(file) => {
            mentions.retain(|mention| file.is_some_and(|file| file != mention.file.inode))
        }
    }
    draft.put(of_mentions(&login), &MentionsRow(mentions));
    Ok(())
}
