//! What an organisation's rules and teams mean for a session. Every protocol signs in, so none can go around this (I-RULES).

use access::{NEEDS_CODES, Ruling};
use env::mutant::Mutant;
use proto::accounts::AccountState;
use proto::audit::Actor;
use proto::organisation::{Affiliation, OrganisationChange, ProfileEdit};
use proto::people::PeopleChange;
use proto::roster::{AccountKind, PersonRecord};
use proto::session_token::SessionScope;
use tree::namespace;
use types::{Error, ErrorCause, Login, Millis, Principal, Result};

use super::{Means, SignIns};
use crate::limits::ENROLMENT_MS_MAX;
use crate::server::people;

impl SignIns {
    /// Refuses a session or narrows it, and brings the account's quota and team folders up to date. Returns a link's end.
    pub(super) async fn obey(
        &self,
        (person, found): (&PersonRecord, &Affiliation),
        means: &Means,
        scope: &mut SessionScope,
    ) -> Result<Option<Millis>> {
        let (ruling, now) = (Ruling::of(&found.rules, &found.groups), self.server.env.clock.agreed());
        let ruled = |e: Error| e.with_cause(ErrorCause::AgainstRules);
        self.apply_quota(person, ruling.quota(person)).await?;
        let signed_in = match means {
            Means::PublicLink(_) if Mutant::RuleOnlyWhenMade.is_planted() => return Ok(None),
            Means::PublicLink(facts) => return ruling.link_end(*facts, now).map_err(ruled),
            Means::SharedFile(recipient) => {
                let is_active = |record: PersonRecord| record.info.state == AccountState::Active;
                return match people::record_of(&self.server, recipient).await?.is_none_or(is_active) {
                    true => Ok(None),
                    false => Err(Error::denied(format!(
                        "the account {recipient} is disabled: ask an administrator"
                    ))
                    .because(types::reason::account_disabled())),
                };
            }
            Means::Password | Means::Provider => Some(now),
            Means::Device(signed_in) => signed_in.filter(|at| *at >= found.rules.changed),
        };
        ruling.sign_in(person, matches!(means, Means::Password)).map_err(ruled)?;
        if ruling.needs_codes(person) && !person.info.has_codes {
            // A device that has been working is signed out instead, or it would take its folders for lost.
            if scope.is_app || signed_in.is_none_or(|at| now.since(at) > ENROLMENT_MS_MAX) {
                return Err(ruled(Error::denied(NEEDS_CODES).because(types::reason::codes_required())));
            }
            scope.needs_codes = true;
        } else if person.profile.kind != AccountKind::Team {
            self.teams.place(person, found).await;
        }
        Ok(None)
    }

    /// So that a refused password leaves no device behind.
    pub(super) async fn check_password_rule(&self, login: &Login) -> Result<()> {
        let person = self
            .server
            .group(self.server.login_partition(login))?
            .read(|state| namespace::person(state, login))?;
        let found =
            people::affiliation_of(&self.server, person.info.tenant, &Principal::User(login.clone())).await?;
        Ruling::of(&found.rules, &found.groups)
            .sign_in(&person, true)
            .map_err(|e| e.with_cause(ErrorCause::AgainstRules))
    }

    async fn apply_quota(&self, person: &PersonRecord, wanted: Option<u64>) -> Result<()> {
        if wanted == person.info.quota {
            return Ok(());
        }
        let login = &person.info.login;
        let change = OrganisationChange::Profile(login.clone(), ProfileEdit::DefaultQuota(wanted));
        let by = Actor { who: format!("user/{login}"), from: None };
        self.server
            .change_people(self.server.login_partition(login), by, PeopleChange::Organise(change))
            .await?;
        match wanted {
            Some(_) => self.quotas.collect_quota(login, None).await,
            None => Ok(()),
        }
    }
}
