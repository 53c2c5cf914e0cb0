//! Keeps a client from colliding with the place of a shared folder that its listings leave out.

use api::extension::Result;
use client::drive::Stamper;
use proto::namespace::{Expect, Op};
use types::Name;

use crate::request::{DavRequest, DavTarget, above};

/// Numbers a second place whose name a client needs, since it cannot see that. It would otherwise write into the shared folder.
pub async fn move_aside(request: &DavRequest, target: &mut DavTarget) -> Result<()> {
    let mount =
        target.found.as_ref().filter(|found| request.is_syncing() && found.stored().mount().is_some());
    let Some((mount, (parent, name))) = mount.zip(target.path.split_last()) else { return Ok(()) };
    let mut stamper = Stamper::new(request.drive.clone());
    stamper.folder(&mount.volume, &above(&mount.inner_path, 1)).await?;
    if !stamper.is_second_place(mount.stored()) {
        return Ok(());
    }
    // The client may be creating the next numbers at this moment.
    let number = 1000 + request.app.config.env.random.below(9000);
    let free = parent.join(Name::parse(&types::numbered(name.as_str(), number))?)?;
    let (source, expect) = (target.path.clone(), Expect::Inode(mount.stored().inode));
    request.drive.apply(Op::Rename { source, expect, target: free, replace: Expect::Absent }).await?;
    target.found = None;
    Ok(())
}
