//! Where a video is cut, and which bytes of its file each segment needs. Pure.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::job::ExtractError;
use crate::limits::{
    AUDIO_BIT_RATE, FILE_SIZE_MAX, FRAME_PIXEL_COUNT_MAX, FRAME_RATE_MAX, FRAME_RATE_MIN, REASON_SIZE_MAX,
    RENDITIONS, SEGMENT_MS, VIDEO_CUT_OFF_MS_MAX, VIDEO_MS_MAX,
};

/// How long before a segment decoding starts, for the sound that leads into it.
const LEAD: f64 = 0.3;
/// How far ffmpeg may read around the time that it was asked for, in seconds.
const SLACK: f64 = 1.0;

/// What a video is, and how to convert it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VideoPlan {
    /// With its codecs, as a browser's `canPlayType` takes it.
    pub media_type: String,
    /// Of its longest track.
    pub duration_ms: u32,
    /// As it is shown: upright, in square pixels.
    pub width: u32,
    /// See `width`.
    pub height: u32,
    frame_rate_milli: u32,
    colours: Colours,
    /// The first sound track that ffmpeg can decode, counted from 1; 0 if there is none.
    audio_number: u32,
    /// For each segment, the time to seek to and its packets. Without an index it has none, and needs the whole file.
    parts: Vec<(u32, Vec<Range<u64>>)>,
    /// What opening the file reads.
    skeleton: Vec<Range<u64>>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Colours {
    #[default]
    Standard,
    /// Players take it for BT.709, but ffmpeg for BT.601.
    UntaggedHd,
    Hdr,
}

/// A size in which a video is offered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Rendition {
    /// Its name: the shorter side that it has at most.
    pub side: u32,
    /// In pixels.
    pub width: u32,
    /// In pixels.
    pub height: u32,
    /// At most, with the sound.
    pub bit_rate: u32,
}

/// One segment of a rendition, with all that its conversion needs to know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct VideoSegment {
    /// The size that it is converted to.
    pub rendition: Rendition,
    /// From 0.
    pub number: u32,
    pub(super) seek_ms: u32,
    pub(super) end_ms: u32,
    pub(super) frame_rate_milli: u32,
    pub(super) colours: Colours,
    pub(super) audio_number: u32,
    pub(super) is_indexed: bool,
}

impl VideoSegment {
    pub(super) fn start_ms(self) -> u32 {
        self.number * SEGMENT_MS
    }
}

impl VideoPlan {
    /// The last one takes a short remainder along.
    pub fn segment_count(&self) -> u32 {
        (self.duration_ms.saturating_add(SEGMENT_MS * 3 / 4) / SEGMENT_MS).max(1)
    }

    /// Smallest first. None is larger than the original.
    pub fn renditions(&self) -> Vec<Rendition> {
        let (long, short) = (f64::from(self.width.max(self.height)), f64::from(self.width.min(self.height)));
        let rendition = |(side, rate): (u32, u32)| {
            let scale = (f64::from(side) / short).min(f64::from(side) * 16.0 / 9.0 / long).min(1.0);
            let [width, height] =
                [self.width, self.height].map(|it| ((f64::from(it) * scale / 2.0).round() as u32).max(1) * 2);
            Rendition { side, width, height, bit_rate: rate + AUDIO_BIT_RATE }
        };
        let mut all = Vec::from(RENDITIONS.map(rendition));
        all.dedup_by_key(|it| it.width);
        all
    }

    /// A segment and the bytes that it needs, in ascending order; `None` if the video has no such segment.
    pub fn segment(&self, side: u32, number: u32) -> Option<(VideoSegment, Vec<Range<u64>>)> {
        let Self { frame_rate_milli, colours, audio_number, .. } = *self;
        let rendition = self.renditions().into_iter().find(|it| it.side == side)?;
        let (seek_ms, own) = self.parts.get(number as usize)?.clone();
        let end_ms =
            if number + 1 == self.segment_count() { self.duration_ms } else { (number + 1) * SEGMENT_MS };
        let is_indexed = !own.is_empty();
        let segment = VideoSegment {
            rendition,
            number,
            seek_ms,
            end_ms,
            frame_rate_milli,
            colours,
            audio_number,
            is_indexed,
        };
        Some((segment, merged([own, self.skeleton.clone()].concat())))
    }

