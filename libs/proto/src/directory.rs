//! Messages for finding people, and for proving that an email address is theirs (decision 0051).

use std::fmt;

use serde::{Deserialize, Serialize};
use types::{Error, Login, Millis, PartitionId, Result, TenantId};

use crate::seal::{ClusterSecret, check};

/// Looks for people among a partition's accounts. Users find only those of their own tenant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FindPeople {
    /// The target partition.
    pub partition: PartitionId,
    /// The tenant to look in; `None` for any.
    pub tenant: Option<TenantId>,
    /// Whom to look for.
    pub query: PeopleQuery,
}

/// How people are looked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PeopleQuery {
    /// By login names whose slots belong to the partition.
    Logins(Vec<Login>),
    /// By a whole email address that they have proved.
    Address(String),
    /// By the beginnings of words in their names and logins. Nodes only.
    Words(String),
    /// By a user name that is not their login. Any partition answers for all.
    UserName(String),
}

/// What others may know about a person.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PersonCard {
    /// Login name.
    pub login: Login,
    /// Display name; may be empty.
    pub name: String,
    /// Who created the account by an invitation.
    pub invited_by: Option<Login>,
    /// The login is an address that nobody has proved yet, so the inviter may hold the account.
    pub is_pending: bool,
    /// The account's email address has been proved, or was set by an administrator.
    pub is_email_proved: bool,
    /// The account is a guest's.
    pub is_guest: bool,
}

/// A step in proving an account's email address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProveAddress {
    /// The account's login.
    pub login: Login,
    /// The step to take.
    pub step: ProofStep,
}

/// What a mailed token allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LetterPurpose {
    /// Confirming the address while signed in.
    Confirm,
    /// Choosing a new password.
    Reset,
}

/// See [`ProveAddress`].
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProofStep {
    /// Makes a [`Letter`] that is valid for this many milliseconds, if the account can get one. Nodes only.
    Issue(LetterPurpose, u64),
    /// Confirms the address with a letter's token. For the account's owner.
    Confirm(String),
    /// Sets the password and signs all devices out. Nodes only.
    Reset {
        /// A letter's token.
        token: String,
        /// The new password.
        password: String,
    },
    /// Confirms the address, and a pending account, without proof. Administrators only.
    Vouch,
}

impl fmt::Debug for ProofStep {
    /// Omits secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Issue(..) => "Issue",
            Self::Confirm(_) => "Confirm",
            Self::Reset { .. } => "Reset",
            Self::Vouch => "Vouch",
        })
    }
}

/// A token to be mailed.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Letter {
    /// The only address that it may be sent to.
    pub address: String,
    /// Letters and digits.
    pub token: String,
}

impl fmt::Debug for Letter {
    /// Omits the token.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Letter({})", self.address)
    }
}

/// What a letter's token is bound to. It stops working when any of this changes.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct LetterClaim<'a> {
    /// What it allows.
    pub purpose: LetterPurpose,
    /// The account's login.
    pub login: &'a Login,
    /// The address that it was sent to.
    pub address: &'a str,
    /// The hash of the account's password.
    pub password: &'a str,
}

impl ClusterSecret {
    /// A token that nothing has to be stored for.
    pub fn letter_token(&self, claim: LetterClaim<'_>, expires: Millis) -> String {
        format!("{:012x}{:032x}", expires.0, u128::from_be_bytes(self.letter_mac(claim, expires)))
    }

    /// `Denied` unless the token was made for this claim and is still valid.
    pub fn check_letter_token(&self, claim: LetterClaim<'_>, token: &str, now: Millis) -> Result<()> {
        let refusal = || "this email's link has expired or was used already: ask for a new one".to_owned();
        let read = |(expires, mac)| {
            Some((Millis(u64::from_str_radix(expires, 16).ok()?), u128::from_str_radix(mac, 16).ok()?))
        };
        match token.split_at_checked(12).and_then(read).filter(|(expires, _)| now <= *expires) {
            Some((expires, mac)) => check(self.letter_mac(claim, expires), mac.to_be_bytes(), refusal),
            None => Err(Error::denied(refusal())),
        }
    }

    fn letter_mac(&self, claim: LetterClaim<'_>, expires: Millis) -> [u8; 16] {
        let secret = self.derive(b"letter", &crate::encode_plain(&(claim, expires)));
        *secret.first_chunk().expect("16 of 32 bytes")
    }
}

/// Accented letters, and the letters that people type for them.
const PLAIN_LETTERS: [(&str, char); 13] = [
    ("àáâãäåāăą", 'a'),
    ("çćč", 'c'),
    ("ďđ", 'd'),
    ("èéêëēėęě", 'e'),
    ("ğ", 'g'),
    ("ìíîïīı", 'i'),
    ("ł", 'l'),
    ("ñńň", 'n'),
    ("òóôõöøōő", 'o'),
    ("śşšș", 's'),
    ("ùúûüūůű", 'u'),
    ("ýÿ", 'y'),
    ("źżž", 'z'),
];

/// Splits a name into words without case or accents. Replicas must agree, so this uses only the Latin, Greek and Cyrillic
/// blocks of Unicode's tables, which no longer change (I-DET).
pub fn words(text: &str) -> Vec<String> {
    let fold = |letter: char| {
        let lower = letter.to_lowercase().next().filter(|_| letter < '\u{530}').unwrap_or(letter);
        PLAIN_LETTERS.iter().find(|(accented, _)| accented.contains(lower)).map_or(lower, |(_, plain)| *plain)
    };
    let is_accent = |letter: &char| ('\u{300}'..'\u{370}').contains(letter);
    let pieces = text
        .split(|letter: char| (letter.is_ascii() && !letter.is_ascii_alphanumeric()) || letter == '\u{3000}');
    let words =
        pieces.map(|piece| piece.chars().filter(|letter| !is_accent(letter)).map(fold).collect::<String>());
    words.filter(|word| !word.is_empty()).collect()
}

/// Whether each of the wanted [`words`] begins one of a name's.
pub fn has_beginnings(name: &[String], wanted: &[String]) -> bool {
    wanted.iter().all(|start| name.iter().any(|word| word.starts_with(start)))
}
