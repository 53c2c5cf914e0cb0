//! Draws the steps of an operator who looks after an archive, holds and access. They come in any order.

use env::Random;

use super::life::pick;

/// Simulated seconds of `--seconds` that stand for one step.
const STEP_SECONDS: u64 = 4;

/// A way in which Bob, or anybody, reaches Ann's data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Door {
    /// He is a member of her folder.
    Share,
    /// A folder in it has that one's members.
    Subfolder,
    /// Her bucket has a public policy.
    Policy,
    /// The rules allow her public link.
    Link,
    /// He is a member of a team folder.
    Team,
}

/// A step. Its details are drawn when it is taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chore {
    /// A door is opened if it is closed, and closed otherwise.
    Toggle(Door),
    /// Some of the holds on Ann are placed or lifted.
    Hold,
    /// Ann stores an object under Object Lock.
    Lock,
    /// The keys are rotated.
    Rotate,
    /// A person is erased, or their tenant's keys are destroyed.
    Erase,
    /// A backup is made.
    BackUp,
    /// All metadata is lost, and the last backup is restored.
    RestoreBackup,
    /// All metadata is lost, and is restored from the archive.
    RestoreMetadata,
    /// The site is lost, and is restored, perhaps while some of the archive is away.
    RestoreSite,
    /// A restore is tried beside the running cluster.
    Rehearse,
    /// Ann spoils a file and rewinds.
    Rewind,
    /// Days pass, and points expire.
    Prune,
    /// The archive is away while files come and go.
    Outage,
    /// It is full meanwhile.
    Fill,
    /// Machines join, or the partitions double.
    Grow,
    /// A fault strikes.
    Fault,
}

/// Each with its name in the coverage counts. Those that need another step before them come up twice.
pub const CHORES: [(Chore, &str); 23] = [
    (Chore::Toggle(Door::Share), "changed shares"),
    (Chore::Toggle(Door::Subfolder), "changed subfolders"),
    (Chore::Toggle(Door::Policy), "changed policies"),
    (Chore::Hold, "holds"),
    (Chore::Hold, "holds"),
    (Chore::Lock, "object locks"),
    (Chore::Rotate, "rotations"),
    (Chore::Erase, "erasures"),
    (Chore::BackUp, "backups"),
    (Chore::RestoreBackup, "restores"),
    (Chore::RestoreBackup, "restores"),
    (Chore::RestoreMetadata, "restores onto disks"),
    (Chore::RestoreSite, "rebuilt sites"),
    (Chore::RestoreSite, "rebuilt sites"),
    (Chore::Rehearse, "rehearsals"),
    (Chore::Rewind, "rewinds"),
    (Chore::Prune, "prunings"),
    (Chore::Outage, "archive outages"),
    (Chore::Fill, "full archives"),
    (Chore::Grow, "growth steps"),
    (Chore::Fault, "faults"),
    (Chore::Toggle(Door::Link), "changed rules"),
    (Chore::Toggle(Door::Team), "changed teams"),
];

/// The steps, except those at the indexes `without`.
pub fn draw(seconds: u64, without: &[usize], random: &Random) -> Vec<Chore> {
    let all = (0..seconds.div_ceil(STEP_SECONDS) as usize).map(|at| (at, pick(&CHORES, random).0));
    all.filter(|(at, _)| !without.contains(at)).map(|(_, chore)| chore).collect()
}
