//! A signed-in browser and its connections.

use bytes::Bytes;
use http::{Method, Request, Response, StatusCode, header};
use net::HttpConnection;
use types::{Error, Login, Result};

/// A session cookie and its server.
#[derive(Clone, Debug)]
pub struct Browser {
    /// Host and port of the web endpoint.
    pub address: String,
    /// The session cookie.
    pub cookie: String,
}

/// One connection of a browser.
pub struct BrowserConnection {
    browser: Browser,
    connection: HttpConnection,
}

impl Browser {
    /// Signs in as the web app does.
    pub async fn sign_in(address: &str, login: &Login, password: &str) -> Result<Self> {
        let body = serde_json::json!({ "login": login.as_str(), "password": password }).to_string();
        let request = Request::post("/api/v1/session")
            .header(header::HOST, address)
            .header(header::ORIGIN, format!("http://{address}"))
            .header(header::CONTENT_TYPE, "application/json")
            .body(Bytes::from(body))
            .map_err(|e| Error::invalid(e.to_string()))?;
        let response = check(HttpConnection::open(address).await?.ask(request).await?)?;
        let cookie = response.headers().get(header::SET_COOKIE).and_then(|value| value.to_str().ok());
        let cookie = cookie.and_then(|value| value.split(';').next()).map(str::to_owned);
        let cookie = cookie.ok_or_else(|| Error::internal("the sign-in response has no cookie"))?;
        Ok(Self { address: address.to_owned(), cookie })
    }

    /// Opens a connection, which stays open.
    pub async fn connect(&self) -> Result<BrowserConnection> {
        Ok(BrowserConnection {
            browser: self.clone(),
            connection: HttpConnection::open(&self.address).await?,
        })
    }
}

impl BrowserConnection {
    /// Sends a GET for an API path and reads the whole response.
    pub async fn get(&mut self, path: &str) -> Result<Bytes> {
        let request = Request::builder()
            .method(Method::GET)
            .uri(format!("/api/v1{}", path.replace(' ', "%20")))
            .header(header::HOST, &self.browser.address)
            .header(header::COOKIE, &self.browser.cookie)
            .body(Bytes::new())
            .map_err(|e| Error::invalid(e.to_string()))?;
        Ok(check(self.connection.ask(request).await?)?.into_body())
    }
}

fn check(response: Response<Bytes>) -> Result<Response<Bytes>> {
    match response.status() {
        StatusCode::OK => Ok(response),
        status => Err(Error::unavailable(format!("{status}: {}", String::from_utf8_lossy(response.body())))),
    }
}
