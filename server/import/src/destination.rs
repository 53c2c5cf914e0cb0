//! Finds the account or the team folder that a directory or a bucket goes to.

use std::sync::Arc;

use proto::accounts::{AccountInfo, AccountState};
use proto::import::{ImportKey, NoteSelection};
use proto::roster::{AccountKind, PeopleFilter, PersonRecord, folded};
use types::{Error, Result, TenantId, printable};

use crate::keys::NoteKind;
use crate::ledger::Ledger;
use crate::pass::Pass;

/// A directory's notes; `None` for another source. `Conflict` for an ordinary pass after the cut-over.
pub async fn of_directory(pass: &Pass) -> Result<Option<Arc<Ledger>>> {
    let options = &pass.options;
    let ledger = match (pass.source.is_directory(), &options.team, options.users.first()) {
        (false, None, _) if !options.cuts_over => return Ok(None),
        (true, Some(name), _) => team(pass, name).await?,
        (true, None, Some(user)) => Ledger::new(pass, account(pass, user).await?),
        _ => return Err(Error::invalid("only a directory takes --team and --cut-over")),
    };
    let is_over = !ledger.list(NoteSelection::Keys(vec![cut_over_key(pass)])).await?.is_empty();
    match is_over && pass.applies() && !options.cuts_over {
        true => {
            Err(Error::conflict("this directory was cut over: to carry its later changes, add --cut-over"))
        }
        false => Ok(Some(ledger)),
    }
}

/// The note that a directory has once its move is finished.
pub fn cut_over_key(pass: &Pass) -> ImportKey {
    pass.key(NoteKind::CutOver, &())
}

/// A person or a service. Nobody would see what went to a team's own account.
pub async fn account(pass: &Pass, user: &str) -> Result<AccountInfo> {
    let missing = || {
        Error::not_found(format!("there is no account {}: see `cloudsync admin user list`", printable(user)))
    };
    let login = pass.cluster.find_named(user).await?.ok_or_else(missing)?;
    let PersonRecord { info, profile, .. } = pass.cluster.fetch_person(&login).await?;
    match profile.kind {
        AccountKind::Team => Err(Error::invalid(format!(
            "{login} is a team, and no member would see these files: import a directory with --team \"{}\"",
            printable(&info.name)
        ))),
        _ => Ok(info),
    }
}

/// Finds a team by its name, or else by its account.
async fn team(pass: &Pass, name: &str) -> Result<Arc<Ledger>> {
    let mut filter = PeopleFilter::default();
    filter.kind = Some(AccountKind::Team);
    let mut teams = pass.cluster.list_people(&filter).await?;
    teams.retain(|it| it.info.state == AccountState::Active);
    let named =
        teams.iter().find(|it| it.info.tenant == TenantId::FIRST && folded(&it.info.name) == folded(name));
    let found = named.or_else(|| teams.iter().find(|it| it.info.login.as_str() == name));
    match found.and_then(|it| Some((it.info.clone(), it.profile.folder?))) {
        Some((info, folder)) => Ok(Ledger::of(pass, info, folder)),
        None => Err(Error::not_found(format!(
            "there is no team folder {}: see `cloudsync admin team list`",
            printable(name)
        ))),
    }
}
