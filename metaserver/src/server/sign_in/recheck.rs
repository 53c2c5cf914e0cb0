//! Asks the identity provider about its accounts again, in the partitions that this node leads.
//!
//! Owns: when an account is suspended. A provider that cannot be asked suspends nobody.
//! Knows nothing of: OpenID Connect.

use std::sync::Arc;

use bytes::Bytes;
use chunk::sealed::seal_secret;
use proto::accounts::{AccountInfo, AccountState};
use proto::archive::FetchRestores;
use proto::audit::Actor;
use proto::groups::group_slot;
use proto::map::ROOT;
use proto::people::PeopleChange;
use proto::provider::{FollowProvider, ProviderChange, RefreshToken, Subject};
use proto::roster::{DirectoryFeed, Provision, RosterStep};
use raft::{Group, State};
use tracing::warn;
use tree::namespace::{self, LinkRow};
use types::{Error, GroupName, Login, Millis, Result, TenantId};

use super::SignIns;
use crate::limits::{NODE_WATCH_PERIOD, RECHECK_ROUND_COUNT, UNCONFIRMED_MS_MAX};
use crate::provider::ProviderConfig;

/// What a linked account needs.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Due {
    /// The provider is asked, with this encrypted token.
    Question(Bytes),
    /// Its time for a sign-in begins.
    Deadline,
    /// That time has passed.
    Suspension,
}

/// `feed` is the directory that has the account, if that is still in use.
fn due(link: &LinkRow, feed: Option<DirectoryFeed>, config: &ProviderConfig, now: Millis) -> Option<Due> {
    // A token is never shown to another provider.
    let is_ours = link.subject.as_ref()?.issuer == config.issuer;
    let age = now.since(link.confirmed);
    match (feed, link.token.clone().filter(|_| is_ours)) {
        (Some(DirectoryFeed::Ldap), _) | (Some(DirectoryFeed::Scim), None) => None,
        (_, Some(token)) => (age >= config.period.as_millis() as u64).then_some(Due::Question(token)),
        (_, None) if link.confirmed == Millis(0) => Some(Due::Deadline),
        (_, None) => (age > UNCONFIRMED_MS_MAX).then_some(Due::Suspension),
    }
}

/// The encryption context of a refresh token.
fn token_purpose(login: &Login) -> String {
    format!("refresh token of {login}")
}

fn hash_of(groups: &[GroupName]) -> u64 {
    let hash = blake3::hash(Vec::from_iter(groups.iter().map(GroupName::as_str)).join(" ").as_bytes());
    u64::from_le_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"))
}

impl SignIns {
    pub(super) fn seal_token(&self, tenant: TenantId, login: &Login, token: &RefreshToken) -> Result<Bytes> {
        let keys = self.keys.unlocked()?;
        let sealed = seal_secret(keys.current(tenant)?, &token_purpose(login), token.0.as_bytes());
        Ok(sealed)
    }

    pub(in super::super) async fn recheck_accounts(self: Arc<Self>) {
        let Ok(period) = self.provider().map(|provider| provider.config().period) else { return };
        let mut last = env::time::now();
        while !self.server.is_retired() {
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if last.elapsed() < period / RECHECK_ROUND_COUNT {
                continue;
            }
            last = env::time::now();
            for group in self.server.led_trees() {
                if let Err(e) = Box::pin(self.recheck_partition(&group)).await {
                    warn!("not all accounts were checked with the identity provider: {e}");
                }
            }
        }
    }

    /// One account's failure does not keep the others from being checked, unless nobody answers.
    async fn recheck_partition(&self, group: &Arc<Group>) -> Result<()> {
        // A rehearsal would use up the tokens of the cluster that it is a copy of.
        let is_restored = self.server.map().epoch.is_restored();
        if is_restored && self.server.ask_partition(ROOT, &FetchRestores).await?.is_rehearsal {
            return Ok(());
        }
        let (mut after, mut outcome) = (None::<Login>, Ok(()));
        loop {
            let read = move |state: &State| namespace::list_accounts(state, after.as_ref());
            let page = self.server.read_newest(group, read).await?;
            for account in page.accounts {
                if let Err(e) = self.recheck(group, &account).await {
                    self.provider()?.reach().await?;
                    outcome = Err(e.context(account.login.as_str()));
                }
            }
            after = page.next;
            if after.is_none() || self.server.is_retired() {
                return outcome;
            }
        }
    }

