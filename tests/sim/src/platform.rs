//! The simulated platform: in-memory stores, the simulated network and placeholder certificates.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use async_trait::async_trait;
use env::{Clock, Random};
use kv::{Kv, KvFaults, KvImage, MemKv};
use net::testing::Switchboard;
use net::{Counters, Dial, Service, Terms};
use node::config::NodeConfig;
use node::{CredentialStatus, Listener, Platform, Presence};
use raft::Witness;
use types::{ClusterId, Error, Identity, Millis, Result, Serial};

use crate::decoders::SimDecoders;

/// Prefix of a placeholder certificate. Real keys cannot be seeded, and there is no attacker. A serial and
/// validity times follow, so that renewal works as usual.
const CERTIFICATE: &str = "simulated ";

/// Images of a node's stores, by path.
pub type StoreImages = BTreeMap<PathBuf, KvImage>;

/// One node's platform. Its stores outlive the node's processes.
#[derive(Clone)]
pub struct SimPlatform {
    network: Switchboard,
    random: Random,
    clock: Clock,
    stores: Arc<Mutex<BTreeMap<PathBuf, MemKv>>>,
    witness: Arc<dyn Witness>,
    /// Stands in for the sandboxed decoders.
    pub decoders: Arc<SimDecoders>,
}

impl std::fmt::Debug for SimPlatform {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SimPlatform")
    }
}

impl SimPlatform {
    /// A platform on `network` that has no stores yet and uses the node's wall clock.
    pub fn new(network: Switchboard, random: Random, clock: Clock, witness: Arc<dyn Witness>) -> Self {
        Self { network, random, clock, witness, stores: Arc::default(), decoders: Arc::default() }
    }

    /// Simulates power loss: every store loses its non-durable writes.
    pub fn crash(&self) {
        self.stores().values().for_each(MemKv::crash);
    }

    /// Sets the fault plan of the node's stores.
    pub fn set_faults(&self, faults: KvFaults) {
        self.stores().values().for_each(|store| store.set_faults(faults));
    }

    /// Wipes the stores below `prefix`. Their process must be stopped.
    pub fn lose(&self, prefix: &Path) {
        self.below(prefix).iter().for_each(|(_, store)| store.lose());
    }

    /// Corrupts this many rows in each store below `prefix`.
    pub fn rot(&self, prefix: &Path, count: u64) {
        for (_, store) in self.below(prefix) {
            store.rot(count);
        }
    }

    /// The durable state of all stores.
    pub fn image(&self) -> StoreImages {
        self.stores().iter().map(|(path, store)| (path.clone(), store.image())).collect()
    }

    /// Rolls the stores below `prefix` back to an earlier image. Their process must be stopped.
    pub fn put_back(&self, images: &StoreImages, prefix: &Path) {
        for (path, store) in self.below(prefix) {
            match images.get(&path) {
                Some(image) => store.put_back(image),
                None => store.lose(), // The store did not exist then.
            }
        }
    }

    /// Counts of the injected faults.
    pub fn counts(&self) -> Vec<(&'static str, u64)> {
        self.stores().values().flat_map(|store| store.counts().rows()).collect()
    }

    fn below(&self, prefix: &Path) -> Vec<(PathBuf, MemKv)> {
        let stores = self.stores();
        let below = stores.iter().filter(|(path, _)| path.starts_with(prefix));
        below.map(|(path, store)| (path.clone(), store.clone())).collect()
    }

    fn stores(&self) -> MutexGuard<'_, BTreeMap<PathBuf, MemKv>> {
        self.stores.lock().expect("lock poisoned")
    }
}

/// Credentials in this platform's format.
fn credentials_of(terms: &Terms, now: Millis) -> String {
    let Terms { identity, serial, expires } = terms;
    format!("{CERTIFICATE}{identity} {serial} {now} {expires}")
}

