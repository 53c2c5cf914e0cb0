//! `MKCOL`, `DELETE`, `COPY` and `MOVE`.

use api::extension::{Problem, Reason, Result, upload_bytes};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use client::drive::EntryKind;
use client::drive::reword;
use futures::TryStreamExt;
use http::StatusCode;
use proto::namespace::{Attributes, Done, Entry, Expect, Op};
use proto::saves::is_backup;
use types::{ErrorCode, ErrorKind, Path};

use crate::content::now;
use crate::properties::file_id;
use crate::request::{DavRequest, DavTarget, changed, has_lost_race};
use crate::resource::DavReader;
use crate::second_place::move_aside;
use crate::{known, safe_save};

pub async fn make_folder(request: &DavRequest, mut target: DavTarget, body: Body) -> Result<Response> {
    if upload_bytes(body).try_next().await?.is_some_and(|bytes| !bytes.is_empty()) {
        return Err(Problem::invalid("MKCOL takes no body").with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE));
    }
    move_aside(request, &mut target).await?;
    let path = &target.path;
    let exists =
        || Problem::new(Reason::Exists, format!("{path} exists")).with_status(StatusCode::METHOD_NOT_ALLOWED);
    if let Some(found) = &target.found {
        // No listing shows a folder that is no longer shared, so its name is free.
        let is_received = found.volume.id() == request.visitor.home && found.stored().mount().is_some();
        if !is_received
            || !DavReader::open(request, &target, false).await.is_err_and(|e| e.code() == Reason::NotFound)
        {
            return Err(exists());
        }
        let expect = Expect::Inode(found.stored().inode);
        request.drive.apply(Op::Remove { path: path.clone(), expect, recursive: false }).await?;
        target.found = None;
    }
    request.check(&target).await?;
    refuse_vacated(request, path).await?;
    known::admit(request, path).await?;
    let op = Op::Mkdir { path: path.clone(), parents: false, attributes: Attributes::at(now(request)) };
    match request.drive.apply(op).await {
        Ok(done) => {
            known::note_made(request, path, done.inode).await?;
            Ok((StatusCode::CREATED, [("oc-fileid", file_id(done.inode))]).into_response())
        }
        Err(e) if e.kind() == ErrorKind::Exists => Err(exists()),
        Err(e) => Err(request.explain(path, e).await),
    }
}

/// A sync client makes a folder again for the sake of its unsent files, and knows nothing of who could read them there.
async fn refuse_vacated(request: &DavRequest, path: &Path) -> Result<()> {
    if !request.is_syncing() {
        return Ok(());
    }
    let (volume, inner) = request.drive.resolve_entry(path).await?;
    if volume.are_vacated(&[inner]).await?.contains(&true) {
        let text = format!(
            "{path} has the name of a closed folder that has gone, and other people could read it here: move your changed \
             files out of it, or make the folder in the web app"
        );
        return Err(Problem::new(Reason::Denied, text));
    }
    Ok(())
}

