//! Translates the settings of a Nextcloud share to ours. One that we cannot keep is refused, never ignored. Pure.

use api::extension::{Problem, Result};
use proto::shares::AccessRole;
use types::Millis;

use super::ocs::OcsForm;

const READ: u8 = 1;
const CREATE: u8 = 4;
/// Read, update, create and delete.
const EDIT: u8 = 15;
const SHARE: u8 = 16;

/// What a request sets. `None` keeps a value, and `Some(None)` clears it.
#[derive(Clone, Debug, Default)]
pub struct ShareSettings {
    pub role: Option<AccessRole>,
    pub password: Option<Option<String>>,
    pub expires: Option<Option<Millis>>,
    pub message: Option<String>,
}

impl ShareSettings {
    pub fn read(form: &OcsForm, is_link: bool) -> Result<Self> {
        let attributes = form.get("attributes").unwrap_or_default();
        if form.is_on("hideDownload") || (attributes.contains("download") && attributes.contains("false")) {
            return Err(Problem::invalid("downloads cannot be hidden: whoever can see a file can keep it"));
        }
        let role = match form.number::<u8>("permissions").map(|bits| (bits & !SHARE, bits & SHARE != 0)) {
            None if form.is_on("publicUpload") => Some(AccessRole::Editor),
            None => form.get("publicUpload").map(|_| AccessRole::Viewer),
            Some((READ, _)) if is_link && form.is_on("publicUpload") => Some(AccessRole::Editor),
            Some((READ, _)) => Some(AccessRole::Viewer),
            Some((CREATE, _)) => Some(AccessRole::Uploader),
            Some((EDIT, true)) if !is_link => Some(AccessRole::Manager),
            Some((EDIT, _)) => Some(AccessRole::Editor),
            Some(_) => {
                return Err(Problem::invalid("allow viewing, uploading only or, for a folder, all editing"));
            }
        };
        let filled = |name| form.get(name).map(|text| Some(text).filter(|text| !text.is_empty()));
        // It works through the whole day, in UTC.
        let read_day = |text: &str| {
            let end = text.get(..10).and_then(|day| front::date::parse_rfc3339(&format!("{day}T23:59:59Z")));
            end.ok_or_else(|| Problem::invalid(format!("{text} is not a date such as 2030-12-31")))
        };
        Ok(Self {
            role,
            password: filled("password").map(|password| password.map(str::to_owned)),
            expires: filled("expireDate").map(|day| day.map(read_day).transpose()).transpose()?,
            message: form.get("note").map(str::to_owned),
        })
    }
}

pub fn permissions(role: AccessRole) -> u8 {
    match role {
        AccessRole::Viewer | AccessRole::Commenter => READ,
        AccessRole::Uploader => CREATE,
        AccessRole::Editor => EDIT,
        AccessRole::Manager | AccessRole::Owner => EDIT | SHARE,
    }
}
