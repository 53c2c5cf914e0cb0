//! Changes the unlock key. The operator brings the new one to every meta node, so it never crosses the network.

use access::{Action, authorize};
use bytes::Bytes;
use net::{Caller, Request};
use proto::command::RootCommand;
use proto::keys::{ChangeUnlockKey, CheckUnlockKey, UnlockKey};
use proto::map::Role;
use tree::root;
use types::limits::NODE_HEARTBEAT_PERIOD;
use types::{Error, Result};

use super::{ClusterKeys, acting_node};
use crate::limits::UNLOCK_CHECK_TIMEOUT;

impl ClusterKeys {
    pub(in crate::server) async fn change_unlock_key(
        &self,
        caller: &Caller,
        request: ChangeUnlockKey,
    ) -> Result<()> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let ring = self.newest_ring().await?;
        let archive = self.server.root()?.read(|state| root::archive_ledger(state))?;
        if archive.target.is_some() || archive.source.is_some() {
            return Err(Error::conflict(
                "an archive stays encrypted with the present key: turn it off first, and set a new location afterwards",
            ));
        }
        let (old, new) = (self.unlock_key()?, self.stage().await?);
        if old == new {
            return Err(Error::conflict(
                "the key that lies ready is in use already: give its file the name without `.new`",
            ));
        }
        let secrets = self.secrets().await?.seal(&new);
        self.ask_meta_nodes(&CheckUnlockKey { secrets: secrets.clone(), awaits_use: false }).await?;
        if request.dry_run {
            return Ok(());
        }
        let env = &self.server.env;
        let next = root::rotate_ring(
            &root::relock_ring(&ring, &old, &new)?,
            &new,
            &mut || env.random.bytes(),
            env.clock.wall(),
        )?;
        let () = self
            .audit_log
            .commit_root(
                caller,
                ("keys.change-unlock", String::new()),
                RootCommand::Relock(Box::new(next), secrets.clone()),
            )
            .await?;
        // The next command may need it on all nodes. One that has just gone down learns of it when it is back.
        let _ = self.ask_meta_nodes(&CheckUnlockKey { secrets, awaits_use: true }).await;
        Ok(())
    }

    async fn ask_meta_nodes(&self, check: &CheckUnlockKey) -> Result<()> {
        let (map, check) = (self.server.map(), Request::of(check, Bytes::new()));
        for id in
            Vec::from_iter(map.nodes.keys().copied().filter(|id| map.nodes[id].roles.contains(&Role::Meta)))
        {
            let checked = self.server.links.call_node(id, check.clone(), UNLOCK_CHECK_TIMEOUT).await;
            checked.map_err(|e| {
                Error::conflict(format!("node {id} has to be up and have the new key: {}", e.message()))
            })?;
        }
        Ok(())
    }

    pub(in crate::server) async fn check_unlock_key(
        &self,
        caller: &Caller,
        request: CheckUnlockKey,
    ) -> Result<()> {
        self.server.require_meta_node(acting_node(&caller.identity)?)?;
        let (new, deadline) = (self.stage().await?, env::time::now() + UNLOCK_CHECK_TIMEOUT);
        while request.awaits_use && self.unlock_key()? != new && env::time::now() < deadline {
            env::time::sleep(NODE_HEARTBEAT_PERIOD / 10).await;
        }
        let opened = root::Secrets::open(&request.secrets, &new);
        opened.map(drop).map_err(|_| Error::conflict("its new key differs from the leader's"))
    }

    async fn stage(&self) -> Result<UnlockKey> {
        let keys = self.keychain.unlocking.clone();
        env::task::blocking(move || keys.stage()).await
    }
}
