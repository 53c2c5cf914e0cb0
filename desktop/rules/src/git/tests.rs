//! Repositories in memory. `tests/e2e/test_git.py` runs Git itself.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use async_trait::async_trait;
use futures::FutureExt;
use miniz_oxide::deflate::compress_to_vec_zlib;
use proptest::prelude::*;
use sha1::{Digest, Sha1};
use types::Result;

use super::index::GitIndex;
use super::*;

#[derive(Default)]
struct Memory(Mutex<BTreeMap<String, Vec<u8>>>);

#[async_trait]
impl GitFiles for Memory {
    async fn read_at(&self, path: &str, offset: u64, count: usize) -> Result<Option<Vec<u8>>> {
        Ok(self.get(path).map(|bytes| bytes.into_iter().skip(offset as usize).take(count).collect()))
    }

    async fn list(&self, dir: &str) -> Result<Vec<(String, bool)>> {
        let (files, dir) =
            (self.0.lock().unwrap(), if dir.is_empty() { String::new() } else { format!("{dir}/") });
        let below = files.keys().filter_map(|path| path.strip_prefix(&dir));
        let names = below
            .map(|rest| rest.split_once('/').map_or((rest.into(), false), |(name, _)| (name.into(), true)));
        Ok(BTreeSet::from_iter(names).into_iter().collect())
    }

    async fn create(&self, path: &str, bytes: &[u8]) -> Result<bool> {
        Ok(self.get(path).is_none() && self.write(path, bytes).await.is_ok())
    }

    async fn write(&self, path: &str, bytes: &[u8]) -> Result<()> {
        self.set(path, bytes);
        Ok(())
    }

    async fn remove(&self, path: &str) -> Result<()> {
        self.0.lock().unwrap().remove(path);
        Ok(())
    }
}

impl Memory {
    fn get(&self, path: &str) -> Option<Vec<u8>> {
        self.0.lock().unwrap().get(path).cloned()
    }

    fn set(&self, path: &str, bytes: impl AsRef<[u8]>) {
        self.0.lock().unwrap().insert(path.to_owned(), bytes.as_ref().to_vec());
    }

    fn object(&self, kind: &str, content: &[u8]) -> ObjectId {
        let bytes = [format!("{kind} {}\0", content.len()).as_bytes(), content].concat();
        let id = ObjectId::from_bytes(&Sha1::digest(&bytes)).unwrap();
        self.set(&path_of(id), compress_to_vec_zlib(&bytes, 1));
        id
    }

    /// Each file is a letter for its name and one for its content.
    fn commit(&self, files: &str, parent: Option<ObjectId>) -> ObjectId {
        let entry = |file: &str| {
            [
                format!("100644 {}\0", &file[..1]).as_bytes(),
                self.object("blob", &file.as_bytes()[1..]).bytes(),
            ]
            .concat()
        };
        let tree = self.object("tree", &files.split(' ').flat_map(entry).collect::<Vec<_>>());
        let parent = parent.map(|id| format!("parent {id}\n")).unwrap_or_default();
        self.object("commit", format!("tree {tree}\n{parent}\nText").as_bytes())
    }

    /// The index of a commit with these files.
    fn index_of(&self, files: &str) -> Vec<u8> {
        run(follow(self, "fresh/", [None, Some(self.commit(files, None))]))
    }

    fn on_main(&self, commit: ObjectId) {
        self.set("HEAD", "ref: refs/heads/main\n");
        self.set("refs/heads/main", format!("{commit}\n"));
    }
}

fn path_of(id: ObjectId) -> String {
    format!("objects/{}/{}", &id.to_string()[..2], &id.to_string()[2..])
}

#[track_caller]
fn run<T>(call: impl Future<Output = Result<T>>) -> T {
    call.now_or_never().unwrap().unwrap()
}

#[test]
fn a_repository_is_known_by_its_content_and_a_file_by_its_place() {
    use GitRole::{Head, Local, Log, Object, Other, Ref, Unsupported};
    let known = ["bare/", "p/.git/modules/a/b/"]
        .map(|dir| ["HEAD", "objects", "refs"].map(|name| format!("{dir}{name}")));
    let exists = |path: &str| known.concat().contains(&path.to_owned()) || path == "new/.git/reftable";
    for (path, want) in [
        (".git/objects/ab/cd", Some((".git/", Object))),
        ("p/.git/refs/heads/objects/x", Some(("p/.git/", Ref))),
        ("p/.git/logs/HEAD", Some(("p/.git/", Log))),
        ("p/.git/index", Some(("p/.git/", Local))),
        ("p/.git/rebase-merge/done", Some(("p/.git/", Local))),
        ("p/.git/worktrees/w/HEAD", Some(("p/.git/", Local))),
        ("p/.git/modules/a/b/HEAD", Some(("p/.git/modules/a/b/", Head))),
        ("p/.git/description", Some(("p/.git/", Other))),
        ("bare/refs/heads/main", Some(("bare/", Ref))),
        ("p/.git", None),
        ("notes.git/index", None),
        ("site/index.html", None),
        ("new/.git/index", Some(("new/.git/", Unsupported))),
        ("new/.git/objects/ab/cd", Some(("new/.git/", Unsupported))),
    ] {
        let found = locate(path, exists);
        assert_eq!(found.as_ref().map(|found| (&*found.dir, found.role)), want, "{path}");
    }
}

