//! Streams standard input into a remote file without spooling it.

use client::{FileState, Namespace, TreeReport, Uploader};
use device::Session;
use futures::{StreamExt, stream};
use proto::namespace::{Attributes, Entry};
use types::{Error, Millis, Nanos, Result};

use crate::args::Remote;

/// The mode of a new file before the umask, as for shell redirection.
const DEFAULT_MODE: u16 = 0o666;

/// Uploads standard input to `target`. Returns `Invalid` if `target` gives no file name.
pub async fn store(
    session: &Session,
    (namespace, uploader): (&Namespace, &Uploader),
    target: &Remote,
    is_dry_run: bool,
) -> Result<TreeReport> {
    if target.is_dir || target.path.is_root() {
        return Err(Error::invalid("standard input has no name: include a file name in the destination"));
    }
    let existing = namespace.look_for(&target.path).await?;
    let (now, umask) = (session.env.clock.wall(), env::process::umask());
    let attributes = attributes(existing.as_ref(), now, umask);
    let change = if existing.is_some() { client::Change::Replace } else { client::Change::Create };
    let state = FileState::of(&target.path, existing)?;
    let receiver = env::standard_input();
    let pieces =
        stream::unfold(receiver, |mut receiver| async move { Some((receiver.recv().await?, receiver)) });
    let mut report = TreeReport::default();
    if is_dry_run {
        // Drain the pipe so that its writer does not fail.
        pieces.for_each(|_| async {}).await;
        let (kind, path) = (proto::namespace::Kind::File, target.path.to_string());
        report.items.push(client::Item { change, kind, path });
        return Ok(report);
    }
    let uploaded = uploader.upload_stream(pieces, &target.path, &state, attributes).await?;
    (report.files, report.bytes) = (1, uploaded.size);
    report.unchanged = u64::from(uploaded.seq.is_none());
    Ok(report)
}

/// An existing file keeps its permissions, as with `>`.
fn attributes(existing: Option<&Entry>, now: Millis, umask: u16) -> Attributes {
    let kept = existing.map(|existing| existing.attributes.clone()).unwrap_or_default();
    let mode = kept.mode.unwrap_or(DEFAULT_MODE & !umask);
    Attributes { modified: Nanos::from(now), mode: Some(mode), executable: mode & 0o111 != 0, ..kept }
}

#[cfg(test)]
mod tests {
    use proto::namespace::Kind;
    use types::InodeId;

    use super::*;

    #[test]
    fn permissions_match_shell_redirection() {
        let new = attributes(None, Millis(5), 0o027);
        assert_eq!((new.mode, new.executable, new.modified), (Some(0o640), false, Nanos(5_000_000)));
        let mut existing = Entry::new("run", InodeId(1), Kind::File);
        (existing.attributes.mode, existing.attributes.media_type) = (Some(0o755), "text/x-sh".into());
        let kept = attributes(Some(&existing), Millis(5), 0o077);
        assert_eq!((kept.mode, kept.executable, kept.media_type.as_str()), (Some(0o755), true, "text/x-sh"));
    }
}
