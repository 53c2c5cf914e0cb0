//! Sign-in with a share link.

use std::net::IpAddr;

use access::LinkFacts;
use env::mutant::Mutant;
use proto::accounts::DeviceToken;
use proto::links::{LinkTarget, TenureQuestion};
use proto::session_token::DeviceBounds;
use proto::shares::AccessRole;
use raft::State;
use tree::namespace::{self, LinkTermsRow, SharedLinkRow};
use types::{DeviceId, Error, ErrorCode, ErrorKind, PartitionId, Result};

use super::{Authenticated, Means, SignIns};
use crate::server::tenure::{has_lapsed, link_ended, tenures};

impl SignIns {
    /// Verifies a link's secret and any password. A link with a download limit or a recipient works only
    /// through a front end, which checks those.
    pub(super) async fn check_link(
        &self,
        partition: PartitionId,
        DeviceToken { id, secret }: DeviceToken,
        password: Option<String>,
        is_counted: bool,
        from: Option<IpAddr>,
    ) -> Result<Authenticated> {
        let group = self.server.group(partition)?;
        let read = move |state: &State| {
            let (link, more) = (namespace::shared_link(state, id)?, namespace::link_terms(state, id)?);
            Ok((link, more, namespace::is_link_paused(state, id)?))
        };
        let now = self.server.env.clock.agreed();
        let is_good = |link: &SharedLinkRow, more: Option<&LinkTermsRow>| {
            let second = more.and_then(|more| more.salt).map(|salt| self.server.secret.link_secret(salt));
            let hash = blake3::hash(&secret);
            (hash == link.hash || second.is_some_and(|second| hash == blake3::hash(&second)))
                && link.expires.is_none_or(|expires| now <= expires)
        };
        let (link, more) = match self.server.read_newest(&group, read).await {
            Ok((link, more, false)) if is_good(&link, more.as_ref()) => (link, more),
            Ok((link, more, true)) if is_good(&link, more.as_ref()) => {
                return Err(Error::denied("this link is paused: ask the sender to resume it")
                    .because(types::reason::link_paused())
                    .with_cause(types::ErrorCause::LinkIsPaused));
            }
            Err(e) if e.kind() != ErrorKind::NotFound => return Err(e),
            _ => return Err(link_ended()),
        };
        if let Some(more) = &more {
            let (manager, recipient) = (link.login.clone(), more.terms.recipient.clone());
            let question = TenureQuestion { manager, target: link.target, created: link.created, recipient };
            if has_lapsed(Some(more.granted), tenures(&self.server, vec![question]).await?.pop().flatten()) {
                return Err(link_ended());
            }
        }
        if link.download_limit.is_some() && !is_counted {
            return Err(Error::denied("downloads of this link are counted: open it in a browser"));
        }
        let recipient = more.and_then(|more| more.terms.recipient);
        if recipient.is_some() && !is_counted {
            return Err(Error::denied("this file is shared with one person: open it in a browser"));
        }
        let facts =
            LinkFacts { created: link.created, expires: link.expires, has_password: link.password.is_some() };
        if let Some(hash) = link.password {
            self.check_link_password(id, hash, password, from).await?;
        }
        let LinkTarget { namespace, role, .. } = link.target;
        let is_bound = role != AccessRole::Uploader || !Mutant::UploaderReads.is_planted();
        let role = is_bound.then_some(role);
        let bounds = DeviceBounds { role, namespaces: vec![namespace], opened: Some(link.target) };
        let means = recipient.map_or(Means::PublicLink(facts), Means::SharedFile);
        Ok(Authenticated { login: link.login, device: id, bounds, expires: link.expires, token: None, means })
    }

    /// Throttled like an account password. Failures are counted in the leader's memory and reset on a leader
    /// change.
    async fn check_link_password(
        &self,
        id: DeviceId,
        hash: String,
        password: Option<String>,
        from: Option<IpAddr>,
    ) -> Result<()> {
        let Some(password) = password else {
            return Err(Error::conflict("this link asks for a password")
                .because(types::reason::link_needs_password()));
        };
        self.passwords.admit(from)?;
        let (known_as, now) = (format!("link {id}"), self.server.env.clock.wall());
        self.passwords.failures_of(&known_as).check(now)?;
        if self.passwords.check(Some(hash), password).await? {
            self.passwords.forget_failures(&known_as);
            return Ok(());
        }
        self.passwords.count_guess(from);
        self.passwords.count_failure(known_as, now);
        Err(Error::denied("wrong password").with_code(ErrorCode::WrongPassword))
    }
}
