//! The name that an entry gets when another takes its own.

use types::numbered;

/// The local directory for work that has no place in the cluster any more.
pub const UNSENT_DIR: &str = "Unsent";

/// `name`, or else the first numbered one that is free.
pub fn first_free(name: &str, mut is_free: impl FnMut(&str) -> bool) -> String {
    let mut names = std::iter::once(name.to_owned()).chain((2..).map(|number| numbered(name, number)));
    names.find(|name| is_free(name)).expect("the range is unbounded")
}

/// The alternative with this number for `name` in the directory at the path `dir`. Git allows no spaces in a ref.
pub fn alternative(dir: &str, name: &str, number: u64) -> String {
    let names = Vec::from_iter(dir.split('/'));
    let is_ref = names.windows(2).any(|pair| matches!(pair, ["refs", "heads" | "tags" | "remotes"]));
    if is_ref { format!("{name}-conflict-{number}") } else { numbered(name, number) }
}
