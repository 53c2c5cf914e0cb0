//! The format of a repository, which Git keeps in the configuration, and so does not travel.

use types::Result;

use super::files::{GitFiles, read};
use super::role::CONFIG;
use crate::limits::GIT_OBJECT_SIZE_MAX;

/// Why refs wait in a repository that [`has_unknown_extension`].
pub const UNKNOWN_EXTENSION: &str = "this Git repository has an unknown entry under [extensions] in its config, \
    so its refs stay on this device";

/// The beginnings of the extensions that change nothing in what travels, in lower case and without spaces.
const KNOWN_EXTENSIONS: [&str; 8] = [
    "noop",
    "objectformat=sha1",
    "objectformat=sha256",
    "partialclone",
    "preciousobjects",
    "refstorage=files",
    "relativeworktrees",
    "worktreeconfig",
];

const SHA256_CONFIG: &str = "[core]\n\trepositoryformatversion = 1\n[extensions]\n\tobjectformat = sha256\n";

/// Whether the repository has a format that other devices would misread, and whose changes may not combine.
pub async fn has_unknown_extension(files: &dyn GitFiles) -> Result<bool> {
    let config = read(files, CONFIG, GIT_OBJECT_SIZE_MAX).await?.unwrap_or_default();
    let text = String::from_utf8_lossy(&config).to_lowercase().replace([' ', '\t', '"'], "");
    let mut is_extension = false;
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with(['#', ';'])) {
        if line.starts_with('[') {
            is_extension = line.starts_with("[extensions]");
        } else if is_extension && !KNOWN_EXTENSIONS.iter().any(|known| line.starts_with(known)) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Gives a repository that has come from another device the configuration without which Git could not read it. Only one
/// with SHA-256 needs any, which shows in the names of its objects.
pub async fn write_format(files: &dyn GitFiles) -> Result<()> {
    if files.read_at(CONFIG, 0, 0).await?.is_some() || files.read_at("HEAD", 0, 0).await?.is_none() {
        return Ok(());
    }
    for (dir, _) in files.list("objects").await?.into_iter().filter(|(_, is_dir)| *is_dir) {
        for (name, _) in files.list(&format!("objects/{dir}")).await? {
            let id = name.strip_prefix("pack-").map_or_else(|| format!("{dir}{name}"), str::to_owned);
            let digit_count = id.bytes().take_while(u8::is_ascii_hexdigit).count();
            match digit_count {
                40 => return Ok(()),
                64 => return files.write(CONFIG, SHA256_CONFIG.as_bytes()).await,
                _ => {}
            }
        }
    }
    Ok(())
}
