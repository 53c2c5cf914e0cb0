//! A client for LDAP servers, whose searches return everything or fail.
//!
//! Owns: when TLS is used, paging, attributes that come in ranges, and timeouts.
//! Knows nothing of: what the entries mean.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use env::Env;
use env::task::JoinSet;
use http::Uri;
use ldap3::asn1::{StructureTag, parse_tag};
use ldap3::controls::{PagedResults, RawControl};
use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, LdapResult, Scope};
use rustls::ClientConfig;
use types::{Error, Result};

use crate::limits::{LDAP_ANSWER_TIMEOUT, LDAP_PAGE_ENTRY_COUNT, LDAP_SEARCH_SIZE_MAX};
use crate::web::client_config;

/// The control of RFC 2696.
const PAGING: &str = "1.2.840.113556.1.4.319";

/// Where an LDAP server is, and how to trust it.
#[derive(Clone, Debug)]
pub struct LdapServer {
    url: String,
    tls: Arc<ClientConfig>,
    starts_tls: bool,
}

/// An open connection. It closes when dropped.
#[derive(Debug)]
pub struct LdapConnection {
    ldap: Ldap,
    _driver: JoinSet<()>,
}

/// An entry with the attributes that were asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LdapEntry {
    /// Its distinguished name.
    pub dn: String,
    /// By their names in lower case.
    pub attributes: BTreeMap<String, Vec<Vec<u8>>>,
}

/// All that a server has for a search.
#[derive(Clone, Debug, Default)]
pub struct LdapAnswer {
    /// In the server's order.
    pub entries: Vec<LdapEntry>,
    /// The URLs of parts that other servers have. Following one would send the password there.
    pub referrals: Vec<String>,
}

impl LdapEntry {
    /// The values of an attribute that are text.
    pub fn texts(&self, name: &str) -> impl Iterator<Item = &str> + use<'_> {
        self.attributes.get(name).into_iter().flatten().filter_map(|value| str::from_utf8(value).ok())
    }

    /// The first value of an attribute.
    pub fn bytes(&self, name: &str) -> Option<&[u8]> {
        self.attributes.get(name)?.first().map(Vec::as_slice)
    }

    fn parse(tag: StructureTag) -> Option<Self> {
        let text = |tag: StructureTag| String::from_utf8(tag.expect_primitive()?).ok();
        let [dn, attributes] = tag.expect_constructed()?.try_into().ok()?;
        let attribute = |tag: StructureTag| {
            let [name, values] = tag.expect_constructed()?.try_into().ok()?;
            let values = values.expect_constructed()?.into_iter().map(StructureTag::expect_primitive);
            Some((text(name)?.to_ascii_lowercase(), values.collect::<Option<_>>()?))
        };
        let attributes =
            attributes.expect_constructed()?.into_iter().map(attribute).collect::<Option<_>>()?;
        Some(Self { dn: text(dn)?, attributes })
    }

    /// Removes an attribute such as `member;range=0-1499`. Returns its name, its values, and whether they are the last.
    fn take_range(&mut self) -> Option<(String, Vec<Vec<u8>>, bool)> {
        let key = self.attributes.keys().find(|key| key.contains(";range="))?.clone();
        let name = key.split(';').next()?.to_owned();
        Some((name, self.attributes.remove(&key)?, key.ends_with('*')))
    }
}

impl LdapServer {
    /// Whether this is `ldap://` or `ldaps://` with a host, perhaps a port, and nothing else.
    pub fn is_url(text: &str) -> bool {
        text.parse::<Uri>().is_ok_and(|url| {
            matches!(url.scheme_str(), Some("ldap" | "ldaps"))
                && url.host().is_some_and(|host| !host.is_empty())
                && !text.contains(['@', '?', '#'])
                && url.path() == "/"
        })
    }

    /// Whether this is a search filter (RFC 4515) in its brackets.
    pub fn is_filter(text: &str) -> bool {
        text.starts_with('(') && ldap3::parse_filter(text).is_ok()
    }

