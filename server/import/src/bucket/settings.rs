//! Carries a bucket's settings, and reports those that have no equivalent.

use std::sync::atomic::Ordering::Relaxed;

use gateway::foreign::Setting;
use proto::buckets::ObjectBucket;
use proto::import::{ImportNote, ImportStamp, ImportStep, NoteSelection};
use proto::objects::BucketChange;
use types::limits::GATEWAY_CACHE_AGE_MAX;
use types::{Error, ErrorKind, Result};

use super::plan::{Step, follow};
use super::state::BucketPass;
use crate::keys::NoteKind;
use crate::report::{Count, FindingKind};

/// Documents that are not carried, each with what shows that it says something.
const OTHERS: [(&str, &[&str]); 6] = [
    ("acl", &["<URI>", "<EmailAddress>"]),
    ("encryption", &["aws:kms"]),
    ("logging", &["<TargetBucket>"]),
    ("notification", &["<Event>"]),
    ("replication", &["<Rule>"]),
    ("website", &["<IndexDocument>", "<RedirectAllRequestsTo>"]),
];

/// A setting as the source has it.
pub struct Wanted(Setting, Vec<BucketChange>);

/// Returns the settings that have yet to open or delete what they would, and whether the source locks objects.
pub async fn carry_first(bucket: &BucketPass<'_>) -> Result<(Vec<Wanted>, bool)> {
    let (pass, mut last, mut is_lockable) = (bucket.pass, Vec::new(), false);
    for setting in Setting::ALL {
        let found = read(bucket, setting).await?;
        let (is_known, wanted) = (found.is_some(), Wanted(setting, found.unwrap_or_default()));
        is_lockable |= wanted.1.contains(&BucketChange::Lockable);
        let (step, _, ours) = compare(bucket, &wanted).await?;
        if setting == Setting::Block && (!is_known || matches!(step, Step::Spare | Step::Keep)) {
            bucket.note_difference();
        }
        // Where the source's document has no equivalent, one that was written here stands in for it.
        let is_ours = step == Step::Keep || step == Step::Spare && is_known;
        let opens_more = setting != Setting::Lifecycle && setting.interim(&wanted.1, &ours).is_some();
        if is_ours && opens_more && !pass.verifies() {
            let text = "it was changed here, and would open new objects that the source does not: \
                        make it the same on both sides. Objects imported earlier stay open until then";
            return Err(Error::conflict(text).context(subject_of(bucket, setting.subresource())));
        }
        match setting.interim(&ours, &wanted.1).filter(|_| step == Step::Carry) {
            Some(interim) => {
                if pass.applies() {
                    carry(bucket, &Wanted(setting, interim)).await?;
                }
                last.extend(is_known.then_some(wanted));
            }
            None => carry(bucket, &wanted).await?,
        }
    }
    report_others(bucket).await?;
    if pass.applies() {
        // Until then a gateway may go by a policy that this pass, or that of another machine, has just narrowed.
        env::time::sleep(GATEWAY_CACHE_AGE_MAX).await;
    }
    Ok((last, is_lockable))
}

/// `None` for a document that cannot be read or has no equivalent, which the report then says.
async fn read(bucket: &BucketPass<'_>, setting: Setting) -> Result<Option<Vec<BucketChange>>> {
    let (BucketPass { pass, name, source, .. }, subject) =
        (bucket, subject_of(bucket, setting.subresource()));
    let found = source.document(None, setting.subresource()).await;
    match found.map(|it| it.map_or(Ok(Vec::new()), |it| setting.changes(name.as_str(), &it))) {
        Ok(Ok(changes)) => Ok(Some(changes)),
        Ok(Err(e)) | Err(e)
            if e.is_transient() || [Setting::Versioning, Setting::Lock].contains(&setting) =>
        {
            Err(e.context(subject))
        }
        Ok(Err(e)) => {
            pass.note(FindingKind::Adapted, &subject, &format!("it was left out, since {}", e.message()));
            Ok(None)
        }
        Err(e) => pass.tolerate(&subject, Err(e)),
    }
}

async fn report_others(bucket: &BucketPass<'_>) -> Result<()> {
    let BucketPass { pass, source, .. } = bucket;
    for (other, signs) in OTHERS {
        let text = match source.document(None, other).await {
            Err(e) if e.kind() == ErrorKind::Denied => {
                "it is not carried, and the source's key may not read it"
            }
            Err(e) => return Err(e),
            Ok(Some(found)) if says_something(&String::from_utf8_lossy(&found), signs) => {
                "it is not carried: set it here by hand"
            }
            Ok(_) => continue,
        };
        pass.note(FindingKind::Adapted, &subject_of(bucket, other), text);
    }
    Ok(())
}

