//! Hashes and verifies passwords and one-time codes, with protection against resource exhaustion.
//!
//! Owns: hash parameters, hashing concurrency, and rate limiting of failed attempts.
//! Knows nothing of: accounts.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard};

use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use argon2::{Algorithm, Argon2, Params, Version};
use env::time::{Instant, now};
use proto::people::CodeUsed;
use tokio::sync::Semaphore;
use types::{Error, Millis, Result};
use unicode_normalization::UnicodeNormalization;

use crate::clock_trust::age_ms;
use crate::limits::{
    ARGON_KIB_MAX, ARGON_PASS_COUNT_MAX, BCRYPT_COST_MAX, GUESS_COUNT_MAX, GUESS_PERIOD,
    PASSWORD_CHECK_COUNT_MAX, PASSWORD_FAILURE_COUNT_FREE, PASSWORD_HASH_KIB, PASSWORD_HASH_PASSES,
    PASSWORD_QUEUE_COUNT_MAX, PASSWORD_RETRY_MS, PASSWORD_SIZE_MAX, PASSWORD_SIZE_MIN, PASSWORD_WAIT_MS_MAX,
    RECOVERY_CODE_COUNT, TRACKED_ADDRESS_COUNT_MAX,
};

/// The TOTP time step, in seconds.
const CODE_STEP: u64 = 30;

/// Verifies passwords with limited concurrency, since the hash is memory-hard.
#[derive(Debug)]
pub struct Passwords {
    permits: Semaphore,
    waiting: AtomicUsize,
    guesses: Mutex<BTreeMap<IpAddr, (Instant, u32)>>,
    /// Failures for nonexistent accounts. They are throttled alike, to prevent account enumeration.
    unknown_accounts: Mutex<BTreeMap<String, Failures>>,
}

/// Failed attempts since the last success.
#[derive(Clone, Copy, Debug, Default)]
pub struct Failures {
    /// Number of failures.
    pub count: u32,
    /// Time of the last failure.
    pub last: Millis,
}

impl Failures {
    /// Returns `Busy` during the lockout, which grows with each failure after the first few.
    pub fn check(self, now: Millis) -> Result<()> {
        let Some(doublings) = self.count.checked_sub(PASSWORD_FAILURE_COUNT_FREE) else { return Ok(()) };
        let wait = 1000_u64.saturating_mul(1 << doublings.min(20)).min(PASSWORD_WAIT_MS_MAX);
        let left = age_ms(self.last, now).map_or(0, |age| wait.saturating_sub(age));
        if left == 0 {
            return Ok(());
        }
        let seconds = left.div_ceil(1000);
        Err(Error::busy(format!("too many wrong passwords: try again in {seconds} s"), left as u32)
            .because(types::reason::too_many_attempts(&seconds)))
    }
}

impl Default for Passwords {
    fn default() -> Self {
        let permits = Semaphore::new(PASSWORD_CHECK_COUNT_MAX);
        let (waiting, guesses, unknown_accounts) = Default::default();
        Self { permits, waiting, guesses, unknown_accounts }
    }
}

impl Passwords {
    /// Hashes a new password in PHC string format. `Invalid` if the password is unacceptable.
    pub async fn hash(&self, password: String, salt: [u8; 16]) -> Result<String> {
        let password: String = password.nfc().collect();
        let size = password.len();
        if !(PASSWORD_SIZE_MIN..=PASSWORD_SIZE_MAX).contains(&size) {
            return Err(Error::invalid(format!(
                "a password must have {PASSWORD_SIZE_MIN} to {PASSWORD_SIZE_MAX} bytes, this one has {size}"
            ))
            .because(match size < PASSWORD_SIZE_MIN {
                true => types::reason::password_too_short(&PASSWORD_SIZE_MIN),
                false => types::reason::password_too_long(),
            }));
        }
        self.run_limited(move || {
            Ok(hasher()?.hash_password_with_salt(password.as_bytes(), &salt).map_err(hash_error)?.to_string())
        })
        .await
    }

