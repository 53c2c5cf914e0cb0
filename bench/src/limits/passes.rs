//! The passes over each byte that a put or a get through S3 cannot do without, each measured alone.
//!
//! Arithmetic works on chunks that are in the processor's cache, so the sums are lower bounds.

use std::hint::black_box;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::Path;

use bytes::{Bytes, BytesMut};
use chunk::compress::{Stored, is_promising};
use chunk::erasure::{Stripe, self_test};
use chunk::sealed::{SealKey, open_in_place, seal};
use chunk::split::SplitRule;
use crc_fast::CrcAlgorithm;
use env::process::cpu_seconds_of_thread;
use env::{Disk, OpenMode};
use etag::BodyMd5;
use types::limits::MIB;
use types::{ChunkId, Error, KeyId, Profile, Result, TenantId};

use super::{AMPLIFICATION, disk};
use crate::context::Bench;
use crate::data::noise;
use crate::figure::Figure;

/// The size of a part of a multipart upload.
const PART_SIZE: usize = 8 * MIB;
/// Uploads whose MD5 is computed together.
const UPLOAD_COUNT: usize = 32;
const ID: ChunkId = ChunkId([0; 32]);

/// A pass's name and its CPU seconds per GB in one run.
type Cost = (&'static str, f64);

/// Each pass of a put and their sum, then the same for a get.
pub async fn measure(bench: &Bench) -> Result<Vec<Figure>> {
    let (mut puts, mut gets) = (Vec::new(), Vec::new());
    for written in disk::measure_cpu(bench).await? {
        let (disk, path, size) =
            (bench.env.disk.clone(), bench.scratch.join("passes"), bench.plan.probe_size);
        let (mut put, get) = env::task::blocking(move || measure_once(&*disk, &path, size as usize)).await?;
        put.push(("write and sync the shards", AMPLIFICATION * written));
        puts.push(put);
        gets.push(get);
    }
    Ok([figures("put", &puts), figures("get", &gets)].concat())
}

fn figures(verb: &str, runs: &[Vec<Cost>]) -> Vec<Figure> {
    let figure = |what: &str, samples| Figure::new(format!("{verb}: {what}"), "core-s/GB", samples);
    let each = runs[0].iter().enumerate();
    let each = each.map(|(at, (what, _))| figure(what, runs.iter().map(|run| run[at].1).collect()));
    let sums = runs.iter().map(|run| run.iter().map(|(_, cost)| cost).sum()).collect();
    each.chain([figure("all passes", sums)]).collect()
}

/// CPU seconds of this thread per GB, for work on `size` bytes.
fn cost(size: usize, work: impl FnOnce() -> Result<()>) -> Result<f64> {
    let start = cpu_seconds_of_thread();
    work()?;
    Ok((cpu_seconds_of_thread() - start) * 1e9 / size as f64)
}

fn measure_once(disk: &dyn Disk, path: &Path, size: usize) -> Result<(Vec<Cost>, Vec<Cost>)> {
    let (part, rule) = (noise("passes", PART_SIZE), SplitRule::for_size(PART_SIZE as u64));
    let chunk = part.slice(..PART_SIZE / rule.split(part.clone()).count());
    let count = size / chunk.len();
    let each = |work: &dyn Fn()| {
        cost(size, || {
            (0..count).for_each(|_| work());
            Ok(())
        })
    };
    let key = SealKey { tenant: TenantId::FIRST, id: KeyId(1), secret: [7; 32] };
    let (stored, stripe) = (Stored::as_is(chunk.clone()), Stripe::new(Profile { k: 4, m: 2 }, self_test()?)?);
    let sealed = seal(&key, &ID, &stored);
    let (send, receive) = socket(&chunk, count)?;
    let split = cost(size, || {
        (0..size / PART_SIZE).for_each(|_| _ = black_box(rule.split(part.clone()).count()));
        Ok(())
    });
    let put = vec![
        ("receive", receive),
        ("MD5, for the ETag", md5(&chunk, count)?),
        ("CRC-64, for S3", each(&|| _ = black_box(crc_fast::checksum(CrcAlgorithm::Crc64Nvme, &chunk)))?),
        ("find the chunks", split?),
        ("BLAKE3, twice", each(&|| _ = black_box((chunk::chunk_id(&chunk), chunk::possession(&chunk))))?),
        ("try to compress", each(&|| _ = black_box(is_promising(&chunk)))?),
        ("encrypt", each(&|| _ = black_box(seal(&key, &ID, &stored)))?),
        ("encode 4+2", each(&|| _ = black_box(stripe.encode(&sealed)))?),
        ("CRC-32 of the shards", AMPLIFICATION * each(&|| _ = black_box(crc32fast::hash(&chunk)))?),
    ];
    // Decryption uses its input up, and the copy is not a required pass.
    let copy = each(&|| _ = black_box(sealed.to_vec()))?;
    let decrypt = each(&|| _ = black_box(open_in_place(&key, &ID, &mut sealed.to_vec(), 0)))? - copy;
    let read = read(disk, path, &chunk, count)?;
    Ok((put, vec![("read from the page cache", read), ("decrypt", decrypt.max(0.0)), ("send", send)]))
}

fn md5(chunk: &Bytes, count: usize) -> Result<f64> {
    cost(count * chunk.len(), || {
        let mut bodies = Vec::from_iter(std::iter::repeat_with(BodyMd5::default).take(UPLOAD_COUNT));
        (0..count).for_each(|number| bodies[number % UPLOAD_COUNT].update(chunk.clone()));
        bodies.into_iter().for_each(|body| _ = black_box(body.finalize()));
        Ok(())
    })
}

fn read(disk: &dyn Disk, path: &Path, chunk: &Bytes, count: usize) -> Result<f64> {
    let (file, mut buffer) = (disk.open(path, OpenMode::CreateNew)?, BytesMut::new());
    file.write_at(&vec![&chunk[..]; count], 0)?;
    let read = cost(count * chunk.len(), || {
        for number in 0..count {
            buffer.clear();
            file.read_append_exact(&mut buffer, chunk.len(), (number * chunk.len()) as u64)?;
        }
        Ok(())
    });
    disk.remove_file(path)?;
    read
}

/// What each end of a TCP connection on loopback pays.
fn socket(chunk: &Bytes, count: usize) -> Result<(f64, f64)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let (mut sender, size) = (TcpStream::connect(listener.local_addr()?)?, count * chunk.len());
    let (mut receiver, mut buffer) = (listener.accept()?.0, vec![0; chunk.len()]);
    let receive = move || cost(size, || Ok((0..count).try_for_each(|_| receiver.read_exact(&mut buffer))?));
    let receiving = env::task::thread("socket probe", receive);
    let sent = cost(size, || Ok((0..count).try_for_each(|_| sender.write_all(chunk))?))?;
    Ok((sent, receiving.join().map_err(|_| Error::internal("the socket probe panicked"))??))
}
