//! Linux network namespaces with a TUN device each, for development clusters. Needs root and iproute2.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::process::Command;

use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

const DEVICE: &str = "wan";

/// A named network namespace whose only way out is its TUN device.
#[derive(Clone, Debug)]
pub struct NetworkNamespace(pub String);

/// The outer end of a namespace's TUN device.
#[derive(Debug)]
pub struct Tun(AsyncFd<File>);

impl NetworkNamespace {
    /// Creates the namespace, unless it exists. Packets for the rest of the address's /16 network go to the
    /// TUN device.
    pub fn create(&self, address: Ipv4Addr) -> io::Result<()> {
        if self.exists() {
            return Ok(());
        }
        let name = &self.0;
        let steps = [
            format!("netns add {name}"),
            format!("-n {name} link set lo up"),
            format!("-n {name} tuntap add {DEVICE} mode tun"),
            format!("-n {name} address add {address}/16 dev {DEVICE}"),
            format!("-n {name} link set {DEVICE} txqueuelen 10000 up"),
        ];
        steps.iter().try_for_each(|step| ip(step)).inspect_err(|_| drop(self.remove()))
    }

    /// Whether the namespace exists.
    pub fn exists(&self) -> bool {
        self.path().exists()
    }

    /// Removes the namespace, if it exists.
    pub fn remove(&self) -> io::Result<()> {
        if self.exists() { ip(&format!("netns delete {}", self.0)) } else { Ok(()) }
    }

    /// The command prefix that runs a command in the namespace.
    pub fn prefix(&self) -> [String; 4] {
        ["ip", "netns", "exec", &self.0].map(str::to_owned)
    }

    /// Attaches to its TUN device.
    pub fn attach(&self) -> io::Result<Tun> {
        crate::process::open_tun(File::open(self.path())?, DEVICE).map(Tun)
    }

    fn path(&self) -> PathBuf {
        PathBuf::from("/run/netns").join(&self.0)
    }
}

impl Tun {
    /// Waits for the next IP packet that leaves the namespace, and returns its length.
    pub async fn receive(&self, packet: &mut [u8]) -> io::Result<usize> {
        self.0.async_io(Interest::READABLE, |mut file| file.read(packet)).await
    }

    /// Delivers an IP packet to the namespace, or drops it.
    pub fn send(&self, packet: &[u8]) {
        let _ = self.0.get_ref().write(packet);
    }
}

fn ip(arguments: &str) -> io::Result<()> {
    let output = Command::new("ip")
        .args(arguments.split(' '))
        .output()
        .map_err(|e| io::Error::other(format!("ip: {e}")))?;
    if output.status.success() {
        Ok(())
    } else {
        Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim()))
    }
}
