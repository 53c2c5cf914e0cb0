//! Writes one file of a backup. Any node can, but it is cheapest on the one that has the partition's snapshot.

use bytes::{Bytes, BytesMut};
use client::Cluster;
use env::budget::scaled;
use env::task::boxed;
use net::Request;
use proto::backup::{BackUp, BackupStep, BackupStepDone};
use proto::upkeep::{BackupPart, PartWritten};
use tree::Digest;
use types::limits::BACKUP_STEP_TIMEOUT;
use types::{Error, NodeId, Result};

use crate::crew::call_while_up;
use crate::limits::{BACKUP_FILE_SIZE_TARGET, BACKUP_PAUSE, BACKUP_ROWS_SIZE_TARGET};
use crate::location::BackupLocation;
use crate::{file, record, verify};

/// Writes the file, and checks what it reads back against the digest of the snapshot's rows.
#[boxed]
pub async fn write_part(
    cluster: &Cluster,
    location: &dyn BackupLocation,
    part: &BackupPart,
) -> Result<PartWritten> {
    let BackupPart { ref name, backup, partition, holder, number, .. } = *part;
    let kind = cluster.map().partition(partition)?.kind;
    let (mut content, mut last) = (BytesMut::new(), part.after.clone());
    let (mut row_count, mut rows_size, mut digest) = (0, 0, Digest::default());
    let page = loop {
        let page =
            ask_holder(cluster, holder, BackUp { partition, backup, step: BackupStep::Read(last) }).await?;
        file::append(&mut content, &page.rows);
        digest = digest.plus(Digest::from_bytes(&page.digest));
        row_count += page.row_count;
        rows_size += page.rows.len();
        let is_full =
            content.len() >= BACKUP_FILE_SIZE_TARGET || rows_size >= scaled(BACKUP_ROWS_SIZE_TARGET);
        if is_full || page.is_done {
            break page;
        }
        last = page.last;
    };
    let (file, bytes) = (record::rows_file(partition, number as usize), file::wrap(&content));
    let (size, digest) = (bytes.len() as u64, digest.to_bytes());
    drop(content);
    location.put(name, &file, bytes).await?;
    let found = verify::read_file(location, (name, &file), kind, page.captured.level).await?.0;
    if found.to_bytes() != digest {
        return Err(Error::corrupt(format!(
            "{file} of backup {name} has rows whose digest does not match the leader's"
        )));
    }
    Ok(PartWritten { size, last: (!page.is_done).then_some(page.last), row_count, digest })
}

/// Asks the node that has a snapshot, whether or not it still leads.
pub(crate) async fn ask_holder(cluster: &Cluster, holder: NodeId, step: BackUp) -> Result<BackupStepDone> {
    let (request, began) = (Request::of(&step, Bytes::new()), env::time::now());
    let is_up = || cluster.map().nodes.get(&holder).is_some_and(|node| node.up);
    loop {
        let reply = call_while_up(cluster, holder, request.clone(), BACKUP_STEP_TIMEOUT).await;
        match reply.and_then(|reply| reply.answer::<BackUp>()) {
            Err(e) if e.is_transient() && is_up() && began.elapsed() < BACKUP_STEP_TIMEOUT => {
                env::time::sleep(BACKUP_PAUSE).await;
            }
            done => return done.map_err(|e| e.context(format!("partition {}", step.partition))),
        }
    }
}
