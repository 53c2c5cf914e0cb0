//! What a job may do: resource limits, readable files (Landlock) and system calls (seccomp).
//!
//! All three are inherited by the programs that a job starts, and none can be undone.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;

use env::converter::PROGRAM_DIRECTORIES;
use landlock::{
    ABI, Access, AccessFs, CompatLevel, Compatible, LandlockStatus, Ruleset, RulesetAttr, RulesetCreated,
    RulesetCreatedAttr, Scope, make_bitflags, path_beneath_rules,
};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
};

use crate::limits::{
    ADDRESS_SPACE_SIZE_MAX, CPU_TIME_MAX, DECODED_SIZE_MAX, DESCRIPTOR_COUNT_MAX, MEMORY_SIZE_MAX,
};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Libraries, fonts and their caches. Not all of `/usr`: `/usr/local` may hold configuration and data.
const READABLE: &str = "/lib /lib64 /usr/lib /usr/lib64 /usr/share /usr/local/lib /usr/local/lib64 \
                        /usr/local/share/fonts /etc/ld.so.cache /etc/fonts /var/cache/fontconfig /dev/urandom";

/// Calls that are allowed with any arguments. None opens a socket, sends a signal, leaves the process group, or opens,
/// removes or renames a file, or truncates one by name.
#[rustfmt::skip]
const CALLS: &[libc::c_long] = {
    use libc::*;
    &[
        SYS_read, SYS_readv, SYS_pread64, SYS_write, SYS_writev, SYS_pwrite64, SYS_recvfrom, SYS_sendto, SYS_lseek,
        SYS_close, SYS_dup, SYS_dup3, SYS_pipe2, SYS_ppoll, SYS_memfd_create, SYS_ftruncate,
        SYS_fstat, SYS_newfstatat, SYS_statx, SYS_fstatfs, SYS_faccessat, SYS_faccessat2, SYS_readlinkat,
        SYS_getdents64, SYS_getcwd,
        SYS_brk, SYS_mmap, SYS_mremap, SYS_munmap, SYS_mprotect, SYS_madvise,
        SYS_execve, SYS_wait4, SYS_waitid, SYS_exit, SYS_exit_group, SYS_restart_syscall,
        SYS_futex, SYS_set_robust_list, SYS_set_tid_address, SYS_rseq, SYS_sched_yield, SYS_sched_getaffinity,
        SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_sigaltstack,
        SYS_clock_gettime, SYS_clock_getres, SYS_clock_nanosleep, SYS_nanosleep, SYS_gettimeofday, SYS_getrusage,
        SYS_getpid, SYS_getppid, SYS_gettid, SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid,
        SYS_getrandom, SYS_uname, SYS_sysinfo,
    ]
};

/// Older forms of the same calls.
#[cfg(target_arch = "x86_64")]
const LEGACY_CALLS: &[libc::c_long] = {
    use libc::*;
    &[SYS_stat, SYS_lstat, SYS_access, SYS_readlink, SYS_dup2, SYS_poll, SYS_time, SYS_arch_prctl]
};
#[cfg(not(target_arch = "x86_64"))]
const LEGACY_CALLS: &[libc::c_long] = &[];

/// What LibreOffice reads besides. Where memory may not be both writable and executable, as under the systemd unit, it
/// maps a file in its home directory, which it accepts only after looking up its user.
const OFFICE_READABLE: [&str; 4] =
    ["/etc/libreoffice", "/var/lib/libreoffice", "/var/spool/libreoffice", "/etc/passwd"];

/// What it calls besides. Landlock keeps these within its scratch directory.
#[rustfmt::skip]
const OFFICE_CALLS: &[libc::c_long] = {
    use libc::*;
    &[
        SYS_mkdirat, SYS_unlinkat, SYS_renameat, SYS_renameat2, SYS_statfs, SYS_fsync, SYS_fallocate,
        SYS_eventfd2,
        #[cfg(target_arch = "x86_64")] SYS_mkdir,
        #[cfg(target_arch = "x86_64")] SYS_rmdir,
        #[cfg(target_arch = "x86_64")] SYS_unlink,
        #[cfg(target_arch = "x86_64")] SYS_rename,
    ]
};

