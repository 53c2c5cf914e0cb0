//! Remembers a cluster's nodes between runs, so that a credential file outlives the nodes that it names.
//!
//! Owns: which nodes are remembered, where, and the order in which they are tried.
//! Knows nothing of: connections. It never writes the credential file, which may be read-only, belong to another user,
//! or be replaced by a sign-in at any moment.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use env::Env;

use crate::cluster::Cluster;
use crate::limits::{KNOWN_NODE_COUNT_MAX, MAP_POLL_PERIOD, MAP_POLL_PERIOD_MAX};
use crate::seeds::{merge, own_entry_points};

/// The nodes last seen with one credential file. They are hints: a list that is missing or damaged is ignored.
#[derive(Clone, Debug)]
pub struct KnownNodes {
    env: Env,
    /// The list is kept in the first of these files that can be written.
    paths: Vec<PathBuf>,
    /// Ties the list to the credentials and their endpoints. Whoever points them at a restored copy of the
    /// cluster must not be led back to the original.
    fingerprint: String,
    /// The addresses in the credential file.
    written: Vec<SocketAddr>,
}

impl KnownNodes {
    /// The list for the credentials at `path`, which `key` identifies and which have the `written` addresses.
    pub(crate) fn new(
        env: &Env,
        key: &str,
        written: Vec<SocketAddr>,
        path: &Path,
        spare_dir: Option<&Path>,
    ) -> Self {
        let fingerprint = blake3::hash(key.as_bytes()).to_hex()[..32].to_owned();
        let mut beside = path.as_os_str().to_owned();
        beside.push(".nodes");
        let paths = [beside.into()].into_iter().chain(spare_dir.map(|dir| dir.join(&fingerprint))).collect();
        Self { env: env.clone(), paths, fingerprint, written }
    }

    /// `given` and the remembered nodes, in the order to try them.
    pub fn seeds(&self, given: &[SocketAddr]) -> Vec<SocketAddr> {
        merge(given, &self.lists().concat())
    }

    /// Saves the nodes now, and after every change for as long as the cluster is in use.
    pub fn follow(self, cluster: &Arc<Cluster>) {
        let (mut maps, region, cluster) = (cluster.watch_map(), cluster.region(), Arc::downgrade(cluster));
        let saved = self.lists().into_iter().next().unwrap_or_default();
        let mut latest = own_entry_points(&maps.borrow_and_update(), (region, &self.env.random), &saved);
        let mut period = MAP_POLL_PERIOD;
        self.save(&latest);
        env::task::spawn(async move {
            loop {
                match env::time::timeout(period, maps.changed()).await {
                    Ok(Ok(())) => {
                        let known = self.clone();
                        let nodes =
                            own_entry_points(&maps.borrow_and_update(), (region, &self.env.random), &latest);
                        if nodes != latest {
                            (latest, period) = (nodes.clone(), MAP_POLL_PERIOD);
                        }
                        let save = move || {
                            known.save(&nodes);
                            Ok(())
                        };
                        let _ = env::task::blocking(save).await; // Fails only when the process exits.
                    }
                    Ok(Err(_)) => return,
                    // A client whose requests all succeed has no other reason to fetch the map.
                    Err(_) => match cluster.upgrade() {
                        Some(cluster) if cluster.is_kept_informed() => {}
                        Some(cluster) => {
                            period = MAP_POLL_PERIOD_MAX.min(period * 2);
                            Box::pin(cluster.poll_map()).await;
                        }
                        None => return,
                    },
                }
            }
        });
    }

    /// Deletes the list on sign-out.
    pub fn forget(&self) {
        for path in &self.paths {
            let _ = self.env.disk.remove_file(path); // It may never have been written.
        }
    }

