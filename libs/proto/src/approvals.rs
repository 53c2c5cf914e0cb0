//! Messages for devices that know only the web address: approval of their sign-in in a browser, and their tunnels.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};
use types::Millis;

use crate::accounts::DeviceToken;

/// Consonants only, so that no code spells a word or mixes up O and 0 (RFC 8628).
const ALPHABET: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";

/// What a person compares or types to approve a device. Its 52 bits cannot be guessed while a device waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ApprovalCode([u8; 12]);

impl ApprovalCode {
    /// The code of the device that holds a secret.
    pub fn of(secret: &[u8; 32]) -> Self {
        let hash = blake3::derive_key("cloudsync approval code", secret);
        let mut number = u128::from_le_bytes(*hash.first_chunk().expect("a hash has 32 bytes"));
        Self([(); 12].map(|()| {
            let letter = ALPHABET[(number % 20) as usize];
            number /= 20;
            letter
        }))
    }

    /// Reads a code in any letter case, with any separators.
    pub fn parse(text: &str) -> Option<Self> {
        let letters =
            text.bytes().filter(u8::is_ascii_alphanumeric).map(|letter| letter.to_ascii_uppercase());
        let letters: [u8; 12] = Vec::from_iter(letters).try_into().ok()?;
        letters.iter().all(|letter| ALPHABET.contains(letter)).then_some(Self(letters))
    }
}

impl fmt::Display for ApprovalCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.0.chunks(4).map(String::from_utf8_lossy)).join("-"))
    }
}

/// Asks the root leader, which keeps waiting devices in its memory. Nodes only.
#[derive(Clone, Serialize, Deserialize)]
pub enum TrackApproval {
    /// A device asks for its outcome. The first request begins the wait, so a new leader learns of it again.
    Poll {
        /// Known to that device alone.
        secret: [u8; 32],
        /// The name that it gives itself.
        device: String,
        /// Where it asks from, behind any trusted proxy.
        from: IpAddr,
    },
    /// Looks up an undecided device.
    Find(ApprovalCode),
    /// Decides, once.
    Decide(ApprovalCode, Decision),
    /// Begins the wait of another maker's app, which shows no code and may be asleep while the person decides.
    Begin {
        /// Known to that app alone.
        secret: [u8; 32],
        /// The name that it gives itself.
        device: String,
        /// Where it asks from, behind any trusted proxy.
        from: IpAddr,
    },
    /// Such an app asks for its outcome, which it gets only once.
    Collect([u8; 32]),
}

/// A person's answer to a device.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decision {
    /// It may sign in with this token.
    Approved(DeviceToken),
    /// It may not.
    Denied,
}

/// Response to [`TrackApproval`].
#[derive(Clone, Serialize, Deserialize)]
pub struct Approval {
    /// The device's name.
    pub device: String,
    /// Where it first asked from.
    pub from: IpAddr,
    /// When that was.
    pub started: Millis,
    /// `None` while it waits.
    pub decision: Option<Decision>,
    /// When an app that need not keep asking gives up.
    pub until: Option<Millis>,
}

/// Gives the caller's account another device, as a sign-in with a password would.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AddDevice {
    /// As `device list` shows it.
    pub name: String,
}

/// Tells a node who is behind a TCP connection that it is about to be greeted on. Nodes only.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct AnnounceTunnel {
    /// Where the connection comes from.
    pub relay: SocketAddr,
    /// The client's own address.
    pub client: IpAddr,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_code_is_read_as_people_type_it() {
        let code = ApprovalCode::of(&[1; 32]);
        assert_ne!(code, ApprovalCode::of(&[2; 32]));
        let text = code.to_string();
        for typed in
            [text.clone(), text.to_lowercase(), text.replace('-', " \u{2013} "), text.replace('-', "")]
        {
            assert_eq!(ApprovalCode::parse(&typed), Some(code));
        }
        for typed in ["", &text[1..], &format!("{text}B"), "AAAA-AAAA-AAAA"] {
            assert_eq!(ApprovalCode::parse(typed), None);
        }
    }
}
