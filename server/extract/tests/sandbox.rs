//! The real sandbox. This program is also its own worker, in which some file names stand for a subverted decoder.

use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::path::Path;
use std::process::ExitCode;

use env::converter::{self, MemoryFile};
use env::process::{self, Signal};
use env::{Env, OpenMode};
use extract::{ExtractError, Extracted, Extractor, FileText, Input, Sandbox, Task, Thumbnail};
use futures::FutureExt;
use futures::future::{LocalBoxFuture, join_all};
use rustix::fs::{CWD, Mode, OFlags, ResolveFlags, open, openat, openat2};
use rustix::io::Errno;
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter};

type Test = fn(&Sandbox) -> LocalBoxFuture<'_, ()>;

macro_rules! tests {
    ($($name:ident),*) => { &[$((stringify!($name), |sandbox| $name(sandbox).boxed_local())),*] };
}

const TESTS: &[(&str, Test)] = tests![
    jobs_share_a_worker_but_not_a_process,
    a_killed_worker_or_job_costs_one_call,
    a_cancelled_job_dies_with_its_programs,
    a_job_that_needs_too_much_memory_dies_alone,
    a_job_reaches_no_socket_file_or_process,
    a_job_cannot_truncate_a_file_whatever_landlock_checks,
    nothing_is_decoded_without_landlock,
    a_job_inherits_nothing,
    a_forged_media_type_is_rejected,
    an_external_program_works_inside
];

fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let has = |argument: &str| args.iter().any(|given| given == argument);
    if has(extract::WORKER_COMMAND) {
        return extract::run_worker(decode);
    }
    let filter = args.iter().find(|argument| !argument.starts_with('-') && *argument != "terse");
    let chosen =
        TESTS.iter().filter(|(name, _)| !has("--ignored") && filter.is_none_or(|part| name.contains(part)));
    let mut report = String::new();
    if has("--list") {
        report.extend(chosen.map(|(name, _)| format!("{name}: test\n")));
    } else {
        let count = chosen.map(|(_, test)| env::task::run(async { test(&Sandbox::default()).await })).count();
        report = format!("test result: ok. {count} passed; 0 failed; 0 ignored\n");
    }
    std::io::Write::write_all(&mut std::io::stdout(), report.as_bytes())
        .map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

/// Runs in the sandbox.
fn decode(task: Task, input: &Input) -> Result<Extracted, ExtractError> {
    let argument = &*String::from_utf8_lossy(&input.extents[0].1);
    let disk = Env::real().disk;
    let succeeded = match input.name.trim_end_matches(".html") {
        "pids" => return Ok(answer(format!("{} {}", parent(), std::process::id()))),
        "variables" => return Ok(answer(std::env::vars().map(|(name, _)| name).collect())),
        "forge.png" => {
            let (media_type, bytes, placeholder) = ("text/html".into(), Vec::new(), Vec::new());
            return Ok(Extracted::Thumbnail(Thumbnail {
                media_type,
                bytes,
                width: 1,
                height: 1,
                placeholder,
                taken: None,
            }));
        }
        "hang" => {
            let empty = MemoryFile::new(0, &[]).expect("an empty memory file can be created");
            converter::run(&converter::find("sleep").expect("it is installed"), (&["600"], &[]), &empty, 0)
                .is_ok()
        }
        "allocate" => std::hint::black_box(vec![0_u8; argument.parse().expect("a size")]).len() > 1,
        "tcp" => TcpStream::connect(argument).is_ok(),
        "udp" => UdpSocket::bind("127.0.0.1:0").is_ok(),
        "unix" => UnixStream::connect(argument).is_ok() || UnixDatagram::pair().is_ok(),
        "signal" => process::signal(argument.parse().expect("a pid"), Signal::Continue),
        "read" => disk.read(Path::new(argument)).is_ok(),
        "write" => disk.open(Path::new(argument), OpenMode::Create).is_ok(),
        "remove" => disk.remove_file(Path::new(argument)).is_ok(),
        "truncate" => return Ok(answer(format!("{:?}", truncate(argument)))),
        "holds" => (0..64).any(|fd| {
            disk.read_link(Path::new(&format!("/proc/self/fd/{fd}")))
                .is_ok_and(|to| to == Path::new(argument))
        }),
        _ => return extract::extract_in_process(task, input),
    };
    Ok(answer(succeeded.to_string()))
}

fn answer(text: String) -> Extracted {
    Extracted::Text(FileText { text, gap: None })
}

