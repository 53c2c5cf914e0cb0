//! Puts a file or a folder where the source has it. A name that is taken gets a number, so nothing is replaced.

use proto::drive::Leaving;
use proto::import::{
    ImportKey, ImportNote, ImportStamp, ImportStep, ImportedItem, NoteSelection, Whereabouts,
};
use proto::namespace::{Entry, Expect, Freshness, Op, Stat, View, mounted};
use types::{Error, ErrorKind, InodeId, Name, NamespaceId, Path, Result, numbered, printable};

use crate::exposure::{clear, is_closed};
use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::{Known, noted};
use crate::limits::NAME_NUMBER_MAX;
use crate::pass::Pass;
use crate::plan::{PathLength, Placement, fit, place_of, place_stamp, placement};
use crate::record::Id;
use crate::report::{Count, FindingKind};

/// How far a folder of the source has come in this pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FolderState {
    Settled,
    /// A preview has counted it.
    Coming(PathLength),
    /// It was deleted here.
    Gone,
    /// It is missing or in the wrong place, so nothing may go into it.
    Failed,
}

/// A folder that takes entries.
#[derive(Clone, Debug)]
pub struct Parent {
    pub namespace: NamespaceId,
    path: Path,
    /// 0 for the top of the home.
    inode: InodeId,
}

/// A file or folder of the source, with what the cluster has of it.
#[derive(Debug)]
pub struct Item<'a> {
    pub pass: &'a Pass,
    pub home: &'a Home,
    pub subject: &'a str,
    pub kind: NoteKind,
    pub key: ImportKey,
    pub name: &'a str,
    pub known: Option<ImportedItem>,
    /// For any but a settled folder, its state.
    pub parent: Result<Result<Parent, FolderState>>,
}

/// Looks up some files or folders, each with its parent.
pub async fn look_up(
    pass: &Pass,
    home: &Home,
    kind: NoteKind,
    ids: Vec<(&Id, Option<&Id>)>,
) -> Result<Known> {
    let mut keys = Vec::from_iter(ids.iter().map(|(id, _)| pass.key(kind, id)));
    keys.extend(ids.iter().filter_map(|(_, parent)| *parent).map(|id| pass.key(NoteKind::Folder, id)));
    keys.sort_unstable();
    keys.dedup();
    home.list(NoteSelection::Entries(keys)).await
}

impl<'a> Item<'a> {
    pub fn new(
        (pass, home): (&'a Pass, &'a Home),
        (subject, name): (&'a str, &'a str),
        (kind, id, parent): (NoteKind, &Id, Option<&Id>),
        known: &Known,
    ) -> Self {
        let key = pass.key(kind, id);
        let parent = match home.own.count_of(key) > 1 {
            true => Err(Error::invalid(format!("another line has the id {id} too"))),
            false => parent_of(pass, home, parent, known),
        };
        Self { pass, home, subject, kind, key, name, known: known.get(&key).cloned(), parent }
    }

    /// The names to try, each with its path and the stamp of its place.
    pub fn places(
        &self,
        parent: &Parent,
    ) -> impl Iterator<Item = Result<(Path, ImportStamp)>> + Send + use<> {
        let (first, parent) = (fit(self.name), parent.clone());
        (1..).map(move |number| {
            let name = match number {
                1 => first.clone(),
                ..=NAME_NUMBER_MAX => Name::parse(&numbered(first.as_str(), number))?,
                _ => {
                    return Err(Error::conflict(format!(
                        "{NAME_NUMBER_MAX} others have its name: rename it"
                    )));
                }
            };
            Ok((parent.path.join(name.clone())?, place_stamp(parent.inode, name.as_str())))
        })
    }

    /// For a preview of a new item, how long its path would be. `Invalid` if that is too long.
    pub fn path_length(&self) -> Result<PathLength> {
        let above = match &self.parent {
            Ok(Ok(parent)) => PathLength::of(&parent.path),
            Ok(Err(FolderState::Coming(length))) => *length,
            _ => PathLength::default(),
        };
        above.join(&fit(self.name))
    }

