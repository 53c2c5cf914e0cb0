//! What a source says: the lines of an export (`docs/reference/import.md`), which a directory is read as too.
//!
//! An unknown field is an error, since it may be a restriction that would be lost.

use std::fmt;
use std::path::PathBuf;

use proto::import::ImportStamp;
use proto::namespace::Attributes;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use types::{Millis, Result, printable};

/// A record, or why it cannot be read.
#[derive(Debug)]
pub struct Entry {
    /// What a report calls it.
    pub subject: String,
    pub record: Result<Record>,
}

#[derive(Debug, Deserialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum Record {
    Source(Header),
    Account(SourceAccount),
    Group(Group),
    Folder(Folder),
    File(File),
    Grant(SourceGrant),
    Link(Link),
    End,
}

/// What the source knows something by. A number equals its text.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Id(pub String);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Time(pub Millis);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Header {
    pub name: String,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SourceAccount {
    pub id: Id,
    pub login: String,
    pub name: Option<String>,
    pub email: Option<String>,
    pub password_hash: Option<String>,
    pub quota: Option<u64>,
    pub disabled: Option<bool>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Group {
    pub id: Id,
    pub name: String,
    pub accounts: Option<Vec<Id>>,
    pub groups: Option<Vec<Id>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Folder {
    pub id: Id,
    pub owner: Id,
    pub parent: Option<Id>,
    pub name: String,
    pub time: Option<Time>,
    pub inherits: Option<bool>,
    /// The permission bits of a directory.
    #[serde(skip)]
    pub mode: Option<u16>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    pub id: Id,
    pub owner: Id,
    pub parent: Option<Id>,
    pub name: String,
    /// At least one, oldest first.
    #[serde(deserialize_with = "history")]
    pub versions: Vec<SourceVersion>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SourceVersion {
    pub number: u64,
    pub author: Option<Id>,
    pub time: Time,
    pub size: u64,
    pub path: Option<PathBuf>,
    pub objects: Option<Vec<String>>,
    pub sha256: Option<String>,
    /// Those of a directory's entry.
    #[serde(skip)]
    pub attributes: Option<Attributes>,
    /// That of a directory's symbolic link.
    #[serde(skip)]
    pub target: Option<String>,
    /// The state in which a directory's file was listed.
    #[serde(skip)]
    pub found: Option<env::Metadata>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SourceGrant {
    pub owner: Id,
    pub folder: Option<Id>,
    pub file: Option<Id>,
    pub account: Option<Id>,
    pub group: Option<Id>,
    pub role: String,
    #[serde(default, deserialize_with = "expiry")]
    pub expires: Option<Time>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Link {
    pub id: Id,
    pub owner: Id,
    pub folder: Option<Id>,
    pub file: Option<Id>,
    pub role: String,
    #[serde(default, deserialize_with = "expiry")]
    pub expires: Option<Time>,
    pub password_hash: Option<String>,
    pub download_limit: Option<u32>,
}

impl SourceVersion {
    pub fn attributes(&self) -> Attributes {
        self.attributes.clone().unwrap_or_else(|| Attributes::at(self.time.0.into()))
    }

    /// Where its content is kept does not count, since a source may move that.
    pub fn stamp(&self) -> ImportStamp {
        let Attributes { modified, mode, .. } = self.attributes();
        let sum = self.sha256.as_deref().map(str::to_ascii_lowercase);
        ImportStamp::of(&(self.number, self.size, modified, mode, &self.target, sum))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&printable(&self.0))
    }
}

impl<'de> Deserialize<'de> for Id {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match Value::deserialize(deserializer)? {
            Value::String(text) if !text.is_empty() && !text.contains('\0') => Ok(Self(text)),
            Value::Number(number) if !number.is_f64() => Ok(Self(number.to_string())),
            _ => Err(D::Error::custom("an id must be a text or a whole number")),
        }
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let time = String::deserialize(deserializer)?.parse::<jiff::Timestamp>();
        let time =
            time.map_err(|_| D::Error::custom("write a time with its zone, as in 2026-03-01T13:05:30Z"))?;
        Ok(Self(Millis(time.as_millisecond().max(0) as u64)))
    }
}

/// Databases write "never" as infinity, or as the last day that they know.
fn expiry<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Time>, D::Error> {
    let is_finite = |text: &String| !text.eq_ignore_ascii_case("infinity") && !text.starts_with("9999-");
    let text = Option::<String>::deserialize(deserializer)?.filter(is_finite);
    text.map(|text| Time::deserialize(serde::de::value::StringDeserializer::new(text))).transpose()
}

fn history<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<SourceVersion>, D::Error> {
    let mut versions = Option::<Vec<SourceVersion>>::deserialize(deserializer)?.unwrap_or_default();
    versions.sort_by_key(|version| version.number);
    let has_one_content = |it: &SourceVersion| match (&it.path, &it.objects) {
        (None, None) => it.size == 0,
        (path, objects) => path.is_none() || objects.is_none(),
    };
    if versions.is_empty() || !versions.is_sorted_by(|one, next| one.number < next.number) {
        return Err(D::Error::custom("a file needs versions, each with a number of its own"));
    }
    match versions.iter().all(has_one_content) {
        true => Ok(versions),
        false => Err(D::Error::custom("a version needs either a path or objects")),
    }
}
