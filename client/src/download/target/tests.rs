//! Goal: existing entries are never clobbered, and results get the expected permissions.

use types::InodeId;

use super::*;

fn found(kind: FileKind, size: u64, modified: i64) -> Metadata {
    Metadata {
        kind,
        size,
        modified: Nanos(modified),
        changed: Nanos(0),
        mode: None,
        stamp: (0, 0),
        device: 0,
        links: 1,
        is_own: true,
    }
}

#[test]
fn files_are_skipped_compared_or_fetched() {
    let mut wanted = Entry::new("f", InodeId(2), Kind::File);
    (wanted.size, wanted.attributes.modified) = (10, Nanos(5));
    for (there, is_known, want) in [
        (None, false, FileStep::Fetch),
        (Some((10, 5)), true, FileStep::Keep),
        (Some((10, 5)), false, FileStep::Compare),
        (Some((10, 6)), true, FileStep::Compare),
        (Some((9, 5)), false, FileStep::Fetch),
        (Some((9, 5)), true, FileStep::Fetch),
    ] {
        let there = there.map(|(size, modified)| found(FileKind::File, size, modified));
        assert_eq!(file_step(&wanted, there.as_ref(), is_known), Ok(want), "{there:?}, {is_known}");
    }
}

#[test]
fn entries_replace_only_their_own_kind() {
    use FileKind::{Device, Dir, File, Pipe, Socket, Symlink};
    for (wanted, fits) in [(Kind::File, File), (Kind::Dir, Dir), (Kind::Symlink, Symlink)] {
        assert_eq!(check_destination(wanted, None), Ok(()));
        for kind in [File, Dir, Symlink, Pipe, Socket, Device] {
            let checked = check_destination(wanted, Some(&found(kind, 0, 0)));
            assert_eq!(checked.is_ok(), kind == fits, "{wanted:?} at {kind:?}");
        }
    }
    let advice =
        |wanted, kind| check_destination(wanted, Some(&found(kind, 0, 0))).unwrap_err().message().to_owned();
    assert!(advice(Kind::File, Pipe).contains("`cloudsync cat`"));
    assert!(advice(Kind::Dir, Symlink).contains("nothing is written through it"));
}

#[test]
fn permissions_of_files() {
    let stored = |mode, executable| Attributes { mode, executable, ..Attributes::default() };
    // Stored mode, executable flag, replaced file's mode, umask, expected mode.
    for (mode, executable, replaced, umask, want) in [
        (Some(0o755), true, None, 0o077, 0o755),
        (Some(0o400), false, None, 0o022, 0o400),
        (Some(0o755), true, Some(0o640), 0o022, 0o640),
        (Some(0o4755), true, None, 0o022, 0o755),
        (Some(0o644), false, Some(0o6711), 0o022, 0o711),
        (None, false, None, 0o022, 0o644),
        (None, true, None, 0o027, 0o750),
        (None, false, None, 0o077, 0o600),
    ] {
        let attributes = stored(mode, executable);
        assert_eq!(file_mode(&attributes, replaced, umask), want, "{mode:?} {replaced:?} {umask:o}");
    }
}

#[test]
fn permissions_of_existing_directories() {
    // Stored mode, existing mode, mode before filling, final mode.
    for (stored, found, before, after) in [
        (Some(0o755), 0o755, None, None),
        (Some(0o555), 0o755, None, Some(0o555)),
        (Some(0o700), 0o755, None, None),
        (Some(0o755), 0o555, Some(0o755), Some(0o555)),
        (Some(0o555), 0o555, Some(0o755), Some(0o555)),
        (None, 0o555, Some(0o755), Some(0o555)),
        (None, 0o755, None, None),
    ] {
        let attributes = Attributes { mode: stored, ..Attributes::default() };
        assert_eq!(refill_modes(&attributes, Some(found)), (before, after), "{stored:?} at {found:o}");
    }
    assert_eq!(refill_modes(&Attributes::default(), None), (None, None));
}

#[test]
fn an_unspecified_time_is_not_set() {
    let attributes = |mode, time| Attributes { mode, modified: Nanos(time), ..Attributes::default() };
    assert_eq!(modified(&attributes(None, 0)), None);
    assert_eq!(modified(&attributes(None, -5)), Some(Nanos(-5)));
    assert_eq!(modified(&attributes(Some(0o644), 0)), Some(Nanos(0)), "1970 is a time, too");
}
