//! The name that an entry gets when another takes its own.

use types::numbered;

/// The alternative with this number for `name` in the directory at the path `dir`. Git allows no spaces in a ref.
pub fn alternative(dir: &str, name: &str, number: u64) -> String {
    let names = Vec::from_iter(dir.split('/'));
    let is_ref = names.windows(2).any(|pair| matches!(pair, ["refs", "heads" | "tags" | "remotes"]));
    if is_ref { format!("{name}-conflict-{number}") } else { numbered(name, number) }
}
