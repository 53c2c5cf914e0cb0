//! Lets nodes share the certificates that they get by ACME.

use access::{Action, authorize};
use net::Caller;
use proto::acme::{AcmeState, ChangeAcme, FetchAcme};
use proto::command::RootCommand;
use proto::map::ROOT;
use tree::root;
use types::Result;

use super::core::Metaserver;

pub(super) async fn fetch(server: &Metaserver, caller: &Caller, _: FetchAcme) -> Result<Vec<AcmeState>> {
    let is_node = authorize(caller.who(), Action::ActAsNode).is_ok();
    if !is_node {
        authorize(caller.who(), Action::AdministerCluster)?;
    }
    let mut all = server.read_newest(&server.root()?, |state| root::acme_states(state)).await?;
    all.iter_mut().filter(|_| !is_node).for_each(|state| state.sealed.clear());
    Ok(all)
}

pub(super) async fn change(server: &Metaserver, caller: &Caller, ChangeAcme(next): ChangeAcme) -> Result<()> {
    authorize(caller.who(), Action::ActAsNode)?;
    server.propose(ROOT, RootCommand::ChangeAcme(next)).await
}
