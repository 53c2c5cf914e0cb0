//! Repeats the moves that took something out of the reach of a folder's members, a link or a bucket's policy.

use std::collections::{BTreeMap, BTreeSet};

use kv::{Order, Read};
use proto::command::LEVEL_KEEP;
use proto::drive::Leaving;
use proto::namespace::{Attributes, DirRef, Expect, Kind, Op};
use types::{Error, InodeId, Name, NamespaceId, Path};

use super::copies::newest;
use super::departures;
use super::folders::{change, seal_off, shut};
use super::hindsight::Hindsight;
use super::reach::{Openings, Ways};
use super::trees::Trees;
use crate::carried::AccessDifference;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, refuse, split_refusal};
use crate::namespace::key::{inode_in, of_dirent, of_inode, table_range};
use crate::namespace::names::{label_of, namespace_at};
use crate::namespace::new::id_floor;
use crate::namespace::row::{InodeRow, bad_key};
use crate::namespace::sharing::nesting::position;
use crate::namespace::table::Table;
use crate::row::{decode, load, scan_page};

/// With a number, the name of a folder for what cannot be moved again.
const GATHERED: &str = "Moved away";

/// What became of an entry that others could read.
enum Fate {
    /// It stayed within their reach, or was deleted there, which a restore is meant to undo.
    Stayed,
    /// It left their reach for a known place.
    Moved,
    /// It left their reach in a way that cannot be repeated.
    Withdrawn,
}

/// Changes the `draft` over `state`, which is the only partition of `then`.
pub fn move_out(
    draft: &mut Draft<'_>,
    (state, then): (&dyn Read, &Trees<'_>),
    later: &Trees<'_>,
    Hindsight { linked, copies, .. }: &Hindsight,
) -> Result<Vec<AccessDifference>, Halt> {
    let (openings, mut noted) = (Openings::of(then, linked)?, Vec::new());
    for slot in BTreeSet::from_iter(openings.all.iter().map(|inode| inode.slot())) {
        let (start, end) = table_range(slot, Table::Inode);
        let Some(later) = later.around(&start) else { continue };
        let (ways, mut returned, mut withdrawn) = (Ways::with_trash(later, slot)?, Vec::new(), Vec::new());
        if draft.at.level >= LEVEL_KEEP {
            departures::keep_out(draft, (&ways, slot), &openings, copies)?;
        }
        let copied = copies.moved(state, &ways, slot)?;
        scan_page(state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
            let (row, inode) =
                (decode::<InodeRow>(value)?, inode_in(key, &[Table::Inode]).ok_or_else(bad_key::<InodeRow>)?);
            let has_left = match load::<InodeRow>(later, key)? {
                Some(now) => now.parent != row.parent,
                None => load::<InodeRow>(later, &of_inode(row.parent))?.is_some(),
            };
            let fate = match (has_left, copied.get(&inode)) {
                (false, None) => Fate::Stayed,
                (_, reach) => fate_of(draft, &ways, &openings, inode, reach)?,
            };
            match fate {
                Fate::Withdrawn => withdrawn.push(inode),
                Fate::Moved if has_left => match split_refusal(move_again(draft, &ways, &openings, inode))? {
                    Ok(difference) => noted.extend(difference),
                    Err(_) => withdrawn.push(inode),
                },
                _ => {}
            }
            if has_left && ways.is_deleted(inode)? && withdrawn.last() != Some(&inode) {
                returned.push((inode, "was deleted later, and is back where others can read it"));
            } else if newest(state, inode)?
                .zip(newest(later, inode)?)
                .is_some_and(|(old, new)| old.root() != new.root())
            {
                returned.push((inode, "was overwritten later, and others can read its earlier content"));
            }
            Ok(())
        })?;
        noted.extend(set_apart(draft, &withdrawn)?);
        // No later state knows what this restore has made for an earlier history.
        let last_old = InodeId::new(slot, id_floor(state)?);
        for (inode, how) in returned.into_iter().filter(|(inode, _)| *inode <= last_old) {
            if let Some(place) = Place::of(draft, inode)?
                && !openings.above(draft, inode)?.is_empty()
            {
                noted.push(AccessDifference { what: place.label(draft)?, how: how.to_owned() });
            }
        }
    }
    Ok(noted)
}

