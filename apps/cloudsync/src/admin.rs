//! Administration commands: health, nodes, disks, certificates, namespaces and keys.

mod archive;
mod archive_get;
mod backup;
mod bloom;
mod compare;
mod disk;
mod entry;
mod gc;
mod grow;
mod heal;
mod import;
mod jobs;
mod keys;
mod layout;
mod lost;
mod namespaces;
mod offline;
mod plan;
mod protection;
mod regions;
mod repair;
mod report;
mod restored;
mod slots;
#[cfg(test)]
mod tests;
mod verify;

use std::fmt::Write;

use commands::args::{
    Admin, AdminBloom, AdminCert, AdminCluster, AdminDisk, AdminHeal, AdminKey, AdminLost, AdminMeta,
    AdminNode, AdminUser, AuditCommand, AuditRequest,
};
use commands::exit::{self, Exit, Failure};
use commands::output::{Format, Outcome};
use commands::people;
use device::Session;
use env::Env;
use proto::archive::ControlArchive;
use proto::cluster::{ClusterStatus, RemoveNode};
use serde_json::json;
use types::{DiskId, NodeId};

pub use archive::lag as archive_lag;
pub use backup::run as backup;
pub use heal::status as heal;
pub use offline::run as offline_archive;
pub use plan::run as plan;
use report::cluster_with_archive;
pub use report::{backup_age, cluster, disks, nodes};

/// What it means if one node answers this program, and another refuses its protocol.
pub const MIXED_RELEASES: &str = "the nodes run releases with different protocols, and those of the other one may be \
    serving. Nothing needs to be recovered: stop all nodes, install the newer release on all, and start them";

/// Whether the command works offline on a stopped node.
pub fn is_for_stopped_node(command: &Admin) -> bool {
    match command {
        Admin::Node(AdminNode::Readdress { .. }) | Admin::Cert(AdminCert::Recover { .. }) => true,
        Admin::Meta(command) => !matches!(command, AdminMeta::Compare { .. }),
        _ => false,
    }
}

/// Runs an offline command.
pub fn on_stopped_node(env: &Env, command: Admin) -> exit::Result<Outcome> {
    match command {
        Admin::Meta(AdminMeta::Recover { config, lost, yes }) => repair::recover(env, &config, &lost, yes),
        Admin::Meta(AdminMeta::Forget { config, yes }) => repair::forget(env, &config, yes),
        Admin::Meta(AdminMeta::Skip { config, partition, index, reason, yes }) => {
            repair::skip(env, &config, partition, index, &reason, yes)
        }
        Admin::Node(AdminNode::Readdress { config, addresses }) => {
            Ok(repair::readdress(env, &config, &addresses)?)
        }
        Admin::Cert(AdminCert::Recover { config, name, out }) => {
            Ok(entry::recover(env, &config, &name, out)?)
        }
        _ => unreachable!("this command needs a cluster"),
    }
}

