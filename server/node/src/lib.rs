//! Assembles a node from its configuration: metaserver, blockserver and HTTP front ends.
//!
//! Owns: the configuration file, the data directory, the unlock key, joining, orderly start and stop,
//! heartbeats; and [`dev`], clusters of real nodes on one machine.
//! Knows nothing of: the command line; storage or consensus.
//!
//! A node is prepared once, by [`init`] (the first of a cluster) or [`join`] (the others), and then started
//! with [`Node::start`] as often as needed. [`prepare_embedded`] prepares a single-node cluster.

mod acme;
mod archives;
mod backups;
mod certificate;
pub mod config;
mod connected;
mod daily_copies;
pub mod dev;
mod disks;
#[cfg(test)]
mod golden;
mod health;
mod heartbeat;
mod home;
mod joined;
mod limits;
mod links;
mod listeners;
mod maps;
mod meta;
mod outbound;
mod platform;
mod readmit;
pub mod rebuild;
mod renewal;
pub mod repair;
pub mod restore;
mod restored_store;
mod revocations;
mod rivals;
mod run;
mod service;
mod setup;
mod slowdowns;
mod store;
mod token;
mod unlock;
mod up;

pub use certificate::{Certificate, Certificates};
pub use gateway::find_policy_flaw;
pub use limits::DESCRIPTOR_RESERVE_DIVISOR;
pub use platform::{CredentialStatus, Listener, Platform, Presence, RealPlatform};
pub use run::Node;
pub use setup::{init, join, renew};
pub use token::JoinToken;
pub use up::{Embedded, is_foreign, is_free, prepare_configured, prepare_embedded, unmounted};

/// The rules by which a cluster grows, and limits that it meets on the way, for planning one.
pub mod growth {
    pub use metaserver::{PARTITION_SIZE_MAX, are_too_large, is_short_of_partitions, is_short_of_slots};
    pub use tree::root::REVOCATION_COUNT_MAX;

    pub use crate::limits::PG_COUNT_DEFAULT;
}
