//! Node configuration keys: their names, allowed values, parsing and formatting.

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use proto::location::is_domain_name;
use proto::map::Role;
use proto::protection::PROTECTION_WINDOW_MAX;
use types::limits::{PARTITION_COUNT_MAX, PG_COUNT_MAX};
use types::{Error, Profile, Result};

use super::settings::NodeConfig;
use crate::limits::{
    BACKUP_KEPT_COUNT_RANGE, EXPIRY_DAY_RANGE, GC_GRACE_RANGE, GC_PERIOD_RANGE, META_DOWN_OUT_RANGE,
};

/// One key.
pub(super) struct Key {
    /// The name used in errors, such as `cluster.profile` for a key in a table.
    pub(super) name: &'static str,
    /// Completes "it must be …".
    pub(super) allowed: &'static str,
    /// Sets the key; `None` when the value is not allowed.
    pub(super) set: fn(&mut NodeConfig, &RawValue<'_>) -> Option<()>,
    /// The value as TOML.
    pub(super) show: fn(&NodeConfig) -> toml::Value,
}

/// All keys except those of the `[sign_in]` table. Keys in tables come last.
pub(super) const KEYS: &[Key] = &[
    Key {
        name: "data",
        allowed: "the path of a directory",
        set: |config, raw| store(&mut config.data, raw.path()),
        show: |config| text(config.data.display()),
    },
    Key {
        name: "zone",
        allowed: "a name of 1 to 63 characters from a-z A-Z 0-9 - _ .",
        set: |config, raw| store(&mut config.zone, raw.domain_name().filter(|name| !name.is_empty())),
        show: |config| text(&config.zone),
    },
    Key {
        name: "region",
        allowed: "a name of up to 63 characters from a-z A-Z 0-9 - _ .",
        set: |config, raw| store(&mut config.region, raw.domain_name()),
        show: |config| text(&config.region),
    },
    Key {
        name: "rack",
        allowed: "a name of up to 63 characters from a-z A-Z 0-9 - _ .",
        set: |config, raw| store(&mut config.rack, raw.domain_name()),
        show: |config| text(&config.rack),
    },
    Key {
        name: "roles",
        allowed: "a list of \"meta\" and \"block\", at least one",
        set: |config, raw| store(&mut config.roles, raw.roles()),
        show: |config| list(config.roles.iter().map(|role| role_name(*role))),
    },
    Key {
        name: "native",
        allowed: "an address and port such as \"10.0.0.5:7400\"",
        set: |config, raw| store(&mut config.native, raw.parse()),
        show: |config| text(config.native),
    },
    Key {
        name: "control",
        allowed: "an address and port such as \"10.0.0.5:7401\"",
        set: |config, raw| store(&mut config.control, raw.parse()),
        show: |config| text(config.control),
    },
    Key {
        name: "advertise",
        allowed: "the address at which others reach this node, such as \"10.0.0.5\", or \"\" for those it listens on",
        set: |config, raw| store(&mut config.advertise, raw.advertise()),
        show: |config| config.advertise.map_or_else(|| text(""), text),
    },
    Key {
        name: "admin",
        allowed: "an address and port such as \"127.0.0.1:7402\", or \"off\"",
        set: |config, raw| store(&mut config.admin, raw.address_or_off()),
        show: |config| config.admin.map_or_else(|| text("off"), text),
    },
    Key {
        name: "disks",
        allowed: "a list of directory paths",
        set: |config, raw| store(&mut config.disks, raw.paths()),
        show: |config| list(config.disks.iter().map(|disk| disk.display())),
    },
    Key {
        name: "disk_index",
        allowed: "\"disk\" or \"data\"",
        set: |config, raw| {
            let place = raw.word(|word| ["disk", "data"].contains(&word));
            store(&mut config.has_indexes_apart, place.map(|place| place == "data"))
        },
        show: |config| text(if config.has_indexes_apart { "data" } else { "disk" }),
    },
    Key {
        name: "ca_file",
        allowed: "the path of a file with certificates (PEM), or \"\"",
        set: |config, raw| store(&mut config.ca_file, raw.optional_path()),
        show: |config| path_text(&config.ca_file),
    },
    Key {
        name: "https_names",
        allowed: "a list of host names or IP addresses, such as \"nas.local\" or \"192.168.1.5\"",
        set: |config, raw| {
            let name = |text: &str| net::own_certificate::is_name(text).then(|| text.to_owned());
            store(&mut config.https_names, raw.list()?.into_iter().map(name).collect())
        },
        show: |config| list(config.https_names.iter()),
    },
    Key {
        name: "memory_mib",
        allowed: "a number of MiB from 512 to 4294967295",
        set: |config, raw| {
            store(&mut config.memory_mib, raw.number().filter(|mib| *mib >= types::limits::MEMORY_MIB_MIN))
        },
        show: |config| number(config.memory_mib),
    },
    Key {
        name: "cluster.profile",
        allowed: "k+m such as \"4+2\"",
        set: |config, raw| store(&mut config.cluster.profile, raw.profile()),
        show: |config| text(config.cluster.profile),
    },
    Key {
        name: "cluster.pg_count",
        allowed: "a power of two from 1 to 16384",
        set: |config, raw| store(&mut config.cluster.pg_count, raw.pg_count()),
        show: |config| number(config.cluster.pg_count),
    },
    Key {
        name: "cluster.tree_partitions",
        allowed: "a number from 1 to 256",
        set: |config, raw| store(&mut config.cluster.tree_partitions, raw.partition_count()),
        show: |config| number(config.cluster.tree_partitions),
    },
    Key {
        name: "cluster.index_partitions",
        allowed: "a number from 1 to 256",
        set: |config, raw| store(&mut config.cluster.index_partitions, raw.partition_count()),
        show: |config| number(config.cluster.index_partitions),
    },
    Key {
        name: "cluster.passphrase_file",
        allowed: "the path of a file, or \"\" for a key file in the data directory",
        set: |config, raw| store(&mut config.cluster.passphrase_file, raw.optional_path()),
        show: |config| text(config.cluster.passphrase_file.as_deref().unwrap_or(Path::new("")).display()),
    },
    Key {
        name: "cluster.protection_window",
        allowed: "a number of seconds from 0 to 7776000",
        set: |config, raw| {
            store(
                &mut config.cluster.protection_window,
                raw.seconds(&(0..=PROTECTION_WINDOW_MAX.as_secs() as u32)),
            )
        },
        show: |config| number(config.cluster.protection_window.as_secs() as i64),
    },
    Key {
        name: "meta.down_out",
        allowed: "a number of seconds from 5 to 86400",
        set: |config, raw| store(&mut config.meta_down_out, raw.seconds(&META_DOWN_OUT_RANGE)),
        show: |config| number(config.meta_down_out.as_secs() as i64),
    },
    Key {
        name: "meta.expiry_day",
        allowed: "a number of seconds from 1 to 86400",
        set: |config, raw| store(&mut config.meta_expiry_day, raw.seconds(&EXPIRY_DAY_RANGE)),
        show: |config| number(config.meta_expiry_day.as_secs() as i64),
    },
    Key {
        name: "gc.period",
        allowed: "a number of seconds from 1 to 31536000",
        set: |config, raw| store(&mut config.gc_period, raw.seconds(&GC_PERIOD_RANGE)),
        show: |config| number(config.gc_period.as_secs() as i64),
    },
    Key {
        name: "gc.grace",
        allowed: "a number of seconds from 0 to 31536000",
        set: |config, raw| store(&mut config.gc_grace, raw.seconds(&GC_GRACE_RANGE)),
        show: |config| number(config.gc_grace.as_secs() as i64),
    },
    Key {
        name: "gc.stripe_after",
        allowed: "a number of cycles, or 0 for never",
        set: |config, raw| store(&mut config.gc_stripe_after, raw.number()),
        show: |config| number(config.gc_stripe_after),
    },
    Key {
        name: "gc.backups",
        allowed: "a directory, \"s3://BUCKET/PREFIX\", or \"\" for a directory below `data`",
        set: |config, raw| store(&mut config.gc_backups, raw.word(|_| true)),
        show: |config| text(&config.gc_backups),
    },
    Key {
        name: "gc.backups_kept",
        allowed: "a number from 1 to 1000",
        set: |config, raw| {
            store(
                &mut config.gc_backups_kept,
                raw.number().filter(|count| BACKUP_KEPT_COUNT_RANGE.contains(count)),
            )
        },
        show: |config| number(config.gc_backups_kept),
    },
    Key {
        name: "sync.download_mbps",
        allowed: "a number of megabits per second up to 4294967295, or 0 for no limit",
        set: |config, raw| store(&mut config.sync_download_mbps, raw.number()),
        show: |config| number(config.sync_download_mbps),
    },
];

impl Key {
    /// Looks up a key by name. The error suggests the closest match.
    pub(super) fn find(name: &str, keys: impl Iterator<Item = &'static Key> + Clone) -> Result<&'static Key> {
        if let Some(key) = keys.clone().find(|key| key.name == name) {
            return Ok(key);
        }
        let nearest = keys.min_by_key(|key| distance(name, key.name)).expect("there are keys");
        Err(Error::invalid(format!("unknown key `{name}`: did you mean `{}`?", nearest.name)))
    }
}

/// A raw configuration value.
pub(super) enum RawValue<'a> {
    /// From the file.
    Value(&'a toml::Value),
    /// From a variable: lists are separated by commas.
    Text(&'a str),
}

impl RawValue<'_> {
    fn text(&self) -> Option<&str> {
        match self {
            RawValue::Value(value) => value.as_str(),
            RawValue::Text(text) => Some(text),
        }
    }

    fn parse<T: FromStr>(&self) -> Option<T> {
        self.text()?.parse().ok()
    }

    pub(super) fn number<T: TryFrom<i64> + FromStr>(&self) -> Option<T> {
        match self {
            RawValue::Value(value) => T::try_from(value.as_integer()?).ok(),
            RawValue::Text(text) => text.parse().ok(),
        }
    }

    pub(super) fn list(&self) -> Option<Vec<&str>> {
        match self {
            RawValue::Value(value) => value.as_array()?.iter().map(toml::Value::as_str).collect(),
            RawValue::Text(text) => {
                Some(text.split(',').map(str::trim).filter(|part| !part.is_empty()).collect())
            }
        }
    }

    pub(super) fn word(&self, is_allowed: fn(&str) -> bool) -> Option<String> {
        self.text().filter(|text| is_allowed(text)).map(str::to_owned)
    }

    pub(super) fn flag(&self) -> Option<bool> {
        match self {
            RawValue::Value(value) => value.as_bool(),
            RawValue::Text(text) => text.parse().ok(),
        }
    }

    pub(super) fn networks(&self) -> Option<Vec<net::Subnet>> {
        self.list()?.into_iter().map(|text| text.parse().ok()).collect()
    }

    fn path(&self) -> Option<PathBuf> {
        path(self.text()?)
    }

    pub(super) fn optional_path(&self) -> Option<Option<PathBuf>> {
        self.text().map(path)
    }

    fn paths(&self) -> Option<Vec<PathBuf>> {
        self.list()?.into_iter().map(path).collect()
    }

    fn profile(&self) -> Option<Profile> {
        Profile::parse(self.text()?).ok()
    }

    fn domain_name(&self) -> Option<String> {
        self.text().filter(|name| name.is_empty() || is_domain_name(name)).map(str::to_owned)
    }

    fn roles(&self) -> Option<Vec<Role>> {
        let mut roles: Vec<Role> = self.list()?.into_iter().map(role).collect::<Option<_>>()?;
        roles.sort();
        roles.dedup();
        (!roles.is_empty()).then_some(roles)
    }

    fn pg_count(&self) -> Option<u16> {
        self.number().filter(|count: &u16| count.is_power_of_two() && *count <= PG_COUNT_MAX)
    }

    pub(super) fn address_or_off(&self) -> Option<Option<SocketAddr>> {
        if self.text() == Some("off") { Some(None) } else { self.parse().map(Some) }
    }

    fn advertise(&self) -> Option<Option<IpAddr>> {
        if self.text() == Some("") {
            return Some(None);
        }
        self.parse().filter(|ip: &IpAddr| !ip.is_unspecified()).map(Some)
    }

    pub(super) fn seconds(&self, range: &std::ops::RangeInclusive<u32>) -> Option<Duration> {
        let seconds = self.number().filter(|seconds: &u32| range.contains(seconds))?;
        Some(Duration::from_secs(seconds.into()))
    }

    fn partition_count(&self) -> Option<u32> {
        self.number().filter(|count| (1..=PARTITION_COUNT_MAX).contains(count))
    }
}

impl fmt::Display for RawValue<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RawValue::Value(value) => value.fmt(f),
            RawValue::Text(text) => write!(f, "{text:?}"),
        }
    }
}

