//! Brings out what earlier releases have put in the home of a team's account, where no member saw it.

use proto::audit::Actor;
use proto::drive::Leaving;
use proto::namespace::{DirRef, Expect, HIDDEN_DIR, ListDir, Op, OrderBy};
use proto::people::PeopleChange;
use proto::shares::{CloseFolder, ListMounts};
use tracing::warn;
use types::{Login, Name, NamespaceId, Path, Result};

use super::{Teams, newest};

/// What the folder is called in the team's.
const RECOVERED: &str = "Recovered";

impl Teams {
    /// Gathers it in a closed folder without members, so that nobody gains a right to read. That moves into the team's
    /// folder, unless the two are in different slots. It can be repeated. For the leader of the account's slot.
    pub(in crate::server) async fn recover(&self, team: &Login, folder: NamespaceId) -> Result<()> {
        let home = self.person(team).await?.info.home;
        let gathered = Path::root().join(Name::parse(&format!("{RECOVERED} from {team}"))?)?;
        let strays = self.strays(home, folder, &gathered).await?;
        if strays.is_empty() && self.find(home, &gathered).await?.is_none() {
            return Ok(());
        }
        let namespace = self.make_shared(home, gathered.clone()).await?;
        let close = PeopleChange::CloseFolder(CloseFolder { namespace, is_closed: true });
        let by = Actor { who: format!("node/{}", self.server.node), from: None };
        if !strays.is_empty() {
            self.server.change_people(self.server.partition_of(home), by, close).await?;
        }
        let bring = |path: &Path, target| {
            let source = Leaving::Entry(path.clone(), Expect::Any);
            vec![Op::MoveFrom { from: home, source, target, replace: Expect::Absent }]
        };
        for path in strays {
            self.write(namespace, bring(&path, path.clone())).await?;
        }
        if folder.slot() == home.slot() {
            let target = self.free_path(folder, (&gathered, Path::root()), RECOVERED).await?;
            self.write(folder, bring(&gathered, target)).await?;
        } else {
            warn!(%team, "files that no member has seen are in id:{namespace}: give somebody access to it");
        }
        Ok(())
    }

    /// All at the top of the home that does not lead to the team's folder.
    async fn strays(&self, home: NamespaceId, folder: NamespaceId, gathered: &Path) -> Result<Vec<Path>> {
        let (slot, view) = (home.slot(), newest(home));
        let mut mounts = self.server.ask_slot(slot, &ListMounts { view }).await?.mounts;
        mounts.retain(|(target, _)| *target == folder);
        let (dir, order) = (DirRef::Path(Path::root()), OrderBy::Name);
        let (mut list, mut found) =
            (ListDir { view, dir, order, descending: false, after: None, limit: u32::MAX }, Vec::new());
        loop {
            let page = self.server.ask_slot(slot, &list).await?;
            for entry in page.entries.iter().filter(|entry| entry.name != HIDDEN_DIR) {
                let path = Path::root().join(Name::parse(&entry.name)?)?;
                if path != *gathered && mounts.iter().all(|(_, mount)| !mount.is_within(&path)) {
                    found.push(path);
                }
            }
            list.after = page.next;
            if list.after.is_none() {
                return Ok(found);
            }
        }
    }
}
