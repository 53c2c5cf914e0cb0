//! Carries passwords, and never one without the second factor that guards it in the source.
//!
//! The note has the stamps of the hash as `state`, of the source's second factor as `place`, and of the secret that was
//! set here as `history`.

use metaserver::check_hash;
use proto::import::{ImportNote, ImportStamp, ImportStep, NoteChange, NoteSelection};
use totp_rs::Secret;
use types::{Error, ErrorKind, Result};

use crate::home::Home;
use crate::keys::NoteKind;
use crate::ledger::noted;
use crate::limits::{SECRET_SIZE_MAX, SECRET_SIZE_MIN};
use crate::pass::Pass;
use crate::record::{Id, SecondFactor, SourceAccount};
use crate::report::{Count, FindingKind};

pub fn usable_hash(account: &SourceAccount) -> Result<&String> {
    let hash = account.password_hash.as_ref().ok_or_else(|| Error::not_found("it has no password"))?;
    check_hash(hash).map(|()| hash)
}

/// An authenticator's secret, filled with zeros as HMAC does, so that a short one gives the same codes.
fn usable_secret(text: &str) -> Option<Vec<u8>> {
    let letters = text.replace([' ', '='], "").to_ascii_uppercase();
    let mut secret = Secret::try_from_base32(letters).ok()?.as_bytes().to_vec();
    let is_usable = (SECRET_SIZE_MIN..=SECRET_SIZE_MAX).contains(&secret.len());
    secret.resize(SECRET_SIZE_MAX, 0);
    is_usable.then_some(secret)
}

pub async fn carry(pass: &Pass, home: &Home) -> Result<()> {
    let (key, subject) = (pass.key(NoteKind::Password, &()), &home.subject);
    let before = home.list(NoteSelection::Keys(vec![key])).await?.get(&key).map(|item| item.note);
    let Ok(hash) = usable_hash(&home.listed) else {
        let is_listed = home.listed.disabled != Some(true) && home.listed.id != Id::default();
        return match before.is_some() && is_listed {
            true => report_last_password(pass, home, noted(key, before, None)).await,
            false => Ok(()),
        };
    };
    // `Some(None)` for a second factor that cannot be carried.
    let factor = match &home.listed.second_factor {
        Some(SecondFactor::Exists(false)) => None,
        Some(SecondFactor::Exists(true)) => Some(None),
        Some(SecondFactor::Secret(text)) => Some(usable_secret(text)),
        None => {
            let text = "the export does not say whether a second factor guards its password, so that was left out: give \
                        it a \"second_factor\", or the first line \"second_factors\": false";
            pass.note(FindingKind::Failed, subject, text);
            return Ok(());
        }
    };
    let mut after = ImportNote { state: ImportStamp::of(hash), ..before.unwrap_or_default() };
    let factor = factor.filter(|it| ImportStamp::of(it) != after.place);
    if before == Some(after) && factor.is_none() {
        return Ok(());
    }
    let is_barred = factor == Some(None);
    let step = match factor {
        Some(secret) => {
            after.place = ImportStamp::of(&secret);
            // With a secret that nobody has, the password opens nothing.
            let secret = secret.unwrap_or_else(|| pass.cluster.env.random.bytes::<16>().to_vec());
            after.history = ImportStamp::of(&secret);
            ImportStep::PasswordAndCodes(hash.clone(), secret, noted(key, before, Some(after)))
        }
        None => ImportStep::Password(hash.clone(), noted(key, before, Some(after))),
    };
    match if pass.applies() { home.take(step).await } else { Ok(()) } {
        Ok(()) => {
            pass.count(Count::Passwords, subject, "it does not have the source's password and second factor");
            if is_barred {
                let text = "its second factor cannot be carried, so its password opens nothing until you run \
                            `cloudsync admin user reset-codes`";
                pass.note(FindingKind::Adapted, subject, text);
            }
        }
        Err(e) if e.kind() == ErrorKind::Exists => pass.keep(subject, e.message()),
        failed => _ = pass.tolerate(subject, failed)?,
    }
    Ok(())
}

/// The last password stays, since the source may only have hashed it in another way.
async fn report_last_password(pass: &Pass, home: &Home, forget: NoteChange) -> Result<()> {
    if pass.applies() {
        match home.take(ImportStep::Password(String::new(), forget)).await {
            Err(e) if e.kind() == ErrorKind::Exists => {}
            done => return pass.tolerate(&home.subject, done).map(drop),
        }
    }
    let kind = if pass.verifies() { FindingKind::Differs } else { FindingKind::Adapted };
    let text = "the source no longer has a usable password for it, and the last one works here: \
                use `cloudsync admin user reset`, and run another pass";
    pass.note(kind, &home.subject, text);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_read_as_authenticators_show_it() {
        let secret = usable_secret("gezd gnbv gy3t qojq====").unwrap();
        assert_eq!((&secret[..10], &secret[10..]), (&b"1234567890"[..], &[0; SECRET_SIZE_MAX - 10][..]));
        assert!(
            ["", "GEZDGNBV", "not base 32, but long enough!"].iter().all(|it| usable_secret(it).is_none())
        );
    }
}
