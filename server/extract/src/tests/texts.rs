//! Text formats and encodings.

use std::io::{Cursor, Write};

use types::TextGap;

use super::*;
use crate::limits::{INFLATED_SIZE_MAX, TEXT_SIZE_MAX};

pub(super) fn zipped(parts: &[(&str, &[u8])]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in parts {
        zip.start_file(*name, zip::write::SimpleFileOptions::default().compression_level(Some(1))).unwrap();
        zip.write_all(content).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

#[test]
fn unicode_with_and_without_a_byte_order_mark() {
    for want in ["Grüße aus Köln\nzweite Zeile", "Привет, мир", "東京の天気\n晴れ 🌞"] {
        for saved in [want.to_owned(), format!("\u{FEFF}{}\r\n", want.replace('\n', "\r\n"))] {
            let utf16 = |unit: fn(u16) -> [u8; 2]| saved.encode_utf16().flat_map(unit).collect::<Vec<_>>();
            for file in [saved.clone().into_bytes(), utf16(u16::to_le_bytes), utf16(u16::to_be_bytes)] {
                assert_eq!(text("a.txt", file), want);
            }
        }
        let utf32 =
            format!("\u{FEFF}{want}").chars().flat_map(|c| u32::from(c).to_le_bytes()).collect::<Vec<_>>();
        assert_eq!(text("a.txt", utf32), want);
    }
}

#[test]
fn old_code_pages() {
    use encoding_rs::*;
    for (encoding, want) in [
        (WINDOWS_1252, "Die Größe der Straße ändert sich für 5 €."),
        (WINDOWS_1251, "Съешь ещё этих мягких французских булок, да выпей чаю."),
        (KOI8_R, "Съешь еще этих мягких французских булок, да выпей чаю."),
        (SHIFT_JIS, "これは日本語のテキストです。東京の天気は晴れです。"),
        (ISO_2022_JP, "これは日本語のテキストです。"),
        (GBK, "这是一个用于测试的中文文本，今天的天气很好。"),
    ] {
        assert_eq!(text("a.csv", encoding.encode(want).0), want, "{}", encoding.name());
    }
    let late = format!("{}café crème", "plain words ".repeat(20_000));
    assert_eq!(text("a.log", WINDOWS_1252.encode(&late).0), late);
}

#[test]
fn stray_control_characters_hide_no_word() {
    assert_eq!(
        text("a.csv", "name,city,amount\nJürgen\0,Köln,12.50"),
        "name,city,amount\nJürgen ,Köln,12.50"
    );
    assert_eq!(text("a.log", "\x1B[1;32mpassed\x1B[0m twice"), "passed twice");
}

#[test]
fn binary_data_is_refused_and_long_text_is_cut() {
    check_refused(Task::Text, "a.txt", encoded(&flag(64, 64), image::ImageFormat::Png), "binary");
    check_refused(Task::Text, "a.txt", [0; 100], "binary");
    let long = text("a.txt", "€".repeat(TEXT_SIZE_MAX));
    assert!((TEXT_SIZE_MAX - 8..=TEXT_SIZE_MAX).contains(&long.len()) && long.chars().all(|c| c == '€'));
}

#[test]
fn only_plain_utf8_bypasses_the_sandbox() {
    let inline = |name: &str, file: &'static [u8]| {
        let extents = vec![(0, file[..2].into()), (2, file[2..].into())];
        crate::text::without_decoder(&Input {
            name: name.into(),
            size: file.len() as u64,
            extents,
            languages: String::new(),
        })
        .map(|found| found.text)
    };
    assert_eq!(inline("a.txt", b"# caf\xC3\xA9\r\n\r\nx"), Some(text("a.txt", "# café\r\n\r\nx")));
    assert_eq!(inline("a.md", b"# x"), None);
    assert_eq!(inline("a.html", b"<p>x"), None);
    for file in [&b"caf\xE9"[..], b"a\0b\0", b"%PDF-1.4", b"{\\rtf1 x}", b"PK\x03\x04"] {
        assert_eq!(inline("a.txt", file), None);
    }
}

#[test]
fn html_shows_what_a_browser_shows() {
    let page = "<title>T</title><style>p{}</style><script>if (a<b) x('<p>no</p>')</script><!-- no -->\
                <p>un<b>break</b>able &amp;\n  caf&eacute;<br>next<table><tr><td>a<td>b</table><script/>end";
    assert_eq!(text("a.html", page), "T\nunbreakable & café\nnext\na b\nend");
    assert_eq!(text("a.htm", b"<meta charset=\"iso-8859-7\"><p>\xE1"), "α");
    assert_eq!(text("a.html", "<iframe srcdoc='<p>framed'></iframe>"), "framed");
    assert_eq!(text("export.xls", "<table><tr><td>a<td>b</table>"), "a b");
}

#[test]
fn html_forms_show_their_values_and_labels_but_no_secret() {
    let form = "to<input type=Submit value='Sign in'><input value=typed placeholder=no><input value='' placeholder=hint>\
                <input type=HIDDEN value=no><input type=password value=no><input type=radio value=no>\
                <select><optgroup label=Fruit><option value=no>pear</select><textarea placeholder=Why></textarea>";
    assert_eq!(text("a.html", form), "to\nSign in\ntyped\nhint\nFruit\npear\nWhy");
}

#[test]
fn adjacent_links_are_separate_words_unless_they_lead_to_one_place() {
    assert_eq!(text("a.html", "<a href=1>API</a><b><a href=2>FAQ</a></b>"), "API FAQ");
    assert_eq!(
        text("a.html", "<a href=1>un</a><a href=1>break</a><a name=x>ab</a>l<a href=2>e</a>"),
        "unbreakable"
    );
}

#[test]
fn markdown_loses_its_markup_but_no_word() {
    let page = "# Plan\r\n\r\nun**believ**able [link](https://example.org) `a_b`\nVec<String>\n\n\
                | x | y |\n|---|---|\n| 1 | 2 |\n\n<div\n class=no>box</div>\n\n```\nlet *z\n```";
    assert_eq!(text("a.MD", page), "Plan\nunbelievable link a_b Vec<String>\nx y\n1 2\nbox\nlet *z");
}

#[test]
fn annotations_do_not_run_into_the_words_beside_them() {
    assert_eq!(
        text("a.html", "<ruby>漢<rp>(</rp><rt>かん</rt><rp>)</rp>字<rt>じ</ruby>です"),
        "漢字です\nかんじ"
    );
    let ruby = "<p><ruby><rt><t>かん</t></rt><rubyBase><t>漢</t></rubyBase></ruby><t>字</t></p>";
    assert_eq!(text("a.docx", zipped(&[("word/document.xml", ruby.as_bytes())])), "漢字\nかん");
    let ruby = "<p><ruby><ruby-base>漢</ruby-base><ruby-text>かん</ruby-text></ruby>字</p>";
    assert_eq!(text("a.odt", zipped(&[("content.xml", ruby.as_bytes())])), "漢字\nかん");
    let comment = b"<p>budget<annotation><creator>Ann</creator><date>2024</date><p>why</p></annotation></p>";
    assert_eq!(text("a.odt", zipped(&[("content.xml", comment)])), "budget\nAnn 2024\nwhy");
    assert_eq!(text("a.rtf", r"{\rtf1 body{\*\footnote note}more}"), "body\nnote\nmore");
}

#[test]
fn an_epub_is_read_whatever_its_pages_are_called() {
    let book = zipped(&[
        ("META-INF/container.xml", b"<x>no</x>"),
        ("__MACOSX/._1.html", b"<p>no</p>"),
        ("0.html", &[0; 100]),
        ("1.HTML", b"<p>one</p>"),
        ("2.xml", b"<p>two</p>"),
    ]);
    assert_eq!(text("a.epub", book), "one\ntwo");
}

#[test]
fn word_and_powerpoint() {
    let body = "<w:p><w:t>Hel</w:t><w:t>lo &amp; &#228;</w:t><w:tab/><w:t>x</w:t><w:delText>no</w:delText></w:p>\
                <mc:Fallback><w:t>twice</w:t></mc:Fallback>";
    let word = [("word/footer1.xml", &b"<p><t>foot</t></p>"[..]), ("word/document.xml", body.as_bytes())];
    assert_eq!(text("a.docx", zipped(&word)), "Hello & ä x\nfoot");
    let slides = [
        ("ppt/slides/slide10.xml", &b"<a:p><a:t>ten</a:t></a:p>"[..]),
        ("ppt/slides/slide9.xml", b"<t>nine</t>"),
    ];
    assert_eq!(text("a.pptx", zipped(&slides)), "nine\nten");
}

#[test]
fn a_workbook_with_a_cell_in_each_corner() {
    let book = zipped(&[
        ("_rels/.rels", br#"<Relationships><Relationship Id="r" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/officeDocument" Target="xl/workbook.xml"/></Relationships>"#),
        ("xl/workbook.xml", br#"<workbook xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships"><sheets><sheet name="Costs" r:id="r1"/></sheets></workbook>"#),
        ("xl/_rels/workbook.xml.rels", br#"<Relationships><Relationship Id="r1" Type="http://schemas.openxmlformats.org/officeDocument/2006/relationships/worksheet" Target="worksheets/sheet1.xml"/></Relationships>"#),
        ("xl/sharedStrings.xml", b"<sst><si><t>rent</t></si></sst>"),
        ("xl/worksheets/sheet1.xml", br#"<worksheet><sheetData><row><c r="A1" t="s"><v>0</v></c><c r="B1"><v>12.5</v></c></row><row><c r="XFD1048576"><v>7</v></c></row></sheetData></worksheet>"#),
    ]);
    assert_eq!(text("a.xlsx", book), "Costs\nrent\t12.5\n7");
}

#[test]
fn open_document_and_epub() {
    let content = b"<d><text:h>Title</text:h>no<text:p>a<text:s/><text:span>b</text:span></text:p></d>";
    assert_eq!(text("a.odt", zipped(&[("content.xml", content)])), "Title\na b");
    let locked =
        zipped(&[("content.xml", b"\x01"), ("META-INF/manifest.xml", b"<manifest:encryption-data/>")]);
    check_refused(Task::Text, "a.ods", locked, "encrypted");
    let book =
        [("META-INF/container.xml", &b""[..]), ("a/1.xhtml", b"<title/><p>Call me</p>"), ("a/s.css", b"p{}")];
    assert_eq!(text("a.epub", zipped(&book)), "Call me");
}

#[test]
fn zips_in_zips_bombs_and_entities_are_not_expanded() {
    let inner = zipped(&[("word/document.xml", b"<t>inner</t>")]);
    check_refused(Task::Text, "a.docx", zipped(&[("a.docx", &inner)]), "not a document");
    let outer = zipped(&[("word/document.xml", b"<t>outer</t>"), ("word/embeddings/a.docx", &inner)]);
    assert_eq!(text("a.docx", &outer), "outer");
    check_refused(Task::Text, "a.docx", &outer[..outer.len() / 2], "damaged");
    let bomb = zipped(&[("word/document.xml", &vec![b' '; INFLATED_SIZE_MAX as usize + 1])]);
    check_refused(Task::Text, "a.docx", bomb, "inflates to more than 256 MiB");
    let laughs = br#"<!DOCTYPE d [<!ENTITY a "ha"><!ENTITY b "&a;&a;">]><t>x&b;y</t>"#;
    assert_eq!(text("a.docx", zipped(&[("word/document.xml", laughs)])), "x y");
}

#[test]
fn rtf() {
    let file = r"{\rtf1\ansicpg1252{\fonttbl{\f0 Arial;}{\f1\fcharset204 Cyr;}}{\*\generator no}
caf\'e9 {\b\*\cs7 bo}ld\par {\f1 \'e4\'e0} \u8364? \u-10180?\u-8418?{\pict\bin2 }}}\{}";
    assert_eq!(text("a.rtf", file), "café bold\nда € 🌞{");
    let extras = r"{\rtf1 a{\*\annotation{\*\atnref 1}remark}{\shp{\*\shpinst{\sp{\sn no}}{\shptxt box}}{\shprslt box}}}";
    assert_eq!(text("a.rtf", extras), "a\nremark\nbox");
    check_refused(Task::Text, "a.rtf", format!("{{\\rtf1{}", "{".repeat(5000)), "nested");
}

#[test]
fn mail() {
    let mail = "From: Ann <ann@example.org>\r\nSubject: =?iso-8859-1?Q?Gr=FC=DFe?=\r\n\
                Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: text/html\r\n\r\n<p>body</p>\r\n\
                --b\r\nContent-Type: application/pdf; name=bill.pdf\r\nContent-Transfer-Encoding: base64\r\n\r\nAAAA\r\n\
                --b\r\nContent-Type: message/rfc822\r\n\r\nSubject: inner\r\n\r\nforwarded\r\n--b--\r\n";
    assert_eq!(text("a.eml", mail), "Grüße\nAnn ann@example.org\nbody\nbill.pdf\ninner\nforwarded");
}

#[test]
fn escapes_are_undone_and_unknown_types_are_judged_by_content() {
    assert_eq!(
        text("a.json", r#"["Z\u00fcrich\nBern \ud83c\udf1e", "\\u0041 \ud83c"]"#),
        "[\"Zürich\nBern 🌞\", \"\\u0041 \\ud83c\"]"
    );
    assert_eq!(text("a.xml", "<a>Gen&#232;ve &amp; K&#xF6;ln &no; &</a>"), "<a>Genève & Köln &no; &</a>");
    assert_eq!(text("a.ics", "SUMMARY:Steuer\r\n berater\\, Köln"), "SUMMARY:Steuerberater, Köln");
    assert_eq!(text("a.rs", r"\n &amp;"), r"\n &amp;");
    assert_eq!(text("README.Debian", "plain words"), "plain words");
    assert_eq!([&b"words"[..], b"\xFF\xFEa\0", b"\x7FELF\0\0"].map(is_text), [true, true, false]);
    check_refused(Task::Text, "a.pages", "x", "not supported");
}

#[test]
fn comments_charts_and_inserted_parts_are_read() {
    let slides = zipped(&[
        ("ppt/slides/slide1.xml", b"<p><t>slide</t></p>"),
        ("ppt/comments/comment1.xml", b"<p:cm><p:text>remark</p:text></p:cm>"),
        ("ppt/charts/chart1.xml", b"<c><a:t>Sales</a:t><c:f>no</c:f><c:v>North</c:v><c:v>12</c:v></c>"),
        (
            "ppt/slideMasters/slideMaster1.xml",
            b"<m><sp><ph/><t>Click to edit</t></sp><sp><t>Acme</t></sp></m>",
        ),
    ]);
    assert_eq!(text("a.pptx", slides), "slide\nremark\nSales North 12\nAcme");
    let word = zipped(&[
        (
            "word/document.xml",
            br#"<d><t>RE</t><noBreakHyphen/><t>7</t><v:textpath string="art &amp; craft"/></d>"#,
        ),
        ("word/_rels/document.xml.rels", br#"<R><Relationship Type="x/aFChunk" Target="/word/a.dat"/></R>"#),
        ("word/a.dat", b"<html><p>inserted</p>"),
    ]);
    assert_eq!(text("a.docx", word), "RE-7\nart & craft\ninserted");
}

#[test]
fn cells_are_read_as_they_are_shown() {
    let relationship = |id, kind, target| {
        let kind = format!("http://schemas.openxmlformats.org/officeDocument/2006/relationships/{kind}");
        format!(r#"<Relationships><Relationship Id="{id}" Type="{kind}" Target="{target}"/></Relationships>"#)
    };
    let book = zipped(&[
        ("_rels/.rels", relationship("r", "officeDocument", "xl/workbook.xml").as_bytes()),
        ("xl/workbook.xml", br#"<workbook xmlns:r="http://schemas.openxmlformats.org/officeDocument/2006/relationships"><sheets><sheet name="S" r:id="r1"/></sheets></workbook>"#),
        ("xl/_rels/workbook.xml.rels", relationship("r1", "worksheet", "worksheets/sheet1.xml").as_bytes()),
        ("xl/styles.xml", br#"<styleSheet><numFmts><numFmt numFmtId="164" formatCode="dd.mm.yyyy"/><numFmt numFmtId="165" formatCode="h:mm d mmmm"/></numFmts><cellXfs><xf numFmtId="4"/><xf numFmtId="9"/><xf numFmtId="164"/><xf numFmtId="165"/></cellXfs></styleSheet>"#),
        ("xl/worksheets/sheet1.xml", br#"<worksheet><sheetData><row><c s="0"><v>1234.5</v></c><c s="1"><v>0.19</v></c><c s="2"><v>45358.604166667</v></c></row><row><c s="3"><v>45358</v></c></row></sheetData><headerFooter><oddHeader>&amp;C&amp;"Arial,Bold"&amp;12Secret</oddHeader></headerFooter></worksheet>"#),
        ("xl/comments1.xml", b"<comments><text><t>check this</t></text></comments>"),
    ]);
    assert_eq!(
        text("a.xlsx", book),
        "S\n1,234.50\t19% (0.19)\t07.03.2024 (2024-03-07 14:30)\n0:00 7 March (2024-03-07)\ncheck this\nSecret"
    );
}

#[test]
fn a_mails_html_and_documents_are_read() {
    let mail = |html: &str| {
        let head = format!(
            "Content-Type: multipart/mixed; boundary=m\r\n\r\n--m\r\nContent-Type: multipart/alternative; boundary=a\r\n\r\n\
             --a\r\n\r\nview this\r\n--a\r\nContent-Type: text/html\r\n\r\n{html}\r\n--a--\r\n\
             --m\r\nContent-Type: application/octet-stream; name=a.docx\r\n\r\n"
        );
        [head.as_bytes(), &zipped(&[("word/document.xml", b"<t>attached</t>")]), b"\r\n--m--\r\n"].concat()
    };
    assert_eq!(text("a.eml", mail("<p>the offer")), "view this\nthe offer\na.docx\nattached");
    assert_eq!(text("a.eml", mail("<b>view</b> this")), "view this\na.docx\nattached");
}

#[test]
fn whatever_is_left_out_is_named() {
    let body = ("word/document.xml", &b"<t>word</t>"[..]);
    let unreadable = "Content-Type: application/pdf; name=a.pdf\r\nSubject: x\r\n\r\nbroken";
    for (name, file, want) in [
        ("a.docx", zipped(&[body]), None),
        ("a.log", "line\n".repeat(1_000_000).into(), Some(TextGap::TooLong)),
        ("a.html", format!("x{}y", "<b>".repeat(6_000_000)).into(), Some(TextGap::TooLong)),
        ("a.docx", zipped(&[body, ("word/footer1.xml", b"<a></b>")]), Some(TextGap::Damaged)),
        ("a.docx", zipped(&[body, ("word/embeddings/oleObject1.bin", b"")]), Some(TextGap::Embedded)),
        (
            "a.docx",
            zipped(&[("word/document.xml", b""), ("word/media/1.png", b"")]),
            Some(TextGap::NoTextLayer),
        ),
        ("a.rtf", br"{\rtf1 a{\object{\*\objdata 01}}}".into(), Some(TextGap::Embedded)),
        ("a.eml", unreadable.into(), Some(TextGap::Embedded)),
    ] {
        assert_eq!(read(Task::Text, name, file).gap, want, "{name}");
    }
}

proptest::proptest! {
    #[test]
    fn any_bytes_keep_the_parsers_promises(text in r"(II\*\x00)?(\\|u|d83c|&|#|x|;|\n |[0-9]{1,8}|\x00|\x08|\PC){0,40}") {
        fuzz::file(text.as_bytes());
    }
}

#[test]
fn a_comment_does_not_split_its_word() {
    assert_eq!(text("a.rtf", r"{\rtf1 bud{\*\annotation why}get}"), "budget\nwhy");
    let comment = b"<p>bud<annotation><p>why</p></annotation>get</p>";
    assert_eq!(text("a.odt", zipped(&[("content.xml", comment)])), "budget\nwhy");
}

#[test]
fn sheet_names_list_labels_and_formulas_are_read() {
    for (part, content, want) in [
        ("content.xml", "<spreadsheet><table table:name='Q&amp;A'><p>1</p></table></spreadsheet>", "Q&A\n1"),
        ("content.xml", "<text><table table:name='Table1'><p>1</p></table></text>", "1"),
        ("content.xml", "<outline-level-style style:num-prefix='Annex ' style:num-suffix='.'/>", "Annex"),
        ("content.xml", "<math><mi>a</mi><mo>=</mo><mn>42</mn></math>", "a = 42"),
        ("word/numbering.xml", "<n><w:lvlText w:val='Article %1.'/><w:lvlText w:val='o'/></n>", "Article"),
        ("word/document.xml", "<f><num><t>cost</t></num><den><t>units</t></den></f>", "cost units"),
    ] {
        assert_eq!(text("a.odt", zipped(&[(part, content.as_bytes())])), want);
    }
}

#[test]
fn the_last_part_of_a_mail_that_was_cut_off_is_decoded() {
    let mail = "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nbody\r\n\
                --b\r\nContent-Type: text/html\r\nContent-Transfer-Encoding: base64\r\n\r\nPHA+ZW5k";
    assert_eq!(text("a.eml", mail), "body\nend");
}

#[test]
fn a_contact_in_quoted_printable_has_its_names() {
    let card = "BEGIN:VCARD\r\nFN;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:J=C3=BCrgen M=C3=\r\n=BCller\r\n\
                ORG;CHARSET=windows-1251;quoted-printable:=CC=E8=F0\r\nNOTE:a=41\r\n";
    let found = text("a.vcf", card);
    assert!([":Jürgen Müller\n", ":Мир\n", ":a=41"].iter().all(|value| found.contains(value)), "{found}");
}