    /// Of two processes that save at once, either may win. If nothing can be written, the next run starts from
    /// the credential file.
    fn save(&self, nodes: &[SocketAddr]) {
        let (disk, lists) = (&self.env.disk, self.lists());
        let is_in_file = lists.is_empty() && nodes.iter().all(|node| self.written.contains(node));
        if is_in_file || lists.iter().any(|list| list == nodes) {
            return;
        }
        let lines = Vec::from_iter(nodes.iter().map(SocketAddr::to_string));
        let text = format!("{}\n{}\n", self.fingerprint, lines.join("\n"));
        for path in &self.paths {
            let created = path.parent().map_or(Ok(()), |dir| disk.create_dir_all(dir));
            if created.and_then(|()| disk.write_atomic(path, text.as_bytes())).is_ok() {
                return;
            }
        }
    }

    fn lists(&self) -> Vec<Vec<SocketAddr>> {
        let read = |path: &PathBuf| {
            let text = String::from_utf8(self.env.disk.read(path).ok()?).ok()?;
            let lines = text.strip_prefix(&self.fingerprint)?.split_whitespace();
            lines.take(KNOWN_NODE_COUNT_MAX).map(|line| line.parse().ok()).collect()
        };
        self.paths.iter().filter_map(read).collect()
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;

    use super::*;
    use crate::{CredentialFile, StoredCredentials};

    fn nodes<const N: usize>(numbers: [u8; N]) -> Vec<SocketAddr> {
        numbers.map(|number| SocketAddr::from(([10, 0, 0, number], 7400))).into()
    }

    fn known(env: &Env, path: &str, endpoints: Vec<SocketAddr>) -> KnownNodes {
        let file = CredentialFile { endpoints, identity: "PEM".into(), token: None };
        StoredCredentials::from(file).known_nodes(env, Path::new(path), Some(Path::new("/state/nodes")))
    }

    #[test]
    fn the_next_run_finds_the_nodes_that_replaced_the_first() {
        let env = Env::simulated(1);
        let ann = || known(&env, "/ann.cred", nodes([1]));
        ann().save(&nodes([1]));
        assert!(!env.disk.exists(Path::new("/ann.cred.nodes")), "there is nothing to remember");
        ann().save(&nodes([2, 1, 3]));
        assert_eq!(ann().seeds(&nodes([1])), nodes([1, 2, 3]));
        ann().save(&nodes([2, 3]));
        assert_eq!(ann().seeds(&nodes([1])), nodes([2, 3, 1]));
        let text = String::from_utf8(env.disk.read(Path::new("/ann.cred.nodes")).unwrap()).unwrap();
        expect![[r#"
            ebcfeac69e47816e8eeb81ceed1f03ee
            10.0.0.2:7400
            10.0.0.3:7400
        "#]]
        .assert_eq(&text);
        ann().forget();
        assert_eq!(ann().seeds(&nodes([1])), nodes([1]));
    }

    #[test]
    fn edited_endpoints_and_damage_discard_the_list() {
        let env = Env::simulated(1);
        let ann = known(&env, "/ann.cred", nodes([1]));
        ann.save(&nodes([1, 2]));
        assert_eq!(known(&env, "/ann.cred", nodes([9])).seeds(&nodes([9])), nodes([9]));
        for text in [String::new(), format!("{}\n10.0.", ann.fingerprint)] {
            env.disk.write_atomic(Path::new("/ann.cred.nodes"), text.as_bytes()).unwrap();
            assert_eq!(ann.seeds(&nodes([1])), nodes([1]));
        }
        ann.save(&nodes([1, 2]));
        assert_eq!(ann.seeds(&nodes([1])), nodes([1, 2]));
    }

    #[test]
    fn a_place_that_cannot_be_written_is_replaced_by_the_spare() {
        let env = Env::simulated(1);
        env.disk.write_atomic(Path::new("/file"), b"").unwrap();
        let ann = known(&env, "/file/ann.cred", nodes([1]));
        ann.save(&nodes([2]));
        assert_eq!(env.disk.read_dir(Path::new("/state/nodes")).unwrap().len(), 1);
        assert_eq!(ann.seeds(&nodes([1])), nodes([2, 1]));
    }
}
