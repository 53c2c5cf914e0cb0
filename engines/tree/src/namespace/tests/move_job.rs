//! A move between two partitions shows all or nothing, wherever it is stopped (decision 0091).

use proto::command::LEVEL_NEWEST;
use proto::comments::{CommentChange, CommentCommand};
use proto::conflicts::LosingEdit;
use proto::drive::Leaving;
use proto::files::FindFile;
use proto::moves::{ArrivalStep, MoveCommand, MoveCursor, MoveOrder, MovePage, MoveProgress};
use proto::namespace::Version;
use proto::people::{PeopleChange, PeopleCommand};
use types::GcEpoch;

use super::*;
use crate::limits::MOVE_PAGE_COUNT_MAX;

const MOVER: &str = "user/ann";
const NUMBER: u64 = 7;
/// Both the rows and the forwards take several pages.
const FILE_COUNT: usize = MOVE_PAGE_COUNT_MAX + 1;

/// A partition with one namespace, whose node is restarted before each command.
struct Side {
    kv: MemKv,
    id: NamespaceId,
    index: u64,
}

impl Side {
    fn of(name: &str, owner: &str) -> Self {
        let mut side = Self { kv: MemKv::new(0), id: NS, index: 0 };
        side.apply_bytes(&Logged::set_level(LEVEL_NEWEST));
        let (name, owner) = (NamespaceName::parse(name).unwrap(), owner.to_owned());
        side.id = side.ask(NamespaceCommand::Create { name, owner, tenant: TenantId::FIRST }).unwrap();
        side
    }

    fn apply_bytes(&mut self, bytes: &[u8]) -> Bytes {
        self.index += 1;
        let replica = Replica::new(PartitionId(1), NamespaceMachine::default());
        let mut overlay = Overlay::new(&self.kv);
        let reply = replica.apply(&mut overlay, self.index, bytes).unwrap();
        self.kv.write(overlay.into_batch(), Durability::Buffered).unwrap();
        reply
    }

    fn apply(&mut self, command: NamespaceCommand) -> Bytes {
        self.apply_bytes(&Stamped { time: Millis(1000 + self.index), command }.encode())
    }

    fn ask<T: serde::de::DeserializeOwned>(&mut self, command: NamespaceCommand) -> Result<T> {
        answer::decode(&self.apply(command))
    }

    fn advance<T: serde::de::DeserializeOwned>(&mut self, command: MoveCommand) -> Result<T> {
        self.ask(NamespaceCommand::Move(self.id, NUMBER, Box::new(command)))
    }

    fn write(&mut self, author: &str, ops: Vec<Op>) -> Result<()> {
        let request = RequestId(u128::from(self.index).to_be_bytes());
        let write = WriteNamespace { namespace: self.id, request, mode: Mode::PerItem, ops };
        let written: Written = self.ask(NamespaceCommand::Write { author: author.into(), write })?;
        written.results.into_iter().try_for_each(|result| result.map(drop))
    }

    fn inode(&self, path: &str) -> InodeId {
        stat(&self.kv, self.id, &p(path)).unwrap().0.inode
    }

    fn comment(&mut self, path: &str, id: u64) -> Result<()> {
        let (file, actor) = (FindFile { inode: self.inode(path), hint: self.id }, "user/cat".to_owned());
        let change = CommentChange::Add(id, Manifest::inline(Bytes::from_static(b"look")));
        self.ask(NamespaceCommand::Comment(Box::new(CommentCommand {
            file,
            id,
            actor,
            can_manage: false,
            change,
        })))
    }

    /// The names at the top, and the lengths of the trash and the journal.
    fn shown(&self) -> (Vec<String>, usize, Seq) {
        let view = View { namespace: self.id, freshness: Freshness::Linearizable };
        let entries = list_dir(&self.kv, &ListDir { view, ..question("/") }).unwrap().entries;
        let trash = list_trash(&self.kv, self.id, &Path::root(), None, 9).unwrap().removed;
        let head = pull_journal(&self.kv, self.id, Seq(0), 1).unwrap().head;
        (entries.into_iter().map(|entry| entry.name).collect(), trash.len(), head)
    }

