//! Paths in a shared folder that has left the caller's files, because their access to it has ended.

use client::Namespace;
use device::Session;
use types::{Error, ErrorKind, NamespaceId, Path, Result, printable};

use crate::args::{
    Command, LinkCommand, PathList, Remote, RetainCommand, ShareRequest, Trash, UnshareRequest,
};
use crate::exit;
use crate::invocation::Invocation;
use crate::output::Outcome;

/// The paths in the cluster at which a command expects to find something.
pub fn sought_paths(command: &Command) -> Vec<Path> {
    let all = |paths: &[Remote]| Vec::from_iter(paths.iter().map(|remote| remote.path.clone()));
    match command {
        Command::Get { path, .. }
        | Command::Ls { path, .. }
        | Command::Cat { path, .. }
        | Command::Du { path, .. }
        | Command::Watch { path, .. }
        | Command::Unshare(UnshareRequest { path, .. })
        | Command::Retain(
            RetainCommand::Pin { path, .. }
            | RetainCommand::Unpin { path, .. }
            | RetainCommand::Trash(Trash::List { path } | Trash::Empty { path, .. }),
        ) => vec![path.path.clone()],
        Command::Stat { path, .. }
        | Command::History { path, .. }
        | Command::Restore { path, .. }
        | Command::Share(ShareRequest { path, .. })
        | Command::Link(LinkCommand::Create { path, .. }) => Vec::from_iter(path.remote.clone()),
        Command::Locking(command) => Vec::from_iter(command.path().remote.clone()),
        Command::Mv { paths, .. } | Command::Cp { paths, .. } => all(&paths.sources),
        Command::Rm { paths, .. } => all(paths),
        _ => Vec::new(),
    }
}

/// Adds the cause to a command's complaints that something is missing.
pub async fn explain(
    invocation: &Invocation,
    sought: &[Path],
    mut done: exit::Result<Outcome>,
) -> exit::Result<Outcome> {
    let failures = match &mut done {
        Ok(outcome) => &mut outcome.left[..],
        Err(failure) => std::slice::from_mut(failure),
    };
    let is_missing = |failure: &exit::Failure| failure.error.kind() == ErrorKind::NotFound;
    if sought.is_empty() || !failures.iter().any(is_missing) {
        return done;
    }
    let find = async { former_place(&invocation.session().await?, sought).await };
    if let Ok(Some(place)) = find.await {
        for failure in failures.iter_mut().filter(|failure| is_missing(failure)) {
            let text = format!("{}; {}", failure.error.message(), has_ended(&place));
            failure.error = failure.error.clone().reworded(text);
        }
    }
    done
}

/// Refuses a change where such a folder was: what is meant for its members would reach nobody else.
pub async fn check_targets(session: Session, targets: &[Path]) -> Result<Session> {
    former_place(&session, targets).await?.map_or(Ok(session), |place| Err(refusal(&place)))
}

/// The paths that `mv` or `cp` may create.
pub fn targets_of(PathList { sources, target }: &PathList<Remote>) -> Vec<Path> {
    let inside =
        sources.iter().filter_map(|source| target.path.join(source.path.names().last()?.clone()).ok());
    inside.chain([target.path.clone()]).collect()
}

/// Like [`check_targets`] for `put`. Returns the former places below its target, which it must leave out.
pub async fn barred_below(session: &Session, target: &Path) -> Result<Vec<(NamespaceId, Path, Error)>> {
    let mut barred = Vec::new();
    for place in former_places(session, |place| place.is_within(target) || target.is_within(place)).await? {
        let why = refusal(&place);
        if target.is_within(&place) {
            return Err(why);
        }
        barred.push((session.namespace_id().await?, place, why));
    }
    Ok(barred)
}

fn has_ended(place: &Path) -> String {
    format!("your access to {} has ended", printable(place.to_string()))
}

fn refusal(place: &Path) -> Error {
    Error::denied(format!(
        "{}: ask its owner to share it again (`cloudsync mkdir` makes a private folder of that name)",
        has_ended(place)
    ))
}

/// Where such a folder was that held one of the paths.
async fn former_place(session: &Session, paths: &[Path]) -> Result<Option<Path>> {
    if paths.iter().all(Path::is_root) {
        return Ok(None);
    }
    Ok(former_places(session, |place| paths.iter().any(|path| path.is_within(place))).await?.pop())
}

/// The places of lost folders that nothing has taken since, while those are still out of reach.
async fn former_places(session: &Session, is_wanted: impl Fn(&Path) -> bool) -> Result<Vec<Path>> {
    if !session.is_own_home() {
        return Ok(Vec::new());
    }
    let lost = match session.cluster.fetch_marks(session.login()?).await {
        // A narrow credential may not ask.
        Err(e) if !e.is_transient() => Vec::new(),
        marks => marks?.lost,
    };
    let mut places = Vec::new();
    for (folder, place) in lost.into_iter().filter(|(_, place)| is_wanted(place)) {
        match session.drive().await?.stat(&place).await {
            Err(e) if e.is_transient() => return Err(e),
            Ok(None) => {}
            _ => continue,
        }
        match Namespace::of(session.cluster.clone(), folder).fetch_namespace().await {
            Err(e) if e.is_transient() => return Err(e),
            Err(_) => places.push(place),
            Ok(_) => {}
        }
    }
    Ok(places)
}
