//! Converts a video, a few seconds at a time, into segments that every browser plays (decision 0082).

mod cues;
mod plan;

use env::converter::{Converted, INPUT_PATH, MemoryFile};

use crate::job::{ExtractError, Input};
use crate::limits::{
    AUDIO_BIT_RATE, CLOCK_LEAD_MS, DECODED_SIZE_MAX, FRAME_PIXEL_COUNT_MAX, SEGMENT_MS, SEGMENT_SIZE_MAX,
    UNIFORM_SEGMENT_SIZE_MAX,
};
use crate::tools::{self, FFMPEG, FFPROBE, refusal};
pub(crate) use cues::cues;
use plan::Colours;
pub(crate) use plan::Tracks;
pub use plan::{Rendition, VideoPlan, VideoSegment};

/// Containers that hold all their data. Playlists and scripts, which name other files, are left out.
const CONTAINERS: &str = "mov,matroska,avi,mpeg,mpegts,mpegvideo,asf,flv,ogg";
/// Puts the reference white of HDR, 203 cd/m² (ITU-R BT.2408), just below that of the screen.
pub(crate) const TONE_MAP: &str =
    "zscale=t=linear:npl=203,format=gbrpf32le,zscale=p=bt709,tonemap=mobius:desat=0";
/// Looking further into the file would run into a part that was not fetched.
const BRIEFLY: &str = "-analyzeduration 100000";
/// Each segment counts its packets from 0, which a reader would otherwise take for a loss.
const MARK_JUMP: &str = "-mpegts_flags initial_discontinuity";

/// The samples in a frame of AAC, and in a millisecond.
const AUDIO_FRAME: u32 = 1024;
const AUDIO_KHZ: u32 = 48;
/// The frames that are encoded before and after a segment, and then dropped. Without them each cut would click.
const AUDIO_MARGIN: u32 = 4;

const _: () = assert!((SEGMENT_MS * AUDIO_KHZ).is_multiple_of(AUDIO_FRAME));

/// The options that keep ffmpeg and ffprobe to one thread and one file.
pub(crate) fn confined() -> String {
    format!(
        "-threads 1 -protocol_whitelist file -format_whitelist {CONTAINERS} -max_pixels {FRAME_PIXEL_COUNT_MAX}"
    )
}

/// `None` if the file has no index, and only a part of it was given.
pub(crate) fn plan(input: &Input) -> Result<Option<VideoPlan>, ExtractError> {
    let (file, head) = (tools::sparse(input)?, input.head());
    let (cues, is_movie) = (cues(input), has_sample_tables(&head, &input.tail()));
    let is_indexed = is_movie || cues.is_some();
    if !is_indexed && (head.len() as u64) < input.size {
        return Ok(None);
    }
    let entries = "format=format_name,duration,start_time:stream_side_data=rotation:stream_disposition=attached_pic:\
                   stream=index,codec_type,codec_name,width,height,pix_fmt,sample_aspect_ratio,avg_frame_rate,color_transfer,\
                   color_space";
    let (text, warnings) = probe(&file, "warning", if is_indexed { BRIEFLY } else { "" }, entries)?;
    let tracks = Tracks::parse(&text, &warnings)?;
    let packets = match cues {
        Some(cues) => tracks.clusters(&cues),
        None => {
            // The tables say all that is needed, so it does not matter that most packets lie in holes.
            let options =
                if is_movie { format!("{BRIEFLY} -fflags +noparse+nofillin") } else { String::new() };
            let entries = "packet=stream_index,pts_time,dts_time,duration_time,size,pos,flags";
            tracks.packets(&probe(&file, "error", &options, entries)?.0)?
        }
    };
    tracks.plan(packets, input.size, is_indexed).map(Some)
}

/// Whether this is an MP4 or QuickTime file with one table of all its packets. A fragmented one has many.
fn has_sample_tables(head: &[u8], tail: &[u8]) -> bool {
    let is_fragmented = |bytes: &[u8]| {
        let child = |at: usize| bytes.get(at + 8..at + 12);
        memchr::memmem::find_iter(bytes, b"mvex").any(|at| matches!(child(at), Some(b"trex" | b"mehd")))
    };
    matches!(head.get(4..8), Some(b"ftyp" | b"moov" | b"mdat" | b"wide" | b"free"))
        && !is_fragmented(head)
        && !is_fragmented(tail)
}

/// The entries, and the complaints of this `level` or worse.
fn probe(
    file: &MemoryFile,
    level: &str,
    options: &str,
    entries: &str,
) -> Result<(String, String), ExtractError> {
    let args =
        format!("-v {level} {} {options} -of compact -show_entries {entries} {INPUT_PATH}", confined());
    let converted = FFPROBE.run(&Vec::from_iter(args.split_whitespace()), file, DECODED_SIZE_MAX)?;
    match converted.status.success() {
        true => Ok((String::from_utf8_lossy(&converted.output).into_owned(), converted.complaints)),
        false => Err(refusal("video", &converted)),
    }
}

/// H.264 and AAC in an MPEG transport stream, with the times that they have in the whole video.
pub(crate) fn convert(input: &Input, segment: VideoSegment) -> Result<Vec<u8>, ExtractError> {
    let file = tools::sparse(input)?;
    let has_picture = |converted: &Converted| converted.status.success() && has_keyframe(&converted.output);
    let mut converted = encode(&file, segment)?;
    // Not every build of ffmpeg has the filters for HDR.
    if segment.colours == Colours::Hdr && !has_picture(&converted) {
        converted = encode(&file, VideoSegment { colours: Colours::Standard, ..segment })?;
    }
    if converted.complaints.contains("Unknown encoder") {
        return Err(ExtractError::MissingTool(
            "this build of ffmpeg cannot write H.264: install one with libx264".into(),
        ));
    }
    match has_picture(&converted) {
        true => Ok(converted.output),
        false => {
            Err(ExtractError::Refused(format!("the video is damaged at {}", plan::clock(segment.start_ms()))))
        }
    }
}

