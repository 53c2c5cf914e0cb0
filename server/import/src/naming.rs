//! Turns the names of a directory into text, and loses nothing of them. Pure.

use std::collections::BTreeMap;

use encoding_rs::Encoding;
use types::{Error, Result, printable};

use crate::plan::fit;

/// The encoding of the names that are not UTF-8, if it is known.
#[derive(Clone, Copy, Debug, Default)]
pub struct Naming(Option<&'static Encoding>);

impl Naming {
    /// `Invalid` for a label that the Encoding Standard lacks, or whose encoding cannot be that of names.
    pub fn of_label(label: &str) -> Result<Self> {
        match Encoding::for_label(label.as_bytes()).filter(|it| it.is_ascii_compatible()) {
            Some(encoding) => Ok(Self(Some(encoding))),
            None => Err(Error::invalid(format!(
                "{} is no known encoding of names: use one such as windows-1252, iso-8859-2, macintosh or shift_jis",
                printable(label)
            ))),
        }
    }

    /// A name that is UTF-8 stays so, since an old share has both kinds.
    pub fn decode(self, name: &[u8]) -> Result<String> {
        if let Ok(text) = std::str::from_utf8(name) {
            return Ok(text.to_owned());
        }
        let Some(encoding) = self.0 else {
            return Err(Error::invalid(
                "its name is not UTF-8: name its encoding, as in --encoding windows-1252",
            ));
        };
        match encoding.decode_without_bom_handling_and_without_replacement(name) {
            // A byte that an encoding does not define comes out as a control character.
            Some(text) if !text.contains(|c: char| c.is_control() && !c.is_ascii()) => Ok(text.into_owned()),
            _ => Err(Error::invalid(format!("its name is neither UTF-8 nor {}: rename it", encoding.name()))),
        }
    }

    /// Decodes the target of a symbolic link like the names that it leads through.
    pub fn decode_target(self, target: &[u8]) -> Result<String> {
        let names: Result<Vec<String>> =
            target.split(|byte| *byte == b'/').map(|it| self.decode(it)).collect();
        names.map(|names| names.join("/")).map_err(|e| e.context("its target"))
    }

    /// Decodes the names of one folder. Of those that would be the same here none is taken, so that no pass joins them.
    pub fn decode_all<'a>(self, names: impl Iterator<Item = &'a [u8]>) -> Vec<Result<String>> {
        let decoded = Vec::from_iter(names.map(|name| self.decode(name)));
        let mut counts = BTreeMap::<String, usize>::new();
        for name in decoded.iter().flatten() {
            *counts.entry(fit(name).to_string()).or_default() += 1;
        }
        let check = |name: String| match counts[fit(&name).as_str()] {
            1 => Ok(name),
            _ => Err(Error::exists(format!(
                "another name beside it would be {} here too: rename one of them",
                printable(fit(&name).as_str())
            ))),
        };
        decoded.into_iter().map(|name| name.and_then(check)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode_all(naming: Naming, names: &[&[u8]]) -> Vec<String> {
        naming.decode_all(names.iter().copied()).into_iter().map(Result::unwrap_or_default).collect()
    }

    #[test]
    fn a_name_is_decoded_whole_or_refused() {
        let names: [&[u8]; 4] = [b"M\xfcller", b"M\xf6ller", "Bär".as_bytes(), b"M\x81hle"];
        assert_eq!(decode_all(Naming::default(), &names), ["", "", "Bär", ""]);
        let latin = Naming::of_label("latin1").unwrap();
        assert_eq!(decode_all(latin, &names), ["Müller", "Möller", "Bär", ""]);
        assert_eq!(latin.decode_target(b"../M\xfcller/B\xc3\xa4r").unwrap(), "../Müller/Bär");
        assert!(Naming::of_label("shift_jis").unwrap().decode(b"a\x93").is_err());
        assert!(["utf-16", "klingon"].iter().all(|label| Naming::of_label(label).is_err()));
    }

    #[test]
    fn names_that_would_be_one_are_all_refused() {
        let names: [&[u8]; 5] = [b"M\xfcller", "Müller".as_bytes(), b".cloudsync", b"_.cloudsync", b"other"];
        assert_eq!(decode_all(Naming::of_label("latin1").unwrap(), &names), ["", "", "", "", "other"]);
    }
}
