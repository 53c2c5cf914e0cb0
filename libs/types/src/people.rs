//! User names, group names and principals.

use std::fmt;

use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization;

use crate::limits::IDENTITY_NAME_SIZE_MAX;
use crate::{Error, Result, reason};

macro_rules! principal_names {
    ($($(#[$doc:meta])* $name:ident = $what:literal),* $(,)?) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(try_from = "String", into = "String")]
        pub struct $name(String);

        impl $name {
            /// Parses and lowercases a name. The `Invalid` error describes the syntax.
            pub fn parse(text: &str) -> Result<Self> {
                parse(text, $what).map(Self)
            }

            /// A name that resembles any text, such as `obrien` for `O'Brien`. Later attempts get a number.
            pub fn derived(text: &str, attempt: u32) -> Self {
                Self(derive(text, attempt))
            }

            /// The name, which is ASCII.
            pub fn as_str(&self) -> &str {
                &self.0
            }

            /// A normalized form shared by confusable names, such as `paypa1` and `paypal`.
            pub fn alike(&self) -> String {
                self.0.replace('0', "o").replace('1', "l").replace("rn", "m").replace("vv", "w")
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl TryFrom<String> for $name {
            type Error = Error;
            fn try_from(text: String) -> Result<Self> {
                Self::parse(&text)
            }
        }

        impl From<$name> for String {
            fn from(name: $name) -> String {
                name.0
            }
        }
    )*};
}

principal_names! {
    /// A login name: 1 to 64 of `a-z 0-9 - _ . @ +`, starting with a letter or digit. Never reassigned, so it
    /// identifies a user permanently.
    Login = "login name",
    /// The name of a group of users and other groups. Has the syntax of a [`Login`] and is never reassigned
    /// either.
    GroupName = "group name",
}

fn derive(text: &str, attempt: u32) -> String {
    let spelled =
        text.to_lowercase().replace('ä', "ae").replace('ö', "oe").replace('ü', "ue").replace('ß', "ss");
    let is_kept = |c: &char| c.is_ascii_alphanumeric() || "-_.@+".contains(*c);
    let words = spelled.split_whitespace().map(|word| String::from_iter(word.nfd().filter(is_kept)));
    let name = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
    let name = name.trim_start_matches(|c: char| !c.is_ascii_alphanumeric());
    let mut name = match name.is_empty() {
        // Such as a name in another script.
        true => {
            format!("n{:08x}", text.bytes().fold(0_u32, |sum, b| sum.wrapping_mul(31).wrapping_add(b.into())))
        }
        false => name.to_owned(),
    };
    let number = if attempt == 0 { String::new() } else { format!("-{}", attempt + 1) };
    name.truncate(IDENTITY_NAME_SIZE_MAX - number.len());
    name + &number
}

fn parse(text: &str, what: &str) -> Result<String> {
    let name = text.to_ascii_lowercase();
    let allowed = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b"-_.@+".contains(&b);
    let has_valid_start = name.bytes().next().is_some_and(|b| b.is_ascii_alphanumeric());
    if has_valid_start && name.len() <= IDENTITY_NAME_SIZE_MAX && name.bytes().all(allowed) {
        return Ok(name);
    }
    let shown: String = text.chars().take(80).collect();
    Err(Error::invalid(format!(
        "{what} {shown:?} must be 1 to {IDENTITY_NAME_SIZE_MAX} of a-z 0-9 - _ . @ + and begin with a letter or digit"
    )).because(reason::login_not_allowed()))
}

/// A grantee of access to a namespace. The text form is `user/ann`, `group/design` or `admin/root`, matching
/// that of [`Identity`](crate::Identity) where both exist.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Principal {
    /// A cluster administrator.
    Admin(String),
    /// All direct and indirect members of a group.
    Group(GroupName),
    /// A single user.
    User(Login),
}

impl Principal {
    /// Parses the text form; a bare name denotes a user.
    pub fn parse(text: &str) -> Result<Self> {
        match text.split_once('/') {
            None => Login::parse(text).map(Self::User),
            Some(("user", name)) => Login::parse(name).map(Self::User),
            Some(("group", name)) => GroupName::parse(name).map(Self::Group),
            Some(("admin", name)) => {
                crate::Identity::Admin(name.to_owned()).check().map(|()| Self::Admin(name.to_owned()))
            }
            Some(_) => {
                Err(Error::invalid(format!("{text:?} is not NAME, user/NAME, group/NAME or admin/NAME"))
                    .because(reason::not_a_name()))
            }
        }
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Admin(name) => write!(f, "admin/{name}"),
            Self::Group(name) => write!(f, "group/{name}"),
            Self::User(login) => write!(f, "user/{login}"),
        }
    }
}

impl TryFrom<String> for Principal {
    type Error = Error;
    fn try_from(text: String) -> Result<Self> {
        Self::parse(&text)
    }
}

impl From<Principal> for String {
    fn from(principal: Principal) -> String {
        principal.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_short_and_plain() {
        for (text, want) in [("Ann", "ann"), ("ann.lee+x@example.org", "ann.lee+x@example.org"), ("7", "7")] {
            assert_eq!(Login::parse(text).unwrap().as_str(), want);
        }
        let long = "a".repeat(IDENTITY_NAME_SIZE_MAX + 1);
        for bad in ["", "-a", ".a", "a b", "a/b", "änn", "a\n", "a\0", &long] {
            let error = Login::parse(bad).unwrap_err();
            assert!(error.message().contains("login name") && error.message().len() < 250, "{error}");
        }
    }

    #[test]
    fn confusable_names_are_detected() {
        let alike = |a: &str, b: &str| Login::parse(a).unwrap().alike() == Login::parse(b).unwrap().alike();
        for (a, b) in [("paypal", "paypa1"), ("root", "r00t"), ("modern", "modem"), ("wave", "vvave")] {
            assert!(alike(a, b), "{a} {b}");
        }
        assert!(!alike("maria", "marla") && !alike("ann", "anna"));
    }

    #[test]
    fn principals_are_text() {
        for (text, want) in
            [("ann", "user/ann"), ("group/Design", "group/design"), ("admin/Root", "admin/Root")]
        {
            assert_eq!(Principal::parse(text).unwrap().to_string(), want);
        }
        for bad in ["", "node/1", "group/", "user/a/b", "admin/a b"] {
            assert!(Principal::parse(bad).is_err(), "{bad}");
        }
    }
}
