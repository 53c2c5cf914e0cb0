//! A cluster's web address, as a user's device reaches it: through any proxy, and trusting the system's authorities.
//!
//! Owns: reading an address as people type it, connecting, and explaining what answers there instead of the cluster.
//! Knows nothing of: the requests.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use env::Env;
use http::{Request, Response, StatusCode, Uri, header};
use rustls::pki_types::ServerName;
use tokio::sync::OnceCell;
use tokio_rustls::TlsConnector;
use types::{Error, Result, printable};

use crate::http::plain::PLAIN_REFUSED;
use crate::limits::{TUNNEL_OPEN_TIMEOUT, WEB_ADDRESS_SIZE_MAX, WEB_ANSWER_SIZE_MAX};
use crate::proxy::Proxy;
use crate::self_signed::public_roots;
use crate::web::{client_config, exchange};
use crate::web_connector::{WebStream, dial, dial_plain, host_and_port, through};

/// A web address with the means to reach it.
#[derive(Clone)]
pub struct WebEntry {
    env: Env,
    /// Has a scheme, and no slash at its end.
    address: String,
    /// Further authorities to trust, as PEM.
    authority: Option<String>,
    /// The proxy to try first if the environment names none.
    usual_proxy: Option<String>,
    /// Made on first use, because reading the system's authorities takes longer than most commands.
    tls: Arc<OnceCell<TlsConnector>>,
}

impl fmt::Debug for WebEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "WebEntry({})", self.address)
    }
}

impl WebEntry {
    /// Takes an address as typed or pasted; without a scheme it is HTTPS. `authority` holds a private CA, as PEM.
    pub fn new(env: &Env, typed: &str, authority: Option<String>) -> Result<Self> {
        public_roots(authority.as_deref()).map_err(|e| e.context("the certificate authority"))?;
        Ok(Self {
            env: env.clone(),
            address: normalized(typed)?,
            authority,
            usual_proxy: None,
            tls: Arc::default(),
        })
    }

    /// The address, without a slash at its end.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// The private CA, if any.
    pub fn authority(&self) -> Option<&str> {
        self.authority.as_deref()
    }

    /// The address without the last part of its path, if it has one.
    pub fn parent(&self) -> Option<Self> {
        let (address, _) = self.address.rsplit_once('/').filter(|(before, _)| !before.ends_with('/'))?;
        Some(Self { address: address.to_owned(), ..self.clone() })
    }

    /// The proxy on the way, as host and port.
    pub fn proxy(&self) -> Option<String> {
        self.find_proxy().ok()?.map(|proxy| format!("{}:{}", proxy.host, proxy.port))
    }

    /// The proxy that the environment names for this address, with any password.
    pub fn proxy_setting(&self) -> Option<String> {
        let (host, port, _) = self.parts().ok().filter(|(.., is_plain)| !is_plain)?;
        Proxy::setting(&host, port, |name| std::env::var(name).ok())
    }

    /// Has an earlier [`WebEntry::proxy_setting`] tried first while the environment names none, as that of a service.
    #[must_use]
    pub fn with_usual_proxy(self, usual_proxy: Option<String>) -> Self {
        Self { usual_proxy, ..self }
    }

    /// Sends a GET, or with a body a POST of JSON, to a path below the address. Returns any response.
    pub async fn fetch(&self, path: &str, json: Option<Vec<u8>>) -> Result<Response<Vec<u8>>> {
        let url = format!("{}{path}", self.address);
        let request = match json {
            Some(body) => Request::post(url).header(header::CONTENT_TYPE, "application/json").body(body),
            None => Request::get(url).body(Vec::new()),
        };
        let request = request.map_err(|e| Error::invalid(e.to_string()))?.map(Bytes::from);
        let fetch = async { exchange(self.connect().await?, request, WEB_ANSWER_SIZE_MAX).await };
        let late =
            |_| Err(Error::unavailable("it does not answer: check the address, the network and HTTPS_PROXY"));
        env::time::timeout(TUNNEL_OPEN_TIMEOUT, fetch).await.unwrap_or_else(late)
    }

