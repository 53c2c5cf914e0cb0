//! Accepted command lines and usage errors.

use clap::CommandFactory;
use clap::error::ErrorKind;

use super::values::duration;
use std::ffi::{OsStr, OsString};

use super::values::parse_remote;
use super::*;

fn parse(line: &str) -> std::result::Result<Cli, clap::Error> {
    Cli::try_parse_from(std::iter::once("cloudsync").chain(line.split_whitespace()))
}

#[track_caller]
fn check_refused(line: &str, want: &str) {
    let error = parse(line).unwrap_err();
    assert_eq!(error.exit_code(), 2);
    let text = error.render().to_string();
    assert!(text.contains(want), "{line}: {text}\nshould contain: {want}");
}

#[test]
fn the_definition_is_sound() {
    Cli::command().debug_assert();
}

#[test]
fn every_command_of_a_user_exists() {
    for line in [
        "login ann --cluster l --code 1 --password-stdin",
        "login --sso --cluster l",
        "login --sso --paste --device d",
        "version --licenses",
        "share /p bob group/family --role editor --valid 30d --partly",
        "unshare /p",
        "unshare /p bob",
        "shared",
        "shared add id:7 /p",
        "shared leave id:7",
        "ls --ago 2h /p",
        "restore --ago 1d /p",
        "link create /p --role uploader --valid 1d --password --name n",
        "link create /p --out f",
        "link list",
        "link remove 7",
        "node --config n.toml",
        "node --config n.toml --log-format json --log-file f",
        "init --config n.toml",
        "join --config n.toml --token t",
        "dev cluster up --nodes 8 --zones 3 --dir d --profile 4+2",
        "dev cluster status",
        "dev cluster env --dir d",
        "dev cluster --dir d leader",
        "dev cluster kill 1 2",
        "dev cluster restart 3",
        "dev cluster down",
        "sync d",
        "sync --once d /p --conflicts copies",
        "sync -o json status --wait",
        "sync daemon --page off --no-tray --wait-for-sign-in",
        "sync --once --strict ./d /p --merge off --direction upload --exclude a --exclude b/c",
        "sync status --strict --recent",
        "history notes.txt",
        "sync add d /p",
        "sync resume d --restore",
        "sync resolve f --tool meld",
        "sync limit --upload 1MB --download none --metered on",
        "put f /p",
        "put -cnXHxL --delete --exclude a --include b --allow-growing d /p",
        "put f --delete /p",
        "put --delete --allow-mass-delete d /p",
        "put -o json a b c /p/",
        "put a -n b /p",
        "get /p f",
        "get --version 7 --system-xattrs /p f",
        "get --delete --allow-empty /p f",
        "ls",
        "ls -l -R /p",
        "ls -lR /p -o json",
        "find",
        "find tax --in /p --kind pdf 2024",
        "stat /p",
        "cat /p",
        "cat --range 0-9 /p",
        "mkdir -p /p",
        "cat --version 7 /p",
        "mv /p /q",
        "mv /p -f /q /r/",
        "cp -r /p /q",
        "cp /p /q /r",
        "rm -r /p",
        "rm /p /q -r",
        "history /p",
        "restore /p",
        "restore /p --version 7",
        "du",
        "du /p",
        "renew --config n.toml",
        "renew --config n.toml --token t",
        "-o json --namespace team --credentials c --timeout 5 ls",
    ] {
        assert!(parse(line).is_ok(), "{line}: {}", parse(line).unwrap_err());
    }
}

#[test]
fn every_admin_command_exists() {
    for line in [
        "admin user link ann",
        "admin user invite",
        "admin jobs --retry",
        "admin cluster status",
        "admin node list",
        "admin meta compare",
        "admin meta compare 3 -o json",
        "admin disk list -o json",
        "admin token create --valid 2h",
        "admin token create --role meta --uses 5",
        "admin token create --role block",
        "admin token create --renew 5",
        "admin token list",
        "admin token revoke 0102030405060708",
        "admin cert list",
        "admin cert issue bob --days 30 --out f",
        "admin cert issue user/ann",
        "admin cert revoke 17",
        "admin cert revoke node/3 --force",
        "admin cert recover --config n.toml",
        "admin namespace create team",
        "admin key list -o json",
        "admin key rotate",
        "admin key destroy 1 --yes",
    ] {
        assert!(parse(line).is_ok(), "{line}: {}", parse(line).unwrap_err());
    }
}

#[test]
fn up_has_its_options() {
    for line in [
        "up",
        "up --data d --disks 9 --listen 127.0.0.1:1",
        "up --listen [::]:7400 --advertise fd00::5 --new --log-format json",
        "up --sign-in f --no-search",
        "up --config f --data d",
    ] {
        assert!(parse(line).is_ok(), "{line}: {}", parse(line).unwrap_err());
    }
}

#[test]
fn mounts_and_lan_peers_have_their_options() {
    for line in [
        "mount d",
        "mount --lan d",
        "sync daemon --lan=10.0.0.2:7420 --lan-peer 10.0.0.3:7420",
        "mount --pin /p/a --pin /p/b --cache-size 1GB --state s --read-only d /p",
    ] {
        assert!(parse(line).is_ok(), "{line}: {}", parse(line).unwrap_err());
    }
}

