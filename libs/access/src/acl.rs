//! S3 access control lists for buckets and objects.

use std::fmt;
use std::str::FromStr;

use types::{Error, Login};

/// An ACL permission.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Permission {
    /// Lists a bucket; reads an object.
    Read,
    /// Stores and removes objects in a bucket.
    Write,
    /// Reads the ACL.
    ReadAcl,
    /// Changes the ACL.
    WriteAcl,
    /// All of these.
    FullControl,
}

impl Permission {
    /// All permissions.
    pub const ALL: [Self; 5] = [Self::Read, Self::Write, Self::ReadAcl, Self::WriteAcl, Self::FullControl];

    /// The permission's S3 name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "READ",
            Self::Write => "WRITE",
            Self::ReadAcl => "READ_ACP",
            Self::WriteAcl => "WRITE_ACP",
            Self::FullControl => "FULL_CONTROL",
        }
    }

    /// Parses an S3 permission name.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|permission| permission.name() == name)
    }
}

/// The recipient of a grant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Grantee {
    /// Any caller, including anonymous ones.
    Anyone,
    /// Any authenticated user.
    SignedIn,
    /// The service that delivers access logs. It is no caller, and not public.
    LogDelivery,
    /// A single user.
    Person(Login),
}

/// Grants in addition to the bucket owner's rights. Stored in text form: `ann;READ *;WRITE @;READ_ACP bob;WRITE #`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acl {
    /// The owner; `None` for an anonymous upload.
    pub owner: Option<Login>,
    /// In the order in which they were given.
    pub grants: Vec<(Grantee, Permission)>,
}

impl Acl {
    /// The private ACL: full control for the owner.
    pub fn private(owner: Option<Login>) -> Self {
        let own = owner.clone().map(|owner| (Grantee::Person(owner), Permission::FullControl));
        Self { owner, grants: own.into_iter().collect() }
    }

    /// Whether a user, or an anonymous caller (`None`), has a permission.
    pub fn allows(&self, who: Option<&Login>, wanted: Permission) -> bool {
        self.grants_to(wanted, |grantee| match grantee {
            Grantee::Anyone => true,
            Grantee::SignedIn => who.is_some(),
            Grantee::LogDelivery => false,
            Grantee::Person(person) => who == Some(person),
        })
    }

    /// Whether access logs may be delivered to the bucket.
    pub fn allows_log_delivery(&self) -> bool {
        let has = |wanted| self.grants_to(wanted, |grantee| *grantee == Grantee::LogDelivery);
        has(Permission::Write) && has(Permission::ReadAcl)
    }

    fn grants_to(&self, wanted: Permission, applies: impl Fn(&Grantee) -> bool) -> bool {
        let covers = |permission| permission == wanted || permission == Permission::FullControl;
        self.grants.iter().any(|(grantee, permission)| applies(grantee) && covers(*permission))
    }

    /// Whether any grant is to all or all authenticated users.
    pub fn is_public(&self) -> bool {
        self.grants.iter().any(|(grantee, _)| grantee.is_public())
    }

    /// Removes the public grants.
    pub fn without_public(mut self) -> Self {
        self.grants.retain(|(grantee, _)| !grantee.is_public());
        self
    }
}

impl Grantee {
    fn is_public(&self) -> bool {
        matches!(self, Self::Anyone | Self::SignedIn)
    }
}

impl fmt::Display for Acl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.owner.as_ref().map_or("", Login::as_str))?;
        for (grantee, permission) in &self.grants {
            let grantee = match grantee {
                Grantee::Anyone => "*",
                Grantee::SignedIn => "@",
                Grantee::LogDelivery => "#",
                Grantee::Person(person) => person.as_str(),
            };
            write!(f, ";{} {grantee}", permission.name())?;
        }
        Ok(())
    }
}

impl FromStr for Acl {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let mut parts = text.split(';');
        let owner = match parts.next() {
            None | Some("") => None,
            Some(owner) => Some(Login::parse(owner)?),
        };
        let grant = |part: &str| {
            let (permission, grantee) = part.split_once(' ')?;
            let grantee = match grantee {
                "*" => Grantee::Anyone,
                "@" => Grantee::SignedIn,
                "#" => Grantee::LogDelivery,
                person => Grantee::Person(Login::parse(person).ok()?),
            };
            Some((grantee, Permission::parse(permission)?))
        };
        let grants: Option<Vec<_>> = parts.map(grant).collect();
        let grants = grants.ok_or_else(|| Error::corrupt(format!("`{text}` is not a valid grant list")))?;
        Ok(Self { owner, grants })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login(name: &str) -> Login {
        Login::parse(name).unwrap()
    }

    #[test]
    fn the_log_delivery_group_admits_logs_and_no_caller() {
        let text = "ann;WRITE #;READ_ACP #";
        let acl: Acl = text.parse().unwrap();
        assert!(acl.allows_log_delivery() && !acl.is_public());
        assert!(!acl.allows(None, Permission::Write) && !acl.allows(Some(&login("bob")), Permission::Write));
        assert_eq!(acl.without_public().to_string(), text);
        for text in ["ann;WRITE #", "ann;FULL_CONTROL *"] {
            assert!(!text.parse::<Acl>().unwrap().allows_log_delivery(), "{text}");
        }
    }

    #[test]
    fn an_acl_round_trips_through_text() {
        for text in ["ann;FULL_CONTROL ann", "ann;READ *;WRITE @;READ_ACP bob", "", "ann", ";WRITE_ACP *"] {
            assert_eq!(text.parse::<Acl>().unwrap().to_string(), text);
        }
        for bad in ["ann;READ", "ann;SEE *", "ann;READ -;", "ann;;"] {
            assert!(bad.parse::<Acl>().is_err(), "{bad}");
        }
        assert_eq!(Acl::private(Some(login("ann"))).to_string(), "ann;FULL_CONTROL ann");
    }

    #[test]
    fn an_acl_grants_the_listed_permissions() {
        let acl: Acl = "ann;READ *;WRITE @;READ_ACP bob;FULL_CONTROL eve".parse().unwrap();
        let line = |who: Option<&str>, acl: &Acl| {
            let who = who.map(login);
            let letter = |permission| if acl.allows(who.as_ref(), permission) { 'x' } else { '.' };
            Permission::ALL.map(letter).iter().collect::<String>()
        };
        for (who, want) in
            [(None, "x...."), (Some("zoe"), "xx..."), (Some("bob"), "xxx.."), (Some("eve"), "xxxxx")]
        {
            assert_eq!(line(who, &acl), want, "{who:?}");
        }
        assert!(acl.is_public());
        let named = acl.without_public();
        assert!(!named.is_public());
        assert_eq!(line(Some("bob"), &named), "..x..");
    }
}