/// MinIO has an example in a comment, and an ACL always has its owner's grant.
fn says_something(document: &str, signs: &[&str]) -> bool {
    let document = document.split("<!--").next().unwrap_or_default();
    signs.iter().any(|sign| document.contains(sign)) || document.matches("<Grant>").count() > 1
}

pub async fn carry_last(bucket: &BucketPass<'_>, all: Vec<Wanted>) -> Result<()> {
    let pass = bucket.pass;
    for wanted in all {
        let obstacle = match wanted.0 {
            _ if !bucket.prefix.is_empty() => "it waits for a pass over the whole bucket",
            Setting::Lifecycle if !pass.options.may_remove => {
                "its rules delete objects, so it waits for a pass with --yes"
            }
            Setting::Policy | Setting::Block if bucket.differs.load(Relaxed) => {
                "it opens no more yet, since not all here is known to be as in the source: see --verify, or set it by hand"
            }
            _ => {
                carry(bucket, &wanted).await?;
                continue;
            }
        };
        let kind = if pass.verifies() { FindingKind::Differs } else { FindingKind::Adapted };
        pass.note(kind, &subject_of(bucket, wanted.0.subresource()), obstacle);
    }
    Ok(())
}

fn subject_of(bucket: &BucketPass<'_>, subresource: &str) -> String {
    format!("{}?{subresource}", bucket.name)
}

/// A setting's present value, as what would set it in an empty bucket.
fn value_in(objects: &ObjectBucket, setting: Setting) -> Vec<BucketChange> {
    let own = match setting {
        Setting::Versioning if objects.versioning != Default::default() => {
            Some(BucketChange::Versioning(objects.versioning))
        }
        Setting::Lock if objects.is_lockable => Some(BucketChange::Lockable),
        _ => None,
    };
    let stored = setting.names().iter().filter_map(|name| objects.settings.get_key_value(*name));
    own.into_iter()
        .chain(stored.map(|(name, value)| BucketChange::Set(name.clone(), Some(value.clone()))))
        .collect()
}

/// Also returns the setting's note, and its present value.
async fn compare(
    bucket: &BucketPass<'_>,
    Wanted(setting, changes): &Wanted,
) -> Result<(Step, Option<ImportNote>, Vec<BucketChange>)> {
    let (BucketPass { pass, home, name, .. }, none) = (bucket, ImportStamp::of(&Vec::<BucketChange>::new()));
    let key = pass.key(NoteKind::Setting, &setting.subresource());
    let note = home.list(NoteSelection::Keys(vec![key])).await?.remove(&key).map(|it| it.note);
    let ours = match home.namespace() {
        Some(_) => value_in(&pass.cluster.fetch_bucket(name).await?.objects, *setting),
        None => Vec::new(),
    };
    let step = follow(ImportStamp::of(changes), note.map_or(none, |it| it.state), ImportStamp::of(&ours));
    Ok((step, note, ours))
}

async fn carry(bucket: &BucketPass<'_>, wanted: &Wanted) -> Result<()> {
    let (BucketPass { pass, home, .. }, Wanted(setting, changes)) = (bucket, wanted);
    let ((step, before, _), subject) =
        (compare(bucket, wanted).await?, &subject_of(bucket, setting.subresource()));
    match step {
        Step::Agree => {}
        Step::Carry => pass.count(Count::Settings, subject, "it is not as in the source"),
        Step::Spare => pass.differs(subject, "it was changed here"),
        Step::Keep => pass.keep(subject, "it was changed both here and in the source, and stays"),
    }
    if !pass.applies() || matches!(step, Step::Spare | Step::Keep) {
        return Ok(());
    }
    if step == Step::Carry {
        let cleared = setting.names().iter().map(|name| BucketChange::Set((*name).to_owned(), None));
        home.take(ImportStep::Settings(cleared.chain(changes.iter().cloned()).collect())).await?;
    }
    let after = (!changes.is_empty())
        .then(|| ImportNote { state: ImportStamp::of(changes), ..ImportNote::default() });
    match before == after {
        true => Ok(()),
        false => home.rewrite(pass.key(NoteKind::Setting, &setting.subresource()), before, after).await,
    }
}
