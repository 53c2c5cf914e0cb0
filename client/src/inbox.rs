//! A person's inbox, and the emails that a request can cause.

use futures::stream::{self, StreamExt};
use proto::accounts::login_slot;
use proto::inbox::{ChangeInbox, FetchInbox, InboxChange, InboxState, SendWelcome};
use proto::known::{AllowApp, ListWaitingApps, SyncingApp, WaitingApp};
use types::{DeviceId, Error, Login, Path, Result};

use crate::cluster::Cluster;
use crate::limits::WELCOME_IN_FLIGHT_MAX;
use crate::roster::RosterReport;

impl Cluster {
    /// Mails somebody how to sign in. Administrators only.
    pub async fn welcome(&self, login: &Login) -> Result<()> {
        self.ask_slowly(login_slot(login), &SendWelcome(login.clone())).await
    }

    /// Welcomes the people whom an import has created. The report keeps the passwords only of those who got no email.
    pub async fn welcome_created(&self, report: &mut RosterReport) {
        let asked = Vec::from_iter(report.created.iter().map(|(login, _)| self.welcome(login)));
        let results: Vec<_> = stream::iter(asked).buffered(WELCOME_IN_FLIGHT_MAX).collect().await;
        for ((login, password), result) in report.created.iter_mut().zip(results) {
            match result {
                Ok(()) => *password = None,
                Err(e) => report
                    .problems
                    .push(Error::conflict(format!("{login} was not welcomed: {}", e.message()))),
            }
        }
    }

    /// How far the caller's inbox was read, and how it is mailed.
    pub async fn fetch_inbox(&self, login: &Login) -> Result<InboxState> {
        self.ask(login_slot(login), &FetchInbox(login.clone())).await
    }

    /// The folders for which an account's syncing apps wait.
    pub async fn list_waiting_apps(&self, login: &Login) -> Result<Vec<WaitingApp>> {
        self.ask(login_slot(login), &ListWaitingApps(login.clone())).await
    }

    /// Lets one of them write into such a folder.
    pub async fn allow_app(&self, login: &Login, device: DeviceId, path: Path) -> Result<()> {
        self.ask(login_slot(login), &AllowApp(SyncingApp { login: login.clone(), device }, path)).await
    }

    /// Marks the inbox as read, or chooses its emails.
    pub async fn change_inbox(&self, login: &Login, change: InboxChange) -> Result<()> {
        self.ask(login_slot(login), &ChangeInbox(login.clone(), change)).await
    }
}
