//! One ignore file pattern, as described in gitignore(5).
//!
//! Owns: pattern matching. Braces are literal, as in git.
//! Knows nothing of: precedence among patterns. Pure.

use std::borrow::Cow;

use types::{Error, Result};
use unicode_normalization::UnicodeNormalization;

/// A parsed pattern.
#[derive(Clone, Debug)]
pub(super) struct Pattern {
    /// Starts with `!`: matching entries are re-included.
    pub is_exception: bool,
    is_dir_only: bool,
    /// Has no `/` except at the end, so it matches names at any depth.
    is_unanchored: bool,
    parts: Vec<Part>,
}

/// A pattern component between two `/`.
#[derive(Clone, Debug)]
enum Part {
    /// `**`: zero or more path components.
    AnyPath,
    Name(Vec<Token>),
}

/// A token that matches characters.
#[derive(Clone, Debug)]
enum Token {
    Char(char),
    /// `?`: any character except `/`.
    AnyChar,
    /// `*`: zero or more characters.
    AnyText,
    /// `[a-z]`: a character class.
    Class(Class),
}

#[derive(Clone, Debug, Default)]
struct Class {
    is_negated: bool,
    ranges: Vec<(char, char)>,
    /// Named classes such as `[:digit:]`.
    named: Vec<fn(&char) -> bool>,
}

impl Pattern {
    /// Parses a line; `None` if it is blank or a comment. A pattern that can never match is `Invalid`: git
    /// ignores it, but the user meant to exclude something.
    pub(super) fn parse(line: &str) -> Result<Option<Self>> {
        let line = composed(trimmed(line));
        let line = &*line;
        if line.starts_with('#') {
            return Ok(None);
        }
        let (is_exception, text) = match line.strip_prefix('!') {
            Some(text) => (true, text),
            None => (false, line),
        };
        let (is_dir_only, text) = match text.strip_suffix('/') {
            Some(text) => (true, text),
            None => (false, text),
        };
        if text.is_empty() {
            return Ok(None);
        }
        let is_unanchored = !text.contains('/');
        let names: Vec<&str> = text.strip_prefix('/').unwrap_or(text).split('/').collect();
        let mut parts = Vec::new();
        for name in &names {
            parts.push(if *name == "**" { Part::AnyPath } else { Part::Name(tokens(name)?) });
        }
        if let Some(Part::AnyPath) = parts.last() {
            // Everything in a directory, not the directory itself.
            parts.push(Part::Name(vec![Token::AnyText]));
        }
        Ok(Some(Self { is_exception, is_dir_only, is_unanchored, parts }))
    }

    /// Whether it matches the entry at this path: relative to the directory of the pattern, with `/` between names.
    pub(super) fn matches(&self, path: &str, is_dir: bool) -> bool {
        if self.is_dir_only && !is_dir {
            return false;
        }
        let path = &*composed(path);
        if self.is_unanchored {
            let name = path.rsplit('/').next().unwrap_or(path);
            return self
                .parts
                .iter()
                .any(|part| matches!(part, Part::Name(tokens) if matches_name(tokens, name)));
        }
        let names: Vec<&str> = path.split('/').collect();
        let is_any = |part: &Part| matches!(part, Part::AnyPath);
        let fits =
            |part: &Part, name: &&str| matches!(part, Part::Name(tokens) if matches_name(tokens, name));
        wildcard_match(&self.parts, &names, is_any, fits)
    }
}

/// An accent is the same whether or not it is a character of its own.
fn composed(text: &str) -> Cow<'_, str> {
    if text.is_ascii() { text.into() } else { text.nfc().collect::<String>().into() }
}

/// Spaces at the end do not count, unless the last one is escaped.
fn trimmed(line: &str) -> &str {
    let line = line.strip_suffix('\r').unwrap_or(line);
    let text = line.trim_end_matches(' ');
    let escapes = text.len() - text.trim_end_matches('\\').len();
    let is_escaped = escapes % 2 == 1 && text.len() < line.len();
    if is_escaped { &line[..=text.len()] } else { text }
}

