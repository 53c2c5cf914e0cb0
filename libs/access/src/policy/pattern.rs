//! Policy patterns: `*` matches any text, `?` one character, and `${aws:username}` a request value.

use std::collections::BTreeMap;
use std::fmt;

/// A request's condition values, by lower-case key.
pub type Facts = BTreeMap<String, Vec<String>>;

/// A parsed pattern.
#[derive(Clone, Debug)]
pub struct Pattern(Vec<Part>);

#[derive(Clone, Debug, PartialEq)]
enum Part {
    Any,
    One,
    Literal(char),
    /// A policy variable. Its value is literal, even if it contains a star.
    Variable(String),
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|part| match part {
            Part::Any => f.write_str("*"),
            Part::One => f.write_str("?"),
            Part::Literal(letter) => write!(f, "{letter}"),
            Part::Variable(name) => write!(f, "${{{name}}}"),
        })
    }
}

impl Pattern {
    /// Parses a pattern. Without `has_wildcards`, a star is literal.
    pub fn new(text: &str, has_wildcards: bool) -> Self {
        let (mut parts, mut rest) = (Vec::new(), text);
        while let Some(letter) = rest.chars().next() {
            if let Some((name, after)) = rest.strip_prefix("${").and_then(|inner| inner.split_once('}')) {
                parts.push(match name {
                    "*" | "?" | "$" => Part::Literal(name.chars().next().unwrap_or_default()),
                    variable => Part::Variable(variable.to_lowercase()),
                });
                rest = after;
                continue;
            }
            parts.push(match letter {
                '*' if has_wildcards => Part::Any,
                '?' if has_wildcards => Part::One,
                letter => Part::Literal(letter),
            });
            rest = &rest[letter.len_utf8()..];
        }
        Self(parts)
    }

    /// Whether it has no wildcards or variables.
    pub fn is_fixed(&self) -> bool {
        self.0.iter().all(|part| matches!(part, Part::Literal(_)))
    }

    pub fn variables(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|part| if let Part::Variable(name) = part { Some(&name[..]) } else { None })
    }

    /// Whether it can match a bucket itself, and an object in it.
    pub fn reach_in(&self, bucket: &str) -> [bool; 2] {
        let is_open = |part: &Part| matches!(part, Part::Any | Part::Variable(_));
        let widened =
            Self(self.0.iter().map(|part| if is_open(part) { Part::Any } else { part.clone() }).collect());
        let (fixed, start) = (self.0.iter().take_while(|part| !is_open(part)), format!("{bucket}/"));
        let agrees =
            fixed.zip(start.chars()).all(|(part, letter)| [Part::One, Part::Literal(letter)].contains(part));
        [
            widened.matches_text(bucket, &Facts::new()),
            agrees && (self.0.iter().any(is_open) || self.0.len() > start.len()),
        ]
    }

    /// Whether it matches the whole text.
    pub fn matches_text(&self, text: &str, facts: &Facts) -> bool {
        let (mut parts, text): (Vec<Part>, Vec<char>) = (Vec::new(), text.chars().collect());
        for part in &self.0 {
            match part {
                Part::Variable(name) => match facts.get(name).map(|values| &values[..]) {
                    Some([value]) => parts.extend(value.chars().map(Part::Literal)),
                    // An unknown variable matches nothing.
                    _ => return false,
                },
                part => parts.push(part.clone()),
            }
        }
        // Backtrack to the last star on a mismatch; linear in both lengths per star.
        let (mut at, mut from, mut star) = (0, 0, None);
        while from < text.len() {
            match parts.get(at) {
                Some(Part::Any) => {
                    star = Some((at, from));
                    at += 1;
                }
                Some(part) if *part == Part::One || *part == Part::Literal(text[from]) => {
                    at += 1;
                    from += 1;
                }
                _ => {
                    let Some((star_at, star_from)) = star else { return false };
                    star = Some((star_at, star_from + 1));
                    (at, from) = (star_at + 1, star_from + 1);
                }
            }
        }
        parts[at..].iter().all(|part| *part == Part::Any)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wildcards_match_anything_and_variables_are_literal() {
        let facts = Facts::from([("aws:username".to_owned(), vec!["a*b".to_owned()])]);
        for (pattern, text, want) in [
            ("a", "a", true),
            ("a", "ab", false),
            ("a*", "a", true),
            ("*b*d", "abcbd", true),
            ("*b*d", "abcb", false),
            ("a?c", "abc", true),
            ("a?c", "ac", false),
            ("home/${aws:username}/*", "home/a*b/x", true),
            ("home/${aws:username}/*", "home/aXb/x", false),
            ("${aws:unknown}", "", false),
            ("a${*}", "a*", true),
            ("a${*}", "ab", false),
            ("***", "", true),
        ] {
            assert_eq!(Pattern::new(pattern, true).matches_text(text, &facts), want, "{pattern} {text}");
        }
        assert!(!Pattern::new("a*", false).matches_text("ab", &facts));
    }
}
