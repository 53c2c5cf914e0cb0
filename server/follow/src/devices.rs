//! Lets devices wait at this node for all their folders (decision 0073).
//!
//! Owns: asking a voter, as the device's user, about each folder that may have changed, and the marks that spare it the
//! others. Only a voter's answer is news, and only after one does a folder count as unchanged (I-JRN, I-ACL).
//! Knows nothing of: permissions, the content of news.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use env::mutant::Mutant;
use env::time::{self, Duration, Instant, now};
use futures::FutureExt;
use futures::future::{join_all, select_all};
use net::Request;
use proto::map::ClusterMap;
use proto::notices::{FolderNews, WatchFolder};
use proto::seal::ClusterSecret;
use proto::session_token::{AskFor, Represented, SessionToken};
use proto::waiting::{FoldersWatched, WaitOutcome, WatchFolders};
use proto::{Call, Method};
use tokio::sync::watch;
use types::limits::{
    FOLDER_CHECK_MS_MAX, JOURNAL_PAGE_COUNT_MAX, JOURNAL_WAIT_MS_MAX, LEADER_ATTEMPT_TIMEOUT,
    WATCHED_FOLDER_COUNT_MAX,
};
use types::{Epoch, Error, ErrorCode, ErrorKind, Login, PartitionId, Result};

use crate::follower::{Follower, Subscription};
use crate::limits::{CHECK_CONCURRENCY, FOLDERS_PER_WAIT, NEWS_SIZE_MAX, WAIT_COUNT_MAX, WAIT_RETRY_MS};
use crate::watchers::Source;

/// The devices that wait at a node.
pub struct DeviceWaits {
    follower: Follower,
    secret: ClusterSecret,
    /// Keeps a mark from being guessed, or from being valid at another node.
    mark_key: [u8; 32],
    places: Mutex<Places>,
    /// The last map that was looked at, and the epoch since which the addresses and the history are those in it.
    addresses: Mutex<(Arc<ClusterMap>, Epoch)>,
    is_stopping: watch::Sender<bool>,
}

#[derive(Default)]
struct Places {
    wait_count: usize,
    taken: usize,
    people: BTreeMap<Login, usize>,
}

/// A wait's share of the node's memory, until it is dropped.
struct Place<'a>(&'a Mutex<Places>, &'a Login, usize);

struct Folder {
    question: WatchFolder,
    subscription: Subscription,
    /// The mark for which a voter has found no news.
    checked: u64,
    /// The mark that it would get now.
    mark: u64,
    outcome: Option<WaitOutcome>,
}

/// A folder to ask a voter about: its position in the request, and the log index that the voter must have applied.
type Due = (usize, (PartitionId, u64));

impl std::fmt::Debug for DeviceWaits {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("DeviceWaits").field("count", &self.count()).finish_non_exhaustive()
    }
}

impl DeviceWaits {
    /// `secret` seals session tokens.
    pub fn new(follower: Follower, secret: ClusterSecret) -> Self {
        let (map, mark_key) = (follower.0.node.map(), follower.0.node.env.random.bytes());
        let (addresses, (places, is_stopping)) = (Mutex::new((map.clone(), map.epoch)), Default::default());
        Self { follower, secret, mark_key, places, addresses, is_stopping }
    }

    /// Number of waits in progress.
    pub fn count(&self) -> usize {
        self.places.lock().expect("lock poisoned").wait_count
    }

    /// Sends all devices to other nodes.
    pub fn stop(&self) {
        self.is_stopping.send_replace(true);
    }

