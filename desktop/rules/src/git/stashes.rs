//! Merges two lists of stashes. The list is a reflog, whose last line must name the ref, and each line its predecessor.

/// The ending of that reflog's path.
pub const STASH_LOG: &str = "logs/refs/stash";

/// The list of the side that gets the ref, with the other's new stashes below its newest. `None` for other content.
pub fn merge_stashes(base: &[u8], mine: &[u8], theirs: &[u8]) -> Option<Vec<u8>> {
    let (base, mine, theirs) = (stashes(base)?, stashes(mine)?, stashes(theirs)?);
    let (mut merged, other) = if theirs.last() == base.last() { (mine, theirs) } else { (theirs, mine) };
    let new =
        Vec::from_iter(other.into_iter().filter(|stash| !base.contains(stash) && !merged.contains(stash)));
    let newest = merged.pop();
    let (mut text, mut previous) = (Vec::new(), None);
    for (id, rest) in merged.into_iter().chain(new).chain(newest) {
        text.extend(previous.replace(id).map_or(vec![b'0'; id.len()], <[u8]>::to_vec));
        text.extend([b" ", id, b" ", rest, b"\n"].concat());
    }
    Some(text)
}

/// Each stash's id, and the rest of its line.
fn stashes(log: &[u8]) -> Option<Vec<(&[u8], &[u8])>> {
    let lines = log.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
    lines
        .map(|line| line.splitn(3, |byte| *byte == b' ').skip(1))
        .map(|mut fields| fields.next().zip(fields.next()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_side_that_has_moved_the_ref_stays_on_top() {
        let merge = |base: &str, mine: &str, theirs: &str| {
            String::from_utf8(merge_stashes(base.as_bytes(), mine.as_bytes(), theirs.as_bytes()).unwrap())
                .unwrap()
        };
        assert_eq!(merge("0 1 x\n", "0 1 x\n1 2 mine\n", "0 1 x\n1 3 y z\n"), "0 1 x\n1 2 mine\n2 3 y z\n");
        assert_eq!(merge("", "0 2 mine\n", "0 3 y\n"), "0 2 mine\n2 3 y\n");
        assert_eq!(merge("0 1 x\n1 2 y\n", "0 1 x\n1 2 y\n2 3 z\n", "0 2 y\n"), "0 1 x\n1 2 y\n2 3 z\n");
    }
}
