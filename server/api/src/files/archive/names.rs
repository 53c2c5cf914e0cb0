//! Names in a ZIP file that stay apart when it is unpacked, on every system. Pure.

use std::collections::{BTreeMap, BTreeSet};

use unicode_normalization::UnicodeNormalization;

/// The paths so far.
#[derive(Debug, Default)]
pub struct ZipNames {
    /// Their hashes, as the least exact system sees them.
    taken: BTreeSet<[u8; 32]>,
    /// The paths of the folders that `add_path` has made, by their parent's path and their own name.
    folders: BTreeMap<(String, String), String>,
}

impl ZipNames {
    /// The path for an entry of a folder, which is empty at the top.
    pub fn add(&mut self, folder: &str, name: &str) -> String {
        // Either could lead out of the folder.
        let name = name.replace(['\\', ':'], "_");
        let names = std::iter::once(name.clone()).chain((2..).map(|number| numbered(&name, number)));
        let mut paths = names.map(|name| if folder.is_empty() { name } else { format!("{folder}/{name}") });
        paths
            .find(|path| self.taken.insert(blake3::hash(folded(path).as_bytes()).into()))
            .expect("the numbers have no end")
    }

    /// The path for a file whose folders have no entries. They take their names too, since `p` and `p/q` can both be keys.
    pub fn add_path(&mut self, names: &[String]) -> String {
        let mut path = String::new();
        let Some((name, folders)) = names.split_last() else { return path };
        for folder in folders {
            let key = (path, folder.clone());
            path = self.folders.get(&key).cloned().unwrap_or_else(|| self.add(&key.0, folder));
            self.folders.insert(key, path.clone());
        }
        self.add(&path, name)
    }
}

fn numbered(path: &str, number: u64) -> String {
    let (folders, name) = path.split_at(path.rfind('/').map_or(0, |at| at + 1));
    format!("{folders}{}", types::numbered(name, number))
}

fn folded(path: &str) -> String {
    let plain = |letter: char| if letter.is_control() || r#"<>"|?*"#.contains(letter) { '_' } else { letter };
    path.trim_end_matches(['.', ' ']).to_lowercase().nfc().map(plain).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_file_has_the_name_of_a_folder() {
        let mut names = ZipNames::default();
        for (path, want) in [
            ("b/p", "b/p"),
            ("b/p/q", "b/p (2)/q"),
            ("b/p/r", "b/p (2)/r"),
            ("b/d/e", "b/d/e"),
            ("b/d", "b/d (2)"),
            ("b/D/e", "b/D (3)/e"),
        ] {
            assert_eq!(names.add_path(&Vec::from_iter(path.split('/').map(str::to_owned))), want);
        }
    }
}
