//! Sign-in with a share link.

use std::net::IpAddr;

use env::mutant::Mutant;
use proto::accounts::DeviceToken;
use proto::links::LinkTarget;
use proto::session_token::DeviceBounds;
use proto::shares::AccessRole;
use raft::State;
use tree::namespace;
use types::{DeviceId, Error, ErrorKind, PartitionId, Result};

use super::{Authenticated, SignIns};

impl SignIns {
    /// Verifies a link's secret and any password. A link with a download limit works only through a front end
    /// that counts downloads.
    pub(super) async fn check_link(
        &self,
        partition: PartitionId,
        DeviceToken { id, secret }: DeviceToken,
        password: Option<String>,
        is_counted: bool,
        from: Option<IpAddr>,
    ) -> Result<Authenticated> {
        let group = self.server.group(partition)?;
        let link =
            self.server.read_newest(&group, move |state: &State| namespace::shared_link(state, id)).await;
        let now = self.server.env.clock.agreed();
        let is_good = |link: &namespace::SharedLinkRow| {
            blake3::hash(&secret) == link.hash && link.expires.is_none_or(|expires| now <= expires)
        };
        let link = match link {
            Ok(link) if is_good(&link) => link,
            Err(e) if e.kind() != ErrorKind::NotFound => return Err(e),
            _ => {
                return Err(Error::denied(
                    "this link has expired or was revoked: ask the sender for a new one",
                ));
            }
        };
        if link.download_limit.is_some() && !is_counted {
            return Err(Error::denied("downloads of this link are counted: open it in a browser"));
        }
        if let Some(hash) = link.password {
            self.check_link_password(id, hash, password, from).await?;
        }
        let LinkTarget { namespace, role, .. } = link.target;
        let is_bound = role != AccessRole::Uploader || !Mutant::UploaderReads.is_planted();
        let role = Some(role).filter(|_| is_bound);
        let bounds = DeviceBounds { role, namespaces: vec![namespace], opened: Some(link.target) };
        Ok(Authenticated { login: link.login, device: id, bounds, expires: link.expires, token: None })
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
            return Err(Error::conflict("this link asks for a password"));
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
        Err(Error::denied("wrong password"))
    }
}
