//! A partition leader's role in a backup: pause commands briefly, then hold a snapshot.

use std::sync::Arc;

use access::{Action, acting_node, authorize};
use bytes::Bytes;
use net::Caller;
use proto::backup::{BackUp, BackupList, BackupStep, BackupStepDone, Captured, ListBackups};
use proto::keys::Unlock;
use proto::map::PartitionKind;
use raft::{PieceSplitter, decode_rows};
use types::{PartitionId, Result};

use super::audit::AuditLog;
use super::core::Metaserver;
use super::keys::ClusterKeys;
use crate::captures::{Capture, Captures};
use crate::links::Backups;

/// Serves consistent snapshots of partitions to a backup in progress.
#[derive(Debug)]
pub(super) struct BackupSource {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    keys: Arc<ClusterKeys>,
    backups: Arc<dyn Backups>,
    captures: Arc<Captures>,
}

impl BackupSource {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        keys: Arc<ClusterKeys>,
        backups: Arc<dyn Backups>,
        captures: Arc<Captures>,
    ) -> Self {
        Self { server, audit_log, keys, backups, captures }
    }

    pub(super) async fn back_up(&self, caller: &Caller, request: BackUp) -> Result<BackupStepDone> {
        match acting_node(&caller.identity) {
            Ok(node) => self.server.require_meta_node(node)?,
            Err(_) => authorize(&caller.identity, Action::AdministerCluster)?,
        }
        let BackUp { partition, backup, step } = request;
        let key = (backup, partition);
        let mut done = BackupStepDone::default();
        match step {
            BackupStep::Hold => {
                // An earlier pause for the same backup would block this one.
                drop(self.captures.take_pause(key));
                self.captures.hold(key, self.server.group(partition)?.hold().await?)?;
            }
            BackupStep::Capture => done.captured = self.capture(key).await?,
            BackupStep::Read(after) => {
                let kind = self.server.map().partition(partition)?.kind;
                let capture = self.captures.find(key)?;
                self.audit_log.note_backup(caller, key).await?;
                return self.server.readers.run(move || read(&capture, kind, &after)).await;
            }
            BackupStep::Release => self.captures.release(key),
        }
        Ok(done)
    }

    async fn capture(&self, key: (u64, PartitionId)) -> Result<Captured> {
        let Some(held) = self.captures.take_pause(key) else { return Ok(self.captures.find(key)?.captured) };
        let (state, commands) = self.server.group(key.1)?.capture(held).await?;
        let derivation = match self.keys.unlock() {
            Unlock::Passphrase(derivation) => Some(derivation),
            Unlock::File(_) => None,
        };
        let captured = Captured { commands, level: tree::level(&state)?, derivation };
        self.captures.keep(key, Capture { state: Arc::new(state), captured })?;
        Ok(captured)
    }

    pub(super) async fn list_backups(&self, caller: &Caller, _: ListBackups) -> Result<BackupList> {
        authorize(caller.who(), Action::AdministerCluster)?;
        self.backups.list().await
    }
}

/// Reads one page of rows after a key.
fn read(capture: &Capture, kind: PartitionKind, after: &Bytes) -> Result<BackupStepDone> {
    let last = Some(&after[..]).filter(|after| !after.is_empty());
    let mut splitter = PieceSplitter::new((*capture.state).clone(), 0, last);
    let rows = splitter.rows()?;
    let decoded = decode_rows(&rows)?;
    let pairs = decoded.iter().map(|(key, value)| (&key[..], &value[..]));
    let digest = tree::digest_rows(kind, capture.captured.level, pairs)?;
    Ok(BackupStepDone {
        last: decoded.last().map(|(key, _)| key.clone()).unwrap_or_default(),
        row_count: decoded.len() as u64,
        digest: digest.to_bytes(),
        is_done: splitter.is_done(),
        captured: capture.captured,
        rows,
    })
}
