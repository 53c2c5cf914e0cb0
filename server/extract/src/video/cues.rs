//! Reads the index of a Matroska or WebM file, which ffprobe does not show (RFC 9559). Pure.

use crate::job::Input;

const SEGMENT: u64 = 0x1853_8067;
const SEEK_HEAD: u64 = 0x114D_9B74;
const SEEK_ID: u64 = 0x53AB;
const SEEK_POSITION: u64 = 0x53AC;
const INFO: u64 = 0x1549_A966;
const TIMESTAMP_SCALE: u64 = 0x2A_D7B1;
const CUES: u64 = 0x1C53_BB6B;
const CUE_TIME: u64 = 0xB3;
const CUE_TRACK_POSITIONS: u64 = 0xB7;
const CUE_TRACK: u64 = 0xF7;
const CUE_CLUSTER_POSITION: u64 = 0xF1;

/// The keyframes' times in seconds, each with the offset of its cluster, and last the end of the clusters without a time.
/// `None` if the file is of another kind, or its index is missing.
pub(crate) fn cues(input: &Input) -> Option<Vec<(f64, u64)>> {
    let (head, tail) = (input.head(), input.tail());
    let segment = child(head.starts_with(b"\x1A\x45\xDF\xA3").then_some(&head)?, SEGMENT)?;
    let start = (segment.as_ptr().addr() - head.as_ptr().addr()) as u64;
    let scale = number(child(segment, INFO)?, TIMESTAMP_SCALE).unwrap_or(1_000_000) as f64 / 1e9;
    let seek = elements(child(segment, SEEK_HEAD)?).find(|(_, seek)| number(seek, SEEK_ID) == Some(CUES))?.1;
    let at = start.checked_add(number(seek, SEEK_POSITION)?)?;
    let rest = match at.checked_sub(input.size.checked_sub(tail.len() as u64)?) {
        Some(within) => tail.get(usize::try_from(within).ok()?..),
        None => head.get(usize::try_from(at).ok()?..),
    };
    let points =
        elements(elements(rest?).next().filter(|(id, _)| *id == CUES)?.1).filter_map(|(_, point)| {
            let place = child(point, CUE_TRACK_POSITIONS)?;
            let offset =
                start.checked_add(number(place, CUE_CLUSTER_POSITION)?).filter(|it| *it < input.size)?;
            Some((number(place, CUE_TRACK)?, number(point, CUE_TIME)? as f64 * scale, offset))
        });
    // Subtitles have cues too.
    let mut points = points.peekable();
    let track = points.peek()?.0;
    let mut found = Vec::from_iter(points.filter(|it| it.0 == track).map(|(_, time, offset)| (time, offset)));
    found.push((f64::INFINITY, if at > found.last()?.1 { at } else { input.size }));
    found.is_sorted_by(|a, b| a.0 <= b.0 && a.1 <= b.1).then_some(found)
}

/// The ids and bodies of adjacent elements. The last may be cut off.
fn elements(mut bytes: &[u8]) -> impl Iterator<Item = (u64, &[u8])> {
    std::iter::from_fn(move || {
        let (id, rest) = variable(bytes)?;
        let (size, rest) = variable(rest)?;
        let size = unsigned(size) & !(1 << (7 * size.len()));
        let body;
        (body, bytes) = rest.split_at(usize::try_from(size).map_or(rest.len(), |size| size.min(rest.len())));
        Some((unsigned(id), body))
    })
}

/// Splits off a number whose leading zeros give its length.
fn variable(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    bytes.split_at_checked(bytes.first().filter(|first| **first != 0)?.leading_zeros() as usize + 1)
}

fn unsigned(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

fn child(parent: &[u8], id: u64) -> Option<&[u8]> {
    elements(parent).find(|(found, _)| *found == id).map(|(_, body)| body)
}

fn number(parent: &[u8], id: u64) -> Option<u64> {
    child(parent, id).map(unsigned)
}