    /// All that a move must keep of the folder at `top`.
    fn past(&self, top: &str) -> String {
        let file = format!("{top}/sub/f");
        let versions = list_versions(&self.kv, self.id, &p(&file), None, 9).unwrap().versions;
        let versions = Vec::from_iter(versions.into_iter().map(|one| Version { inode: InodeId(0), ..one }));
        let pins = list_pins(&self.kv, self.id, &p(&file)).unwrap();
        let comments = list_comments(&self.kv, self.inode(&file)).unwrap();
        let conflicts = list_conflicts(&self.kv, self.id, None, None).unwrap();
        let conflicts =
            Vec::from_iter(conflicts.into_iter().map(|one| (one.path == p(&file), one.mine.size)));
        let totals = stat(&self.kv, self.id, &p(top)).unwrap().1.unwrap().totals;
        format!(
            "{versions:?} {pins:?} {comments:?} {conflicts:?} {:?}",
            (totals.files, totals.dirs, totals.bytes)
        )
    }

    fn chunk_count(&self) -> usize {
        list_references(&self.kv, b"", 100_000).unwrap().chunks.len()
    }
}

/// Moves `/a/d` to `/moved`.
struct Job {
    source: Side,
    target: Side,
}

impl Job {
    fn prepare(file_count: usize) -> Self {
        let (mut source, target) = (Side::of("ns", MOVER), Side::of("other", "user/bob"));
        let (path, pin) = (p("/a/d/sub/f"), Some("signed".to_owned()));
        let first = vec![mkdirs("/a/d/sub"), mkdir("/a/d/z"), references::chunked("/a/d/sub/f", [1, 2], 0)];
        source.write("user/cat", first).unwrap();
        let pin = Op::PinVersion { path: path.clone(), version: None, pin };
        source.write("user/dan", vec![pin, save("/a/d/sub/f", Expect::Any, "second")]).unwrap();
        let edit = Box::new(LosingEdit {
            device: "laptop".into(),
            authors: Vec::new(),
            attributes: Attributes::default(),
            manifest: Manifest::inline(Bytes::from_static(b"lost")),
            receipts: Vec::new(),
        });
        let conflict = Op::RecordConflict { path, file: source.inode("/a/d/sub/f"), edit };
        source.write(MOVER, vec![conflict]).unwrap();
        source.comment("/a/d/sub/f", 1).unwrap();
        let saves =
            Vec::from_iter((0..file_count).map(|n| save(&format!("/a/d/z/{n}"), Expect::Absent, "x")));
        for batch in saves.chunks(500) {
            source.write(MOVER, batch.to_vec()).unwrap();
        }
        Self { source, target }
    }

    /// Sends the client's write, and returns its answer if it has one.
    fn ask(&mut self) -> Option<Result<InodeId>> {
        let (from, source) = (self.source.id, Leaving::Entry(p("/a/d"), Expect::Any));
        let ops = vec![Op::MoveFrom { from, source, target: p("/moved"), replace: Expect::Absent }];
        let (namespace, request) = (self.target.id, RequestId([255; 16]));
        let write = WriteNamespace { namespace, request, mode: Mode::Atomic, ops };
        let answer: Option<Result<Written>> =
            self.target.advance(MoveCommand::Open(MOVER.into(), write)).unwrap();
        answer.map(|written| written.unwrap().results.remove(0).map(|done| done.inode))
    }

    fn begin(&mut self) {
        assert_eq!(self.ask(), None);
        let order = MoveOrder {
            author: MOVER.into(),
            mover: Bytes::new(),
            path: p("/a/d"),
            expect: Expect::Any,
            tokens: Vec::new(),
            target: self.target.id,
            owner: "user/bob".into(),
            tenant: TenantId::FIRST,
            may_share: false,
        };
        self.source.advance::<()>(MoveCommand::Begin(order)).unwrap();
    }

    fn departure(&self) -> Option<DepartureRow> {
        find_departure(&self.source.kv, (self.source.id, NUMBER)).unwrap()
    }

