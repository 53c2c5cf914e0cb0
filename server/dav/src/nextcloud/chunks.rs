//! Chunked uploads: a folder of parts, whose `.file` is moved into the drive.
//!
//! The parts are those of a multipart upload. That is in the destination's namespace, so that it counts against the
//! right quota, and an upload of the same key in the user's home says which that is. Older apps name the destination only
//! at the end, so their parts wait in the home.

use std::ops::Range;
use std::sync::Arc;

use api::extension::{Problem, Reason, Result, StatedChecksums, length_of};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use client::drive::UPLOAD_NAME;
use client::{Bucket, Keeper, Namespace};
use front::percent;
use futures::TryStreamExt;
use http::StatusCode;
use proto::buckets::{PART_IS_SPARE, Part, Span};
use proto::namespace::{Entry, Kind, Op};
use proto::objects::{Details, Fields, ObjectOp};
use proto::quotas::FetchQuota;
use types::limits::{OBJECT_PAGE_COUNT_MAX, PART_COUNT_MAX};
use types::{ErrorCode, ErrorKind, InodeId, Name, NamespaceId, ObjectKey, ObjectVersion, Path, VersionId};

use crate::request::{DavRequest, unsupported};
use crate::resource::DavResource;
use crate::{address, content, propfind};

pub const UPLOADS: &str = "/remote.php/dav/uploads";

/// The field that names the namespace of the parts.
const NAMESPACE: &str = "namespace";
/// The field that says whether a file was at the destination.
const REPLACES: &str = "replaces";
/// The header with the size of the whole file. Any request may have it, so it is also a field.
const TOTAL: &str = "oc-total-length";

struct ChunkedUpload<'a> {
    request: &'a DavRequest,
    key: ObjectKey,
    /// The upload in the user's home.
    pointer: VersionId,
    /// The upload that holds the parts, which may be the same.
    holder: (NamespaceId, VersionId),
    total: Option<u64>,
    /// `None` while the destination is unknown.
    replaces: Option<bool>,
}

pub async fn serve(request: &DavRequest, body: Body) -> Result<Response> {
    let address = address::of_user(&request.url_path, UPLOADS, &request.visitor.login)?;
    let (id, part) = match Vec::from_iter(address.path.names().iter().map(Name::as_str))[..] {
        [id] => (id, None),
        [id, part] => (id, Some(part)),
        _ => return Err(Problem::not_found("an upload is a folder of parts")),
    };
    let name = blake3::hash(format!("chunked {} {id}", request.visitor.login).as_bytes()).to_hex();
    let upload = match (request.method.as_str(), ChunkedUpload::find(request, Keeper::key_of(&name)?).await?)
    {
        ("MKCOL", None) if part.is_none() => return begin(request, &name).await,
        (_, None) => return Err(Problem::not_found("this upload has ended: start a new one")),
        (_, Some(upload)) => upload,
    };
    let answer = match (request.method.as_str(), part) {
        ("PROPFIND", None) => {
            upload.list(request.href(&format!("{}/{}", address.top, percent::encode(id))), body).await
        }
        ("PUT", Some(part)) => upload.put(part, body).await,
        ("MOVE", Some(".file")) => upload.complete().await,
        ("DELETE", None) => upload.abort().await.map(|()| StatusCode::NO_CONTENT.into_response()),
        ("DELETE", Some(part)) => {
            upload.put(part, Body::empty()).await.map(|_| StatusCode::NO_CONTENT.into_response())
        }
        _ => Err(unsupported(&request.method)),
    };
    // The file will not fit, and its parts would keep others out.
    if answer.as_ref().is_err_and(|problem| problem.code() == Reason::NoRoom) {
        upload.abort().await?;
    }
    answer
}

fn bucket(request: &DavRequest, id: NamespaceId) -> Arc<Bucket> {
    Arc::new(Bucket::of(request.visitor.cluster.clone(), request.visitor.blocks().clone(), id))
}

async fn begin(request: &DavRequest, name: &str) -> Result<Response> {
    let (home, mut holder) = (request.visitor.home, request.visitor.home);
    let mut fields = Fields::from_iter(total_size(request).map(|size| (TOTAL.to_owned(), size.to_string())));
    if request.header("destination").is_some() {
        let target = request.target(request.destination()?).await?;
        content::check_early(request, &target, total_size(request).unwrap_or(0)).await?;
        holder = request.drive.resolve_entry(&target.path).await?.0.id();
        fields.insert(REPLACES.to_owned(), target.found.is_some().to_string());
        fields.extend(target.path.split_last().map(|(_, name)| (UPLOAD_NAME.to_owned(), name.to_string())));
    }
    fields.insert(NAMESPACE.to_owned(), holder.to_string());
    for namespace in [holder].into_iter().chain((holder != home).then_some(home)) {
        request.app.keeper.forget_old(namespace, name).await?;
        let about = Details { fields: fields.clone(), ..Details::default() };
        bucket(request, namespace).apply(ObjectOp::BeginUpload { key: Keeper::key_of(name)?, about }).await?;
    }
    Ok(StatusCode::CREATED.into_response())
}

