//! Goal: all editors converge, no acknowledged edit is lost or applied twice, and at rest the file is the document
//! (I-DOC). Method: every edit adds a unique word, through three gateways and from outside, under the simulator's faults.

mod editor;

use std::cell::Cell;

use client::{Blocks, Download};
use collab::{Closing, Rooms, Saver};
use env::Random;
use futures::TryStreamExt;
use futures::future::join_all;
use proto::map::PartitionKind;
use types::{InodeId, NamespaceId};

use super::*;
use crate::inject::strike;
use editor::Editor;

/// Each writer adds its words before its own mark.
const FIRST_TEXT: &str = "start a.\nmiddle b. and c. or\nlast z.\n";

struct Stage {
    world: World,
    admin: Arc<Cluster>,
    session: Session,
    file: (NamespaceId, InodeId),
    gateways: Vec<Arc<Rooms>>,
}

impl Stage {
    async fn new(seed: u64, shape: Shape) -> Self {
        let mut world = World::new(seed, shape, &Trace::new(false));
        world.bootstrap().await.unwrap();
        wait_until_healthy(&world).await;
        let admin = world.client(1).await.unwrap();
        let session = session(&admin).await;
        session.put(&path(), None, FIRST_TEXT.into()).await.unwrap();
        let file = (session.namespace.id(), session.namespace.stat(&path()).await.unwrap().unwrap().inode);
        let mut gateways = Vec::new();
        for number in 2..5 {
            gateways.push(Arc::new(Rooms::new(world.front_end(number, NodeId(number)).await.unwrap())));
        }
        Self { world, admin, session, file, gateways }
    }

    async fn editor(&self, gateway: usize) -> Editor {
        let mut editor = Editor::new(gateway as u64 + 1, self.file);
        reconnect(&mut editor, &self.gateways[gateway]).await;
        editor
    }
}

fn path() -> Path {
    Path::parse("/notes.md").unwrap()
}

/// The file's newest version and its text.
async fn read(session: &Session) -> types::Result<(proto::namespace::Entry, String)> {
    session.namespace.fetch_namespace().await?;
    let entry = session.namespace.stat(&path()).await?.unwrap();
    let opened = session.namespace.open_version(&path(), Some(entry.version)).await?;
    let download =
        Download::open(Arc::new(Blocks::new(session.cluster.clone())), opened, 0..entry.size).await?;
    let bytes = download.read(0..entry.size).try_collect::<Vec<_>>().await?.concat();
    Ok((entry, String::from_utf8(bytes).unwrap()))
}

async fn wait_for_file(session: &Session, text: &str) {
    let deadline = time::now() + Duration::from_secs(600);
    loop {
        let found = read(session).await.map(|(_, text)| text);
        if found.as_deref() == Ok(text) {
            return;
        }
        assert!(time::now() < deadline, "the file is {found:?} instead of {text:?}");
        time::sleep(Duration::from_secs(1)).await;
    }
}

/// Returns once all of the editor's edits are acknowledged.
async fn reconnect(editor: &mut Editor, rooms: &Arc<Rooms>) {
    while let Err(closing) = async { editor.connect(rooms).await.and(editor.save().await) }.await {
        assert_eq!(closing, Closing::Again);
        time::sleep(Duration::from_millis(200)).await;
    }
}

/// Returns the acknowledged words.
async fn type_words(
    editor: &mut Editor,
    name: char,
    gateways: &[Arc<Rooms>],
    random: &Random,
    is_over: &Cell<bool>,
) -> String {
    let mut words = String::new();
    for number in (0..).take_while(|_| !is_over.get()) {
        let word = format!("{name}{number} ");
        // Key by key, so that a slow append is overlapped by the next.
        for key in word.chars() {
            editor.insert(&key.to_string(), &format!("{name}.")).await;
            time::sleep(Duration::from_millis(random.below(40))).await;
        }
        if editor.save().await.is_err() || random.below(20) == 0 {
            reconnect(editor, &gateways[random.below(3) as usize]).await;
        }
        words += &word;
        time::sleep(Duration::from_millis(if random.below(15) == 0 { 2500 } else { random.below(300) }))
            .await;
    }
    words
}

/// Saves with a condition, as sync does. Returns the saved words.
async fn save_words(session: &Session, random: &Random, is_over: &Cell<bool>) -> String {
    let mut words = String::new();
    for number in (0..).take_while(|_| !is_over.get()) {
        let word = format!("z{number} ");
        loop {
            match read(session).await {
                Ok((_, text)) if text.contains(&word) => break,
                Ok((entry, text)) => drop(
                    session.put(&path(), Some(entry), text.replace("z.", &format!("{word}z.")).into()).await,
                ),
                Err(_) => time::sleep(Duration::from_millis(200)).await,
            }
        }
        words += &word;
        time::sleep(Duration::from_millis(random.below(3000))).await;
    }
    words
}