#[test]
fn nothing_that_git_obeys_travels() {
    let exists = |path: &str| {
        let (dir, name) = path.rsplit_once('/').unwrap_or_default();
        matches!((dir, name), ("bare" | ".git/modules/lib", "HEAD" | "objects" | "refs") | ("linked", "HEAD"))
    };
    let stays = |path: &str, is_link| locate(path, exists).is_some_and(|found| found.stays_local(is_link));
    let local = "config config.worktree config.bak CONFIG hooks hooks/post-commit Hoo\u{212a}s/post-commit commondir \
        info/attributes remotes/origin branches/origin worktrees/w/config.worktree Worktrees/w/commondir \
        rebase-merge/git-rebase-todo Rebase-Merge/git-rebase-todo";
    for dir in [".git", "bare", ".git/modules/lib"] {
        for inner in local.split(' ') {
            assert!(stays(&format!("{dir}/{inner}"), false), "{dir}/{inner}");
        }
        for inner in ["HEAD", "refs/heads/config", "info", "info/exclude", "shallow", "lfs/objects/ab"] {
            assert!(!stays(&format!("{dir}/{inner}"), false), "{dir}/{inner}");
        }
        assert!(stays(&format!("{dir}/logs/HEAD"), true), "a link in {dir}");
    }
    assert!(stays("linked/commondir", false));
    let is_unsafe = |path: &str| locate(path, exists).unwrap().is_unsafe_to_inherit(false);
    assert!(is_unsafe("bare/hooks/update") && !is_unsafe("bare/hooks/update.sample"));
    for path in ["site/config", "site/hooks/deploy", "site/commondir", "linked/config", "lib/.git"] {
        assert!(!stays(path, false), "{path}");
    }
}

#[test]
fn a_configuration_is_known_by_its_content() {
    for (text, want) in [
        ("[core]\n\trepositoryformatversion = 0\n", true),
        ("[core]\n\tbare = true\n\trepositoryformatversion = 0\n", true),
        ("[user]\n\tname = Ann\n[remote \"origin\"]\n", true),
        ("[core]\n    remote = store\n['remote \"store\"']\n", false),
        ("Host *\n", false),
        ("DIRC\0\0\0\x02", true),
        ("DIRCE, a tragedy\n", false),
    ] {
        assert_eq!(is_configuration(text.as_bytes()), want, "{text}");
    }
}

#[test]
fn settings_wait_in_a_directory_that_is_no_whole_repository() {
    let exists = |path: &str| match path.rsplit_once('/').unwrap_or_default() {
        ("whole.git" | ".git/modules/whole" | ".git/modules/lib/hooks", "HEAD" | "objects" | "refs") => true,
        (dir, name) => matches!((dir, name), ("new.git", "HEAD") | ("tree.git", ".git")),
    };
    let is_config = |path: &str| {
        let dirs = ["hub", ".git", "whole.git", ".git/modules/new", ".git/modules/whole/modules/a/new"];
        path.strip_suffix("/config").is_some_and(|dir| dirs.contains(&dir))
    };
    for (path, want) in [
        ("hub/config", true),
        ("hub/config.worktree", true),
        ("hub/hooks", true),
        ("hub/hooks/lib/token", true),
        ("hub/info/exclude", false),
        ("hub/objects/ab/cd", false),
        ("a/new.git/hooks/update", true),
        (".git/modules/new/config", true),
        (".git/modules/whole/modules/a/new/hooks/update", true),
        ("new.git/config.yaml", false),
        ("new.git/config/routes", false),
        ("tree.git/hooks/use.js", false),
        ("site/config", false),
        ("site/hooks/deploy", false),
        ("config", false),
        (".git/config", false),
        ("whole.git/hooks/update", false),
        (".git/modules/whole/refs/heads/config", false),
        (".git/modules/lib/hooks/description", false),
    ] {
        assert_eq!(awaits_repository(path, exists, is_config), want, "{path}");
    }
}

