//! The entry point for `make fuzz`. It panics if the bytes break a promise.

use crate::xml::XmlElement;
use crate::{address, if_header};

/// As XML, the bytes are refused or can be sent back well-formed. As a URL, they are refused or survive encoding. As a
/// condition, they are refused or can be evaluated.
pub fn webdav(bytes: &[u8]) {
    if let Ok(element) = XmlElement::from_document(bytes) {
        XmlElement::from_document(
            format!("{}{}</d:a>", super::xml::opening("d:a"), element.to_fragment()).as_bytes(),
        )
        .map_or_else(|problem| assert!(problem.detail().contains("more than"), "{problem:?}"), drop);
    }
    let text = String::from_utf8_lossy(bytes);
    if let Ok(path) = address::path_on(&text, &["localhost"]).and_then(address::decode) {
        assert_eq!(address::decode(&address::encode(&path)), Ok(path));
    }
    for list in if_header::parse(&text).unwrap_or_default() {
        list.holds(Some("e"), &Vec::from_iter(list.tokens()));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    const SEEDS: [&[u8]; 2] =
        [include_bytes!("../fuzz/seeds/webdav/xml"), include_bytes!("../fuzz/seeds/webdav/condition")];

    proptest! {
        #[test]
        fn damaged_seeds_break_no_promise(seed in 0..SEEDS.len(), damage: [(prop::sample::Index, u8); 2]) {
            let mut bytes = SEEDS[seed].to_vec();
            for (at, byte) in damage {
                *at.get_mut(&mut bytes) = byte;
                super::webdav(&bytes);
            }
        }
    }
}