    /// Sends a step twice, as after a lost response. A refusal ends the arrival.
    fn tell(&mut self, step: ArrivalStep) -> MoveProgress {
        let _ = self.target.advance::<MoveProgress>(MoveCommand::Receive(step.clone()));
        self.target.advance(MoveCommand::Receive(step)).unwrap_or_else(|e| self.tell(ArrivalStep::Abort(e)))
    }

    fn page(&self, job: &DepartureRow, from: MoveCursor, fence: GcEpoch) -> ArrivalStep {
        let (rows, next) = read_cargo(&self.source.kv, job, &from, (Millis(1), &Ok)).unwrap();
        ArrivalStep::Page(MovePage { from, next, rows, fence: Some(fence) })
    }

    /// Takes the next step as a leader that has just been elected. Returns whether there was one.
    fn step(&mut self) -> bool {
        let Some(job) = self.departure() else { return false };
        let next = match job.stage {
            DepartureStage::Copying => match self.tell(ArrivalStep::Claim(job.cargo.clone())) {
                MoveProgress::Gone => MoveCommand::End,
                MoveProgress::Landed(first) => MoveCommand::Remove(first),
                MoveProgress::Copying { cursor, fence, .. } => {
                    let step = match cursor {
                        MoveCursor::End => ArrivalStep::Land(job.cargo.bytes),
                        MoveCursor::At(..) => self.page(&job, cursor, fence),
                    };
                    self.tell(step);
                    return true;
                }
            },
            DepartureStage::Forwarding(..) => MoveCommand::Forward,
            DepartureStage::Sharing(_) | DepartureStage::Kept => {
                self.tell(ArrivalStep::Close(None));
                MoveCommand::End
            }
        };
        self.source.advance::<()>(next).unwrap();
        true
    }

    fn finish(&mut self) -> Result<InodeId> {
        while self.step() {}
        self.ask().unwrap()
    }
}

#[test]
fn a_move_keeps_the_past_of_its_files() {
    let mut job = Job::prepare(FILE_COUNT);
    let names = ["", "/sub/f", "/z", "/z/0", "/z/999"];
    let (past, ids) = (job.source.past("/a/d"), names.map(|name| job.source.inode(&format!("/a/d{name}"))));
    assert!(past.contains("signed") && past.contains("user/dan") && past.contains("(true, 4)"), "{past}");
    job.begin();
    assert_eq!(job.finish(), Ok(job.target.inode("/moved")));
    assert_eq!((job.target.past("/moved"), job.target.chunk_count()), (past, 2));
    assert_eq!(job.target.shown(), (vec!["moved".to_owned()], 0, Seq(1)));
    assert!(stat(&job.source.kv, job.source.id, &p("/a/d")).is_err());
    for (name, old) in names.into_iter().zip(ids) {
        let new = job.target.inode(&format!("/moved{name}"));
        assert_eq!(forward_of(&job.source.kv, old), Ok(Some(new)), "{name}");
        assert_eq!(former_ids(&job.target.kv, new), Ok(vec![old]), "{name}");
    }
}

#[test]
fn a_move_that_is_given_up_at_any_step_shows_all_or_nothing() {
    let mut outcomes = Vec::new();
    while outcomes.iter().filter(|has_landed| **has_landed).count() < 3 {
        let mut job = Job::prepare(FILE_COUNT);
        let (past, before) = (job.source.past("/a/d"), (job.source.shown(), job.target.shown()));
        job.begin();
        for _ in 0..outcomes.len() {
            assert!(job.step());
        }
        let meanwhile = job.target.shown();
        job.tell(ArrivalStep::Abort(Error::conflict("stalled")));
        outcomes.push(job.finish().is_ok());
        if outcomes.ends_with(&[true]) {
            assert_eq!(job.target.past("/moved"), past);
            continue;
        }
        assert_eq!(meanwhile, before.1);
        assert_eq!(((job.source.shown(), job.target.shown()), job.source.past("/a/d")), (before, past));
        job.source.write(MOVER, vec![mkdir("/a/d/unlocked")]).unwrap();
        while let Some(slot) = next_slot_to_erase(&job.target.kv).unwrap() {
            job.target.apply(NamespaceCommand::Retention(RetentionCommand::Erase { slot, count: 1000 }));
        }
        assert_eq!(job.target.chunk_count(), 0, "no row is left behind");
    }
    assert_eq!(outcomes, [false, false, false, false, true, true, true], "three pages, and then it lands");
}