    /// Verifies a password. Takes equally long for a wrong password or a nonexistent account (`None`).
    pub async fn check(&self, hash: Option<String>, password: String) -> Result<bool> {
        if password.len() > PASSWORD_SIZE_MAX {
            return Ok(false);
        }
        self.run_limited(move || {
            let forms = forms(password);
            let Some(hash) = hash else {
                for form in forms {
                    hasher()?.hash_password_with_salt(form.as_bytes(), &[0; 16]).map_err(hash_error)?;
                }
                return Ok(false);
            };
            if is_bcrypt(&hash) {
                return Ok(forms.iter().any(|form| bcrypt::verify(form, &hash).unwrap_or(false)));
            }
            let hash = PasswordHash::new(&hash).map_err(hash_error)?;
            Ok(forms.iter().any(|form| Argon2::default().verify_password(form.as_bytes(), &hash).is_ok()))
        })
        .await
    }

    async fn run_limited<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        if self.waiting.fetch_add(1, Relaxed) >= PASSWORD_QUEUE_COUNT_MAX {
            self.waiting.fetch_sub(1, Relaxed);
            return Err(Error::busy("too many sign-ins are in progress: try again", PASSWORD_RETRY_MS));
        }
        let permit = self.permits.acquire().await;
        self.waiting.fetch_sub(1, Relaxed);
        let done = env::task::blocking(work).await;
        drop(permit);
        done
    }

    /// Returns `Busy` for an address with too many failures in the last minute.
    pub fn admit(&self, from: Option<IpAddr>) -> Result<()> {
        let guesses = self.guesses.lock().expect("lock poisoned");
        match from.and_then(|from| guesses.get(&from)) {
            Some((since, count)) if *count >= GUESS_COUNT_MAX && since.elapsed() < GUESS_PERIOD => {
                let wait = (GUESS_PERIOD - since.elapsed()).as_millis() as u32;
                Err(Error::busy("too many wrong passwords from this address: try again in a minute", wait)
                    .because(types::reason::too_many_attempts_from_address()))
            }
            _ => Ok(()),
        }
    }

    /// Failures tracked in memory, for a nonexistent account or a link.
    pub fn failures_of(&self, name: &str) -> Failures {
        self.unknown_accounts().get(name).copied().unwrap_or_default()
    }

    /// Clears the failures after a successful attempt.
    pub fn forget_failures(&self, name: &str) {
        self.unknown_accounts().remove(name);
    }

    /// Records a failure in memory, clearing the table when it is full.
    pub fn count_failure(&self, name: String, now: Millis) {
        let mut unknown_accounts = self.unknown_accounts();
        if unknown_accounts.len() >= TRACKED_ADDRESS_COUNT_MAX && !unknown_accounts.contains_key(&name) {
            unknown_accounts.clear();
        }
        let failures = unknown_accounts.entry(name).or_default();
        *failures = Failures { count: failures.count.saturating_add(1), last: now };
    }

    fn unknown_accounts(&self) -> MutexGuard<'_, BTreeMap<String, Failures>> {
        self.unknown_accounts.lock().expect("lock poisoned")
    }

    /// Records a failed attempt from an address.
    pub fn count_guess(&self, from: Option<IpAddr>) {
        let Some(from) = from else { return };
        let mut guesses = self.guesses.lock().expect("lock poisoned");
        if guesses.len() >= TRACKED_ADDRESS_COUNT_MAX {
            guesses.retain(|_, (since, _)| since.elapsed() < GUESS_PERIOD);
        }
        if guesses.len() < TRACKED_ADDRESS_COUNT_MAX || guesses.contains_key(&from) {
            let entry = guesses.entry(from).or_insert((now(), 0));
            if entry.0.elapsed() >= GUESS_PERIOD {
                *entry = (now(), 0);
            }
            entry.1 += 1;
        }
    }
}

/// The Unicode forms to try for a typed password. `é` may be composed or decomposed; new hashes use the
/// composed form, while older hashes use the text as typed.
fn forms(typed: String) -> Vec<String> {
    let (composed, decomposed) = (typed.nfc().collect(), typed.nfd().collect());
    let mut forms: Vec<String> = vec![composed, typed, decomposed];
    forms.dedup();
    forms
}

fn is_bcrypt(hash: &str) -> bool {
    ["$2a$", "$2b$", "$2y$"].iter().any(|start| hash.starts_with(start))
}

