//! Locates and issues credentials. Private keys are generated locally and certified by the cluster.

#[cfg(windows)]
mod vault;

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use client::{ADMIN_FILE, Cluster, KnownNodes, StoredCredentials};
use env::Env;
use net::{Credentials, KeyPair, Roaming};
use proto::certificates::IssueCertificate;
use types::{Error, ErrorKind, Identity, Millis, Result, counted, printable};

use crate::limits::CREDENTIALS_WARN_BEFORE;
use crate::options::SessionOptions;
use crate::system;

/// Administrator credentials for a cluster started in this directory.
const LOCAL: &str = "./cloudsync-data/admin.cred";

/// The data directory used by the Debian package.
const INSTALLED: &str = "/var/lib/cloudsync";

/// Where `login` saves credentials; `None` without a home directory.
pub fn login_path() -> Option<PathBuf> {
    Some(system::config_dir()?.join("signed-in.cred"))
}

/// Picks the credential file: the explicit one, then the current login, then the local administrator's. Admin commands
/// try the local administrator's before the login.
pub fn path(env: &Env, options: &SessionOptions, is_admin_command: bool) -> PathBuf {
    let (local, exists) = (PathBuf::from(LOCAL), |path: &PathBuf| env.disk.metadata(path).is_ok());
    let signed_in = login_path().filter(exists).filter(|_| !(is_admin_command && exists(&local)));
    options.credentials.clone().or(signed_in).unwrap_or(local)
}

/// Loads the credential file. If none was specified, `NotFound` explains how to get one.
pub fn load(env: &Env, options: &SessionOptions, path: &Path) -> Result<StoredCredentials> {
    let is_missing = env.disk.metadata(path).is_err_and(|e| e.kind() == io::ErrorKind::NotFound);
    if options.credentials.is_none() && is_missing {
        return Err(Error::not_found(missing_hint(env.disk.metadata(Path::new(INSTALLED)).is_ok())));
    }
    let stored = StoredCredentials::load(&*env.disk, path);
    #[cfg(windows)]
    let stored = stored.and_then(vault::fill_in);
    stored
}

/// `Exists` if a sign-in would overwrite a certificate, whose private key is nowhere else.
pub fn check_replaceable(env: &Env, path: &Path) -> Result<()> {
    match StoredCredentials::load(&*env.disk, path) {
        Ok(old) if old.file.token.is_none() && old.file.credentials().is_ok() => Err(Error::exists(format!(
            "{} holds a certificate, which signing in would overwrite: unset CLOUDSYNC_CREDENTIALS, or name another file \
             with --credentials",
            printable(path)
        ))),
        _ => Ok(()),
    }
}

/// Saves this user's own sign-in, creating the file's directory.
pub fn save(env: &Env, stored: &StoredCredentials, path: &Path) -> Result<()> {
    check_replaceable(env, path)?;
    if let Some(dir) = path.parent() {
        env.disk.create_dir_all(dir).map_err(|e| Error::from(e).context(printable(dir)))?;
    }
    #[cfg(windows)]
    if login_path().is_some_and(|usual| usual == path) {
        return vault::save(env, stored, path);
    }
    stored.save(&*env.disk, path)
}

/// Removes what [`save`] has written.
pub fn remove(env: &Env, path: &Path) -> Result<()> {
    #[cfg(windows)]
    vault::forget(StoredCredentials::load(&*env.disk, path));
    save_proxy(env, path, None)?;
    env.disk.remove_file(path).map_err(|e| Error::from(e).context(printable(path)))
}

/// Remembers the proxy of a sign-in, since a service does not get the variables of the user's shell.
pub fn save_proxy(env: &Env, path: &Path, proxy: Option<String>) -> Result<()> {
    let path = path.with_extension("proxy");
    let saved = match proxy {
        Some(proxy) => env.disk.write_atomic(&path, proxy.as_bytes()),
        None if env.disk.exists(&path) => env.disk.remove_file(&path),
        None => Ok(()),
    };
    saved.map_err(|e| Error::from(e).context(printable(&path)))
}

/// The ways to the cluster for the credentials at `path`, with the proxy of their sign-in.
pub fn roaming(env: &Env, stored: &StoredCredentials, path: &Path) -> Result<Roaming> {
    let proxy = || String::from_utf8(env.disk.read(&path.with_extension("proxy")).ok()?).ok();
    Ok(Roaming::new(stored.roaming(env)?.web().map(|web| web.clone().with_usual_proxy(proxy()))))
}