    /// Answers once a folder has news or needs a voter, or the wait is over.
    #[env::task::boxed]
    pub async fn watch_folders(&self, pass: &SessionToken, request: WatchFolders) -> Result<FoldersWatched> {
        let WatchFolders { folders, wait_ms, epoch, .. } = request;
        if !(1..=WATCHED_FOLDER_COUNT_MAX).contains(&folders.len()) {
            return Err(Error::invalid(format!("a wait is for 1 to {WATCHED_FOLDER_COUNT_MAX} folders")));
        }
        let _place = self.take_place(&pass.login, 1 + folders.len() / FOLDERS_PER_WAIT)?;
        let end = now() + Duration::from_millis(wait_ms.min(JOURNAL_WAIT_MS_MAX).into());
        let subscribe = |(question, checked): (WatchFolder, u64)| {
            let subscription = self.follower.subscribe(question.follow.pull.namespace);
            Folder { question, subscription, checked, mark: 0, outcome: None }
        };
        let mut folders = Vec::from_iter(folders.into_iter().map(subscribe));
        let (mut is_woken, mut is_stopping) = (false, self.is_stopping.subscribe());
        loop {
            let is_over = now() >= end;
            let due = self.find_due(pass, &mut folders, epoch, is_over);
            if !due.is_empty() {
                // Boxed, so that an idle device does not hold its memory.
                Box::pin(self.check_all(pass, &mut folders, &due, is_woken, end)).await?;
            }
            if is_over || folders.iter().any(|folder| folder.outcome.is_some()) {
                let folders = folders.into_iter().map(Folder::into_state).collect();
                return Ok(FoldersWatched { folders, addresses: self.addresses_since() });
            }
            let changes = folders.iter_mut().map(|folder| folder.subscription.position.changed().boxed());
            let wait = async {
                tokio::select! {
                    biased;
                    _ = is_stopping.wait_for(|is_stopping| *is_stopping) => Err(Error::stale_epoch("this node is stopping")),
                    _ = time::timeout_at(end, select_all(changes)) => Ok(()),
                }
            };
            net::without_permit(wait).await??;
            is_woken = true;
        }
    }

    /// Brings the marks up to date, and returns the folders that they do not vouch for.
    fn find_due(&self, pass: &SessionToken, folders: &mut [Folder], epoch: Epoch, is_over: bool) -> Vec<Due> {
        let is_same_history = epoch.history() == self.follower.0.node.map().epoch.history();
        let mut due = Vec::new();
        for (number, folder) in folders.iter_mut().enumerate() {
            let stamp = folder.subscription.position.borrow_and_update().stamp;
            folder.mark = self.mark(pass, &folder.question, stamp);
            match folder.subscription.source() {
                (partition, Source::At(index)) if is_same_history => {
                    if folder.checked != folder.mark || (is_over && folder.question.can_expire()) {
                        folder.checked = 0;
                        due.push((number, (partition, index)));
                    }
                }
                (_, Source::Starting) if is_same_history && !is_over => folder.checked = 0,
                _ => folder.outcome = Some(WaitOutcome::AskVoter),
            }
        }
        due
    }

    /// It is another for each session, so that a change of permissions is noticed, and a former member learns nothing.
    fn mark(&self, pass: &SessionToken, question: &WatchFolder, stamp: u64) -> u64 {
        let session = (pass.device, pass.noticed, pass.expires);
        let session = (!Mutant::MarkUnbound.is_planted()).then_some(session);
        let hash = blake3::keyed_hash(&self.mark_key, &proto::encode_plain(&(session, question, stamp)));
        u64::from_le_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes")).max(1)
    }

    /// Asks about a few folders at a time, until one has an outcome.
    async fn check_all(
        &self,
        pass: &SessionToken,
        folders: &mut [Folder],
        due: &[Due],
        is_woken: bool,
        end: Instant,
    ) -> Result<()> {
        let crowded = due.iter().filter(|(number, _)| folders[*number].is_one_of_a_crowd(is_woken)).count();
        if crowded > 0 {
            let _ = net::without_permit(time::timeout_at(end, self.follower.0.pacer.turn(crowded as u32)))
                .await?;
        }
        let (sealed, patience) =
            (self.secret.seal_session_token(pass), Duration::from_millis(FOLDER_CHECK_MS_MAX));
        let mut size = 0;
        for some in due.chunks(CHECK_CONCURRENCY) {
            let checks =
                some.iter().map(|(number, applied)| self.check(&sealed, &folders[*number], *applied, end));
            let answers = join_all(checks).await;
            for ((number, _), answer) in some.iter().zip(answers) {
                let folder = &mut folders[*number];
                match answer {
                    Ok(None) => folder.checked = folder.mark,
                    Ok(Some(news)) if size == 0 || size + news.len() <= NEWS_SIZE_MAX => {
                        size += news.len();
                        folder.outcome = Some(WaitOutcome::Changed(news));
                    }
                    Ok(Some(_)) => {}
                    Err(e) if e.kind() == ErrorKind::Busy || e.code() == Some(ErrorCode::SignInAgain) => {
                        return Err(e);
                    }
                    Err(_) => folder.outcome = Some(WaitOutcome::AskVoter),
                }
            }
            if now() >= end + patience / 2
                || some.iter().any(|(number, _)| folders[*number].outcome.is_some())
            {
                break;
            }
        }
        Ok(())
    }

