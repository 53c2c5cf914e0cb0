//! Gives a team folder another name, also in the homes that still have it under the former one.

use access::{Action, authorize};
use futures::future::join_all;
use net::Caller;
use proto::drive::Locate;
use proto::map::PartitionKind;
use proto::namespace::{Expect, FetchNamespace, HIDDEN_DIR, Op};
use proto::people::{AccountEdit, PeopleChange};
use proto::roster::{
    AccountKind, ListPeople, PeopleFilter, PeopleSelection, PersonPage, PersonRecord, RenameTeam,
};
use proto::shares::ListMounts;
use proto::sharing::NameFolder;
use types::{Error, ErrorKind, Name, NamespaceId, Path, Result, counted, numbered, reason};

use super::super::audit::actor;
use super::super::sign_in::check_label;
use super::{Teams, newest};
use crate::limits::{PLACE_TRY_COUNT_MAX, PLACING_COUNT_MAX};

/// A folder, what it was called, and its new name.
struct Renaming {
    folder: NamespaceId,
    former: [String; 2],
    name: String,
}

/// The names that a folder is given in a home, until one is free.
fn candidates(name: &str) -> impl Iterator<Item = String> {
    (1..=PLACE_TRY_COUNT_MAX)
        .map(move |number| if number == 1 { name.to_owned() } else { numbered(name, number) })
}

impl Teams {
    /// The account gets its name last, so that a repeated request still knows the former one.
    pub(in crate::server) async fn rename(
        &self,
        caller: &Caller,
        RenameTeam(login, name): RenameTeam,
    ) -> Result<()> {
        authorize(caller.who(), Action::AdministerCluster)?;
        check_label(&name)?;
        if Name::parse(&name)?.as_str() == HIDDEN_DIR {
            return Err(Error::invalid(format!("{HIDDEN_DIR} is reserved: choose another name")));
        }
        let PersonRecord { info, profile, .. } = self.person(&login).await?;
        let Some(folder) = profile.folder.filter(|_| profile.kind == AccountKind::Team) else {
            return Err(Error::invalid(format!(
                "{login} has no team folder: see `cloudsync admin team list`"
            )));
        };
        let (slot, view) = (folder.slot(), newest(folder));
        let inode = self.server.ask_slot(slot, &FetchNamespace { view }).await?.root;
        let own = self.server.ask_slot(slot, &Locate { view, inode }).await?.name;
        let renaming = Renaming { folder, former: [info.name, own], name: name.clone() };
        self.rename_in(info.home, &renaming).await?;
        self.server.ask_slot(slot, &NameFolder(folder, name.clone())).await?;
        let mut refusals = Vec::new();
        for homes in self.homes_with(folder).await?.chunks(PLACING_COUNT_MAX) {
            let renames = Vec::from_iter(homes.iter().map(|home| self.rename_in(*home, &renaming)));
            for outcome in join_all(renames).await {
                match outcome {
                    Err(e) if e.is_transient() => return Err(e),
                    outcome => refusals.extend(outcome.err()),
                }
            }
        }
        let partition = self.server.login_partition(&login);
        let edits = vec![AccountEdit::Describe { name: Some(name), email: None }];
        let describe = PeopleChange::EditAccount { login, action: "account.describe".to_owned(), edits };
        self.server.change_people(partition, actor(caller), describe).await?;
        let Some(first) = refusals.first() else { return Ok(()) };
        let (members, cause) = (counted(refusals.len() as u64, "member"), first.message());
        let text = format!("it is renamed, except for {members} who must do that themselves: {cause}");
        Err(Error::conflict(text).because(reason::team_partly_renamed()))
    }

    /// The homes that a team folder was put in.
    async fn homes_with(&self, folder: NamespaceId) -> Result<Vec<NamespaceId>> {
        let (partitions, mut homes) =
            (Vec::from_iter(self.server.map().of_kind(PartitionKind::Tree)), Vec::new());
        for partition in partitions {
            let mut filter = PeopleFilter::default();
            loop {
                let list = ListPeople { partition, selection: PeopleSelection::Page(filter.clone()) };
                let PersonPage(mut people, next) = self.server.ask_partition(partition, &list).await?;
                people.retain(|person| person.profile.placed.contains(&folder));
                homes.extend(people.iter().map(|person| person.info.home));
                if next <= filter.after {
                    break;
                }
                filter.after = next;
            }
        }
        Ok(homes)
    }

    /// A name that somebody has chosen for it stays.
    async fn rename_in(&self, home: NamespaceId, renaming: &Renaming) -> Result<()> {
        let mounts = match self.server.ask_slot(home.slot(), &ListMounts { view: newest(home) }).await {
            // Its account was erased.
            Err(e) if e.kind() == ErrorKind::NotFound => return Ok(()),
            found => found?.mounts,
        };
        for (target, source) in mounts {
            let Some((last, above)) = source.names().split_last() else { continue };
            let is_former = |former: &String| candidates(former).any(|name| name == last.as_str());
            if target != renaming.folder || !renaming.former.iter().any(is_former) {
                continue;
            }
            let target =
                self.free_path(home, (&source, Path::try_from(above.to_vec())?), &renaming.name).await?;
            if target != source {
                let (expect, replace) = (Expect::Any, Expect::Absent);
                self.write(home, vec![Op::Rename { source, expect, target, replace }]).await?;
            }
        }
        Ok(())
    }

    /// Where an entry of a folder goes when it gets this name.
    async fn free_path(&self, home: NamespaceId, (own, above): (&Path, Path), name: &str) -> Result<Path> {
        for name in Vec::from_iter(candidates(name)) {
            let path = above.join(Name::parse(&name)?)?;
            if path == *own || self.find(home, &path).await?.is_none() {
                return Ok(path);
            }
        }
        Err(Error::exists(format!("{name} is taken, also with a number")))
    }
}