/// Where an entry is that is neither a root nor in the trash.
struct Place {
    namespace: NamespaceId,
    root: InodeId,
    path: Path,
}

impl Place {
    fn of(state: &dyn Read, inode: InodeId) -> Result<Option<Self>, Halt> {
        let Some((root, names)) = position(state, inode)?.filter(|(root, _)| *root != inode) else {
            return Ok(None);
        };
        let found = namespace_at(state, root)?.zip(Path::try_from(names).ok());
        Ok(found.map(|(namespace, path)| Self { namespace, root, path }))
    }

    fn label(&self, state: &dyn Read) -> Result<String, Halt> {
        Ok(format!("{} in {}", self.path, label_of(state, self.namespace)?))
    }
}

/// `copied` has the folders above its copies, if it was moved as one.
fn fate_of(
    state: &dyn Read,
    later: &Ways<'_>,
    openings: &Openings,
    inode: InodeId,
    copied: Option<&BTreeSet<InodeId>>,
) -> Result<Fate, Halt> {
    let (mut before, kept) = (openings.above(state, inode)?, later.up(inode, false)?);
    // Its own link goes wherever it does.
    before.remove(&inode);
    let is_live = !later.is_deleted(inode)?;
    if !kept.is_empty()
        && before.iter().any(|above| !kept.contains(above) || (is_live && openings.by_path.contains(above)))
    {
        return Ok(Fate::Moved);
    }
    // The folder that it was deleted from may have come within their reach only afterwards.
    let last_reach = match kept.get(1) {
        Some(folder) if position(state, *folder)?.is_some() => Some(openings.above(state, *folder)?),
        _ => None,
    };
    let has_escaped = copied.into_iter().chain(&last_reach).any(|reach| !before.is_subset(reach));
    Ok(if !is_live && has_escaped { Fate::Withdrawn } else { Fate::Stayed })
}

fn move_again(
    draft: &mut Draft<'_>,
    later: &Ways<'_>,
    openings: &Openings,
    inode: InodeId,
) -> Result<Option<AccessDifference>, Failure> {
    let Some(place) = Place::of(draft, inode)? else { return Ok(None) };
    let (what, target) =
        (place.label(draft)?, follow(draft, (later, openings), inode, (place.namespace, &place.path))?);
    Ok((target != what)
        .then(|| AccessDifference { what, how: format!("was moved later, and is now {target}") }))
}

/// Gathers entries in a closed folder at the top of their namespaces, where they keep their owner and their holds.
fn set_apart(draft: &mut Draft<'_>, inodes: &[InodeId]) -> Result<Vec<AccessDifference>, Halt> {
    let (mut by_namespace, mut noted) = (BTreeMap::<_, Vec<Place>>::new(), Vec::new());
    let all = BTreeSet::from_iter(inodes);
    for inode in inodes {
        let goes_along = Ways::live(draft).up(*inode, false)?.iter().skip(1).any(|above| all.contains(above));
        if let Some(place) = Place::of(draft, *inode)?.filter(|_| !goes_along) {
            by_namespace.entry((place.namespace, place.root)).or_default().push(place);
        }
    }
    for ((namespace, root), places) in by_namespace {
        let mut attempt = draft.attempt();
        let how = match split_refusal(gather(&mut attempt, namespace, root, &places))? {
            Ok(folder) => {
                let changes = attempt.into_changes();
                draft.absorb(changes);
                format!("was moved later, and is now below {folder}, which only its owner can open")
            }
            Err(e) => {
                split_refusal(seal_off(draft, namespace, root))?.ok();
                format!(
                    "was moved later, but is back ({}). The folder has lost its members: check its links",
                    e.message()
                )
            }
        };
        for place in places {
            noted.push(AccessDifference { what: place.label(draft)?, how: how.clone() });
        }
    }
    Ok(noted)
}

