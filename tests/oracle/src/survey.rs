//! The final survey of a recovered, idle cluster: the checkers' second input.

mod chunks;
mod found;
mod retry;
mod trash;

use client::Namespace;
use futures::StreamExt;
use futures::stream;
use proto::namespace::{Change, Entry, FetchNamespace, Kind, Record, Version};
use types::{Error, InodeId, Name, NamespaceId, Path, Result, Seq};

use crate::replay::Tree;
use crate::session::Session;
use chunks::Source;
pub use found::{FoundVersion, ReplicaDigest, Served, Survey};
pub use retry::with_retries;
use retry::{CATCH_UP_PERIOD, CATCH_UP_TIMEOUT, READS_IN_FLIGHT};

/// Reads the journal, the tree, all file versions and all voters' states. Restores and inspects the trash,
/// and includes split-off namespaces. Requests chunks from every node that can serve them, up to
/// `served_bytes_max` bytes. Fails only on a basic failure, such as no leader or an unlistable directory.
pub async fn survey(session: &Session, served_bytes_max: u64) -> Result<Survey> {
    session.cluster.refresh_map(session.cluster.map().epoch).await; // The voters may have changed.
    let root = session.namespace.stat(&Path::root()).await?;
    let root = root.ok_or_else(|| Error::not_found("there is no root"))?.inode;
    let early = journal(session).await?;
    let early_tree = list_all(&session.namespace).await?;
    let mut digests = vec![ask_voters(session, end_of(&early)).await];
    let bad_restores = trash::restore_all(session, Tree::after(root, &early).0.trash()).await?;
    let journal = journal(session).await?;
    let tree = list_all(&session.namespace).await?;
    let (mut kept, mut sources) = read_all(session, &session.namespace, &tree).await?;
    for part in split_off(&journal) {
        let part = Namespace::of(session.cluster.clone(), part);
        let (more, theirs) = read_all(session, &part, &list_all(&part).await?).await?;
        kept.extend(more);
        sources.extend(theirs);
    }
    let served = chunks::ask_nodes(session, sources, served_bytes_max).await;
    digests.push(ask_voters(session, end_of(&journal)).await);
    Ok(Survey { root, early, early_tree, journal, tree, kept, served, digests, bad_restores })
}

fn end_of(journal: &[Record]) -> Seq {
    journal.last().map_or(Seq(0), |record| record.seq)
}

/// Reads the journal up to the current head, or as far as possible. The checkers report any gap.
async fn journal(session: &Session) -> Result<Vec<Record>> {
    let head = session.namespace.fetch_namespace().await?.seq;
    let deadline = env::time::now() + CATCH_UP_TIMEOUT;
    let mut records: Vec<Record> = Vec::new();
    while end_of(&records) < head && env::time::now() < deadline {
        let cursor = end_of(&records);
        let page = session.namespace.pull_journal(cursor, CATCH_UP_PERIOD).await?;
        records.extend(page.records);
        if end_of(&records) < cursor {
            break; // Stop rather than loop forever.
        }
    }
    Ok(records)
}

/// The namespaces that were split off from this one.
fn split_off(journal: &[Record]) -> impl Iterator<Item = NamespaceId> {
    journal.iter().filter_map(|record| match record.change {
        Change::Split { namespace, .. } => Some(namespace),
        _ => None,
    })
}

/// A recursive listing that keeps duplicates.
async fn list_all(namespace: &Namespace) -> Result<Vec<(Path, Entry)>> {
    let mut all = Vec::new();
    let mut dirs = vec![Path::root()];
    while let Some(dir) = dirs.pop() {
        for entry in namespace.list_whole_dir(&dir).await? {
            let path = dir.join(Name::parse(&entry.name)?)?;
            if entry.kind == Kind::Dir {
                dirs.push(path.clone());
            }
            all.push((path, entry));
        }
    }
    Ok(all)
}

/// Reads every version of every file, and collects the sources of its chunks.
async fn read_all(
    session: &Session,
    namespace: &Namespace,
    tree: &[(Path, Entry)],
) -> Result<(Vec<FoundVersion>, Vec<Source>)> {
    let mut versions: Vec<(&Path, InodeId, Version)> = Vec::new();
    for (path, entry) in tree.iter().filter(|(_, entry)| entry.kind == Kind::File) {
        let mut before = None;
        loop {
            let page = namespace.list_versions(path, before).await?;
            before = page.versions.last().map(|version| version.id);
            versions.extend(page.versions.into_iter().map(|version| (path, entry.inode, version)));
            if !page.more {
                break;
            }
        }
    }
    let read = |(path, inode, version): (&Path, InodeId, Version)| {
        let path = path.clone();
        async move {
            let (hash, sources) = match namespace.open_version(&path, Some(version.id)).await {
                Ok(opened) => {
                    let sources = chunks::sources(&opened);
                    (session.read(opened, None).await, sources)
                }
                Err(e) => (Err(e), Vec::new()),
            };
            (FoundVersion { inode, version: version.id, base: version.base, hash }, sources)
        }
    };
    let found: Vec<_> = stream::iter(versions).map(read).buffered(READS_IN_FLIGHT).collect().await;
    let (kept, sources): (Vec<FoundVersion>, Vec<Vec<Source>>) = found.into_iter().unzip();
    Ok((kept, sources.concat()))
}

/// Fetches every voter's state, once that voter has applied `seq`.
async fn ask_voters(session: &Session, seq: Seq) -> Vec<ReplicaDigest> {
    let mut digests = Vec::new();
    for node in session.voters() {
        let question = FetchNamespace { view: session.at_least(seq) };
        let state = with_retries(async || session.ask_node(node, &question).await).await;
        if state.is_err() {
            // A partition whose home moves to another region replaces some of its voters, even in a healthy cluster.
            session.cluster.refresh_map(session.cluster.map().epoch).await;
            if !session.voters().contains(&node) {
                continue;
            }
        }
        digests.push(ReplicaDigest { node, state });
    }
    digests
}
