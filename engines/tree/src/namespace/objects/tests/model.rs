//! Random changes checked against a model.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::*;

/// One version: its id and its text, which a delete marker lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Kept {
    version: VersionId,
    is_null: bool,
    text: Option<String>,
}

/// Versions of each key, the newest first.
#[derive(Debug, Default)]
struct Model {
    keys: BTreeMap<String, Vec<Kept>>,
    versioning: Versioning,
}

impl Model {
    fn add(&mut self, key: &str, version: VersionId, text: Option<String>) {
        let is_null = self.versioning != Versioning::On;
        let versions = self.keys.entry(key.to_owned()).or_default();
        versions.retain(|kept| !(is_null && kept.is_null));
        versions.insert(0, Kept { version, is_null, text });
    }

    fn list(&self, prefix: &str, delimiter: &str, versions: bool) -> Vec<String> {
        let mut groups = BTreeSet::new();
        let mut lines = Vec::new();
        for (key, kept) in self.keys.iter().filter(|(key, _)| key.starts_with(prefix)) {
            let shown =
                kept.iter().enumerate().filter(|(at, kept)| versions || (*at == 0 && kept.text.is_some()));
            for (at, kept) in shown {
                let rest = &key[prefix.len()..];
                match rest.find(delimiter).filter(|_| !delimiter.is_empty()) {
                    Some(end) => {
                        let group = &key[..prefix.len() + end + delimiter.len()];
                        if groups.insert(group) {
                            lines.push(format!("{group}…"));
                        }
                    }
                    None => lines.push(format!("{key} {:?} {at}", kept.text)),
                }
            }
        }
        lines
    }
}

#[derive(Clone, Debug)]
enum Step {
    Put(String, String),
    Delete(String),
    DeleteVersion(String, usize),
    Versioning(bool),
}

fn keys() -> impl Strategy<Value = String> {
    "[ab/]{1,3}"
}

fn steps() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (keys(), "[0-9]{0,3}").prop_map(|(key, text)| Step::Put(key, text)),
        3 => keys().prop_map(Step::Delete),
        2 => (keys(), 0..3usize).prop_map(|(key, at)| Step::DeleteVersion(key, at)),
        1 => any::<bool>().prop_map(Step::Versioning),
    ]
}

proptest! {
    #[test]
    fn a_bucket_behaves_like_a_map(steps in proptest::collection::vec(steps(), 0..60), limit in 1..4u32) {
        let (mut bench, mut model) = (Bench::new(Vec::new()), Model::default());
        for step in steps {
            bench.time += 1;
            match step {
                Step::Put(key, text) => {
                    let done = bench.apply(put(&key, &text)).unwrap();
                    model.add(&key, VersionId(done.seq.0), Some(text));
                }
                Step::Delete(key) => {
                    let done = bench.apply(delete(&key, None)).unwrap();
                    match model.versioning {
                        Versioning::Never => drop(model.keys.remove(&key)),
                        _ => model.add(&key, VersionId(done.seq.0), None),
                    }
                }
                Step::DeleteVersion(key, at) => {
                    let kept = model.keys.get(&key).and_then(|versions| versions.get(at)).cloned();
                    let version = match &kept {
                        Some(Kept { is_null: true, .. }) => ObjectVersion::Null,
                        Some(Kept { version, .. }) => ObjectVersion::Id(*version),
                        None => ObjectVersion::Id(VersionId(1 << 40)),
                    };
                    let done = bench.apply(delete(&key, Some(version))).unwrap();
                    let marker = kept.as_ref().filter(|kept| kept.text.is_none()).map(|kept| if kept.is_null { VersionId(0) } else { kept.version });
                    prop_assert_eq!(done.version, marker);
                    if let Some(versions) = model.keys.get_mut(&key) {
                        versions.retain(|other| Some(other) != kept.as_ref());
                    }
                }
                Step::Versioning(on) => {
                    model.versioning = if on { Versioning::On } else { Versioning::Suspended };
                    bench.change(BucketChange::Versioning(model.versioning)).unwrap();
                }
            }
        }
        for (prefix, delimiter) in [("", ""), ("a", ""), ("", "/"), ("a", "/"), ("/", "/"), ("", "ab"), ("b/", "b")] {
            for versions in [false, true] {
                let line = |line: &Listed| match line {
                    Listed::Prefix(prefix) => format!("{prefix}…"),
                    Listed::Object(entry) => {
                        let at = model.keys[entry.key.as_str()].iter().position(|kept| kept.version == entry.version);
                        let text = (!entry.is_marker).then(|| entry.etag.clone());
                        assert_eq!(entry.is_newest, at == Some(0));
                        format!("{} {text:?} {}", entry.key, at.unwrap())
                    }
                };
                let found: Vec<String> = bench.list(prefix, delimiter, versions, limit).iter().map(line).collect();
                prop_assert_eq!(found, model.list(prefix, delimiter, versions), "{:?} {:?} {}", prefix, delimiter, versions);
            }
        }
        let all = || model.keys.values().flatten();
        let bytes: usize = all().filter_map(|kept| kept.text.as_ref()).map(String::len).sum();
        let totals = bench.stats().totals;
        prop_assert_eq!((totals.bytes, totals.files), (bytes as u64, all().filter(|kept| kept.text.is_some()).count() as u64));
        for (key, versions) in &model.keys {
            let newest = versions.first().and_then(|kept| kept.text.clone());
            let opened = bench.open(key, None, Span::Range(0, 9)).ok().filter(|opened| !opened.entry.is_marker);
            prop_assert_eq!(opened.map(|opened| opened.entry.etag), newest);
        }
    }
}