fn total_size(request: &DavRequest) -> Option<u64> {
    request.header(TOTAL)?.parse().ok()
}

impl<'a> ChunkedUpload<'a> {
    async fn find(request: &'a DavRequest, key: ObjectKey) -> Result<Option<Self>> {
        let (keeper, home) = (&request.app.keeper, request.visitor.home);
        let Some(pointer) = keeper.newest(home, &key).await? else { return Ok(None) };
        let namespace =
            pointer.fields.get(NAMESPACE).and_then(|id| id.parse().ok()).map_or(home, NamespaceId);
        let holder = if namespace == home {
            Some(pointer.id)
        } else {
            keeper.newest(namespace, &key).await?.map(|it| it.id)
        };
        let total = total_size(request).or_else(|| pointer.fields.get(TOTAL)?.parse().ok());
        let replaces = pointer.fields.get(REPLACES).map(|text| text == "true");
        Ok(holder.map(|id| Self {
            total,
            replaces,
            request,
            key,
            pointer: pointer.id,
            holder: (namespace, id),
        }))
    }

    /// In order, each with its name as its ETag. One that was deleted is empty, and left out.
    async fn parts(&self) -> Result<Vec<Part>> {
        let (bucket, mut parts) = (bucket(self.request, self.holder.0), Vec::<Part>::new());
        loop {
            let after = parts.last().map_or(0, |part| part.number);
            let page =
                bucket.list_parts(&self.key, self.holder.1, after, OBJECT_PAGE_COUNT_MAX as u32).await?;
            parts.extend(page.parts);
            if !page.more {
                return Ok(parts.into_iter().filter(|part| part.size > 0).collect());
            }
        }
    }

    async fn list(&self, href: String, body: Body) -> Result<Response> {
        let request = self.request;
        let mut resources = vec![DavResource::collection(href.clone(), request.app.config.env.clock.wall())];
        for part in if propfind::wants_entries(request)? { self.parts().await? } else { Vec::new() } {
            let entry = Entry {
                size: part.size,
                changed: part.modified,
                ..Entry::new(&part.etag, InodeId(0), Kind::File)
            };
            resources.push(DavResource::plain(format!("{href}/{}", percent::encode(&part.etag)), entry));
        }
        let mut selection = propfind::read_selection(body).await?;
        // Older Android apps add it up without asking for it.
        selection.add("d:getcontentlength");
        propfind::list(request, selection, resources).await
    }

    async fn put(&self, name: &str, body: Body) -> Result<Response> {
        let (request, (namespace, upload)) = (self.request, self.holder);
        let number = match number_of(name) {
            Some(number) => number,
            None => next_number(name, &self.parts().await?)?,
        };
        // All parts are cut by the rule of the whole file, so that joining them reads only their ends again.
        let whole = self.total.unwrap_or_else(|| length_of(&request.headers).unwrap_or(0).saturating_mul(2));
        let content = content::receive(request, &request.visitor.space(namespace), (whole, 0), body).await?;
        let about = Details { etag: name.to_owned(), ..Details::default() };
        let put = |about| ObjectOp::PutPart {
            key: self.key.clone(),
            upload,
            number,
            content: content.clone(),
            about,
        };
        match bucket(request, namespace).apply(put(about.clone())).await {
            Err(e) if e.code() == Some(ErrorCode::NoRoom) && self.may_fit(content.manifest.size).await? => {
                let spare = put(Details {
                    fields: Fields::from([(PART_IS_SPARE.to_owned(), String::new())]),
                    ..about
                });
                let as_node = Namespace::of(request.app.config.cluster.clone(), namespace);
                as_node.apply_together(vec![Op::Object(Box::new(spare))]).await?;
            }
            done => _ = done?,
        }
        Ok(StatusCode::CREATED.into_response())
    }