/// Moves an entry to the trash.
pub async fn delete(request: &DavRequest, target: DavTarget) -> Result<Response> {
    target.existing()?;
    refuse_top(&target.path)?;
    refuse_unseen(request, &target).await?;
    let (path, expect) = (target.path.clone(), request.check(&target).await?);
    known::admit_removal(request, &path).await?;
    match request.drive.apply(Op::Remove { path, expect, recursive: target.is_folder() }).await {
        Err(e) if has_lost_race(&e) => return Err(changed(&target.path)),
        done => done?,
    };
    known::note_gone(request, &target, None).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// A client does not delete what it cannot see. Removing a received folder only leaves it.
async fn refuse_unseen(request: &DavRequest, target: &DavTarget) -> Result<()> {
    let Some(top) = target.found.clone().filter(|_| target.is_folder()) else { return Ok(()) };
    if request.drive.resolve(&target.path).await?.0.id().slot() != top.volume.id().slot() {
        return Ok(());
    }
    let (slot, mut walk) = (top.volume.id().slot(), request.drive.walk(top));
    while let Some(entry) = walk.next().await? {
        if entry.kind() == EntryKind::Symlink && entry.volume.id().slot() == slot {
            let text = format!(
                "{} is a symbolic link, which this app cannot show: delete it in the web app first",
                entry.path
            );
            return Err(Problem::new(Reason::Denied, text));
        }
    }
    Ok(())
}

fn refuse_top(path: &Path) -> Result<()> {
    match path.is_root() {
        true => Err(Problem::new(Reason::Denied, "your top folder cannot be moved, replaced or deleted")),
        false => Ok(()),
    }
}

/// Copies or moves an entry. What it replaces goes to the trash, or stays as a version.
pub async fn transfer(request: &DavRequest, source: DavTarget) -> Result<Response> {
    let (address, entry) = (request.destination()?, source.existing()?.stored());
    let (sent_path, mut target) = (address.path.clone(), request.target(address).await?);
    if target.path == source.path && sent_path != source.path {
        // The name changes only its normal form.
        (target.path, target.found) = (sent_path, None);
    }
    refuse_top(&source.path).and(refuse_top(&target.path))?;
    if source.path.is_within(&target.path) || target.path.is_within(&source.path) {
        let text = format!("{} and {} are the same, or one holds the other", source.path, target.path);
        return Err(Problem::new(Reason::Denied, text));
    }
    move_aside(request, &mut target).await?;
    request.check_overwrite(&target)?;
    refuse_unseen(request, &target).await?;
    let transfer = DavTransfer {
        request,
        expect: request.check(&source).await?,
        source: &source,
        entry,
        target: &target,
    };
    let is_move = request.method == "MOVE";
    if is_move {
        known::admit_removal(request, &source.path).await?;
    }
    known::admit(request, &target.path).await?;
    match if is_move { transfer.rename().await } else { transfer.copy().await } {
        Ok(done) => {
            if is_move {
                known::note_gone(request, &source, Some(&target.path)).await?;
            }
            Ok((target.status_of_write(), [("oc-fileid", file_id(done.inode))]).into_response())
        }
        Err(e) if has_lost_race(&e) => Err(Problem::new(Reason::Changed, e.message())),
        Err(e) => match e.kind() == ErrorKind::NotFound && request.look_up(&source.path).await?.is_none() {
            true => Err(e.into()),
            false => Err(request.explain(&target.path, e).await),
        },
    }
}

struct DavTransfer<'a> {
    request: &'a DavRequest,
    source: &'a DavTarget,
    /// The source's entry, and the precondition on it.
    entry: &'a Entry,
    expect: Expect,
    target: &'a DavTarget,
}

