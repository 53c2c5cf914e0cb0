//! Combines S3's documents of two times for a restore, so that they allow only what both did. Pure.

use access::{Acl, Permission};
use proto::expiry::TAGGING;
use proto::objects::Fields;
use s3s::dto::PublicAccessBlockConfiguration;
use s3s::xml::{Deserialize, Deserializer};
use serde_json::Value;

use super::documents::{self, name};
use super::{gate, lock};

/// The fields of an object that decide about access. A policy can depend on tags.
pub const ACCESS_FIELDS: [&str; 2] = [gate::ACL, TAGGING];

/// A bucket's setting that has changed between `then` and `later`.
pub fn setting(setting: &str, then: Option<&[u8]>, later: Option<&[u8]>) -> Option<Vec<u8>> {
    let text = |bytes| std::str::from_utf8(bytes).ok();
    match setting {
        name::POLICY => policy(then, later),
        name::ACL => acl(then.and_then(text), later.and_then(text)).map(String::into_bytes),
        name::BLOCK => block(then, later),
        name::OWNERSHIP if then.and_then(text).is_some_and(|text| text.contains("BucketOwnerEnforced")) => {
            then.map(Vec::from)
        }
        name::OWNERSHIP | name::ENCRYPTION | name::RETENTION | name::LOGGING => later.or(then).map(Vec::from),
        TAGGING | proto::objects::WITHHELD => then.map(Vec::from),
        // The others publish or delete, and so may one that is added to `name` but not here.
        _ => None,
    }
}

/// The fields of a version that both states have.
pub fn fields(then: &Fields, later: &Fields) -> Fields {
    let mut kept = successor(then, Some(later));
    for name in [TAGGING, proto::objects::INHERITED, lock::HOLD] {
        kept.remove(name);
        kept.extend(later.get(name).map(|value| (name.to_owned(), value.clone())));
    }
    kept
}

/// The fields of a version that was later replaced, or deleted for good.
pub fn successor(then: &Fields, later: Option<&Fields>) -> Fields {
    let mut kept = then.clone();
    let list =
        acl(kept.remove(gate::ACL).as_deref(), later.and_then(|later| Some(later.get(gate::ACL)?.as_str())));
    kept.extend(list.map(|list| (gate::ACL.to_owned(), list)));
    kept
}

/// Without a list, only the bucket's owner has access.
fn acl(then: Option<&str>, later: Option<&str>) -> Option<String> {
    let (then, later): (Acl, Acl) = (then?.parse().ok()?, later?.parse().ok()?);
    let mut grants = Vec::new();
    for (list, other) in [(&then, &later), (&later, &then)] {
        for grant in &list.grants {
            let is_common = other.grants.contains(grant)
                || other.grants.contains(&(grant.0.clone(), Permission::FullControl));
            if is_common && !grants.contains(grant) {
                grants.push(grant.clone());
            }
        }
    }
    (then.owner == later.owner).then(|| Acl { grants, ..then }.to_string())
}

/// The statements that both have, and every denial.
fn policy(then: Option<&[u8]>, later: Option<&[u8]>) -> Option<Vec<u8>> {
    let [then, later] = [then, later].map(|text| serde_json::from_slice::<Value>(text?).ok());
    let [old, new] = [&then, &later].map(|policy| match policy.as_ref().map(|policy| &policy["Statement"]) {
        Some(Value::Array(statements)) => statements.clone(),
        one => Vec::from_iter(one.cloned()),
    });
    let denies = |statement: &Value| statement["Effect"] == "Deny";
    let lifted = old.iter().filter(|one| denies(one) && !new.contains(one));
    let kept =
        Vec::from_iter(new.iter().filter(|one| denies(one) || old.contains(one)).chain(lifted).cloned());
    let mut policy = later.or(then).filter(|_| !kept.is_empty())?;
    policy["Statement"] = kept.into();
    Some(policy.to_string().into_bytes())
}

fn block(then: Option<&[u8]>, later: Option<&[u8]>) -> Option<Vec<u8>> {
    let read = |text| PublicAccessBlockConfiguration::deserialize(&mut Deserializer::new(text)).ok();
    let [then, later] = [then, later].map(|text| text.and_then(read).unwrap_or_default());
    let both = PublicAccessBlockConfiguration {
        block_public_acls: then.block_public_acls.max(later.block_public_acls),
        block_public_policy: then.block_public_policy.max(later.block_public_policy),
        ignore_public_acls: then.ignore_public_acls.max(later.ignore_public_acls),
        restrict_public_buckets: then.restrict_public_buckets.max(later.restrict_public_buckets),
    };
    documents::write(&both).ok().map(Vec::from)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_policy_keeps_common_permissions_and_all_denials() {
        let of = |ids: &str| {
            let statement =
                |id: char| json!({ "Sid": id, "Effect": if id.is_uppercase() { "Deny" } else { "Allow" } });
            (!ids.is_empty()).then(|| {
                json!({ "Statement": Vec::from_iter(ids.chars().map(statement)) }).to_string().into_bytes()
            })
        };
        for (then, later, want) in
            [("a", "", ""), ("", "a", ""), ("ab", "bc", "b"), ("aX", "aY", "aYX"), ("", "aY", "Y")]
        {
            assert_eq!(
                setting(name::POLICY, of(then).as_deref(), of(later).as_deref()),
                of(want),
                "{then} {later}"
            );
        }
    }

    #[test]
    fn a_list_keeps_common_grants() {
        assert_eq!(
            acl(Some("ann;READ *;FULL_CONTROL bob"), Some("ann;READ bob;WRITE @")).unwrap(),
            "ann;READ bob"
        );
        assert_eq!(acl(Some("ann;READ *"), None), None);
    }
}
