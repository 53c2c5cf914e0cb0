//! Filters, patches and selections as tables of cases, and the parsers against seeded input.

use env::Random;
use serde_json::{Value, json};

use super::filter::{Filter, parse_path};
use super::patch::Edit;
use super::refusal::Result;
use super::schema::{ENTERPRISE, ResourceKind, conform};
use super::search::Search;
use crate::limits::{SCIM_FILTER_DEPTH_MAX, SCIM_FILTER_SIZE_MAX, SCIM_VALUE_COUNT_MAX};

fn ann() -> Value {
    json!({
        "externalId": "Ab",
        "userName": "O'Brien",
        "active": true,
        "name": {"givenName": "Ann", "familyName": "Lee"},
        "emails": [{"type": "work", "value": "a@x.org", "primary": true}, {"type": "home", "value": "a@y.org"}],
        ENTERPRISE: {"department": "R&D \"2\""},
    })
}

fn patch(operations: Value) -> Result<Edit> {
    Edit::patch(&json!({"Operations": operations}))
}

fn keyword<T>(result: Result<T>) -> Option<&'static str> {
    result.err()?.keyword
}

#[test]
fn filters_choose_as_the_rfc_says() {
    for (filter, want) in [
        (r#"userName eq "o'brien""#, true),
        (r#"USERNAME Eq "o\u0027brien""#, true),
        (r#"urn:ietf:params:scim:schemas:core:2.0:User:userName sw "O'""#, true),
        (r#"externalId eq "ab""#, false),
        (r#"name.familyName gt "K" and name.familyName le "lee""#, true),
        (r#"title pr or active eq True and userName ew "x""#, false),
        (r#"active eq true or title pr and userName ew "x""#, true),
        (r#"not (title pr) and (title eq null)"#, true),
        (r#"title ne "x""#, true),
        (r#"emails co "@y.org""#, true),
        (r#"emails[type eq "work" and value co "@y"]"#, false),
        (r#"emails[type eq "home"].value eq "a@y.org""#, true),
        (&format!(r#"{ENTERPRISE}:department eq "r&d \"2\"""#), true),
        (r#"userName eq "x\" or userName pr or title eq \"""#, false),
    ] {
        assert_eq!(Filter::parse(filter).unwrap().matches(&ann()), want, "{filter}");
    }
}

#[test]
fn a_filter_that_is_broken_or_too_large_is_refused() {
    let nested = |depth: usize| format!("{}a pr{}", "(".repeat(depth), ")".repeat(depth));
    assert!(Filter::parse(&nested(SCIM_FILTER_DEPTH_MAX)).is_ok());
    let (deep, long) =
        (nested(SCIM_FILTER_DEPTH_MAX + 1), format!("{} pr", "a".repeat(SCIM_FILTER_SIZE_MAX)));
    for filter in
        ["", "a", "a eq", "a eq b", "a is 1", "a eq \"b", "a pr)", "not a pr", "(uid=*)", &deep, &long]
    {
        assert_eq!(keyword(Filter::parse(filter)), Some("invalidFilter"), "{filter}");
    }
}

#[test]
fn the_providers_forms_of_patch_change_only_what_they_name() {
    let (work, home) = (&ann()["emails"][0], &ann()["emails"][1]);
    let (manager, new) = (format!("{ENTERPRISE}:manager"), json!({"value": "n@x.org", "primary": true}));
    for (operation, attribute, want) in [
        (json!({"op": "Replace", "path": "active", "value": "False"}), "active", json!(false)),
        (
            json!({"op": "replace", "value": {"active": false, "id": "x", "password": "p"}}),
            "active",
            json!(false),
        ),
        (
            json!({"op": "Add", "path": "active", "value": [{"$ref": null, "value": "False"}]}),
            "active",
            json!(false),
        ),
        (
            json!({"op": "replace", "value": {"name.givenName": "A"}}),
            "name",
            json!({"givenName": "A", "familyName": "Lee"}),
        ),
        (
            json!({"op": "replace", "path": "NAME", "value": {"givenname": "A"}}),
            "name",
            json!({"givenName": "A", "familyName": "Lee"}),
        ),
        (json!({"op": "Remove", "path": "name.givenName"}), "name", json!({"familyName": "Lee"})),
        (
            json!({"op": "Add", "path": manager, "value": "7"}),
            ENTERPRISE,
            json!({"department": "R&D \"2\"", "manager": {"value": "7"}}),
        ),
        (json!({"op": "remove", "path": ENTERPRISE}), ENTERPRISE, Value::Null),
        (
            json!({"op": "Replace", "path": "emails[type eq \"home\"].value", "value": "b@y.org"}),
            "emails",
            json!([work, {"type": "home", "value": "b@y.org"}]),
        ),
        (
            json!({"op": "Add", "path": "phoneNumbers[type eq \"fax\"].value", "value": 5}),
            "phoneNumbers",
            json!([{"type": "fax", "value": "5"}]),
        ),
        (json!({"op": "remove", "path": "emails[type eq \"work\"]"}), "emails", json!([home])),
        (json!({"op": "remove", "path": "emails", "value": [{"value": "a@y.org"}]}), "emails", json!([work])),
        (
            json!({"op": "add", "path": "emails", "value": [home, new]}),
            "emails",
            json!([{"type": "work", "value": "a@x.org", "primary": false}, home, new]),
        ),
        (
            json!({"op": "add", "path": "urn:example:1.0:User:shoe", "value": 42}),
            "userName",
            json!("O'Brien"),
        ),
    ] {
        let mut expected = ann();
        expected[attribute] = want;
        expected.as_object_mut().unwrap().retain(|_, value| !value.is_null());
        let patched = patch(json!([operation])).unwrap().apply(ResourceKind::User, ann()).unwrap();
        assert_eq!(patched, expected, "{operation}");
    }
}

#[test]
fn a_bad_patch_is_refused_with_its_reason() {
    let many = vec![json!({"value": "a@x.org"}); SCIM_VALUE_COUNT_MAX + 1];
    for (operation, want) in [
        (json!({"op": "move", "path": "title"}), "invalidSyntax"),
        (json!({"op": "remove"}), "noTarget"),
        (json!({"op": "replace", "path": "members"}), "invalidValue"),
        (json!({"op": "remove", "path": "userName"}), "mutability"),
        (json!({"op": "replace", "path": "active", "value": "no"}), "invalidValue"),
        (json!({"op": "replace", "path": "emails", "value": many}), "invalidValue"),
        (json!({"op": "replace", "path": "emails[", "value": 1}), "invalidPath"),
        (json!({"op": "replace", "path": "title.x", "value": 1}), "invalidPath"),
        (json!({"op": "replace", "path": "emails[type sw \"z\"].value", "value": "a"}), "noTarget"),
    ] {
        let patched = patch(json!([operation])).and_then(|edit| edit.apply(ResourceKind::User, ann()));
        assert_eq!(keyword(patched), Some(want), "{operation}");
    }
}

#[test]
fn only_a_request_that_says_so_empties_a_group() {
    let members = |edit: Edit| {
        let edit = edit.members().unwrap();
        let signed =
            edit.add.iter().map(|id| format!("+{id}")).chain(edit.remove.iter().map(|id| format!("-{id}")));
        Vec::from_iter(edit.replaces.then(|| "only".to_owned()).into_iter().chain(signed)).join(" ")
    };
    let (a, b) = (json!([{"value": "a", "$ref": null}]), json!([{"value": "b"}]));
    for (operations, want) in [
        (json!([{"op": "Remove", "path": "members", "value": a}]), "-a"),
        (json!([{"op": "Remove", "path": "members", "value": []}]), ""),
        (json!([{"op": "remove", "path": "members[value eq \"a\" or value eq \"b\"]"}]), "-a -b"),
        (json!([{"op": "replace", "value": {"id": "x", "displayName": "New"}}]), ""),
        (
            json!([{"op": "add", "value": {"members": a}}, {"op": "remove", "path": "members", "value": a}]),
            "-a",
        ),
        (
            json!([{"op": "add", "path": "members", "value": a}, {"op": "replace", "path": "members", "value": b}]),
            "only +b",
        ),
        (json!([{"op": "remove", "path": "members"}]), "only"),
    ] {
        assert_eq!(members(patch(operations.clone()).unwrap()), want, "{operations}");
    }
    assert_eq!(members(Edit::Whole(json!({"displayName": "New"}))), "");
    assert_eq!(members(Edit::Whole(json!({"displayName": "New", "members": []}))), "only");
    let unclear = patch(json!([{"op": "remove", "path": "members[value ne \"a\"]"}])).unwrap();
    assert_eq!(keyword(unclear.members()), Some("invalidFilter"));
}

#[test]
fn a_selection_keeps_the_id() {
    let user =
        json!({"id": "1", "schemas": [], "title": "Dr", "emails": [{"type": "work", "value": "a@x.org"}]});
    for (query, want) in [
        ("attributes=TITLE,nothing", json!({"id": "1", "schemas": [], "title": "Dr"})),
        ("attributes=emails.type", json!({"id": "1", "schemas": [], "emails": [{"type": "work"}]})),
        (
            "excludedAttributes=id,title,emails.value",
            json!({"id": "1", "schemas": [], "emails": [{"type": "work"}]}),
        ),
    ] {
        assert_eq!(Search::of_query(query).unwrap().select(user.clone()), want, "{query}");
    }
}

fn pick<T: Clone>(random: &Random, options: &[T]) -> T {
    options[random.below(options.len() as u64) as usize].clone()
}

/// A filter, and its text.
fn random_filter(random: &Random, depth: usize) -> (Filter, String) {
    let name = pick(random, &["title", "emails", "android", "order", "notes"]);
    let kind = if depth == 0 { 0 } else { random.below(5) };
    if kind == 0 {
        let text =
            String::from_iter((0..4).map(|_| pick(random, &["\"", "\\", ")", "]", " or ", "ü", "\n"])));
        let operand = pick(random, &[json!(text), json!(true), json!(-1.5), Value::Null]);
        let operator = pick(random, &["eq", "ne", "co", "le"]);
        return (
            Filter::Test(vec![name.to_owned()], operator, operand.clone()),
            format!("{name} {operator} {operand}"),
        );
    }
    let ((left, first), (right, second)) =
        (random_filter(random, depth - 1), random_filter(random, depth - 1));
    match kind {
        1 => (Filter::Any(vec![left, right]), format!("({first}) OR ({second})")),
        2 => (Filter::All(vec![left, right]), format!("( {first} )and({second})")),
        3 => (Filter::Not(Box::new(left)), format!("not ({first})")),
        _ => (Filter::Within(vec![name.to_owned()], Box::new(left)), format!("{name}[{first}]")),
    }
}

#[test]
fn any_filter_is_read_as_it_was_written_and_no_part_of_one_panics() {
    for seed in 0..300 {
        let (filter, text) = random_filter(&Random::seeded(seed), 3);
        assert_eq!(Filter::parse(&text).ok(), Some(filter), "seed {seed}: {text}");
        for part in text.char_indices().flat_map(|(at, _)| [&text[..at], &text[at..]]) {
            let _ = (Filter::parse(part).map(|filter| filter.matches(&ann())), parse_path(part));
        }
    }
}

#[test]
fn any_patch_is_refused_or_leaves_a_valid_user() {
    let kind = ResourceKind::User;
    let values =
        [Value::Null, json!("True"), json!([]), json!([[1]]), json!({}), json!([{"primary": true}]), ann()];
    for seed in 0..2000 {
        let random = Random::seeded(seed);
        let operations = Value::from_iter((0..=random.below(3)).map(|_| {
            let path = [
                pick(&random, &["", "active", "name", "emails", "addresses", "members", ENTERPRISE]),
                pick(&random, &["", "", "[type eq \"work\"]", "[primary eq true]", "[not (value pr)]"]),
                pick(&random, &["", "", ".value", ".primary", ".givenName", ".manager.value"]),
            ];
            json!({"op": pick(&random, &["add", "replace", "remove"]), "path": path.concat(), "value": pick(&random, &values)})
        }));
        let Ok(edit) = patch(operations.clone()) else { continue };
        let _ = edit.members();
        let Ok(user) = edit.apply(kind, ann()) else { continue };
        assert_eq!(conform(("User", kind.shape()), &user).unwrap(), user, "seed {seed}: {operations}");
        assert_eq!(user["userName"], "O'Brien", "seed {seed}: {operations}");
    }
}
