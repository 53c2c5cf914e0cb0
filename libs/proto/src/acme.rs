//! The certificates that nodes get by ACME and share through the root partition (decision 0085). Level 16.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use types::Millis;

/// What a node wants a certificate for. Nodes that agree on it share one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcmeSubject {
    /// The URL of the authority's directory.
    pub directory: String,
    /// Host names, in order.
    pub names: Vec<String>,
}

/// A subject's certificate, and the work on its next one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcmeState {
    /// Whose it is.
    pub subject: AcmeSubject,
    /// Grows by one with each change.
    pub version: u64,
    /// A random number of the process that has made the last change.
    pub writer: u64,
    /// In PEM form; empty before the first.
    pub chain: String,
    /// When that expires.
    pub expires: Millis,
    /// The certificate's key and the account, encrypted with the cluster's secret. Only nodes get it.
    pub sealed: Bytes,
    /// Nobody orders before then: the certificate is fresh, a node is ordering, or an order has just failed.
    pub wait_until: Millis,
    /// A node has the turn.
    pub is_being_ordered: bool,
    /// Of the order in progress, each name with the digest of its key authorization (RFC 8737).
    pub challenges: Vec<(String, [u8; 32])>,
    /// The orders that have failed since the last certificate.
    pub failure_count: u32,
    /// Why the last of them did.
    pub problem: String,
    /// Part of the stored format.
    pub reserved: crate::Reserved,
}

/// Asks the root for the states of all subjects. For nodes and administrators.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchAcme;

/// Replaces a subject's state with its successor; `Conflict` if another node was first. For nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeAcme(pub Box<AcmeState>);
