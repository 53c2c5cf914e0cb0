//! The rule for several sources that go into one directory. Pure.

use std::collections::BTreeMap;

use types::{Name, Path, printable};

use crate::exit::{Failure, Result};

/// Refuses two sources of which one would replace the other, or be merged with it. Each comes as it is shown, and with
/// its name in `into`. The cluster compares names exactly.
pub fn refuse_namesakes(sources: impl IntoIterator<Item = (String, Name)>, into: &Path) -> Result<()> {
    let mut taken = BTreeMap::new();
    for (source, name) in sources {
        if let Some(first) = taken.insert(name.to_string(), source.clone())
            && first != source
        {
            let target = printable(into.join(name)?.to_string());
            return Err(Failure::refused(format!(
                "{first} and {source} would both become {target}, so nothing was changed: give each its own destination"
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exit::Exit;

    #[test]
    fn two_sources_never_share_a_destination() {
        let check = |sources: &[&str]| {
            let name = |source: &str| Name::parse(source.rsplit('/').next().unwrap()).unwrap();
            let named = sources.iter().map(|source| ((*source).to_owned(), name(source)));
            refuse_namesakes(named, &Path::parse("/x").unwrap())
        };
        assert_eq!(check(&["a/f", "b/F", "b/g", "a/f"]), Ok(()));
        let refused = check(&["a/f", "a/g", "b/f"]).unwrap_err();
        assert_eq!(refused.exit, Exit::Unsafe);
        assert!(refused.error.message().starts_with("a/f and b/f would both become /x/f"), "{refused:?}");
    }
}
