//! `find`: searches names and text.

use std::fmt::Write;

use client::drive::TrashMatches;
use device::Session;
use proto::search::{SearchHit, SearchNotes, SearchResults, SnippetPart};
use query::{Calendar, TypedSearch};
use serde_json::{Value, json};
use types::{Path, TextGap, counted, printable};

use super::entry_json;
use crate::args::FindArgs;
use crate::exit::{self, Failure};
use crate::output::{Outcome, time};

/// Searches a folder, or else everything that the user can read.
pub async fn find(session: &Session, args: FindArgs) -> exit::Result<Outcome> {
    let now = session.env.clock.wall();
    let calendar = Calendar { now, utc_offset: env::process::zone_offset((now.0 / 1000) as i64) };
    let search =
        args.query(now, env::process::zone_offset).and_then(|query| TypedSearch::parse(query, calendar));
    let TypedSearch { query, folder, is_in_trash } = search.map_err(Failure::usage)?;
    let folder = folder.or(args.folder.map(|folder| folder.path));
    let everywhere = folder.is_none() && session.is_own_home();
    let folder = folder.unwrap_or_else(Path::root);
    if is_in_trash || args.trash {
        return Ok(report_trash(&session.drive().await?.search_trash(&folder, &query).await?));
    }
    let (results, notes) = session.namespace().await?.search_with_notes(&folder, query, everywhere).await?;
    Ok(report(&results, &notes))
}

/// Partial matches are kept apart, so that a script never takes one for a hit.
fn report(results: &SearchResults, notes: &SearchNotes) -> Outcome {
    let percent = results.progress.percent();
    let as_json =
        |hits: &[SearchHit]| Vec::from_iter(hits.iter().map(|hit| hit_json(hit, notes.gap_of(hit))));
    let json = json!({
        "hits": as_json(&results.hits),
        "partial": as_json(&notes.partial),
        "more": results.has_more,
        "indexing_percent": percent,
        "incomplete_files": notes.incomplete_count,
    });
    let warnings = [
        match (results.hits.is_empty(), notes.partial.is_empty()) {
            (true, true) => Some("nothing found"),
            (true, false) => Some("nothing found with all the words; ~ marks files that have some of them"),
            (false, false) => Some("~ marks files that have only some of the words"),
            (false, true) => None,
        }
        .map(str::to_owned),
        results.has_more.then(|| MORE.to_owned()),
        percent.map(|percent| format!("still indexing ({percent}%): some files may be missing")),
        (notes.incomplete_count > 0).then(|| {
            format!("{} could be read only in part or not at all", counted(notes.incomplete_count, "file"))
        }),
    ];
    let hits = results.hits.iter().map(|hit| ("", hit)).chain(notes.partial.iter().map(|hit| ("~ ", hit)));
    let text: String =
        hits.map(|(mark, hit)| format!("{mark}{}", hit_text(hit, notes.gap_of(hit)))).collect();
    Outcome { warnings: warnings.into_iter().flatten().collect(), ..Outcome::ok(text, json) }
}

const MORE: &str = "there may be more: add words or filters, or raise --limit";

fn report_trash(found: &TrashMatches) -> Outcome {
    let (mut text, mut rows) = (String::new(), Vec::new());
    for deleted in &found.matches {
        let slash = if deleted.entry.is_folder() { "/" } else { "" };
        text +=
            &format!("{}{slash}  (deleted {})\n", printable(deleted.path.to_string()), time(deleted.time));
        let mut row = entry_json(&deleted.path, &deleted.entry);
        row["deleted"] = deleted.time.0.into();
        rows.push(row);
    }
    let advice = if rows.is_empty() {
        "nothing found in the trash"
    } else {
        "`cloudsync restore PATH` brings one back"
    };
    let warnings = [advice].into_iter().chain(found.has_more.then_some(MORE)).map(str::to_owned).collect();
    Outcome { warnings, ..Outcome::ok(text, json!({ "trash": rows, "more": found.has_more })) }
}