/// `Invalid` unless a hash from another system can be checked here, at a bearable cost.
pub fn check_hash(hash: &str) -> Result<()> {
    let is_usable = match PasswordHash::new(hash) {
        _ if is_bcrypt(hash) => {
            hash.parse::<bcrypt::HashParts>().is_ok_and(|it| (4..=BCRYPT_COST_MAX).contains(&it.get_cost()))
        }
        Ok(parsed) if Algorithm::try_from(parsed.algorithm.as_str()).is_ok() && parsed.hash.is_some() => {
            Params::try_from(&parsed)
                .is_ok_and(|it| it.m_cost() <= ARGON_KIB_MAX && it.t_cost() <= ARGON_PASS_COUNT_MAX)
        }
        _ => false,
    };
    is_usable.then_some(()).ok_or_else(|| {
        Error::invalid(format!(
            "its password hash is neither bcrypt up to cost {BCRYPT_COST_MAX} nor Argon2 up to {} MiB and \
             {ARGON_PASS_COUNT_MAX} passes",
            ARGON_KIB_MAX / 1024
        ))
    })
}

fn hasher() -> Result<Argon2<'static>> {
    let params = Params::new(PASSWORD_HASH_KIB, PASSWORD_HASH_PASSES, 1, None).map_err(hash_error)?;
    Ok(Argon2::new(Algorithm::Argon2id, Version::V0x13, params))
}

fn hash_error(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("a password cannot be hashed: {error}"))
}

/// Matches a code against the current, previous and next TOTP step and the recovery codes.
pub fn code_used(secret: &[u8], recovery: &[[u8; 16]], code: &str, now: Millis) -> Result<Option<CodeUsed>> {
    let code: String = code.chars().filter(|c| !c.is_whitespace() && *c != '-').collect();
    let totp = totp_rs::Builder::new()
        .with_algorithm(totp_rs::Algorithm::SHA1)
        .with_digits(6)
        .with_step_duration(CODE_STEP)
        .with_secret(secret.to_vec())
        .build()
        .map_err(|e| Error::internal(format!("an authenticator's secret cannot be used: {e}")))?;
    let step = now.0 / 1000 / CODE_STEP;
    let found =
        (step.saturating_sub(1)..=step + 1).find(|step| totp.generate(step * CODE_STEP).to_string() == code);
    let hash = hash_code(&code);
    Ok(found.map(CodeUsed::Step).or(recovery.contains(&hash).then_some(CodeUsed::Recovery(hash))))
}

/// Generates recovery codes with their stored hashes.
pub fn recovery_codes(mut draw: impl FnMut() -> [u8; 16]) -> Vec<(String, [u8; 16])> {
    let code = |_| {
        let text = readable(&draw());
        let code = format!("{}-{}", &text[..6], &text[6..12]);
        let hash = hash_code(&code.replace('-', ""));
        (code, hash)
    };
    (0..RECOVERY_CODE_COUNT).map(code).collect()
}

/// Generates a password of sixteen unambiguous letters and digits.
pub fn readable(random: &[u8; 16]) -> String {
    const LETTERS: &[u8; 32] = b"abcdefghjkmnpqrstuvwxyz234567890"; // '0' is unambiguous because there is no 'o'.
    random.iter().map(|byte| char::from(LETTERS[usize::from(byte % 32)])).collect()
}

fn hash_code(code: &str) -> [u8; 16] {
    let hash = blake3::hash(code.to_lowercase().as_bytes());
    *hash.as_bytes().first_chunk().expect("a hash has enough bytes")
}

#[cfg(test)]
mod tests {
    use types::ErrorKind;

    use super::*;

    #[test]
    fn an_imported_hash_must_be_known_and_bearable() {
        let bcrypt = |cost| format!("$2y${cost}$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyoeW");
        let argon = |terms| format!("$argon2i$v=19${terms},p=4$c29tZXNhbHQ$RdescudvJCsgt3ub+b+dWRWJTmaaJObG");
        assert!([bcrypt("14"), argon("m=65536,t=2")].iter().all(|hash| check_hash(hash).is_ok()));
        let others =
            ["", "plain", "$2y$05$short", "$pbkdf2-sha256$i=1$c29tZXNhbHQ$RdescudvJCsgt3ub+b+dWRWJTmaaJObG"];
        let costly = [bcrypt("15"), argon("m=131073,t=2"), argon("m=65536,t=11")];
        for hash in costly.into_iter().chain(others.map(String::from)) {
            assert!(check_hash(&hash).is_err(), "{hash}");
        }
    }