    /// Says so if it has not kept its name.
    pub fn arrived(&self, path: &Path) {
        let name = path.names().last().map_or("", Name::as_str);
        if name != self.name {
            let why = if name == fit(self.name).as_str() { "not allowed" } else { "taken" };
            let text = format!("its name is {why}, so it is called {}", printable(name));
            self.pass.note(FindingKind::Adapted, self.subject, &text);
        }
    }

    pub async fn entry_at(&self, namespace: NamespaceId, path: &Path) -> Result<Option<Entry>> {
        let stat = Stat { view: View { namespace, freshness: Freshness::Linearizable }, path: path.clone() };
        match self.pass.cluster.ask(namespace.slot(), &stat).await {
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            found => Ok(Some(found?.entry)),
        }
    }

    /// Whether a change has failed because something else has that name. A shared folder has an error of its own.
    pub async fn is_taken(&self, error: &Error, (namespace, path): (NamespaceId, &Path)) -> bool {
        let is_shared = |entry: Option<Entry>| entry.is_some_and(|it| mounted(&it.target).is_some());
        error.kind() == ErrorKind::Exists
            || (!error.is_transient() && self.entry_at(namespace, path).await.is_ok_and(is_shared))
    }

    /// Carries a move of the source. Returns the note and the whereabouts after it, or `None` if the item lies where
    /// others would see what the source adds to it.
    pub async fn settle(
        &self,
        note: ImportNote,
        here: Whereabouts,
    ) -> Result<Option<(ImportNote, Whereabouts)>> {
        let (pass, subject, at) = (self.pass, self.subject, place_of(&here));
        let parent = match self.parent.as_ref().map_err(Error::clone)? {
            Ok(parent) => parent,
            Err(FolderState::Coming(_)) => {
                pass.count(Count::Moved, subject, "it is in another folder");
                return Ok(Some((note, here)));
            }
            Err(_) if at == note.place => {
                return Err(Error::conflict(
                    "the source has moved it into a folder that was deleted here: restore that, or move it by hand",
                ));
            }
            Err(_) => return Ok(self.apart(None, note, here)),
        };
        let wanted = place_stamp(parent.inode, fit(self.name).as_str());
        match placement(wanted, note.place, at) {
            Placement::Stay if self.has_readers_of(Some(parent), &here) => {
                if at != wanted {
                    pass.differs(subject, "it was moved or renamed here");
                }
            }
            Placement::Stay => return Ok(self.apart(Some(parent), note, here)),
            Placement::Keep if here.folder != parent.inode => {
                return Ok(self.apart(Some(parent), note, here));
            }
            Placement::Keep => {
                pass.keep(subject, "it has got another name here than in the source, and keeps it")
            }
            Placement::Note if pass.applies() => {
                let after = ImportNote { place: at, ..note };
                self.home.take(ImportStep::Note(noted(self.key, Some(note), Some(after)))).await?;
                return Ok(Some((after, here)));
            }
            Placement::Move => return Box::pin(self.follow(parent, note, here)).await,
            Placement::Note => {}
        }
        Ok(Some((note, here)))
    }

    /// Whether nobody sees it here who would not see it in that folder.
    fn has_readers_of(&self, parent: Option<&Parent>, here: &Whereabouts) -> bool {
        self.home.is_private(here.namespace) || parent.is_some_and(|it| it.namespace == here.namespace)
    }

    /// For an item that stays in another folder than the source has it in.
    fn apart(
        &self,
        parent: Option<&Parent>,
        note: ImportNote,
        here: Whereabouts,
    ) -> Option<(ImportNote, Whereabouts)> {
        let takes_content = self.has_readers_of(parent, &here);
        let text = match takes_content {
            true => "it was moved here, and stays in another folder than in the source",
            false => {
                "it was moved here, and lies in a shared folder that the source does not have it in: it gets no new content there"
            }
        };
        self.pass.keep(self.subject, text);
        takes_content.then_some((note, here))
    }

