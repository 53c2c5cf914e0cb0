//! Goal: rules match as users expect, and ignore files match as in git. Method: tables of paths, and random
//! trees checked against git.

use env::disk::RealDisk;
use env::process::run_detached_with;
use env::{Disk, OpenMode, Random};

use super::*;

/// Rules are in command-line order: `-` excludes and `+` includes.
#[track_caller]
fn check(rules: &[&str], taken: &[&str], left_out: &[&str]) {
    let filter = Filter::new(rules.iter().map(|rule| (&rule[1..], rule.starts_with('+')))).unwrap();
    for (paths, want) in [(taken, true), (left_out, false)] {
        for path in paths {
            let name = path.trim_end_matches('/');
            assert_eq!(filter.takes(name, path.ends_with('/')), want, "{rules:?} of {path}");
        }
    }
}

#[test]
fn the_first_rule_that_matches_decides() {
    check(&[], &["a", "a/b"], &[]);
    check(&["-*.log"], &["a", "log"], &["a.log", "d/a.log", "d.log/"]);
    check(&["-/a"], &["d/a"], &["a"]);
    check(&["-a/"], &["a"], &["a/", "d/a/"]);
    check(&["-d/a"], &["x/d/a"], &["d/a"]);
    check(&["-**/d/a"], &["a"], &["d/a", "x/d/a"]);
    check(&["+keep.log", "-*.log"], &["keep.log", "d/keep.log"], &["a.log"]);
    check(&["-*.log", "+keep.log"], &[], &["keep.log"]);
    check(&["+*/", "+*.jpg", "-*"], &["d/", "d/a.jpg"], &["a.txt"]);
    check(&["-!a", "-#b"], &["a", "b"], &["!a", "#b"]);
    assert!(Filter::new([("[z-a]", false)]).is_err());
}

#[test]
fn the_lowest_ignore_file_decides() {
    let top = IgnoreFiles::default().with("", "# comment\n*.o\n!keep.o\n/build\n").unwrap();
    let below = top.with("src/", "!*.o\n/only-here\n").unwrap();
    for (files, path, want) in [
        (&top, "a.o", false),
        (&top, "keep.o", true),
        (&top, "build", false),
        (&top, "src/build", true),
        (&below, "src/a.o", true),
        (&below, "src/only-here", false),
        (&below, "src/x/only-here", true),
        (&below, "src/build", true),
    ] {
        assert_eq!(files.takes(path, false), want, "{path}");
    }
    assert!(IgnoreFiles::default().takes("a", true));
    assert!(top.with("", "[z-a]").is_err());
}

#[test]
fn ignore_files_are_read_however_they_were_saved() {
    let utf16: Vec<u8> = "\u{feff}secret\r\n*.o\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [&b"\xef\xbb\xbfsecret\n*.o"[..], b"secret\r\n*.o\r\n", b"secret\r*.o\r", &utf16] {
        let files = IgnoreFiles::default().with_saved("", bytes).unwrap();
        assert_eq!(["secret", "a.o", "a.c"].map(|path| files.takes(path, false)), [false, false, true]);
    }
    let error = IgnoreFiles::default().with_saved("", b"a\nl\xf6sung").unwrap_err();
    assert!(error.message().starts_with(".cloudsyncignore: line 2 is not UTF-8"), "{error}");
}

/// The alphabet for names and patterns. Other tests cover names with newlines or only dots.
const NAME_TOKENS: [&str; 14] = ["a", "b", "ab", ".o", "{", "}", "{a,b}", ",", "$", " ", "!", "#", "-", "]"];
const PATTERN_TOKENS: [&str; 12] =
    ["*", "?", "[ab]", "[!a]", "[[:punct:]]", "\\{", "\\*", "\\ ", "a", "b", "{", "}"];

fn pick<'a>(random: &Random, from: &[&'a str]) -> &'a str {
    from[random.u64() as usize % from.len()]
}

fn random_name(random: &Random) -> String {
    let count = 1 + random.u64() % 3;
    format!(
        "{}{}",
        (0..count).map(|_| pick(random, &NAME_TOKENS)).collect::<String>(),
        pick(random, &["", "a"])
    )
}

