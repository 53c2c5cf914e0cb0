//! Which certificate each HTTP port shows, and the names of the node's own.

use std::net::SocketAddr;
use std::path::PathBuf;

use net::own_certificate::is_name;

use super::NodeConfig;

/// How a port protects what it carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PortSecurity {
    /// Plain HTTP, which only this machine can reach.
    Loopback,
    /// HTTPS with the node's own certificate; plain HTTP for this machine and for named proxies.
    Own,
    /// Only HTTPS, with a certificate from files or by ACME.
    Given,
}

impl PortSecurity {
    /// Whether the port speaks HTTPS.
    pub fn is_encrypted(self) -> bool {
        self != Self::Loopback
    }
}

impl NodeConfig {
    /// That of the web port; `None` if it is off.
    pub fn web_security(&self) -> Option<PortSecurity> {
        self.web.listen.map(|listen| self.security(listen, self.web.certificate_file.is_some()))
    }

    /// That of the S3 port; `None` if it is off.
    pub fn s3_security(&self) -> Option<PortSecurity> {
        self.s3.listen.map(|listen| self.security(listen, self.s3.certificate_file.is_some()))
    }

    fn security(&self, listen: SocketAddr, has_files: bool) -> PortSecurity {
        if has_files || !self.acme.names.is_empty() {
            PortSecurity::Given
        } else if listen.ip().to_canonical().is_loopback() {
            PortSecurity::Loopback
        } else {
            PortSecurity::Own
        }
    }

    /// The file with the node's own certificate, if a port shows that.
    pub fn own_certificate_file(&self) -> Option<PathBuf> {
        let is_shown = [self.web_security(), self.s3_security()].contains(&Some(PortSecurity::Own));
        is_shown.then(|| self.data.join("https.pem"))
    }

    /// The names that it must have on a machine of this name.
    pub(crate) fn own_certificate_names(&self, host_name: &str) -> Vec<String> {
        let mut names = Vec::from(["localhost", "127.0.0.1", "::1"].map(String::from));
        names.extend(self.https_names.iter().cloned());
        if self.https_names.is_empty() {
            names.extend([host_name.to_owned(), self.announced(self.native).ip().to_string()]);
        }
        let listeners = [self.web.listen, self.s3.listen].into_iter().flatten().map(|listen| listen.ip());
        names.extend(listeners.filter(|ip| !ip.is_unspecified()).map(|ip| ip.to_string()));
        let public = self.web.address.parse::<http::Uri>().ok();
        names.extend(
            public.as_ref().and_then(http::Uri::host).map(|host| host.trim_matches(['[', ']']).to_owned()),
        );
        for domain in [&self.s3.domain, &self.s3.web_domain] {
            names.extend([domain.clone(), format!("*.{domain}")]);
        }
        names.retain(|name| is_name(name));
        names.sort();
        names.dedup();
        names
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(text: &str) -> NodeConfig {
        let mut config = NodeConfig::default();
        config.read_file(text).unwrap();
        config
    }

    #[test]
    fn beyond_loopback_every_port_has_a_certificate() {
        for (text, want) in [
            ("", None),
            ("web.listen = '127.0.0.1:1'", Some(PortSecurity::Loopback)),
            ("web.listen = '0.0.0.0:1'", Some(PortSecurity::Own)),
            ("web.listen = '10.0.0.5:1'\nweb.proxies = ['10.0.0.2']", Some(PortSecurity::Own)),
            ("web.listen = '0.0.0.0:1'\nweb.certificate_file = 'a'", Some(PortSecurity::Given)),
            ("web.listen = '0.0.0.0:1'\nacme.names = ['a.example.org']", Some(PortSecurity::Given)),
        ] {
            assert_eq!(config(text).web_security(), want, "{text}");
            assert_eq!(config(&text.replace("web.", "s3.")).s3_security(), want, "{text}");
        }
    }

    #[test]
    fn the_own_certificate_has_the_names_that_people_use() {
        let text = "advertise = '192.0.2.7'\nweb.listen = '0.0.0.0:1'\nweb.address = 'https://files.test:1/a'\n\
                    s3.listen = '10.0.0.5:2'\ns3.domain = 's3.test'\n";
        let names = |more: &str| config(&format!("{text}{more}")).own_certificate_names("nas").join(" ");
        assert_eq!(names(""), "*.s3.test 10.0.0.5 127.0.0.1 192.0.2.7 ::1 files.test localhost nas s3.test");
        assert_eq!(
            names("https_names = ['box']"),
            "*.s3.test 10.0.0.5 127.0.0.1 ::1 box files.test localhost s3.test"
        );
    }

    #[test]
    fn the_public_address_is_plain_only_on_loopback() {
        for (given, want) in
            [("http://nas:7490", "https://nas:7490"), ("http://localhost:1", "http://localhost:1")]
        {
            assert_eq!(config(&format!("web.address = '{given}'")).web.address, want);
        }
    }
}
