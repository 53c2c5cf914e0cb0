//! Conversions by the real ffmpeg, which sees only the bytes that a plan names.

use std::ops::Range;

use env::converter::{self, INPUT_PATH, MemoryFile};

use super::*;

fn program(name: &str, args: &str, input: &[u8]) -> Vec<u8> {
    let (args, input) = (Vec::from_iter(args.split_whitespace()), MemoryFile::of(input).unwrap());
    let converted = converter::run(&converter::find(name).unwrap(), (&args, &[]), &input, 1 << 24).unwrap();
    assert!(converted.status.success(), "{}", converted.complaints);
    converted.output
}

/// A moving picture of 160 by 96 with a keyframe each second, and a steady tone.
fn film(seconds: u32, args: &str) -> Vec<u8> {
    let sources =
        format!("-f lavfi -i testsrc2=160x96:50:{seconds} -f lavfi -i sine=440:r=44100:d={seconds}");
    program("ffmpeg", &format!("-nostdin -y {sources} -g 50 {args} /proc/self/fd/1"), b"")
}

fn part(file: &[u8], ranges: Vec<Range<u64>>) -> Input {
    let extent = |it: Range<u64>| (it.start, file[it.start as usize..it.end as usize].to_vec().into());
    Input {
        size: file.len() as u64,
        extents: ranges.into_iter().map(extent).collect(),
        ..Input::whole("a.mp4", "".into())
    }
}

fn plan(file: &[u8]) -> VideoPlan {
    match run(Task::Video, "a.mp4", file) {
        Ok(Extracted::Video(Some(plan))) => plan,
        other => panic!("{other:?}"),
    }
}

fn converted(file: &[u8], plan: &VideoPlan, numbers: Range<u32>) -> Vec<u8> {
    let convert = |number| {
        let (segment, ranges) = plan.segment(360, number).unwrap();
        match extract_in_process(Task::Segment(segment), &part(file, ranges)) {
            Ok(Extracted::Segment(stream)) => stream,
            other => panic!("{number}: {other:?}"),
        }
    };
    numbers.flat_map(convert).collect()
}

fn frames(file: &[u8], filter: &str) -> Vec<u8> {
    program(
        "ffmpeg",
        &format!("-i {INPUT_PATH} -vf {filter},format=rgb24,scale=20:12 -vsync passthrough -f rawvideo -"),
        file,
    )
}

#[test]
fn segments_join_without_a_lost_frame_or_a_click() {
    let hevc = "-c:v libx265 -preset ultrafast -x265-params pools=none:frame-threads=1";
    for (args, media_type, is_indexed) in [
        (&*format!("{hevc} -f mov"), "video/mp4; codecs=\"hvc1.1.6.L120.90,mp4a.40.2\"", true),
        (
            "-preset ultrafast -c:a aac -f matroska",
            "video/x-matroska; codecs=\"avc1.640028,mp4a.40.2\"",
            true,
        ),
        ("-q:v 2 -f mpegts", "video/unknown; codecs=\"unknown,unknown\"", false),
    ] {
        let file = film(12, args);
        let plan = plan(&file);
        assert_eq!((&*plan.media_type, plan.segment_count(), plan.renditions().len()), (media_type, 6, 1));
        let needed: u64 = plan.segment(360, 4).unwrap().1.iter().map(|it| it.end - it.start).sum();
        assert_eq!(needed < file.len() as u64 * 4 / 5, is_indexed, "{args}");

        let stream = converted(&file, &plan, 3..6);
        let (shown, original) = (frames(&stream, "null"), frames(&file, "fps=25,trim=start=6.144"));
        let difference = shown.iter().zip(&original).map(|(a, b)| usize::from(a.abs_diff(*b))).sum::<usize>();
        let sizes = [shown.len(), original.len()];
        assert!(
            sizes[0].abs_diff(sizes[1]) <= 720 && difference < 3 * sizes[0],
            "{args}: {sizes:?} {difference}"
        );
        let sound = program("ffmpeg", &format!("-i {INPUT_PATH} -ac 1 -t 5.5 -f s16le -"), &stream);
        let samples = Vec::from_iter(sound.as_chunks().0.iter().map(|it| f64::from(i16::from_le_bytes(*it))));
        // In a pure tone, two samples give the next.
        let turn = 2.0 * (std::f64::consts::TAU * 440.0 / 48_000.0).cos();
        let click =
            samples[2048..].windows(3).map(|it| (it[0] + it[2] - turn * it[1]).abs()).fold(0.0, f64::max);
        assert!(click < 50.0 && samples.iter().any(|it| *it > 2000.0), "{args}: {click}");
    }
}

#[test]
fn no_packet_seems_lost_where_segments_join() {
    let file = film(7, "-preset ultrafast -c:a aac -f mp4");
    // With this option, a packet that seems corrupt fails the run.
    program("ffmpeg", &format!("-xerror -i {INPUT_PATH} -f null -"), &converted(&file, &plan(&file), 0..3));
}

