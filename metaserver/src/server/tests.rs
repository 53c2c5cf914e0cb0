//! Goal: what a metaserver answers to whom, from which state, and what it decides unasked. Method: one, three
//! or five metaservers in one process on simulated disks and a simulated clock, asked through [`net::Service`] with encoded
//! requests; links between them that can be cut or held up. What the state machines do is tested in `tree`.

mod answers;
mod backup;
mod cluster;
mod damage;
mod digest;
mod doors;
mod entry;
mod freshness;
mod gc;
mod handover;
mod hooks;
mod index;
mod journal;
mod keys;
mod lanes;
mod late;
mod level;
mod links;
mod objects;
mod people;
mod provider;
mod push;
mod read;
mod retention;
mod revokes;
mod sharing;
mod spread;
mod upkeep;
mod words;
mod world;
mod write;
