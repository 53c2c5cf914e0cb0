//! A sign-in from the app: it waits for approval in the web app, and then for the user to recognise the account.
//!
//! Owns: the rule that nothing is saved before that, because whoever sees the code can approve it as themselves.

use std::sync::Arc;

use device::{Approved, Enrolment};
use env::Env;
use env::task::{self, JoinHandle};
use serde::Serialize;
use tokio::sync::{Mutex, watch};
use types::{Error, Result};

use crate::daemon::SyncDaemon;

/// How far the sign-in has come.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(tag = "stage", rename_all = "kebab-case")]
pub enum SignInStage {
    #[default]
    None,
    Waiting {
        url: String,
        code: String,
    },
    Approved {
        login: String,
    },
    Failed {
        message: String,
    },
}

/// At most one sign-in at a time.
#[derive(Default)]
pub struct PendingSignIn {
    stage: Arc<watch::Sender<SignInStage>>,
    waiting: Mutex<Option<JoinHandle<Option<Approved>>>>,
}

impl PendingSignIn {
    /// The current stage, and notification of changes.
    pub fn stage(&self) -> watch::Receiver<SignInStage> {
        self.stage.subscribe()
    }

    /// Replaces any earlier sign-in, and returns the address of the page that approves this one.
    pub async fn begin(
        &self,
        env: &Env,
        address: &str,
        device: &str,
        authority: Option<String>,
    ) -> Result<String> {
        let enrolment = Enrolment::begin(env, address, device, authority).await?;
        let mut waiting = self.waiting.lock().await;
        abandon(waiting.take()).await;
        let (stage, url) = (self.stage.clone(), enrolment.url().to_owned());
        stage.send_replace(SignInStage::Waiting { url: url.clone(), code: enrolment.code().to_owned() });
        *waiting = Some(task::spawn(async move {
            let approved = enrolment.wait().await;
            stage.send_replace(match &approved {
                Ok(approved) => SignInStage::Approved { login: approved.login().to_string() },
                Err(e) => SignInStage::Failed { message: e.message().to_owned() },
            });
            approved.ok()
        }));
        Ok(url)
    }

    /// Saves the sign-in and connects with it, if it is that of the account that the user has seen.
    pub async fn confirm(&self, seen: &str, daemon: &SyncDaemon) -> Result<()> {
        let mut waiting = self.waiting.lock().await;
        let is_seen = matches!(&*self.stage.borrow(), SignInStage::Approved { login } if login == seen);
        let gone = || Error::conflict("this sign-in is no longer waiting: start again");
        let task = waiting.take_if(|_| is_seen).ok_or_else(gone)?;
        let saved =
            async { task.await.ok().flatten().ok_or_else(gone)?.save(&daemon.profile.credentials).await }
                .await;
        if saved.is_ok() {
            let _ = daemon.connect().await; // The daemon's state shows the error.
        }
        self.stage.send_replace(match &saved {
            Ok(()) => SignInStage::None,
            Err(e) => SignInStage::Failed { message: e.message().to_owned() },
        });
        saved
    }

    /// Gives up, and signs the device out again if it was approved.
    pub async fn cancel(&self) {
        let mut waiting = self.waiting.lock().await;
        abandon(waiting.take()).await;
        self.stage.send_replace(SignInStage::None);
    }
}

async fn abandon(waiting: Option<JoinHandle<Option<Approved>>>) {
    let Some(task) = waiting else { return };
    task.abort();
    if let Ok(Some(approved)) = task.await {
        approved.refuse().await;
    }
}
