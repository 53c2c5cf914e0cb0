//! How file systems compare and restrict names.

use std::borrow::Cow;
use std::ffi::{OsStr, OsString};

use env::mutant::Mutant;
use unicode_normalization::UnicodeNormalization;

/// The naming rules of a local file system. The cluster compares bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NameRules {
    /// `a` and `A` are one name, as on NTFS, FAT and most APFS volumes.
    pub ignores_case: bool,
    /// The composed and decomposed `é` are one name, as on APFS and HFS+.
    pub ignores_form: bool,
    /// Names that Windows forbids are stored under an alias.
    pub is_windows: bool,
    /// Only the characters that Windows forbids need an alias, as on FAT and exFAT under Linux.
    pub lacks_symbols: bool,
}

/// Forbidden characters are shifted into the private use area by this much, as Cygwin and WSL do.
const ALIAS_OFFSET: u32 = 0xf000;

impl NameRules {
    /// The rules of this operating system's usual file system.
    pub const NATIVE: Self = Self {
        ignores_case: cfg!(any(windows, target_os = "macos")),
        ignores_form: cfg!(target_os = "macos"),
        is_windows: cfg!(windows),
        lacks_symbols: false,
    };

    /// A form of the name that is equal for all names that collide with it.
    pub fn key(self, name: &str) -> Cow<'_, str> {
        let name: Cow<'_, str> =
            if self.ignores_form && !name.is_ascii() { name.nfc().collect() } else { name.into() };
        if !self.ignores_case || Mutant::CaseIgnored.is_planted() {
            return name;
        }
        // By character, because `str::to_lowercase` depends on context (the Greek final sigma).
        name.chars().flat_map(char::to_uppercase).flat_map(char::to_lowercase).collect()
    }

    /// Whether two names cannot be in one directory.
    pub fn collide(self, a: &str, b: &str) -> bool {
        a == b || self.key(a) == self.key(b)
    }

    /// Whether a directory that lists `listed` still holds the entry created as `name`. Some file systems return a
    /// different normal form from the one they were given.
    pub fn is_spelling_of(self, listed: &str, name: &str) -> bool {
        Self { ignores_case: false, ..self }.collide(listed, name)
    }

    /// The name on disk for a name in the cluster. It is a single component of a path, and no device.
    pub fn to_disk(self, name: &str) -> Cow<'_, str> {
        if !self.has_aliases() {
            return name.into();
        }
        let is_device = self.is_windows && is_windows_device(name);
        let alias = |(at, c): (usize, char)| {
            let is_forbidden = c < ' '
                || "<>:\"\\|?*".contains(c)
                || (self.is_windows && at + 1 == name.len() && matches!(c, '.' | ' '))
                || (at == 0 && is_device);
            char::from_u32(c as u32 + ALIAS_OFFSET).filter(|_| is_forbidden).unwrap_or(c)
        };
        name.char_indices().map(alias).collect()
    }

    /// The name in the cluster for a name on disk.
    pub fn to_cluster(self, listed: &str) -> String {
        let original = |c: char| {
            let shifted = (c as u32).checked_sub(ALIAS_OFFSET).and_then(char::from_u32);
            shifted.filter(|c| c.is_ascii() && !matches!(c, '/' | '\0')).unwrap_or(c)
        };
        let name: String =
            if self.has_aliases() { listed.chars().map(original).collect() } else { listed.into() };
        // Private use characters that we would not have written are the user's own.
        let name = if self.to_disk(&name) == listed { name } else { listed.to_owned() };
        if self.ignores_form { name.nfc().collect() } else { name }
    }

    fn has_aliases(self) -> bool {
        self.is_windows || self.lacks_symbols
    }
}

/// [`NameRules::to_disk`] on this operating system. No name from the cluster is joined to a local path without it.
pub fn local_name(name: &str) -> String {
    NameRules::NATIVE.to_disk(name).into_owned()
}

