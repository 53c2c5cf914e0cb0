//! What a person's inbox has to store: how far it was read, how it is mailed, and the emails that wait (decision 0081).
//! Level 16.

use chunk::manifest::Manifest;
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
    /// The emails that the mail server has yet to accept, oldest first. Level 17; before that, its length was a reserved byte.
    pub outbox: Vec<QueuedMail>,
}

/// An email to an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutgoingMail {
    /// The address that a token in it was made for; `None` for the account's confirmed one at the time of sending.
    pub to: Option<String>,
    /// One line.
    pub subject: String,
    /// Plain text.
    pub text: String,
    /// When a token in it expires, after which it is not sent.
    pub expires: Option<Millis>,
    /// Other emails leave room for it in the outbox.
    pub is_urgent: bool,
}

/// An email in an outbox.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueuedMail {
    /// Chosen at random.
    pub id: u64,
    /// When it is given up.
    pub expires: Millis,
    /// As in [`OutgoingMail::is_urgent`].
    pub is_urgent: bool,
    /// The [`OutgoingMail`], encrypted like a comment, since it may hold somebody's words or a token.
    pub sealed: Manifest,
}

/// Why an email leaves its outbox. Variants may only be appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MailFate {
    /// The mail server has it.
    Accepted,
    /// The mail server will never take it.
    Refused,
    /// It has waited too long.
    Expired,
    /// The account is disabled, or has no confirmed address any more.
    Unreachable,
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

/// Changes an inbox. For its owner; only nodes change its digest and its outbox.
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
    /// Has an email sent as soon as the mail server accepts it. It is logged as [`Self::Queue`].
    Post(OutgoingMail),
    /// Adds to the outbox. `Conflict` if that is full. Level 17.
    Queue(QueuedMail),
    /// Takes the email with this id out of it. Level 17.
    Dequeue(u64, MailFate),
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
