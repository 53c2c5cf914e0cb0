//! The cluster client library: uploads, downloads, namespaces and the cluster map.
//!
//! Owns: request routing (map, leaders, retries with deadlines), converting files to chunks and commits and
//! back, sending only missing chunks, the credential file, and health evaluation.
//! Knows nothing of: server internals, terminals, HTTP.

mod audit_search;
mod batch;
mod blocks;
mod browser;
mod bucket;
mod catalog;
mod cluster;
pub mod conflicts;
mod copy;
mod credentials;
mod delta;
mod directory;
mod download;
pub mod drive;
mod edge;
mod export;
mod follow;
mod handouts;
pub mod health;
mod hooks;
mod host;
mod inbox;
mod known_nodes;
mod lan;
mod limits;
pub mod line;
mod listing;
mod local;
pub mod lost;
mod maintenance;
mod mirror;
mod mounts;
mod moves;
mod named_file;
mod names;
mod namespace;
mod organisation;
mod past;
mod people;
mod plan_source;
pub mod premises;
mod protection;
mod refer;
mod regions;
mod restore;
mod restores;
mod retention;
mod retry;
pub mod roster;
mod route;
mod rules;
mod scopes;
mod search;
mod seeds;
mod session_token_file;
mod sharing;
mod sign_in;
mod single_flight;
mod slots;
mod teams;
pub mod testing;
mod throttle;
mod transfer;
mod upload;
mod usage;
mod user_session;
pub mod verify;

pub use audit_search::AuditCursor;
pub use batch::{BatchLimits, Batcher};
pub use blocks::{Blocks, Wanted};
pub use browser::BrowserSignIn;
pub use bucket::{Bucket, ObjectStream};
pub use chunk::cipher::{Cipher, NONCE};
pub use cluster::{Cluster, Endpoints};
pub use credentials::{ADMIN_FILE, Connection, CredentialFile, StoredCredentials};
pub use delta::{Basis, FileTransfers, Outline, Previous, StoredFile};
pub use directory::Addressee;
pub use download::{Download, Downloader, Pieces, download_file, download_walk, is_partial};
pub use drive::Drive;
pub use edge::EdgeLink;
pub use export::{Export, ExportContent, ExportItem};
pub use hooks::hook_secret_text;
pub use host::HostName;
pub use known_nodes::KnownNodes;
pub use lan::{LanConfig, LanPeers};
pub use line::ClusterLine;
pub use listing::{list_tree, list_whole_tree};
pub use mirror::Mirror;
pub use mounts::mount_of;
pub use moves::{LeavingShares, SharingLoss};
pub use named_file::read_named_file;
pub use names::{NameRules, cluster_name, local_name, loose_key};
pub use namespace::Namespace;
pub use past::Past;
pub use plan_source::PlanSource;
pub use route::Route;
pub use rules::RulePreview;
pub use scopes::EndedWithDevice;
pub use seeds::{entry_points, first_live};
pub use session_token_file::SessionTokenFile;
pub use sharing::{NewLink, SharedWithMe};
pub use sign_in::{SignedDial, sign_in};
pub use teams::{Belongings, NewTeam};
pub use transfer::{
    Change, Filter, HARD_LINK_ATTRIBUTE, IgnoreFiles, Item, TransferOptions, TreeReport, looks_equal,
};
pub use upload::{FileState, Keeper, Kept, Progress, Resumed, Uploaded, Uploader, has_bytes};
pub use usage::{Usage, own_bytes, usage};
pub use user_session::UserSession;

/// The former name of [`SessionTokenFile`].
#[deprecated(note = "renamed to `SessionTokenFile`")]
pub type PassFile = SessionTokenFile;