    /// Explains a response that is not the one that the cluster gives on success.
    pub fn explain(response: &Response<Vec<u8>>) -> Error {
        unexpected(response)
    }

    fn parts(&self) -> Result<(String, u16, bool)> {
        host_and_port(&self.address.parse().map_err(|_| not_an_address(&self.address))?)
    }

    fn find_proxy(&self) -> Result<Option<Proxy>> {
        self.proxy_setting().map(|text| Proxy::parse(&text)).transpose()
    }

    /// Looks the name up every time, so the address behind it may change.
    pub(crate) async fn connect(&self) -> Result<WebStream> {
        let (host, port, is_plain) = self.parts()?;
        // The answer names the authority that all later connections trust, so even a request without secrets needs TLS.
        if is_plain {
            return Ok(Box::new(dial_plain(&host, port).await?));
        }
        let target = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        // The computer may have left the network that needs it.
        let usual = async {
            let proxy = Proxy::parse(self.usual_proxy.as_deref()?).ok()?;
            env::time::timeout(TUNNEL_OPEN_TIMEOUT / 2, through(&proxy, &target)).await.ok()?.ok()
        };
        let stream: WebStream = match self.find_proxy()? {
            Some(proxy) => through(&proxy, &target).await?,
            None => match Box::pin(usual).await {
                Some(stream) => stream,
                None => Box::new(dial(&host, port).await?),
            },
        };
        let name = ServerName::try_from(host).map_err(|_| not_an_address(&self.address))?;
        let tls = self.tls.get_or_try_init(|| self.trust()).await?;
        Ok(Box::new(tls.connect(name, stream).await.map_err(|e| explain_tls(&e))?))
    }

    async fn trust(&self) -> Result<TlsConnector> {
        let (env, authority) = (self.env.clone(), self.authority.clone());
        env::task::blocking(move || {
            let installed = rustls_native_certs::load_native_certs().certs;
            let config = client_config(&env, authority.as_deref(), installed)?;
            Ok(Arc::new(config).into())
        })
        .await
    }
}

pub(crate) fn normalized(typed: &str) -> Result<String> {
    let text = typed.trim().split(['?', '#']).next().unwrap_or_default();
    let (scheme, rest) = text.split_once("://").unwrap_or(("https", text));
    let (place, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    // What a browser shows decoded can only be a folder within the app.
    let is_plain =
        |part: &&str| part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~%".contains(&byte));
    let path =
        path.split('/').filter(|part| !part.is_empty()).take_while(is_plain).map(|part| format!("/{part}"));
    let address = format!("{scheme}://{place}").to_ascii_lowercase() + &String::from_iter(path);
    let uri: Uri = address.parse().map_err(|_| not_an_address(typed))?;
    let (host, ..) = host_and_port(&uri).map_err(|_| not_an_address(typed))?;
    let has_bad_port = uri.port_u16().is_none() && !place.ends_with(']') && place.contains(':');
    if address.len() > WEB_ADDRESS_SIZE_MAX
        || place.contains('@')
        || has_bad_port
        || ServerName::try_from(host).is_err()
    {
        return Err(not_an_address(typed));
    }
    Ok(address)
}

fn not_an_address(typed: &str) -> Error {
    // What comes before an `@` may be a password.
    let shown = typed.rsplit_once('@').map_or_else(|| typed.to_owned(), |(_, rest)| format!("…@{rest}"));
    let shown = String::from_iter(shown.chars().take(80));
    Error::invalid(format!("{shown:?} is not a web address: write it as https://files.example.org"))
}

fn explain_tls(error: &std::io::Error) -> Error {
    const PORTAL: &str = "on a hotel or guest network, sign in to that network in a browser first";
    Error::unavailable(match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(rustls::CertificateError::UnknownIssuer)) => format!(
            "its certificate is not from an authority that this machine trusts; {PORTAL}; install a private \
             authority or the node's own certificate (https.pem, from your administrator) on this machine, or sign in \
             with --ca-file"
        ),
        Some(
            why @ rustls::Error::InvalidCertificate(rustls::CertificateError::NotValidForNameContext {
                ..
            }),
        ) => format!(
            "its certificate is not accepted ({why}); use one of those names, or have the administrator add this one \
             to `https_names`; {PORTAL}"
        ),
        Some(why @ rustls::Error::InvalidCertificate(_)) => {
            format!(
                "its certificate is not accepted ({why}); check the address and this machine's clock; {PORTAL}"
            )
        }
        Some(rustls::Error::InvalidMessage(_)) => {
            format!(
                "it does not speak HTTPS; if it listens only on this machine, begin the address with http://; {PORTAL}"
            )
        }
        _ => format!("the secure connection failed ({error}); {PORTAL}"),
    })
}

