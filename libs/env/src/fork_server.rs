//! A copy of this program that forks one process per job, which is much cheaper than starting the program.
//!
//! Owns: the lifecycle of these processes. A job's process group and scratch directory go when the job ends or its
//! caller goes away.
//! Knows nothing of: job contents, job confinement.
//!
//! The caller sends one end of a new socket pair for each job, and gets the job's wait status back. Requests and replies
//! use that pair, so no job finds another's data in its memory or on its socket.

use std::io::{self, IoSlice, IoSliceMut, Write};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use bytes::Bytes;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer, SendAncillaryMessage,
    SendFlags,
};
use rustix::process::{self as system, Pid, Signal, WaitOptions};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::converter::ScratchDirectory;
use crate::process;

/// By default the allocator maps memory a gigabyte at a time, which would count against a job's limit unused.
const SMALL_ARENAS: (&str, &str) = ("MIMALLOC_ARENA_RESERVE", "32MiB");

/// The caller's handle. Dropping it ends the server and its job.
#[derive(Debug)]
pub struct ForkServer {
    control: tokio::net::UnixStream,
}

impl ForkServer {
    /// Starts this program with `argument`, upon which it must call [`prepare`] and [`serve`]. It inherits no
    /// environment variables.
    pub fn start(argument: &str) -> io::Result<Self> {
        let (ours, theirs) = UnixStream::pair()?;
        // Unlike its path, this link still leads to the running version after an upgrade.
        let mut command = tokio::process::Command::new("/proc/self/exe");
        command.arg0(std::env::args_os().next().unwrap_or_default()).arg(argument);
        command.env_clear().envs([SMALL_ARENAS]).current_dir("/").process_group(0);
        command.stdin(OwnedFd::from(theirs)).stdout(Stdio::null()).stderr(Stdio::null());
        let mut child = command.spawn()?;
        tokio::spawn(async move { child.wait().await });
        Ok(Self { control: asynchronous(ours)? })
    }

    /// Whether an idle server is still there.
    pub fn is_alive(&self) -> bool {
        let mut control = [PollFd::new(&self.control, PollFlags::IN)];
        poll(&mut control, Some(&Timespec::default())) == Ok(0)
    }

    /// Runs one job, and returns how it ended and at most `reply_size_max` bytes of its reply. After an error or a
    /// cancellation, drop the server.
    pub async fn run(&mut self, request: &[Bytes], reply_size_max: u64) -> io::Result<(ExitStatus, Vec<u8>)> {
        let (ours, theirs) = UnixStream::pair()?;
        send_socket(&self.control, theirs)?;
        let mut job = asynchronous(ours)?;
        let mut reply = Vec::new();
        // A job that dies breaks the socket, and its status says why.
        let _: io::Result<usize> = async {
            for part in request {
                job.write_all(part).await?;
            }
            (&mut job).take(reply_size_max).read_to_end(&mut reply).await
        }
        .await;
        drop(job);
        Ok((ExitStatus::from_raw(self.control.read_i32_le().await?), reply))
    }
}

/// Gives up inherited descriptors, capabilities and priority. Call it first in the server's `main`.
pub fn prepare(name: &str) -> io::Result<()> {
    crate::memory::tune();
    process::drop_inheritance()?;
    system::setpriority_process(None, 19)?;
    // Both are conveniences: a name for `top`, and to be the first choice when the machine runs out of memory.
    let _ = std::fs::write("/proc/self/comm", name);
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
    Ok(())
}

/// Calls `job` in a new process for each request, one at a time. Returns when the caller is gone or has sent nothing
/// for `idle_max`.
pub fn serve(idle_max: Duration, job: impl Fn(&mut UnixStream) -> io::Result<()>) -> io::Result<()> {
    let mut control = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    control.set_read_timeout(Some(idle_max))?;
    let server = system::getpid();
    while let Some(mut socket) = receive_socket(&control)? {
        // The job holds the writing end, so its death makes the other end readable.
        let (death_reader, death_writer) = io::pipe()?;
        let Some(child) = process::fork()? else {
            drop((control, death_reader));
            let done = catch_unwind(AssertUnwindSafe(|| detach(server).and_then(|()| job(&mut socket))));
            process::exit_now(i32::from(!matches!(done, Ok(Ok(())))));
        };
        drop((socket, death_writer));
        let mut either = [PollFd::new(&death_reader, PollFlags::IN), PollFd::new(&control, PollFlags::IN)];
        let waited = rustix::io::retry_on_intr(|| poll(&mut either, None));
        // The job first, because it may not have made its group yet. Either may be gone already.
        let _ = system::kill_process(child, Signal::KILL);
        let _ = system::kill_process_group(child, Signal::KILL);
        let status = system::waitpid(Some(child), WaitOptions::empty())?.ok_or(io::ErrorKind::NotFound)?.1;
        ScratchDirectory::remove_abandoned();
        waited?;
        control.write_all(&status.as_raw().to_le_bytes())?;
    }
    Ok(())
}

/// Puts a job in a process group of its own, out of reach of the server's socket, and ties it to the server's life.
fn detach(server: Pid) -> io::Result<()> {
    system::setpgid(None, None)?;
    system::set_parent_process_death_signal(Some(Signal::KILL))?;
    if system::getppid() != Some(server) {
        return Err(io::ErrorKind::BrokenPipe.into());
    }
    process::replace_input(std::fs::File::open("/dev/null")?)
}

fn asynchronous(socket: UnixStream) -> io::Result<tokio::net::UnixStream> {
    socket.set_nonblocking(true)?;
    tokio::net::UnixStream::from_std(socket)
}

/// Never blocks: at most one byte is ever in the socket.
fn send_socket(control: impl AsFd, socket: UnixStream) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let sockets = [socket.as_fd()];
    let mut rights = SendAncillaryBuffer::new(&mut space);
    rights.push(SendAncillaryMessage::ScmRights(&sockets));
    rustix::net::sendmsg(control, &[IoSlice::new(&[0])], &mut rights, SendFlags::NOSIGNAL)?;
    Ok(())
}

/// `None` at the end of the stream and after its timeout.
fn receive_socket(control: &UnixStream) -> io::Result<Option<UnixStream>> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut rights = RecvAncillaryBuffer::new(&mut space);
    let received = rustix::io::retry_on_intr(|| {
        rustix::net::recvmsg(control, &mut [IoSliceMut::new(&mut [0])], &mut rights, RecvFlags::CMSG_CLOEXEC)
    });
    match received {
        Ok(_) | Err(rustix::io::Errno::AGAIN) => Ok(rights.drain().find_map(|message| match message {
            RecvAncillaryMessage::ScmRights(mut sockets) => sockets.next().map(UnixStream::from),
            _ => None,
        })),
        Err(error) => Err(error.into()),
    }
}
