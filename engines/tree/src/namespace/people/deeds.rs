//! What the audit log calls the making and the end of a credential, a link or a file's share.

use proto::accounts::DeviceKind;
use proto::command::LEVEL_NEWEST;
use proto::links::{LinkKind, LinkTarget, LinkTerms};
use types::{DeviceId, Login, Name};

use super::row::{DeviceRow, LinkTermsRow, SharedLinkRow};
use super::{device, key};
use crate::draft::Draft;
use crate::failure::Halt;
use crate::namespace::sharing::nesting::{enclosing, position};
use crate::row::load;

/// An audit event's action, target and detail.
pub(super) type Deed = (String, String, String);

/// What has happened to it.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    Made,
    Changed,
    Ended,
}

/// Describes a step by what the id stands for in this state; `None` if that is nothing, and before level 17.
pub(super) fn of(draft: &Draft<'_>, id: DeviceId, step: Step) -> Result<Option<Deed>, Halt> {
    if draft.at.level < LEVEL_NEWEST {
        return Ok(None);
    }
    let deed = |[made, changed, ended]: [&str; 3], login: &Login, detail: String| {
        let action = match step {
            Step::Made => made,
            Step::Changed => changed,
            Step::Ended => ended,
        };
        Some((action.to_owned(), login.to_string(), detail))
    };
    if let Some(row) = load::<DeviceRow>(draft, &key::of_device(id))? {
        let login = row.login.clone();
        let info = device::describe(draft, id, row)?;
        let [made, ended] = match info.kind {
            DeviceKind::Device => ["device.add", "device.remove"],
            DeviceKind::Token => ["api-token.create", "api-token.revoke"],
            DeviceKind::Key => ["key.create", "key.revoke"],
            DeviceKind::AppPassword => ["app-password.create", "app-password.revoke"],
        };
        let detail = if matches!(step, Step::Made) { info.name } else { format!("{} (id:{id})", info.name) };
        return Ok(deed([made, "device.expire", ended], &login, detail));
    }
    let Some(row) = load::<SharedLinkRow>(draft, &key::of_shared_link(id))? else { return Ok(None) };
    let terms: LinkTerms =
        load::<LinkTermsRow>(draft, &key::of_link_terms(id))?.map(|more| more.terms).unwrap_or_default();
    let (path, role) = (path_of(draft, id, row.target)?.unwrap_or(row.name), row.target.role);
    let (actions, who) = match LinkKind::of(role, &terms) {
        LinkKind::FileShare(to) => (["share.create", "share.change", "share.end"], format!("user/{to}")),
        LinkKind::Link | LinkKind::FileRequest => {
            (["link.create", "link.change", "link.revoke"], format!("link/{id}"))
        }
    };
    Ok(deed(actions, &row.login, format!("id:{} {path} {who}={role}", row.target.namespace)))
}

/// A target's path in its owner's files. Another slot's rows may be in another partition, so they are not read.
fn path_of(draft: &Draft<'_>, link: DeviceId, target: LinkTarget) -> Result<Option<String>, Halt> {
    if target.inode.slot() != link.slot() {
        return Ok(None);
    }
    let Some((root, names)) = position(draft, target.inode)? else { return Ok(None) };
    let above = enclosing(draft, root)?.pop().map(|(_, above)| above).unwrap_or_default();
    let names = Vec::from_iter(above.iter().chain(&names).map(Name::as_str));
    Ok((!names.is_empty()).then(|| format!("/{}", names.join("/"))))
}
