//! Keeps shards on disks and keeps them correct; coordinates a chunk over the disks of its placement group.
//!
//! Owns: distributing and acknowledging writes (I-ACK), degraded reads and corrupt shard detection (I-READ),
//! reconciling disks with the index (I-HEAL), and encrypting everything on disk.
//! Knows nothing of: the namespace, chunk-to-file mapping, on-disk shard storage (`segments`), node connections and key
//! storage ([`ClusterLinks`]).

mod cached;
mod catch_up;
mod cold;
mod compare;
mod corrupt_shards;
mod detours;
mod disks;
mod download_crowd;
mod download_schedule;
mod duplicates;
mod excerpt;
mod exposure;
mod fetch;
mod gaps;
mod gather;
mod heal;
mod hedge_timer;
mod keys;
mod limits;
mod links;
mod locations;
mod orphans;
mod progress;
mod put;
mod recode;
mod reconcile;
mod regions;
mod sample;
mod scatter;
mod scrub;
mod scrubs;
mod server;
mod shared_reads;
mod single_flight;
mod sources;
mod strays;
mod stripes;
mod task;
mod throttle;
mod transfer;
mod unfinished;
mod upload_rooms;
mod verify;
mod write_times;

pub use cold::run_striping;
pub use disks::{BEING_COMPARED, Disks, report_of};
pub use heal::run_repair;
pub use links::ClusterLinks;
pub use orphans::run_compaction;
pub use server::{Blockserver, Config, run_scrub};

#[cfg(test)]
mod tests;