    /// Whether a decoder's reply stays within the limits.
    pub(crate) fn is_valid(&self, size: u64) -> bool {
        let is_bounded = |(_, own): &(u32, Vec<Range<u64>>)| {
            let all = || own.iter().chain(&self.skeleton);
            all().all(|range| range.start <= range.end && range.end <= size)
                && merged(all().cloned().collect()).iter().map(|it| it.end - it.start).sum::<u64>()
                    <= FILE_SIZE_MAX
        };
        (1..=VIDEO_MS_MAX).contains(&self.duration_ms)
            && self.width.min(self.height) > 0
            && self.media_type.len() <= REASON_SIZE_MAX
            && self.skeleton.len() <= 2
            && self.parts.len() == self.segment_count() as usize
            && self.parts.iter().all(is_bounded)
    }
}

fn merged(mut ranges: Vec<Range<u64>>) -> Vec<Range<u64>> {
    ranges.retain(|range| !range.is_empty());
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, kept| {
        let overlaps = next.start <= kept.end;
        if overlaps {
            kept.end = kept.end.max(next.end);
        }
        overlaps
    });
    ranges
}

/// Such as `1:05`.
pub(super) fn clock(ms: u32) -> String {
    format!("{}:{:02}", ms / 60_000, ms / 1000 % 60)
}

/// A frame, a piece of sound, or a cluster that starts with a keyframe. Its times are in seconds from the start.
pub(crate) struct Packet {
    time: Range<f64>,
    bytes: Range<u64>,
    is_key: bool,
}

/// The packets of the picture and of the sound, each in the order of their times.
type Packets = [Vec<Packet>; 2];

/// What ffprobe says about a file.
pub(crate) struct Tracks {
    /// The picture's and the sound's.
    indexes: [Option<String>; 2],
    start: f64,
    /// If its container states it reliably.
    duration: Option<f64>,
    plan: VideoPlan,
}

/// Later versions put the section before a key.
fn field<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    let mut pairs = line.split('|').filter_map(|pair| pair.split_once('='));
    pairs.find(|(name, _)| name.rsplit(':').next() == Some(key)).map(|(_, value)| value)
}

/// Also reads `30000/1001` and `4:3`.
fn number(line: &str, key: &str) -> Option<f64> {
    let text = field(line, key)?;
    let (top, bottom) = text.split_once(['/', ':']).unwrap_or((text, "1"));
    Some(top.parse::<f64>().ok()? / bottom.parse::<f64>().ok()?).filter(|it| it.is_finite())
}

