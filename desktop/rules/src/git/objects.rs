//! Reads commits, trees and tags from loose objects and packs (gitformat-pack(5)).

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use miniz_oxide::inflate::decompress_to_vec_zlib_with_limit;
use serde::{Deserialize, Serialize};
use types::{Error, Result, hex};

use super::files::{GitFiles, damaged, read};
use crate::limits::{GIT_DELTA_COUNT_MAX, GIT_OBJECT_SIZE_MAX};

/// The mode of a subdirectory in a tree.
pub const TREE_MODE: u32 = 0o40000;
/// The mode of a submodule, whose commit is in another repository.
pub const GITLINK_MODE: u32 = 0o160000;

const PACK_INDEX_MAGIC: &[u8; 8] = b"\xfftOc\0\0\0\x02";
/// Where a pack's index has its ids, after the magic and a count for each first byte.
const IDS_OFFSET: usize = 8 + 256 * 4;

/// The SHA-1 or SHA-256 hash that names an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ObjectId([u8; 32], u8);

impl ObjectId {
    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let mut id = Self([0; 32], bytes.len() as u8);
        matches!(bytes.len(), 20 | 32).then(|| id.0[..bytes.len()].copy_from_slice(bytes)).map(|()| id)
    }

    /// `None` also for the zeros that stand for no object.
    pub(super) fn parse(text: &[u8]) -> Option<Self> {
        let digit = |byte: &u8| char::from(*byte).to_digit(16);
        let bytes = text.chunks(2).map(|pair| Some((digit(&pair[0])? << 4 | digit(pair.get(1)?)?) as u8));
        Self::from_bytes(&bytes.collect::<Option<Vec<u8>>>()?).filter(|id| id.0 != [0; 32])
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.0[..usize::from(self.1).min(self.0.len())]
    }
}

impl fmt::Display for ObjectId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex(self.bytes()))
    }
}

/// The kinds of object, by their numbers in a pack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObjectKind {
    Commit = 1,
    Tree = 2,
    Blob = 3,
    Tag = 4,
}

const KINDS: [(ObjectKind, &str); 4] = [
    (ObjectKind::Commit, "commit "),
    (ObjectKind::Tree, "tree "),
    (ObjectKind::Blob, "blob "),
    (ObjectKind::Tag, "tag "),
];

/// The file that lists the repositories from which one borrows objects.
pub const ALTERNATES: &str = "objects/info/alternates";

/// An object's kind and content.
pub type Object = Arc<(ObjectKind, Vec<u8>)>;

/// A pack, by its number, and an offset in it.
type PackPlace = (usize, u64);

struct Pack {
    /// Its path without an extension.
    stem: String,
    /// For each first byte, the number of ids up to and including those that begin with it.
    counts: Vec<u64>,
    /// The ids that begin with a byte, once they have been read.
    buckets: BTreeMap<u8, Vec<u8>>,
}

/// The objects of a repository, as they were when it was opened.
pub struct Objects<'a> {
    files: &'a dyn GitFiles,
    id_size: usize,
    packs: Vec<Pack>,
    loose: BTreeMap<u8, BTreeSet<String>>,
    /// The bases of deltas.
    cache: BTreeMap<PackPlace, Object>,
    cache_size: usize,
}

impl<'a> Objects<'a> {
    /// Opens the objects of a repository whose ids have this size.
    pub async fn open(files: &'a dyn GitFiles, id_size: usize) -> Result<Self> {
        let names = BTreeSet::from_iter(files.list("objects/pack").await?.into_iter().map(|(name, _)| name));
        let mut packs = Vec::new();
        for stem in
            names.iter().filter_map(|name| name.strip_suffix(".pack")).filter(|stem| !stem.starts_with('.'))
        {
            let stem = format!("objects/pack/{stem}");
            let Some(head) = files.read_at(&format!("{stem}.idx"), 0, IDS_OFFSET).await? else { continue };
            let counts = head.strip_prefix(PACK_INDEX_MAGIC).unwrap_or_default().as_chunks().0.iter();
            let counts = Vec::from_iter(counts.map(|count| u64::from(u32::from_be_bytes(*count))));
            if counts.len() != 256 || !counts.is_sorted() {
                return Err(damaged("the index of a pack"));
            }
            packs.push(Pack { stem, counts, buckets: BTreeMap::new() });
        }
        Ok(Self { files, id_size, packs, loose: BTreeMap::new(), cache: BTreeMap::new(), cache_size: 0 })
    }