/// The errors of each way to truncate a file without opening it for writing.
fn truncate(path: &str) -> Vec<Option<Errno>> {
    let ways = |access_mode| {
        let (flags, mode) = (OFlags::from_bits_retain(access_mode) | OFlags::TRUNC, Mode::empty());
        [
            open(path, flags, mode),
            openat(CWD, path, flags, mode),
            openat2(CWD, path, flags, mode, ResolveFlags::empty()),
        ]
    };
    [0, 3].into_iter().flat_map(ways).map(Result::err).collect()
}

fn parent() -> u32 {
    std::os::unix::process::parent_id()
}

fn input(name: &str, content: &str) -> Input {
    Input::whole(name, content.to_owned().into())
}

async fn ask(sandbox: &Sandbox, name: &str, content: &str) -> Result<String, ExtractError> {
    match sandbox.extract(Task::Text, input(&format!("{name}.html"), content)).await? {
        Extracted::Text(found) => Ok(found.text),
        other => panic!("{other:?}"),
    }
}

async fn can(sandbox: &Sandbox, action: &str, argument: &str) -> bool {
    ask(sandbox, action, argument).await.expect("the job ends normally") == "true"
}

/// The pids of the worker and the job.
async fn pids(sandbox: &Sandbox) -> (u32, u32) {
    let text = ask(sandbox, "pids", "-").await.expect("the job ends normally");
    let pids: Vec<u32> = text.split(' ').flat_map(str::parse).collect();
    (pids[0], pids[1])
}

async fn child_of(parent: u32) -> u32 {
    let disk = Env::real().disk;
    let is_child = |pid: &u32| {
        let mut stat = [0; 256];
        let file = disk.open(Path::new(&format!("/proc/{pid}/stat")), OpenMode::Read);
        let _ = file.and_then(|file| file.read_at(&mut stat, 0)); // It may be gone.
        let stat = String::from_utf8_lossy(&stat);
        stat.rsplit(") ").next().and_then(|rest| rest.split(' ').nth(1)) == Some(&parent.to_string())
    };
    loop {
        let names = disk.read_dir(Path::new("/proc")).expect("it is mounted");
        match names.iter().filter_map(|name| name.to_str()?.parse().ok()).find(is_child) {
            Some(pid) => return pid,
            None => env::time::sleep(types::limits::PROCESS_POLL_PERIOD).await,
        }
    }
}

/// Starts a job that waits for a program, and returns it with the pids of the worker, the job and the program.
async fn hang(sandbox: &Sandbox) -> (LocalBoxFuture<'_, Result<String, ExtractError>>, [u32; 3]) {
    let worker = pids(sandbox).await.0;
    let mut call = ask(sandbox, "hang", "-").boxed_local();
    let family = async {
        let job = child_of(worker).await;
        [worker, job, child_of(job).await]
    };
    let family = tokio::select! {
        result = &mut call => panic!("the job ended: {result:?}"),
        family = family => family,
    };
    (call, family)
}

async fn until_gone(pids: &[u32]) {
    while pids.iter().any(|pid| process::is_running(*pid)) {
        env::time::sleep(types::limits::PROCESS_POLL_PERIOD).await;
    }
}

async fn jobs_share_a_worker_but_not_a_process(sandbox: &Sandbox) {
    let (first, second) = (pids(sandbox).await, pids(sandbox).await);
    assert!(first.0 == second.0 && first.1 != second.1, "{first:?} {second:?}");
    let pages: Vec<String> = (0..4).map(|number| format!("<p>page <b>{number}</b>")).collect();
    let texts = join_all(pages.iter().map(|page| ask(sandbox, "page", page))).await;
    assert_eq!(texts, (0..4).map(|number| Ok(format!("page {number}"))).collect::<Vec<_>>());
}

async fn a_killed_worker_or_job_costs_one_call(sandbox: &Sandbox) {
    for victim in 0..2 {
        let (call, family) = hang(sandbox).await;
        process::signal(family[victim], Signal::Kill);
        assert!(matches!(call.await, Err(ExtractError::Crashed(_))));
        until_gone(&family[victim..]).await;
    }
    let idle = pids(sandbox).await.0;
    process::kill_all(&[idle]);
    assert_ne!(pids(sandbox).await.0, idle);
}

async fn a_cancelled_job_dies_with_its_programs(sandbox: &Sandbox) {
    let (call, family) = hang(sandbox).await;
    drop(call);
    until_gone(&family).await;
    assert_eq!(ask(sandbox, "page", "<p>next").await, Ok("next".into()));
}