#[test]
fn what_is_being_moved_does_not_change() {
    let mut job = Job::prepare(0);
    job.begin();
    let unpin = Op::PinVersion { path: p("/a/d/sub/f"), version: Some(VersionId(1)), pin: None };
    let share = Op::Share { dir: DirRef::Path(p("/a/d/sub")) };
    let edit = save("/a/d/sub/f", Expect::Any, "late");
    for op in
        [edit, mkdir("/a/d/new"), mv("/a/d/sub", "/out"), mv("/a/d", "/e"), rm("/a", true), unpin, share]
    {
        let refusal = job.source.write(MOVER, vec![op.clone()]).expect_err(&format!("{op:?}"));
        assert!(refusal.message().contains("a move is running"), "{refusal}");
    }
    assert!(job.source.comment("/a/d/sub/f", 2).is_err());
    job.source.write(MOVER, vec![mkdir("/a/beside")]).unwrap();
    job.finish().unwrap();
    job.source.write(MOVER, vec![rm("/a", true)]).unwrap();
}

#[test]
fn a_move_that_does_not_fit_leaves_both_places_as_they_are() {
    for (is_late, is_full) in [(false, true), (true, true), (true, false)] {
        let mut job = Job::prepare(0);
        let past = job.source.past("/a/d");
        job.begin();
        assert!(!is_late || job.step());
        if is_full {
            let change = PeopleChange::SetQuota { namespace: job.target.id, limit: Some(5) };
            let actor = proto::audit::Actor { who: "admin/a".into(), from: None };
            job.target.apply(NamespaceCommand::People(Box::new(PeopleCommand { actor, change })));
        } else {
            job.target.write("user/bob", vec![mkdir("/moved")]).unwrap();
        }
        let before = job.target.shown();
        let refusal = job.finish().unwrap_err();
        assert!(refusal.message().contains(if is_full { "quota" } else { "is a directory" }), "{refusal}");
        assert_eq!((job.target.shown(), job.source.past("/a/d")), (before, past));
    }
}

#[test]
fn a_long_refusal_keeps_its_reason() {
    let (mut job, path) = (Job::prepare(0), "/é".repeat(200));
    job.begin();
    let reason = types::reason::stays_with_owner(&path);
    job.tell(ArrivalStep::Abort(Error::invalid(path).because(reason.clone())));
    assert_eq!(job.finish().unwrap_err().reason(), Some(&reason));
}

#[test]
fn nothing_moves_into_a_bucket_of_objects() {
    let mut job = Job::prepare(0);
    let (name, owner) = (NamespaceName::parse("objects").unwrap(), "user/bob".to_owned());
    let create = NamespaceCommand::CreateBucket { name, owner, tenant: TenantId::FIRST, changes: Vec::new() };
    job.target.id = job.target.ask(create).unwrap();
    assert_eq!(job.ask().unwrap().unwrap_err().kind(), types::ErrorKind::Invalid);
}

/// I-GC.
#[test]
fn rows_on_their_way_keep_their_chunks() {
    let mut job = Job::prepare(0);
    job.begin();
    let (departure, start) = (job.departure().unwrap(), MoveCursor::At(Vec::new(), None));
    job.tell(ArrivalStep::Claim(departure.cargo.clone()));
    job.target.apply(NamespaceCommand::Fence(GcEpoch(1)));
    for (pinned, chunk_count) in [(GcEpoch(0), 0), (GcEpoch(1), 2)] {
        job.tell(job.page(&departure, start.clone(), pinned));
        assert_eq!(
            job.target.chunk_count(),
            chunk_count,
            "a page counts only if it was pinned after the fence"
        );
    }
}
