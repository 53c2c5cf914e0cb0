//! The processes of a development cluster: starting, finding, stopping.

use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::ops::Range;
use std::path::{Path, PathBuf};

use env::process::{self, Signal};
use env::{Disk, OpenMode, Random};
use types::limits::PROCESS_POLL_PERIOD;
use types::{Error, Result};

use super::DevCluster;
use super::layout::{DevLayout, NodePlan};
use crate::limits::DEV_STOP_TIMEOUT;

/// Our nodes' command lines are shorter than this.
const COMMAND_LINE_SIZE_MAX: usize = 64 * 1024;
/// Below Linux's ephemeral range, so no outgoing connection takes a stopped node's port.
const PORTS: Range<u16> = 10_000..32_768;
/// Number of log lines shown when a node exits unexpectedly.
const LOG_LINES: usize = 5;

impl DevCluster {
    /// The node's process, unless its pid has been reused.
    pub fn running(&self, node: &NodePlan) -> Option<u32> {
        node.pid.filter(|pid| self.has_argument(*pid, &node.config_file(&self.dir)))
    }

    /// Whether a process is running with this argument.
    pub(super) fn has_argument(&self, pid: u32, wanted: &Path) -> bool {
        let line =
            command_line(&*self.env.disk, pid).filter(|_| process::is_running(pid)).unwrap_or_default();
        line.split(|b| *b == 0).any(|arg| arg == wanted.as_os_str().as_encoded_bytes())
    }

    /// Waits until a new process shows its final command line. It is empty during `exec`, as it is for an
    /// exited process.
    pub(super) fn wait_for_exec(&self, pid: u32) {
        let is_starting = |line: Vec<u8>| line.is_empty() || line.starts_with(b"ip\0");
        while process::is_running(pid) && command_line(&*self.env.disk, pid).is_some_and(is_starting) {
            std::hint::spin_loop();
        }
    }

    /// Starts a node of the cluster if it is not running.
    pub(super) fn start(&self, node: &mut NodePlan, layout: &DevLayout) -> Result<()> {
        if self.running(node).is_some() {
            return Ok(());
        }
        let text = |path: PathBuf| {
            path.into_os_string()
                .into_string()
                .map_err(|path| Error::invalid(format!("{path:?} is not UTF-8")))
        };
        let (config, log) = (node.config_file(&self.dir), node.log_file(&self.dir));
        let args = ["node".into(), "--config".into(), text(config)?, "--log-file".into(), text(log.clone())?];
        let prefix = layout.wan.namespace(node.region).into_iter().flat_map(|namespace| namespace.prefix());
        let command = Vec::from_iter(prefix.chain([text(self.program.clone())?]).chain(args));
        let mut variables = self.variables.clone();
        if !layout.wan.regions.is_empty() {
            variables.push((net::DELAYS_VARIABLE, layout.delays_from(node.region)));
        }
        // Respect a value set by the user.
        if std::env::var_os(process::THREADS_VARIABLE).is_none() {
            let threads = thread_count(process::core_count(), layout.nodes.len());
            variables.push((process::THREADS_VARIABLE, threads.to_string()));
        }
        let pid = process::start_detached_with(command[0].as_ref(), &command[1..], &variables, &log)
            .map_err(|e| Error::from(e).context(format!("starting node {}", node.number)))?;
        node.pid = Some(pid);
        self.wait_for_exec(pid);
        Ok(())
    }

    /// Sends a signal, waits for the processes to exit, and kills any that do not.
    pub(super) async fn stop(&self, node: &mut NodePlan, signal: Signal) -> Result<()> {
        for signal in [signal, Signal::Kill] {
            let Some(pid) = self.running(node) else { break };
            process::signal(pid, signal);
            let deadline = env::time::now() + DEV_STOP_TIMEOUT;
            while self.running(node).is_some() && env::time::now() < deadline {
                env::time::sleep(PROCESS_POLL_PERIOD).await;
            }
        }
        if let Some(pid) = self.running(node) {
            return Err(Error::unavailable(format!(
                "node {} (process {pid}) did not exit when killed: its disk may be stuck",
                node.number
            )));
        }
        let deadline = env::time::now() + DEV_STOP_TIMEOUT;
        while node.pid.is_some_and(|pid| self.is_exiting(pid)) && env::time::now() < deadline {
            env::time::sleep(PROCESS_POLL_PERIOD).await;
        }
        node.pid = None;
        Ok(())
    }

