//! Finds the types that users of `client` meet. It follows names, so it takes both of two types with the same one.

use std::collections::{BTreeMap, BTreeSet};

use crate::rust::{self, LineIndex};
use crate::tree::SourceFile;

/// The crates whose types `client` can hand out.
const CRATES: [&str; 8] = ["client", "chunk", "env", "net", "placement", "proto", "query", "types"];

/// A struct or an enum.
pub struct PublicType {
    /// With its crate: `proto::Op`.
    pub name: String,
    pub path: String,
    pub line: usize,
    /// The variants or public fields, without layout and attributes.
    pub members: Vec<String>,
    /// Whether a program can name all members, and so would break on a new one.
    pub is_exhaustive: bool,
}

#[derive(Default)]
struct Surface {
    types: BTreeMap<String, Vec<PublicType>>,
    /// For each item, the names in its public members and signatures.
    mentions: BTreeMap<String, Vec<String>>,
}

/// All that can be reached from the exports of `client`.
pub fn types(files: &[SourceFile]) -> Vec<PublicType> {
    let lib = files.iter().find(|file| file.path == "client/src/lib.rs").map_or("", |file| &file.code);
    let (mut surface, mut pending) = (Surface::default(), Vec::new());
    for file in files.iter().filter(|file| file.is_in_src() && CRATES.contains(&file.crate_name())) {
        let module = file.path.strip_prefix("client/src/").and_then(|name| name.strip_suffix(".rs"));
        let is_exported =
            module.is_some_and(|name| name == "lib" || lib.contains(&format!("pub mod {name};")));
        let (code, mut start) = (file.product_code(), 0);
        let lines = LineIndex::new(&code);
        for item in split(&code, b";}") {
            let names = surface.add(file, lines.line(start + item.find("pub ").unwrap_or(0)), item);
            pending.extend(names.into_iter().filter(|_| is_exported));
            start += item.len();
        }
    }
    let mut reached = BTreeSet::new();
    while let Some(name) = pending.pop() {
        pending.extend(surface.mentions.remove(&name).unwrap_or_default());
        reached.insert(name);
    }
    reached.iter().filter_map(|name| surface.types.remove(name)).flatten().collect()
}

impl Surface {
    /// Returns the names that the item makes public.
    fn add(&mut self, file: &SourceFile, line: usize, item: &str) -> Vec<String> {
        let text = normalized(item);
        let (head, body) = text.split_once(['{', '(']).unwrap_or((&text, ""));
        let body = body.trim_end_matches(';');
        let body = body.strip_suffix(['}', ')']).unwrap_or(body);
        let words: Vec<&str> = rust::words(head).map(|word| &head[word]).collect();
        let (name, mentions) = match words[..] {
            ["pub", "use", ..] => return rust::words(&text).map(|word| text[word].to_owned()).collect(),
            ["pub", kind @ ("struct" | "enum"), name, ..] => {
                let all = split(body, b",");
                let public =
                    all.iter().filter_map(|one| if kind == "enum" { Some(*one) } else { public_field(one) });
                let members: Vec<String> = public.map(|one| one.trim_end_matches(',').to_owned()).collect();
                // A variant's own name is not a type.
                let mentions =
                    members.iter().flat_map(|one| type_names(one).skip(usize::from(kind == "enum")));
                let mentions = mentions.collect();
                let is_marked =
                    item.split("pub ").next().is_some_and(|start| start.contains("non_exhaustive"));
                self.types.entry(name.to_owned()).or_default().push(PublicType {
                    name: format!("{}::{name}", file.crate_name()),
                    path: file.path.clone(),
                    line,
                    is_exhaustive: members.len() == all.len() && !is_marked,
                    members,
                });
                (name, mentions)
            }
            ["pub", "trait", name, ..] => {
                (name, split(body, b";}").into_iter().flat_map(in_signature).collect())
            }
            ["pub", "async" | "const", "fn", name, ..] | ["pub", "fn" | "type" | "const", name, ..] => {
                (name, in_signature(&text).collect())
            }
            ["impl", ..] if !words.contains(&"for") => {
                let owner =
                    split(&head["impl".len()..], b">").last().and_then(|owner| type_names(owner).next());
                let methods = split(body, b";}").into_iter().filter(|method| method.starts_with("pub "));
                self.mentions
                    .entry(owner.unwrap_or_default())
                    .or_default()
                    .extend(methods.flat_map(in_signature));
                return Vec::new();
            }
            _ => return Vec::new(),
        };
        self.mentions.entry(name.to_owned()).or_default().extend::<Vec<String>>(mentions);
        vec![name.to_owned()]
    }
}

fn public_field(field: &str) -> Option<&str> {
    field
        .strip_prefix("pub ")
        .or_else(|| field.strip_prefix("pub").filter(|rest| rest.starts_with(['[', '&'])))
}

fn in_signature(item: &str) -> impl Iterator<Item = String> {
    type_names(item.split('{').next().unwrap_or_default())
}

fn type_names(code: &str) -> impl Iterator<Item = String> {
    rust::words(code).map(|word| code[word].to_owned()).filter(|word| word.starts_with(char::is_uppercase))
}

/// Cuts after each of `ends` that is outside all brackets. Among items, `<` and `>` may be operators.
fn split<'a>(code: &'a str, ends: &[u8]) -> Vec<&'a str> {
    let (mut parts, mut start, mut depth, has_angles) = (Vec::new(), 0, 0, !ends.contains(&b';'));
    for (at, byte) in code.bytes().enumerate() {
        match byte {
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => depth -= 1,
            b'<' if has_angles => depth += 1,
            b'>' if has_angles && !code[..at].ends_with('-') => depth -= 1,
            _ => {}
        }
        if (depth == 0 && ends.contains(&byte)) || at + 1 == code.len() {
            parts.push(&code[start..=at]);
            start = at + 1;
        }
    }
    parts
}

/// Without attributes, trailing commas, and spaces other than between words.
fn normalized(mut code: &str) -> String {
    let mut bare = String::new();
    while let Some(at) = code.find("#[") {
        bare += &code[..at];
        code = &code[rust::after_bracket(code, at + 1)..];
    }
    let mut text = String::new();
    for piece in (bare + code).split_whitespace() {
        if text.bytes().last().is_some_and(rust::is_word) && rust::is_word(piece.as_bytes()[0]) {
            text.push(' ');
        }
        text += piece;
    }
    text.replace(",}", "}").replace(",)", ")").replace(",>", ">")
}