#[test]
fn bad_lines_are_usage_errors() {
    for (line, want) in [
        ("", "Usage"),
        ("frobnicate", "unrecognized subcommand"),
        ("put f", "required"),
        ("put f p", "must start with '/'"),
        ("put f g p", "must start with '/'"),
        ("mv /a b /c", "must start with '/'"),
        ("mv /a", "required"),
        ("rm", "required"),
        ("get --allow-empty /p f", "--delete"),
        ("put --allow-mass-delete d /p", "--delete"),
        ("get a/b f", "must start with '/'"),
        ("ls /a/../b", "relative reference"),
        ("stat /./a", "relative reference"),
        ("cat --range 5-4 /p", "a range is first-last"),
        ("cat --range x /p", "a range is first-last"),
        ("ls -o xml", "possible values: table, json"),
        ("ls --namespace A", "namespace name"),
        ("ls --timeout 0", "0 is not in 1..=3600"),
        ("restore /p --version x", "a version is a number"),
        ("up --disks 1", "1 is not in 2..=128"),
        ("up --listen here", "invalid socket address"),
        ("dev cluster kill", "required"),
        ("dev cluster up --profile 4", "profile \"4\" is not k+m"),
        ("admin token create --valid 1y", "a duration is"),
        ("admin token create --valid 366d", "a duration is"),
        ("admin namespace create /x", "namespace name"),
        ("admin token create --renew 5 --role meta", "cannot be used with"),
        ("admin token revoke x", "16 hexadecimal digits"),
        ("admin cert issue a/b", "node|admin|user"),
        ("admin cert revoke node/x", "node|admin|user"),
    ] {
        check_refused(line, want);
    }
    let long = format!("stat /{}", "x".repeat(256));
    check_refused(&long, "longer than 255 bytes");
}

#[test]
fn paths_that_are_not_text_are_usage_errors() {
    use std::os::unix::ffi::OsStringExt;
    for bad in [b"/a\xff".to_vec(), b"/a\0b".to_vec(), Vec::new()] {
        let line = [OsString::from("cloudsync"), OsString::from("stat"), OsString::from_vec(bad)];
        assert_eq!(Cli::try_parse_from(line).unwrap_err().exit_code(), 2);
    }
}

#[test]
fn help_is_not_an_error() {
    for (line, kind) in [("--help", ErrorKind::DisplayHelp), ("--version", ErrorKind::DisplayVersion)] {
        let error = parse(line).unwrap_err();
        assert_eq!((error.kind(), error.exit_code()), (kind, 0));
    }
}

#[test]
fn a_slash_at_the_end_means_a_directory() {
    let remote = |text: &str| parse_remote(OsStr::new(text)).unwrap();
    assert!(remote("/a/").is_dir && remote("/").is_dir && !remote("/a").is_dir);
    assert_eq!(remote("/a/").path, remote("/a").path);
}

#[test]
fn ranges_and_durations() {
    assert_eq!(byte_range("0-0"), Ok(ByteRange { first: 0, last: Some(0) }));
    assert_eq!(byte_range("5-"), Ok(ByteRange { first: 5, last: None }));
    for bad in ["", "-", "-5", "5", "1-2-3", "a-b"] {
        assert!(byte_range(bad).is_err(), "{bad}");
    }
    let seconds = |text| duration(text).map(|d| d.as_secs());
    assert_eq!(seconds("90s"), Ok(90));
    assert_eq!(seconds("2d"), Ok(2 * 24 * 3600));
    for bad in ["", "h", "0h", "1", "1.5h", "-1h", "1ü", "99999999999999999999d"] {
        assert!(duration(bad).is_err(), "{bad}");
    }
}

/// The last path is the target wherever options appear, as in `put f --delete /p` and `put a b /p`.
#[test]
fn the_last_path_is_the_target() {
    for (line, want) in [("put f --delete /p", vec!["f"]), ("put a -n b /p/", vec!["a", "b"])] {
        let Command::Put { paths, .. } = parse(line).unwrap().command else { panic!("{line}") };
        assert_eq!(paths.sources, want.into_iter().map(PathBuf::from).collect::<Vec<_>>());
        assert_eq!(paths.target.path.to_string(), "/p");
    }
}

/// Paragraphs wrap at the terminal width, and global options follow the command's own.
#[test]
fn help_is_readable() {
    let error = parse("put --help").unwrap_err();
    let text = error.render().to_string();
    let (own, all) = (text.find("--exclude").unwrap(), text.find("Global options").unwrap());
    assert!(own < all && all < text.find("--namespace").unwrap(), "{text}");
    let notes = text.split("The contents of DIR").nth(1).unwrap().split("\n\n").next().unwrap();
    let lines: Vec<usize> = notes.lines().map(str::len).collect();
    assert!(lines[1..lines.len() - 1].iter().all(|size| *size > 80), "no line ends early: {text}");
}

#[test]
fn errors_name_a_namespace_as_the_user_did() {
    let named = |name: &str, text: &str| {
        let error = types::Error::denied(text);
        super::values::namespace_ref(name)
            .unwrap()
            .named(Some(types::NamespaceId(3518)), error)
            .message()
            .to_owned()
    };
    let text = "bob may not read files of namespace 3518: ask its owner";
    assert_eq!(named("~ann", text), "bob may not read files of the home of ann: ask its owner");
    assert_eq!(named("team", text), "bob may not read files of namespace team: ask its owner");
    assert_eq!(named("id:3518", text), text);
    assert_eq!(named("home", "namespace 77 does not exist"), "namespace 77 does not exist");
    assert_eq!(named("team", "no namespace of that name"), "no namespace of that name");
}

#[test]
fn sync_refuses_ambiguous_requests() {
    check_refused("sync resume --delete", "<DIR>");
    check_refused("sync resume d --delete --restore", "cannot be used with");
    check_refused("sync resolve f", "--mine");
    check_refused("sync resolve f --mine --both", "cannot be used with");
    check_refused("sync daemon --page 0.0.0.0:80", "loopback");
    check_refused("sync d photos", "must start with '/'");
}