fn matches_name(tokens: &[Token], name: &str) -> bool {
    if let [Token::AnyText] = tokens {
        return true;
    }
    let name: Vec<char> = name.chars().collect();
    wildcard_match(tokens, &name, |token| matches!(token, Token::AnyText), |token, c| token.accepts(*c))
}

impl Token {
    fn accepts(&self, c: char) -> bool {
        match self {
            Token::Char(wanted) => *wanted == c,
            Token::AnyChar | Token::AnyText => true,
            Token::Class(Class { is_negated, ranges, named }) => {
                let is_in = ranges.iter().any(|(first, last)| (first..=last).contains(&&c))
                    || named.iter().any(|is_member| is_member(&c));
                is_in != *is_negated
            }
        }
    }
}

/// Wildcard matching over a sequence. On a mismatch, only the most recent wildcard consumes one more item;
/// backtracking further cannot help.
fn wildcard_match<S, T>(
    tokens: &[S],
    items: &[T],
    is_any: impl Fn(&S) -> bool,
    fits: impl Fn(&S, &T) -> bool,
) -> bool {
    let (mut token, mut item, mut last_any) = (0, 0, None);
    loop {
        if tokens.get(token).is_some_and(&is_any) {
            last_any = Some((token, item));
            token += 1;
        } else if item == items.len() {
            return token == tokens.len();
        } else if tokens.get(token).is_some_and(|token| fits(token, &items[item])) {
            (token, item) = (token + 1, item + 1);
        } else if let Some((any, start)) = last_any {
            last_any = Some((any, start + 1));
            (token, item) = (any + 1, start + 1);
        } else {
            return false;
        }
    }
}

/// Parses one component between two `/`.
fn tokens(text: &str) -> Result<Vec<Token>> {
    let (mut tokens, mut chars) = (Vec::new(), text.chars());
    while let Some(c) = chars.next() {
        tokens.push(match c {
            '?' => Token::AnyChar,
            '*' if matches!(tokens.last(), Some(Token::AnyText)) => continue,
            '*' => Token::AnyText,
            '\\' => Token::Char(escaped(&mut chars)?),
            '[' => Token::Class(class(&mut chars)?),
            c => Token::Char(c),
        });
    }
    Ok(tokens)
}

fn escaped(chars: &mut std::str::Chars<'_>) -> Result<char> {
    chars.next().ok_or_else(|| Error::invalid("nothing comes after its last \\"))
}

/// Reads a class after its `[`.
fn class(chars: &mut std::str::Chars<'_>) -> Result<Class> {
    let open = || Error::invalid("a [ has no ]: write \\[ for the character itself");
    let mut class = Class::default();
    if chars.as_str().starts_with(['!', '^']) {
        (class.is_negated, _) = (true, chars.next());
    }
    let mut is_first = true;
    loop {
        let first = match chars.next().ok_or_else(open)? {
            ']' if !is_first => return Ok(class),
            '[' if chars.as_str().starts_with(':') => {
                let (name, rest) = chars.as_str()[1..].split_once(":]").ok_or_else(open)?;
                class.named.push(named(name)?);
                (*chars, is_first) = (rest.chars(), false);
                continue;
            }
            '\\' => escaped(chars)?,
            c => c,
        };
        is_first = false;
        let mut ahead = chars.clone();
        let last = match (ahead.next(), ahead.next()) {
            (Some('-'), Some(']')) => first,
            (Some('-'), Some('\\')) => {
                *chars = ahead;
                escaped(chars)?
            }
            (Some('-'), Some(last)) => {
                *chars = ahead;
                last
            }
            _ => first,
        };
        if last < first {
            return Err(Error::invalid(format!(
                "{first}-{last} is not a valid range: it ends before it begins"
            )));
        }
        class.ranges.push((first, last));
    }
}

