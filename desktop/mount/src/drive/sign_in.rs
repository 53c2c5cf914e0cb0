//! Tells a lost sign-in from a lack of rights, and continues when the user has signed in again.

use env::time::now;
use types::ErrorKind;

use super::MountedDrive;
use crate::inode::TOP;
use crate::limits::SIGN_IN_PAUSE;

impl MountedDrive {
    /// After a denial, reads the top and signs in again if that is denied too. True unless the denial was about the request.
    pub(super) async fn check_sign_in(&self) -> bool {
        let top = async { self.namespace(TOP).await?.fetch_namespace().await };
        match top.await {
            Ok(_) => self.set_signed_out(false),
            Err(error) if error.kind() == ErrorKind::Denied => {
                self.set_signed_out(true);
                self.sign_in_again().await;
                true
            }
            Err(_) => true,
        }
    }

    /// Tries the credentials as they are now, if this computer is signed out.
    pub(super) async fn sign_in_again(&self) {
        let Some(top) = self.with(|overlay| overlay.volume(TOP).filter(|_| overlay.is_signed_out())) else {
            return;
        };
        let mut tried = self.sign_in.lock().await;
        if tried.is_none_or(|time| time + SIGN_IN_PAUSE <= now()) {
            *tried = Some(now());
            if Box::pin(self.origin.reconnect(top.namespace)).await.is_ok() {
                self.set_signed_out(false);
            }
        }
    }

    /// Returns whether that is news.
    fn set_signed_out(&self, is_signed_out: bool) -> bool {
        let is_news = self.with(|overlay| overlay.set_signed_out(is_signed_out));
        if is_news {
            if is_signed_out {
                tracing::warn!(
                    "this computer is signed out, or has lost access: `cloudsync login` lets the mount continue"
                );
            }
            self.allowances().clear();
            self.changes.send_replace(());
        }
        is_news
    }
}