async fn converge(seed: u64) {
    let plan = Plan::draw(seed, &PlanOptions { seconds: 20, ..PlanOptions::default() });
    let mut stage = Stage::new(seed, plan.shape).await;
    let mut editors = join_all((0..3).map(|gateway| stage.editor(gateway))).await;
    let Stage { world, admin, session, file, gateways } = &mut stage;
    let (random, is_over, began) = (Random::seeded(!seed), Cell::new(false), time::now());
    let faults = async {
        let home = admin.map().namespace_partition(file.0);
        for fault in &plan.schedule {
            time::sleep_until(began + Duration::from_millis(fault.at_ms)).await;
            strike(world, fault, admin, home, &Trace::new(false)).await.unwrap();
        }
        time::sleep(Duration::from_secs(5)).await;
        is_over.set(true);
    };
    let typing = editors
        .iter_mut()
        .zip("abc".chars())
        .map(|(editor, name)| type_words(editor, name, gateways, &random, &is_over));
    let ((), typed, saved) = tokio::join!(faults, join_all(typing), save_words(session, &random, &is_over));
    let mut text = FIRST_TEXT.to_owned();
    for (name, words) in "abcz".chars().zip(typed.iter().chain([&saved])) {
        assert!(!words.is_empty());
        text = text.replace(&format!("{name}."), &format!("{words}{name}."));
    }
    wait_for_file(session, &text).await;
    for (editor, rooms) in editors.iter_mut().zip(&*gateways) {
        let shown = async {
            while editor.wait_until(|editor| editor.text() == text).await.is_err() {
                reconnect(editor, rooms).await;
            }
        };
        assert!(
            time::timeout(Duration::from_secs(60), shown).await.is_ok(),
            "{:?} is not {text:?}",
            editor.text()
        );
    }
}

#[test]
fn documents_converge_under_all_faults() {
    let variable = |name| std::env::var(name).ok().map(|value| value.parse::<u64>().unwrap());
    for seed in variable("DOCUMENT_SEED")
        .map_or(env::testing::seeds(0..variable("DOCUMENT_SEEDS").unwrap_or(3)), |seed| seed..seed + 1)
    {
        println!("seed {seed}");
        env::task::run_simulated(seed, Box::pin(converge(seed)));
    }
}

#[test]
fn an_edit_is_acknowledged_only_once_it_is_stored() {
    env::task::run_simulated(1, async {
        let stage = Stage::new(1, SHAPE).await;
        let mut editor = stage.editor(0).await;
        stage.world.network.isolate(World::client_address(2));
        editor.insert("lost ", "a.").await;
        assert_eq!(editor.save().await, Err(Closing::Again));
        assert_eq!(stage.editor(1).await.text(), FIRST_TEXT);
    });
}

#[test]
fn a_newcomer_is_shown_only_what_is_stored() {
    env::task::run_simulated(1, async {
        let stage = Stage::new(1, SHAPE).await;
        let (mut editor, mut newcomer) = (stage.editor(0).await, Editor::new(9, stage.file));
        stage.world.network.isolate(World::client_address(2));
        editor.insert("lost ", "a.").await;
        time::sleep(Duration::from_millis(100)).await;
        assert_eq!(newcomer.connect(&stage.gateways[0]).await, Err(Closing::Again));
        assert_eq!(newcomer.text(), "");
    });
}

/// Owners that read the same state, and are slow by different amounts. Such a merge leaves no version that could fence them.
#[test]
fn rival_owners_merge_a_save_once() {
    env::task::run_simulated(1, async {
        let stage = Stage::new(1, SHAPE).await;
        let mut editor = stage.editor(0).await;
        editor.insert("typed ", "a.").await;
        let mut text = FIRST_TEXT.replace("a.", "typed a.");
        let mut rivals = Vec::new();
        for number in 5..9 {
            rivals.push(Saver::new(stage.world.front_end(number, NodeId(1)).await.unwrap()));
        }
        for number in 0..20 {
            wait_for_file(&stage.session, &text).await;
            // Long enough for a snapshot in chunks, which takes time to store.
            text = text.replace("z.", &format!("{}z.", format!("z{number} ").repeat(1000)));
            let (entry, _) = read(&stage.session).await.unwrap();
            stage.session.put(&path(), Some(entry), text.clone().into()).await.unwrap();
            join_all(rivals.iter().map(|rival| rival.save(stage.file.1, stage.file.0))).await;
            editor.wait_until(|editor| editor.text().len() >= text.len()).await.unwrap();
            let _ = time::timeout(Duration::from_secs(1), editor.wait_until(|_| false)).await;
            assert!(editor.text() == text, "save {number} was merged twice");
        }
    });
}

#[test]
fn a_document_moves_with_its_slot() {
    env::task::run_simulated(1, async {
        let stage = Stage::new(1, SHAPE).await;
        let (mut editor, mut reader) = (stage.editor(0).await, stage.editor(1).await);
        let (slot, random, is_over) = (stage.file.0.slot(), Random::seeded(1), Cell::new(false));
        let mover = async {
            for _ in 0..3 {
                time::sleep(Duration::from_secs(3)).await;
                let map = stage.admin.map();
                let is_other = |id| id != map.tree_partition(slot);
                let target = map
                    .partitions
                    .iter()
                    .find(|other| other.kind == PartitionKind::Tree && is_other(other.id));
                stage.admin.move_slot(slot, target.unwrap().id).await.unwrap();
                stage.admin.refresh_map(map.epoch).await;
            }
            is_over.set(true);
        };
        let ((), words) =
            tokio::join!(mover, type_words(&mut editor, 'a', &stage.gateways, &random, &is_over));
        let text = FIRST_TEXT.replace("a.", &format!("{words}a."));
        wait_for_file(&stage.session, &text).await;
        while reader.wait_until(|reader| reader.text() == text).await.is_err() {
            reconnect(&mut reader, &stage.gateways[1]).await;
        }
    });
}