    #[tokio::test]
    async fn a_password_is_verified_against_its_hash() {
        let passwords = Passwords::default();
        let hash = passwords.hash("correct horse".into(), [7; 16]).await.unwrap();
        assert!(hash.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{hash}");
        for (text, want) in [("correct horse", true), ("correct hors", false), ("", false)] {
            assert_eq!(passwords.check(Some(hash.clone()), text.into()).await, Ok(want), "{text}");
        }
        assert_eq!(passwords.check(None, "anything".into()).await, Ok(false));
        // A huge password must not tie up the server.
        assert_eq!(passwords.check(Some(hash), "x".repeat(1 << 20)).await, Ok(false));
        for bad in ["short", &"x".repeat(1 << 20)] {
            assert_eq!(passwords.hash(bad.to_owned(), [7; 16]).await.unwrap_err().kind(), ErrorKind::Invalid);
        }
    }

    /// Decomposed and composed accents are equivalent.
    #[tokio::test]
    async fn equivalent_unicode_forms_are_the_same_password() {
        let (passwords, composed, decomposed) =
            (Passwords::default(), "Caf\u{e9} M\u{fc}ller 12", "Cafe\u{301} Mu\u{308}ller 12");
        let hash = passwords.hash(decomposed.into(), [7; 16]).await.unwrap();
        // A hash of the unnormalized form.
        let old =
            hasher().unwrap().hash_password_with_salt(decomposed.as_bytes(), &[7; 16]).unwrap().to_string();
        assert_ne!(hash, old);
        for hash in [hash, old] {
            for (typed, want) in [(composed, true), (decomposed, true), ("Cafe Muller 12", false)] {
                assert_eq!(passwords.check(Some(hash.clone()), typed.into()).await, Ok(want), "{typed}");
            }
        }
        assert_eq!(forms("plain".into()), ["plain"], "one hash is enough");
    }

    #[test]
    fn a_lockout_from_a_wrong_clock_ends_with_it() {
        let failures = |last| Failures { count: PASSWORD_FAILURE_COUNT_FREE, last: Millis(last) };
        assert_eq!(failures(5_000).check(Millis(5_000)).unwrap_err().kind(), ErrorKind::Busy);
        failures(1100 * types::limits::DAY_MS).check(Millis(5_000)).unwrap();
    }

    /// RFC 6238, appendix B: the last six digits for this secret at 59 s.
    #[test]
    fn authenticator_codes_are_accepted() {
        let secret = b"12345678901234567890";
        let used = |code: &str, seconds: u64| code_used(secret, &[], code, Millis(seconds * 1000)).unwrap();
        assert_eq!(used("287082", 59), Some(CodeUsed::Step(1)));
        assert_eq!(used("287 082", 89), Some(CodeUsed::Step(1)));
        assert_eq!((used("287082", 90), used("287083", 59)), (None, None));
    }

    #[test]
    fn a_recovery_code_is_accepted_however_it_is_typed() {
        let mut count = 0;
        let codes = recovery_codes(|| {
            count += 1;
            [count; 16]
        });
        assert_eq!(codes.len(), RECOVERY_CODE_COUNT);
        let hashes: Vec<[u8; 16]> = codes.iter().map(|(_, hash)| *hash).collect();
        let typed = codes[3].0.to_uppercase().replace('-', " ");
        let used = code_used(b"12345678901234567890", &hashes, &typed, Millis(0)).unwrap();
        assert_eq!(used, Some(CodeUsed::Recovery(hashes[3])));
    }

    #[tokio::test(start_paused = true)]
    async fn password_guessing_is_throttled() {
        let (passwords, eve) = (Passwords::default(), Some("10.0.0.9".parse().unwrap()));
        for _ in 0..GUESS_COUNT_MAX {
            passwords.admit(eve).unwrap();
            passwords.count_guess(eve);
        }
        assert_eq!(passwords.admit(eve).unwrap_err().kind(), ErrorKind::Busy);
        passwords.admit(Some("10.0.0.8".parse().unwrap())).unwrap();
        env::time::sleep(GUESS_PERIOD).await;
        passwords.admit(eve).unwrap();
    }
}