    /// Trusts the public web roots plus `authorities` (PEM). `ldap://` uses StartTLS, on loopback only if `insists`.
    pub fn new(env: &Env, url: &str, authorities: Option<&str>, insists: bool) -> Result<Self> {
        if !Self::is_url(url) {
            return Err(Error::invalid(format!("{url:?} is not like \"ldaps://dc.example.org\"")));
        }
        let tls = Arc::new(client_config(env, authorities, Vec::new())?);
        Ok(Self { url: url.to_owned(), tls, starts_tls: insists || !is_loopback(url) })
    }

    /// Opens an anonymous connection.
    pub async fn connect(&self) -> Result<LdapConnection> {
        let settings = LdapConnSettings::new().set_config(self.tls.clone()).set_starttls(self.starts_tls);
        let connected = answer(LdapConnAsync::with_settings(settings, &self.url)).await;
        let (connection, ldap) = connected.map_err(|e| e.context("cannot connect"))?;
        let mut driver = JoinSet::new();
        // Its failure reaches whoever waits for an answer.
        driver.spawn(async move { drop(connection.drive().await) });
        Ok(LdapConnection { ldap, _driver: driver })
    }
}

fn is_loopback(url: &str) -> bool {
    let is_local = |host: &str| {
        host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    };
    url.parse::<Uri>().is_ok_and(|url| url.host().is_some_and(is_local))
}

impl LdapConnection {
    /// Whether the server accepts this password. Without a name or a password, a bind would succeed as anonymous.
    pub async fn bind(&mut self, dn: &str, password: &str) -> Result<bool> {
        if dn.is_empty() || password.is_empty() {
            return Ok(false);
        }
        let result = answer(self.ldap.simple_bind(dn, password)).await?;
        match result.rc {
            0 => Ok(true),
            // Wrong, or the account is locked.
            19 | 49 | 53 => Ok(false),
            _ => Err(refusal(&result)),
        }
    }

    /// One entry. The empty name stands for the server's description of itself.
    pub async fn read(&mut self, dn: &str, attributes: &[&str]) -> Result<LdapEntry> {
        let mut found = LdapAnswer::default();
        self.page((dn, Scope::Base, "(objectClass=*)"), attributes, &mut found, &mut 0).await?;
        found.entries.pop().ok_or_else(|| Error::unavailable(format!("the server does not show {dn:?}")))
    }

    /// All entries below `base` that pass a filter, each with all its values.
    pub async fn search(&mut self, base: &str, filter: &str, attributes: &[&str]) -> Result<LdapAnswer> {
        let (mut found, mut cookie, mut size) = (LdapAnswer::default(), None, 0);
        loop {
            let is_first = cookie.is_none();
            let paging = PagedResults { size: LDAP_PAGE_ENTRY_COUNT, cookie: cookie.unwrap_or_default() };
            self.ldap.with_controls(RawControl::from(paging));
            let result = self.page((base, Scope::Subtree, filter), attributes, &mut found, &mut size).await?;
            cookie = match result.ctrls.iter().find(|control| control.1.ctype == PAGING) {
                Some(control) => Some(cookie_of(&control.1).ok_or_else(malformed)?),
                None if is_first => None,
                None => return Err(Error::unavailable("the server stopped paging before the end")),
            };
            if cookie.as_ref().is_none_or(Vec::is_empty) {
                break;
            }
        }
        for entry in &mut found.entries {
            self.complete(entry, &mut size).await?;
        }
        Ok(found)
    }

    async fn page(
        &mut self,
        (base, scope, filter): (&str, Scope, &str),
        attributes: &[&str],
        found: &mut LdapAnswer,
        size: &mut usize,
    ) -> Result<LdapResult> {
        let attributes = Vec::from_iter(attributes.iter().map(|name| (*name).to_owned()));
        let mut stream = answer(self.ldap.streaming_search(base, scope, filter, attributes)).await?;
        while let Some(item) = answer(stream.next()).await? {
            if item.is_ref() {
                let url =
                    item.0.expect_constructed().and_then(|urls| urls.into_iter().next()?.expect_primitive());
                let url = url.ok_or_else(malformed)?;
                count(size, [&url])?;
                found.referrals.push(String::from_utf8_lossy(&url).into_owned());
            } else {
                let entry = LdapEntry::parse(item.0).ok_or_else(malformed)?;
                *size += size_of::<LdapEntry>() + entry.dn.len();
                count(size, entry.attributes.values().flatten())?;
                found.entries.push(entry);
            }
        }
        let result = stream.finish().await;
        if result.rc == 0 { Ok(result) } else { Err(refusal(&result)) }
    }

