//! Reads the bytes of a version, and fails before their end unless they are what the source says.

use std::collections::BTreeMap;
use std::path::{Component, Path as LocalPath, PathBuf};
use std::sync::{Arc, Mutex};

use backup::{BucketReader, ObjectName};
use bytes::{Bytes, BytesMut};
use env::task::blocking;
use env::{Disk, Env, FileKind, Metadata, OpenMode};
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use md5::{Digest as _, Md5};
use sha2::Sha256;
use tokio::sync::{Semaphore, SemaphorePermit};
use types::{Error, Nanos, Result, printable};

use crate::limits::{CONTENT_SIZE_MAX, CONTENT_WEIGHT_MIN, RANGE_SIZE, READ_SIZE};
use crate::record::SourceVersion;

pub type Pieces<'a> = BoxStream<'a, Result<Bytes>>;

#[derive(Debug)]
pub struct Contents {
    env: Env,
    base: PathBuf,
    /// They give access to buckets.
    variables: Vec<(String, String)>,
    buckets: Mutex<BTreeMap<String, Arc<BucketReader>>>,
    room: Semaphore,
}

impl Contents {
    pub fn new(env: Env, base: PathBuf, variables: Vec<(String, String)>) -> Self {
        Self { env, base, variables, buckets: Mutex::default(), room: Semaphore::new(CONTENT_SIZE_MAX) }
    }

    /// Waits until there is memory for reading a version.
    pub async fn room_for(&self, size: u64) -> SemaphorePermit<'_> {
        let weight = size.clamp(CONTENT_WEIGHT_MIN, RANGE_SIZE) as u32;
        self.room.acquire_many(weight).await.expect("the semaphore is never closed")
    }

    /// The state of a version's local file, unless a checksum stands for its content or it is gone.
    pub async fn local_state(&self, version: &SourceVersion) -> Option<Metadata> {
        if version.found.is_some() || version.sha256.is_some() {
            return version.found;
        }
        let (disk, whole) = (self.env.disk.clone(), self.base.join(version.path.as_ref()?));
        blocking(move || Ok(disk.metadata(&whole)?)).await.ok()
    }

    pub fn read<'a>(&'a self, version: &'a SourceVersion) -> Pieces<'a> {
        let pieces = match &version.path {
            Some(path) => self.read_file(path, version.attributes.as_ref().map(|it| it.modified)),
            None => {
                let objects =
                    Vec::from_iter(version.objects.iter().flatten().map(|url| self.read_object(url)));
                stream::iter(objects).flatten().boxed()
            }
        };
        let name =
            version.objects.iter().flatten().next().map(printable).or(version.path.as_ref().map(printable));
        checked(
            pieces,
            version.size,
            version.sha256.as_deref().map(|sum| (Hasher::Sha256(Sha256::new()), sum)),
            name,
        )
    }

    /// Reads a version of an object, given its size and its ETag.
    pub fn read_version<'a>(
        &self,
        bucket: &Arc<BucketReader>,
        name: ObjectName<'a>,
        (size, etag): &'a (u64, String),
        is_md5: bool,
    ) -> Pieces<'a> {
        let pieces = read_ranges(bucket.clone(), name, Some(etag.clone()));
        checked(pieces, *size, is_md5.then(|| (Hasher::Md5(Md5::new()), etag.as_str())), None)
    }

    fn read_file(&self, path: &LocalPath, listed: Option<Nanos>) -> Pieces<'static> {
        let (disk, base, path) = (self.env.disk.clone(), self.base.clone(), path.to_owned());
        let name = listed.is_none().then(|| printable(&path));
        let next = move |open: Option<Option<LocalFile>>| {
            let (disk, base, path) = (disk.clone(), base.clone(), path.clone());
            async move {
                let Some(open) = open else { return Ok(None) };
                let read = move || {
                    let mut file = open.map_or_else(|| LocalFile::open(&*disk, &base, &path, listed), Ok)?;
                    let piece = file.read()?;
                    Ok(Some((piece, (file.offset < file.size).then_some(Some(file)))))
                };
                blocking(read).await
            }
        };
        let named = move |e: Error| name.iter().fold(e, Error::context);
        stream::try_unfold(Some(None), next).map_err(named).boxed()
    }

    fn read_object<'a>(&'a self, url: &'a str) -> Pieces<'a> {
        let open = || {
            let parts = url.strip_prefix("s3://").and_then(|rest| rest.split_once('/'));
            let (bucket, key) = parts.ok_or_else(|| Error::invalid("write an object as s3://BUCKET/KEY"))?;
            Ok(read_ranges(self.bucket(bucket)?, (key, None), None))
        };
        let opened: Result<Pieces<'a>> = open();
        stream::iter([opened]).try_flatten().map_err(move |e| e.context(printable(url))).boxed()
    }

    pub fn bucket(&self, name: &str) -> Result<Arc<BucketReader>> {
        let mut buckets = self.buckets.lock().expect("lock poisoned");
        if !buckets.contains_key(name) {
            buckets.insert(name.to_owned(), Arc::new(BucketReader::open(&self.env, name, &self.variables)?));
        }
        Ok(buckets[name].clone())
    }
}