/// The path, and below it the matching passage.
fn hit_text(hit: &SearchHit, gap: Option<TextGap>) -> String {
    let mut text = printable(hit.location.as_ref().unwrap_or(&hit.path).to_string());
    if hit.entry.is_folder() && !text.ends_with('/') {
        text.push('/');
    }
    // Writing to a string cannot fail.
    if hit.location.is_none() && hit.path.is_root() {
        let _ = write!(text, "  {}", printable(&hit.entry.name));
    }
    if hit.location.is_none() {
        let _ = write!(text, "  (--namespace id:{}, shared by {})", hit.namespace, printable(&hit.owner));
    }
    let mark = |part: &SnippetPart| if part.is_match { format!("«{}»", plain(part)) } else { plain(part) };
    let passage: String = hit.snippet.iter().map(mark).collect();
    if !passage.is_empty() {
        let _ = write!(text, "\n    {}", passage.split_whitespace().collect::<Vec<_>>().join(" "));
    }
    if let Some(gap) = gap {
        let _ = write!(text, "\n    ({gap})");
    }
    text + "\n"
}

/// Text from a file, without the characters that would start a new line or control a terminal.
fn plain(part: &SnippetPart) -> String {
    let is_bidi_control = |c| matches!(c, '\u{202A}'..='\u{202E}' | '\u{2066}'..='\u{2069}');
    part.text.replace(|c: char| c.is_control() || is_bidi_control(c), " ")
}

fn hit_json(hit: &SearchHit, gap: Option<TextGap>) -> Value {
    let mut json = entry_json(hit.location.as_ref().unwrap_or(&hit.path), &hit.entry);
    json["in_namespace"] = hit.location.is_none().then_some(hit.namespace.0).into();
    json["owner"] = hit.owner.as_str().into();
    json["text_gap"] = gap.map(TextGap::name).into();
    json["snippet"] =
        hit.snippet.iter().map(|part| json!({ "text": plain(part), "match": part.is_match })).collect();
    json
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use proto::namespace::{Entry, Kind};
    use proto::search::IndexProgress;
    use types::{InodeId, NamespaceId};

    use super::*;

    fn hit(path: &str, kind: Kind, snippet: &[(&str, bool)]) -> SearchHit {
        let path = Path::parse(path).unwrap();
        let part =
            |(text, is_match): &(&str, bool)| SnippetPart { text: (*text).to_owned(), is_match: *is_match };
        SearchHit {
            namespace: NamespaceId(7),
            location: Some(path.clone()),
            path,
            entry: Entry::new("name", InodeId(1), kind),
            owner: "user/ann".to_owned(),
            snippet: snippet.iter().map(part).collect(),
        }
    }

    #[test]
    fn a_file_cannot_forge_a_result_or_control_the_terminal() {
        let hits = vec![
            hit("/tax", Kind::Dir, &[]),
            hit(
                "/a.txt",
                Kind::File,
                &[("the\n/forged\u{1b}[2J\u{202e}\u{9b}", false), ("tax", true), (" is due", false)],
            ),
            SearchHit { location: None, ..hit("/tax.pdf", Kind::File, &[]) },
        ];
        let outcome = report(&SearchResults { hits, ..SearchResults::default() }, &SearchNotes::default());
        expect![[r#"
            /tax/
            /a.txt
                the /forged [2J «tax» is due
            /tax.pdf  (--namespace id:7, shared by user/ann)
        "#]]
        .assert_eq(&outcome.text);
        assert_eq!(outcome.warnings, [""; 0]);
        let hits = &outcome.json["hits"];
        assert_eq!(hits[1]["snippet"][0], json!({ "text": "the /forged [2J  ", "match": false }));
        assert_eq!((&hits[1]["in_namespace"], &hits[2]["in_namespace"]), (&Value::Null, &json!(7)));
    }

    #[test]
    fn an_incomplete_index_is_reported() {
        let progress = IndexProgress { is_partial: false, done: 93, waiting: 7 };
        let outcome =
            report(&SearchResults { progress, ..SearchResults::default() }, &SearchNotes::default());
        assert_eq!(outcome.warnings, ["nothing found", "still indexing (93%): some files may be missing"]);
        assert_eq!(
            outcome.json,
            json!({ "hits": [], "partial": [], "more": false, "indexing_percent": 93, "incomplete_files": 0 })
        );
    }
}
