//! Decides how a document and its file become equal again. Pure.

use env::mutant::Mutant;
use merge::{Mergeable, Touching};
use proto::documents::DocumentOpened;
use types::{Error, Result};

use crate::limits::STALE_TYPING_MS;
use crate::limits::{SNAPSHOT_SIZE_MAX, TEXT_LENGTH_MAX};
use crate::replica::TextReplica;
use crate::text_file::TextFile;
use crate::update::Clocks;

/// What to store.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SavePlan {
    /// The file's next version.
    pub version: Option<Vec<u8>>,
    /// What goes to the conflict list.
    pub conflict: Option<Loser>,
    /// The next snapshot; `None` ends the generation.
    pub snapshot: Option<Vec<u8>>,
    /// The snapshot has a save from outside.
    pub is_merge: bool,
}

/// The side that could not be merged.
#[derive(Debug, PartialEq, Eq)]
pub enum Loser {
    /// The save from outside.
    File(Vec<u8>),
    /// The editors' text, since the file is no longer text, is locked, or was saved long after it.
    Document(Vec<u8>),
}

/// `file` is `None` if it is too large to read. `client` is a fresh id for the edits of a merge. If the typing
/// `yields`, the file stays as it is.
pub fn plan(
    opened: &DocumentOpened,
    snapshot: &[u8],
    file: Option<Vec<u8>>,
    client: u32,
    yields: bool,
) -> Result<SavePlan> {
    let (head, _) = opened.stored.as_ref().ok_or_else(|| Error::internal("there is no document to save"))?;
    let mut replica = TextReplica::for_merge(client);
    replica.apply(snapshot)?;
    let base = replica.text();
    for update in &opened.updates {
        replica.apply(&update.content)?;
    }
    let (mine, mut plan) = (replica.text(), SavePlan::default());
    let fits = |text: &str| text.encode_utf16().count() <= TEXT_LENGTH_MAX as usize;
    let decoded = file.as_deref().and_then(TextFile::decode);
    let outside = match &decoded {
        _ if !head.is_overtaken => &base,
        Some(decoded) if fits(&decoded.text) => &decoded.text,
        _ => {
            return Ok(SavePlan {
                conflict: (mine != base).then(|| Loser::Document(mine.into_bytes())),
                ..plan
            });
        }
    };
    let name = opened.path.names().last().map_or("", |name| name.as_str());
    let text = combine(name, &base, &mine, outside).filter(|text| *text == mine || fits(text));
    let is_stale = opened.version.committed.since(head.last) > STALE_TYPING_MS;
    let text = match text.filter(|text| !yields || text == outside) {
        Some(text) => text,
        None if yields || is_stale => {
            plan.conflict = Some(Loser::Document(decoded.clone().unwrap_or_default().encode(&mine)));
            outside.clone()
        }
        None => {
            plan.conflict = file.map(Loser::File);
            mine.clone()
        }
    };
    if text != *outside {
        plan.version = Some(decoded.clone().unwrap_or_default().encode(&text));
    }
    plan.is_merge = text != mine;
    let fork =
        (plan.is_merge && Mutant::SaveMergedTwice.is_planted()).then(|| replica.state_since(&Clocks::new()));
    replica.rewrite(&text);
    if let Some(fork) = fork {
        let mut again = TextReplica::new(!client);
        again.apply(&fork)?;
        again.rewrite(&text);
        replica.apply(&again.state_since(&Clocks::new()))?;
    }
    let state = replica.state_since(&Clocks::new());
    Ok(SavePlan { snapshot: (!head.is_closed && state.len() <= SNAPSHOT_SIZE_MAX).then_some(state), ..plan })
}

/// Both edits of `base` in a file of this name; `None` if they may not be merged.
pub fn combine(name: &str, base: &str, mine: &str, theirs: &str) -> Option<String> {
    if mine == base || mine == theirs {
        return Some(theirs.to_owned());
    }
    if theirs == base {
        return Some(mine.to_owned());
    }
    let sides = [mine.as_bytes(), theirs.as_bytes()];
    String::from_utf8(Mergeable::of(name)?.merge(base.as_bytes(), sides, Touching::Apply)?).ok()
}
