//! The worker's side of the sandbox, and the request that it reads.
//!
//! A request is a length, a [`Header`] and the bytes of all extents. The reply is the encoded result. Both sides are
//! always the same binary, so neither has a version.

use std::io::{self, Read, Write};
use std::process::ExitCode;

use bytes::Bytes;
use env::fork_server;
use serde::{Deserialize, Serialize};

use crate::confinement::{Confinement, can_confine_files};
use crate::job::{ExtractError, Extracted, Input, Task};
use crate::limits::WORKER_IDLE_MAX;
use crate::{office, picture};

/// The argument with which a [`Sandbox`](crate::Sandbox) starts its own program, which must then call [`run_worker`].
pub const WORKER_COMMAND: &str = "extract-worker";

/// Why every job fails on a kernel without Landlock, and what to do.
pub const NO_LANDLOCK: &str = "the server decodes no files, because Landlock is not available to confine its decoders: \
    it needs Linux 5.13 or later with Landlock enabled";

#[derive(Serialize, Deserialize)]
struct Header {
    task: Task,
    name: String,
    size: u64,
    /// Offsets and sizes.
    extents: Vec<(u64, usize)>,
    languages: String,
}

pub(crate) fn encode_request(task: Task, input: Input) -> Vec<Bytes> {
    let mut extents: Vec<(u64, usize)> = Vec::new();
    // Joining adjacent extents here saves the job a copy.
    for (offset, bytes) in &input.extents {
        match extents.last_mut() {
            Some((start, size)) if *start + *size as u64 == *offset => *size += bytes.len(),
            _ => extents.push((*offset, bytes.len())),
        }
    }
    let header = Header { task, name: input.name, size: input.size, extents, languages: input.languages };
    let header = postcard::to_vec(&header).expect("plain values can be encoded");
    let framed = [&(header.len() as u32).to_le_bytes()[..], &header].concat();
    std::iter::once(framed.into()).chain(input.extents.into_iter().map(|(_, bytes)| bytes)).collect()
}

/// Serves a [`Sandbox`](crate::Sandbox) until it goes away or stays idle, calling `decode` in a new, confined process
/// for each job. Call it first in `main`, before any thread is started or file opened.
pub fn run_worker(decode: fn(Task, &Input) -> Result<Extracted, ExtractError>) -> ExitCode {
    let prepared = fork_server::prepare(WORKER_COMMAND);
    let _links = picture::prepare_output_links();
    let confinement = prepared.map_err(Into::into).and_then(|()| Confinement::new());
    let has_landlock = can_confine_files();
    let served = fork_server::serve(WORKER_IDLE_MAX, |socket| {
        let (task, input) = read_request(socket)?;
        let confined = match &confinement {
            _ if !has_landlock => Err(ExtractError::MissingTool(NO_LANDLOCK.into())),
            _ if office::is_needed(task, &input) => confine_for_office(input.size).map_err(not_set_up),
            Ok(confinement) => confinement.enter(input.size).map_err(not_set_up),
            Err(error) => Err(not_set_up(error)),
        };
        let result = confined.and_then(|()| decode(task, &input));
        socket.write_all(&postcard::to_vec(&result).map_err(io::Error::other)?)
    });
    if served.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn confine_for_office(input_size: u64) -> Result<(), Box<dyn std::error::Error>> {
    Confinement::for_office(&office::installation()?, office::prepare_scratch()?)?.enter(input_size)
}

fn not_set_up(cause: impl std::fmt::Display) -> ExtractError {
    ExtractError::Crashed(format!("the sandbox could not be set up: {cause}"))
}

fn read_request(socket: &mut impl Read) -> io::Result<(Task, Input)> {
    let mut length = [0; 4];
    socket.read_exact(&mut length)?;
    let mut read = |size: usize| {
        // Unlike `read_exact`, this does not zero the buffer first.
        let mut bytes = Vec::with_capacity(size);
        match socket.take(size as u64).read_to_end(&mut bytes)? == size {
            true => Ok(Bytes::from(bytes)),
            false => Err(io::Error::from(io::ErrorKind::UnexpectedEof)),
        }
    };
    let header = read(u32::from_le_bytes(length) as usize)?;
    let Header { task, name, size, extents, languages } =
        postcard::from_bytes(&header).map_err(io::Error::other)?;
    let extents = extents.into_iter().map(|(offset, size)| Ok((offset, read(size)?)));
    Ok((task, Input { name, size, extents: extents.collect::<io::Result<_>>()?, languages }))
}