    /// Active Directory sends at most 1,500 values of an attribute at once.
    async fn complete(&mut self, entry: &mut LdapEntry, size: &mut usize) -> Result<()> {
        while let Some((name, mut values, mut is_last)) = entry.take_range() {
            while !is_last {
                let mut next = self.read(&entry.dn, &[&format!("{name};range={}-*", values.len())]).await?;
                let cut =
                    || Error::unavailable(format!("the server sent only a part of `{name}` in {}", entry.dn));
                let more = next.take_range().filter(|(_, more, is_last)| *is_last || !more.is_empty());
                let (_, more, ends) = more.ok_or_else(cut)?;
                count(size, &more)?;
                values.extend(more);
                is_last = ends;
            }
            entry.attributes.insert(name, values);
        }
        Ok(())
    }
}

fn count<'a>(size: &mut usize, values: impl IntoIterator<Item = &'a Vec<u8>>) -> Result<()> {
    *size += values.into_iter().map(|value| size_of::<Vec<u8>>() + value.len()).sum::<usize>();
    match *size <= LDAP_SEARCH_SIZE_MAX {
        true => Ok(()),
        false => Err(Error::invalid("the server's answer is too large: narrow the base or the filter")),
    }
}

fn cookie_of(control: &RawControl) -> Option<Vec<u8>> {
    parse_tag(control.val.as_deref()?).ok()?.1.expect_constructed()?.into_iter().nth(1)?.expect_primitive()
}

async fn answer<T>(work: impl Future<Output = ldap3::result::Result<T>>) -> Result<T> {
    let silent = || format!("the server has not answered for {} s", LDAP_ANSWER_TIMEOUT.as_secs());
    let answered = env::time::timeout(LDAP_ANSWER_TIMEOUT, work).await;
    answered.map_err(|_| Error::unavailable(silent()))?.map_err(|e| match e {
        ldap3::LdapError::LdapResult { result } => refusal(&result).context("StartTLS is required"),
        ldap3::LdapError::Io { source } => Error::unavailable(source.to_string()),
        e => Error::unavailable(format!("the connection has failed ({e})")),
    })
}

fn malformed() -> Error {
    Error::unavailable("the server's answer is not valid LDAP")
}

fn refusal(result: &LdapResult) -> Error {
    let advice = match result.rc {
        3 | 4 | 11 => "the server cut its answer short: raise its size and time limits for this account",
        8 | 13 => "the server requires TLS: use ldaps://",
        10 => "the server refers to another one: name that, or another base",
        32 | 34 => "the server has no such entry, or hides it: check the base and the account's rights",
        1 | 50 => "the server refuses: check the account and its rights",
        _ => "the server refuses",
    };
    let text = result.text.replace(char::is_control, " ");
    Error::unavailable(format!("{advice} (LDAP result {})", format!("{} {text}", result.rc).trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_goes_without_tls() {
        for url in ["ldap://127.0.0.1", "ldap://localhost:3890/", "ldap://[::1]:389"] {
            assert!(LdapServer::is_url(url) && is_loopback(url), "{url}");
        }
        for url in ["ldap://dc.example.org", "ldaps://127.0.0.1.example.org", "ldap://localhost.example.org"]
        {
            assert!(LdapServer::is_url(url) && !is_loopback(url), "{url}");
        }
        for url in ["dc.example.org", "ldapi://x", "ldap://", "ldap://a@localhost", "ldap://dc/dc=example"] {
            assert!(!LdapServer::is_url(url), "{url}");
        }
    }
}
