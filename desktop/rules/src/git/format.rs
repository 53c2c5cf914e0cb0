//! The format of a repository, which Git keeps in the configuration, and so does not travel.

use types::Result;

use super::files::GitFiles;
use super::role::CONFIG;

const SHA256_CONFIG: &str = "[core]\n\trepositoryformatversion = 1\n[extensions]\n\tobjectformat = sha256\n";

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
