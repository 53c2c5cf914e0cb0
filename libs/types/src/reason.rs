//! The reasons of refusals, by which an app explains an error in its user's terms and language.
//!
//! Owns: the table of reasons with their fields, and how one travels behind a message.
//! Knows nothing of: their wording. What a program must do about an error follows from its kind, code and cause.

use std::fmt::Display;

use serde::{Serialize, Serializer};

/// Ends an encoded error's message, and parts what follows it.
const MARK: char = '\0';

/// Escapes each [`MARK`], so that text which an error quotes cannot pass for a reason.
pub(crate) fn without_marks(text: String) -> Box<str> {
    if text.contains(MARK) { text.replace(MARK, r"\0").into() } else { text.into() }
}

/// Why a request was refused, with the values that a sentence about it needs. They reveal no more than the message does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ErrorReason {
    id: &'static str,
    fields: Vec<(&'static str, Box<str>)>,
}

macro_rules! reasons {
    ($($id:ident($($field:ident),*);)*) => {
        const TABLE: &[(&str, &[&str])] = &[$((stringify!($id), &[$(stringify!($field)),*])),*];

        $(
            #[doc = concat!("The reason `", stringify!($id), "`.")]
            pub fn $id($($field: &impl Display),*) -> ErrorReason {
                let fields = vec![$((stringify!($field), without_marks($field.to_string()))),*];
                ErrorReason { id: stringify!($id), fields }
            }
        )*
    };
}

// The HTTP API shows these names, so a released line never changes. `who` is a login or a group's name, and a size is in bytes.
reasons! {
    // Files and folders
    missing(path);
    name_taken(path);
    place_taken(path);
    is_folder(path);
    is_file(path);
    into_itself();
    name_too_long();
    name_not_allowed();
    locked(who);
    open_in_program(who);
    being_edited(path);
    quota_short(free_size, needed_size);
    history_full();
    metadata_full();
    too_much_unfinished();
    too_many_at_once();
    upload_folder_gone();
    no_preview(why);
    partly_copied(path);
    copied_without_closed(path);
    move_interrupted();
    moved_without_shares();
    // History
    before_history();
    in_future();
    too_many_changes();
    rewind_running();
    own_alarm();
    restore_elsewhere();
    deleted_in_closed(path);
    partly_restored(path);
    partly_rewound(path);
    too_many_pins();
    on_hold();
    legal_hold();
    leaves_legal_hold();
    kept_by_alarm();
    // Sharing
    no_access();
    closed(path);
    folder_moved();
    folder_deleted();
    has_access();
    too_many_members();
    quota_prevents_sharing();
    // Links
    link_forbids();
    link_needs_password();
    link_incomplete();
    link_expired();
    own_link_expired();
    link_paused();
    link_used_up();
    link_target_deleted();
    link_owner_full();
    too_many_links();
    // Signing in
    wrong_login();
    wrong_old_password();
    temporary_password();
    password_too_short(least);
    password_too_long();
    too_many_attempts(seconds);
    too_many_attempts_from_address();
    wrong_code();
    code_used();
    account_disabled();
    too_many_devices();
    foreign_origin();
    // Accounts and groups
    unknown_name(who);
    not_a_name();
    login_not_allowed();
    login_used_before();
    login_taken();
    address_not_valid();
    address_taken();
    mail_refused();
    no_confirmed_address();
    no_digests();
    no_invitations();
    from_directory();
    account_deleted();
    group_in_itself();
    // Administration
    last_administrator();
    own_account();
    unfit_successor(who);
    successor_lacks_room(who, free_size, needed_size);
    hand_over_unfinished(who, why);
    account_held();
    team_lacks_member();
    team_partly_renamed();
    bad_lines(lines);
    list_too_long(most);
    mass_removal();
    // An organisation's rules
    rules_changed();
    no_provider();
    administrators_locked_out();
    links_forbidden();
    link_password_required();
    link_lasts_too_long(days);
    guests_forbidden();
    provider_required();
    codes_required();
    codes_stay_on();
}

impl ErrorReason {
    /// The name of the function that has made it.
    pub fn id(&self) -> &'static str {
        self.id
    }

    /// What follows the message.
    pub(crate) fn encode(&self) -> String {
        let values = self.fields.iter().map(|(_, value)| &**value);
        [self.id].into_iter().chain(values).fold(String::new(), |text, part| format!("{text}{MARK}{part}"))
    }

    /// Parts a message from the reason behind it. A reason that this build does not know is dropped.
    pub(crate) fn split_off(text: &str) -> (&str, Option<Self>) {
        let mut parts = text.split(MARK);
        let (message, id) = (parts.next().unwrap_or_default(), parts.next());
        let values = Vec::from_iter(parts.map(Box::<str>::from));
        let found = TABLE.iter().find(|(known, names)| Some(*known) == id && names.len() == values.len());
        (message, found.map(|&(id, names)| Self { id, fields: names.iter().copied().zip(values).collect() }))
    }

    pub(crate) fn edit_values(&mut self, edit: impl Fn(&str) -> String) {
        for (_, value) in &mut self.fields {
            *value = without_marks(edit(value));
        }
    }
}

impl Serialize for ErrorReason {
    /// As the HTTP API shows it: `id` beside the fields.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let fields = self.fields.iter().map(|(name, value)| (*name, &**value));
        serializer.collect_map([("id", self.id)].into_iter().chain(fields))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The web app's types then demand a sentence for each.
    #[test]
    fn the_web_app_has_the_same_table() {
        let mut text = String::from(
            "// Generated by a test in libs/types/src/reason.rs.\n\n\
             /** The fields of each reason that the server gives. */\n\
             // prettier-ignore\n\
             export const REASON_FIELDS = {\n",
        );
        for (id, fields) in TABLE {
            text += &format!("  {id}: {fields:?},\n").replace('"', "'");
        }
        text += "} as const;\n";
        expect_test::expect_file!["../../../apps/web/src/api/reason-table.ts"].assert_eq(&text);
    }

    #[test]
    fn a_reason_is_read_from_behind_its_message() {
        for reason in [in_future(), missing(&""), missing(&"/a\0b"), quota_short(&1, &2)] {
            let text = format!("no{}", reason.encode());
            assert_eq!(ErrorReason::split_off(&text), ("no", Some(reason)));
        }
        for text in ["no", "no\0of_a_later_release\0x", "no\0missing", "no\0in_future\0x"] {
            assert_eq!(ErrorReason::split_off(text), ("no", None), "{text:?}");
        }
    }
}
