//! Namespaces: directory trees with versions and a journal.
//!
//! A commit writes an entry, a version, a journal record, the sums of the directories above and, for a new file, its
//! inode in one atomic batch. Inode ids are unique in the cluster and rows do not carry the namespace, so a subtree moves,
//! or becomes a namespace of its own, by one entry whatever its size.

mod admission;
mod answers;
mod canonical;
mod catalog;
mod clean;
mod comments;
mod conflicts;
mod content;
mod documents;
mod drive;
mod fence;
mod forwards;
mod golden;
mod holder;
mod imports;
pub(crate) mod key;
mod listing;
mod locks;
mod machine;
mod manifests;
mod moves;
mod names;
mod new;
mod notices;
mod objects;
mod origin;
mod people;
mod protection;
mod read;
mod references;
mod released;
mod replication;
mod retention;
mod rewind;
mod row;
mod sharing;
mod stamps;
mod stored;
pub(crate) mod table;
mod tree;
mod upgrade;
mod withdrawn;

#[cfg(test)]
pub mod tests;

pub use crate::limits::REWIND_SKIP_COUNT;
pub use catalog::{
    count_files, find_namespace, given_bytes, is_bucket, last_owner, list_heads, list_namespaces,
};
pub use comments::{list_comments, list_mentions, reads_quotes_since};
pub use conflicts::{list_conflicts, open_conflict};
pub use content::{ContentPage, audit_page, content_page, path_of_row};
pub use documents::{
    StoredDocument, changed_files, document_tail, due_in, has_due_change, is_being_edited, list_unsaved,
    open_document,
};
pub use drive::{
    drive_around, file_count_below, holder_of, is_closed_at, is_nested_in, link_origins, list_discarded,
    list_volumes, locate_in_drive,
};
pub use fence::gc_fence;
pub use forwards::{forward_of, forward_of_folder, is_vacated, trace_folder};
pub use holder::find_file;
pub use imports::list_imported;
pub(crate) use key::of_id_floor as id_floor_key;
pub use listing::{list_dir, list_removed};
pub use locks::{HeldLock, has_locks, held_locks, is_locked_against, list_locks};
pub use machine::NamespaceMachine;
pub use manifests::{FoundManifest, VersionBelow, list_manifests, list_versions_below};
pub use moves::TreeRows;
pub use names::{label_of_namespace, label_of_row};
pub use notices::{NoticeReader, changed_alarms, folder_notices};
pub use objects::find_bucket;
pub use objects::{
    ExpiryAction, IdleUpload, KeySweepState, fate, fetch_bucket, has_setting, idle_uploads, inspect_objects,
    list_objects, list_parts, list_uploads, next_expiring, open_object, translate_versions,
};
pub use origin::list_own_changes;
pub(crate) use people::append_audit_event;
pub(crate) use people::carry;
pub use people::quota_lease::{charged_namespaces, stored_bytes};
pub use people::{
    Account, Device, DueHook, HookId, LinkRow, LinkTermsRow, QuotaLeaseRow, SharedLinkRow, StandingRow,
    account, allotted, allotted_to, are_members, collect_links, device, due_hooks, find_groups, find_people,
    find_subject, find_subscribers, find_tenant, grants, is_manager, link, link_terms, list_access,
    list_accounts, list_audit_events, list_devices, list_groups, list_hooks, list_link_uses, list_links,
    list_members, list_reach, marks, membership_dates, memberships, own_quota, push_subscription,
    quota_lease, remaining_quota, shared_link, standing,
};
pub use people::{
    Erased, Hindsight, Trees, account_scopes, count_audit_events, erased, erasure_steps, fetch_audit_chain,
    has_audit_surplus, is_erased, is_link_paused, list_handouts, session_scope,
};
pub use people::{
    affiliation, due_digests, fetch_inbox, fetch_rules, list_all_links, list_people, person, search_audit,
    waiting_outboxes,
};
pub use people::{known_folders, unmigrated_apps, waiting_apps};
pub(crate) use protection::DeletePermit;
pub(crate) use protection::restored::erase_again as erase_person_again;
pub use protection::{
    HiddenPage, HistoryContent, MetadataSize, alarms_about, correct_held_people, expired_alarms,
    find_obstacles, held_people, history_content, is_home, list_alarms, list_holds, metadata_size,
    partition_rules, releases, scan_hidden,
};
pub use read::{
    Head, changed, fetch_namespace, head, list_file_versions, list_trash, list_versions, locate, open_file,
    open_version, pull_journal, stat, stat_file,
};
pub use references::{References, list_contents, list_references, list_slot_references};
pub use released::released;
pub use replication::{content_policy, lag, list_lag};
pub use retention::{
    ExpiredVersions, RetentionScanParams, expired_trash, list_pins, next_slot_to_erase, old_versions,
    overdue, retention,
};
pub use rewind::{RewindPlan, count_changes, list_rewinds, plan_rewind, rewind_scope, running_rewinds};
pub use sharing::reach::{ReachJudge, ReachPurpose};
pub use sharing::row::TrashedRow;
pub use sharing::survey::{Around, ItemSurvey, survey};
pub use sharing::teams::{team_of, tied_to};
pub use sharing::trashed::trashed;
pub use sharing::unfolded::Unfolded;
pub use sharing::veil::{Veil, needs_veil};
pub use sharing::{
    direct_mounts, folder_name, inherited_principals, is_shared, list_mounts, list_reached, list_shared,
    namespaces_above, shown_name,
};
pub use stamps::stamp_folders;
pub use stored::list_stored;
pub use tree::{EXPIRY_DEVICE, can_move};
pub use withdrawn::list_marks;
