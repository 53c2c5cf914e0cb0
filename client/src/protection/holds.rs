//! Named legal holds. Administrators only.

use proto::holds::{ChangeHold, Destruction, FindObstacles, ListHolds, NamedHold, former_owner_hold};
use types::{Error, NamespaceId, Result};

use crate::cluster::Cluster;

impl Cluster {
    /// Adds a hold, which without a name is named by its reason. On a home, it covers all that its person owns, now
    /// and later.
    pub async fn place_hold(&self, id: NamespaceId, name: Option<&str>, reason: &str) -> Result<()> {
        self.change_hold(id, name, Some(reason)).await
    }

    /// Lifts one of the holds that were placed on a namespace, and returns it. Only a sole hold needs no name.
    pub async fn lift_hold(&self, id: NamespaceId, name: Option<&str>) -> Result<NamedHold> {
        let all = self.list_holds().await?;
        let chosen = choose(&all, id, name)?;
        // The chosen one goes last, so that an interrupted call can be repeated.
        let mut lifted = companions(&all, chosen);
        lifted.push(chosen);
        for hold in lifted {
            self.change_hold(hold.held.id, Some(hold.name.as_str()), None).await?;
        }
        Ok(chosen.clone())
    }

    /// Each hold, once for the namespace that it was placed on and once for each shared folder in that.
    pub async fn list_holds(&self) -> Result<Vec<NamedHold>> {
        let list = move |partition| async move { self.ask(partition, &ListHolds(partition)).await };
        self.list_between_moves(|| self.list_trees(list)).await
    }

    /// A sentence for each of the first holds, locks and alarms that stand in the way.
    pub async fn find_obstacles(&self, what: &Destruction) -> Result<Vec<String>> {
        let find = move |partition| async move {
            Ok(self.ask_slowly(partition, &FindObstacles(partition, what.clone())).await?.0)
        };
        self.list_between_moves(|| self.list_trees(find)).await
    }

    async fn change_hold(
        &self,
        namespace: NamespaceId,
        name: Option<&str>,
        reason: Option<&str>,
    ) -> Result<()> {
        let (name, reason) = (name.map(str::to_owned), reason.map(str::to_owned));
        self.ask_slowly(
            namespace.slot(),
            &ChangeHold { namespace, name, reason, reserved: Default::default() },
        )
        .await
    }
}

fn choose<'a>(all: &'a [NamedHold], id: NamespaceId, name: Option<&str>) -> Result<&'a NamedHold> {
    let is_meant = |hold: &&NamedHold| {
        hold.held.id == id && hold.placed_on == id && name.is_none_or(|name| hold.name == name)
    };
    let own = Vec::from_iter(all.iter().filter(is_meant));
    let Some(first) = own.first().copied() else {
        let which = name.map(|name| format!(" {name:?}")).unwrap_or_default();
        return Err(Error::not_found(format!(
            "it has no legal hold{which} of its own: see `cloudsync admin hold list`"
        )));
    };
    if own.iter().all(|hold| hold.name == first.name) {
        return Ok(first);
    }
    let names = Vec::from_iter(own.iter().map(|hold| format!("{:?}", hold.name))).join(", ");
    Err(Error::invalid(format!("it has the legal holds {names}: choose one with --name")))
}

/// What goes with a person's hold: its copies from before level 16, and with their last hold, those on what they have
/// given away.
fn companions<'a>(all: &'a [NamedHold], chosen: &NamedHold) -> Vec<&'a NamedHold> {
    let Some(login) = &chosen.person else { return Vec::new() };
    let is_last = all.iter().all(|hold| hold.person != chosen.person || hold.name == chosen.name);
    let is_copy = |hold: &NamedHold| {
        chosen.is_unnamed
            && hold.is_unnamed
            && hold.name == chosen.name
            && hold.held.owner == chosen.held.owner
    };
    let others = all.iter().filter(|hold| hold.placed_on == hold.held.id && hold.person.is_none());
    others.filter(|hold| is_copy(hold) || (is_last && hold.name == former_owner_hold(login))).collect()
}
