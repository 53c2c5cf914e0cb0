//! The access keys that applications bring with them. The root has them, since only their id is known of a request.

use access::{Action, authorize};
use bytes::Bytes;
use net::Caller;
use proto::command::RootCommand;
use proto::imported_objects::{FetchKeyAlias, KeyAlias, SetKeyAlias};
use tree::root;
use types::limits::OBJECT_KEY_SIZE_MAX;
use types::{DeviceId, Error, Login, Result};

use super::assembly::Services;
use super::core::Metaserver;

/// Whoever knows a key's id could use it through an alias, so the caller must know its secret too.
pub(super) async fn set(
    services: &Services,
    caller: &Caller,
    request: SetKeyAlias,
) -> Result<Option<(Login, DeviceId)>> {
    let (server, SetKeyAlias(id, alias, proof)) = (&*services.base.server, request);
    authorize(caller.who(), Action::AdministerCluster)?;
    KeyAlias::check(&id, &alias.secret)?;
    if blake3::Hash::from(server.secret.key_secret(alias.key.salt)) != proof {
        return Err(Error::denied("there is no such access key"));
    }
    if alias.prefix.len() > OBJECT_KEY_SIZE_MAX {
        return Err(Error::invalid(format!("a prefix has {OBJECT_KEY_SIZE_MAX} bytes at most")));
    }
    let target = format!("{id} for key {}", alias.key.device);
    let command = RootCommand::SetKeyAlias(id.clone(), alias.seal(&id, &server.secret));
    let former =
        sealed(server, id.clone()).await?.map(|it| KeyAlias::open(&id, &it, &server.secret)).transpose()?;
    let () = services.base.audit_log.commit_root(caller, ("device.alias", target), command).await?;
    Ok(former.filter(|it| it.key != alias.key).map(|it| (it.login, it.key.device)))
}

pub(super) async fn fetch(
    server: &Metaserver,
    caller: &Caller,
    request: FetchKeyAlias,
) -> Result<Option<Bytes>> {
    authorize(caller.who(), Action::ActAsNode)?;
    sealed(server, request.0).await
}

async fn sealed(server: &Metaserver, id: String) -> Result<Option<Bytes>> {
    server.read_newest(&server.root()?, move |state| root::key_alias(state, &id)).await
}
