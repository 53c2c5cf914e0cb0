//! Turns the hidden files in which levels below 17 kept conflicts into rows.

use kv::Order;
use proto::namespace::{Change, HIDDEN_DIR, Kind, Record};
use types::{InodeId, Millis, Name, NamespaceId, Path};

use super::Tree;
use crate::draft::Draft;
use crate::failure::{Failure, Halt, split_refusal};
use crate::namespace::clean::CleanNamespaces;
use crate::namespace::key;
use crate::namespace::names::namespace_at;
use crate::namespace::protection::gate::{self, Loss};
use crate::namespace::read::root_above;
use crate::namespace::retention::key::{PendingErase, of_pending_erase};
use crate::namespace::retention::queue_erase;
use crate::namespace::row::{
    ConflictRow, DirentRow, InodeRow, NamespaceRow, Pointer, VersionContent, VersionRow, bad_key, trash_of,
};
use crate::namespace::sharing::trashed;
use crate::row::{decode, load, scan_page};

const PATH_ATTRIBUTE: &str = "cloudsync.conflict.path";
const DEVICE_ATTRIBUTE: &str = "cloudsync.conflict.device";
/// No node proposes the change, so its records name none that exists.
const AUTHOR: &str = "node/0";

/// The winner's inode and path, and the losing device; `None` for a file that somebody else has put there.
fn label_of(name: &str, record: &DirentRow) -> Option<(InodeId, Path, String)> {
    let text = |name: &str| std::str::from_utf8(record.attributes.xattrs.get(name)?).ok();
    let inode = InodeId(name.split_once('-')?.0.parse().ok()?);
    let path = Path::parse(text(PATH_ATTRIBUTE)?).ok().filter(|path| !path.is_root())?;
    let device = text(DEVICE_ATTRIBUTE)?.to_owned();
    (record.kind == Kind::File).then_some((inode, path, device))
}

impl<'a, 'b> Tree<'a, 'b> {
    /// Converts those of a namespace, also of one that was deleted and can come back.
    pub fn convert_conflict_files(
        state: &'a mut Draft<'b>,
        (id, row): (NamespaceId, NamespaceRow),
        clean: &'a CleanNamespaces,
    ) -> Result<(), Failure> {
        let is_purged = load::<Pointer>(state, &of_pending_erase(PendingErase::Inode(row.root)))?.is_some();
        if is_purged || load::<DirentRow>(state, &key::of_dirent(row.root, HIDDEN_DIR))?.is_none() {
            return Ok(());
        }
        let is_counted = row.deleted.is_none() && trashed::row_of(state, id)?.is_none();
        // A change of level has no time, and a journal's times must not go back.
        let time = load::<Record>(state, &key::of_record(id, row.seq))?.map_or(row.created, |last| last.time);
        let mut tree = Self::open_row(state, (id, row), AUTHOR, clean)?;
        tree.time = time;
        tree.lease = tree.lease.take().filter(|_| is_counted);
        // What is refused stays a file.
        split_refusal(tree.convert_all())?.ok();
        tree.close()?;
        Ok(())
    }

    fn convert_all(&mut self) -> Result<(), Failure> {
        let path = |text: &str| Path::parse(text).map_err(Failure::Refused);
        let (hidden, records) =
            (path(&format!("/{HIDDEN_DIR}"))?, path(&format!("/{HIDDEN_DIR}/conflicts"))?);
        let Some(dir) = self.find(&records)?.filter(|row| row.kind == Kind::Dir) else { return Ok(()) };
        let ((start, end), mut files) = (key::dirents(dir.inode, None), Vec::new());
        scan_page(self.state, (&start, &end, Order::Forward), usize::MAX, |key, value| {
            let name = key::dirent_name(key).and_then(|name| Name::parse(name).ok());
            files.push((name.ok_or_else(bad_key::<DirentRow>)?, decode::<DirentRow>(value)?));
            Ok(())
        })?;
        for (name, file) in files {
            if let Some(label) = label_of(name.as_str(), &file) {
                self.convert(&file, label)?;
                self.drop_converted(&records.join(name).map_err(Failure::Refused)?)?;
            }
        }
        for dir in [records, hidden] {
            if let Some(row) = self.find(&dir)?
                && self.is_empty(row.inode)?
            {
                self.drop_converted(&dir)?;
            }
        }
        Ok(())
    }

