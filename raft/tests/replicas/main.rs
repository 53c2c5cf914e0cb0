//! Replica tests, most on simulated time. They share one binary to avoid compiling openraft repeatedly.

mod harness;

mod close;
mod cluster;
mod headroom;
mod heartbeats;
mod identity;
mod real;
mod recover;
mod reinstall;
mod rejoin;
mod snapshots;
mod suspend;
mod wan;