    async fn recheck(&self, group: &Arc<Group>, account: &AccountInfo) -> Result<()> {
        // A token may work only once, so only the leader, who can store the next one, uses it.
        if account.state != AccountState::Active || !group.is_leader() {
            return Ok(());
        }
        let (provider, login) = (self.provider()?, account.login.clone());
        let link = group.read(|state| namespace::link(state, &login))?;
        let Some(subject) = link.subject.clone() else { return Ok(()) };
        let source = group.read(|state| namespace::person(state, &login))?.profile.source;
        let feed =
            source.map(|it| it.feed).filter(|feed| *feed != DirectoryFeed::Ldap || self.has_directory());
        let confirmed = link.confirmed;
        let change = match due(&link, feed, provider.config(), self.server.env.clock.wall()) {
            None => return Ok(()),
            Some(Due::Question(sealed)) => self.ask_about(account, &link, &subject, &sealed).await?,
            Some(Due::Deadline) => {
                ProviderChange::Confirm { login, renews: Some(confirmed), token: None, groups: 0 }
            }
            Some(Due::Suspension) => {
                provider.reach().await?;
                ProviderChange::Suspend { login, confirmed }
            }
        };
        let by = Actor { who: subject.provider(), from: None };
        let changed = self.server.change_people(group.id(), by, PeopleChange::Provider(change)).await?;
        if changed.about.is_empty() {
            return Ok(());
        }
        self.revoker.publish_revocations(group.id(), &changed).await?;
        let count = Provision(account.tenant, RosterStep::NoteRemovals(1, false));
        self.server.ask_slot(count.slot(), &count).await.map(drop)
    }

    /// Has the account follow its groups, and returns what to record of the provider's answer.
    async fn ask_about(
        &self,
        account: &AccountInfo,
        link: &LinkRow,
        subject: &Subject,
        sealed: &[u8],
    ) -> Result<ProviderChange> {
        let (login, tenant, mut groups) = (account.login.clone(), account.tenant, link.groups);
        let token = String::from_utf8(self.unseal(&token_purpose(&login), sealed)?.to_vec());
        let token = RefreshToken(token.map_err(|_| Error::corrupt("its refresh token is damaged"))?);
        let Some(renewal) = self.provider()?.refresh(token).await? else {
            return Ok(ProviderChange::Suspend { login, confirmed: link.confirmed });
        };
        let named =
            renewal.person.filter(|person| person.subject == *subject).and_then(|person| person.groups);
        // Following makes every session of the account sign in again, so it needs a reason.
        if let Some(named) = named.filter(|named| hash_of(named) != link.groups) {
            let hash = hash_of(&named);
            let follow =
                FollowProvider { tenant, login: login.clone(), subject: subject.clone(), groups: named };
            match self.server.ask_slot(group_slot(tenant), &follow).await {
                Ok(()) => groups = hash,
                Err(e) => warn!(%login, "the provider's groups will be applied later: {e}"),
            }
        }
        let token = Some(self.seal_token(tenant, &login, &renewal.token)?);
        Ok(ProviderChange::Confirm { login, renews: Some(link.confirmed), token, groups })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::provider::testing::config;

    #[test]
    fn somebody_is_asked_about_or_must_sign_in_unless_a_directory_answers() {
        let (config, token, hour) = (config(), Bytes::from_static(b"s"), 3_600_000);
        let (ours, late) = (config.issuer.as_str(), UNCONFIRMED_MS_MAX + 2);
        let (scim, ldap) = (Some(DirectoryFeed::Scim), Some(DirectoryFeed::Ldap));
        let question = || Some(Due::Question(token.clone()));
        for (issuer, has_token, confirmed, feed, now, want) in [
            (ours, true, 1, None, hour, None),
            (ours, true, 1, None, hour + 1, question()),
            (ours, true, 1, None, late, question()),
            (ours, true, 1, scim, late, question()),
            (ours, true, 1, ldap, late, None),
            (ours, false, 0, None, late, Some(Due::Deadline)),
            (ours, false, 1, None, late - 1, None),
            (ours, false, 1, None, late, Some(Due::Suspension)),
            (ours, false, 1, Some(DirectoryFeed::List), late, Some(Due::Suspension)),
            (ours, false, 1, scim, late, None),
            ("https://former.example.org", true, 1, None, late, Some(Due::Suspension)),
        ] {
            let link = LinkRow {
                subject: Some(Subject { issuer: issuer.to_owned(), id: "7".to_owned() }),
                confirmed: Millis(confirmed),
                token: has_token.then(|| token.clone()),
                ..LinkRow::default()
            };
            assert_eq!(due(&link, feed, &config, Millis(now)), want, "{link:?} {feed:?} {now}");
        }
        assert_eq!(due(&LinkRow::default(), None, &config, Millis(late)), None, "it is not linked");
    }
}