/// A pattern that git does not treat as empty: see `Pattern::parse`.
fn random_pattern(random: &Random) -> String {
    loop {
        let part = || match random.u64() % 6 {
            0 => "**".to_owned(),
            1 | 2 => random_name(random),
            _ => (0..1 + random.u64() % 3)
                .map(|_| {
                    pick(random, if random.u64().is_multiple_of(2) { &NAME_TOKENS } else { &PATTERN_TOKENS })
                })
                .collect(),
        };
        let parts: Vec<String> = (0..1 + random.u64() % 3).map(|_| part()).collect();
        let (start, end) = (pick(random, &["", "", "/", "!"]), pick(random, &["", "", "/"]));
        let line = format!("{start}{}{end}", parts.join("/"));
        // gitignore(5) treats two stars next to other characters as one, but git does not always.
        let is_clear = parts.iter().all(|part| part == "**" || !part.contains("**"));
        if is_clear && Pattern::parse(&line).is_ok() {
            return line;
        }
    }
}

/// Fills a directory and returns the files that our filter includes.
fn fill(random: &Random, (top, below): (&LocalPath, &str), depth: u32, above: &IgnoreFiles) -> Vec<String> {
    let disk = RealDisk;
    let mut files = above.clone();
    if !random.u64().is_multiple_of(3) {
        let lines: Vec<String> = (0..1 + random.u64() % 4).map(|_| random_pattern(random)).collect();
        let file = disk.open(&top.join(below).join(IGNORE_FILE), OpenMode::CreateNew).unwrap();
        file.write_at(&[lines.join("\n").as_bytes()], 0).unwrap();
        files = above.with_file_of(&disk, &top.join(below), below).unwrap();
    }
    let mut found = Vec::new();
    for _ in 0..6 {
        let (name, is_dir) = (random_name(random), depth > 0 && random.u64().is_multiple_of(2));
        let path = format!("{below}{name}");
        if name.trim() == "" || disk.exists(&top.join(&path)) {
            continue;
        }
        let takes = files.takes(&path, is_dir);
        if !is_dir {
            disk.open(&top.join(&path), OpenMode::CreateNew).unwrap();
            found.extend(takes.then_some(path));
            continue;
        }
        disk.create_dir_all(&top.join(&path)).unwrap();
        let within = fill(random, (top, &format!("{path}/")), depth - 1, &files);
        found.extend(within.into_iter().filter(|_| takes));
    }
    found
}

#[tokio::test]
async fn ignore_files_follow_git_semantics() {
    let (dir, random) = (env::testing::temp_dir(), Random::seeded(7));
    let top = dir.path().join("trees");
    let mut ours = Vec::new();
    for tree in 0..60 {
        let below = format!("{tree}/");
        RealDisk.create_dir_all(&top.join(&below)).unwrap();
        ours.extend(fill(&random, (&top, &below), 2, &IgnoreFiles::default()));
    }
    let git = async |name: &str, args: &[&str]| {
        let args = [&["-C", top.to_str().unwrap()][..], args].concat().into_iter().map(str::to_owned);
        let log = dir.path().join(name);
        let no_config =
            [("GIT_CONFIG_GLOBAL", "/dev/null".to_owned()), ("GIT_CONFIG_NOSYSTEM", "1".to_owned())];
        run_detached_with(LocalPath::new("git"), &args.collect::<Vec<_>>(), &no_config, &log).await.unwrap()
    };
    git("init", &["init", "-q"]).await;
    let listed = git("list", &["ls-files", "-o", "-z", "--exclude-per-directory=.cloudsyncignore"]).await;
    let is_ordinary_file = |path: &&str| !path.is_empty() && !path.ends_with(IGNORE_FILE);
    let mut theirs: Vec<&str> = listed.split('\0').filter(is_ordinary_file).collect();
    theirs.sort();
    ours.sort();
    assert!(theirs.len() > 500, "{} files are left: {listed:.300}", theirs.len());
    assert_eq!(ours, theirs);
}
