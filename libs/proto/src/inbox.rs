//! What a person's inbox has to store: how far it was read, and how it is mailed (decision 0081). Level 16.

use serde::{Deserialize, Serialize};
use types::{Login, Millis};

/// How somebody is told by email.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum MailChoice {
    /// One email for each notice.
    #[default]
    Each,
    /// One email a day at most.
    Daily,
    /// None, except for alarms.
    Never,
}

/// The stored part of an inbox. What it lists is read from the shares, comments, links and alarms themselves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct InboxState {
    /// The owner's choice.
    pub mail: MailChoice,
    /// Whatever happened up to this time has been seen.
    pub read: Millis,
    /// What the next digest will say, oldest first.
    pub digest: Vec<MailNotice>,
    reserved: crate::Reserved,
}

/// One thing that an email tells.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MailNotice {
    /// When it happened.
    pub time: Millis,
    /// Such as "Ann shared Plans with you".
    pub sentence: String,
    /// Its page, below the web app's address.
    pub path: String,
}

impl MailNotice {
    /// With these three fields.
    pub fn new(time: Millis, sentence: String, path: String) -> Self {
        Self { time, sentence, path }
    }
}

/// Reads an inbox. For its owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchInbox(pub Login);

/// Changes an inbox. For its owner; only nodes change its digest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeInbox(pub Login, pub InboxChange);

/// See [`ChangeInbox`]. Variants may only be appended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum InboxChange {
    /// Marks everything up to this time as seen.
    Read(Millis),
    /// Sets how it is mailed.
    Choose(MailChoice),
    /// Keeps a notice for the digest, if one was chosen.
    Keep(MailNotice),
    /// Drops the notices up to this time, which were mailed.
    Mailed(Millis),
}

/// Tells a person by email, as they have chosen. Meta nodes only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notify {
    /// Whom to tell.
    pub login: Login,
    /// What to tell them.
    pub notice: MailNotice,
    /// Somebody's own words, which no digest keeps.
    pub message: String,
    /// It is mailed at once, whatever they have chosen.
    pub is_urgent: bool,
}

/// Mails somebody how to sign in, and returns once the mail server has accepted it. Administrators only.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SendWelcome(pub Login);
