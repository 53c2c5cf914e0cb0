//! A meta node's unlock key: stored in a file or derived from a passphrase. Format: `docs/internals/formats/keys.md`.
//!
//! Nothing in the cluster can be read without this key, so operators must keep a copy.

use std::path::Path;

use argon2::{Algorithm, Argon2, Params, Version};
use env::Env;
use metaserver::{UnlockKeys, Unlocking};
use proto::keys::{Derivation, Unlock, UnlockKey};
use types::{Error, Result};

use crate::config::NodeConfig;
use crate::home::Home;
use crate::limits::{
    PASSPHRASE_MEMORY_KIB, PASSPHRASE_MEMORY_KIB_MAX, PASSPHRASE_PASS_COUNT, PASSPHRASE_PASS_COUNT_MAX,
    PASSPHRASE_SIZE_MIN,
};

/// Directory below the data directory.
const DIR: &str = "keys";
/// Where a data directory has the key, as 64 hexadecimal digits and a newline.
pub const KEY_FILE: &str = "keys/cluster.key";
/// File with the key derivation parameters.
pub(crate) const DERIVATION: &str = "keys/passphrase";

/// How a new cluster is unlocked: by a passphrase if its configuration names one, otherwise by a new key.
pub fn create(env: &Env, config: &NodeConfig) -> Result<Unlocking> {
    if config.cluster.passphrase_file.is_none() {
        let key = UnlockKey(env.random.bytes());
        return Ok(Unlocking { how: Unlock::File(key.clone()), key });
    }
    let derivation = Derivation {
        salt: env.random.bytes(),
        memory_kib: PASSPHRASE_MEMORY_KIB,
        pass_count: PASSPHRASE_PASS_COUNT,
    };
    Ok(Unlocking {
        key: derive(&passphrase(env, config)?, &derivation)?,
        how: Unlock::Passphrase(derivation),
    })
}

/// Persists how this node obtains the key.
pub fn save(env: &Env, home: &Home, how: &Unlock) -> Result<()> {
    env.disk.create_dir_durably(&home.join(DIR))?;
    match how {
        Unlock::File(UnlockKey(key)) => {
            let line = format!("{}\n", types::hex(key));
            Ok(env.disk.write_atomic(&home.join(KEY_FILE), line.as_bytes())?)
        }
        Unlock::Passphrase(derivation) => home.save(DERIVATION, derivation),
    }
}

/// Loads a prepared node's key. `NotFound` when its file is missing, `Invalid` when it does not hold a key.
pub fn load(env: &Env, home: &Home, config: &NodeConfig) -> Result<Unlocking> {
    if home.has(DERIVATION) {
        let derivation: Derivation = home.load(DERIVATION)?;
        let key = derive(&passphrase(env, config)?, &derivation)?;
        return Ok(Unlocking { key, how: Unlock::Passphrase(derivation) });
    }
    let path = home.join(KEY_FILE);
    if !env.disk.exists(&path) {
        return Err(Error::not_found(format!(
            "{} is missing: put back a copy from another meta node or from your key backup; stored data cannot be \
             decrypted without it",
            path.display()
        )));
    }
    let key = parse(&read(env, &path)?).ok_or_else(|| {
        Error::invalid(format!(
            "{} is not a key of 64 hexadecimal digits: put back a copy of it",
            path.display()
        ))
    })?;
    Ok(Unlocking { how: Unlock::File(key.clone()), key })
}

/// Loads that key together with those beside it, whose files end in `.new` and `.old`.
pub fn load_all(env: &Env, home: &Home, config: &NodeConfig) -> Result<UnlockKeys> {
    let own = load(env, home, config)?;
    let derivation = if let Unlock::Passphrase(derivation) = own.how { Some(derivation) } else { None };
    let (env, config, file) = (env.clone(), config.clone(), home.join(KEY_FILE));
    let beside = move |ending: &str| {
        let mut config = config.clone();
        let named = |path: &Path| std::path::PathBuf::from(format!("{}.{ending}", path.display()));
        config.cluster.passphrase_file = config.cluster.passphrase_file.as_deref().map(named);
        Ok::<_, Error>(from_copy(&env, &config, Some(&named(&file)), derivation)?.expect("a file is named"))
    };
    let others = ["new", "old"].into_iter().filter_map(|ending| beside(ending).ok()).collect();
    Ok(UnlockKeys::new(own, others, Box::new(move || beside("new"))))
}