    /// Moves it, unless that would give new readers to something that was put in it or edited here.
    async fn follow(
        &self,
        parent: &Parent,
        note: ImportNote,
        mut here: Whereabouts,
    ) -> Result<Option<(ImportNote, Whereabouts)>> {
        let Self { pass, home, .. } = *self;
        let gone = || Error::conflict("it was deleted here during the import");
        let alone = if self.kind == NoteKind::Folder { Some(home.moving.lock().await) } else { None };
        if alone.is_some() {
            here = home.locate(self.key).await?.ok_or_else(gone)?;
        }
        let gains_readers = parent.namespace != here.namespace && !home.is_private(parent.namespace);
        if pass.applies() && gains_readers && !is_closed(pass, here.shared).await? {
            let cleared =
                clear(pass, home, self.key).await.map_err(|e| e.context("its move into a shared folder"));
            if pass.tolerate(self.subject, cleared)?.is_none() {
                return Ok(home.is_private(here.namespace).then_some((note, here)));
            }
        }
        self.move_to(parent, note, here).await.map(Some)
    }

    async fn move_to(
        &self,
        parent: &Parent,
        note: ImportNote,
        here: Whereabouts,
    ) -> Result<(ImportNote, Whereabouts)> {
        for place in self.places(parent) {
            let (target, place) = place?;
            if place == note.place {
                self.arrived(&target);
                return Ok((note, here));
            }
            if !self.pass.applies() {
                if self.entry_at(parent.namespace, &target).await?.is_some() {
                    continue;
                }
                self.pass.count(Count::Moved, self.subject, "it has another name or folder");
                return Ok((note, here));
            }
            let (after, op) =
                (ImportNote { place, ..note }, move_op(&here, parent.namespace, target.clone()));
            match self
                .home
                .write(parent.namespace, op, Some(noted(self.key, Some(note), Some(after))), 0)
                .await
            {
                Err(e) if self.is_taken(&e, (parent.namespace, &target)).await => continue,
                moved => moved?,
            };
            self.pass.report().add(Count::Moved, 1);
            self.arrived(&target);
            return Ok((
                after,
                Whereabouts { namespace: parent.namespace, path: target, folder: parent.inode, ..here },
            ));
        }
        unreachable!("the names end with an error")
    }
}

fn parent_of(
    pass: &Pass,
    home: &Home,
    id: Option<&Id>,
    known: &Known,
) -> Result<Result<Parent, FolderState>> {
    let Some(id) = id else {
        let top = |(_, namespace)| Parent { namespace, path: Path::root(), inode: InodeId(0) };
        return Ok(home.account().map(top).ok_or(FolderState::Coming(PathLength::default())));
    };
    let state = home
        .state_of(id)
        .ok_or_else(|| Error::not_found(format!("its owner has no folder {id} in the source")))?;
    let found = known.get(&pass.key(NoteKind::Folder, id)).and_then(|it| Some((it.note, it.here.as_ref()?)));
    Ok(match (state, found) {
        (FolderState::Settled, Some((note, here))) => Ok(Parent {
            namespace: here.shared.unwrap_or(here.namespace),
            path: if here.shared.is_some() { Path::root() } else { here.path.clone() },
            inode: InodeId(note.id),
        }),
        (FolderState::Settled, None) => Err(FolderState::Gone),
        (state, _) => Err(state),
    })
}

fn move_op(here: &Whereabouts, namespace: NamespaceId, target: Path) -> Op {
    let (source, expect, replace) = (here.path.clone(), Expect::Inode(here.inode), Expect::Absent);
    match here.namespace == namespace {
        true => Op::Rename { source, expect, target, replace },
        false => {
            Op::MoveFrom { from: here.namespace, source: Leaving::Entry(source, expect), target, replace }
        }
    }
}