    /// The files that hold an object: a loose one's path, and each pack's without its extension.
    pub async fn holders(&mut self, id: ObjectId) -> Result<Vec<String>> {
        let mut found = Vec::new();
        for pack in 0..self.packs.len() {
            found.extend(self.position(pack, id).await?.map(|_| self.packs[pack].stem.clone()));
        }
        let (path, first) = (loose_path(id), id.0[0]);
        let (dir, name) = path.rsplit_once('/').unwrap_or_default();
        if !self.loose.contains_key(&first) {
            self.loose.insert(first, self.files.list(dir).await?.into_iter().map(|(name, _)| name).collect());
        }
        found.extend(self.loose[&first].contains(name).then(|| path.clone()));
        Ok(found)
    }

    /// The objects in one of the files that [`Self::holders`] names.
    pub async fn held_by(&mut self, holder: &str) -> Result<Vec<ObjectId>> {
        let Some(pack) = self.packs.iter().position(|pack| pack.stem == holder) else {
            let digits = holder.strip_prefix("objects/").unwrap_or_default().replace('/', "");
            return Ok(Vec::from_iter(ObjectId::parse(digits.as_bytes())));
        };
        let (id_size, mut ids) = (self.id_size, Vec::new());
        for first in 0..=u8::MAX {
            ids.extend(self.bucket(pack, first).await?.chunks(id_size).filter_map(ObjectId::from_bytes));
        }
        Ok(ids)
    }

    /// `NotFound` if the repository lacks it.
    pub async fn read(&mut self, id: ObjectId) -> Result<Object> {
        if let Some(place) = self.find(id).await? {
            return self.read_packed(place).await;
        }
        let Some(packed) = read(self.files, &loose_path(id), GIT_OBJECT_SIZE_MAX).await? else {
            return Err(Error::not_found(match self.files.read_at(ALTERNATES, 0, 0).await? {
                Some(_) => format!(
                    "this repository borrows objects from another: on the device that made it, run `git repack -a` and delete {ALTERNATES}"
                ),
                None => format!("it is waiting for Git's object {id}, which has not arrived"),
            }));
        };
        let bytes = inflate(&packed, GIT_OBJECT_SIZE_MAX)?;
        let kind = KINDS.iter().find(|(_, name)| bytes.starts_with(name.as_bytes()));
        let ((kind, _), end) =
            kind.zip(bytes.iter().position(|byte| *byte == 0)).ok_or_else(|| damaged("an object"))?;
        Ok(Arc::new((*kind, bytes[end + 1..].to_vec())))
    }

    async fn bucket(&mut self, pack: usize, first: u8) -> Result<&[u8]> {
        let Pack { stem, counts, buckets } = &mut self.packs[pack];
        if let Entry::Vacant(bucket) = buckets.entry(first) {
            let (start, size) = (start_of(counts, first), self.id_size as u64);
            let count =
                ((counts[usize::from(first)] - start) * size).min(GIT_OBJECT_SIZE_MAX as u64) as usize;
            let ids =
                self.files.read_at(&format!("{stem}.idx"), IDS_OFFSET as u64 + start * size, count).await?;
            bucket.insert(ids.ok_or_else(repacked)?);
        }
        Ok(&buckets[&first])
    }