#[test]
fn a_repository_is_certain_by_its_name_configuration_or_index() {
    for (dir, want) in [(".git", true), ("hub.git", true), ("hub", true), ("apart", true), ("thesis", false)]
    {
        let exists =
            |path: &str| ["HEAD", "objects", "refs"].iter().any(|name| path == format!("{dir}/{name}"));
        let found = locate(&format!("{dir}/hooks"), exists).unwrap();
        assert_eq!(found.is_certain(|path| matches!(path, "hub/config" | "apart/index")), want, "{dir}");
    }
}

#[test]
fn what_git_obeys_and_what_holds_a_token_is_known() {
    for (inner, want) in [
        ("config", true),
        ("hooks/pre-commit", true),
        ("hooks/pre-commit.sample", false),
        ("hooks/pre-commit.from-sync", false),
        ("info/refs", false),
    ] {
        assert_eq!(locate(&format!(".git/{inner}"), |_| false).unwrap().is_obeyed(), want, "{inner}");
    }
    for (config, want) in [
        ("url = https://ann:secret@git.invalid/code\n", true),
        ("extraHeader = Authorization: Bearer secret\n", true),
        ("url = https://git.invalid\nemail = ann@git.invalid\n", false),
        ("url = ssh://git@git.invalid/code\n", false),
    ] {
        assert_eq!(has_credentials(config.as_bytes()), want, "{config}");
    }
}

#[test]
fn what_stays_on_a_device_goes_with_head() {
    let git = Memory::default();
    for path in ["config", "hooks/a", "hooks/b", "info/attributes", "info/exclude", "modules/lib/config"] {
        git.set(path, "1");
    }
    assert_eq!(run(local_entries(&git)), ["config", "hooks", "info/attributes"]);
}

#[test]
fn only_a_repository_with_sha256_is_given_a_configuration() {
    for (object, want) in [
        (format!("ab/{}", "c".repeat(38)), false),
        (format!("ab/{}", "c".repeat(62)), true),
        (format!("pack/pack-{}.idx", "c".repeat(40)), false),
        (format!("pack/pack-{}.idx", "c".repeat(64)), true),
    ] {
        let git = Memory::default();
        git.set("HEAD", "ref: refs/heads/main\n");
        git.set(&format!("objects/{object}"), "1");
        run(write_format(&git));
        assert_eq!(git.get(CONFIG).is_some(), want, "{object}");
        git.set(CONFIG, "own");
        run(write_format(&git));
        assert_eq!(git.get(CONFIG), Some(b"own".to_vec()));
    }
}

#[test]
fn an_extension_is_known_by_its_name_and_value() {
    for (config, want) in [
        ("[core]\n\tnovel = true\n", false),
        ("[extensions]\n\t# novel\n\tobjectFormat = sha256\n[user]\n\tname = Ann\n", false),
        ("[Extensions]\n\tnovel = true\n", true),
        ("[extensions]\n\tworktreeConfig = true\n\trefStorage = novel\n", true),
    ] {
        let git = Memory::default();
        git.set(CONFIG, config);
        assert_eq!(run(has_unknown_extension(&git)), want, "{config}");
    }
}

#[test]
fn work_that_no_other_device_sees_is_known() {
    for (path, files, want) in [
        ("index", "a1 b1", false),
        ("ORIG_HEAD", "a1", false),
        ("index", "a1 b2", true),
        ("index", "a1 c1", true),
        ("index", "a1", true),
        ("MERGE_HEAD", "a1", true),
        ("rebase-merge/done", "a1", true),
        ("worktrees/w/HEAD", "a1", true),
    ] {
        let git = Memory::default();
        git.on_main(git.commit("a1 b1", None));
        git.set(path, git.index_of(files));
        let by = DeletedBy::Another(IndexBase::Head);
        assert_eq!(run(outweighs_deletion(&git, by)), want, "{path} with {files}");
    }
}

#[test]
fn only_a_file_that_travels_brings_back_a_repository_that_was_deleted_here() {
    for (path, want) in [("refs/tags/v1", true), ("objects/ab/cd", false), ("index", false)] {
        let git = Memory::default();
        git.set(path, "new");
        assert_eq!(run(outweighs_deletion(&git, DeletedBy::ThisDevice)), want, "{path}");
    }
}

#[test]
fn head_follows_only_the_branch_that_is_renamed() {
    for (branch, want) in [("fix", "new"), ("fix/x", "new/x"), ("fixes", "fixes")] {
        let git = Memory::default();
        git.set("HEAD", format!("ref: refs/heads/{branch}\n"));
        run(follow_rename(&git, "refs/heads/fix", "new"));
        assert_eq!(git.get("HEAD"), Some(format!("ref: refs/heads/{want}\n").into_bytes()));
    }
}

