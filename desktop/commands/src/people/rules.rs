//! `admin rules`: what the organisation allows, and what a change would stop.

use device::Session;
use proto::links::LinkDetails;
use proto::organisation::OrganisationRules;
use serde_json::{Value, json};
use types::limits::REMOVAL_COUNT_DEFAULT;
use types::{GroupName, Login, TenantId, printable};

use crate::args::{AdminRules, RuleChanges};
use crate::exit::{self, Exit};
use crate::output::{Outcome, describe, size};

/// Runs an `admin rules` subcommand.
pub async fn rules(session: &Session, command: AdminRules) -> exit::Result<Outcome> {
    let (cluster, tenant) = (&session.cluster, TenantId::FIRST);
    let old = cluster.fetch_rules(tenant).await?.0;
    let AdminRules::Set(changes) = command else { return Ok(show(&old)) };
    let (yes, new) = (changes.yes, changed(old, *changes));
    let found = cluster.preview_rules(tenant, &new).await?;
    let buckets = cluster.list_public_buckets(cluster, &found.former_publishers).await?;
    let opened = cluster.list_public_buckets(cluster, &found.new_publishers).await?;
    let links = |links: &[LinkDetails]| {
        Vec::from_iter(
            links.iter().map(|link| format!("{} ({} of {})", link.info.id, link.info.name, link.by)),
        )
    };
    let names = |logins: &[Login]| Vec::from_iter(logins.iter().map(Login::to_string));
    let effects = [
        ("stopped_links", "links that stop", links(&found.stopped_links)),
        ("shortened_links", "links that end sooner", links(&found.shortened_links)),
        ("closed_buckets", "buckets that close", buckets.iter().map(ToString::to_string).collect()),
        ("reopened_links", "links that work again", links(&found.reopened_links)),
        ("lengthened_links", "links that end later", links(&found.lengthened_links)),
        (
            "reopened_buckets",
            "buckets that are public again",
            opened.iter().map(ToString::to_string).collect(),
        ),
        ("without_codes", "people who must set up an authenticator", names(&found.without_codes)),
        ("without_provider", "people who must sign in through the provider", names(&found.without_provider)),
        ("former_inviters", "people who can no longer invite", names(&found.former_inviters)),
        ("with_other_quota", "people whose quota changes", names(&found.with_other_quota)),
    ];
    let mut outcome = show(&new);
    for (key, title, found) in effects {
        if !found.is_empty() {
            outcome.text += &format!("\n{title}: {}", printable(found.join(", ")));
        }
        outcome.json[key] = found.into();
    }
    outcome.json["is_applied"] = yes.into();
    if yes {
        cluster.set_rules(tenant, new).await?;
    } else {
        outcome.warnings.push("nothing was changed: add --yes to do it".to_owned());
        outcome.exit = Exit::Unsafe;
    }
    Ok(outcome)
}

fn changed(mut rules: OrganisationRules, changes: RuleChanges) -> OrganisationRules {
    fn set<T>(rule: &mut T, new: Option<T>) {
        new.into_iter().for_each(|new| *rule = new);
    }
    set(&mut rules.link_makers, changes.links.map(|who| who.0));
    set(&mut rules.inviters, changes.invitations.map(|who| who.0));
    set(&mut rules.needs_link_password, changes.link_password);
    set(&mut rules.link_days_max, changes.link_days.map(|days| days.0));
    set(&mut rules.forbids_public_buckets, changes.public_buckets);
    set(&mut rules.needs_second_factor, changes.second_factor);
    set(&mut rules.is_provider_only, changes.single_sign_on);
    set(&mut rules.default_quota, changes.default_quota.map(|quota| quota.0));
    set(&mut rules.exempt, changes.exempt.and_then(|who| who.0));
    set(&mut rules.removal_count_max, changes.removals.map(|count| count.0));
    rules
}

/// In the words of `admin rules set`.
fn show(rules: &OrganisationRules) -> Outcome {
    let groups = |groups: Option<&Vec<GroupName>>| match groups
        .map(|all| Vec::from_iter(all.iter().map(GroupName::as_str)))
    {
        None => ("everybody".to_owned(), Value::Null),
        Some(names) if names.is_empty() => ("nobody".to_owned(), json!([])),
        Some(names) => (names.join(","), json!(names)),
    };
    let word = |word: &str| (word.to_owned(), json!(word));
    let need = |is_required| word(if is_required { "required" } else { "optional" });
    let number =
        |number: Option<u32>| (number.map_or("none".to_owned(), |number| number.to_string()), json!(number));
    let all = [
        ("links", groups(rules.link_makers.as_ref())),
        ("invitations", groups(rules.inviters.as_ref())),
        ("link-password", need(rules.needs_link_password)),
        ("link-days", number(rules.link_days_max)),
        ("public-buckets", word(if rules.forbids_public_buckets { "forbidden" } else { "allowed" })),
        ("second-factor", need(rules.needs_second_factor)),
        ("single-sign-on", need(rules.is_provider_only)),
        ("default-quota", (rules.default_quota.map_or("none".to_owned(), size), json!(rules.default_quota))),
        ("exempt", groups(Some(&rules.exempt))),
        ("removals", number(Some(rules.removal_count_max.unwrap_or(REMOVAL_COUNT_DEFAULT)))),
    ];
    let text = describe(&all.clone().map(|(name, (text, _))| (name, text)));
    Outcome::ok(
        text,
        Value::Object(all.into_iter().map(|(name, (_, json))| (name.replace('-', "_"), json)).collect()),
    )
}