/// LibreOffice does not start unless it can listen for other instances of itself. These calls succeed without effect,
/// so its socket stays without an address and without a peer.
const FEIGNED_CALLS: [libc::c_long; 2] = [libc::SYS_bind, libc::SYS_listen];

/// The calls that open a file, each with the position of its flags. `openat2` keeps them where seccomp cannot see.
const OPEN_CALLS: &[(libc::c_long, u8)] = &[
    (libc::SYS_openat, 2),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_open, 1),
];

/// The version of this kernel's Landlock interface; `None` if it has none.
pub fn landlock_abi() -> Option<i32> {
    // The library tells the version only to a thread that confines itself.
    let probe = || Ruleset::default().handle_access(AccessFs::Execute)?.create()?.restrict_self();
    match env::task::thread("landlock", probe).join().ok()?.ok()?.landlock {
        LandlockStatus::Available { effective_abi, kernel_abi } => kernel_abi.or(Some(effective_abi as i32)),
        _ => None,
    }
}

/// Whether this kernel has Landlock. Without it, a job could open every file that the node's user can, so none runs.
pub fn can_confine_files() -> bool {
    let ruleset = Ruleset::default().set_compatibility(CompatLevel::HardRequirement);
    ruleset.handle_access(AccessFs::from_all(ABI::V1)).and_then(Ruleset::create).is_ok()
}

/// The rules, compiled once per worker.
pub(crate) struct Confinement {
    files: RulesetCreated,
    filters: Vec<BpfProgram>,
}

impl Confinement {
    pub(crate) fn new() -> Result<Self> {
        Ok(Self { files: readable_files()?, filters: vec![compile(allowed_calls()?)?] })
    }

    /// The rules for a job that runs LibreOffice.
    pub(crate) fn for_office(installation: &Path, scratch: &Path) -> Result<Self> {
        let readable = OFFICE_READABLE.map(Path::new).into_iter().chain([installation]);
        let changes = make_bitflags!(AccessFs::{WriteFile | Truncate | MakeReg | MakeDir | RemoveFile | RemoveDir | Refer});
        let files = readable_files()?
            .add_rules(path_beneath_rules(readable, AccessFs::from_read(ABI::V6)))?
            .add_rules(path_beneath_rules([scratch], AccessFs::ReadFile | AccessFs::ReadDir | changes))?;

        let mut rules = allowed_calls()?;
        rules.extend(OFFICE_CALLS.iter().chain(&FEIGNED_CALLS).map(|call| (*call, Vec::new())));
        let is = |argument, value: i32| {
            SeccompCondition::new(argument, SeccompCmpArgLen::Dword, SeccompCmpOp::Eq, value as u64)
        };
        for call in [libc::SYS_socket, libc::SYS_socketpair] {
            let is_local_stream = vec![is(0, libc::AF_UNIX)?, is(1, libc::SOCK_STREAM)?];
            rules.entry(call).or_default().push(SeccompRule::new(is_local_stream)?);
        }
        let feigned = FEIGNED_CALLS.map(|call| (call, Vec::new())).into();
        let architecture = std::env::consts::ARCH.try_into()?;
        let feigned =
            SeccompFilter::new(feigned, SeccompAction::Allow, SeccompAction::Errno(0), architecture)?;
        // The allowlist comes last, because it forbids further filters.
        Ok(Self { files, filters: vec![feigned.try_into()?, compile(rules)?] })
    }

    /// Confines this process, whose input has `input_size` bytes.
    pub(crate) fn enter(&self, input_size: u64) -> Result<()> {
        let seconds = CPU_TIME_MAX.as_secs();
        // SIGXCPU says why a process died. SIGKILL follows for one that handles it.
        limit(Resource::Cpu, seconds, seconds + 2)?;
        for (resource, most) in [
            (Resource::Data, MEMORY_SIZE_MAX),
            (Resource::As, ADDRESS_SPACE_SIZE_MAX),
            (Resource::Fsize, input_size.max(DECODED_SIZE_MAX)),
            (Resource::Nofile, DESCRIPTOR_COUNT_MAX),
            // A core dump would put the file on a disk. Unlike 0, 1 also stops dumps that are piped to a program.
            (Resource::Core, 1),
        ] {
            limit(resource, most, most)?;
        }
        self.files.try_clone()?.restrict_self()?;
        Ok(self.filters.iter().try_for_each(|filter| seccompiler::apply_filter(filter))?)
    }
}