/// Stores a valid value.
pub(super) fn store<T>(field: &mut T, value: Option<T>) -> Option<()> {
    *field = value?;
    Some(())
}

fn path(text: &str) -> Option<PathBuf> {
    (!text.is_empty()).then(|| PathBuf::from(text))
}

fn role(name: &str) -> Option<Role> {
    [Role::Meta, Role::Block].into_iter().find(|role| role_name(*role) == name)
}

/// A role as configuration files and listings spell it.
pub fn role_name(role: Role) -> &'static str {
    match role {
        Role::Meta => "meta",
        Role::Block => "block",
    }
}

/// Formats an optional path.
pub(super) fn path_text(path: &Option<PathBuf>) -> toml::Value {
    text(path.as_deref().unwrap_or(Path::new("")).display())
}

pub(super) fn text(value: impl fmt::Display) -> toml::Value {
    toml::Value::String(value.to_string())
}

pub(super) fn list(values: impl Iterator<Item = impl fmt::Display>) -> toml::Value {
    toml::Value::Array(values.map(text).collect())
}

/// A network of one address is shown as that address.
pub(super) fn addresses(networks: &[net::Subnet]) -> toml::Value {
    list(networks.iter().map(|network| {
        let whole = network.to_string();
        let address = whole.split('/').next().filter(|address| address.parse().as_ref() == Ok(network));
        address.unwrap_or(&whole).to_owned()
    }))
}

pub(super) fn number(value: impl Into<i64>) -> toml::Value {
    toml::Value::Integer(value.into())
}

/// The edit distance between two words.
fn distance(a: &str, b: &str) -> usize {
    let b: Vec<char> = b.chars().collect();
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, x) in a.chars().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], i + 1);
        for (j, y) in b.iter().enumerate() {
            let replaced = diagonal + usize::from(x != *y);
            diagonal = row[j + 1];
            row[j + 1] = replaced.min(row[j] + 1).min(diagonal + 1);
        }
    }
    row[b.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_shown_as_they_are_written() {
        let written = ["10.0.0.2", "10.0.0.0/8", "fd00::2", "fd00::/32"];
        assert_eq!(addresses(&written.map(|text| text.parse().unwrap())), list(written.iter()));
    }
}
