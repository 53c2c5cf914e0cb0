//! The `If` header (RFC 4918, section 10.4), and the text of lock tokens. Pure.

use proto::locks::LockToken;

/// Conditions that must all hold for one resource. The header holds if any of its lists does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IfList {
    /// `None` for the request's own resource.
    pub url: Option<String>,
    /// Each with whether it must match.
    terms: Vec<(bool, IfTerm)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum IfTerm {
    /// `None` for one that is not ours, such as `DAV:no-lock`.
    Token(Option<LockToken>),
    /// Without quotation marks.
    Etag(String),
}

impl IfList {
    pub fn holds(&self, etag: Option<&str>, tokens: &[LockToken]) -> bool {
        self.terms.iter().all(|(must_match, term)| {
            *must_match
                == match term {
                    IfTerm::Token(token) => token.is_some_and(|token| tokens.contains(&token)),
                    IfTerm::Etag(wanted) => etag == Some(wanted),
                }
        })
    }

    pub fn tokens(&self) -> impl Iterator<Item = LockToken> {
        self.terms.iter().filter_map(|(_, term)| if let IfTerm::Token(token) = term { *token } else { None })
    }
}

/// `None` if the header is malformed.
pub fn parse(text: &str) -> Option<Vec<IfList>> {
    let (mut rest, mut url, mut lists) = (text.trim(), None, Vec::new());
    while !rest.is_empty() {
        url = enclosed(&mut rest, '<', '>').or(url);
        rest = rest.strip_prefix('(')?.trim_start();
        let mut terms = Vec::new();
        while terms.is_empty() || !rest.starts_with(')') {
            let is_negated = rest.get(..3).is_some_and(|word| word.eq_ignore_ascii_case("not"));
            rest = rest[if is_negated { 3 } else { 0 }..].trim_start();
            let term = match enclosed(&mut rest, '<', '>') {
                Some(token) => IfTerm::Token(read_token(token)),
                None => {
                    let etag = enclosed(&mut rest, '[', ']')?.trim();
                    IfTerm::Etag(etag.trim_start_matches("W/").trim_matches('"').to_owned())
                }
            };
            terms.push((!is_negated, term));
        }
        // A repeated header is joined with commas.
        rest = rest[1..].trim_start_matches([' ', '\t', ',']);
        lists.push(IfList { url: url.map(str::to_owned), terms });
    }
    Some(lists)
}

/// Takes what is between two brackets off the front of a text.
fn enclosed<'a>(text: &mut &'a str, open: char, close: char) -> Option<&'a str> {
    let (inner, rest) = text.strip_prefix(open)?.split_once(close)?;
    *text = rest.trim_start();
    Some(inner)
}

pub fn token_text(token: LockToken) -> String {
    let hex = format!("{:032x}", u128::from_be_bytes(token.0));
    format!("opaquelocktoken:{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
}

pub fn read_token(text: &str) -> Option<LockToken> {
    let hex = text.strip_prefix("opaquelocktoken:")?.replace('-', "");
    Some(LockToken(u128::from_str_radix(&hex, 16).ok().filter(|_| hex.len() == 32)?.to_be_bytes()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn any_list_may_hold_but_all_of_its_terms_must() {
        let token = LockToken([7; 16]);
        let holds = |text: &str| {
            let lists = parse(&text.replace('T', &token_text(token))).unwrap();
            lists.iter().any(|list| list.holds(Some("e"), &[token]))
        };
        for text in
            ["(<T>)", "(<T> [\"e\"])", "([W/\"e\"])", "(<Tx>) (Not <DAV:no-lock>)", "</a> ([\"f\"])(<T>)"]
        {
            assert!(holds(text), "{text}");
        }
        for text in ["(<Tx>)", "(<T> [\"f\"])", "(not<T>)", "(<DAV:no-lock> [\"e\"])"] {
            assert!(!holds(text), "{text}");
        }
    }

    #[test]
    fn a_tag_applies_until_the_next() {
        let urls = parse("</a> ([1]) ([2]) </b> ([3])").unwrap().into_iter().flat_map(|list| list.url);
        assert_eq!(Vec::from_iter(urls), ["/a", "/a", "/b"]);
        assert_eq!(["()", "(<a>", "</a>", "(a)", "[1]"].map(parse), [const { None }; 5]);
    }

    proptest! {
        #[test]
        fn what_is_accepted_has_terms_in_every_list(text in "([()<>\\[\\] ,\"é]|Not|\\(<a>\\)){0,12}") {
            prop_assert!(parse(&text).unwrap_or_default().iter().all(|list| !list.terms.is_empty()));
        }

        #[test]
        fn a_token_survives_its_text(bytes: [u8; 16]) {
            prop_assert_eq!(read_token(&token_text(LockToken(bytes))), Some(LockToken(bytes)));
        }
    }
}
