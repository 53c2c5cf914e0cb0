//! PDF, video and HEIF, with the real external programs.

use env::converter::{self, INPUT_PATH, MemoryFile};

use super::*;
use crate::limits::{PDF_PAGE_COUNT_MAX, VIDEO_HEAD_SIZE, VIDEO_TAIL_SIZE_MIN};

/// Pages that each say "Hello" and have a red top left quarter. Poppler rebuilds the missing cross-references.
fn pdf(page_count: u32) -> String {
    let content = "BT /F 8 Tf 5 5 Td (Hello) Tj ET 1 0 0 rg 0 50 100 50 re f";
    let pages = 4..4 + page_count;
    let kids: String = pages.clone().map(|page| format!("{page} 0 R ")).collect();
    let pages: String =
        pages.map(|page| format!("{page} 0 obj<</Type/Page/Parent 2 0 R/Contents 3 0 R>>endobj\n")).collect();
    format!(
        "%PDF-1.4\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n\
         2 0 obj<</Type/Pages/Count {page_count}/Kids[{kids}]/MediaBox[0 0 200 100]\
         /Resources<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>>>endobj\n\
         3 0 obj<</Length {}>>stream\n{content}\nendstream endobj\n{pages}trailer<</Root 1 0 R>>\n",
        content.len()
    )
}

/// Runs an encoder on a PNG of [`flag`].
fn convert(program: &str, args: &str) -> Vec<u8> {
    let file = encoded(&flag(640, 320), image::ImageFormat::Png);
    let input = MemoryFile::new(file.len() as u64, &[(0, file.into())]).unwrap();
    let program = converter::find(program).expect("tools/setup.sh clients installs it");
    let converted = converter::run(&program, &args.split(' ').collect::<Vec<_>>(), &input, 1 << 20).unwrap();
    assert!(converted.status.success(), "{}", converted.complaints);
    converted.output
}

fn video(args: &str) -> Vec<u8> {
    let args = format!(
        "-nostdin -y -f png_pipe -framerate 1 -i {INPUT_PATH} -pix_fmt yuv420p {args} /proc/self/fd/1"
    );
    convert("ffmpeg", &args)
}

#[test]
fn a_pdf_has_text_and_a_first_page() {
    assert_eq!(text("a.pdf", pdf(2)), "Hello\nHello");
    let pixels = thumbnail("a.pdf", pdf(2)).1;
    assert_eq!((pixels.dimensions(), quarters(&pixels).as_str()), ((256, 128), "rwww"));
    check_refused(Task::Text, "a.pdf", &pdf(2)[..30], "damaged");
    check_refused(Task::Text, "a.pdf", "Hello", "not a PDF");
}

#[test]
fn only_the_first_of_100_000_pages_are_read() {
    assert_eq!(text("a.pdf", pdf(100_000)).lines().count(), PDF_PAGE_COUNT_MAX as usize);
}

#[test]
fn a_4k_poster_needs_only_the_head_and_the_index_at_the_end() {
    let mut file = video("-s 3840x2160 -vf setsar=1 -aspect 16:9 -c:v mpeg4 -f mp4");
    // A `free` box before the index makes the file too large to be fetched whole.
    let index = formats::position(&file, b"moov").unwrap() - 4;
    assert!(index > formats::position(&file, b"mdat").unwrap());
    let mut padding = vec![0; (VIDEO_HEAD_SIZE + 2 * VIDEO_TAIL_SIZE_MIN) as usize];
    let header = [(padding.len() as u32).to_be_bytes(), *b"free"].concat();
    padding[..8].copy_from_slice(&header);
    file.splice(index..index, padding);
    assert_eq!(ranges(Task::Thumbnail(256), "a.mp4", file.len() as u64).unwrap().len(), 2);
    let (thumbnail, pixels) = thumbnail("a.mp4", &file);
    assert_eq!((thumbnail.width, thumbnail.height, quarters(&pixels).as_str()), (3840, 2160, "rgbw"));
    check_refused(Task::Thumbnail(256), "a.mp4", &file[..index], "video");
}

#[test]
fn a_black_start_is_skipped() {
    let file = video("-vf tpad=start=2:stop=3:stop_mode=clone -g 1 -c:v mpeg4 -f matroska");
    assert_eq!(quarters(&thumbnail("a.mkv", file).1), "rgbw");
}

#[test]
fn a_playlist_is_not_followed() {
    let directory = env::testing::temp_dir();
    let other = directory.join("other.ts");
    env::Env::real().disk.write_atomic(&other, &video("-r 25 -f mpegts")).unwrap();
    let playlist =
        format!("#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\n{}\n#EXT-X-ENDLIST\n", other.display());
    check_refused(Task::Thumbnail(256), "a.mp4", playlist, "video");
}

#[test]
fn heic_and_avif() {
    let directory = env::testing::temp_dir();
    let source = directory.join("flag.png");
    env::Env::real().disk.write_atomic(&source, &encoded(&flag(128, 64), image::ImageFormat::Png)).unwrap();
    for (name, flags) in [("a.heic", "-q 60"), ("a.avif", "-A")] {
        let target = directory.join(name);
        convert("heif-enc", &format!("{flags} -o {} {}", target.display(), source.display()));
        let (thumbnail, pixels) = thumbnail(name, env::Env::real().disk.read(&target).unwrap());
        assert_eq!(
            (thumbnail.width, thumbnail.height, quarters(&pixels).as_str()),
            (128, 64, "rgbw"),
            "{name}"
        );
    }
}

#[test]
fn a_missing_program_is_named_with_its_package() {
    let tool = ExternalTool { program: "no-such-program", package: "some-package", purpose: "tests" };
    let reason = "no-such-program is needed for tests: install the package some-package";
    assert_eq!(tool.find(), Err(ExtractError::MissingTool(reason.into())));
}

#[test]
fn a_video_has_the_time_at_which_it_was_recorded() {
    let taken = |args: &str| thumbnail("a.mp4", video(&format!("-c:v mpeg4 {args}"))).0.taken;
    for format in ["mp4", "mov"] {
        let recorded = taken(&format!("-metadata creation_time=2024-05-31T18:30:00Z -f {format}"));
        assert_eq!(recorded, Some(Taken { seconds: 1_717_180_200, is_utc: true }));
    }
    assert_eq!(taken("-f mp4"), None);
    let exported = taken(
        "-metadata creation_time=2025-01-01T00:00:00Z -metadata com.apple.quicktime.make=Apple \
         -metadata com.apple.quicktime.creationdate=2024-05-31T18:30:00-0700 -movflags use_metadata_tags -f mov",
    );
    assert_eq!(exported, Some(Taken { seconds: 1_717_180_200, is_utc: false }));
}
