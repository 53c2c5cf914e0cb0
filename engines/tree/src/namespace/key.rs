//! Row keys of a tree partition. Each starts with its slot, so a slot is a contiguous range, and numbers are
//! big-endian to preserve order. Partition-wide rows sort after all slots.

use types::{InodeId, Name, NamespaceId, NamespaceName, RequestId, Seq, Slot, VersionId};

use crate::namespace::table::Table;
use crate::row::PARTITION;

/// Length of the slot and table prefix.
pub(super) const HEAD: usize = 3;
/// Length of an id without its slot.
pub(super) const ID: usize = 6;

pub(super) fn key(slot: Slot, table: Table, parts: &[&[u8]]) -> Vec<u8> {
    join(slot, table, &[], parts)
}

fn join(slot: Slot, table: Table, id: &[u8], parts: &[&[u8]]) -> Vec<u8> {
    let mut key = Vec::with_capacity(HEAD + id.len() + parts.iter().map(|part| part.len()).sum::<usize>());
    key.extend_from_slice(&slot.to_bytes());
    key.push(table.tag());
    key.extend_from_slice(id);
    parts.iter().for_each(|part| key.extend_from_slice(part));
    key
}

/// An id without its slot, which is already in the key.
pub(super) fn without_slot(id: u64) -> [u8; ID] {
    let mut bytes = [0; ID];
    bytes.copy_from_slice(&id.to_be_bytes()[2..]);
    bytes
}

pub(super) fn inode(inode: InodeId, table: Table, parts: &[&[u8]]) -> Vec<u8> {
    join(inode.slot(), table, &without_slot(inode.0), parts)
}

pub(super) fn namespace(id: NamespaceId, table: Table, parts: &[&[u8]]) -> Vec<u8> {
    join(id.slot(), table, &without_slot(id.0), parts)
}

/// The slot and table tag of a key; `None` if it has no slot.
pub fn head_of(key: &[u8]) -> Option<(Slot, u8)> {
    let &[high, low, tag] = key.first_chunk::<HEAD>()?;
    Some((Slot::new(u16::from_be_bytes([high, low]))?, tag))
}

/// Splits a key into slot, table and remainder; `None` if it has no slot.
pub fn split(key: &[u8]) -> Option<(Slot, Table, &[u8])> {
    let (slot, tag) = head_of(key)?;
    Some((slot, Table::from_tag(tag)?, &key[HEAD..]))
}

/// The table of a slot key or partition-wide key.
pub fn table_of(key: &[u8]) -> Option<Table> {
    let own = key.strip_prefix(&PARTITION[..]).and_then(|rest| Table::from_tag(*rest.first()?));
    own.or(split(key).map(|(_, table, _)| table))
}

/// Key of a [`super::row::NamespaceRow`].
pub fn of_namespace(id: NamespaceId) -> Vec<u8> {
    namespace(id, Table::Namespace, &[])
}

/// Namespace in the key of a [`super::row::NamespaceRow`]; `None` for the key of another row.
pub fn namespace_of(key: &[u8]) -> Option<NamespaceId> {
    let (slot, table, rest) = split(key)?;
    let count = rest.try_into().ok().filter(|_| table == Table::Namespace).map(number)?;
    Some(NamespaceId::new(slot, count))
}

/// Decodes a number stored in descending order.
pub(super) fn descending(bytes: &[u8]) -> Option<u64> {
    bytes.try_into().ok().map(|bytes| !u64::from_be_bytes(bytes))
}

