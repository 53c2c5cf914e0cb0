//! What sync relies on holds for the real file system and for the simulated one.

use std::io::ErrorKind;
use std::path::Path;

use env::Random;
use env::testing::temp_dir;
use env::volume::{Hint, Volume};
use tokio::sync::mpsc;

use crate::checks::{check_volume, require_safe_volume};
use crate::testing::Personality;
use crate::testing::files::Files;
use crate::testing::volume::SimVolume;

async fn conforms(volume: &dyn Volume, top: &Path) {
    let [a, b, dir, moved] = ["a", "b", "dir", "moved"].map(|name| top.join(name));
    let id = |path: &Path| volume.stat(path).unwrap().id;
    volume.create(&a).unwrap().write_at(&[b"first"], 0).unwrap();
    volume.create(&b).unwrap();
    let ids = [id(&a), id(&b)];
    assert_eq!(volume.rename_new(&a, &b).unwrap_err().kind(), ErrorKind::AlreadyExists);
    if volume.has_windows_names() {
        assert_eq!(volume.exchange(&a, &b).unwrap_err().kind(), ErrorKind::Unsupported);
        [(&a, &moved), (&b, &a), (&moved, &b)]
            .iter()
            .for_each(|(old, new)| volume.rename_new(old, new).unwrap());
    } else {
        volume.exchange(&a, &b).unwrap();
    }
    assert_eq!(([id(&b), id(&a)], volume.read(&b).unwrap()), (ids, b"first".to_vec()));
    volume.create_dir(&dir).unwrap();
    assert_eq!(volume.create_dir(&dir).unwrap_err().kind(), ErrorKind::AlreadyExists);
    volume.rename_new(&a, &dir.join("a")).unwrap();
    assert_eq!(volume.remove_dir(&dir).unwrap_err().kind(), ErrorKind::DirectoryNotEmpty);
    assert_eq!(volume.list(&dir).unwrap(), [("a".into(), volume.stat(&dir.join("a")).unwrap())]);

    // A directory that takes the path of a watched one, and the moved one, can both be watched.
    let (sender, mut hints) = mpsc::channel(1000);
    let mut watcher = volume.watcher(Box::new(move |hint| _ = sender.try_send(hint))).unwrap();
    let inner = dir.join("inner");
    volume.create_dir(&inner).unwrap();
    [top, &dir, &inner].iter().for_each(|dir| watcher.watch(dir).unwrap());
    volume.rename_new(&dir, &moved).unwrap();
    while hints.recv().await.unwrap() != Hint::Changed(moved.clone()) {}
    volume.create_dir_all(&inner).unwrap();
    for dir in [inner, moved.join("inner")] {
        watcher.watch(&dir).unwrap();
        volume.create(&dir.join("new")).unwrap();
        while hints.recv().await.unwrap() != Hint::Changed(dir.join("new")) {}
    }
}

#[tokio::test]
async fn the_real_volume_conforms() {
    conforms(&*env::volume::real(), temp_dir().path()).await;
}

#[tokio::test]
async fn the_simulated_volume_conforms() {
    for personality in [Personality::Ext4, Personality::Ntfs] {
        let volume = SimVolume::new(Files::new(personality, env::Env::simulated(1).clock));
        conforms(&volume, Path::new("/")).await;
    }
}

#[test]
fn the_checks_for_users_pass_on_the_real_volume_and_leave_nothing() {
    let (volume, dir) = (env::volume::real(), temp_dir());
    let checks = check_volume(&*volume, dir.path(), &env::Env::real().random).unwrap();
    assert!(checks.len() > 5 && checks.iter().all(|check| check.found.is_ok()), "{checks:?}");
    assert_eq!(volume.list(dir.path()).unwrap(), []);
}

#[test]
fn a_volume_that_overwrites_is_refused() {
    for personality in [Personality::Ext4, Personality::Ntfs, Personality::Hfs, Personality::Fat] {
        let volume = SimVolume::new(Files::new(personality, env::Env::simulated(1).clock));
        let require = || require_safe_volume(&volume, Path::new("/"), &Random::seeded(1));
        assert_eq!(require(), Ok(()));
        volume.machine().overwrites = true;
        assert!(require().unwrap_err().message().contains("a rename has replaced a file"));
    }
}