/// Only the cluster sends problem documents. A stranger's text is not shown.
pub(crate) fn unexpected(response: &Response<Vec<u8>>) -> Error {
    let text = |name| response.headers().get(name).and_then(|value| value.to_str().ok());
    let status = response.status();
    Error::unavailable(match (text(header::LOCATION), text(header::CONTENT_TYPE)) {
        (Some(elsewhere), _) if status.is_redirection() => format!(
            "it redirects to {}: if that is the network's own sign-in page, open it in a browser first; otherwise use \
             that address",
            printable(elsewhere.split('?').next().unwrap_or_default().trim_end_matches("/api/v1/connection"))
        ),
        (_, Some("application/problem+json")) => match status {
            StatusCode::NOT_FOUND => "the server is older than this client, or has no such node".to_owned(),
            StatusCode::BAD_REQUEST => {
                "a proxy on the way does not pass WebSockets on: tell your administrator".to_owned()
            }
            StatusCode::FORBIDDEN => "the administrator has turned the tunnel off".to_owned(),
            _ => format!("the server cannot serve this now ({status}): try again"),
        },
        _ if status == PLAIN_REFUSED => {
            "the server refuses plain HTTP: use https://; if you did, your administrator must name its proxy"
                .to_owned()
        }
        _ if status.is_server_error() && status != StatusCode::NETWORK_AUTHENTICATION_REQUIRED => {
            format!("the server behind it is not running ({status}): try again, or tell your administrator")
        }
        _ => format!(
            "what answers there ({status}) is not CloudSync: check the address; on a hotel or guest network, sign in \
             to that network in a browser first"
        ),
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn an_address_is_read_as_people_type_it() {
        for (typed, want) in [
            ("files.example.org", "https://files.example.org"),
            (" HTTPS://Files.Example.org/ \n", "https://files.example.org"),
            ("example.org:8443/Cloud//files/?sort=name#top", "https://example.org:8443/Cloud/files"),
            ("https://example.org/files/Büro 2/a", "https://example.org/files"),
            ("http://127.0.0.1:7490", "http://127.0.0.1:7490"),
            ("https://[::1]", "https://[::1]"),
        ] {
            assert_eq!(normalized(typed).as_deref(), Ok(want));
        }
        for typed in
            ["", "ftp://a", "https://", "a b", "https://ann:secret@a", "a:port", "a:99999", &"a/".repeat(999)]
        {
            let message = normalized(typed).unwrap_err().message().to_owned();
            assert!(message.contains("not a web address") && !message.contains("secret"), "{message}");
        }
    }

    #[tokio::test]
    async fn plain_http_goes_only_to_loopback_addresses() {
        // No loopback address, though it would lead to this listener.
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://0.0.0.0:{}", listener.local_addr().unwrap().port());
        let web = WebEntry::new(&Env::simulated(1), &address, None).unwrap();
        assert_eq!(web.fetch("/", None).await.unwrap_err().kind(), types::ErrorKind::Invalid);
    }

    #[test]
    fn parents_end_at_the_host() {
        let first = WebEntry::new(&Env::simulated(1), "example.org/a/b", None).ok();
        let all = std::iter::successors(first, WebEntry::parent).map(|web| web.address);
        assert_eq!(
            Vec::from_iter(all),
            ["https://example.org/a/b", "https://example.org/a", "https://example.org"]
        );
    }

    proptest! {
        #[test]
        fn what_is_accepted_is_stable_and_needs_no_quoting(typed in "(https?://)?[a-zA-Z0-9:/@%?#\"\\\\. é-]{0,30}") {
            crate::fuzz::address(&typed);
        }
    }
}