/// Recovers the key for a node whose data directory is lost, from a copy of its file, or from the passphrase. `Invalid`
/// without either.
pub fn find(
    env: &Env,
    home: &Home,
    config: &NodeConfig,
    copy: Option<&Path>,
    derivation: Option<Derivation>,
) -> Result<Unlocking> {
    let from_home = || {
        let hint =
            |e: Error| Error::invalid(format!("{}: name a copy of the unlock key with --key", e.message()));
        load(env, home, config).map_err(hint)
    };
    from_copy(env, config, copy, derivation)?.map_or_else(from_home, Ok)
}

/// The key from the passphrase if the cluster has one, or else from a copy of its file if there is one.
pub fn from_copy(
    env: &Env,
    config: &NodeConfig,
    copy: Option<&Path>,
    derivation: Option<Derivation>,
) -> Result<Option<Unlocking>> {
    if let Some(derivation) = derivation {
        let key = derive(&passphrase(env, config)?, &derivation)?;
        return Ok(Some(Unlocking { key, how: Unlock::Passphrase(derivation) }));
    }
    let Some(path) = copy else { return Ok(None) };
    let key = parse(&read(env, path)?);
    let key = key.ok_or_else(|| Error::invalid(format!("{} is not an unlock key", path.display())))?;
    Ok(Some(Unlocking { how: Unlock::File(key.clone()), key }))
}

fn parse(bytes: &[u8]) -> Option<UnlockKey> {
    let digits = std::str::from_utf8(bytes).ok()?.trim_end();
    let is_valid = digits.len() == 64 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    let byte = |at: usize| u8::from_str_radix(&digits[2 * at..2 * at + 2], 16).ok();
    let bytes: Vec<u8> = is_valid.then(|| (0..32).map(byte).collect::<Option<_>>())??;
    Some(UnlockKey(bytes.try_into().ok()?))
}

fn read(env: &Env, path: &Path) -> Result<Vec<u8>> {
    env.disk.read(path).map_err(|e| Error::from(e).context(path.display()))
}

/// The first line of the file that the configuration names.
fn passphrase(env: &Env, config: &NodeConfig) -> Result<Vec<u8>> {
    let path = config.cluster.passphrase_file.as_ref().ok_or_else(|| {
        Error::invalid(
            "this cluster is unlocked by a passphrase: name its file in the configuration, key `cluster.passphrase_file`",
        )
    })?;
    let bytes = read(env, path)?;
    let line = bytes.split(|byte| b"\r\n".contains(byte)).next().unwrap_or_default();
    if line.len() < PASSPHRASE_SIZE_MIN {
        return Err(Error::invalid(format!(
            "the first line of {} is too short for a passphrase: it must have at least {PASSPHRASE_SIZE_MIN} bytes",
            path.display()
        )));
    }
    Ok(line.to_vec())
}