/// The nodes last seen with the credentials at `path`.
pub fn known_nodes(env: &Env, stored: &StoredCredentials, path: &Path) -> KnownNodes {
    stored.known_nodes(env, path, state_dir().map(|dir| dir.join("nodes")).as_deref())
}

/// Where this user's commands keep state; `None` without a home directory.
pub fn state_dir() -> Option<PathBuf> {
    system::data_dir("XDG_STATE_HOME", ".local/state")
}

fn missing_hint(is_installed: bool) -> String {
    let administrator = match is_installed {
        true => format!(
            "; the administrator of the node on this machine uses `sudo cloudsync --credentials {INSTALLED}/{ADMIN_FILE}`"
        ),
        false => format!(", start your own cluster with `cloudsync up`, which writes {LOCAL}"),
    };
    format!(
        "you are not signed in: use `cloudsync login`{administrator}, or set CLOUDSYNC_CREDENTIALS to a credential file"
    )
}

/// Adds the credential file to a connection error, since the user may have expected a different file.
pub fn with_credential_hint(error: Error, path: &Path) -> Error {
    if !error.is_transient() || error.is_other_protocol() || error.kind() == ErrorKind::Busy {
        return error;
    }
    let text = format!(
        "{}; if the cluster has moved, put the address or host name of one of its nodes in `endpoints` of the \
         credential file {}; behind a firewall, run `cloudsync login` with the web app's address",
        error.message(),
        printable(path)
    );
    error.reworded(text)
}

/// Generates a key and has the cluster certify it. Returns both as PEM.
pub async fn issue(cluster: &Cluster, identity: Identity, life: Duration) -> Result<String> {
    let key = KeyPair::create()?;
    let question = IssueCertificate { identity, request: key.request()?, valid_ms: life.as_millis() as u64 };
    let answer = cluster.ask_root(&question).await?;
    Ok(Credentials::from_parts(&answer.certificate, &key)?.to_pem())
}

/// A warning for credentials that expire soon.
pub fn expiry_warning(own: &Credentials, now: Millis) -> Option<String> {
    let left = own.expires().since(now);
    (left < CREDENTIALS_WARN_BEFORE.as_millis() as u64).then(|| {
        let left = match left / (24 * 3600 * 1000) {
            0 => "less than a day".to_owned(),
            days => counted(days, "day"),
        };
        format!(
            "the credentials of {} expire in {left}: issue new ones with `cloudsync admin cert issue`",
            own.identity()
        )
    })
}

#[cfg(test)]
mod tests {
    use net::Authority;
    use types::ClusterId;

    use super::*;

    #[test]
    fn credentials_that_expire_soon_are_reported() {
        let env = Env::real();
        let (now, authority) = (env.clock.wall(), Authority::create(&env, ClusterId([1; 16])).unwrap());
        let own = |days: u64| {
            let life = Duration::from_secs(days * 24 * 3600 + 60);
            authority.issue(&Identity::Admin("ann".into()), life, &env).unwrap()
        };
        assert_eq!(expiry_warning(&own(31), now), None);
        let message = expiry_warning(&own(29), now).unwrap();
        assert!(message.starts_with("the credentials of admin/ann expire in 29 days"), "{message}");
        assert!(expiry_warning(&own(0), now).unwrap().contains("in less than a day"));
    }

    #[test]
    fn missing_credentials_produce_a_fitting_hint() {
        let (installed, other) = (missing_hint(true), missing_hint(false));
        for text in [&installed, &other] {
            assert!(text.contains("cloudsync login") && text.contains("CLOUDSYNC_CREDENTIALS"), "{text}");
        }
        assert!(!installed.contains("cloudsync up"), "that would be another cluster: {installed}");
        assert!(other.contains("cloudsync up"), "{other}");
    }

    #[test]
    fn the_file_is_named_when_no_node_answers() {
        let refused = with_credential_hint(Error::unavailable("connection refused"), Path::new("/a/b.cred"));
        assert!(refused.message().contains("of the credential file /a/b.cred;"), "{refused}");
        let denied = Error::denied("it was revoked");
        assert_eq!(with_credential_hint(denied.clone(), Path::new("/a")), denied);
    }
}