/// The encoder writes its parameters before its first picture.
fn has_keyframe(stream: &[u8]) -> bool {
    crate::formats::contains(stream, b"\0\0\0\x01\x67")
}

/// Runs ffmpeg once, or twice if the sound changes its channels or its rate.
fn encode(file: &MemoryFile, segment: VideoSegment) -> Result<Converted, ExtractError> {
    let run = |file: &MemoryFile, (reading, writing): (&str, &str), size_max: u64| {
        let args = format!(
            "-nostdin -v error -max_error_rate 1 -filter_threads 1 {} -copyts {reading} -i {INPUT_PATH} {writing} \
             -threads 1 -map_metadata -1 -muxdelay 0 {MARK_JUMP} -f mpegts pipe:1",
            confined()
        );
        FFMPEG.run(&Vec::from_iter(args.split_whitespace()), file, size_max)
    };
    let VideoSegment { seek_ms, end_ms, audio_number, .. } = segment;
    let seek = if seek_ms > 0 { format!("-noaccurate_seek -ss {seek_ms}ms") } else { String::new() };
    let reading = format!("{} -start_at_zero {seek}", if segment.is_indexed { BRIEFLY } else { "" });
    let picture = format!("{} -output_ts_offset {CLOCK_LEAD_MS}ms", picture_options(segment));
    let size_max = SEGMENT_SIZE_MAX as u64;
    let Some(track) = audio_number.checked_sub(1) else { return run(file, (&reading, &picture), size_max) };

    // Filters that are rebuilt for other sound would count its samples from the start again, so this run fails instead.
    let strictly = format!("{reading} -reinit_filter:a 0");
    let both = format!("{picture} -map 0:a:{track} {}", sound_options(segment, 0));
    let direct = run(file, (&strictly, &both), size_max)?;
    if direct.status.success() {
        return Ok(direct);
    }
    // These filters count nothing. The transport stream's only plain sound is SMPTE 302M.
    let plain = format!(
        "{picture} -map 0:a:{track} -af aresample={AUDIO_KHZ}000,atrim=end={}ms -c:a s302m -sample_fmt s16 -ac 2 \
         -strict experimental",
        end_ms + (AUDIO_MARGIN * AUDIO_FRAME).div_ceil(AUDIO_KHZ)
    );
    let uniform = run(file, (&reading, &plain), UNIFORM_SEGMENT_SIZE_MAX)?;
    if !uniform.status.success() {
        return Ok(uniform);
    }
    let again = format!("-map 0:V:0 -c:v copy -map 0:a:0 {}", sound_options(segment, CLOCK_LEAD_MS));
    run(&tools::in_memory(&uniform.output)?, ("", &again), size_max)
}

fn picture_options(segment: VideoSegment) -> String {
    let VideoSegment { rendition: Rendition { width, height, bit_rate, .. }, end_ms, .. } = segment;
    let (start_ms, frame_rate, rate) =
        (segment.start_ms(), segment.frame_rate_milli, bit_rate - AUDIO_BIT_RATE);
    let colours = match segment.colours {
        Colours::Hdr => format!(",{TONE_MAP},zscale=t=bt709:m=bt709:r=tv"),
        Colours::UntaggedHd => ":in_color_matrix=bt709:out_color_matrix=bt709:out_range=tv".to_owned(),
        Colours::Standard => ":out_color_matrix=bt709:out_range=tv".to_owned(),
    };
    // Each segment takes its frames from one grid. A picture that is missing or ends early is held.
    format!(
        "-map 0:V:0 -vf yadif=deint=interlaced,fps={frame_rate}/1000:eof_action=pass,tpad=stop=-1:stop_mode=clone,\
         fps={frame_rate}/1000:start_time={},trim=end={end_ms}ms,scale={width}:{height}{colours},setsar=1,format=yuv420p -c:v libx264 -preset veryfast -crf 23 \
         -maxrate {rate} -bufsize {rate} -colorspace bt709 -color_primaries bt709 -color_trc bt709",
        f64::from(start_ms) / 1000.0
    )
}

/// `lead_ms` is how far the clock of the input is ahead of the video's.
fn sound_options(segment: VideoSegment, lead_ms: u32) -> String {
    let (start_ms, end_ms) = (segment.start_ms(), segment.end_ms);
    let first = i64::from(start_ms + lead_ms) * i64::from(AUDIO_KHZ) - i64::from(AUDIO_MARGIN * AUDIO_FRAME);
    let count = ((end_ms - start_ms) * AUDIO_KHZ).div_ceil(AUDIO_FRAME);
    // The encoder adds a frame in front. Silence after the end of the sound has no times of its own.
    let (end, skipped) = ((count + 2 * AUDIO_MARGIN) * AUDIO_FRAME, AUDIO_MARGIN + 1);
    format!(
        "-af aresample={AUDIO_KHZ}000,aresample=async=1:min_hard_comp=0.01:first_pts={first},apad,\
         atrim=end_sample={end},asetpts=N+({first}) -c:a aac -ac 2 -b:a {AUDIO_BIT_RATE} -bsf:a noise=amount=0:drop=lt(n\\,{skipped})+gte(n\\,{})",
        skipped + count
    )
}
