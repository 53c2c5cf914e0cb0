//! People: their accounts, devices and rights, and how fast a change of these is known everywhere.

use std::time::Duration;

/// Milliseconds of a day.
pub const DAY_MS: u64 = 24 * 3600 * 1000;

/// What somebody is called, or a device is.
pub const LABEL_SIZE_MAX: usize = 255;
/// A password: fewer are guessed, more are no password but an attempt to keep the server busy.
pub const PASSWORD_SIZE_MIN: usize = 8;
/// See [`PASSWORD_SIZE_MIN`].
pub const PASSWORD_SIZE_MAX: usize = 1024;
/// Memory that checking a password takes, in KiB: what OWASP advises for argon2id with two passes.
pub const PASSWORD_HASH_KIB: u32 = 19 * 1024;
/// Passes over that memory.
pub const PASSWORD_HASH_PASSES: u32 = 2;
/// Passwords that a node checks at a time: this bounds memory, whoever signs in.
pub const PASSWORD_CHECK_COUNT_MAX: usize = 2;
/// Who waits for that. More are told to come back.
pub const PASSWORD_QUEUE_COUNT_MAX: usize = 256;
/// After which time those come back.
pub const PASSWORD_RETRY_MS: u32 = 1_000;
/// Wrong passwords that cost no time: people mistype.
pub const PASSWORD_FAILURE_COUNT_FREE: u32 = 5;
/// From then on each doubles the wait, up to this.
pub const PASSWORD_WAIT_MS_MAX: u64 = 15 * 60 * 1000;
/// Wrong passwords and codes from one address within [`GUESS_PERIOD`]; more are refused unseen.
pub const GUESS_COUNT_MAX: u32 = 30;
/// See [`GUESS_COUNT_MAX`].
pub const GUESS_PERIOD: Duration = Duration::from_secs(60);
/// Addresses that are remembered for that.
pub const GUESSING_COUNT_MAX: usize = 10_000;
/// Codes that replace an authenticator which was lost.
pub const RECOVERY_CODE_COUNT: usize = 10;

/// How long a pass is good: what a cluster checks once an hour costs nothing, and what changes meanwhile is noticed.
pub const SESSION_TOKEN_MS_MAX: u64 = 3600 * 1000;
/// A pass that a command line has kept is not used at its end: the command may take longer.
pub const SESSION_TOKEN_MARGIN_MS: u64 = 60_000;
/// What somebody has signed in on, and their tokens.
pub const DEVICE_COUNT_MAX: usize = 200;
/// Links that somebody has made, for people without an account.
pub const SHARED_LINK_COUNT_MAX: usize = 1_000;
/// What is remembered of the use of each.
pub const LINK_USE_COUNT_MAX: usize = 50;
/// Bytes that are remembered of the name of what was used.
pub const LINK_USE_PATH_SIZE_MAX: usize = 256;
/// Groups that one person is in, also through others: they travel in each pass.
pub const MEMBERSHIP_COUNT_MAX: usize = 200;
/// Who can be given a namespace one by one; more are a group.
pub const ACCESS_COUNT_MAX: usize = 10_000;
/// Shared folders that stand one in another: each is looked at when somebody wants something of the innermost.
pub const MOUNT_DEPTH_MAX: usize = 16;
/// Shared folders that somebody's home is searched for.
pub const MOUNT_COUNT_MAX: usize = 30_000;
/// Places of shared folders that a client remembers.
pub const MOUNT_MEMORY_COUNT_MAX: usize = 1_000;
/// Changes of access, or of a group, in one request.
pub const ACCESS_CHANGE_COUNT_MAX: usize = 2_000;
/// How long an administrator who breaks the glass can read at most.
pub const BREAK_GLASS_MS_MAX: u64 = DAY_MS;
/// How long a deleted account can come back.
pub const ACCOUNT_GRACE_MS: u64 = 30 * DAY_MS;

/// How often a slot asks for more of a quota for one request: others may take it away meanwhile.
pub const QUOTA_LEASE_TRY_COUNT_MAX: usize = 4;

/// Entries of a page of accounts.
pub const ACCOUNT_PAGE_COUNT_MAX: usize = 500;
/// Entries of a page of groups, or of members.
pub const GROUP_PAGE_COUNT_MAX: usize = 1_000;
/// Entries of a page of what somebody can use.
pub const REACH_PAGE_COUNT_MAX: usize = 1_000;
/// What a partition remembers of what was done.
pub const AUDIT_EVENT_COUNT_MAX: u64 = 1_000_000;
/// Entries of a page of that.
pub const AUDIT_PAGE_COUNT_MAX: usize = 1_000;

/// A node that has heard of no change of rights for so long does not serve people any more.
pub const REVOCATION_LEASE: Duration = Duration::from_secs(1);
/// But it still sends chunks to who has a ticket: no ticket is good for long.
pub const REVOCATION_CHUNK_GRACE: Duration = Duration::from_secs(3);
/// What clocks of two machines may differ by while a lease runs: a hundredth is much more than any does.
pub const REVOCATION_LEASE_MARGIN: Duration = Duration::from_millis(20);
/// So long the leader counts on a node that has asked to serve people.
pub const REVOCATION_LEASE_HELD: Duration = REVOCATION_LEASE.saturating_add(REVOCATION_LEASE_MARGIN);
/// A node that asks what is new is answered after this time also when nothing is.
pub const REVOCATION_WAIT: Duration = Duration::from_millis(300);
/// A node that nobody has used for so long does not ask any more.
pub const REVOCATION_IDLE: Duration = Duration::from_secs(60);
/// How long somebody waits for a node that was not asking.
pub const REVOCATION_PATIENCE: Duration = Duration::from_secs(1);
/// One attempt to change accounts or rights: that is answered when every node knows, or has lost its lease.
pub const RIGHTS_ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);
/// After this pause a node asks again that was not answered.
pub const REVOCATION_RETRY: Duration = Duration::from_millis(50);
/// Passes that one request is tried with: somebody's rights may change again meanwhile.
pub const SESSION_TOKEN_ATTEMPT_COUNT: usize = 4;
/// Notices in one message.
pub const REVOCATION_PAGE_COUNT_MAX: usize = 2_000;
/// Notices that are kept. When there are more, passes are renewed early.
pub const REVOCATION_COUNT_MAX: u64 = 100_000;
/// Notices that one command forgets at most: more than it adds, so that they become fewer.
pub const REVOCATION_FORGOTTEN_COUNT_MAX: usize = 2 * REVOCATION_PAGE_COUNT_MAX;