impl Tracks {
    /// Only its `warnings` name the tracks for which it has no decoder.
    pub(crate) fn parse(text: &str, warnings: &str) -> Result<Self, ExtractError> {
        let [videos, audios] = ["video", "audio"].map(|kind| {
            let is_wanted = |line: &&str| {
                field(line, "codec_type") == Some(kind) && field(line, "attached_pic") != Some("1")
            };
            Vec::from_iter(text.lines().filter(|line| line.starts_with("stream|")).filter(is_wanted))
        });
        let unsupported = warnings.lines().filter(|line| line.contains("Unsupported codec with id"));
        let unsupported = Vec::from_iter(unsupported.map(|line| line.split_whitespace().next_back()));
        let has_decoder = |line: &str| unsupported.iter().all(|index| *index != field(line, "index"));
        let video = *videos.first().ok_or_else(|| ExtractError::refused("the file has no video track"))?;
        if !has_decoder(video) {
            return Err(ExtractError::refused("the server's ffmpeg has no decoder for the video's picture"));
        }
        let audio = audios.iter().copied().zip(1_u32..).find(|(line, _)| has_decoder(line));
        let format = text.lines().find(|line| line.starts_with("format|")).unwrap_or_default();
        let [width, height] = ["width", "height"].map(|key| number(video, key).unwrap_or(0.0));
        if width.min(height) < 1.0 {
            return Err(ExtractError::refused("the video's picture cannot be decoded"));
        } else if width * height > FRAME_PIXEL_COUNT_MAX as f64 {
            return Err(ExtractError::refused("the video's picture is larger than 8K"));
        }
        let width =
            width * number(video, "sample_aspect_ratio").filter(|it| (0.1..10.0).contains(it)).unwrap_or(1.0);
        let is_turned =
            number(video, "rotation").is_some_and(|degrees| (degrees / 90.0).round() % 2.0 != 0.0);
        let [width, height] =
            (if is_turned { [height, width] } else { [width, height] }).map(|it| it.ceil() as u32);
        // Dropping every second frame keeps a motion even.
        let rate = number(video, "avg_frame_rate").unwrap_or(FRAME_RATE_MAX).max(FRAME_RATE_MIN);
        let frame_rate_milli = (1000.0 * rate / (rate / (FRAME_RATE_MAX + 1.0)).ceil()).round() as u32;
        let container =
            field(format, "format_name").and_then(|names| names.split(',').next()).unwrap_or_default();
        let plan = VideoPlan {
            media_type: media_type(container, [Some(video), audios.first().copied()]),
            width,
            height,
            frame_rate_milli,
            colours: match (field(video, "color_transfer"), field(video, "color_space")) {
                (Some("smpte2084" | "arib-std-b67"), _) => Colours::Hdr,
                (_, Some("unknown")) if width.min(height) > 576 => Colours::UntaggedHd,
                _ => Colours::Standard,
            },
            audio_number: audio.map_or(0, |(_, number)| number),
            ..VideoPlan::default()
        };
        let start = number(format, "start_time").unwrap_or(0.0);
        let duration = number(format, "duration").and_then(|duration| match container {
            "mov" => Some(duration),
            // Some writers count from 0 rather than from the first frame.
            "matroska" => Some(if duration > start { duration - start } else { duration }),
            _ => None,
        });
        Ok(Self {
            indexes: [Some(video), audio.map(|(line, _)| line)]
                .map(|line| field(line?, "index").map(str::to_owned)),
            start,
            duration,
            plan,
        })
    }

    pub(crate) fn packets(&self, text: &str) -> Result<Packets, ExtractError> {
        let mut all = Packets::default();
        for line in text.lines() {
            let is_own =
                |index: &Option<String>| index.is_some() && index.as_deref() == field(line, "stream_index");
            let Some(track) = self.indexes.iter().position(is_own) else { continue };
            let Some(time) = number(line, "pts_time").or(number(line, "dts_time")) else { continue };
            let [offset, size, length] =
                ["pos", "size", "duration_time"].map(|key| number(line, key).unwrap_or(0.0));
            all[track].push(Packet {
                time: time - self.start..time - self.start + length,
                bytes: offset as u64..(offset + size) as u64,
                is_key: field(line, "flags").is_some_and(|flags| flags.contains('K')),
            });
        }
        let runs_back = |pair: &&[Packet]| {
            pair[1].is_key && pair[0].time.start - pair[1].time.start > SLACK && self.duration.is_none()
        };
        if let Some(pair) = all[0].windows(2).find(runs_back) {
            let end = clock((pair[0].time.end * 1000.0) as u32);
            return Err(ExtractError::Refused(format!(
                "the file joins several recordings, of which the first ends at {end}"
            )));
        }
        all.iter_mut().for_each(|packets| packets.sort_by(|a, b| a.time.start.total_cmp(&b.time.start)));
        Ok(all)
    }

    /// Stands in for the packets of a Matroska file.
    pub(crate) fn clusters(&self, cues: &[(f64, u64)]) -> Packets {
        let cluster = |(at, &(time, offset)): (usize, &(f64, u64))| {
            // A cluster may have several keyframes.
            let end = cues.get(at + cues[at..].partition_point(|it| it.1 <= offset))?.1;
            let until = self.duration.unwrap_or(time);
            Some(Packet { time: time - self.start..until, bytes: offset..end, is_key: true })
        };
        [cues.iter().enumerate().filter_map(cluster).collect(), Vec::new()]
    }

