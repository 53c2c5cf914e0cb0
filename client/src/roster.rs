//! The reconciler: makes a tenant's people and groups what a directory says (I-ROSTER, decision 0080).
//!
//! Owns: reading what the cluster has, and applying a plan. SCIM, LDAP and the account list all come through here.
//! Knows nothing of: how a directory is read.

mod addresses;
mod apply;
mod entries;
mod plan;
mod steps;
mod table;

pub use entries::{
    KnownRoster, Roster, RosterChange, RosterGroup, RosterPerson, RosterReport, RosterScope, RosterValues,
};
pub use plan::RosterPlan;
pub use table::{from_csv, to_csv};