    /// A process loses its command line early in its exit, but keeps its locks and ports until its last thread has gone.
    fn is_exiting(&self, pid: u32) -> bool {
        let threads = self.env.disk.read_dir(Path::new(&format!("/proc/{pid}/task"))).unwrap_or_default();
        command_line(&*self.env.disk, pid).is_some_and(|line| line.is_empty())
            && (threads.len() > 1 || process::is_running(pid))
    }

    /// The node's log so far; empty if it has none.
    pub fn log(&self, node: &NodePlan) -> String {
        let log = self.env.disk.read(&node.log_file(&self.dir)).unwrap_or_default();
        String::from_utf8_lossy(&log).into_owned()
    }

    /// The last lines of a node's log, which explain why it exited.
    pub fn log_tail(&self, node: &NodePlan) -> Vec<String> {
        let log = self.log(node);
        let lines: Vec<&str> = log.lines().collect();
        lines[lines.len().saturating_sub(LOG_LINES)..].iter().map(|line| (*line).to_owned()).collect()
    }

    /// The processes last started for all nodes, running or not.
    pub fn pids(&self) -> Vec<u32> {
        let nodes = self.layout().map(|layout| layout.nodes).unwrap_or_default();
        nodes.into_iter().filter_map(|node| node.pid).collect()
    }
}

/// Number of runtime threads per node. All nodes share the machine's cores, so with one thread per core in each node,
/// threads would spend their time waking and waiting for each other (with 8 nodes on 2 cores, a 1 GiB get took 10%
/// longer).
fn thread_count(cores: usize, nodes: usize) -> usize {
    (cores / nodes).max(1)
}

/// The arguments of a process, each NUL-terminated. Files in /proc do not report their length.
fn command_line(disk: &dyn Disk, pid: u32) -> Option<Vec<u8>> {
    let file = disk.open(Path::new(&format!("/proc/{pid}/cmdline")), OpenMode::Read).ok()?;
    let mut line = vec![0; COMMAND_LINE_SIZE_MAX];
    let len = file.read_at(&mut line, 0).ok()?;
    line.truncate(len);
    Some(line)
}

/// Finds loopback ports that are free for both TCP and UDP. `Unavailable` if there are too few.
pub(super) fn free_ports(random: &Random, count: usize) -> Result<Vec<u16>> {
    // Keep the sockets open until the end, so that no port is returned twice.
    let mut held = Vec::new();
    for _ in PORTS {
        if held.len() == count {
            return Ok(held.into_iter().map(|(port, _, _)| port).collect());
        }
        let port = PORTS.start + random.below(PORTS.len() as u64) as u16;
        let sockets =
            (TcpListener::bind((Ipv4Addr::LOCALHOST, port)), UdpSocket::bind((Ipv4Addr::LOCALHOST, port)));
        if let (Ok(tcp), Ok(udp)) = sockets {
            held.push((port, tcp, udp));
        }
    }
    Err(Error::unavailable(format!(
        "cannot find {count} free ports in {PORTS:?}: stop the programs that use them"
    )))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use env::disk::RealDisk;

    use super::*;

    #[test]
    fn ports_are_free_and_different() {
        let ports: BTreeSet<u16> = free_ports(&Random::seeded(1), 16).unwrap().into_iter().collect();
        assert_eq!(ports.len(), 16);
        assert!(ports.iter().all(|port| PORTS.contains(port)));
    }

    #[test]
    fn nodes_share_the_cores_and_each_has_a_thread() {
        assert_eq!(
            [(2, 8), (8, 8), (64, 8), (4, 3)].map(|(cores, nodes)| thread_count(cores, nodes)),
            [1, 1, 8, 1]
        );
    }

    #[test]
    fn a_process_is_known_by_its_command_line() {
        let line = command_line(&RealDisk, std::process::id()).unwrap();
        let first = std::env::args_os().next().unwrap();
        assert!(line.starts_with(first.as_encoded_bytes()));
        assert_eq!(command_line(&RealDisk, u32::MAX), None);
    }
}