    /// A voter's answer, if the device needs it. Its wait ends at `end`.
    async fn check(
        &self,
        pass: &Bytes,
        folder: &Folder,
        applied: (PartitionId, u64),
        end: Instant,
    ) -> Result<Option<Bytes>> {
        let (is_over, deadline) = (now() >= end, now().min(end) + Duration::from_millis(FOLDER_CHECK_MS_MAX));
        let mut question = folder.question.clone();
        (question.follow.pull.wait_ms, question.applied) = (1, Some(applied));
        let asked = AskFor {
            who: Represented::Session(pass.clone()),
            method: Method::WatchFolder as u16,
            header: proto::encode(&question),
        };
        let request =
            Request { method: Method::AskFor as u16, header: proto::encode(&asked), body: Bytes::new() };
        let slot = question.follow.pull.namespace.slot();
        let reply = self.follower.0.node.send_until(slot, request, LEADER_ATTEMPT_TIMEOUT, deadline).await?;
        let FolderNews { journal, notices, .. } = WatchFolder::decode_answer(&reply.header)?;
        let is_news = !journal.page.records.is_empty()
            || journal.page.floor > question.follow.pull.after
            || notices.seen != question.seen
            || journal.uploads.iter().any(|upload| !question.follow.known.contains(&upload.id));
        Ok((is_news || (is_over && folder.question.can_expire())).then_some(reply.header))
    }

    /// `Busy` if the node is full, or the person would hold more than remains free.
    fn take_place<'a>(&'a self, login: &'a Login, weight: usize) -> Result<Place<'a>> {
        let mut places = self.places.lock().expect("lock poisoned");
        let free = env::budget::scaled_count(WAIT_COUNT_MAX).saturating_sub(places.taken);
        if places.people.get(login).unwrap_or(&0) + weight > free {
            return Err(Error::busy("too many devices are waiting at this node: ask another", WAIT_RETRY_MS));
        }
        places.wait_count += 1;
        places.taken += weight;
        *places.people.entry(login.clone()).or_default() += weight;
        Ok(Place(&self.places, login, weight))
    }

    fn addresses_since(&self) -> Epoch {
        let (map, mut addresses) =
            (self.follower.0.node.map(), self.addresses.lock().expect("lock poisoned"));
        let (before, since) = &mut *addresses;
        if map.epoch > before.epoch {
            let nodes =
                |map: &ClusterMap| Vec::from_iter(map.nodes.iter().map(|(id, node)| (*id, node.native)));
            if map.epoch.history() != before.epoch.history() || nodes(&map) != nodes(before) {
                *since = map.epoch;
            }
            *before = map;
        }
        *since
    }
}

impl Folder {
    /// A device that is pages behind would queue for each of them.
    fn is_one_of_a_crowd(&self, is_woken: bool) -> bool {
        let position = *self.subscription.position.borrow();
        let missing =
            position.head.map_or(0, |head| head.0.saturating_sub(self.question.follow.pull.after.0));
        match is_woken {
            true => position.is_crowded,
            false => (1..=JOURNAL_PAGE_COUNT_MAX as u64).contains(&missing) && self.subscription.is_crowded(),
        }
    }

    fn into_state(self) -> WaitOutcome {
        match self.outcome {
            Some(outcome) => outcome,
            None if self.checked == self.mark => WaitOutcome::Unchanged(self.mark),
            None => WaitOutcome::Unchecked,
        }
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        let mut places = self.0.lock().expect("lock poisoned");
        places.wait_count -= 1;
        places.taken -= self.2;
        match places.people.get_mut(self.1) {
            Some(own) if *own > self.2 => *own -= self.2,
            _ => drop(places.people.remove(self.1)),
        }
    }
}