    /// An object's number in a pack's index.
    async fn position(&mut self, pack: usize, id: ObjectId) -> Result<Option<u64>> {
        let (size, start) = (self.id_size, start_of(&self.packs[pack].counts, id.0[0]));
        let ids = self.bucket(pack, id.0[0]).await?;
        let (mut low, mut high) = (0, ids.len() / size);
        while low < high {
            let middle = low + (high - low) / 2;
            match ids[middle * size..][..size].cmp(id.bytes()) {
                std::cmp::Ordering::Less => low = middle + 1,
                std::cmp::Ordering::Greater => high = middle,
                std::cmp::Ordering::Equal => return Ok(Some(start + middle as u64)),
            }
        }
        Ok(None)
    }

    async fn find(&mut self, id: ObjectId) -> Result<Option<PackPlace>> {
        for pack in 0..self.packs.len() {
            let Some(position) = self.position(pack, id).await? else { continue };
            let (index, count) = (format!("{}.idx", self.packs[pack].stem), self.packs[pack].counts[255]);
            // The ids are followed by checksums, offsets, and the offsets that need more than 31 bits.
            let offsets = IDS_OFFSET as u64 + count * (self.id_size as u64 + 4);
            let mut offset = self.number(&index, offsets + 4 * position, 4).await?;
            if offset >> 31 == 1 {
                offset = self.number(&index, offsets + 4 * count + 8 * (offset & 0x7fff_ffff), 8).await?;
            }
            return Ok(Some((pack, offset)));
        }
        Ok(None)
    }