    fn convert(
        &mut self,
        record: &DirentRow,
        (winner, path, device): (InodeId, Path, String),
    ) -> Result<(), Halt> {
        let ((start, end), mut versions) = (key::versions(record.inode, None), Vec::<VersionRow>::new());
        scan_page(self.state, (&start, &end, Order::Backward), usize::MAX, |_, value| {
            versions.push(decode(value)?);
            Ok(())
        })?;
        for VersionRow { committed, mut attributes, content, .. } in versions {
            let VersionContent::File(manifest) = content else { continue };
            attributes.xattrs.retain(|name, _| name != PATH_ATTRIBUTE && name != DEVICE_ATTRIBUTE);
            let (holder, below) = match self.may_follow(winner, committed)? {
                true => (winner, Path::root()),
                false => self.nearest(&path)?,
            };
            // The version's author may be whoever noticed the conflict, so the row opens to no link.
            let (file, authors) = (if below.is_root() { holder } else { winner }, Vec::new());
            let row = ConflictRow {
                created: committed,
                file,
                below,
                device: device.clone(),
                authors,
                attributes,
                manifest,
            };
            self.state.put(key::of_conflict(holder, row.number()), &row);
            self.note_conflict(&path, (holder, row.number()));
        }
        Ok(())
    }

    /// Whether the file is here, or in a folder that was shared since. The past of that folder's own members begins later,
    /// whereas those of an older one would gain a right to read.
    fn may_follow(&self, file: InodeId, since: Millis) -> Result<bool, Halt> {
        if file.slot() != self.namespace.slot()
            || load::<InodeRow>(self.state, &key::of_inode(file))?.is_none_or(|row| row.kind != Kind::File)
        {
            return Ok(false);
        }
        let Some(root) = root_above(self.state, file)? else { return Ok(false) };
        if root == self.row.root {
            return Ok(true);
        }
        let Some(id) = namespace_at(self.state, root)? else { return Ok(false) };
        let row = load::<NamespaceRow>(self.state, &key::of_namespace(id))?;
        Ok(row.is_some_and(|row| row.deleted.is_none() && row.created >= since)
            && trashed::row_of(self.state, id)?.is_none())
    }

    /// The file at a path, or else the last directory on the way, with the rest of the path.
    fn nearest(&self, path: &Path) -> Result<(InodeId, Path), Halt> {
        let (mut at, mut rest) = (self.row.root, path.names());
        while let Some((name, below)) = rest.split_first() {
            let wanted = if below.is_empty() { Kind::File } else { Kind::Dir };
            let Some(row) = self.dirent(at, name)?.filter(|row| row.kind == wanted) else { break };
            (at, rest) = (row.inode, below);
        }
        Ok((at, Path::try_from(rest.to_vec()).expect("the end of a path is a path")))
    }

    /// Removes an entry without a trash entry, which would show it to the readers of the whole namespace.
    fn drop_converted(&mut self, path: &Path) -> Result<(), Failure> {
        let (at, row) = self.expect_entry(path, proto::namespace::Expect::Any)?;
        let clearance = gate::clear(self.state, Loss::Converted(self.namespace))?;
        self.drop_locks(&row)?;
        self.sums.flush(self.state)?;
        let below = self.unlink(&at, &row)?;
        let inode =
            InodeRow { parent: trash_of(row.inode), name: at.name.to_string(), kind: row.kind, below };
        self.state.put(key::of_inode(row.inode), &inode);
        queue_erase(self.state, &clearance, PendingErase::Inode(row.inode))?;
        let entry = row.clone().entry(at.name.as_str());
        self.record(row.inode, path, Change::Removed { dir: at.dir, entry });
        self.last_dir = None;
        Ok(())
    }
}
