//! Goal: how a metaserver responds to each caller, from which state, and what it does in the background.
//! Method: one, three or five in-process metaservers with simulated disks and clock, called through
//! [`net::Service`] with encoded requests, over links that can be cut or delayed. `tree` tests the state
//! machines.

mod answers;
mod authorization;
mod backup;
mod cluster;
mod comments;
mod conflicts;
mod damage;
mod digest;
mod duties;
mod entry;
mod fixtures;
mod freshness;
mod gc;
mod handover;
mod hooks;
mod index;
mod journal;
mod keys;
mod lanes;
mod late;
mod links;
mod mail;
mod malformed;
mod metadata;
mod objects;
mod organisation;
mod people;
mod provider;
mod push;
mod read;
mod retention;
mod retries;
mod revokes;
mod samples;
mod sharing;
mod slots;
mod spread;
mod streaming;
mod uncommitted;
mod upkeep;
mod window;
mod world;
mod write;