fn derive(passphrase: &[u8], derivation: &Derivation) -> Result<UnlockKey> {
    let Derivation { salt, memory_kib, pass_count } = *derivation;
    let invalid =
        || Error::invalid(format!("{DERIVATION} has invalid key derivation parameters: put back a copy"));
    if memory_kib > PASSPHRASE_MEMORY_KIB_MAX || pass_count > PASSPHRASE_PASS_COUNT_MAX {
        return Err(invalid());
    }
    let params = Params::new(memory_kib, pass_count, 1, None).map_err(|_| invalid())?;
    let mut key = [0; 32];
    let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
    argon2.hash_password_into(passphrase, &salt, &mut key).map_err(|_| invalid())?;
    Ok(UnlockKey(key))
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::Index;
    use types::ErrorKind;

    use super::*;

    struct Bench {
        env: Env,
        home: Home,
        config: NodeConfig,
    }

    impl Bench {
        fn new(passphrase: Option<&str>) -> Self {
            let env = Env::simulated(1);
            let home = Home::lock(&env, Path::new("/data")).unwrap();
            let mut config = NodeConfig::default();
            if let Some(passphrase) = passphrase {
                config.cluster.passphrase_file = Some(PathBuf::from("/data/secret"));
                env.disk.write_atomic(Path::new("/data/secret"), passphrase.as_bytes()).unwrap();
            }
            Self { env, home, config }
        }

        fn load(&self) -> Result<UnlockKey> {
            load(&self.env, &self.home, &self.config).map(|unlocking| unlocking.key)
        }

        fn write(&self, name: &str, bytes: &[u8]) {
            self.env.disk.write_atomic(&self.home.join(name), bytes).unwrap();
        }

        #[track_caller]
        fn check_refused(&self, kind: ErrorKind, words: &str) {
            let error = self.load().unwrap_err();
            assert!(error.kind() == kind && error.message().contains(words), "{error}");
        }
    }

    #[test]
    fn a_key_file_round_trips() {
        let bench = Bench::new(None);
        bench.check_refused(ErrorKind::NotFound, "keys/cluster.key is missing");
        let made = create(&bench.env, &bench.config).unwrap();
        save(&bench.env, &bench.home, &made.how).unwrap();
        assert_eq!(bench.load(), Ok(made.key.clone()));
        save(&bench.env, &bench.home, &Unlock::File(UnlockKey([0xab; 32]))).unwrap();
        let text = bench.env.disk.read(&bench.home.join(KEY_FILE)).unwrap();
        assert_eq!(text, format!("{}\n", "ab".repeat(32)).into_bytes());
        for bad in [&b""[..], b"ab", &[b'a'; 63], &[b'a'; 66], &[b'x'; 64], &[0xff; 64]] {
            bench.write(KEY_FILE, bad);
            bench.check_refused(ErrorKind::Invalid, "is not a key of 64 hexadecimal digits");
        }
    }

    #[test]
    fn a_passphrase_gives_the_same_key_on_every_node() {
        let bench = Bench::new(Some("correct horse battery\nsecond line"));
        let made = create(&bench.env, &bench.config).unwrap();
        let Unlock::Passphrase(derivation) = made.how else { panic!("it is derived") };
        save(&bench.env, &bench.home, &made.how).unwrap();
        assert!(!bench.home.has(KEY_FILE), "the key is on no disk");
        assert_eq!(bench.load(), Ok(made.key.clone()));
        bench.write("secret", b"correct horse battery\r\n");
        assert_eq!(bench.load(), Ok(made.key.clone()));
        bench.write("secret", b"another passphrase");
        assert_ne!(bench.load(), Ok(made.key));
        bench.write("secret", b"short");
        bench.check_refused(ErrorKind::Invalid, "is too short for a passphrase");
        for bad in [
            Derivation { memory_kib: u32::MAX, ..derivation },
            Derivation { pass_count: u32::MAX, ..derivation },
            Derivation { memory_kib: 0, ..derivation },
        ] {
            bench.write("secret", b"correct horse battery");
            save(&bench.env, &bench.home, &Unlock::Passphrase(bad)).unwrap();
            bench.check_refused(ErrorKind::Invalid, "put back a copy");
        }
        let bench = Bench { config: NodeConfig::default(), ..bench };
        bench.check_refused(ErrorKind::Invalid, "cluster.passphrase_file");
    }

    proptest! {
        /// Anything but 64 digits is rejected. Altered digits give a different key, which fails to decrypt
        /// the cluster's secrets.
        #[test]
        fn damaged_key_files_are_handled_safely(
            at: Index, garbage in prop_oneof![vec(any::<u8>(), 0..80), vec(prop::sample::select(b"0189abefABEF\n ".to_vec()), 0..80)]
        ) {
            let bench = Bench::new(None);
            save(&bench.env, &bench.home, &Unlock::File(UnlockKey([0xab; 32]))).unwrap();
            let good = bench.env.disk.read(&bench.home.join(KEY_FILE)).unwrap();
            let (before, after) = good.split_at(at.index(good.len()));
            let over = after.get(garbage.len()..).unwrap_or_default();
            for bad in [&garbage[..], &[before, &garbage].concat(), &[before, &garbage, over].concat()] {
                bench.write(KEY_FILE, bad);
                match bench.load() {
                    Ok(UnlockKey(key)) => {
                        let digits: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
                        let text = std::str::from_utf8(bad).unwrap().to_ascii_lowercase();
                        prop_assert_eq!(text.trim_end(), digits);
                    }
                    Err(e) => prop_assert_eq!(e.kind(), ErrorKind::Invalid),
                }
            }
        }
    }

    /// A passphrase must derive the same key in all future versions.
    #[test]
    fn derived_keys_are_frozen() {
        let derivation = Derivation { salt: [1; 16], memory_kib: 1024, pass_count: 2 };
        let UnlockKey(key) = derive(b"correct horse battery", &derivation).unwrap();
        let digits: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
        expect_test::expect!["cbce18f36a85ff9531d8412e530d73d34dba6f190775ace8fc1606e1b8d4fb6a"]
            .assert_eq(&digits);
    }
}
