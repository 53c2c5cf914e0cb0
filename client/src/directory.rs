//! Finds people by name and address, and keeps each person's marks.

use std::collections::BTreeMap;

use futures::future::try_join_all;
use futures::stream::{self, StreamExt, TryStreamExt};
use proto::accounts::login_slot;
use proto::directory::{FindPeople, Letter, PeopleQuery, PersonCard, ProofStep, ProveAddress};
use proto::marks::{ChangeMarks, FetchMarks, MarkChange, Marks};
use proto::roster::name_subject;
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, Login, PartitionId, Principal, Result, TenantId};

use crate::cluster::Cluster;
use crate::limits::ROSTER_IN_FLIGHT_MAX;

/// Whom a name or an email address stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Addressee {
    /// The user or group.
    pub who: Principal,
    /// Set while this is an invited account whose address nobody has proved. The inviter may hold it.
    pub inviter: Option<Login>,
}

impl Addressee {
    /// The principal, unless `asker` would share with somebody else's unconfirmed invitation.
    pub fn confirmed_for(self, asker: &Principal) -> Result<Principal> {
        match (self.inviter, &self.who) {
            (Some(by), Principal::User(login)) if *asker != Principal::User(by.clone()) => {
                Err(Error::conflict(format!(
                    "{login} was invited by {by} and has not confirmed that address, so {by} may be able to sign in with it: \
                 wait until they confirm it, or ask an administrator to"
                )))
            }
            _ => Ok(self.who),
        }
    }
}

impl Cluster {
    /// Finds people, in the order of their logins.
    pub async fn find_people(&self, tenant: Option<TenantId>, query: PeopleQuery) -> Result<Vec<PersonCard>> {
        let found = net::rerouted(self.watch_map(), || self.find_people_once(tenant, &query)).await?;
        Ok(BTreeMap::from_iter(found.into_iter().map(|card| (card.login.clone(), card)))
            .into_values()
            .collect())
    }

    async fn find_people_once(
        &self,
        tenant: Option<TenantId>,
        query: &PeopleQuery,
    ) -> Result<Vec<PersonCard>> {
        let mut questions = Vec::new();
        if let PeopleQuery::Logins(logins) = query {
            let mut by_partition = BTreeMap::<PartitionId, Vec<Login>>::new();
            for login in logins {
                by_partition
                    .entry(self.map().tree_partition(login_slot(login)))
                    .or_default()
                    .push(login.clone());
            }
            for (partition, logins) in by_partition {
                let query = |logins: &[Login]| PeopleQuery::Logins(logins.to_vec());
                let question = |logins| FindPeople { partition, tenant, query: query(logins) };
                questions.extend(logins.chunks(ACCESS_CHANGE_COUNT_MAX).map(question));
            }
        } else if let PeopleQuery::UserName(name) = query {
            let partition = self.map().tree_partition(name_subject(name).slot());
            questions.push(FindPeople { partition, tenant, query: query.clone() });
        } else {
            let question = |partition| FindPeople { partition, tenant, query: query.clone() };
            questions.extend(self.trees().into_iter().map(question));
        }
        let answers =
            try_join_all(questions.iter().map(|question| self.ask(question.partition, question))).await?;
        Ok(answers.into_iter().flatten().collect())
    }

    /// Looks up logins, user names and proved addresses. One that stands for two people is refused, and one that stands
    /// for nobody stays as it is.
    pub async fn find_addressees(&self, names: Vec<Principal>) -> Result<Vec<Result<Addressee>>> {
        let logins = Vec::from_iter(names.iter().filter_map(|who| match who {
            Principal::User(login) => Some(login.clone()),
            _ => None,
        }));
        let accounts = self.find_people(None, PeopleQuery::Logins(logins)).await?;
        let lookups = Vec::from_iter(names.into_iter().map(|who| self.find_addressee(who, &accounts)));
        stream::iter(lookups).buffered(ROSTER_IN_FLIGHT_MAX).try_collect().await
    }

    async fn find_addressee(&self, who: Principal, accounts: &[PersonCard]) -> Result<Result<Addressee>> {
        let Principal::User(name) = &who else { return Ok(Ok(Addressee { who, inviter: None })) };
        let mut cards = Vec::from_iter(accounts.iter().find(|card| card.login == *name).cloned());
        if cards.is_empty() && name.as_str().contains('@') {
            cards = self.find_people(None, PeopleQuery::Address(name.to_string())).await?;
        }
        for card in self.find_people(None, PeopleQuery::UserName(name.to_string())).await? {
            if cards.iter().all(|known| known.login != card.login) {
                cards.push(card);
            }
        }
        Ok(match &cards[..] {
            [] => Ok(Addressee { who, inviter: None }),
            [card] => Ok(Addressee {
                who: Principal::User(card.login.clone()),
                inviter: card.invited_by.clone().filter(|_| card.is_pending),
            }),
            [first, second, ..] if first.login == *name => Err(Error::conflict(format!(
                "{name} is one person's login and another's user name: name the first by their present user name or \
                 their address, and the second as {}",
                second.login
            ))),
            [first, second, ..] => Err(Error::conflict(format!(
                "{name} belongs to both {} and {}: name one of them",
                first.login, second.login
            ))),
        })
    }

    /// Takes a step in proving an account's email address.
    pub async fn prove_address(&self, login: &Login, step: ProofStep) -> Result<Option<Letter>> {
        self.change(login_slot(login), &ProveAddress { login: login.clone(), step }).await
    }

    /// A person's favourites, recent items and noticed shares.
    pub async fn fetch_marks(&self, login: &Login) -> Result<Marks> {
        self.ask(login_slot(login), &FetchMarks { login: login.clone() }).await
    }

    /// Changes them.
    pub async fn change_marks(&self, login: &Login, change: MarkChange) -> Result<()> {
        self.ask(login_slot(login), &ChangeMarks { login: login.clone(), change }).await
    }
}
