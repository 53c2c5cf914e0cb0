//! Holds back the new entries of a directory that is a program's copy of a closed folder (I-READERS).

use std::collections::BTreeMap;

use rules::closed_copies::SuspectedCopy;
use types::{Error, Result};

use super::MountedDrive;
use crate::inode::{Ino, TOP};
use crate::overlay::{Overlay, PushStep};

/// What the cluster has said in one round.
#[derive(Default)]
struct RoundAnswers {
    closed: BTreeMap<Ino, Result<bool>>,
    is_top_private: Option<bool>,
}

impl MountedDrive {
    /// The entries of a round that must be neither uploaded nor created, each with the reason.
    pub(super) async fn closed_copies(&self, steps: &[(Ino, PushStep)]) -> Result<BTreeMap<Ino, Error>> {
        let (mut held, mut answers) = (BTreeMap::new(), RoundAnswers::default());
        for (ino, suspect) in self.with(|overlay| suspects(overlay, steps))? {
            if let Err(error) = self.check_suspect(ino, &suspect, &mut answers).await {
                held.insert(ino, error);
            }
        }
        Ok(held)
    }

    async fn check_suspect(
        &self,
        ino: Ino,
        suspect: &SuspectedCopy<Ino>,
        answers: &mut RoundAnswers,
    ) -> Result<()> {
        let mut is_held = match suspect.original {
            Some(volume) => self.inherits_nothing(volume, answers).await?,
            None => true,
        };
        for fence in &suspect.fences {
            is_held = is_held && !self.inherits_nothing(*fence, answers).await?;
        }
        if is_held && self.with(|overlay| overlay.volume_of(ino)) == Some(TOP) {
            if answers.is_top_private.is_none() {
                answers.is_top_private = Some(self.is_top_private().await?);
            }
            is_held = answers.is_top_private == Some(false);
        }
        if !is_held {
            return Ok(());
        }
        Err(Error::invalid(self.with(|overlay| overlay.hold_copy(ino, suspect))?))
    }

    async fn inherits_nothing(&self, volume: Ino, answers: &mut RoundAnswers) -> Result<bool> {
        if let Some(answer) = answers.closed.get(&volume) {
            return answer.clone();
        }
        let answer = self.ask_closed(volume).await;
        answers.closed.insert(volume, answer.clone());
        answer
    }

    async fn ask_closed(&self, volume: Ino) -> Result<bool> {
        let Some((outer, folder)) = self.with(|overlay| overlay.nesting(volume)) else { return Ok(false) };
        self.origin.connection().await?.0.cluster.is_closed_in(outer, folder).await
    }
}

fn suspects(overlay: &Overlay, steps: &[(Ino, PushStep)]) -> Result<Vec<(Ino, SuspectedCopy<Ino>)>> {
    let (mut finder, mut found) = (None, Vec::new());
    for (ino, _) in steps.iter().filter(|(_, step)| matches!(step, PushStep::Store(_) | PushStep::Send(_))) {
        let Some(dir) = overlay.dir_of_new(*ino) else { continue };
        let suspects = finder.get_or_insert_with(|| overlay.copy_finder()).suspects(overlay, dir, *ino)?;
        found.extend(suspects.into_iter().map(|suspect| (*ino, suspect)));
    }
    Ok(found)
}