struct LocalFile {
    file: Arc<dyn env::File>,
    size: u64,
    modified: Nanos,
    offset: u64,
}

impl LocalFile {
    /// Opens only what lies below `base`.
    fn open(disk: &dyn Disk, base: &LocalPath, path: &LocalPath, listed: Option<Nanos>) -> Result<Self> {
        let mut whole = base.to_owned();
        for part in path.components().filter(|part| *part != Component::CurDir) {
            whole.push(part);
            if !matches!(part, Component::Normal(_)) || disk.metadata(&whole)?.kind == FileKind::Symlink {
                return Err(Error::invalid(
                    "a path must stay inside the source's directory, without symbolic links",
                ));
            }
        }
        let file = disk.open(&whole, OpenMode::ReadEntry)?;
        match file.metadata()? {
            found if !found.is_file() => Err(Error::invalid("it is not a file")),
            found => {
                Ok(Self { file, size: found.size, modified: listed.unwrap_or(found.modified), offset: 0 })
            }
        }
    }

    fn read(&mut self) -> Result<Bytes> {
        let (size, mut piece) = ((self.size - self.offset).min(READ_SIZE as u64), BytesMut::new());
        let read = self.file.read_append_exact(&mut piece, size as usize, self.offset);
        self.offset += size;
        if self.file.metadata().map(|now| (now.size, now.modified))? != (self.size, self.modified) {
            return Err(changed());
        }
        Ok(read.map(|()| piece.freeze())?)
    }
}

fn changed() -> Error {
    Error::conflict("it has changed while it was read: the next pass takes it")
}

/// Every range must have the ETag that is given, or else that of the first.
fn read_ranges(bucket: Arc<BucketReader>, name: ObjectName<'_>, etag: Option<String>) -> Pieces<'_> {
    let next = move |at: Option<(u64, Option<String>)>| {
        let bucket = bucket.clone();
        async move {
            let Some((offset, etag)) = at else { return Ok(None) };
            let part = bucket.read(name, offset..offset + RANGE_SIZE).await?;
            let found = part.tag.map(|tag| tag.trim_matches('"').to_owned());
            if (etag.is_some() && found != etag) || (offset > 0 && part.bytes.is_empty()) {
                return Err(changed());
            }
            let end = offset + part.bytes.len() as u64;
            Ok(Some((part.bytes, (end < part.size).then_some((end, found)))))
        }
    };
    stream::try_unfold(Some((0, etag)), next).boxed()
}

enum Hasher {
    Md5(Md5),
    Sha256(Sha256),
}

impl Hasher {
    fn update(&mut self, piece: &[u8]) {
        match self {
            Self::Md5(hasher) => hasher.update(piece),
            Self::Sha256(hasher) => hasher.update(piece),
        }
    }

    /// Its name, and the checksum in hexadecimal.
    fn finish(self) -> (&'static str, String) {
        match self {
            Self::Md5(hasher) => ("MD5", types::hex(hasher.finalize())),
            Self::Sha256(hasher) => ("SHA-256", types::hex(hasher.finalize())),
        }
    }
}

/// `sum` has the checksum that the source gives, and `place` says where the content is.
fn checked<'a>(
    pieces: Pieces<'a>,
    whole: u64,
    sum: Option<(Hasher, &'a str)>,
    place: Option<String>,
) -> Pieces<'a> {
    type State<'a> = (Pieces<'a>, u64, Option<(Hasher, &'a str)>, Option<String>);
    let next = move |(mut pieces, size, mut sum, place): State<'a>| async move {
        let piece = pieces.try_next().await?;
        let size = size + piece.as_ref().map_or(0, |piece| piece.len() as u64);
        let altered = |what: String| {
            let error = Error::corrupt(format!("its content {what}: repair it, or leave this version out"));
            place.iter().fold(error, Error::context)
        };
        if size > whole || (piece.is_none() && size < whole) {
            return Err(altered(format!("does not have {whole} bytes")));
        }
        if let Some(piece) = piece {
            sum.iter_mut().for_each(|(hasher, _)| hasher.update(&piece));
            return Ok(Some((piece, (pieces, size, sum, place))));
        }
        match sum.map(|(hasher, said)| (hasher.finish(), said)) {
            Some(((name, found), said)) if !found.eq_ignore_ascii_case(said) => {
                Err(altered(format!("has another {name}")))
            }
            _ => Ok(None),
        }
    };
    stream::try_unfold((pieces, 0, sum, place), next).boxed()
}
