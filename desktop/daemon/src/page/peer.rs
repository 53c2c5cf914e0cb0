//! Tells whether another user of this machine is at the other end of a loopback connection.
//!
//! Linux shows every command line to every user, so one of them could use a one-time address before the browser does.

use std::path::Path;

use env::{Disk, OpenMode};

use crate::limits::SYNC_SOCKET_TABLE_SIZE_MAX;

const ESTABLISHED: &str = "01";
const LISTENING: &str = "0A";
const ROOT: &str = "0";

/// Whether a connection from port `peer` to our port `own` may be another user's. False on a system that has no
/// table of sockets.
pub fn is_stranger(disk: &dyn Disk, own: u16, peer: u16) -> bool {
    if !cfg!(target_os = "linux") {
        return false;
    }
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|path| read_table(disk, Path::new(path)));
    tables.iter().any(|table| !table.is_empty()) && !is_own(&tables.concat(), own, peer)
}

/// The kernel gives these files no size, so they are read to their end.
fn read_table(disk: &dyn Disk, path: &Path) -> String {
    let Ok(file) = disk.open(path, OpenMode::Read) else { return String::new() };
    let (mut table, mut page) = (Vec::new(), [0; 4096]);
    while table.len() < SYNC_SOCKET_TABLE_SIZE_MAX
        && let Ok(count @ 1..) = file.read_at(&mut page, table.len() as u64)
    {
        table.extend(&page[..count]);
    }
    String::from_utf8_lossy(&table).into_owned()
}

/// Root counts as this user: it can read the secret anyway, and runs the relays of some containers.
fn is_own(table: &str, own: u16, peer: u16) -> bool {
    let owners = |local: u16, remote: u16, state: &str| -> Vec<&str> {
        let (local, remote) = (format!(":{local:04X}"), format!(":{remote:04X}"));
        let rows =
            table.lines().map(|row| row.split_whitespace().collect::<Vec<_>>()).filter(|row| row.len() > 7);
        let found =
            rows.filter(|row| row[1].ends_with(&local) && row[2].ends_with(&remote) && row[3] == state);
        found.map(|row| row[7]).collect()
    };
    // Anybody may use the same ports on another loopback address, so every match must agree.
    let users = [owners(own, 0, LISTENING), owners(peer, own, ESTABLISHED)];
    let mut others = users.iter().flatten().filter(|user| **user != ROOT);
    let is_one_user =
        others.next().is_none_or(|first| users[0].contains(first) && others.all(|user| user == first));
    is_one_user && users.iter().all(|found| !found.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_listeners_user_and_root_are_trusted() {
        let row = |local, remote, state, user| format!("0: {local} {remote} {state} 0:0 00:0 0 {user} 0 1\n");
        let listener = |user| row("0100007F:0050", "00000000:0000", LISTENING, user);
        let client = |state, user| row("0100007F:1000", "0100007F:0050", state, user);
        for (table, want) in [
            (listener(1000) + &client(ESTABLISHED, 1000), true),
            (listener(1000) + &client(ESTABLISHED, 0), true),
            (listener(1000) + &client(ESTABLISHED, 1001), false),
            (listener(0) + &client(ESTABLISHED, 1001), false),
            (listener(1000) + &listener(1001) + &client(ESTABLISHED, 1001), false),
            (listener(1000) + &client("06", 0), false),
            (listener(1000), false),
        ] {
            assert_eq!(is_own(&table, 0x50, 0x1000), want, "{table}");
        }
    }
}