#[test]
fn the_index_follows_a_branch_and_keeps_what_is_staged() {
    let git = Memory::default();
    let (old, new) = (git.commit("a1 b1 c1 d1", None), git.commit("a2 c2 d1 e1", None));
    git.on_main(old);
    git.set("index", git.index_of("a1 b1 c3 d3 f1"));
    let (path, content) = (locate(".git/refs/heads/main", |_| false).unwrap(), format!("{new}\n"));
    let before = git.0.lock().unwrap().clone();
    for is_changed in [false, true] {
        run(prepare_update(&git, &path, Some(content.as_bytes())));
        assert!(
            ["index.lock", "HEAD.lock", "refs/heads/main.lock"].iter().all(|lock| git.get(lock).is_some())
        );
        if is_changed {
            git.on_main(new);
        }
        run(finish_update(&git, &path.inner));
        assert!(
            is_changed || *git.0.lock().unwrap() == before,
            "an update that did not happen leaves no trace"
        );
    }
    assert_eq!(git.get("index"), Some(git.index_of("a2 c3 d3 e1 f1")));
    git.set("index.lock", "DIRC");
    assert!(prepare_update(&git, &path, None).now_or_never().unwrap().is_err());
    run(finish_update(&git, &path.inner));
    assert_eq!((git.get("index.lock"), git.get("HEAD.lock")), (Some(b"DIRC".to_vec()), None));
}

#[test]
fn a_losing_tip_gets_a_branch_unless_the_winner_contains_it() {
    let git = Memory::default();
    let base = git.commit("a1", None);
    let (mine, other) = (git.commit("a2", Some(base)), git.commit("a3", Some(base)));
    git.on_main(mine);
    let keep =
        |theirs: ObjectId| run(keep_tip(&git, "refs/heads/main", theirs.to_string().as_bytes(), "Ann's PC"));
    assert_eq!(keep(git.commit("a4", Some(mine))), None);
    let name = keep(other).unwrap();
    assert_eq!(name, format!("refs/heads/main-conflict-AnnsPC-{}", &mine.to_string()[..8]));
    assert_eq!(git.get(&name), git.get("refs/heads/main"));
}

#[test]
fn packed_refs_merge_one_by_one_and_no_name_leads_outside() {
    let text = |refs: &str| {
        let line = |entry: &str| format!("{} refs/tags/{}\n", entry[..1].repeat(40), &entry[1..]);
        format!("# pack-refs with: sorted \n{}", String::from_iter(refs.split(' ').map(line))).into_bytes()
    };
    let merged = merge_packed_refs(&text("1a 1b 1c 1d"), &text("2a 2c 2e"), &text("1a 1b 3c 3d 3f"));
    assert_eq!(merged, Some(text("2a 3c 2c-conflict-22222222 3d 2e 3f")));
    let (git, id) = (Memory::default(), "1".repeat(40));
    git.set("packed-refs", format!("{id} refs/heads/../../x\n{id} refs/heads/a/b\n{id} refs/tags/v\n"));
    assert_eq!(run(loosen_branches(&git)), ["refs/heads/a/b"]);
    assert_eq!(git.0.lock().unwrap().len(), 2);
}

#[test]
fn only_what_nothing_here_needs_may_be_removed() {
    let git = Memory::default();
    let (base, garbage) = (git.commit("a1", None), git.commit("a9", None));
    git.on_main(git.commit("a2", Some(base)));
    git.set("index", git.index_of("a2 b7"));
    let [base, garbage, staged] = [base, garbage, git.object("blob", b"7")].map(path_of);
    let needed = run(needed_files(&git, &BTreeSet::from([base.clone(), garbage.clone(), staged.clone()])));
    assert_eq!(needed, BTreeSet::from([base, staged]));
    for (path, want) in [(garbage, true), (path_of(git.object("blob", b"1")), false)] {
        run(git.remove(&path));
        assert_eq!(run(is_whole(&git)), want);
    }
}

proptest! {
    #[test]
    fn an_index_is_read_back(paths in prop::collection::btree_set("[a-c]{1,9}(/[a-c]{1,9}){0,2}", 0..20), is_long: bool) {
        let size = if is_long { 32 } else { 20 };
        let mut index = GitIndex::new(size);
        for path in paths {
            index.follow(path.as_bytes(), None, Some((0o100644, ObjectId::from_bytes(&vec![7; size]).unwrap())));
        }
        prop_assert_eq!(GitIndex::parse(&index.to_bytes(), size).unwrap(), index);
    }

    #[test]
    fn damage_causes_no_panic(edits in prop::collection::vec((0..200_usize, any::<u8>()), 1..4), noise: Vec<u8>) {
        let mut index = Memory::default().index_of("a1 b2 c3");
        edits.into_iter().for_each(|(at, byte)| index[at] = byte);
        fuzz(&index);
        fuzz(&noise);
    }
}
