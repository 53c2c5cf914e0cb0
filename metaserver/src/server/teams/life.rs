//! Archives, deletes and restores team folders, and changes their settings (decision 0093).

use std::collections::BTreeSet;

use access::{Action, Privilege, authorize};
use net::Caller;
use proto::catalog::{FindNamespace, name_slot};
use proto::command::NamespaceCommand;
use proto::gifts::DriveChange;
use proto::shares::ListAccess;
use proto::teams::{ChangeTeam, ClaimName, FetchTeam, TeamChange, TeamStatus};
use raft::State;
use tree::namespace;
use types::{Error, ErrorKind, NamespaceId, NamespaceName, Result};

use super::Teams;
use crate::server::audit::AuditLog;
use crate::server::typing;
use crate::server::view::{controls, may_link, permit};

impl Teams {
    pub(in crate::server) async fn fetch(
        &self,
        caller: &Caller,
        FetchTeam(id): FetchTeam,
    ) -> Result<Option<TeamStatus>> {
        let (caller, now) = (caller.clone(), self.server.env.clock.agreed());
        let read = move |state: &State| {
            let head = namespace::head(state, id)?;
            if authorize(caller.who(), Action::AdministerCluster).is_err() {
                permit(state, &caller, id, &head, Privilege::See, now)?.allowed?;
            }
            let Some((folder, team)) = namespace::find_team(state, id)? else { return Ok(None) };
            Ok(Some(TeamStatus {
                folder,
                state: team.state,
                has_editor_links: team.editor_links.is_some(),
                bucket: namespace::find_bucket(state, folder)?.map(|(name, _)| name.to_string()),
                may_link: may_link(state, &caller, id, now)?,
                is_manager: controls(state, &caller, id, now)?,
            }))
        };
        self.server.read_newest(&self.server.group(self.server.partition_of(id))?, read).await
    }

    /// Returns once no node acts on how the folder stood before.
    pub(in crate::server) async fn change(&self, caller: &Caller, request: ChangeTeam) -> Result<()> {
        let (server, id) = (&*self.server, request.0);
        let head = match &request.1 {
            TeamChange::EditorLinks(_) if authorize(caller.who(), Action::AdministerCluster).is_err() => {
                server.authorize_newest(caller, id, Privilege::Manage).await?
            }
            _ => server.administer(caller, id).await?,
        };
        let read = move |state: &State| {
            if namespace::team_of(state, id)? != Some(id) {
                return Err(Error::invalid("this is not the top of a team folder"));
            }
            let mut members = BTreeSet::new();
            for volume in namespace::drive_volumes(state, id)? {
                members
                    .extend(namespace::list_access(state, volume)?.grants.into_iter().map(|grant| grant.who));
            }
            let has_bucket = namespace::find_bucket(state, id)?.is_some();
            Ok((namespace::shown_name(state, id)?, members, has_bucket))
        };
        let partition = server.partition_of(id);
        let (name, members, has_bucket) = server.read_newest(&server.group(partition)?, read).await?;
        let (action, detail) = match &request.1 {
            TeamChange::Archive => ("team.archive", String::new()),
            TeamChange::Delete => ("team.delete", String::new()),
            TeamChange::Restore => ("team.restore", String::new()),
            TeamChange::EditorLinks(true) => ("team.set", " editor-links=allowed".to_owned()),
            TeamChange::EditorLinks(false) => ("team.set", " editor-links=forbidden".to_owned()),
            TeamChange::Bucket(bucket) => ("team.set", format!(" bucket={bucket}")),
        };
        match &request.1 {
            TeamChange::Archive | TeamChange::Delete => Box::pin(typing::flush(server, id)).await?,
            TeamChange::Bucket(bucket) if !has_bucket => Box::pin(self.reserve(bucket, id)).await?,
            _ => {}
        }
        let widens = matches!(request.1, TeamChange::EditorLinks(true) | TeamChange::Bucket(_));
        let what = (action, format!("{name} (id:{id}){detail}"));
        let command = AuditLog::audited(caller, what, NamespaceCommand::Drive(DriveChange::Team(request)));
        let () = server.propose(partition, command).await?;
        self.revoker.fence_replicas(partition).await?;
        if !widens {
            // The next sign-in takes the folder out of a member's home, or puts it back.
            self.revoker.revoke_former_access(partition, head.tenant, &members).await?;
        }
        Ok(())
    }

    async fn reserve(&self, name: &NamespaceName, folder: NamespaceId) -> Result<()> {
        let (server, slot) = (&*self.server, name_slot(name));
        let replaces = match server.ask_slot(slot, &FindNamespace { name: name.clone() }).await {
            Err(e) if e.kind() == ErrorKind::NotFound => None,
            found => {
                let namespace = found?.namespace;
                let known = server.ask_slot(namespace.slot(), &ListAccess { namespace }).await;
                known.is_err_and(|e| e.kind() == ErrorKind::NotFound).then_some(namespace)
            }
        };
        server.ask_slot(slot, &ClaimName { name: name.clone(), folder, replaces }).await
    }

    pub(in crate::server) async fn claim_name(&self, caller: &Caller, claim: ClaimName) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        let partition = self.server.name_partition(&claim.name);
        self.server.propose(partition, NamespaceCommand::Drive(DriveChange::Claim(claim))).await
    }
}
