//! Entry points for `make fuzz`. Each panics if the text breaks a promise.

use crate::proxy::Proxy;
use crate::web_entry::normalized;

/// An address that is accepted is stable and needs no quoting.
pub fn address(typed: &str) {
    if let Ok(address) = normalized(typed) {
        assert!(!address.contains(['"', '\\', ' ']), "{address}");
        assert_eq!(normalized(&address), Ok(address));
    }
}

/// A proxy is read, or refused with the usual advice, which cannot repeat a password.
pub fn proxy(text: &str) {
    if let Err(e) = Proxy::parse(text) {
        assert_eq!(Some(e), Proxy::parse("socks5://host").err());
    }
}
