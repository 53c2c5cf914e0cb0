//! Replica tests on simulated time. They share one binary to avoid compiling openraft repeatedly.

#[path = "../harness/mod.rs"]
mod harness;

mod close;
mod cluster;
mod headroom;
mod heartbeats;
mod identity;
mod recover;
mod reinstall;
mod rejoin;
mod snapshots;
mod wan;