/// Sets a limit, unless the inherited one is lower.
fn limit(resource: Resource, soft: u64, hard: u64) -> Result<()> {
    let inherited = getrlimit(resource).maximum.unwrap_or(u64::MAX);
    Ok(setrlimit(
        resource,
        Rlimit { current: Some(soft.min(inherited)), maximum: Some(hard.min(inherited)) },
    )?)
}

/// Older kernels enforce only the rules that they support.
fn readable_files() -> Result<RulesetCreated> {
    let readable = READABLE.split(' ').chain(PROGRAM_DIRECTORIES);
    Ok(Ruleset::default()
        .handle_access(AccessFs::from_all(ABI::V6))?
        .scope(Scope::from_all(ABI::V6))?
        .create()?
        .add_rules(path_beneath_rules(readable, AccessFs::from_read(ABI::V6)))?
        .add_rules(path_beneath_rules(["/dev/null"], AccessFs::ReadFile | AccessFs::WriteFile))?)
}

fn allowed_calls() -> Result<BTreeMap<i64, Vec<SeccompRule>>> {
    use SeccompCmpOp::{Eq, MaskedEq};
    let namespaces = libc::CLONE_NEWUSER | libc::CLONE_NEWNS | libc::CLONE_NEWNET | libc::CLONE_NEWPID;
    let conditional = [
        (libc::SYS_clone, 0, MaskedEq((namespaces | libc::CLONE_PARENT) as u64), vec![0]),
        // A job may change only its own limits, not the node's.
        (libc::SYS_prlimit64, 0, Eq, vec![0]),
        (libc::SYS_prctl, 0, Eq, vec![libc::PR_SET_PDEATHSIG, libc::PR_SET_NAME, libc::PR_CAPBSET_READ]),
        // The standard library starts programs with such a pair. Unlike a datagram socket, it reaches only its peer.
        (libc::SYS_socketpair, 1, Eq, vec![libc::SOCK_SEQPACKET | libc::SOCK_CLOEXEC]),
        // Not F_SETOWN, which directs signals at another process.
        (libc::SYS_fcntl, 1, Eq, vec![libc::F_GETFD, libc::F_SETFD, libc::F_GETFL, libc::F_SETFL]),
        (libc::SYS_fcntl, 1, Eq, vec![libc::F_DUPFD, libc::F_DUPFD_CLOEXEC]),
    ];
    // Before ABI 3 (Linux 6.2), Landlock ignores O_TRUNC. It is safe only with the two modes that Landlock checks as
    // writes: Linux also truncates with O_RDONLY and with mode 3.
    let opens = OPEN_CALLS.iter().flat_map(|&(call, flags)| {
        [
            (call, flags, MaskedEq(libc::O_TRUNC as u64), vec![0]),
            (
                call,
                flags,
                MaskedEq((libc::O_WRONLY | libc::O_RDWR) as u64),
                vec![libc::O_WRONLY, libc::O_RDWR],
            ),
        ]
    });
    let mut rules: BTreeMap<i64, Vec<SeccompRule>> =
        CALLS.iter().chain(LEGACY_CALLS).map(|call| (*call, Vec::new())).collect();
    for (call, argument, comparison, values) in conditional.into_iter().chain(opens) {
        for value in values {
            let is =
                SeccompCondition::new(argument, SeccompCmpArgLen::Dword, comparison.clone(), value as u64)?;
            rules.entry(call).or_default().push(SeccompRule::new(vec![is])?);
        }
    }
    Ok(rules)
}

fn compile(rules: BTreeMap<i64, Vec<SeccompRule>>) -> Result<BpfProgram> {
    // With ENOSYS, libraries fall back to the older calls that are on the list.
    let otherwise = SeccompAction::Errno(libc::ENOSYS as u32);
    let architecture = std::env::consts::ARCH.try_into()?;
    Ok(SeccompFilter::new(rules, otherwise, SeccompAction::Allow, architecture)?.try_into()?)
}
