//! Names in a ZIP file that stay apart when it is unpacked, on every system. Pure.

use std::collections::BTreeSet;

use unicode_normalization::UnicodeNormalization;

/// Hashes of the paths so far, as the least exact system sees them.
#[derive(Debug, Default)]
pub struct ZipNames(BTreeSet<[u8; 32]>);

impl ZipNames {
    /// The path for an entry of a folder, which is empty at the top.
    pub fn add(&mut self, folder: &str, name: &str) -> String {
        // Either could lead out of the folder.
        let name = name.replace(['\\', ':'], "_");
        let names = std::iter::once(name.clone()).chain((2..).map(|number| numbered(&name, number)));
        let mut paths = names.map(|name| if folder.is_empty() { name } else { format!("{folder}/{name}") });
        paths
            .find(|path| self.0.insert(blake3::hash(folded(path).as_bytes()).into()))
            .expect("the numbers have no end")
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
