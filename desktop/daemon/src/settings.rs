//! The list of synced folders and the transfer limits, kept in a TOML file.
//!
//! Owns: the file's format, and the rule that no two folders overlap.
//! Knows nothing of: the file's location, running folders. Pure.

use std::path::{Path as LocalPath, PathBuf};

use serde::{Deserialize, Serialize};
use sync::Direction;
use types::{Error, Name, NamespaceId, Path, Result, printable};

use crate::limits::{SYNC_EXCLUDE_COUNT_MAX, SYNC_FOLDER_COUNT_MAX, SYNC_RATE_MIN};

/// Everything that the `sync` commands configure.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SyncSettings {
    /// Where the daemon mounts all of the user's files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mount: Option<PathBuf>,
    /// They apply to all folders together.
    pub limits: SyncLimits,
    /// What is synced with what.
    #[serde(rename = "folder", skip_serializing_if = "Vec::is_empty")]
    pub folders: Vec<FolderEntry>,
}

/// Limits that all folders share.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SyncLimits {
    /// In bytes per second.
    pub upload: Option<u64>,
    /// In bytes per second.
    pub download: Option<u64>,
    /// Hold large transfers.
    pub metered: bool,
    /// Hold large transfers while the machine runs on battery.
    pub battery: bool,
}

/// One synced folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FolderEntry {
    /// An absolute path.
    pub dir: PathBuf,
    /// The cluster's id. Signing in elsewhere must not point the folder at unrelated files.
    pub cluster: String,
    /// The namespace id, as text because TOML's integers are signed.
    pub namespace: String,
    /// The path in that namespace.
    pub remote: String,
    /// Nothing is synced until the user resumes it.
    #[serde(default)]
    pub paused: bool,
    /// The losing edit of a conflict becomes a file beside the winner.
    #[serde(default)]
    pub conflicted_copies: bool,
    /// Concurrent edits of text count as a conflict too.
    #[serde(default, skip_serializing_if = "is_default")]
    pub never_merge: bool,
    /// Which way changes travel.
    #[serde(default, skip_serializing_if = "is_default")]
    pub direction: Direction,
    /// Directories, relative to the folder, that its first sync leaves out. From then on its database has the list.
    #[serde(default, skip_serializing_if = "is_default")]
    pub excluded_at_first: Vec<String>,
    /// Its first sync combines a local directory with the shared folder of the same name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub join: bool,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl SyncSettings {
    /// Parses and validates the file.
    pub fn parse(text: &str) -> Result<Self> {
        let settings: Self = toml::from_str(text).map_err(|e| Error::invalid(e.message().to_owned()))?;
        settings.check().map(|()| settings)
    }

    /// Validates the settings and formats the file.
    pub fn to_text(&self) -> Result<String> {
        self.check()?;
        let text = toml::to_string(self).map_err(|e| Error::invalid(e.to_string()))?;
        Ok(format!("# Written by `cloudsync sync`. Restart the daemon after editing it by hand.\n\n{text}"))
    }

    /// The folder that contains an absolute path, and the path from that folder's root.
    pub fn containing_folder(&self, path: &LocalPath) -> Result<(&FolderEntry, PathBuf)> {
        let found = self.folders.iter().find_map(|folder| {
            let inner = path.strip_prefix(&folder.dir).ok()?.to_owned();
            Some((folder, inner))
        });
        found.ok_or_else(|| {
            Error::not_found(format!(
                "{} is not in a synced folder: see `cloudsync sync list`",
                printable(path)
            ))
        })
    }

    /// Adds a folder and returns true, or returns false if it is already there.
    pub fn insert(&mut self, new: &FolderEntry) -> Result<bool> {
        match self.folders.iter().find(|folder| folder.dir == new.dir) {
            Some(old) if old.remote_location()? == new.remote_location()? => Ok(false),
            Some(old) => Err(Error::exists(format!(
                "{} is already synced with {}: run `cloudsync sync remove` on it first",
                printable(&old.dir),
                old.remote
            ))),
            None => {
                self.folders.push(new.clone());
                self.check().map(|()| true)
            }
        }
    }

    /// Removes the folder at `dir`.
    pub fn remove(&mut self, dir: &LocalPath) -> Result<FolderEntry> {
        let index = self.folders.iter().position(|folder| folder.dir == dir);
        let missing = || format!("{} is not a synced folder: see `cloudsync sync list`", printable(dir));
        Ok(self.folders.remove(index.ok_or_else(|| Error::not_found(missing()))?))
    }

    /// Pauses or resumes one folder or all, and returns their directories.
    pub fn set_paused(&mut self, dir: Option<&LocalPath>, is_paused: bool) -> Vec<PathBuf> {
        let mut dirs = Vec::new();
        for folder in self.folders.iter_mut().filter(|folder| dir.is_none_or(|dir| dir == folder.dir)) {
            folder.paused = is_paused;
            dirs.push(folder.dir.clone());
        }
        dirs
    }

    /// Keeps a later first sync from leaving out a directory again. False if it was not left out.
    pub fn forget_exclusion(&mut self, dir: &LocalPath, inner: &str) -> bool {
        self.folders.iter_mut().filter(|folder| folder.dir == dir).any(|folder| {
            let index = folder.excluded_at_first.iter().position(|path| path == inner);
            index.map(|index| folder.excluded_at_first.remove(index)).is_some()
        })
    }

    fn check(&self) -> Result<()> {
        if self.folders.len() > SYNC_FOLDER_COUNT_MAX {
            return Err(Error::invalid(format!("at most {SYNC_FOLDER_COUNT_MAX} folders can be synced")));
        }
        if [self.limits.upload, self.limits.download].into_iter().flatten().any(|rate| rate < SYNC_RATE_MIN) {
            return Err(Error::invalid(format!("a limit must be at least {SYNC_RATE_MIN} bytes per second")));
        }
        if let Some(mount) = &self.mount {
            if !cfg!(target_os = "linux") || !mount.is_absolute() || mount.to_str().is_none() {
                return Err(Error::invalid("a mount needs Linux, and a path that is absolute and UTF-8"));
            }
            if let Some(FolderEntry { dir, .. }) =
                self.folders.iter().find(|f| f.dir.starts_with(mount) || mount.starts_with(&f.dir))
            {
                let (mount, dir) = (printable(mount), printable(dir));
                return Err(Error::exists(format!(
                    "the mount at {mount} and the synced folder {dir} would overlap: choose another place"
                )));
            }
        }
        for (index, folder) in self.folders.iter().enumerate() {
            folder.check().map_err(|e| e.context(printable(&folder.dir)))?;
            self.folders[..index].iter().try_for_each(|other| folder.check_no_overlap(other))?;
        }
        Ok(())
    }
}

