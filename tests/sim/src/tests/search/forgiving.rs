//! Queries that do not spell out what a file says, and files whose text is incomplete.

use types::TextGap;

use super::*;

const FILES: [(&str, &str); 17] = [
    ("/Acme contract.txt", "The notice period is three months."),
    ("/Taxes/2023/receipt.txt", "one"),
    ("/Taxes/2024/receipt.txt", "two"),
    ("/whole.txt", "Abrechnung folgt"),
    ("/compound.txt", "Nebenkostenabrechnung photovoltaic"),
    ("/a.txt", "budget final"),
    ("/old/b.txt", "budget draft"),
    ("/bank.txt", "Pay 1,234.56 to DE89 3704 0044 0532 0130 00, or send an e-mail."),
    ("/plain.txt", "FR1420041010050500013M02606 costs 7654.32 by voicemail"),
    ("/scan 2024-07-03.bin", "x"),
    ("/scan 2024-03-07.bin", "x"),
    ("/fa.txt", "کتاب مصطفى السالم"),
    ("/short.txt", "Mahnungen 2024"),
    ("/singular.txt", "Quittung 7"),
    ("/C# notes.bin", "x"),
    ("/C++ notes.bin", "x"),
    ("/extensionless", "a walrus"),
];

#[test]
fn numbers_are_found_however_they_are_padded_or_grouped_and_typed_accents_lead() {
    with_search(11, |_world, admin, ann| async move {
        let files = [
            ("/Öl.bin", "x"),
            ("/Ol.bin", "x"),
            ("/padded.txt", "INV0004711 of 07.03.2024"),
            ("/bare.txt", "PO815 of 9.4.2021, to GB29NWBK60161331926819"),
            ("/thai.txt", "ปี ๒๕๖๗, RE 4755 for 45 678,90"),
            ("/party 🎉 05-06-2019.bin", "x"),
        ];
        for (second, (path, text)) in (1..).zip(files) {
            put_at(&ann, path, text, second).await;
        }
        settle(&admin).await;
        for (queries, expected) in [
            (&["Öl"][..], &["/Öl.bin", "/Ol.bin"][..]),
            (&["4711", "inv4711", "7.3.2024"], &["/padded.txt"]),
            (&["PO 815", "po0815", "09.04.2021", "GB29 NWBK 6016 1331 9268 19", "GB29 NWBK"], &["/bare.txt"]),
            (&["2567", "RE4755", "45678,90"], &["/thai.txt"]),
            (&["🎉", "5.6.2019"], &["/party 🎉 05-06-2019.bin"]),
            (&["\"4711\"", "3.7.2024"], &[]),
        ] {
            for query in queries {
                assert_eq!(find(&ann, query).await, expected, "{query}");
            }
        }
    });
}

#[test]
fn each_word_may_be_in_the_name_the_folders_or_the_text_however_it_is_written() {
    with_search(11, |_world, admin, ann| async move {
        for (second, (path, text)) in (1..).zip(FILES) {
            put_at(&ann, path, text, 100 - second).await;
        }
        settle(&admin).await;
        for (query, expected) in [
            ("acme notice", &["/Acme contract.txt"][..]),
            ("taxes 2023 receipt", &["/Taxes/2023/receipt.txt"]),
            ("taxes", &["/Taxes"]),
            ("receipt -2023", &["/Taxes/2024/receipt.txt"]),
            ("Abrechnung", &["/whole.txt", "/compound.txt"]),
            ("Nebenkosten photovolt", &["/compound.txt"]),
            ("kosten", &["/compound.txt"]),
            ("photovoltiac", &["/compound.txt"]),
            ("acme perod", &["/Acme contract.txt"]),
            ("\"photovolt\"", &[]),
            ("budget -draft", &["/a.txt"]),
            ("budget -dra", &["/a.txt", "/old/b.txt"]),
            ("budget -\"budget final\"", &["/old/b.txt"]),
            ("budget final OR draft", &["/a.txt", "/old/b.txt"]),
            ("budget in:old", &["/old/b.txt"]),
            ("budget -in:old", &["/a.txt"]),
            ("in:old", &["/old/b.txt"]),
            ("name:budget", &[]),
            ("DE89370400440532013000", &["/bank.txt"]),
            ("DE893704", &["/bank.txt"]),
            ("1234.56 email", &["/bank.txt"]),
            ("1234.57", &[]),
            ("FR14 2004 1010 0505 0001 3M02 606", &["/plain.txt"]),
            ("7,654.32 voice-mail", &["/plain.txt"]),
            ("2024-03-07", &["/scan 2024-03-07.bin", "/scan 2024-07-03.bin"]),
            ("كتاب مصطفي السلام", &["/fa.txt"]),
            ("Mahnung", &["/short.txt"]),
            ("Quittungen", &["/singular.txt"]),
            ("C++", &["/C++ notes.bin"]),
            ("walrus", &["/extensionless"]),
        ] {
            assert_eq!(find(&ann, query).await, expected, "{query}");
        }
        assert_eq!(find(&ann, "-budget -taxes").await.len(), FILES.len() - 4 + 1, "all the rest, and /old");
        assert!(!find(&ann, "-taxes").await.iter().any(|path| path.starts_with("/Taxes")));

        // Enough texts that a name's own is looked up among them.
        let note = |number| {
            let manifest = chunk::manifest::Manifest::inline(Bytes::from(format!("notice {number}")));
            let content = proto::namespace::NewContent::File { manifest, receipts: Vec::new() };
            Op::CommitVersion {
                path: p(&format!("/{number}.txt")),
                expect: Expect::Absent,
                content,
                attributes: Default::default(),
            }
        };
        ann.home().apply_all(Mode::Atomic, (0..320).map(note).collect()).await.unwrap();
        settle(&admin).await;
        assert_eq!(find(&ann, "acme notice").await, ["/Acme contract.txt"]);
    });
}

