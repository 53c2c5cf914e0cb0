//! Reports the process's state to systemd through `sd_notify`.

use std::ffi::OsStr;
use std::io;
#[cfg(target_os = "linux")]
use std::os::{
    linux::net::SocketAddrExt, unix::ffi::OsStrExt, unix::net::SocketAddr, unix::net::UnixDatagram,
};
use std::time::Duration;

/// Names the supervisor's socket: a path, or `@` and an abstract name.
const SOCKET_VARIABLE: &str = "NOTIFY_SOCKET";
/// The watchdog timeout in microseconds.
const WATCHDOG_VARIABLE: &str = "WATCHDOG_USEC";

/// A notification to the supervisor.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SupervisorEvent {
    /// The process is ready to serve.
    Ready,
    /// A watchdog keep-alive.
    Alive,
    /// The process is shutting down.
    Stopping,
}

/// Notifies the supervisor, if there is one.
pub fn notify(event: SupervisorEvent) -> io::Result<()> {
    match std::env::var_os(SOCKET_VARIABLE) {
        Some(socket) => notify_at(&socket, event),
        None => Ok(()),
    }
}

#[cfg(not(target_os = "linux"))]
fn notify_at(_: &OsStr, _: SupervisorEvent) -> io::Result<()> {
    Ok(())
}

#[cfg(target_os = "linux")]
fn notify_at(socket: &OsStr, event: SupervisorEvent) -> io::Result<()> {
    let address = match socket.as_bytes().strip_prefix(b"@") {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(socket)?,
    };
    let line: &[u8] = match event {
        SupervisorEvent::Ready => b"READY=1",
        SupervisorEvent::Alive => b"WATCHDOG=1",
        SupervisorEvent::Stopping => b"STOPPING=1",
    };
    UnixDatagram::unbound()?.send_to_addr(line, &address).map(drop)
}

/// Sends keep-alives at twice the rate that the watchdog requires.
pub async fn send_keepalives() {
    let micros = std::env::var(WATCHDOG_VARIABLE).ok().and_then(|text| text.parse().ok());
    let Some(period) =
        micros.filter(|micros| *micros > 1).map(|micros: u64| Duration::from_micros(micros / 2))
    else {
        return;
    };
    loop {
        let _ = notify(SupervisorEvent::Alive); // On failure, the watchdog acts by itself.
        crate::time::sleep(period).await;
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;
    use crate::testing::temp_dir;

    /// Receives one datagram.
    fn receive_one(socket: &UnixDatagram) -> String {
        let mut bytes = [0; 64];
        let len = socket.recv(&mut bytes).unwrap();
        String::from_utf8(bytes[..len].to_vec()).unwrap()
    }

    #[test]
    fn both_kinds_of_socket_reach_the_supervisor() {
        let dir = temp_dir();
        let path = dir.join("notify");
        let abstract_name = format!("cloudsync-test-{}", std::process::id());
        let address = SocketAddr::from_abstract_name(&abstract_name).unwrap();
        for (socket, name) in [
            (UnixDatagram::bind(&path).unwrap(), path.into_os_string()),
            (UnixDatagram::bind_addr(&address).unwrap(), format!("@{abstract_name}").into()),
        ] {
            for (event, want) in [
                (SupervisorEvent::Ready, "READY=1"),
                (SupervisorEvent::Alive, "WATCHDOG=1"),
                (SupervisorEvent::Stopping, "STOPPING=1"),
            ] {
                notify_at(&name, event).unwrap();
                assert_eq!(receive_one(&socket), want);
            }
        }
        assert!(notify_at(OsStr::new("/nowhere/notify"), SupervisorEvent::Ready).is_err());
    }
}
