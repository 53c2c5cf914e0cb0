//! Programs that use the `client` library keep compiling.
//!
//! A released type that they can build or match stays as it is. Any other type keeps its released members, and a new
//! one must leave room for more. The types are those that `client` exports, and all that their members and methods name.

mod surface;

use std::collections::BTreeSet;

use crate::finding::Finding;
use crate::tree::SourceFile;
use surface::PublicType;

/// Name of the rule.
pub const RULE: &str = "released";

/// Written by `cargo xtask freeze` at each release.
pub const LIST: &str = "tests/frozen/client-types.txt";

/// Compares the types with the list.
pub fn check(files: &[SourceFile]) -> Vec<Finding> {
    let Some(list) = files.iter().find(|file| file.path == LIST) else {
        return vec![Finding::new(RULE, LIST, 1, "is missing; it lists the released types")];
    };
    let types = surface::types(files);
    let offered: BTreeSet<String> = types.iter().flat_map(promises).collect();
    let broken = (1..).zip(list.text.lines()).filter(|(_, line)| !offered.contains(*line));
    let broken = broken.map(|(number, line)| {
        let advice =
            format!("{} has changed since its release: restore it, and add a new type", name_in(line));
        Finding::new(RULE, LIST, number, advice)
    });
    let released: BTreeSet<&str> = list.text.lines().map(name_in).collect();
    let rigid = types.iter().filter(|found| found.is_exhaustive && !released.contains(found.name.as_str()));
    let rigid = rigid.map(|found| {
        let advice = format!("users of client can build or match {}: mark it #[non_exhaustive]", found.name);
        Finding::new(RULE, &found.path, found.line, advice)
    });
    broken.chain(rigid).collect()
}

/// The list for today's types.
pub fn render(files: &[SourceFile]) -> String {
    let lines: BTreeSet<String> = surface::types(files).iter().flat_map(promises).collect();
    lines.into_iter().map(|line| line + "\n").collect()
}

/// One line for all members if none may be added, or else a line for each.
fn promises(PublicType { name, members, is_exhaustive, .. }: &PublicType) -> Vec<String> {
    match is_exhaustive {
        true => vec![format!("{name} is {}", members.join("; "))],
        false => members.iter().map(|member| format!("{name} has {member}")).chain([name.clone()]).collect(),
    }
}

fn name_in(line: &str) -> &str {
    line.split(' ').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::finding::expect;

    const LIB: &str = "mod drive;\npub use drive::Drive;";
    const DRIVE: &str = "pub struct Drive { pub id: u8, secret: Inner }
        pub struct Inner { pub size: u8 }
        impl Drive { pub fn apply(&self, op: Op) -> Map<u8, Note> { Command::Write } fn own(_: Command) {} }";
    const PROTO: &str = "#[derive(Clone)] pub enum Op { Put { at: Place }, Command }
        pub struct Place(pub u8, pub u16);
        #[non_exhaustive] pub enum Note { Late, Early }
        pub enum Command { Write }";

    #[track_caller]
    fn check_edit(before: &str, after: &str, want: &[&str]) {
        let sources =
            [("client/src/lib.rs", LIB), ("client/src/drive.rs", DRIVE), ("libs/proto/src/op.rs", PROTO)];
        assert!(sources.iter().any(|(_, text)| text.contains(before)));
        let list = render(&sources.map(|(path, text)| SourceFile::new(path, text)));
        let mut files =
            sources.map(|(path, text)| SourceFile::new(path, &text.replace(before, after))).to_vec();
        files.push(SourceFile::new(LIST, &list));
        expect(&check(&files), want);
    }

    #[test]
    fn what_breaks_a_program_is_found() {
        check_edit("Command }", "Command, Lock }", &["proto::Op has changed"]);
        check_edit("at: Place", "at: Place, size: u8", &["proto::Op has changed"]);
        check_edit("#[derive(Clone)]", "#[non_exhaustive]", &["proto::Op has changed"]);
        check_edit("pub u16", "pub u16, u8", &["proto::Place has changed"]);
        check_edit("Late, ", "", &["proto::Note has changed"]);
        check_edit("pub id: u8", "pub id: u16", &["client::Drive has changed"]);
    }

    #[test]
    fn what_no_program_notices_is_allowed() {
        check_edit("Late, ", "Late, Never, ", &[]);
        check_edit("pub id: u8", "pub id: u8, pub age: u8", &[]);
        check_edit("pub size: u8", "pub size: u16", &[]);
        check_edit("{ Write }", "{ Write, Erase }", &[]);
        check_edit("{ at: Place }", "{\n/// Where.\n#[serde(default)]\nat: Place,\n}", &[]);
    }

    #[test]
    fn a_new_type_leaves_room() {
        check_edit("fn own", "pub fn own", &["can build or match proto::Command"]);
    }
}