pub(super) fn number(bytes: [u8; ID]) -> u64 {
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

/// The namespace that a key starts with.
pub fn owner_of(key: &[u8]) -> Option<NamespaceId> {
    let (slot, _, rest) = split(key)?;
    Some(NamespaceId::new(slot, number(*rest.first_chunk()?)))
}

/// The namespace in a grant's key; `None` for other keys.
pub fn shared_of(key: &[u8]) -> Option<NamespaceId> {
    let (slot, table, rest) = split(key)?;
    let count = rest
        .first_chunk()
        .filter(|_| [Table::Access, Table::Trashed].contains(&table))
        .map(|bytes| number(*bytes))?;
    Some(NamespaceId::new(slot, count))
}

/// Key of the row that maps a name to its namespace id.
pub fn of_name(slot: Slot, name: &NamespaceName) -> Vec<u8> {
    key(slot, Table::Name, &[name.as_str().as_bytes()])
}

/// Key of a [`super::row::DirentRow`].
pub fn of_dirent(dir: InodeId, name: &str) -> Vec<u8> {
    inode(dir, Table::Dirent, &[name.as_bytes()])
}

/// Name in the key of a [`super::row::DirentRow`].
pub fn dirent_name(key: &[u8]) -> Option<&str> {
    std::str::from_utf8(key.get(HEAD + ID..)?).ok()
}

/// Key range of a directory's entries after the name `after`.
pub fn dirents(dir: InodeId, after: Option<&Name>) -> (Vec<u8>, Vec<u8>) {
    // The smallest key after a name is the name and a zero byte, which no name contains.
    let start = match after {
        Some(name) => inode(dir, Table::Dirent, &[name.as_str().as_bytes(), &[0]]),
        None => of_dirent(dir, ""),
    };
    (start, kv::prefix_end(&of_dirent(dir, "")))
}

/// Key range of a directory's entries before the name `before`.
pub fn dirents_before(dir: InodeId, before: &Name) -> (Vec<u8>, Vec<u8>) {
    (of_dirent(dir, ""), of_dirent(dir, before.as_str()))
}

/// Key of an [`super::row::InodeRow`].
pub fn of_inode(id: InodeId) -> Vec<u8> {
    inode(id, Table::Inode, &[])
}

/// Key of a [`super::row::VersionRow`]; newer versions come first.
pub fn of_version(id: InodeId, version: VersionId) -> Vec<u8> {
    inode(id, Table::Version, &[&(!version.0).to_be_bytes()])
}

/// Key of a [`super::row::ConflictRow`]. [`version_of`] reads its number.
pub fn of_conflict(holder: InodeId, number: VersionId) -> Vec<u8> {
    inode(holder, Table::Conflict, &[&(!number.0).to_be_bytes()])
}

/// File in the key of a [`super::row::VersionRow`], of a conflict, or of its document's snapshot.
pub fn file_of(key: &[u8]) -> Option<InodeId> {
    inode_in(key, &[Table::Version, Table::Snapshot, Table::Conflict])
}

/// The inode that a key of one of these tables starts with.
pub fn inode_in(key: &[u8], tables: &[Table]) -> Option<InodeId> {
    let (slot, table, rest) = split(key)?;
    let count = rest.first_chunk().filter(|_| tables.contains(&table)).map(|bytes| number(*bytes))?;
    Some(InodeId::new(slot, count))
}

/// Key range of an inode's rows in one table.
pub fn rows_of_inode(id: InodeId, table: Table) -> (Vec<u8>, Vec<u8>) {
    let start = inode(id, table, &[]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// Version in the key of a [`super::row::VersionRow`], or of its pin.
pub fn version_of(key: &[u8]) -> Option<VersionId> {
    descending(key.get(HEAD + ID..)?).map(VersionId)
}

/// Key range of a file's versions older than `before`.
pub fn versions(id: InodeId, before: Option<VersionId>) -> (Vec<u8>, Vec<u8>) {
    let start = match before {
        Some(version) => of_version(id, VersionId(version.0.saturating_sub(1))),
        None => of_version(id, VersionId(u64::MAX)),
    };
    (start, kv::prefix_end(&inode(id, Table::Version, &[])))
}

/// Key of a journal record.
pub fn of_record(id: NamespaceId, seq: Seq) -> Vec<u8> {
    namespace(id, Table::Journal, &[&seq.0.to_be_bytes()])
}

/// Key of the last position of a journal that is hidden from the reader. No store has it: a veil answers for it.
pub fn of_hidden_floor(id: NamespaceId) -> Vec<u8> {
    namespace(id, Table::Journal, &[])
}

/// Key of a [`super::row::RemovedRow`]; the most recent sorts first.
pub fn of_removed(id: NamespaceId, seq: Seq) -> Vec<u8> {
    namespace(id, Table::Trash, &[&(!seq.0).to_be_bytes()])
}

/// Position in the key of a [`super::row::RemovedRow`].
pub fn removed_of(key: &[u8]) -> Option<Seq> {
    descending(key.get(HEAD + ID..)?).map(Seq)
}

/// Key range of the trash entries removed before a position.
pub fn removed_before(id: NamespaceId, before: Option<Seq>) -> (Vec<u8>, Vec<u8>) {
    let start = match before {
        Some(seq) => of_removed(id, Seq(seq.0.saturating_sub(1))),
        None => of_removed(id, Seq(u64::MAX)),
    };
    (start, kv::prefix_end(&namespace(id, Table::Trash, &[])))
}

/// Index key for a [`super::row::RemovedRow`] by its former path; the most recent sorts first.
pub fn of_removed_path(id: NamespaceId, path: &str, seq: Seq) -> Vec<u8> {
    namespace(id, Table::TrashPath, &[path.as_bytes(), &[0], &(!seq.0).to_be_bytes()])
}

/// The removal position in a path index key.
pub fn removed_path_of(key: &[u8]) -> Option<Seq> {
    descending(key.last_chunk::<8>()?).map(Seq)
}

/// Index key range of the trash entries removed from a path.
pub fn removed_from(id: NamespaceId, path: &str) -> (Vec<u8>, Vec<u8>) {
    let prefix = |end| namespace(id, Table::TrashPath, &[path.as_bytes(), &[end]]);
    (prefix(0), prefix(1))
}

/// Key of a [`super::row::RequestRow`], scoped to one author and namespace.
pub fn of_request(id: NamespaceId, request: RequestId, author: &str) -> Vec<u8> {
    namespace(id, Table::Request, &[&request.0, author.as_bytes()])
}

/// Key of an [`super::row::AnswerRow`].
pub fn of_answer(number: u64) -> Vec<u8> {
    [&PARTITION[..], &[Table::Answer.tag()], &number.to_be_bytes()].concat()
}

/// Key of the [`super::row::AnswersRow`].
pub fn of_answers() -> Vec<u8> {
    [&PARTITION[..], &[Table::Answers.tag()]].concat()
}

/// Key of the released bytes counter.
pub fn of_released() -> Vec<u8> {
    [&PARTITION[..], &[Table::Released.tag()]].concat()
}

/// Key of the GC fence: the oldest receipt epoch accepted.
pub fn of_fence() -> Vec<u8> {
    [&PARTITION[..], &[Table::Fence.tag()]].concat()
}

/// Key of the number above which ids are assigned since the latest restore.
pub fn of_id_floor() -> Vec<u8> {
    [&PARTITION[..], &[Table::IdFloor.tag()]].concat()
}

/// Key of the number of inodes created in a slot so far.
pub fn of_inode_count(slot: Slot) -> Vec<u8> {
    key(slot, Table::InodeCount, &[])
}

/// Key of the number of namespaces created in a slot so far.
pub fn of_namespace_count(slot: Slot) -> Vec<u8> {
    key(slot, Table::NamespaceCount, &[])
}

/// Key range of a namespace's rows in one table.
pub fn rows_of(id: NamespaceId, table: Table) -> (Vec<u8>, Vec<u8>) {
    let start = namespace(id, table, &[]);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// Key range of a table in a slot.
pub fn table_range(slot: Slot, table: Table) -> (Vec<u8>, Vec<u8>) {
    let start = start_of(slot, table);
    let end = kv::prefix_end(&start);
    (start, end)
}

/// The first key of a table in a slot.
pub fn start_of(slot: Slot, table: Table) -> Vec<u8> {
    key(slot, table, &[])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn slot(number: u16) -> Slot {
        Slot::new(number).unwrap()
    }

    #[test]
    fn keys_are_frozen() {
        let hex = |key: Vec<u8>| key.iter().map(|b| format!("{b:02x}")).collect::<String>();
        let (inode, namespace) = (InodeId::new(slot(0x0102), 5), NamespaceId::new(slot(0x0304), 7));
        assert_eq!(hex(of_namespace(namespace)), "03046e000000000007");
        assert_eq!(hex(of_name(slot(1), &NamespaceName::parse("ab").unwrap())), "00016d6162");
        assert_eq!(hex(of_dirent(inode, "ab")), "0102640000000000056162");
        assert_eq!(hex(of_inode(inode)), "010269000000000005");
        assert_eq!(hex(of_version(inode, VersionId(1))), "010276000000000005fffffffffffffffe");
        assert_eq!(hex(of_record(namespace, Seq(3))), "03046a0000000000070000000000000003");
        assert_eq!(hex(of_removed(namespace, Seq(1))), "030474000000000007fffffffffffffffe");
        assert_eq!(hex(of_removed_path(namespace, "/a", Seq(1))), "0304750000000000072f6100fffffffffffffffe");
        let request = format!("030472000000000007{}6162", "09".repeat(16));
        assert_eq!(hex(of_request(namespace, RequestId([9; 16]), "ab")), request);
        assert_eq!(hex(of_answer(0x0102)), "ffff650000000000000102");
        assert_eq!(hex(of_answers()), "ffff61");
        assert_eq!(hex(of_released()), "ffff4c");
        assert_eq!(hex(of_fence()), "ffff46");
        assert_eq!(hex(of_id_floor()), "ffff34");
        assert_eq!(hex(of_inode_count(slot(0x0102))), "010263");
        assert_eq!(hex(of_namespace_count(slot(0x0102))), "01026b");
    }

    /// Checks which of the keys are in a range.
    #[track_caller]
    fn check((start, end): (Vec<u8>, Vec<u8>), keys: &[Vec<u8>], want: &[bool]) {
        let found = keys.iter().map(|key| start <= *key && (end.is_empty() || *key < end));
        assert_eq!(found.collect::<Vec<_>>(), want);
    }

    #[test]
    fn ranges_hold_exactly_the_requested_keys() {
        let name = |name| Name::parse(name).unwrap();
        let inode = |count| InodeId::new(slot(9), count);
        let dir = inode(7);
        let entries = [
            of_dirent(inode(6), "z"),
            of_dirent(dir, "a"),
            of_dirent(dir, "a\u{1}"),
            of_dirent(dir, "ab"),
            of_dirent(dir, "b"),
            of_dirent(inode(8), "a"),
        ];
        check(dirents(dir, None), &entries, &[false, true, true, true, true, false]);
        check(dirents(dir, Some(&name("a"))), &entries, &[false, false, true, true, true, false]);
        check(dirents(dir, Some(&name("zz"))), &entries, &[false; 6]);
        check(dirents_before(dir, &name("ab")), &entries, &[false, true, true, false, false, false]);

        let kept = [
            of_version(inode(6), VersionId(1)),
            of_version(dir, VersionId(u64::MAX)),
            of_version(dir, VersionId(5)),
            of_version(dir, VersionId(1)),
            of_version(inode(8), VersionId(9)),
        ];
        check(versions(dir, None), &kept, &[false, true, true, true, false]);
        check(versions(dir, Some(VersionId(6))), &kept, &[false, false, true, true, false]);
        check(versions(dir, Some(VersionId(5))), &kept, &[false, false, false, true, false]);
        check(versions(dir, Some(VersionId(1))), &kept, &[false; 5]);
        check(versions(dir, Some(VersionId(0))), &kept, &[false; 5]);

        let (here, there) = (NamespaceId::new(slot(9), 3), NamespaceId::new(slot(9), 2));
        let trash = [
            of_removed_path(there, "/a", Seq(1)),
            of_removed_path(here, "/a", Seq(9)),
            of_removed_path(here, "/a", Seq(1)),
            of_removed_path(here, "/a/b", Seq(1)),
            of_removed_path(here, "/ab", Seq(1)),
        ];
        check(removed_from(here, "/a"), &trash, &[false, true, true, false, false]);
        assert!(trash[1] < trash[2], "the most recently removed sorts first");
        let trash = [of_removed(there, Seq(1)), of_removed(here, Seq(9)), of_removed(here, Seq(1))];
        check(removed_before(here, None), &trash, &[false, true, true]);
        check(removed_before(here, Some(Seq(9))), &trash, &[false, false, true]);
        check(removed_before(here, Some(Seq(1))), &trash, &[false; 3]);
    }

    #[test]
    fn keys_decode_to_their_components() {
        let inode = InodeId::new(slot(9), 1);
        assert_eq!(dirent_name(&of_dirent(inode, "näme")), Some("näme"));
        assert_eq!(version_of(&of_version(inode, VersionId(77))), Some(VersionId(77)));
        assert_eq!(file_of(&of_version(inode, VersionId(77))), Some(inode));
        let namespace = NamespaceId::new(slot(0x3fff), (1 << 48) - 1);
        assert_eq!(removed_of(&of_removed(namespace, Seq(7))), Some(Seq(7)));
        assert_eq!(removed_path_of(&of_removed_path(namespace, "/a", Seq(7))), Some(Seq(7)));
        assert_eq!(namespace_of(&of_namespace(namespace)), Some(namespace));
        assert_eq!(namespace_of(&of_inode(inode)), None);
        for bad in [&b""[..], b"\0\0d", b"\0\0d123456\xff"] {
            assert_eq!((dirent_name(bad), version_of(bad), removed_of(bad)), (None, None, None));
            assert_eq!((namespace_of(bad), file_of(bad)), (None, None));
        }
    }
}
