//! `find`: searches names and text.

use std::fmt::Write;

use proto::search::{SearchHit, SearchResults, SnippetPart};
use serde_json::{Value, json};
use types::{Path, printable};

use super::entry_json;
use crate::args::FindArgs;
use crate::exit::{self, Failure};
use crate::output::Outcome;
use crate::session::Session;

/// Searches a folder, or else everything that the user can read.
pub async fn find(session: &Session, args: FindArgs) -> exit::Result<Outcome> {
    let query = args.query(session.env.clock.wall(), env::process::zone_offset).map_err(Failure::usage)?;
    let everywhere = args.folder.is_none() && session.is_own_home();
    let folder = args.folder.map_or_else(Path::root, |folder| folder.path);
    Ok(report(&session.namespace().await?.search(&folder, query, everywhere).await?))
}

fn report(results: &SearchResults) -> Outcome {
    let percent = results.progress.percent();
    let json = json!({
        "hits": results.hits.iter().map(hit_json).collect::<Vec<_>>(),
        "more": results.has_more,
        "indexing_percent": percent,
    });
    let notes = [
        results.hits.is_empty().then(|| "nothing found".to_owned()),
        results.has_more.then(|| "there may be more: add words or filters, or raise --limit".to_owned()),
        percent.map(|percent| format!("still indexing ({percent}%): some files may be missing")),
    ];
    let text: String = results.hits.iter().map(hit_text).collect();
    Outcome { warnings: notes.into_iter().flatten().collect(), ..Outcome::ok(text, json) }
}

/// The path, and below it the matching passage.
fn hit_text(hit: &SearchHit) -> String {
    let mut text = printable(hit.location.as_ref().unwrap_or(&hit.path).to_string());
    if hit.entry.is_folder() && !text.ends_with('/') {
        text.push('/');
    }
    // Writing to a string cannot fail.
    if hit.location.is_none() {
        let _ = write!(text, "  (--namespace id:{}, shared by {})", hit.namespace, printable(&hit.owner));
    }
    let mark = |part: &SnippetPart| if part.is_match { format!("«{}»", plain(part)) } else { plain(part) };
    let passage: String = hit.snippet.iter().map(mark).collect();
    if !passage.is_empty() {
        let _ = write!(text, "\n    {}", passage.split_whitespace().collect::<Vec<_>>().join(" "));
    }
    text + "\n"
}

/// Text from a file, without the characters that would start a new line or control a terminal.
fn plain(part: &SnippetPart) -> String {
    let is_bidi_control = |c| matches!(c, '\u{202A}'..='\u{202E}' | '\u{2066}'..='\u{2069}');
    part.text.replace(|c: char| c.is_control() || is_bidi_control(c), " ")
}

fn hit_json(hit: &SearchHit) -> Value {
    let mut json = entry_json(hit.location.as_ref().unwrap_or(&hit.path), &hit.entry);
    json["in_namespace"] = hit.location.is_none().then_some(hit.namespace.0).into();
    json["owner"] = hit.owner.as_str().into();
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
        let outcome = report(&SearchResults { hits, ..SearchResults::default() });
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
        let outcome = report(&SearchResults { progress, ..SearchResults::default() });
        assert_eq!(outcome.warnings, ["nothing found", "still indexing (93%): some files may be missing"]);
        assert_eq!(outcome.json, json!({ "hits": [], "more": false, "indexing_percent": 93 }));
    }
}