    async fn number(&self, path: &str, offset: u64, size: usize) -> Result<u64> {
        let bytes = self.files.read_at(path, offset, size).await?.ok_or_else(repacked)?;
        Ok(bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    async fn read_packed(&mut self, mut place: PackPlace) -> Result<Object> {
        let (mut deltas, mut delta_size, bad) = (Vec::new(), 0, || damaged("a pack"));
        let mut object = loop {
            if let Some(object) = self.cache.get(&place) {
                break object.clone();
            }
            let path = format!("{}.pack", self.packs[place.0].stem);
            let head = self.files.read_at(&path, place.1, 64).await?.ok_or_else(repacked)?;
            let (first, mut rest) = head.split_first().ok_or_else(bad)?;
            let high = if first & 0x80 == 0 { 0 } else { little_endian(&mut rest).ok_or_else(bad)? };
            let size = high.checked_mul(16).ok_or_else(bad)? | usize::from(first & 15);
            let base = match first >> 4 & 7 {
                6 => Some((
                    place.0,
                    distance(&mut rest).and_then(|back| place.1.checked_sub(back as u64)).ok_or_else(bad)?,
                )),
                7 => {
                    let id = rest.split_off(..self.id_size).and_then(ObjectId::from_bytes).ok_or_else(bad)?;
                    Some(self.find(id).await?.ok_or_else(bad)?)
                }
                _ => None,
            };
            delta_size = size.saturating_add(delta_size);
            if delta_size > GIT_OBJECT_SIZE_MAX || deltas.len() > GIT_DELTA_COUNT_MAX {
                return Err(Error::invalid("one of Git's objects is too large to sync safely"));
            }
            // Only inflating shows where it ends, and compression adds little.
            let start = place.1.saturating_add((head.len() - rest.len()) as u64);
            let packed =
                self.files.read_at(&path, start, size + size / 8 + 128).await?.ok_or_else(repacked)?;
            let bytes = inflate(&packed, size + 1)?;
            let Some(base) = base else {
                let (kind, _) =
                    KINDS.iter().find(|(kind, _)| *kind as u8 == first >> 4 & 7).ok_or_else(bad)?;
                break self.remember(place, *kind, bytes);
            };
            deltas.push((std::mem::replace(&mut place, base), bytes));
        };
        for (place, delta) in deltas.into_iter().rev() {
            object = self.remember(place, object.0, apply_delta(&object.1, &delta).ok_or_else(bad)?);
        }
        Ok(object)
    }

    fn remember(&mut self, place: PackPlace, kind: ObjectKind, bytes: Vec<u8>) -> Object {
        if self.cache_size > GIT_OBJECT_SIZE_MAX {
            (self.cache, self.cache_size) = Default::default();
        }
        self.cache_size += bytes.len();
        self.cache.entry(place).or_insert(Arc::new((kind, bytes))).clone()
    }
}

/// The ids in the header lines of a commit or tag that begin with a word, such as `parent `.
pub fn linked(object: &[u8], word: &str) -> Vec<ObjectId> {
    let header = object.split(|byte| *byte == b'\n').take_while(|line| !line.is_empty());
    header.filter_map(|line| ObjectId::parse(line.strip_prefix(word.as_bytes())?)).collect()
}

/// The modes and ids of a tree's entries, by name.
pub fn tree_entries(mut tree: &[u8], id_size: usize) -> Option<BTreeMap<Vec<u8>, (u32, ObjectId)>> {
    let mut entries = BTreeMap::new();
    while !tree.is_empty() {
        let mode = until(&mut tree, b' ')?;
        let (mode, name) = (u32::from_str_radix(str::from_utf8(mode).ok()?, 8).ok()?, until(&mut tree, 0)?);
        entries.insert(name.to_vec(), (mode, ObjectId::from_bytes(tree.split_off(..id_size)?)?));
    }
    Some(entries)
}

/// The object that a delta makes of its base.
pub fn apply_delta(base: &[u8], mut delta: &[u8]) -> Option<Vec<u8>> {
    little_endian(&mut delta).filter(|size| *size == base.len())?;
    let (size, mut result) =
        (little_endian(&mut delta).filter(|size| *size <= GIT_OBJECT_SIZE_MAX)?, Vec::new());
    while let Some(&command) = delta.split_off_first().filter(|_| result.len() <= size) {
        if command & 0x80 == 0 {
            result.extend(delta.split_off(..usize::from(command))?);
            continue;
        }
        let mut fields = [0; 8];
        for (bit, field) in fields.iter_mut().enumerate().take(7) {
            *field = if command >> bit & 1 == 1 { *delta.split_off_first()? } else { 0 };
        }
        let fields = u64::from_le_bytes(fields);
        let count = if fields >> 32 == 0 { 0x10000 } else { (fields >> 32) as usize };
        result.extend(base.get(fields as u32 as usize..)?.get(..count)?);
    }
    (result.len() == size).then_some(result)
}

/// Takes the bytes before a separator, and drops that.
pub fn until<'a>(bytes: &mut &'a [u8], separator: u8) -> Option<&'a [u8]> {
    let end = bytes.iter().position(|byte| *byte == separator)?;
    bytes.split_off(..=end).map(|taken| &taken[..end])
}

/// Takes a number in the form of a delta's distance from its base, which the index uses too.
pub fn distance(bytes: &mut &[u8]) -> Option<usize> {
    let mut number = 0_usize;
    loop {
        let byte = bytes.split_off_first()?;
        number |= usize::from(byte & 0x7f);
        if byte & 0x80 == 0 {
            return Some(number);
        }
        number = number.checked_add(1)?.checked_mul(128)?;
    }
}

fn little_endian(bytes: &mut &[u8]) -> Option<usize> {
    let mut number = 0;
    for shift in (0..usize::BITS - 7).step_by(7) {
        let byte = bytes.split_off_first()?;
        number |= usize::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(number);
        }
    }
    None
}

fn start_of(counts: &[u64], first: u8) -> u64 {
    first.checked_sub(1).map_or(0, |before| counts[usize::from(before)])
}

fn loose_path(id: ObjectId) -> String {
    let digits = id.to_string();
    format!("objects/{}/{}", &digits[..2], &digits[2..])
}

fn inflate(packed: &[u8], size_max: usize) -> Result<Vec<u8>> {
    decompress_to_vec_zlib_with_limit(packed, size_max).map_err(|_| damaged("an object"))
}

fn repacked() -> Error {
    Error::conflict("Git is repacking its objects")
}