    /// Whether the file may fit though a part does not: it may replace another, or be meant for a received folder. All such
    /// parts together exceed what that could gain by one part at most.
    async fn may_fit(&self, size: u64) -> Result<bool> {
        if self.replaces == Some(false) {
            return Ok(false);
        }
        let (visitor, holder) = (&self.request.visitor, self.holder.0);
        let waiting = visitor.drive_at(holder).unfinished_uploads().await?;
        let (parts, spare) = waiting
            .iter()
            .fold((0, 0), |(all, spare), upload| (all + upload.bytes, spare + upload.spare_bytes));
        let mut places = vec![(holder, parts)];
        if self.replaces.is_none() {
            places.extend(self.request.drive.received().await?.iter().map(|mount| (mount.target, 0)));
        }
        for (namespace, parts) in places {
            let room = match visitor.cluster.ask(namespace.slot(), &FetchQuota { namespace, wanted: 0 }).await
            {
                Err(e) if !e.is_transient() => continue,
                left => left?.bytes.unwrap_or(u64::MAX),
            };
            // Somebody who may only add files replaces none.
            let held = visitor.drive_at(namespace).contents(&Path::root()).await.ok().flatten();
            let files = held.map_or(0, |held| held.totals.bytes.saturating_sub(parts));
            if spare + size <= files.saturating_add(room) || spare.max(size) < files {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn complete(&self) -> Result<Response> {
        let (request, (namespace, upload)) = (self.request, self.holder);
        let target = request.target(request.destination()?).await?;
        request.check(&target).await?;
        let extents = extents(&self.parts().await?, self.total)?;
        let content = bucket(request, namespace).join(&self.key, upload, &extents).await?;
        self.verify(content.manifest.size).await?;
        // Together, the parts and the file never count against the quota twice.
        let abort = Op::Object(Box::new(ObjectOp::AbortUpload { key: self.key.clone(), upload }));
        let response = content::save(request, target, content, Some((namespace, abort))).await?;
        if let Err(problem) = self.abort().await {
            tracing::debug!(?problem, "a completed upload is left to expire");
        }
        Ok(response)
    }

    /// Reads the parts again if the request states a checksum. Wrong ones are dropped, or the app would resume with them.
    async fn verify(&self, size: u64) -> Result<()> {
        let sums = StatedChecksums::of(&self.request.headers)?;
        if sums.is_empty() || size == 0 {
            return Ok(sums.finish()?);
        }
        let (bucket, version) = (bucket(self.request, self.holder.0), ObjectVersion::Upload(self.holder.1));
        let opened = bucket.open(&self.key, Some(version), Span::Range(0, size)).await?;
        let mut bytes = sums.check(bucket.read(opened, None));
        loop {
            match bytes.try_next().await {
                Ok(Some(_)) => {}
                Ok(None) => return Ok(()),
                Err(e) if e.kind() == ErrorKind::Invalid => return self.abort().await.and(Err(e.into())),
                Err(e) => return Err(e.into()),
            }
        }
    }

    async fn abort(&self) -> Result<()> {
        let pointer =
            Some((self.request.visitor.home, self.pointer)).filter(|pointer| *pointer != self.holder);
        for (namespace, upload) in pointer.into_iter().chain([self.holder]) {
            match bucket(self.request, namespace)
                .apply(ObjectOp::AbortUpload { key: self.key.clone(), upload })
                .await
            {
                Err(e) if e.kind() != ErrorKind::NotFound => return Err(e.into()),
                _ => {}
            }
        }
        Ok(())
    }
}

/// The part number for a name that counts, from 0 or 1. Other names begin with the part's offset.
fn number_of(name: &str) -> Option<u32> {
    name.parse::<u32>().ok().filter(|count| (*count as usize) < PART_COUNT_MAX).map(|count| count + 1)
}

fn offset_of(name: &str) -> Option<u64> {
    name.split('-').next()?.parse().ok()
}

/// The number for a part that is named by its offset. Such parts must come in order.
fn next_number(name: &str, parts: &[Part]) -> Result<u32> {
    let offset =
        offset_of(name).ok_or_else(|| Problem::invalid("a part's name must be its number or offset"))?;
    match parts.iter().find(|part| offset_of(&part.etag) >= Some(offset)) {
        Some(part) if offset_of(&part.etag) == Some(offset) => Ok(part.number),
        Some(_) => Err(Problem::new(Reason::Conflict, "send parts that are named by their offsets in order")),
        None => Ok(parts.last().map_or(1, |last| last.number + 1)),
    }
}

/// Where the parts lie in the file, unless one is missing.
fn extents(parts: &[Part], total: Option<u64>) -> Result<Vec<Range<u64>>> {
    let (mut extents, mut end) = (Vec::new(), 0);
    let first = parts.first().map_or(1, |part| part.number.min(2));
    for (number, part) in (first..).zip(parts) {
        if part.number != number || (number_of(&part.etag).is_none() && offset_of(&part.etag) != Some(end)) {
            return Err(Problem::invalid(format!("a part before {} is missing: send it", part.etag)));
        }
        extents.push(end..end + part.size);
        end += part.size;
    }
    match total.filter(|total| *total != end) {
        Some(total) => Err(Problem::invalid(format!("the parts have {end} of {total} bytes: send the rest"))),
        None if parts.is_empty() && total.is_none() => {
            Err(Problem::invalid("no part has arrived: send them"))
        }
        None => Ok(extents),
    }
}
