//! Which bursts of changes are suspected, and which content counts as scrambled.

use base64::Engine;

use super::scramble::is_scrambled;
use super::*;

const KEY: (DeviceId, Slot) = (DeviceId(1), Slot::new(0).unwrap());

fn noise(seed: usize, size: usize) -> Vec<u8> {
    let mut bytes = vec![0; size];
    env::Random::seeded(seed as u64).fill(&mut bytes);
    bytes
}

fn text(seed: usize) -> Vec<u8> {
    format!("fn step_{seed}() {{ println!(\"the quick brown fox {seed}\"); }}\n").repeat(8).into()
}

fn write(name: String, head: Vec<u8>, is_rewrite: bool) -> (Act, Effect) {
    (Act::Write(name, Some(Sample::Head(head.into()))), Effect { is_rewrite, file_count: None })
}

fn remove(name: String) -> (Act, Effect) {
    (Act::Remove(name), Effect::default())
}

/// Feeds 3,000 files, one every `pause_ms`, and returns how many there were when an alarm became due.
fn run(pause_ms: u64, acts: impl Fn(usize) -> Vec<(Act, Effect)>) -> Option<(usize, &'static str)> {
    let mut bursts = Bursts::default();
    (1..=3000).find_map(|n| match bursts.note(KEY, Millis(n as u64 * pause_ms), acts(n))?.check {
        Check::Deletion => Some((n, "deletion")),
        Check::Encryption(samples) => {
            let is_bad = |(name, sample): &&(String, Sample)| matches!(sample, Sample::Head(head) if is_scrambled(name, head));
            (4 * samples.iter().filter(is_bad).count() >= 3 * samples.len()).then_some((n, "encryption"))
        }
    })
}

#[test]
fn attacks_are_noticed_within_fifty_files() {
    let in_place = |n| vec![write(format!("{n}.txt"), noise(n, 200), true)];
    let copy = |n| vec![write(format!("{n}.docx.locked"), noise(n, 512), false)];
    let anonymous = |n| vec![write(format!("{n:032x}"), noise(n, 512), false), remove(format!("{n}.jpg"))];
    let armoured = |n| {
        vec![write(format!("{n}.md"), base64::prelude::BASE64_URL_SAFE.encode(noise(n, 300)).into(), true)]
    };
    let xor = |n| vec![write(format!("{n}.pdf"), text(n).iter().map(|byte| byte ^ 0xa5).collect(), true)];
    for attack in [&in_place as &dyn Fn(usize) -> _, &copy, &anonymous, &armoured, &xor] {
        assert_eq!(run(1000, attack), Some((50, "encryption")));
    }
    assert_eq!(run(1, |n| vec![remove(format!("{n}.txt"))]), Some((1000, "deletion")));
}

#[test]
fn an_attack_that_follows_busy_work_is_noticed_within_160_files() {
    for start in (1000..1600).step_by(25) {
        let head = |n| if n < start { text(n) } else { noise(n, 200) };
        let (noticed, _) = run(1, |n| vec![write(format!("{n}.txt"), head(n), true)]).unwrap();
        assert!((start..start + 160).contains(&noticed), "from {start}, at {noticed}");
    }
}

#[test]
fn ordinary_work_is_not() {
    let signed = |signature: &[u8], n| [signature, &noise(n, 500)].concat();
    let import = |n| vec![write(format!("IMG_{n}.JPG"), signed(b"\xff\xd8\xff", n), false)];
    let retouch = |n| vec![write(format!("IMG_{n}.JPG"), signed(b"\xff\xd8\xff", n), true)];
    let checkout = |n| {
        let object = write(format!("{n:038x}"), signed(b"\x78\x01", n), false);
        vec![
            write(format!("{n}.rs"), text(n), true),
            remove(format!("old{n}.rs")),
            write(format!("new{n}.rs"), text(n), false),
            object,
        ]
    };
    let restic =
        |n| vec![write(format!("{n:064x}"), noise(n, 512), false), remove(format!("{:064x}", n + 9999))];
    let latin =
        |n| vec![write(format!("{n}.csv"), [&text(n)[..40], b"Gr\xfc\xdfe;M\xfcller"].concat(), true)];
    let wide = |n| {
        vec![write(
            format!("{n}.txt"),
            text(n).iter().flat_map(|byte| [*byte, 0]).chain([0xff, 0xfe]).collect(),
            true,
        )]
    };
    for work in [&import as &dyn Fn(usize) -> _, &retouch, &checkout, &restic, &latin, &wide] {
        assert_eq!(run(1, work), None);
    }
}

#[test]
fn the_time_to_rewind_to_is_that_of_the_burst() {
    let mut bursts = Bursts::default();
    bursts.note(KEY, Millis(1000), [write("notes.txt".into(), text(0), true)]);
    let later = Millis(2000 + BURST_GAP_MS);
    let found =
        bursts.note(KEY, later, (0..60).map(|n| write(format!("{n}.txt"), noise(n, 99), true))).unwrap();
    assert_eq!((found.since.plus(1), found.count, &found.example[..]), (later, 60, "0.txt"));
}

#[test]
fn a_burst_begins_with_its_earliest_write_whichever_is_answered_first() {
    let mut bursts = Bursts::default();
    let mut note = |time, n| bursts.note(KEY, Millis(time), [write(format!("{n}.txt"), noise(n, 200), true)]);
    assert_eq!((note(20, 0), note(10, 1)), (None, None));
    assert_eq!((2..100).find_map(|n| note(30, n)).unwrap().since, Millis(9));
}
