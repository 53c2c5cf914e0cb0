//! A person's inbox, and the emails that a request can cause.

use futures::stream::{self, StreamExt};
use proto::MessageTail;
use proto::accounts::login_slot;
use proto::inbox::{ChangeAccessWith, ChangeInbox, FetchInbox, InboxChange, InboxState, SendWelcome};
use proto::shares::{AccessChanged, ChangeAccess};
use types::{Error, Login, Result};

use crate::cluster::Cluster;
use crate::limits::WELCOME_IN_FLIGHT_MAX;
use crate::roster::RosterReport;

impl Cluster {
    /// Mails somebody how to sign in. Administrators only.
    pub async fn welcome(&self, login: &Login) -> Result<()> {
        self.ask_slowly(login_slot(login), &SendWelcome(login.clone(), MessageTail::default())).await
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

    /// Like [`Cluster::change_access`], with a message for the new members' emails.
    pub async fn change_access_with(&self, change: ChangeAccess, message: &str) -> Result<AccessChanged> {
        if message.is_empty() {
            return self.change_access(change).await;
        }
        self.change(
            change.namespace.slot(),
            &ChangeAccessWith(change, message.to_owned(), MessageTail::default()),
        )
        .await
    }

    /// How far the caller's inbox was read, and how it is mailed.
    pub async fn fetch_inbox(&self, login: &Login) -> Result<InboxState> {
        match self.ask(login_slot(login), &FetchInbox(login.clone(), MessageTail::default())).await {
            Err(e) if e.is_unknown_method() => Ok(InboxState::default()),
            found => found,
        }
    }

    /// Marks it as read, or chooses its emails.
    pub async fn change_inbox(&self, login: &Login, change: InboxChange) -> Result<()> {
        self.ask(login_slot(login), &ChangeInbox(login.clone(), change, MessageTail::default())).await
    }
}