/// Undoes [`local_name`].
pub fn cluster_name(listed: &OsStr) -> OsString {
    match listed.to_str().filter(|_| NameRules::NATIVE.has_aliases()) {
        Some(listed) => NameRules::NATIVE.to_cluster(listed).into(),
        None => listed.to_owned(),
    }
}

/// A key that is equal for names that collide under any rules.
pub fn loose_key(name: &str) -> String {
    if name.is_ascii() {
        return name.to_ascii_lowercase();
    }
    NameRules { ignores_case: true, ignores_form: true, ..NameRules::default() }.key(name).into_owned()
}

fn is_windows_device(name: &str) -> bool {
    let stem = name.split('.').next().unwrap_or(name).trim_end_matches(' ').to_ascii_uppercase();
    let is_port = |prefix| {
        let number = stem.strip_prefix(prefix);
        number.is_some_and(|number| number.chars().count() == 1 && "0123456789¹²³".contains(number))
    };
    matches!(&*stem, "CON" | "PRN" | "AUX" | "NUL" | "CONIN$" | "CONOUT$") || is_port("COM") || is_port("LPT")
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINUX: NameRules =
        NameRules { ignores_case: false, ignores_form: false, is_windows: false, lacks_symbols: false };
    const WINDOWS: NameRules = NameRules { ignores_case: true, is_windows: true, ..LINUX };
    const MAC: NameRules = NameRules { ignores_case: true, ignores_form: true, ..LINUX };

    #[test]
    fn collisions_depend_on_the_file_system() {
        for (a, b, want) in [
            ("Foo", "foo", [false, true, true]),
            ("caf\u{e9}", "cafe\u{301}", [false, false, true]),
            ("ΟΔΟΣ", "οδος", [false, true, true]),
            ("a", "b", [false; 3]),
        ] {
            assert_eq!([LINUX, WINDOWS, MAC].map(|rules| rules.collide(a, b)), want, "{a} {b}");
            assert_eq!(loose_key(a) == loose_key(b), want[2], "{a} {b}");
        }
    }

    #[test]
    fn exfat_under_linux_needs_aliases_for_symbols_alone() {
        let rules = NameRules { lacks_symbols: true, ..LINUX };
        assert_eq!(rules.to_disk("a:b?"), WINDOWS.to_disk("a:b?"));
        assert_eq!(rules.to_cluster(&rules.to_disk("a:b?")), "a:b?");
        assert_eq!([rules.to_disk("aux.c"), rules.to_disk("dot.")], ["aux.c", "dot."]);
    }

    #[test]
    fn no_name_leaves_its_directory_on_windows() {
        for name in
            [r"..\x", r"D:\x", "D:x", r"\x", r"\\host\share", ".. ", "...", "a:stream", "CONOUT$", "NUL .x"]
        {
            let alias = WINDOWS.to_disk(name);
            let is_plain = !alias.contains(['\\', ':']) && !alias.ends_with(['.', ' ']);
            assert!(is_plain && !is_windows_device(&alias), "{name}");
            assert_eq!(WINDOWS.to_cluster(&alias), name);
        }
    }

    #[test]
    fn names_that_windows_forbids_get_a_reversible_alias() {
        for name in ["a:b", "what?", "dot.", "space ", "CON", "nul.txt", "com1", "tab\t", "a\\b"] {
            let alias = WINDOWS.to_disk(name);
            assert_ne!(alias, name);
            assert_eq!(WINDOWS.to_disk(&alias), alias, "the alias of {name} is valid");
            assert_eq!(WINDOWS.to_cluster(&alias), name);
            assert_eq!(LINUX.to_disk(name), name);
        }
        for name in ["console", "com10", ".hidden", "a\u{f061}", "\u{f02f}"] {
            assert_eq!((&*WINDOWS.to_disk(name), &*WINDOWS.to_cluster(name)), (name, name));
        }
    }
}