fn read(credentials: &str) -> Result<(Identity, CredentialStatus)> {
    let bad = || Error::invalid(format!("{credentials:?} is not a simulated certificate"));
    let words: Vec<&str> = credentials.strip_prefix(CERTIFICATE).ok_or_else(bad)?.split(' ').collect();
    let [identity, numbers @ ..] = &words[..] else { return Err(bad()) };
    let numbers: Vec<u64> = numbers.iter().map_while(|number| number.parse().ok()).collect();
    let [serial, issued, expires] = numbers[..] else { return Err(bad()) };
    let credential_status =
        CredentialStatus { serial: Serial(serial), issued: Millis(issued), expires: Millis(expires) };
    Ok((Identity::parse(identity)?, credential_status))
}

#[async_trait]
impl Platform for SimPlatform {
    fn open_kv(&self, path: &Path) -> Result<Arc<dyn Kv>> {
        let empty = || MemKv::new(self.random.u64());
        let mut stores = self.stores();
        let store = stores.entry(path.to_owned()).or_insert_with(empty);
        *store = store.reopen(); // Invalidate the previous process's handles.
        Ok(Arc::new(store.clone()))
    }

    fn extractor(&self) -> Option<Arc<dyn extract::Extractor>> {
        Some(self.decoders.clone())
    }

    fn witness(&self) -> Option<Arc<dyn Witness>> {
        Some(self.witness.clone())
    }

    fn appear(&self, config: &NodeConfig, credentials: &str) -> Result<Arc<dyn Presence>> {
        let (identity, credential_status) = read(credentials)?;
        let addresses = [config.native, config.control];
        let (network, credential_status) = (self.network.clone(), Mutex::new(credential_status));
        Ok(Arc::new(SimPresence { network, addresses, identity, credential_status }))
    }

    fn dial_anonymously(&self, config: &NodeConfig, _: &str) -> Result<Arc<dyn Dial>> {
        Ok(self.network.dialer(config.native, Identity::Anonymous))
    }

    fn create_authority(&self, cluster: ClusterId) -> Result<String> {
        Ok(format!("{CERTIFICATE}authority of {cluster}"))
    }

    fn issue(&self, _: &str, terms: &Terms) -> Result<String> {
        Ok(credentials_of(terms, self.clock.wall()))
    }

    fn sign(&self, _: &str, _: &str, terms: &Terms) -> Result<String> {
        Ok(credentials_of(terms, self.clock.wall()))
    }

    fn request(&self) -> Result<(String, String)> {
        // Each is unique, like real keys.
        Ok(("key".to_owned(), format!("request {:x}", self.random.u64())))
    }

    fn credentials(&self, _: &str, certificate: &str) -> Result<String> {
        Ok(certificate.to_owned())
    }
}

/// A node on the simulated network, which checks no certificates and so enforces no revocations.
struct SimPresence {
    network: Switchboard,
    addresses: [SocketAddr; 2],
    identity: Identity,
    credential_status: Mutex<CredentialStatus>,
}

#[async_trait]
impl Presence for SimPresence {
    async fn listen(&self, service: Arc<dyn Service>) -> Result<Box<dyn Listener>> {
        for address in self.addresses {
            self.network.attach(address, service.clone());
        }
        Ok(Box::new(SimListener { network: self.network.clone(), addresses: self.addresses }))
    }

    fn dial(&self) -> Result<Arc<dyn Dial>> {
        Ok(self.network.dialer(self.addresses[0], self.identity.clone()))
    }

    fn credential_status(&self) -> CredentialStatus {
        *self.credential_status.lock().expect("lock poisoned")
    }

    fn renew(&self, credentials: &str) -> Result<()> {
        let (identity, credential_status) = read(credentials)?;
        assert_eq!(identity, self.identity, "a node renews its own certificate");
        *self.credential_status.lock().expect("lock poisoned") = credential_status;
        Ok(())
    }

    fn refuse(&self, _: BTreeSet<Serial>) {}
}

struct SimListener {
    network: Switchboard,
    addresses: [SocketAddr; 2],
}

#[async_trait]
impl Listener for SimListener {
    fn native_address(&self) -> SocketAddr {
        self.addresses[0]
    }

    fn counters(&self) -> Arc<Counters> {
        Arc::default()
    }

    async fn shutdown(&self) {
        self.addresses.iter().for_each(|address| self.network.detach(*address));
    }
}