impl FolderEntry {
    /// The namespace and the directory in it that the folder is bound to.
    pub fn remote_location(&self) -> Result<(NamespaceId, Path)> {
        let id = self.namespace.parse().map_err(|_| Error::invalid("the namespace must be a number"))?;
        Ok((NamespaceId(id), Path::parse(&self.remote)?))
    }

    fn check(&self) -> Result<()> {
        if !self.dir.is_absolute() || self.dir.to_str().is_none() {
            return Err(Error::invalid("a folder's path must be absolute and UTF-8"));
        }
        if self.excluded_at_first.len() > SYNC_EXCLUDE_COUNT_MAX {
            return Err(Error::invalid(format!(
                "at most {SYNC_EXCLUDE_COUNT_MAX} directories can be excluded at first"
            )));
        }
        for path in &self.excluded_at_first {
            if path.split('/').any(|name| name == sync::STATE_DIR || Name::parse(name).is_err()) {
                return Err(Error::invalid(format!(
                    "'{}' cannot be excluded: name a directory inside the folder",
                    printable(path)
                )));
            }
        }
        self.remote_location().map(drop)
    }

    fn check_no_overlap(&self, other: &Self) -> Result<()> {
        let (dir, other_dir) = (printable(&self.dir), printable(&other.dir));
        if self.dir.starts_with(&other.dir) || other.dir.starts_with(&self.dir) {
            return Err(Error::exists(format!(
                "{dir} overlaps the synced folder {other_dir}: choose another"
            )));
        }
        if self.cluster == other.cluster && self.remote_location()? == other.remote_location()? {
            return Err(Error::exists(format!("{} is already synced with {other_dir}", self.remote)));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder(dir: &str, remote: &str) -> String {
        format!("[[folder]]\ndir = {dir:?}\ncluster = \"c\"\nnamespace = \"7\"\nremote = {remote:?}\n")
    }

    #[test]
    fn settings_survive_saving() {
        let text = format!("[limits]\nupload = 50000\n{}paused = true\n", folder("/x\ny", "/"));
        let settings = SyncSettings::parse(&text).unwrap();
        assert_eq!((settings.limits.upload, settings.folders[0].paused), (Some(50_000), true));
        assert_eq!(SyncSettings::parse(&settings.to_text().unwrap()), Ok(settings));
        assert_eq!(SyncSettings::parse(""), Ok(SyncSettings::default()));
    }

    #[test]
    fn options_are_saved_only_if_they_are_set() {
        let options = "never_merge = true\ndirection = \"upload\"\nexcluded_at_first = [\"a/b\"]\n";
        let saved = |text: &str| SyncSettings::parse(text).unwrap().to_text().unwrap();
        assert!(saved(&folder("/a", "/")).ends_with("conflicted_copies = false\n"));
        assert!(saved(&(folder("/a", "/") + options)).ends_with(options));
    }

    #[test]
    fn bad_settings_are_refused() {
        let many: String =
            (0..=SYNC_FOLDER_COUNT_MAX).map(|n| folder(&format!("/{n}"), &format!("/{n}"))).collect();
        for (text, want) in [
            (folder("/a", "/1") + &folder("/a", "/2"), "overlaps"),
            (folder("/a", "/1") + &folder("/a/b", "/2"), "overlaps"),
            (folder("/a/b", "/1") + &folder("/a", "/2"), "overlaps"),
            (folder("/a", "/1") + &folder("/ab", "/1/"), "already synced"),
            (folder("a", "/1"), "absolute"),
            (folder("/a", "x"), "must start with"),
            ("[limits]\nupload = 0".to_owned(), "at least"),
            ("colour = 1".to_owned(), "unknown field"),
            (folder("/a", "/1") + "excluded_at_first = [\"../b\"]", "inside the folder"),
            (folder("/a", "/1") + "excluded_at_first = [\"\"]", "inside the folder"),
            (
                folder("/a", "/1") + &format!("excluded_at_first = {:?}", ["b"; SYNC_EXCLUDE_COUNT_MAX + 1]),
                "at most",
            ),
            (many, "at most"),
        ] {
            let error = SyncSettings::parse(&text).unwrap_err();
            assert!(error.message().contains(want), "{text}: {error}");
        }
    }

    #[test]
    fn a_path_belongs_to_the_folder_above_it() {
        let settings = SyncSettings::parse(&(folder("/a", "/1") + &folder("/ab", "/2"))).unwrap();
        let (found, inner) = settings.containing_folder(LocalPath::new("/ab/c/d")).unwrap();
        assert_eq!((found.remote.as_str(), inner), ("/2", PathBuf::from("c/d")));
        assert!(settings.containing_folder(LocalPath::new("/abc")).is_err());
    }
}
