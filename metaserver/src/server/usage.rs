//! Lists manifests for usage accounting.

use access::Privilege;
use chunk::manifest::Content;
use net::Caller;
use proto::usage::{ListManifests, ListedManifest, ManifestPage};
use raft::State;
use tree::namespace::{self, FoundManifest};
use types::{Result, Scope};

use super::core::Metaserver;
use super::view::Subject;

/// Read access to files includes their manifests.
pub(super) async fn list_manifests(
    server: &Metaserver,
    caller: &Caller,
    request: ListManifests,
) -> Result<ManifestPage> {
    let view = request.view;
    let list = move |state: &State, _| {
        let scope = Scope::of(namespace::head(state, view.namespace)?.tenant);
        Ok((scope, namespace::list_manifests(state, &request)?))
    };
    let (scope, (found, next)) =
        server.ask_namespace(caller, Privilege::Read, Subject::History(view), list).await?;
    let (reader, now) = (caller.reader(), server.env.clock.agreed());
    let listed = |(version, is_newest, manifest): FoundManifest| {
        let ticket = match manifest.content {
            Content::Tree { root, .. } => {
                Some(server.secret.ticket(&reader, view.namespace, &root.within(scope), now))
            }
            _ => None,
        };
        ListedManifest { version, is_newest, manifest, ticket }
    };
    Ok(ManifestPage { versions: found.into_iter().map(listed).collect(), next })
}