#[test]
fn a_track_that_ends_early_is_held_or_silent() {
    for args in [
        "-af atrim=end=1 -f mp4",
        "-vf trim=end=1 -f mp4",
        "-vf trim=end_frame=1 -output_ts_offset 600 -f matroska",
    ] {
        let file = film(8, &format!("-preset ultrafast -c:a aac {args}"));
        let plan = plan(&file);
        let entries = format!("-v error -show_entries stream=start_time,duration -of csv=p=0 {INPUT_PATH}");
        let found = String::from_utf8(program("ffprobe", &entries, &converted(&file, &plan, 2..3))).unwrap();
        let times = Vec::from_iter(
            found.split([',', '\n']).filter_map(|time| time.parse::<f64>().ok()).map(f64::round),
        );
        // The stream's clock is a second ahead.
        assert_eq!((plan.segment_count(), &times[..4]), (4, &[5.0, 2.0, 5.0, 2.0][..]), "{args}");
    }
}

#[test]
fn sound_that_changes_its_channels_keeps_its_times() {
    let stereo = film(3, "-preset ultrafast -c:a ac3 -ac 2 -f mpegts");
    let file =
        [stereo, film(4, "-preset ultrafast -c:a ac3 -ac 6 -output_ts_offset 3.01 -f mpegts")].concat();
    let entries = format!("-v error -show_entries stream=start_time,duration -of csv=p=0 {INPUT_PATH}");
    let found =
        String::from_utf8(program("ffprobe", &entries, &converted(&file, &plan(&file), 1..2))).unwrap();
    let times =
        Vec::from_iter(found.split([',', '\n']).filter_map(|time| time.parse::<f64>().ok()).map(f64::round));
    assert_eq!(times[..4], [3.0, 2.0, 3.0, 2.0]);
}

#[test]
fn a_track_without_a_decoder_is_not_taken_for_damage() {
    let mut file = film(3, "-preset ultrafast -map 0 -map 1 -map 1 -c:a:0 ac3 -c:a:1 aac -f matroska");
    let spoil = |file: &mut [u8], codec: &str| {
        let at = memchr::memmem::find(file, codec.as_bytes()).unwrap();
        file[at + 2..at + 5].copy_from_slice(b"XYZ");
    };
    for (codec, has_sound) in [("A_AC3", true), ("A_AAC", false)] {
        spoil(&mut file, codec);
        let entries = format!("-v error -show_entries stream=codec_type -of csv=p=0 {INPUT_PATH}");
        let found =
            String::from_utf8(program("ffprobe", &entries, &converted(&file, &plan(&file), 0..1))).unwrap();
        assert_eq!((found.contains("video"), found.contains("audio")), (true, has_sound), "{codec}");
    }
    spoil(&mut file, "V_MPEG4/ISO/AVC");
    check_refused(Task::Video, "a.mp4", &file[..], "no decoder");
}

#[test]
fn a_phones_video_is_upright_and_tone_mapped() {
    let hdr = "-an -pix_fmt yuv420p10le -color_primaries bt2020 -color_trc arib-std-b67 -colorspace bt2020nc";
    let lying = film(1, &format!("{hdr} -preset ultrafast -f mov"));
    // The matrix of the track's header, for a quarter turn.
    let at = memchr::memmem::find(&lying, b"tkhd").unwrap() + 44;
    let mut file = lying.clone();
    file[at..at + 20].copy_from_slice(&[0, 1 << 16, 0, -1 << 16, 0].map(i32::to_be_bytes).concat());
    let plan = plan(&file);
    let entries = "-v error -show_entries stream=width,height,pix_fmt,color_transfer -of csv=p=0";
    let found = program("ffprobe", &format!("{entries} {INPUT_PATH}"), &converted(&file, &plan, 0..1));
    assert!(found.starts_with(b"96,160,yuv420p,bt709"), "{}", String::from_utf8_lossy(&found));
}

#[test]
fn a_video_that_cannot_be_converted_says_why() {
    let file = film(12, "-preset ultrafast -an -f mp4");
    let (plan, mut damaged) = (plan(&file), file.clone());
    damaged[file.len() / 4..file.len() * 9 / 10].fill(0);
    let (segment, ranges) = plan.segment(360, 3).unwrap();
    let error = extract_in_process(Task::Segment(segment), &part(&damaged, ranges)).unwrap_err();
    assert_eq!(error.to_string(), "the video is damaged at 0:06");
    assert!(plan.segment(360, 6).is_none() && plan.segment(720, 0).is_none());
    check_refused(Task::Video, "a.mp4", &file[..file.len() / 2], "damaged");
    let streamed = film(12, "-preset ultrafast -an -movflags faststart -f mp4");
    check_refused(Task::Video, "a.mp4", &streamed[..streamed.len() / 4], "cut off at 0:0");
    check_refused(Task::Video, "a.mp4", film(1, "-vn -f mp4"), "no video track");
    check_refused(
        Task::Video,
        "a.mp4",
        film(1, "-an -vf setpts=N*3600/TB -vsync vfr -f matroska"),
        "longer than 12 hours",
    );
    check_refused(Task::Video, "a.mpg", film(3, "-f vob").repeat(2), "joins several recordings");
    let fragmented = film(1, "-preset ultrafast -movflags frag_keyframe+empty_moov -f mp4");
    let head = part(&fragmented, std::iter::once(0..2000).collect());
    assert_eq!(extract_in_process(Task::Video, &head), Ok(Extracted::Video(None)));
}

#[test]
fn no_changed_byte_of_an_index_breaks_a_promise() {
    let file = film(3, "-an -s 16x16 -preset ultrafast -f matroska");
    for at in (0..400).chain(file.len() - 100..file.len()) {
        for byte in [0, 1, 0x80, 0xFF] {
            crate::fuzz::file(&[&file[..at], &[byte], &file[at + 1..]].concat());
        }
    }
}
