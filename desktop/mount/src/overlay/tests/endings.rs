//! What is left of a folder that the user has lost.

use proto::namespace::{Entry, Kind, mount_target};
use types::{InodeId, NamespaceId, Nanos, Seq};

use super::{run, start};
use crate::fault::CallError;
use crate::inode::{Dentry, InodeBody, TOP};
use crate::overlay::{DirSnapshot, Overlay};

#[test]
fn lost_access_leaves_the_unsent_content_and_no_change_to_replay() {
    let (mut server, mut here, _) = start("mkdir d; write d/old 1; write gone 1; write moved 1");
    run(&mut here, &mut server, "write d/new 2; rm gone; mv moved d/moved");
    here.overlay.lose_access(TOP);
    let unsent = here.overlay.unsent_below(TOP);
    assert_eq!(Vec::from_iter(unsent.iter().map(|(names, ..)| names.join("/"))), ["d/new"]);
    assert_eq!(here.overlay.endings(), [TOP]);
    assert!(!here.overlay.end(TOP, &[]), "it has to be saved first");
    assert!(here.overlay.end(TOP, &unsent));
    assert_eq!((here.overlay.pending_count(), here.overlay.children(TOP).count()), (0, 0));
    here.start_over(&server);
    assert_eq!(here.show(&server), "d/ d/old:1 gone:1 moved:1");
}

#[test]
fn a_closed_folder_is_not_shown_and_keeps_its_name() {
    let target = mount_target(NamespaceId(2));
    let entry = Entry { target, flags: Entry::IS_CLOSED, ..Entry::new("pay", InodeId(1), Kind::Symlink) };
    let mut overlay = Overlay::new(NamespaceId(1), Nanos(0));
    overlay.enter(TOP, InodeId(0), Seq(1));
    overlay
        .install(TOP, &DirSnapshot { dir: InodeId(0), seq: Seq(1), entries: [(entry.inode, entry)].into() });
    let at = Dentry { dir: TOP, name: "pay".to_owned() };
    assert!(overlay.list_shown(TOP).is_empty());
    assert_eq!(overlay.create(at.clone(), InodeBody::Dir, None), Err(CallError(libc::EACCES)));
    overlay.confirm_access(overlay.find(&at).unwrap(), proto::seen::Seen(types::Millis(0)));
    assert_eq!((overlay.list_shown(TOP).len(), overlay.pending_count()), (1, 0));
}