    pub(crate) fn plan(
        self,
        packets: Packets,
        size: u64,
        is_indexed: bool,
    ) -> Result<VideoPlan, ExtractError> {
        let all = || packets.iter().flatten();
        let found = all().map(|packet| packet.time.end).fold(0.0, f64::max);
        let [found_ms, duration_ms] = [found, self.duration.unwrap_or(found)].map(|it| (it * 1000.0) as u32);
        if duration_ms > VIDEO_MS_MAX {
            return Err(ExtractError::Refused(format!(
                "the video is longer than {} hours",
                VIDEO_MS_MAX / 3_600_000
            )));
        } else if packets[0].is_empty() || duration_ms == 0 {
            return Err(ExtractError::refused("the video has no frames"));
        } else if duration_ms.saturating_sub(found_ms) > VIDEO_CUT_OFF_MS_MAX {
            return Err(ExtractError::Refused(format!("the video is cut off at {}", clock(found_ms))));
        }
        let keys = Vec::from_iter(packets[0].iter().filter(|it| it.is_key).map(|it| it.time.start));
        // The keyframe that is `back` before the one in force at a time.
        let key = |time: f64, back: usize| {
            keys.partition_point(|key| *key <= time).checked_sub(1 + back).map_or(f64::MIN, |at| keys[at])
        };
        let part = |number: u32| {
            let start = f64::from(number * SEGMENT_MS) / 1000.0;
            let (seek, end) = (start - LEAD, start + 1.25 * f64::from(SEGMENT_MS) / 1000.0);
            match is_indexed {
                // Some frames after a keyframe may need the one before it.
                true => (
                    seek,
                    merged(
                        packets.iter().map(|it| span(it, key(seek - LEAD, 1)..end + SLACK, size)).collect(),
                    ),
                ),
                // Such a file is searched by time alone, which may end between keyframes.
                false => (key(seek, 0) - SLACK, Vec::new()),
            }
        };
        let mut plan = VideoPlan { duration_ms, ..self.plan };
        let parts = (0..plan.segment_count()).map(part);
        plan.parts = parts.map(|(seek, ranges)| ((seek * 1000.0) as u32, ranges)).collect();
        let head = if is_indexed { span(&packets[0], f64::MIN..SLACK / 2.0, size).end } else { size };
        let tail = all().map(|packet| packet.bytes.end).max().unwrap_or(size).min(size);
        plan.skeleton = merged(vec![0..head, tail..size]);
        match plan.is_valid(size) {
            true => Ok(plan),
            false => Err(ExtractError::Refused(format!(
                "a few seconds of the video would need more than {} MiB of its file",
                FILE_SIZE_MAX >> 20
            ))),
        }
    }
}

/// The bytes that hold a track's packets of this time, and the next one.
fn span(packets: &[Packet], time: Range<f64>, size: u64) -> Range<u64> {
    let [first, end] = [time.start, time.end].map(|time| packets.partition_point(|it| it.time.start < time));
    let bytes = || packets.iter().take(end + 1).skip(first.saturating_sub(1)).map(|packet| &packet.bytes);
    bytes().map(|it| it.start).min().unwrap_or(0).min(size)
        ..bytes().map(|it| it.end).max().unwrap_or(0).min(size)
}

fn media_type(container: &str, tracks: [Option<&str>; 2]) -> String {
    let codec = |line: &str| {
        let is_plain = matches!(field(line, "pix_fmt"), Some("yuv420p" | "yuvj420p"));
        match field(line, "codec_name").unwrap_or_default() {
            "h264" if is_plain => "avc1.640028",
            "hevc" if is_plain => "hvc1.1.6.L120.90",
            "hevc" => "hvc1.2.4.L120.90",
            "vp9" => "vp09.00.40.08",
            "av1" => "av01.0.08M.08",
            "aac" => "mp4a.40.2",
            "ac3" => "ac-3",
            "eac3" => "ec-3",
            "vp8" => "vp8",
            "opus" => "opus",
            "vorbis" => "vorbis",
            "mp3" => "mp3",
            "flac" => "flac",
            _ => "unknown",
        }
    };
    let codecs = Vec::from_iter(tracks.into_iter().flatten().map(codec));
    let container = match container {
        "mov" => "mp4",
        "matroska" if codecs[0].starts_with("vp") || codecs[0].starts_with("av01") => "webm",
        "matroska" => "x-matroska",
        _ => "unknown",
    };
    format!("video/{container}; codecs=\"{}\"", codecs.join(","))
}
