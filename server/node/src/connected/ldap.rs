//! Feeds the reconciler from an LDAP server, and checks passwords there (I-ROSTER).
//!
//! Owns: what makes a read complete.
//! Knows nothing of: what the cluster has.

mod entries;
#[cfg(test)]
mod tests;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use client::Cluster;
use metaserver::Directory;
use net::{LdapConnection, LdapEntry, LdapServer};
use types::{Error, Result};

use crate::config::LdapConfig;
use crate::limits::{LDAP_PROBLEM_COUNT_MAX, LDAP_READ_TIMEOUT, LDAP_SIGN_IN_TIMEOUT};
use entries::{Dialect, Reading};

/// The configured directory.
pub(super) struct OwnDirectory {
    pub config: LdapConfig,
    pub server: LdapServer,
    pub password: String,
    pub cluster: Arc<Cluster>,
}

impl fmt::Debug for OwnDirectory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OwnDirectory").field("config", &self.config).finish_non_exhaustive()
    }
}

#[async_trait]
impl Directory for OwnDirectory {
    fn describe(&self) -> (String, Duration) {
        (self.config.server.clone(), self.config.period)
    }

    async fn check_password(&self, id: &str, password: &str) -> Result<bool> {
        let check = async {
            match self.find_active(id).await? {
                Some((mut connection, dn)) => connection.bind(&dn, password).await,
                None => Ok(false),
            }
        };
        within(LDAP_SIGN_IN_TIMEOUT, Box::pin(check)).await
    }

    async fn is_active(&self, id: &str) -> Result<bool> {
        Ok(within(LDAP_SIGN_IN_TIMEOUT, Box::pin(self.find_active(id))).await?.is_some())
    }

    async fn reconcile(&self) -> Result<(String, Vec<String>)> {
        self.cluster.may_send().await?;
        let reading = within(LDAP_READ_TIMEOUT, Box::pin(self.read()))
            .await
            .map_err(|e| e.context(&self.config.server))?;
        let now = self.cluster.env.clock.wall();
        let (roster, flaws) = env::task::blocking(move || reading.roster(now)).await?;
        let report = self.cluster.reconcile(&roster).await?;
        if let Some(problem) = report.problems.iter().find(|problem| problem.is_transient()) {
            return Err(problem.clone().context("the next read applies the rest"));
        }
        let mut problems =
            Vec::from_iter(report.problems.iter().chain(&flaws).map(|it| it.message().to_owned()));
        problems.extend_from_slice(&report.warnings);
        if let Some(more) = problems.len().checked_sub(LDAP_PROBLEM_COUNT_MAX).filter(|more| *more > 0) {
            problems.truncate(LDAP_PROBLEM_COUNT_MAX);
            problems.push(format!("and {more} more"));
        }
        Ok((report.summary(), problems))
    }
}

impl OwnDirectory {
    async fn connect(&self) -> Result<(LdapConnection, &'static Dialect)> {
        let mut connection = self.server.connect().await?;
        if !self.config.bind_dn.is_empty() && !connection.bind(&self.config.bind_dn, &self.password).await? {
            return Err(Error::denied(
                "the server refuses `ldap.bind_dn` with the password in `ldap.password_file`",
            ));
        }
        let dialect = Dialect::of(&connection.read("", &["supportedCapabilities"]).await?);
        Ok((connection, dialect))
    }

    /// The distinguished name of the person with this id, if they may sign in, and the connection that found it.
    async fn find_active(&self, id: &str) -> Result<Option<(LdapConnection, String)>> {
        let (mut connection, dialect) = self.connect().await?;
        let Some(is_theirs) = dialect.id_filter(id) else { return Ok(None) };
        let filter = format!("(&{is_theirs}{}{})", dialect.people, self.config.people);
        let found = connection.search(&self.config.base, &filter, dialect.person_attributes).await?;
        Ok(match &found.entries[..] {
            [entry] if !entries::is_disabled(entry, self.cluster.env.clock.wall()) => {
                Some((connection, entry.dn.clone()))
            }
            _ => None,
        })
    }

    async fn read(&self) -> Result<Reading> {
        let (mut connection, dialect) = self.connect().await?;
        let people_filter = format!("(&{}{})", dialect.people, self.config.people);
        let groups_filter = format!("(&{}{})", dialect.groups, self.config.groups);
        let people = self.search(&mut connection, dialect, &people_filter, dialect.person_attributes).await?;
        let groups = self.search(&mut connection, dialect, &groups_filter, dialect.group_attributes).await?;
        let either = format!("(|{people_filter}(&{}))", dialect.groups);
        let mut reading = Reading { dialect, people, groups, left_out: Vec::new(), places: Vec::new() };
        // Each round goes one level deeper into the groups that the filter leaves out.
        loop {
            // A group names its members by where they are now, and somebody may have moved since the first search.
            reading.places = self.search(&mut connection, dialect, &either, &[dialect.id]).await?;
            let find = move || reading.unread_members().map(|unread| (reading, unread));
            let (same, unread) = env::task::blocking(find).await?;
            reading = same;
            let count = reading.left_out.len();
            for id in unread {
                let Some(is_it) = dialect.id_filter(&id) else { continue };
                let filter = format!("(&{is_it}{})", dialect.groups);
                let found = self.search(&mut connection, dialect, &filter, dialect.group_attributes).await?;
                reading.left_out.extend(found);
            }
            if reading.left_out.len() == count {
                return Ok(reading);
            }
        }
    }

    async fn search(
        &self,
        connection: &mut LdapConnection,
        dialect: &Dialect,
        filter: &str,
        attributes: &[&str],
    ) -> Result<Vec<LdapEntry>> {
        let found = connection.search(&self.config.base, filter, attributes).await?;
        // Active Directory always refers to its other partitions, which hold nobody of this domain.
        match found.referrals.first().filter(|_| !dialect.is_active_directory) {
            Some(url) => Err(Error::conflict(format!(
                "a part of the directory is at {url}, so the read is not complete: choose an `ldap.base` without it"
            ))),
            None => Ok(found.entries),
        }
    }
}

async fn within<T>(limit: Duration, work: impl Future<Output = Result<T>>) -> Result<T> {
    let late = |_| Error::unavailable(format!("the directory has not finished within {} s", limit.as_secs()));
    env::time::timeout(limit, work).await.map_err(late)?
}
