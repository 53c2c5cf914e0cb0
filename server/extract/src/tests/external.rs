//! PDF, video, HEIF, TIFF and OCR, with the real external programs.

use env::converter::{self, INPUT_PATH, MemoryFile};

use types::TextGap;

use super::texts::zipped;
use super::*;
use crate::limits::{PDF_PAGE_COUNT_MAX, VIDEO_HEAD_SIZE, VIDEO_TAIL_SIZE_MIN};

/// Pages that each say "Hello" and have a red top left quarter. Poppler rebuilds the missing cross-references.
fn pdf(page_count: u32) -> String {
    pdf_of(page_count, "BT /F 8 Tf 5 5 Td (Hello) Tj ET 1 0 0 rg 0 50 100 50 re f")
}

fn pdf_of(page_count: u32, content: &str) -> String {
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
    let converted =
        converter::run(&program, (&args.split(' ').collect::<Vec<_>>(), &[]), &input, 1 << 20).unwrap();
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
    let FileText { text, gap } = read(Task::Text, "a.pdf", pdf(100_000));
    assert_eq!((text.lines().count(), gap), (PDF_PAGE_COUNT_MAX as usize, Some(TextGap::TooLong)));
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

#[test]
fn only_a_hyphen_between_syllables_is_dropped_at_a_lines_end() {
    let lines = "BT /F 8 Tf 10 TL 5 80 Td (see RE-2024-) Tj (00173 for pay-) ' (ment in Nord-) ' (Ost) ' ET";
    assert_eq!(text("a.pdf", pdf_of(1, lines)), "see RE-2024-00173 for payment in Nord-Ost");
}

#[test]
fn a_fade_in_with_one_keyframe_has_a_later_poster() {
    let file = video(
        "-vf tpad=stop=3:stop_mode=clone,fps=10,fade=in:0:5 -g 999 -sc_threshold 0 -c:v libx264 -f matroska",
    );
    assert_eq!(quarters(&thumbnail("a.mkv", file).1), "rgbw");
}

#[test]
fn hdr_is_tone_mapped() {
    for transfer in ["smpte2084", "arib-std-b67"] {
        let filter = format!(
            "zscale=tin=iec61966-2-1:pin=bt709:t={transfer}:p=bt2020:m=bt2020nc:npl=203,format=yuv420p10le"
        );
        let tags = format!("-color_trc {transfer} -color_primaries bt2020 -colorspace bt2020nc");
        let file =
            video(&format!("-vf format=gbrp,{filter} -pix_fmt yuv420p10le {tags} -c:v ffv1 -f matroska"));
        assert_eq!(quarters(&thumbnail("a.mkv", file).1), "rgbw", "{transfer}");
    }
}

/// Runs a command of libtiff's on files in a directory, and returns the last one.
fn libtiff(files: &[(&str, Vec<u8>)], commands: &[&str]) -> Vec<u8> {
    let (directory, disk) = (env::testing::temp_dir(), env::Env::real().disk);
    files.iter().for_each(|(name, bytes)| disk.write_atomic(&directory.join(name), bytes).unwrap());
    for command in commands {
        let (program, args) = command.split_once(' ').unwrap();
        convert(program, &args.replace('@', &directory.join("").to_string_lossy()));
    }
    disk.read(&directory.join("out")).unwrap()
}

fn ppm(pixels: &RgbaImage) -> Vec<u8> {
    let head = format!("P6\n{} {}\n255\n", pixels.width(), pixels.height());
    head.bytes().chain(pixels.pixels().flat_map(|pixel| pixel.0[..3].to_vec())).collect()
}

#[test]
fn scanners_and_faxes_tiffs_have_thumbnails() {
    // `tiffdither` drops the first line.
    let fax = ["tiff2bw -R 0 -G 0 -B 100 @rgb @grey", "tiffdither -c g3 @grey @out"];
    for (commands, want, height) in [
        (&["tiffmedian @rgb @out"][..], "rgbw", 320),
        (&["tiffcp -c jpeg -r 16 @rgb @out"], "rgbw", 320),
        (&fax, "kkww", 319),
        (&[fax[0], fax[1], "tiffset -s 282 200 @out", "tiffset -s 283 100 @out"], "kkww", 638),
    ] {
        let file = libtiff(&[("in", ppm(&flag(640, 320)))], &[&["ppm2tiff @in @rgb"], commands].concat());
        let (thumbnail, pixels) = thumbnail("a.tif", file);
        assert_eq!((quarters(&pixels).as_str(), thumbnail.height), (want, height), "{commands:?}");
    }
}

#[test]
fn ocr_reads_pictures_all_pages_of_a_tiff_and_scanned_pdfs() {
    let page = |number: &str| {
        let line = |text: &str| format!("({text}) ' ");
        let lines = [
            &format!("Invoice RE-2024-{number}"),
            "Please pay within thirty days",
            "of the date shown above, and",
            "quote the number of this invoice",
            "in all letters to our office",
        ];
        let pdf = pdf_of(1, &format!("BT /F 9 Tf 13 TL 9 90 Td {}ET", lines.map(line).concat()));
        let Ok(Extracted::Thumbnail(page)) = run(Task::Thumbnail(1024), "a.pdf", pdf.as_bytes()) else {
            panic!()
        };
        let mut jpeg = mozjpeg::Decompress::new_mem(&page.bytes).unwrap().rgba().unwrap();
        RgbaImage::from_raw(jpeg.width() as u32, jpeg.height() as u32, jpeg.read_scanlines().unwrap())
            .unwrap()
    };
    let (first, second) = (page("00173"), page("00584"));
    let pages = [("1", ppm(&first)), ("2", ppm(&second))];
    let tiff = ["ppm2tiff @1 @a", "ppm2tiff @2 @b", "tiffcp @a @b @out"];
    let scan = libtiff(&pages, &[tiff[0], tiff[1], "tiffcp @a @b @c", "tiff2pdf -z -o @out @c"]);
    assert_eq!(
        read(Task::Text, "a.pdf", &scan),
        FileText { text: String::new(), gap: Some(TextGap::NoTextLayer) }
    );
    for (name, file) in [("a.pdf", scan), ("a.tif", libtiff(&pages, &tiff))] {
        let FileText { text, gap } = read(Task::Recognize, name, file);
        assert!(
            text.contains("RE-2024-00173") && text.contains("RE-2024-00584") && gap.is_none(),
            "{name}: {text}"
        );
    }
    let upside_down = encoded(&image::imageops::rotate180(&first), image::ImageFormat::Png);
    assert!(read(Task::Recognize, "a.png", &upside_down).text.contains("RE-2024-00173"));
    assert_eq!(read(Task::Recognize, "a.png", encoded(&flag(640, 320), image::ImageFormat::Png)).text, "");
    let input = Input { languages: "eng+xyz".into(), ..Input::whole("a.png", upside_down.into()) };
    let error = extract_in_process(Task::Recognize, &input).unwrap_err();
    assert!(
        matches!(&error, ExtractError::MissingTool(reason) if reason.ends_with("tesseract-ocr-xyz")),
        "{error}"
    );
}

#[test]
fn a_pdfs_comments_and_tilted_words_are_read_and_its_attachments_admitted() {
    let notes = "/Annots[<</Subtype/Text/Contents<FEFF00E40062>>><</Subtype/Link/Contents(no)>><</Subtype/FileAttachment>>]";
    let file = pdf(1).replace("/Contents 3 0 R", &format!("/Contents 3 0 R{notes}"));
    assert_eq!(
        read(Task::Text, "a.pdf", file),
        FileText { text: "Hello\näb".into(), gap: Some(TextGap::Embedded) }
    );
    let tilted = pdf_of(1, "BT /F 9 Tf 0.87 0.5 -0.5 0.87 20 5 Tm (multidisciplinary geologists) Tj ET");
    assert!(text("a.pdf", tilted).contains("geologists"));
}

#[test]
fn a_text_layer_that_hides_the_words_is_not_trusted() {
    let spaced = pdf_of(1, "BT /F 9 Tf 5 50 Td (T E N A N C Y of a flat) Tj ET");
    assert!(text("a.pdf", spaced).contains("TENANCY"));
    let codes = "/Encoding<</Differences[72/uniE048 101/uniE065 108/uniE06C]>>/BaseFont";
    let unmapped = pdf_of(1, "BT /F 9 Tf 5 50 Td (Hello on a street) Tj ET").replace("/BaseFont", codes);
    assert_eq!(read(Task::Text, "a.pdf", unmapped).gap, Some(TextGap::ScannedPages));
    let gap = |leading: u32| {
        let picture = format!("BI /W 512 /H 64 /BPC 1 /CS /G /F /AHx ID {}> EI", "F0".repeat(4096));
        let lines = format!("({}) ' ", "registered office ".repeat(7)).repeat(7);
        let content = format!(
            "BT /F 2 Tf {leading} TL 5 {} Td {lines}ET q 648 0 0 648 0 0 cm {picture} Q",
            8 * leading
        );
        read(Task::Text, "a.pdf", pdf_of(1, &content)).gap
    };
    assert_eq!([2, 12].map(gap), [Some(TextGap::ScannedPages), None], "a footer, and a whole page");
}

#[test]
fn ocr_reads_tilted_paper_in_warm_light() {
    let line = "(Please quote the number RE-2024-00173 of this invoice) ' ";
    let pdf = pdf_of(1, &format!("BT /F 6 Tf 9 TL 0.98 0.2 -0.2 0.98 15 65 Tm {}ET", line.repeat(6)));
    let Ok(Extracted::Thumbnail(page)) = run(Task::Thumbnail(1024), "a.pdf", pdf.as_bytes()) else {
        panic!()
    };
    let mut jpeg = mozjpeg::Decompress::new_mem(&page.bytes).unwrap().rgba().unwrap();
    let mut photo = RgbaImage::from_raw(1024, 512, jpeg.read_scanlines().unwrap()).unwrap();
    for (at, pixel) in photo.pixels_mut().enumerate() {
        let [r, g, b] =
            [225, 190, 135].map(|paper| (paper * usize::from(pixel[0]) / 255 + at * 5 % 13) as u8);
        pixel.0 = [r, g, b, 255];
    }
    let found = read(Task::Recognize, "a.png", encoded(&photo, image::ImageFormat::Png)).text;
    assert!(found.matches("number RE-2024-00173").count() >= 5, "{found}");
    let lying = encoded(&image::imageops::rotate90(&photo), image::ImageFormat::Png);
    assert!(read(Task::Recognize, "a.png", lying).text.contains("RE-2024-00173"));
}

#[test]
fn a_scan_with_a_stamp_still_has_a_scanned_page() {
    let stamp = "(Digitally signed by Ann Lee on 7 March 2024) ' ".repeat(4);
    let page = |size: u32| {
        let picture = format!("BI /W 512 /H 64 /BPC 1 /CS /G /F /AHx ID {}> EI", "F0".repeat(4096));
        pdf_of(1, &format!("BT /F 6 Tf 9 TL 5 60 Td {stamp}ET q {size} 0 0 {size} 0 0 cm {picture} Q"))
    };
    assert_eq!(
        [576, 100].map(|size| read(Task::Text, "a.pdf", page(size + 72)).gap),
        [Some(TextGap::ScannedPages), Some(TextGap::Embedded)]
    );
}

const SCAN: &[u8] = include_bytes!("../../samples/scan.png");

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Documents that say "Hello" and contain this picture.
fn illustrated(png: &[u8]) -> Vec<(&'static str, Vec<u8>)> {
    let word = zipped(&[("word/document.xml", b"<t>Hello</t>"), ("word/media/1.png", png)]);
    let mail = |kind: &str, body: &[u8]| [format!("Content-Type: {kind}\r\n\r\n").as_bytes(), body].concat();
    let input = MemoryFile::new(png.len() as u64, &[(0, png.to_vec().into())]).unwrap();
    let base64 =
        converter::run(&converter::find("base64").unwrap(), (&[INPUT_PATH], &[]), &input, 1 << 20).unwrap();
    let rtf = format!(
        r"{{\rtf1 Hel{{\*\shppict{{\pict{{\*\blipuid 0a}}\pngblip {}}}}}{{\nonshppict{{\pict 00}}}}lo}}",
        hex(png)
    );
    vec![
        ("a.eml", mail("application/zip; name=a.docx", &word)),
        ("b.eml", mail("image/png\r\nSubject: Hello", png)),
        ("a.docx", word),
        (
            "a.odt",
            zipped(&[
                ("content.xml", b"<p>Hello</p>"),
                ("Pictures/1.png", png),
                ("Thumbnails/thumbnail.png", SCAN),
            ]),
        ),
        ("a.epub", zipped(&[("META-INF/container.xml", b""), ("a.html", b"Hello"), ("images/1.PNG", png)])),
        ("a.html", [b"Hello<img src='data:image/png;base64,", &base64.output[..], b"'>"].concat()),
        ("a.rtf", rtf.into()),
    ]
}

#[test]
fn pictures_in_documents_are_admitted_until_ocr_has_read_them() {
    let grey = image::load_from_memory(SCAN).unwrap().into_luma8();
    let (width, height) = grey.dimensions();
    let picture = format!("BI /W {width} /H {height} /BPC 8 /CS /G /F /AHx ID {}> EI", hex(&grey));
    let words = "(and this line is a part of the text layer) ' ".repeat(3);
    let page = format!(
        "BT /F 4 Tf 6 TL 5 90 Td (Hello) Tj {words}ET q 60 0 0 {} 5 20 cm {picture} Q",
        60 * height / width
    );
    for (name, file) in illustrated(SCAN).into_iter().chain([("a.pdf", pdf_of(1, &page).into())]) {
        assert_eq!(read(Task::Text, name, &file).gap, Some(TextGap::Embedded), "{name}");
        let FileText { text, gap } = read(Task::Recognize, name, &file);
        let counts = ["hello", "sample"].map(|word| text.to_lowercase().matches(word).count());
        assert_eq!((counts, gap), ([1, 1], None), "{name}: {text}");
    }
}

#[test]
fn an_icon_is_no_gap_and_a_broken_picture_costs_no_text() {
    for (name, file) in illustrated(&encoded(&flag(64, 64), image::ImageFormat::Png)) {
        assert_eq!(read(Task::Text, name, file).gap, None, "{name}");
    }
    for (name, file) in illustrated(b"\xFF\xD8\xFF\xE0 broken") {
        let FileText { text, gap } = read(Task::Recognize, name, file);
        assert!(text.contains("Hello") && gap == Some(TextGap::Embedded), "{name}: {text}");
    }
}

#[test]
fn a_pdfs_bookmarks_are_read_once_even_in_a_cycle() {
    let items =
        "8 0 obj<</Title(Hello)/First 9 0 R>>endobj\n9 0 obj<</Title(Denmark)/Next 8 0 R>>endobj\ntrailer";
    let file = pdf(1).replace("/Catalog", "/Catalog/Outlines<</First 8 0 R>>").replace("trailer", items);
    assert_eq!(text("a.pdf", file), "Hello\nDenmark");
}
