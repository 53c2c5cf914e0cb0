//! What an organisation's rules allow (I-RULES). Each is decided when something is used, so it also holds for what is older.

use proto::links::{LinkInfo, LinkRule};
use proto::organisation::OrganisationRules;
use proto::roster::{AccountKind, DirectoryFeed, PersonRecord};
use types::limits::DAY_MS;
use types::{Error, GroupName, Millis, Result, counted, reason};

/// A tenant's rules, as they apply to one account.
#[derive(Clone, Debug)]
pub struct Ruling<'a> {
    /// `None` for an exempt account.
    rules: Option<&'a OrganisationRules>,
    groups: &'a [GroupName],
}

/// What the rules ask of a public link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkFacts {
    /// When it was made.
    pub created: Millis,
    /// Its own end.
    pub expires: Option<Millis>,
    /// It asks its visitors for one.
    pub has_password: bool,
}

impl From<&LinkInfo> for LinkFacts {
    fn from(link: &LinkInfo) -> Self {
        Self { created: link.created, expires: link.expires, has_password: link.has_password }
    }
}

impl<'a> Ruling<'a> {
    /// For an account with these direct and indirect groups.
    pub fn of(rules: &'a OrganisationRules, groups: &'a [GroupName]) -> Self {
        Self {
            rules: Some(rules).filter(|rules| !rules.exempt.iter().any(|group| groups.contains(group))),
            groups,
        }
    }

    fn is_among(&self, allowed: impl Fn(&OrganisationRules) -> &Option<Vec<GroupName>>) -> bool {
        let allowed = self.rules.and_then(|rules| allowed(rules).as_ref());
        allowed.is_none_or(|allowed| allowed.iter().any(|group| self.groups.contains(group)))
    }

    fn has(&self, rule: impl Fn(&OrganisationRules) -> bool) -> bool {
        self.rules.is_some_and(rule)
    }

    /// Whether the account's public links work only with a password.
    pub fn needs_link_password(&self) -> bool {
        self.has(|rules| rules.needs_link_password)
    }

    /// How many days the account's public links last at most.
    pub fn link_days_max(&self) -> Option<u32> {
        self.rules.and_then(|rules| rules.link_days_max)
    }

    /// The rule that stops a public link of the account now, and the end that is in force for it.
    pub fn judge_link(&self, link: LinkFacts, now: Millis) -> (Option<LinkRule>, Option<Millis>) {
        let end = self.link_days_max().map(|days| link.created.plus(u64::from(days) * DAY_MS));
        let broken = [
            (LinkRule::Makers, !self.is_among(|rules| &rules.link_makers)),
            (LinkRule::Age, end.is_some_and(|end| now > end)),
            (LinkRule::Password, self.needs_link_password() && !link.has_password),
        ];
        let rule = broken.into_iter().find_map(|(rule, is_broken)| is_broken.then_some(rule));
        (rule, link.expires.into_iter().chain(end).min())
    }

    /// When a public link of the account ends; `Denied` if it does not work now.
    pub fn link_end(&self, link: LinkFacts, now: Millis) -> Result<Option<Millis>> {
        match self.judge_link(link, now) {
            (None, end) => Ok(end),
            (Some(LinkRule::Makers), _) => Err(Error::denied(
                "your organisation does not allow you public links: share with people instead",
            )
            .because(reason::links_forbidden())),
            (Some(LinkRule::Password), _) => {
                Err(Error::denied("your organisation requires a password for public links: set one")
                    .because(reason::link_password_required()))
            }
            (Some(LinkRule::Age), _) => Err(too_long(self.link_days_max().unwrap_or_default())),
        }
    }

    /// Like [`Self::link_end`], for settings that somebody has just chosen.
    pub fn new_link_end(&self, link: LinkFacts, now: Millis) -> Result<Option<Millis>> {
        let end = self.link_end(link, now)?;
        // The end of the last day is still that day.
        match (link.expires.zip(end), self.link_days_max()) {
            (Some((own, end)), Some(days)) if own > end.plus(DAY_MS) => Err(too_long(days)),
            _ => Ok(end),
        }
    }

    /// `Denied` unless the account may invite guests.
    pub fn invite(&self) -> Result<()> {
        match self.is_among(|rules| &rules.inviters) {
            true => Ok(()),
            false => Err(Error::denied(
                "your organisation does not allow you to invite guests: ask an administrator",
            )
            .because(reason::guests_forbidden())),
        }
    }

    /// Whether the account's buckets may be public.
    pub fn may_publish(&self) -> bool {
        !self.has(|rules| rules.forbids_public_buckets)
    }

    fn is_provider_only(&self, person: &PersonRecord) -> bool {
        self.has(|rules| rules.is_provider_only)
            && person.profile.kind == AccountKind::Person
            && !person.is_guest
    }

    /// `Denied` if the person may not sign in this way. Their devices work only once the provider knows them.
    pub fn sign_in(&self, person: &PersonRecord, is_by_password: bool) -> Result<()> {
        match self.is_provider_only(person) && (is_by_password || !person.is_linked) {
            true => Err(Error::denied("your organisation allows only single sign-on: sign in that way")
                .because(reason::provider_required())),
            false => Ok(()),
        }
    }

    /// Whether the person must have an authenticator. A provider asks for its own second factor.
    pub fn needs_codes(&self, person: &PersonRecord) -> bool {
        let has_password = (person.has_password && !person.belongs_to_provider(false))
            || person.profile.is_from(DirectoryFeed::Ldap);
        self.has(|rules| rules.needs_second_factor)
            && person.profile.kind == AccountKind::Person
            && has_password
            && !self.is_provider_only(person)
    }

    /// The quota that the person is to have.
    pub fn quota(&self, person: &PersonRecord) -> Option<u64> {
        match !person.is_guest && person.profile.follows_default(person.info.quota) {
            true => self.rules.and_then(|rules| rules.default_quota),
            false => person.info.quota,
        }
    }
}

fn too_long(days: u32) -> Error {
    let time = counted(days.into(), "day");
    Error::denied(format!(
        "your organisation lets a public link last {time} from when it was made: choose an earlier end, or make a new one"
    )).because(reason::link_lasts_too_long(&days))
}