fn gather(
    draft: &mut Draft<'_>,
    namespace: NamespaceId,
    root: InodeId,
    places: &[Place],
) -> Result<Path, Failure> {
    let mut number = 1;
    while draft.get(&of_dirent(root, &format!("{GATHERED} {number}"))).map_err(Halt::new)?.is_some() {
        number += 1;
    }
    let folder = Path::parse(&format!("/{GATHERED} {number}")).map_err(Failure::Refused)?;
    let attributes = Attributes::at(draft.at.time.into());
    let inode =
        change(draft, namespace, Op::Mkdir { path: folder.clone(), parents: false, attributes })?.inode;
    for Place { path, .. } in places {
        move_to(draft, (namespace, path), (namespace, &folder.concat(path).map_err(Failure::Refused)?))?;
    }
    change(draft, namespace, Op::Share { dir: DirRef::Inode(inode) })?;
    shut(draft, inode).map(|()| folder)
}

/// Moves an entry below the nearest of its later folders that existed then and has no further readers, and says where it
/// is. What went into a closed folder that did not exist, or elsewhere under a policy, goes to the top of the drive.
fn follow(
    draft: &mut Draft<'_>,
    (later, openings): (&Ways<'_>, &Openings),
    inode: InodeId,
    (from, path): (NamespaceId, &Path),
) -> Result<String, Failure> {
    let (way, before, mut below) =
        (later.up(inode, true)?, openings.above(draft, inode)?, Vec::<Name>::new());
    let open_count =
        if way.iter().any(|at| openings.by_path.contains(at)) { 0 } else { later.up(inode, false)?.len() };
    let mut has_passed_opening = false;
    for (count, at) in way.iter().enumerate() {
        let is_wider = count > 0 && !openings.above(draft, *at)?.is_subset(&before);
        has_passed_opening |= is_wider;
        if count > 0
            && !is_wider
            && (count < open_count || count + 1 == way.len())
            && load::<InodeRow>(draft, &of_inode(*at))?.is_some_and(|row| row.kind == Kind::Dir)
            && let Some((root, above)) = position(draft, *at)?
            && let Some(to) = namespace_at(draft, root)?
        {
            let last = below.last().map_or("", Name::as_str);
            let unique = Name::parse(&format!("{inode} {last}"))
                .or_else(|_| Name::parse(&inode.to_string()))
                .map_err(Failure::Refused)?;
            let mut error = Error::invalid("its path is too long");
            for rest in
                (count < open_count && !has_passed_opening).then_some(below).into_iter().chain([vec![unique]])
            {
                let Ok(target) = Path::try_from([above.clone(), rest].concat()) else { continue };
                match split_refusal(move_to(draft, (from, path), (to, &target)))? {
                    Ok(()) => return Ok(format!("{target} in {}", label_of(draft, to)?)),
                    Err(e) => error = e,
                }
            }
            return refuse(error);
        }
        below.splice(
            ..0,
            load::<InodeRow>(later.rows, &of_inode(*at))?.and_then(|row| Name::parse(&row.name).ok()),
        );
    }
    refuse(Error::not_found("the folder that it went to did not exist yet, or has other readers"))
}

fn move_to(
    draft: &mut Draft<'_>,
    (from, source): (NamespaceId, &Path),
    (to, target): (NamespaceId, &Path),
) -> Result<(), Failure> {
    if (from, source) == (to, target) {
        return Ok(());
    }
    if let Some((path, _)) = target.split_last().filter(|(parent, _)| !parent.is_root()) {
        let attributes = Attributes::at(draft.at.time.into());
        change(draft, to, Op::Mkdir { path, parents: true, attributes })?;
    }
    let (source, target, replace) = (source.clone(), target.clone(), Expect::Absent);
    let op = match from == to {
        true => Op::Rename { source, expect: Expect::Any, target, replace },
        false => Op::MoveFrom { from, source: Leaving::Entry(source, Expect::Any), target, replace },
    };
    change(draft, to, op).map(drop)
}
