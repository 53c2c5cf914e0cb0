//! A video's poster, which ffmpeg decodes.

use env::converter::{Converted, INPUT_PATH, MemoryFile};

use super::bitmap::Bitmap;
use super::converted::parse_ppm;
use crate::job::{ExtractError, Input};
use crate::limits::DECODED_SIZE_MAX;
use crate::tools::{self, FFMPEG, refusal};
use crate::video::{TONE_MAP, confined};

const FIRST_KEYFRAME: &str = "-skip_frame nokey -flags low_delay";
/// Where else to look if a video starts with a blank frame. Keyframes are cheap, but a short video has only one.
const LATER_FRAMES: [&str; 5] = [
    "-xerror -skip_frame nokey -flags low_delay -noaccurate_seek -ss 3",
    "-xerror -skip_frame nokey -flags low_delay -noaccurate_seek -ss 12",
    "-xerror -ss 1",
    "-xerror -ss 3",
    "-xerror -ss 0.4",
];
const SQUARE_PIXELS: &str = "scale=iw*sar:ih";

/// The first keyframe, or a later frame if the video fades in.
pub(super) fn decode(input: &Input) -> Result<Bitmap, ExtractError> {
    let file = tools::sparse(input)?;
    let (mut first, is_hdr) = frame(&file, FIRST_KEYFRAME, SQUARE_PIXELS)?;
    let (mut filter, tone_map) = (SQUARE_PIXELS, format!("{TONE_MAP},zscale=t=iec61966-2-1,{SQUARE_PIXELS}"));
    // Not every build of ffmpeg has these filters.
    if is_hdr && let Ok((mapped, _)) = frame(&file, FIRST_KEYFRAME, &tone_map) {
        (first, filter) = (mapped, &tone_map);
    }
    if !is_blank(&first) {
        return Ok(first);
    }
    // A later frame may lie in a part that was not fetched.
    let later = LATER_FRAMES.into_iter().filter_map(|seek| Some(frame(&file, seek, filter).ok()?.0));
    Ok(later.into_iter().find(|frame| !is_blank(frame)).unwrap_or(first))
}

/// Also returns whether the video is HDR.
fn frame(file: &MemoryFile, seek: &str, filter: &str) -> Result<(Bitmap, bool), ExtractError> {
    let run = |timing: &str| {
        // ffmpeg applies the rotation.
        let args = format!(
            "-nostdin -hide_banner -nostats -v level+info -filter_threads 1 {} {seek} -i {INPUT_PATH} -map 0:v:0 \
             -frames:v 1 {timing} passthrough -vf {filter} -threads 1 -pix_fmt rgb24 -c:v ppm -f image2pipe pipe:1",
            confined()
        );
        FFMPEG.run(&Vec::from_iter(args.split(' ')), file, DECODED_SIZE_MAX)
    };
    // Version 5.1 renamed the option.
    let converted = match run("-fps_mode") {
        Err(ExtractError::MissingTool(_)) => run("-vsync")?,
        converted => converted?,
    };
    let is_video = |line: &&str| line.contains("Video: ");
    let is_hdr = |line: &str| line.contains("smpte2084") || line.contains("arib-std-b67");
    match parse_ppm(&converted.output) {
        Some(bitmap) => Ok((bitmap, converted.complaints.lines().filter(is_video).any(is_hdr))),
        None if converted.complaints.contains("matches no streams") => {
            Err(ExtractError::refused("the file has no video track"))
        }
        None => {
            let lines = converted.complaints.lines();
            let errors = lines.filter_map(|line| line.split_once("[error] ").or(line.split_once("[fatal] ")));
            let complaints = Vec::from_iter(errors.map(|(_, error)| error)).join("\n");
            Err(refusal("video", &Converted { complaints, ..converted }))
        }
    }
}

/// Whether a sample of the pixels has nearly one colour.
fn is_blank(frame: &Bitmap) -> bool {
    let first = frame.pixels.get_pixel(0, 0).0;
    let is_alike = |pixel: &[u8; 4]| pixel.iter().zip(first).all(|(ours, theirs)| ours.abs_diff(theirs) < 24);
    frame.pixels.as_chunks().0.iter().step_by(97).all(is_alike)
}