/// Runs a command.
pub async fn run(session: &Session, command: Admin, format: Format) -> exit::Result<Outcome> {
    match command {
        Admin::Cluster(AdminCluster::Status) => {
            let status = health(session).await?;
            // An unresponsive index partition is reported as a health problem.
            let chunks = session.blocks().stats().await.ok().filter(|chunks| !chunks.is_withheld);
            let backups = session.cluster.fetch_backup_status().await.ok();
            let archive = session.cluster.control_archive(ControlArchive::Show).await.ok();
            let slowdowns =
                session.cluster.ask_root(&proto::overload::ListSlowdowns).await.unwrap_or_default();
            Ok(cluster_with_archive(&status, chunks.as_ref(), backups.as_ref(), archive.as_ref(), &slowdowns))
        }
        Admin::Cluster(AdminCluster::Grow(options)) => Ok(grow::run(session, options).await?),
        Admin::Node(AdminNode::List) => Ok(nodes(&health(session).await?)),
        Admin::Node(AdminNode::Remove { node, force, yes }) => {
            remove_node(session, NodeId(node), force, yes).await
        }
        Admin::Meta(AdminMeta::Compare { partition }) => compare::compare(session, partition).await,
        Admin::Node(AdminNode::Readdress { .. }) | Admin::Meta(_) | Admin::Backup(_) | Admin::Plan(_) => {
            unreachable!("offline commands run without a session")
        }
        Admin::Disk(AdminDisk::List) => Ok(disks(&health(session).await?)),
        Admin::Disk(AdminDisk::Scrub { order, disk }) => disk::scrub(session, order, disk.map(DiskId)).await,
        Admin::Disk(AdminDisk::Adopt { path, node }) => disk::adopt(session, &path, node.map(NodeId)).await,
        Admin::Disk(AdminDisk::RemoveLost { disk, force, yes }) => {
            disk::remove_lost(session, DiskId(disk), force, yes).await
        }
        Admin::Heal(AdminHeal::Status) => heal::status(session, &health(session).await?).await,
        Admin::Lost(AdminLost::List) => lost::list(session, &health(session).await?).await,
        Admin::Verify { sample } => verify::run(session, sample).await,
        Admin::Layout(command) => layout::run(session, &health(session).await?, command).await,
        Admin::Region(command) => regions::run(session, &health(session).await?, command).await,
        Admin::Slot(command) => slots::run(session, command).await,
        Admin::Gc(command) => gc::run(session, command).await,
        Admin::Jobs { retry } => Ok(jobs::run(session, retry).await?),
        Admin::Bloom(AdminBloom::Status) => Ok(bloom::status(session).await?),
        Admin::Token(command) => Ok(entry::token(session, command).await?),
        Admin::Cert(command) => entry::cert(session, command).await,
        Admin::Archive(command) => archive::run(session, command).await,
        Admin::Protection(command) => protection::run(session, command).await,
        Admin::Hold(command) => Ok(protection::hold(session, command).await?),
        Admin::User(AdminUser::Erase { login, yes }) => protection::erase(session, &login, yes).await,
        Admin::Audit(AuditRequest { command: Some(AuditCommand::Verify { anchor }), .. }) => {
            Ok(protection::verify_audit(session, anchor.as_deref()).await?)
        }
        Admin::User(command) => people::user(session, command, format).await,
        Admin::Team(command) => people::team(session, command).await,
        Admin::Service(command) => people::service(session, command).await,
        Admin::Rules(command) => people::rules(session, command).await,
        Admin::Link(command) => people::links(session, command).await,
        Admin::Directory(command) => people::directory(session, command).await,
        Admin::Import(args) => import::run(session, args).await,
        Admin::Tenant(command) => people::tenant(session, command).await,
        Admin::Audit(request) => people::audit(session, request).await,
        Admin::BreakGlass(request) => people::break_glass(session, request).await,
        Admin::Namespace(command) => namespaces::run(session, command).await,
        Admin::Key(AdminKey::List) => Ok(keys::list(session).await?),
        Admin::Key(AdminKey::Rotate) => Ok(keys::rotate(session).await?),
        Admin::Key(AdminKey::ChangeUnlock { yes }) => keys::change_unlock(session, yes).await,
        Admin::Key(AdminKey::Destroy { tenant, yes }) => keys::destroy(session, tenant, yes).await,
    }
}

/// Fetches status from the root leader. A lost quorum is a health result, not a command failure.
async fn health(session: &Session) -> exit::Result<ClusterStatus> {
    session.cluster.fetch_status().await.map_err(|error| match error.is_transient() {
        true if error.is_other_protocol() => {
            Failure { exit: Exit::Degraded, error: error.context(MIXED_RELEASES) }
        }
        true => Failure {
            exit: Exit::Degraded,
            error: error.context(
                format!(
                "the metadata has no quorum: bring back most of its voters, nodes {}. Until then only stale reads are \
                 possible. If they are lost for good, see `cloudsync admin meta recover --help`",
                Vec::from_iter(session.cluster.map().voters(proto::map::ROOT).iter().map(ToString::to_string)).join(", ")
            ),
            ),
        },
        false => error.into(),
    })
}

/// Removes a node, or previews the removal. The server repeats the safety checks.
async fn remove_node(session: &Session, node: NodeId, force: bool, yes: bool) -> exit::Result<Outcome> {
    let question = RemoveNode { node, force, dry_run: !yes };
    let removed = session.cluster.ask_root(&question).await.map_err(Failure::unsafe_if_conflict)?;
    let disks = removed.disks.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let mut text = format!("node {node}");
    if !disks.is_empty() {
        let _ = write!(text, ", with disks {disks}");
    }
    if removed.group_count > 0 {
        let _ = write!(text, ", on which {} placement groups still depend", removed.group_count);
    }
    if removed.is_voter {
        text.push_str(", which is a voter: another node will replace it if one is available");
    }
    let json = json!({
        "node": node.0,
        "removed": yes,
        "disks": removed.disks.iter().map(|disk| disk.0).collect::<Vec<_>>(),
        "groups": removed.group_count,
        "voter": removed.is_voter,
    });
    let warning = entry::sole_administrator(session).await;
    match yes {
        true => {
            Ok(Outcome { warnings: Vec::from_iter(warning), ..Outcome::ok(format!("removed {text}"), json) })
        }
        false => {
            let warning = warning.map(|warning| format!("; {warning}")).unwrap_or_default();
            Err(Failure::refused(format!("this would remove {text}: add --yes to do it{warning}")))
        }
    }
}