#[test]
fn partial_matches_and_folder_names_reach_into_shared_folders_and_obey_access() {
    with_search(12, |world, admin, ann| async move {
        let bob = Person::new(&world, 3, "bob").await;
        put(&ann, "/Clients/Acme/offer.txt", "a lighthouse and a harbour").await;
        put(&ann, "/private.txt", "a lighthouse").await;
        let folder = ann.cluster.share(ann.signed.home, &p("/Clients/Acme")).await.unwrap();
        let set_role = |role| super::super::sharing::set_role(&ann.cluster, folder, "bob", role);
        set_role(Some(proto::shares::AccessRole::Viewer)).await;
        settle(&admin).await;
        assert_eq!(find(&ann, "clients acme lighthouse").await, ["/Clients/Acme/offer.txt"]);
        assert_eq!(find(&bob, "acme lighthouse").await, ["/offer.txt"]);
        assert_eq!(find(&bob, "acme").await, ["/"], "the folder, which he has not added to his home");
        assert_eq!(find(&bob, "clients lighthouse").await, [""; 0], "he does not know where she keeps it");

        let partial = async |who: &Person, text: &str| {
            let (results, notes) =
                who.home().search_with_notes(&p("/"), SearchQuery::new(text, 9), true).await.unwrap();
            (
                results.hits.len(),
                Vec::from_iter(notes.partial.into_iter().map(|hit| hit.entry.name)).join(" "),
            )
        };
        assert_eq!(partial(&ann, "lighthouse harbour zebra").await, (0, "offer.txt".into()));
        assert_eq!(partial(&ann, "lighthouse zebra -harbour").await, (0, "private.txt".into()));
        assert_eq!(partial(&ann, "lighthouse harbour").await, (1, String::new()));
        for (limit, has_more) in [(1, true), (2, false)] {
            assert_eq!(ask(&ann, "/", SearchQuery::new("lighthouse zebra", limit)).await.has_more, has_more);
        }
        assert_eq!(partial(&bob, "lighthouse zebra").await, (0, "offer.txt".into()));
        set_role(None).await;
        let bob = bob.sign_in_again(&world, 3).await;
        assert_eq!(partial(&bob, "lighthouse zebra").await, (0, String::new()));
    });
}

#[test]
fn without_ocr_a_scan_says_that_it_has_no_text() {
    with_search(13, |world, admin, ann| async move {
        let (home, inode) = (ann.signed.home, put(&ann, "/invoice.pdf", "scan 4711").await);
        settle(&admin).await;
        let notes = async |text| {
            ann.home().search_with_notes(&p("/"), SearchQuery::new(text, 9), true).await.unwrap().1
        };
        assert_eq!(notes("invoice").await.gaps, [(home, inode, TextGap::NoTextLayer)]);
        assert_eq!(notes("4711").await.incomplete_count, 1);
        assert_eq!(ann.cluster.fetch_text_gap(home, inode).await, Ok(Some(TextGap::NoTextLayer)));
        let bob = Person::new(&world, 3, "bob").await;
        assert_eq!(bob.cluster.fetch_text_gap(home, inode).await.unwrap_err().kind(), ErrorKind::NotFound);
    });
}

#[test]
fn ocr_and_conversion_run_once_per_content() {
    with_ocr(14, "eng", |world, admin, ann| async move {
        for number in 0..20 {
            put(&ann, &format!("/a/{number}.pdf"), &format!("scan 47{number:02}")).await;
        }
        put(&ann, "/digital.pdf", "born digital").await;
        let (home, letter) = (ann.signed.home, put(&ann, "/letter.docx", "dear").await);
        settle(&admin).await;
        assert_eq!(run_count(&world), 20 * 3 + 2 + 1, "text, tile and OCR; no OCR; only text");
        put(&ann, "/copy.pdf", "scan 4711").await;
        ann.cluster.share(home, &p("/a")).await.unwrap();
        settle(&admin).await;
        assert_eq!(find(&ann, "4711").await, ["/copy.pdf", "/a/11.pdf"]);
        assert_eq!(ann.cluster.fetch_text_gap(home, letter).await, Ok(None));

        let (tile, pdf) = tokio::join!(
            ann.cluster.fetch_thumbnail(home, letter, 256),
            ann.cluster.fetch_preview(home, letter)
        );
        assert_eq!([tile.unwrap().1, pdf.unwrap().1], ["dear"; 2]);
        assert_eq!(run_count(&world), 63 + 2, "one conversion, and a tile of its result");
        let bob = Person::new(&world, 3, "bob").await;
        assert_eq!(bob.cluster.fetch_preview(home, letter).await.unwrap_err().kind(), ErrorKind::NotFound);
    });
}