impl DavTransfer<'_> {
    /// The file at the target, if the source is a file too.
    fn replaced_file(&self) -> Option<&Entry> {
        let old = self.target.found.as_ref()?.stored();
        (!old.is_folder() && !self.entry.is_folder()).then_some(old)
    }

    /// The target as it was when the conditions were evaluated.
    fn replaced(&self) -> Expect {
        match self.target.found.as_ref().map(|old| old.stored()) {
            None => Expect::Absent,
            Some(old) if old.is_folder() => Expect::Inode(old.inode),
            Some(old) => Expect::Version(old.inode, old.version),
        }
    }

    /// The removal of what is at the target.
    fn clearing(&self) -> Vec<Op> {
        let remove = Op::Remove { path: self.target.path.clone(), expect: self.replaced(), recursive: true };
        Vec::from_iter(self.target.found.as_ref().map(|_| remove))
    }

    async fn apply(&self, ops: Vec<Op>) -> types::Result<Done> {
        Ok(self.request.drive.apply_in_order(ops).await?.pop().expect("each change has a result"))
    }

    async fn rename(&self) -> types::Result<Done> {
        let (drive, source, target) = (&self.request.drive, &self.source.path, &self.target.path);
        let rename = |replace| Op::Rename {
            source: source.clone(),
            expect: self.expect,
            target: target.clone(),
            replace,
        };
        let ((from, inner_source), (volume, inner)) =
            (drive.resolve_entry(source).await?, drive.resolve_entry(target).await?);
        if from.id() != volume.id() {
            from.check_removable(&inner_source).await.map_err(|e| reword(e, &inner_source, source))?;
        }
        // A file that becomes a backup keeps its id, to return with it.
        let is_set_aside = is_backup(&target.to_string()) && !is_backup(&source.to_string());
        let may_be_save = !self.entry.is_folder() && !is_set_aside;
        if let Some(old) = self.replaced_file() {
            if may_be_save {
                match drive
                    .apply_in_order(safe_save::pour((source, self.entry), (target, old), self.replaced()))
                    .await
                {
                    // For a moment, that counts the new content twice.
                    Err(e) if e.code() == Some(ErrorCode::NoRoom) => {}
                    done => return Ok(done?[0]),
                }
            }
            return self.apply(vec![rename(self.replaced())]).await;
        }
        if may_be_save && from.id() == volume.id() && self.target.found.is_none() {
            let pour = |old: &Entry| {
                let ops =
                    safe_save::pour((&inner_source, self.entry), (&inner, old), Expect::Inode(old.inode));
                // Otherwise it only returns from where it was moved to.
                (old.inode != self.entry.inode).then_some(ops)
            };
            if let Some(done) = safe_save::revive(self.request, &volume, &inner, pour).await? {
                return Ok(done);
            }
        }
        match from.id() == volume.id() {
            true => self.apply([self.clearing(), vec![rename(Expect::Absent)]].concat()).await,
            false => self.after_clearing(self.apply(vec![rename(Expect::Absent)])).await,
        }
    }

    async fn copy(&self) -> types::Result<Done> {
        match self.replaced_file() {
            Some(_) => self.copy_file(self.replaced()).await,
            None if self.entry.is_folder() => self.after_clearing(self.copy_folder()).await,
            None => self.after_clearing(self.copy_file(Expect::Absent)).await,
        }
    }

    async fn copy_file(&self, expect: Expect) -> types::Result<Done> {
        let (source, target) = (self.source.path.clone(), self.target.path.clone());
        let copy = Op::Copy { source, version: Some(self.entry.version), target: target.clone(), expect };
        // A version has the attributes that it was committed with, and no later ones.
        let attributes = self.entry.attributes.clone();
        self.apply(vec![copy, Op::SetAttributes { path: target, expect: Expect::Any, attributes }]).await
    }

    /// Copies all of a folder or nothing.
    async fn copy_folder(&self) -> types::Result<Done> {
        let (drive, path) = (&self.request.drive, self.target.path.clone());
        if self.request.header("depth") == Some("0") {
            return drive
                .apply(Op::Mkdir { path, parents: false, attributes: self.entry.attributes.clone() })
                .await;
        }
        let copied = drive.copy_folder(drive.entry(&self.source.path).await?, drive, &path).await?;
        let Some(failure) = copied.failures.into_iter().next() else {
            return Ok(copied.top);
        };
        drive.apply(Op::Remove { path, expect: Expect::Inode(copied.top.inode), recursive: true }).await?;
        Err(failure)
    }

    /// Removes what is at the target for a change that takes several commands, and puts it back if that fails.
    async fn after_clearing(&self, change: impl Future<Output = types::Result<Done>>) -> types::Result<Done> {
        let Some(old) = &self.target.found else { return change.await };
        let removed = self.apply(self.clearing()).await?.seq;
        let error = match change.await {
            Ok(done) => return Ok(done),
            Err(error) => error,
        };
        match old
            .volume
            .apply_together(vec![Op::RestoreRemoved { removed, target: Some(old.inner_path.clone()) }])
            .await
        {
            Ok(_) => Err(error),
            Err(_) => Err(error.context(format!("the earlier {} is in the trash", old.path))),
        }
    }
}
