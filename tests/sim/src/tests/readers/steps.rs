//! What people do, and how the next step is drawn.
//!
//! Not taken, because they belong to drives with one owner and to the job that moves between them: a move between owners
//! that is interrupted, a hand-over, the gift of a folder, and erasure.

use env::Random;
use proto::shares::AccessRole;
use types::{Name, Path};

use super::scene::{ACTORS, GROUP, KEEPER, Scene, TEAMS, Way, Who};

const NAMES: [&str; 4] = ["a", "b", "c", "d"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum How {
    Plain,
    Only,
    History,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// Creates or overwrites a file, and makes the folders above it.
    Write,
    Conflict,
    /// Keeps mine, theirs or both.
    Resolve(usize),
    /// A folder, a team or a single file.
    Share(Who, AccessRole, How),
    Link,
    Close,
    Open,
    Unshare(Option<Who>),
    Revoke(Who),
    JoinGroup,
    LeaveGroup,
    Move(String),
    Duplicate(String),
    Delete,
    /// By path.
    Restore,
    /// By its position in the trash.
    RestoreRow(usize),
    /// Undoes this many steps: everybody's if it is odd.
    Rewind(usize),
    /// A replica confirms its access.
    GoOffline,
    /// It sends a file with this name.
    GoOnline(&'static str),
    Crash,
    /// Milliseconds.
    Jump(i64),
}

/// Who does what, and where.
#[derive(Clone, Debug)]
pub struct Step(pub Who, pub Act, pub String);

/// The faults that a run has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Faults {
    None,
    /// Crashes, and clocks that jump ahead.
    Some,
    /// The clocks also jump back.
    All,
}

/// Draws a step, often near the last one.
pub fn draw(random: &Random, scene: &Scene, last: Option<&Step>, faults: Faults) -> Step {
    let below = |count: usize| random.below(count as u64) as usize;
    let any = || scene.paths.keys().nth(below(scene.paths.len())).unwrap().clone();
    let parent = |path: Path| if path.names().len() > 1 { path.split_last().unwrap().0 } else { path };
    let child = |path: Path| {
        let is_file = scene.paths.get(&path).is_some_and(|at| scene.places[at].is_file);
        let folder = if is_file || path.names().len() > 3 { parent(path) } else { path };
        folder.join(Name::parse(NAMES[below(4)]).unwrap()).unwrap()
    };
    let last = last.map_or_else(any, |step| Path::parse(&step.2).unwrap());
    let near = [any(), any(), last.clone(), parent(last.clone()), child(last)][below(5)].clone();
    let here = scene.path(scene.nearest(&near));
    let is_file = scene.places[&scene.nearest(&near)].is_file;
    let target = || child([any(), parent(parent(here.clone()))][below(2)].clone()).to_string();
    let gone = Vec::from_iter(scene.places.keys().filter(|place| !scene.live.contains(*place)));
    let seen = scene.sights.values().flat_map(|sight| &sight.seen);
    let conflicts = Vec::from_iter(seen.filter(|seen| seen.0 == Way::Conflict).map(|seen| seen.2));
    let who = ACTORS.get(below(ACTORS.len() + 1)).copied().unwrap_or(GROUP);
    let role = [AccessRole::Viewer, AccessRole::Editor, AccessRole::Editor, AccessRole::Manager][below(4)];
    let team = format!("/{}", TEAMS[below(2)]);
    let (act, path) = match if scene.paths.len() < 10 { 0 } else { below(100) } {
        0..12 => (Act::Write, child(child(here.clone()))),
        12..24 if is_file => (Act::Write, here.clone()),
        24..28 if is_file => (Act::Conflict, here.clone()),
        28..31 if !conflicts.is_empty() => {
            (Act::Resolve(below(3)), scene.path(conflicts[below(conflicts.len())]))
        }
        31..43 => {
            (Act::Share(who, role, [How::Plain, How::Plain, How::Only, How::History][below(4)]), here.clone())
        }
        43..45 => (Act::Link, here.clone()),
        45..49 => (Act::Close, here.clone()),
        49..51 => (Act::Open, here.clone()),
        51..55 => (Act::Unshare((below(3) > 0).then_some(who)), here.clone()),
        55..57 => (Act::Revoke(who), here.clone()),
        57..60 => return Step(KEEPER, Act::Share(who, role, How::Plain), team),
        60..62 => return Step(KEEPER, Act::Revoke(who), team),
        62..65 if who != GROUP => {
            let act = if scene.group.contains(who) { Act::LeaveGroup } else { Act::JoinGroup };
            return Step(who, act, here.to_string());
        }
        65..73 => (Act::Move(target()), here.clone()),
        73..77 => (Act::Duplicate(target()), here.clone()),
        77..83 => (Act::Delete, here.clone()),
        83..87 if !gone.is_empty() => (Act::Restore, scene.path(*gone[below(gone.len())])),
        87..89 => (Act::RestoreRow(below(3)), parent(here.clone())),
        89..93 => (Act::Rewind(1 + below(12)), parent(here.clone())),
        93..95 => (Act::GoOffline, here.clone()),
        95..98 => (Act::GoOnline(NAMES[below(4)]), here.clone()),
        98 if faults != Faults::None => (Act::Crash, here.clone()),
        99 if faults != Faults::None => {
            (Act::Jump(if faults == Faults::All && below(2) == 0 { -60_000 } else { 60_000 }), here.clone())
        }
        _ => (Act::Write, child(here.clone())),
    };
    // Mostly somebody who opens it, and of those mostly the first, who tends to own or manage it.
    let place = scene.nearest(&path);
    let mut actors = Vec::from_iter(ACTORS.into_iter().filter(|who| scene.opens(who, place)));
    actors.sort_by_key(|who| *who != scene.top(place) && (*who, scene.top(place)) != ("bob", "blue"));
    let actor = match below(10) {
        1..6 if !actors.is_empty() => actors[0],
        6.. if !actors.is_empty() => actors[below(actors.len())],
        _ => ACTORS[below(ACTORS.len())],
    };
    Step(actor, act, path.to_string())
}
