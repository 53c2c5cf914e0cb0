//! Applies the changes to an organisation, each with its audit event.

use proto::audit::{Actor, AuditEvent};
use proto::organisation::{OrganisationChange, OrganisationRules};
use proto::people::PeopleChanged;
use proto::roster::AccountKind;
use types::GroupName;

use super::audit::append_audit_event;
use super::{inbox, roster, tenant};
use crate::draft::Draft;
use crate::failure::Failure;

pub(super) fn apply(
    draft: &mut Draft<'_>,
    actor: Actor,
    change: OrganisationChange,
) -> Result<PeopleChanged, Failure> {
    let (mut attempt, mut changed) = (draft.attempt(), PeopleChanged::default());
    let event = match change {
        OrganisationChange::Person(tenant, entry, password) => {
            let (target, deed) =
                (entry.login.to_string(), roster::provision(&mut attempt, tenant, *entry, password)?);
            changed = deed.0;
            Some((target, deed.1))
        }
        OrganisationChange::Group(tenant, entry) => {
            let target = format!("group/{}", entry.group);
            let deed = roster::provision_group(&mut attempt, tenant, *entry, &actor.who)?;
            changed = deed.0;
            Some((target, deed.1))
        }
        OrganisationChange::CreateOwner(new, kind) => {
            let what = if kind == AccountKind::Team { "team folder" } else { "service account" };
            let event = (new.login.to_string(), ("account.create", format!("{what} {}", new.name)));
            roster::create_owner(&mut attempt, new, kind)?;
            Some(event)
        }
        OrganisationChange::Profile(login, edit) => {
            roster::edit_profile(&mut attempt, &login, edit)?.map(|deed| (login.to_string(), deed))
        }
        OrganisationChange::SetRules(tenant, rules) => {
            let detail = describe(&rules);
            changed = tenant::set_rules(&mut attempt, tenant, *rules)?;
            Some((format!("tenant {tenant}"), ("rules.set", detail)))
        }
        OrganisationChange::CountRemovals(tenant, count) => {
            changed.results.push(tenant::count_removals(&mut attempt, tenant, count)?);
            let has_paused = changed.results[0].is_err() && attempt.change_count() > 0;
            has_paused.then(|| (format!("tenant {tenant}"), ("directory.pause", String::new())))
        }
        OrganisationChange::NoteRemovals(tenant, count, is_mass) => {
            let is_raised = tenant::note_removals(&mut attempt, tenant, count, is_mass)?;
            is_raised.then(|| (format!("tenant {tenant}"), ("directory.alarm", String::new())))
        }
        OrganisationChange::AllowRemovals(tenant) => {
            tenant::allow_removals(&mut attempt, tenant)?;
            Some((format!("tenant {tenant}"), ("directory.allow-removals", String::new())))
        }
        OrganisationChange::Offer(request) => {
            changed = tenant::offer(&mut attempt, request);
            None
        }
        OrganisationChange::Inbox(login, change) => {
            let dropped = inbox::change(&mut attempt, &login, change)?;
            dropped.map(|reason| (login.to_string(), ("mail.drop", reason.to_owned())))
        }
    };
    if let Some((target, (action, detail))) = event {
        let event = AuditEvent { time: draft.at.time, actor, action: action.to_owned(), target, detail };
        append_audit_event(&mut attempt, event)?;
    }
    let changes = attempt.into_changes();
    draft.absorb(changes);
    Ok(PeopleChanged { index: draft.at.index, ..changed })
}

/// The rules that are set, under the names of the command line.
fn describe(rules: &OrganisationRules) -> String {
    let groups = |groups: &Vec<GroupName>| match groups.is_empty() {
        true => "nobody".to_owned(),
        false => Vec::from_iter(groups.iter().map(GroupName::as_str)).join(","),
    };
    let flag = |is_set: bool, word: &str| is_set.then(|| word.to_owned());
    let all = [
        ("links", rules.link_makers.as_ref().map(groups)),
        ("invitations", rules.inviters.as_ref().map(groups)),
        ("link-password", flag(rules.needs_link_password, "required")),
        ("link-days", rules.link_days_max.map(|days| days.to_string())),
        ("public-buckets", flag(rules.forbids_public_buckets, "forbidden")),
        ("second-factor", flag(rules.needs_second_factor, "required")),
        ("single-sign-on", flag(rules.is_provider_only, "required")),
        ("default-quota", rules.default_quota.map(|bytes| bytes.to_string())),
        ("exempt", Some(&rules.exempt).filter(|all| !all.is_empty()).map(groups)),
        ("removals", rules.removal_count_max.map(|count| count.to_string())),
    ];
    let set = Vec::from_iter(all.into_iter().filter_map(|(name, value)| Some(format!("{name}={}", value?))));
    if set.is_empty() { "none".to_owned() } else { set.join(" ") }
}
