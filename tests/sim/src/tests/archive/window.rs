//! The protection window against retention and garbage collection (I-WINDOW).

use client::{Blocks, Drive};
use proto::protection::ControlProtection;
use proto::rewind::Undoing;

use super::*;

#[test]
fn what_is_purged_comes_back_within_the_window_and_is_freed_after_it() {
    const DAY: Duration = Duration::from_secs(20);
    env::task::run_simulated(1, async {
        let mut site = Site::new(1, DAY).await;
        let window = ControlProtection::Window { window_ms: 7 * 86_400_000, at_once: false };
        site.admin.control_protection(window).await.unwrap();
        let (ann, blocks) = (Person::new(&site.world, 2, "ann").await, Blocks::new(site.admin.clone()));
        let home = Session::of(ann.cluster.clone(), ann.home());
        put(&home, "/kept", "first").await;
        let then = site.mark().await;
        destroy(&home, "/kept").await;
        let off = ControlProtection::Window { window_ms: 0, at_once: false };
        assert_eq!(ann.cluster.control_protection(off).await.unwrap_err().kind(), ErrorKind::Denied);
        site.admin.control_protection(off).await.unwrap();
        time::sleep(DAY * 5).await;
        assert_eq!(
            site.admin.measure_hidden().await.unwrap().count,
            1,
            "a shorter window has to wait for this one"
        );

        let ann = ann.sign_in_again(&site.world, 3).await;
        let home = Session::of(ann.cluster.clone(), ann.home());
        let drive = Drive::new(ann.home(), Arc::new(Blocks::new(ann.cluster.clone())));
        let jobs =
            drive.rewind(&Path::root(), then, Undoing::Own, "user/ann").await.unwrap().start().await.unwrap();
        let leader = leader(
            &site.admin.fetch_status().await.unwrap(),
            site.admin.map().namespace_partition(ann.signed.home),
        );
        site.world.crash(leader.unwrap());
        site.world.start(leader.unwrap()).await.unwrap();
        jobs.finish(&ann.cluster).await.unwrap();
        assert_eq!(read_all(&home, "/").await, Ok(files(&[("kept", "first")])));

        destroy(&home, "/kept").await;
        time::sleep(DAY * 8).await;
        assert_eq!(site.admin.measure_hidden().await.unwrap().count, 0);
        assert_eq!(blocks.stats().await.unwrap().chunks, 0);
    });
}
