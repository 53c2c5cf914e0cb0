//! The configuration of `cloudsync up`: its flags override the variables, which override the file.
//!
//! Owns: the defaults in which `up` differs from `node`.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};

use env::Disk;
use tracing::warn;
use types::{Error, Result};

use super::NodeConfig;

/// Where `up` keeps its data, wherever the file is.
const DATA_DEFAULT: &str = "./cloudsync-data";
/// Offset of the S3 port from the native port: 7480 for 7400.
const S3_PORT_OFFSET: u16 = 80;
/// Offset of the web port: 7490 for 7400.
const WEB_PORT_OFFSET: u16 = 90;

/// The flags of `up` that stand for keys; `None` for one that was not given.
#[derive(Clone, Debug, Default)]
pub struct UpFlags {
    /// The configuration file.
    pub config: Option<PathBuf>,
    /// Overrides the directory in key `data`.
    pub data: Option<PathBuf>,
    /// Overrides key `native`, from which the other ports follow.
    pub listen: Option<SocketAddr>,
    /// Overrides the address that peers are told to use.
    pub advertise: Option<IpAddr>,
    /// `s3.listen`, which may be off.
    pub s3: Option<Option<SocketAddr>>,
    /// `web.listen`, which may be off.
    pub web: Option<Option<SocketAddr>>,
    /// A file whose `[sign_in]` table replaces that of the configuration file.
    pub sign_in: Option<PathBuf>,
    /// Turns `search.enabled` off.
    pub no_search: bool,
}

impl UpFlags {
    /// Combines all sources. `disks` stays empty unless it is set, and S3 and the web app stay off if their
    /// default address is not free. `Invalid` names the key or variable.
    pub fn load(
        &self,
        disk: &dyn Disk,
        variables: &[(String, String)],
        is_free: impl Fn(SocketAddr) -> bool,
    ) -> Result<NodeConfig> {
        let mut config = NodeConfig::default();
        config.web.invite = true;
        let mut given =
            self.config.as_ref().map(|path| config.read_path(disk, path)).transpose()?.unwrap_or_default();
        if let Some(path) = &self.sign_in {
            config.sign_in = NodeConfig::load_sign_in(disk, path)?;
        }
        given.extend(config.read_variables(variables)?);
        if config.roles != NodeConfig::default().roles {
            return Err(Error::invalid(
                "`cloudsync up` runs every role: remove key `roles`, or use `cloudsync node`",
            ));
        }
        if self.data.is_some() || !given.contains("data") {
            config.data = self.data.as_deref().unwrap_or(Path::new(DATA_DEFAULT)).to_owned();
        }
        config.native = self.listen.unwrap_or(config.native);
        config.advertise = self.advertise.or(config.advertise);
        config.search.enabled &= !self.no_search;
        let native = config.native;
        if !given.contains("control") {
            config.control = offset_port(native, 1);
        }
        if !given.contains("admin") {
            config.admin = Some(SocketAddr::new(loopback(native), offset_port(native, 2).port()));
        }
        for (listen, flag, key, offset, hint) in [
            (&mut config.s3.listen, self.s3, "s3.listen", S3_PORT_OFFSET, "S3 is disabled; --s3"),
            (
                &mut config.web.listen,
                self.web,
                "web.listen",
                WEB_PORT_OFFSET,
                "the web app is disabled; --web",
            ),
        ] {
            let default = offset_port(native, offset);
            match flag {
                Some(address) => *listen = address,
                None if given.contains(key) => {}
                None if is_free(default) => *listen = Some(default),
                None => warn!("{default} is in use: {hint} sets another address"),
            }
        }
        config.check()?;
        Ok(config)
    }
}

/// The loopback address in the family of `address`.
fn loopback(address: SocketAddr) -> IpAddr {
    if address.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() }
}

/// The address a few ports above `address`, or below it near the end of the port range.
fn offset_port(address: SocketAddr, offset: u16) -> SocketAddr {
    let port = address.port();
    SocketAddr::new(address.ip(), port.checked_add(offset).unwrap_or_else(|| port - offset))
}

#[cfg(test)]
mod tests {
    use env::disk::SimDisk;

    use super::*;

    /// Port 7490 is in use.
    fn load(text: &str, variables: &[(&str, &str)], flags: UpFlags) -> Result<NodeConfig> {
        let (disk, path) = (SimDisk::new(0), PathBuf::from("/node.toml"));
        disk.write_atomic(&path, text.as_bytes()).unwrap();
        let variables = Vec::from_iter(variables.iter().map(|(name, text)| ((*name).into(), (*text).into())));
        UpFlags { config: Some(path), ..flags }.load(&disk, &variables, |address| address.port() != 7490)
    }

    #[test]
    fn a_file_keeps_the_defaults_of_up_for_the_keys_that_it_omits() {
        let config =
            load("native = '10.0.0.5:8000'\n[s3]\ndomain = 's3.example.org'", &[], UpFlags::default())
                .unwrap();
        let listeners = [Some(config.control), config.admin, config.s3.listen, config.web.listen];
        let want = ["10.0.0.5:8001", "127.0.0.1:8002", "10.0.0.5:8080", "10.0.0.5:8090"];
        assert_eq!(listeners, want.map(|address| address.parse().ok()));
        assert_eq!((&config.data, &config.s3.domain[..]), (&DATA_DEFAULT.into(), "s3.example.org"));
        assert!(config.disks.is_empty() && config.web.invite && config.search.enabled);
    }

    #[test]
    fn flags_override_variables_which_override_the_file() {
        let text = "data = 'file'\nadmin = 'off'\n[s3]\nlisten = 'off'\n[web]\ninvite = false";
        let variables = [("CLOUDSYNC_DATA", "variable"), ("CLOUDSYNC_S3__DOMAIN", "s3.example.org")];
        let config = load(text, &[], UpFlags::default()).unwrap();
        assert_eq!(
            (config.data, config.admin, config.s3.listen, config.web.invite),
            ("/file".into(), None, None, false)
        );
        let config = load(text, &variables, UpFlags::default()).unwrap();
        assert_eq!((config.data, &config.s3.domain[..]), ("variable".into(), "s3.example.org"));
        let s3 = "127.0.0.1:1".parse().ok();
        let flags =
            UpFlags { data: Some("flag".into()), s3: Some(s3), no_search: true, ..UpFlags::default() };
        let config = load(text, &variables, flags).unwrap();
        assert_eq!((config.data, config.s3.listen, config.search.enabled), ("flag".into(), s3, false));
    }

    #[test]
    fn only_a_default_address_yields_to_another_program() {
        assert_eq!(load("", &[], UpFlags::default()).unwrap().web.listen, None);
        let config = load("[web]\nlisten = '127.0.0.1:7490'", &[], UpFlags::default()).unwrap();
        assert_eq!(config.web.listen, "127.0.0.1:7490".parse().ok());
    }

    #[test]
    fn a_variable_that_cannot_be_used_is_refused() {
        for (name, text, want) in [
            ("CLOUDSYNC_S3__DOMIAN", "x", "did you mean `s3.domain`"),
            ("CLOUDSYNC_ROLES", "block", "runs every role"),
            ("CLOUDSYNC_WEB__KEY_FILE", "key", "must be set together"),
        ] {
            let error = load("", &[(name, text)], UpFlags::default()).unwrap_err();
            assert!(error.message().contains(want), "{error}");
        }
    }
}