async fn a_job_that_needs_too_much_memory_dies_alone(sandbox: &Sandbox) {
    let worker = pids(sandbox).await.0;
    assert!(can(sandbox, "allocate", "900000000").await);
    let crash = ExtractError::Crashed("the decoder crashed or needed more than 1024 MiB of memory".into());
    assert_eq!(ask(sandbox, "allocate", "1100000000").await, Err(crash));
    assert_eq!(pids(sandbox).await.0, worker);
}

async fn a_job_reaches_no_socket_file_or_process(sandbox: &Sandbox) {
    let directory = env::testing::temp_dir();
    let path = |name: &str| directory.join(name).display().to_string();
    Env::real().disk.write_atomic(&directory.join("secret"), b"secret").expect("it is writable");
    let tcp = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let _unix = std::os::unix::net::UnixListener::bind(path("socket")).expect("it is writable");
    let attempts = [
        ("tcp", tcp.local_addr().expect("it is bound").to_string()),
        ("udp", "-".into()),
        ("unix", path("socket")),
        ("signal", std::process::id().to_string()),
        ("remove", path("secret")),
        ("read", path("secret")),
        ("write", path("secret")),
        ("write", path("new")),
    ];
    for (action, argument) in attempts {
        assert!(!can(sandbox, action, &argument).await, "{action} {argument}");
    }
    assert!(
        can(sandbox, "read", &converter::find("sleep").expect("it is installed").to_string_lossy()).await
    );
}

/// The error shows who refused: seccomp, on every kernel, and not this kernel's Landlock.
async fn a_job_cannot_truncate_a_file_whatever_landlock_checks(sandbox: &Sandbox) {
    let (directory, disk) = (env::testing::temp_dir(), Env::real().disk);
    let path = directory.join("segment");
    disk.write_atomic(&path, b"data").expect("it is writable");
    let errors = ask(sandbox, "truncate", &path.to_string_lossy()).await;
    assert_eq!(errors, Ok(format!("{:?}", [Some(Errno::NOSYS); 6])));
    assert_eq!(disk.read(&path).expect("it exists"), b"data");
    assert_eq!(extract::landlock_abi().is_some(), extract::can_confine_files());
}

/// A thread of its own hides Landlock from the worker that it starts, as an old kernel would.
async fn nothing_is_decoded_without_landlock(_: &Sandbox) {
    let without_landlock = || {
        let calls = [(libc::SYS_landlock_create_ruleset, Vec::new())].into();
        let architecture = std::env::consts::ARCH.try_into().expect("seccomp knows it");
        let unknown = SeccompAction::Errno(libc::ENOSYS as u32);
        let filter = SeccompFilter::new(calls, SeccompAction::Allow, unknown, architecture);
        let program = BpfProgram::try_from(filter.expect("it is valid")).expect("it is short");
        seccompiler::apply_filter(&program).expect("the kernel has seccomp");
        env::task::run(async { ask(&Sandbox::default(), "page", "<p>text").await })
    };
    let result = env::task::thread("old kernel", without_landlock).join().expect("it does not panic");
    assert_eq!(result, Err(ExtractError::MissingTool(extract::NO_LANDLOCK.into())));
}

async fn a_job_inherits_nothing(sandbox: &Sandbox) {
    let directory = env::testing::temp_dir();
    let path = directory.join("open");
    let inheritable = open(&path, OFlags::CREATE, Mode::RUSR);
    assert!(inheritable.is_ok() && !can(sandbox, "holds", &path.to_string_lossy()).await);
    assert!(can(sandbox, "holds", "/dev/null").await);
    let worker = rustix::process::Pid::from_raw(pids(sandbox).await.0 as i32);
    assert_eq!(rustix::process::getpriority_process(worker), Ok(19));
    assert_eq!(ask(sandbox, "variables", "-").await, Ok("MIMALLOC_ARENA_RESERVE".into()));
}

async fn a_forged_media_type_is_rejected(sandbox: &Sandbox) {
    let result = sandbox.extract(Task::Thumbnail(256), input("forge.png", "-")).await;
    assert_eq!(result, Err(ExtractError::Crashed("the decoder sent an invalid reply".into())));
}

async fn an_external_program_works_inside(sandbox: &Sandbox) {
    let pdf = "%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n\
               3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 100]>>endobj\ntrailer<</Root 1 0 R>>\n";
    let result = sandbox.extract(Task::Thumbnail(256), input("page.pdf", pdf)).await;
    assert!(
        matches!(result, Ok(Extracted::Thumbnail(Thumbnail { width: 512, height: 256, .. }))),
        "{result:?}"
    );
}
