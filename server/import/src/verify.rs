//! Compares a file's history with the source's content. The cluster shows only the hashes of its own.

use chunk::manifest::{ChunkRef, root_of_chunks};
use chunk::split::{SplitRule, Splitter};
use futures::TryStreamExt;
use proto::import::Whereabouts;
use proto::namespace::{Freshness, ListVersions, View};
use types::limits::HISTORY_PAGE_COUNT_MAX;
use types::{ChunkId, Error, Result, VersionId};

use crate::content::Pieces;
use crate::pass::Pass;
use crate::people::People;
use crate::placing::Item;
use crate::record::SourceVersion;
use crate::report::Count;

pub async fn file(
    item: &Item<'_>,
    people: &People,
    versions: &[SourceVersion],
    here: &Whereabouts,
) -> Result<()> {
    let (pass, mut left) = (item.pass, history(item.pass, here).await?.into_iter());
    // A directory's file may have come by other means, and it has no history to compare.
    let is_plain = pass.source.directory_name().is_some();
    for (age, version) in versions.iter().rev().enumerate() {
        let root = root_of_version(pass, version).await.map_err(|e| in_version(e, version))?;
        let is_it = |it: &proto::namespace::Version| {
            let is_dated =
                it.attributes.modified == version.attributes().modified && it.committed <= version.time.0;
            it.content_root == root
                && (is_plain || (is_dated && people.may_be_author(&it.author, version.author.as_ref())))
        };
        if left.position(|it| is_it(&it)).is_none_or(|skipped| age == 0 && skipped > 0) {
            let text = "its content, its author or its time is different here, or it is missing";
            pass.differs(item.subject, in_version(Error::corrupt(text), version).message());
            return Ok(());
        }
    }
    pass.report().add(Count::Unchanged, 1);
    Ok(())
}

/// Whether a local file has other content than was imported from it, though its size and time are as they were.
pub async fn is_rewritten(
    pass: &Pass,
    version: &SourceVersion,
    imported: VersionId,
    here: &Whereabouts,
) -> Result<bool> {
    let Some(found) = pass.contents.local_state(version).await else { return Ok(false) };
    let before = match here.version == imported {
        true => Some(here.content_root),
        false => history(pass, here).await?.iter().find(|it| it.id == imported).map(|it| it.content_root),
    };
    let known = &pass.options.known;
    let Some(before) = before.filter(|before| !known.has(&found, before)) else { return Ok(false) };
    let root = root_of_version(pass, version).await?;
    known.learn(&found, &root);
    Ok(root != before && root != here.content_root)
}

/// Names the version, if the source numbers them.
pub fn in_version(error: Error, version: &SourceVersion) -> Error {
    if version.attributes.is_some() { error } else { error.context(format!("version {}", version.number)) }
}

/// Newest first.
async fn history(pass: &Pass, here: &Whereabouts) -> Result<Vec<proto::namespace::Version>> {
    let (view, mut all) =
        (View { namespace: here.namespace, freshness: Freshness::Linearizable }, Vec::new());
    let mut request =
        ListVersions { view, path: here.path.clone(), before: None, limit: HISTORY_PAGE_COUNT_MAX as u32 };
    loop {
        let page = pass.cluster.ask(here.namespace.slot(), &request).await?;
        request.before = page.versions.last().map(|version| version.id);
        all.extend(page.versions);
        if !page.more {
            return Ok(all);
        }
    }
}

async fn root_of_version(pass: &Pass, version: &SourceVersion) -> Result<ChunkId> {
    if let Some(target) = &version.target {
        return Ok(chunk::chunk_id(target.as_bytes()));
    }
    let _room = pass.contents.room_for(version.size).await;
    root_of(version.size, pass.contents.read(version)).await
}

/// What the cluster would know this content by.
pub async fn root_of(size: u64, mut pieces: Pieces<'_>) -> Result<ChunkId> {
    let (mut splitter, mut chunks) = (Splitter::new(SplitRule::for_size(size)), Vec::new());
    loop {
        let piece = pieces.try_next().await?;
        match &piece {
            Some(piece) => splitter.push(piece),
            None => splitter.finish(),
        }
        while let Some(bytes) = splitter.next_chunk() {
            chunks.push(ChunkRef { id: chunk::chunk_id(&bytes), size: bytes.len() as u32 });
        }
        if piece.is_none() {
            return Ok(root_of_chunks(&chunks));
        }
    }
}