fn named(name: &str) -> Result<fn(&char) -> bool> {
    Ok(match name {
        "alnum" => char::is_ascii_alphanumeric,
        "alpha" => char::is_ascii_alphabetic,
        "blank" => |c: &char| matches!(c, ' ' | '\t'),
        "cntrl" => char::is_ascii_control,
        "digit" => char::is_ascii_digit,
        "graph" => char::is_ascii_graphic,
        "lower" => char::is_ascii_lowercase,
        "print" => |c: &char| *c == ' ' || c.is_ascii_graphic(),
        "punct" => char::is_ascii_punctuation,
        "space" => |c: &char| *c == '\x0b' || c.is_ascii_whitespace(),
        "upper" => char::is_ascii_uppercase,
        "xdigit" => char::is_ascii_hexdigit,
        _ => return Err(Error::invalid(format!("[:{name}:] is not a character class"))),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Paths of directories end with `/`.
    #[track_caller]
    fn check(line: &str, matched: &[&str], others: &[&str]) {
        let pattern = Pattern::parse(line).unwrap().unwrap();
        for (paths, want) in [(matched, true), (others, false)] {
            for path in paths {
                let found = pattern.matches(path.trim_end_matches('/'), path.ends_with('/'));
                assert_eq!(found, want, "{line:?} of {path:?}");
            }
        }
    }

    #[test]
    fn names_and_paths() {
        check("a", &["a", "d/a", "a/"], &["ab", "a/b"]);
        check("/a", &["a"], &["d/a"]);
        check("d/a", &["d/a"], &["a", "x/d/a"]);
        check("a/", &["a/", "d/a/"], &["a"]);
        check("**/d/a", &["d/a", "x/y/d/a"], &["a", "xd/a"]);
        check("d/**", &["d/a", "d/e/f"], &["d/", "x/d/a"]);
        check("d/**/a", &["d/a", "d/x/y/a"], &["d/xa"]);
        check("**", &["a", "a/b"], &[]);
        check("d/*", &["d/a"], &["d/e/a"]);
    }

    #[test]
    fn wildcards_in_a_name() {
        check("*.o", &["a.o", ".o", "d/a.b.o"], &["a.os"]);
        check("a*b*c", &["abc", "axbxbc"], &["ab", "acb"]);
        check("?.txt", &["a.txt", "ä.txt"], &[".txt", "ab.txt"]);
        check("[a-c]x", &["ax", "cx"], &["dx", "x"]);
        check("[!a-c]x", &["dx"], &["ax"]);
        check("[]-]", &["]", "-"], &["a"]);
        check("[a\\]]", &["a", "]"], &["\\"]);
        check("[[:digit:]x]", &["7", "x"], &["a", ":"]);
        check("x**y", &["xy", "xay"], &["x/y"]);
    }

    #[test]
    fn patterns_treat_literals_as_git_does() {
        check("{B4FB-1}", &["{B4FB-1}/"], &["B4FB-1"]);
        check("${target", &["${target"], &["$target"]);
        check("{a,b}", &["{a,b}"], &["a", "b"]);
        check("{{cookiecutter.x}}", &["{{cookiecutter.x}}/"], &[]);
        check("\\#a", &["#a"], &["a"]);
        check("\\!a", &["!a"], &["a"]);
        check("a\t", &["a\t"], &["a"]);
        check("a  ", &["a"], &["a  "]);
        check("a\\  ", &["a "], &["a", "a  "]);
        check("a\r", &["a"], &[]);
    }

    #[test]
    fn blank_and_invalid_lines() {
        for line in ["", "  ", "# a", "/", "!"] {
            assert!(Pattern::parse(line).unwrap().is_none(), "{line:?}");
        }
        for line in ["[a", "[z-a]", "a\\", "[[:word:]]", "d/["] {
            assert!(Pattern::parse(line).is_err(), "{line:?}");
        }
    }
}
