//! S3 access control lists for buckets and objects.

use std::fmt;
use std::str::FromStr;

use proto::buckets::ObjectBucket;
use proto::objects::{ACL, ACL_GIVER, EARLIER_ACLS, Fields};
use proto::routes::Audience;
use proto::shares::AccessRole;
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

    /// The ACL that is in force for a bucket with this owner.
    pub fn of_bucket(bucket: &ObjectBucket, owner: Option<&Login>) -> Result<Self, Error> {
        match bucket.settings.get(ACL) {
            Some(text) => Ok(String::from_utf8_lossy(text).parse::<Self>()?.passed_to(owner)),
            None => Ok(Self::private(owner.cloned())),
        }
    }

    /// The ACL that is in force for one of its objects: no more than a manager gave (I-READERS). All files belong to
    /// the bucket's owner.
    pub fn of_object(fields: &Fields, bucket: &ObjectBucket, owner: Option<&Login>) -> Result<Self, Error> {
        let has_giver = fields.contains_key(ACL_GIVER);
        let text = fields.get(ACL).filter(|_| has_giver || bucket.settings.contains_key(EARLIER_ACLS));
        Ok(match text.map(|text| text.parse::<Self>()).transpose()? {
            Some(acl) if !bucket.has_files || acl.owner.as_ref() == owner => acl,
            Some(acl) if has_giver => acl.passed_to(owner),
            _ => Self::private(owner.cloned()),
        })
    }

    /// What a former owner had goes to the present one.
    fn passed_to(mut self, owner: Option<&Login>) -> Self {
        if self.owner.as_ref() != owner {
            let former = self.owner.take().map(Grantee::Person);
            self.grants.retain(|(grantee, _)| Some(grantee) != former.as_ref());
            self.grants.extend(Self::private(owner.cloned()).grants);
            self.owner = owner.cloned();
        }
        self
    }

    /// Whom it admits, each with the nearest role. Whoever may change it can give themselves anything.
    pub fn audiences(&self) -> Vec<(Audience, AccessRole)> {
        let admitted = |(grantee, permission): &(Grantee, Permission)| {
            let who = match grantee {
                Grantee::Anyone => Audience::Everybody,
                Grantee::SignedIn => Audience::SignedIn,
                Grantee::Person(login) => Audience::Person(login.clone()),
                Grantee::LogDelivery => return None,
            };
            match permission {
                Permission::Read => Some((who, AccessRole::Viewer)),
                Permission::Write => Some((who, AccessRole::Editor)),
                Permission::WriteAcl | Permission::FullControl => Some((who, AccessRole::Manager)),
                Permission::ReadAcl => None,
            }
        };
        self.grants.iter().filter_map(admitted).collect()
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
    fn an_objects_acl_gives_no_more_than_a_manager_gave() {
        let (private, public) = ("ann;FULL_CONTROL ann", "ann;READ *;FULL_CONTROL ann");
        let bobs = "bob;READ *;FULL_CONTROL bob";
        // The stored list, whether it names its giver, is in a bucket that never had members, and is a file's.
        for (text, has_giver, is_trusted, has_files, want) in [
            (public, true, false, true, public),
            (public, false, true, true, public),
            (public, false, false, true, private),
            (bobs, false, false, false, private),
            (bobs, false, true, true, private),
            (bobs, false, true, false, bobs),
            (bobs, true, false, false, bobs),
            (bobs, true, false, true, public),
        ] {
            let mut fields = Fields::from([(ACL.to_owned(), text.to_owned())]);
            fields.extend(has_giver.then(|| (ACL_GIVER.to_owned(), "user/bob".to_owned())));
            let bucket = ObjectBucket {
                versioning: proto::objects::Versioning::On,
                is_lockable: false,
                has_files,
                settings: is_trusted
                    .then(|| (EARLIER_ACLS.to_owned(), Default::default()))
                    .into_iter()
                    .collect(),
            };
            let found = Acl::of_object(&fields, &bucket, Some(&login("ann"))).unwrap();
            assert_eq!(found.to_string(), want, "{text} {has_giver} {is_trusted} {has_files}");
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
