//! Caches the CLI's session token beside its credential file, so that the next command can skip sign-in.
//!
//! Owns: using a cached session only with the device token that obtained it, and never close to expiry.

use std::path::{Path, PathBuf};

use env::Env;
use proto::accounts::SignedIn;
use types::DeviceId;

use crate::limits::SESSION_TOKEN_MARGIN_MS;

/// The cache file. For an hour, it is as sensitive as the credentials.
#[derive(Clone, Debug)]
pub struct SessionTokenFile {
    env: Env,
    path: PathBuf,
    device: DeviceId,
}

impl SessionTokenFile {
    /// The cache file beside `credentials`, whose token belongs to `device`.
    pub fn for_credentials(env: &Env, credentials: &Path, device: DeviceId) -> Self {
        let mut path = credentials.as_os_str().to_owned();
        path.push(".pass");
        Self { env: env.clone(), path: path.into(), device }
    }

    /// Loads the cached session; `None` if it is unusable. The cluster may still reject it.
    pub fn load(&self) -> Option<SignedIn> {
        let bytes = self.env.disk.read(&self.path).ok()?;
        let (device, signed): (DeviceId, SignedIn) = proto::decode(&bytes).ok()?;
        let is_good = device == self.device
            && self.env.clock.wall().plus(SESSION_TOKEN_MARGIN_MS) < signed.expires
            && !signed.is_temporary;
        is_good.then_some(signed)
    }

    /// Saves a session token. If that fails, each command signs in.
    pub fn save(&self, signed: &SignedIn) {
        let _ = self.env.disk.write_atomic(&self.path, &proto::encode(&(self.device, signed)));
    }

    /// Deletes the cache on sign-out.
    pub fn forget(&self) {
        let _ = self.env.disk.remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use types::{Login, NamespaceId};

    use super::*;

    #[test]
    fn a_session_token_is_cached_per_device_until_it_expires() {
        let env = Env::simulated(1);
        let file = |device| SessionTokenFile::for_credentials(&env, Path::new("/ann.cred"), DeviceId(device));
        let signed = |left| SignedIn {
            login: Login::parse("ann").unwrap(),
            home: NamespaceId(1),
            pass: Bytes::from_static(b"p"),
            expires: env.clock.wall().plus(left),
            token: None,
            is_temporary: false,
            link: None,
        };
        assert_eq!(file(1).load(), None);
        file(1).save(&signed(2 * SESSION_TOKEN_MARGIN_MS));
        assert!(file(1).load().is_some() && file(2).load().is_none());
        file(1).save(&signed(SESSION_TOKEN_MARGIN_MS));
        assert_eq!(file(1).load(), None);
        env.disk.write_atomic(Path::new("/ann.cred.pass"), b"rubbish").unwrap();
        assert_eq!(file(1).load(), None);
    }
}
