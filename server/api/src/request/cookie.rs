//! Session cookies and bearer tokens.

use client::line;
use http::{HeaderMap, HeaderValue, header};
use proto::accounts::DeviceToken;

use crate::limits::WEB_COOKIE_AGE;

/// The token in a request; `None` if there is no well-formed one.
pub fn token_in(headers: &HeaderMap, name: &str) -> Option<DeviceToken> {
    let authorization = headers.get(header::AUTHORIZATION).and_then(|value| value.to_str().ok());
    let (scheme, token) =
        authorization.map(|text| text.split_once(' ').unwrap_or((text, ""))).unwrap_or_default();
    // Other schemes are meant for a proxy, which passes them on.
    let token = if scheme.eq_ignore_ascii_case("bearer") { token } else { value_in(headers, name)? };
    line::token_of(token).ok()
}

/// The value of a cookie. Those of other applications on the same host may hold any bytes.
pub fn value_in<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let pairs = headers
        .get_all(header::COOKIE)
        .into_iter()
        .flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    let mut pairs = pairs.filter_map(|pair| str::from_utf8(pair).ok()?.trim().split_once('='));
    pairs.find(|(found, _)| *found == name).map(|(_, value)| value)
}

/// Sets a cookie that scripts cannot read and that is not sent with cross-site writes.
pub fn set(name: &str, value: &str, is_secure: bool) -> HeaderValue {
    build(name, value, WEB_COOKIE_AGE.as_secs(), is_secure)
}

/// Clears the cookie.
pub fn clear(name: &str, is_secure: bool) -> HeaderValue {
    build(name, "", 0, is_secure)
}

fn build(name: &str, value: &str, age: u64, is_secure: bool) -> HeaderValue {
    let secure = if is_secure { "; Secure" } else { "" };
    let text = format!("{name}={value}; Path=/; Max-Age={age}; HttpOnly; SameSite=Lax{secure}");
    HeaderValue::from_bytes(text.as_bytes()).expect("tokens and names of cookies are ASCII")
}

#[cfg(test)]
mod tests {
    use types::DeviceId;

    use super::*;

    #[test]
    fn a_token_is_read_from_a_cookie_or_header() {
        let token = DeviceToken { id: DeviceId(7), secret: [9; 32] };
        let text = line::token_line(&token);
        let read = |header: header::HeaderName, value: String| {
            token_in(
                &HeaderMap::from_iter([(header, HeaderValue::from_bytes(value.as_bytes()).unwrap())]),
                "c",
            )
        };
        assert_eq!(read(header::COOKIE, format!("a=b; c={text}; d")), Some(token));
        assert_eq!(read(header::AUTHORIZATION, format!("bearer {text}")), Some(token));
        assert_eq!(read(header::COOKIE, format!("cc={text}")), None);
        assert_eq!(read(header::AUTHORIZATION, format!("Basic {text}")), None);
        assert_eq!(read(header::COOKIE, format!("c={}", &text[..text.len() - 1])), None);
        assert_eq!(set("c", "v", true), "c=v; Path=/; Max-Age=7776000; HttpOnly; SameSite=Lax; Secure");
    }
}
