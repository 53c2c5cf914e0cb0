//! Measures the checkers with planted bugs.

use std::collections::BTreeSet;
use std::path::Path;

use env::Env;
use env::mutant::{ARE_PLANTED, MUTANT_VARIABLE, Mutant};
use types::{Error, Result};

use crate::args::RunArgs;
use crate::progress::print;
use crate::seeds::each;

/// Fault kinds that keep all nodes up, since heavy repair activity would promptly hide a missing shard.
const QUIET_KINDS: [&str; 3] = ["clock", "diskspace", "disktime"];

/// Bugs that need specific faults to show.
const KINDS: [(Mutant, &str); 5] = [
    (Mutant::LeaseOverSuspend, "pause"),
    (Mutant::IdentityUnchecked, "metadata"),
    (Mutant::LossUnnoticed, "diskrot"),
    (Mutant::SkippedSync, "crash"),
    (Mutant::Unreconciled, "diskrot"),
];

/// Bugs that show only with the sharing workload.
const SHARING: [Mutant; 5] = [
    Mutant::AboveUnasked,
    Mutant::LinkOutlived,
    Mutant::MountAsRight,
    Mutant::MoveRemovesFirst,
    Mutant::UploaderReads,
];

/// Bugs that only the operator with an archive meets.
const KEEPING: [Mutant; 4] =
    [Mutant::RestoreGivesUp, Mutant::SettingsUncarried, Mutant::NewestHistoryOnly, Mutant::HoldIsOneFlag];

/// Bugs that random runs are too short or too gentle to expose, each with its scenario test: crate, target
/// and name.
const SCENARIOS: [(Mutant, [&str; 4]); 85] = [
    (Mutant::RouteUnlisted, ["sim", "--lib", "--", "a_route_on_a_folder_above_is_listed"]),
    (Mutant::UnshareOneRoute, ["sim", "--lib", "--", "unsharing_ends_the_routes_below"]),
    (Mutant::HistoryFromZero, ["sim", "--lib", "--", "a_new_member_reads_no_earlier_version"]),
    (Mutant::TrashByNamespace, ["sim", "--lib", "--", "the_trash_of_a_folder_is_closed_with_it"]),
    (Mutant::RestoreByName, ["sim", "--lib", "--", "a_restore_takes_no_file_out_of_its_closed_folder"]),
    (Mutant::CopyOpens, ["sim", "--lib", "--", "a_copy_opens_no_closed_folder"]),
    (Mutant::RewindWidens, ["sim", "--lib", "--", "a_rewind_takes_no_file_out_of_its_closed_folder"]),
    (Mutant::InnerGrantOutlivesTeam, ["sim", "--lib", "--", "leaving_a_team_ends_the_grants_inside_it"]),
    (Mutant::ConflictByNamespace, ["metaserver", "--lib", "--", "a_conflict_is_read_where_its_file_is_now"]),
    (Mutant::RuleOnlyWhenMade, ["metaserver", "--lib", "--", "a_tighter_rule_stops_an_old_link"]),
    (Mutant::RestoredAlone, ["sim", "--lib", "--", "machines_restore_the_same_rows_as_one"]),
    (Mutant::PrunedUnmarked, ["sim", "--lib", "--", "a_node_that_misses_marks_has_nothing_pruned"]),
    (
        Mutant::FencesLeftBehind,
        ["sim", "--lib", "--", "a_new_partition_refuses_receipts_that_its_parent_would"],
    ),
    (Mutant::RecodingSkipped, ["sim", "--lib", "--", "growing_fails_no_request"]),
    (Mutant::DrawnGeneration, ["blockserver", "--lib", "--", "stored_data_is_encrypted_deterministically"]),
    (Mutant::WindowIgnored, ["sim", "--lib", "--", "what_is_purged_comes_back_within_the_window"]),
    (
        Mutant::CutBeforeImport,
        ["backup", "--lib", "--", "no_point_shows_a_slot_leave_before_it_can_have_arrived"],
    ),
    (Mutant::ContentUnawaited, ["sim", "--lib", "--", "a_restore_takes_no_file_whose_content_is_missing"]),
    (
        Mutant::RevocationsForgotten,
        ["sim", "--lib", "--", "later_revocations_holds_and_erasures_stay_in_force"],
    ),
    (Mutant::ArchiveGapIgnored, ["sim", "--lib", "--", "a_gap_is_followed_by_a_new_base"]),
    (Mutant::CheckpointUnfenced, ["sim", "--lib", "--", "rival_owners_merge_a_save_once"]),
    (Mutant::EditAckedEarly, ["sim", "--lib", "--", "an_edit_is_acknowledged_only_once_it_is_stored"]),
    (Mutant::SaveMergedTwice, ["sim", "--lib", "--", "documents_converge_under_all_faults"]),
    (
        Mutant::EarlyCampaign,
        ["raft", "--test=replicas", "--", "a_former_sole_voter_does_not_lead_with_a_part_of_the_log"],
    ),
    (
        Mutant::EmptiedVoter,
        ["raft", "--test=replicas", "--", "emptied_replicas_do_not_elect_a_voter_that_missed_its_removal"],
    ),
    (
        Mutant::ShortSurvivor,
        ["raft", "--test=replicas", "--", "the_longest_log_wins_wherever_the_recovery_is_requested"],
    ),
    (Mutant::SearchUnfiltered, ["sim", "--lib", "--", "nothing_is_found_or_shown_without_access"]),
    (Mutant::HitsUnchecked, ["sim", "--lib", "--", "nothing_is_found_or_shown_without_access"]),
    (Mutant::ThumbnailUnchecked, ["sim", "--lib", "--", "nothing_is_found_or_shown_without_access"]),
    (Mutant::RestoreUnlisted, ["sim", "--lib", "--", "the_index_converges_on_the_tree_while_nodes_fail"]),
    (Mutant::DeleteBeatsEdit, ["sync", "--lib", "--", "random_changes_converge_without_loss"]),
    (Mutant::ConflictDropped, ["sync", "--lib", "--", "random_changes_converge_without_loss"]),
    (Mutant::CycleIgnored, ["sync", "--lib", "--", "random_changes_converge_without_loss"]),
    (Mutant::ParentNotRevived, ["sync", "--lib", "--", "random_changes_converge_without_loss"]),
    (Mutant::CaseIgnored, ["sync", "--lib", "--", "concurrent_writers_converge_and_lose_nothing"]),
    (Mutant::StampUnchecked, ["sync", "--lib", "--", "concurrent_writers_converge_and_lose_nothing"]),
    (Mutant::BlindCommit, ["sync", "--lib", "--", "concurrent_writers_converge_and_lose_nothing"]),
    (Mutant::StagingUnsynced, ["sync", "--lib", "--", "a_crash_at_any_call_neither_loses_nor_resurrects"]),
    (Mutant::RenameUnsynced, ["sync", "--lib", "--", "a_crash_at_any_call_neither_loses_nor_resurrects"]),
    (Mutant::SizeOnlyStamp, ["sync", "--lib", "--", "concurrent_writers_converge_and_lose_nothing"]),
    (Mutant::OverflowIgnored, ["sync", "--lib", "--", "one_writer_is_copied_exactly"]),
    (Mutant::TornRead, ["sync", "--lib", "--", "a_file_that_is_written_while_it_is_read_is_never_torn"]),
    (Mutant::OwnCommitForgotten, ["sync", "--lib", "--", "one_writer_is_copied_exactly"]),
    (
        Mutant::MassDeleteUnguarded,
        ["sync", "--lib", "--", "a_mass_deletion_waits_for_an_answer_while_other_changes_flow"],
    ),
    (Mutant::FirstSyncJoins, ["sync", "--lib", "--", "a_first_sync_shares_only_what_the_members_have"]),
    (Mutant::RegainReplays, ["sync", "--lib", "--", "nothing_is_replayed_when_access_returns"]),
    (
        Mutant::LossDeletesUnsent,
        ["sync", "--lib", "--", "lost_access_removes_synced_files_and_sets_the_rest_aside"],
    ),
    (
        Mutant::WriteByName,
        ["sync", "--lib", "--", "an_upload_lands_in_its_directory_whenever_another_device_swaps_two"],
    ),
    (Mutant::RemakeByName, ["sync", "--lib", "--", "a_shared_folder_that_has_gone_is_not_made_again"]),
    (Mutant::IdsRenewedOnRetry, ["sync", "--lib", "--", "a_gap_that_no_read_has_noticed_stops_the_write"]),
    (Mutant::SingleRegionAck, ["sim", "--lib", "--", "each_policy_gets_its_copies_and_readers_keep_theirs"]),
    (Mutant::PinInOneRegion, ["sim", "--lib", "--", "each_policy_gets_its_copies_and_readers_keep_theirs"]),
    (
        Mutant::CursorAhead,
        ["sim", "--lib", "--", "home_first_lists_content_lost_with_a_region_and_catches_up"],
    ),
    (
        Mutant::MarksInOneRegion,
        ["sim", "--lib", "--", "content_survives_garbage_collection_and_leaves_an_evacuated_region"],
    ),
    (
        Mutant::AuditSkipped,
        ["sim", "--lib", "--", "content_survives_garbage_collection_and_leaves_an_evacuated_region"],
    ),
    (Mutant::RegionBlindVoters, ["sim", "--lib", "--", "commits_take_one_round_trip_and_reads_stay_local"]),
    (Mutant::Unpipelined, ["sim", "--lib", "--", "commits_take_one_round_trip_and_reads_stay_local"]),
    (Mutant::ReadsAtLeader, ["sim", "--lib", "--", "commits_take_one_round_trip_and_reads_stay_local"]),
    (Mutant::SilenceForgotten, ["sim", "--lib", "--", "writes_resume_within_seconds_of_losing_a_region"]),
    (Mutant::HomeFixed, ["sim", "--lib", "--", "a_home_follows_its_writers_and_leaves_an_evacuated_region"]),
    (
        Mutant::LeaseOverPromise,
        ["raft", "--test=replicas", "--", "a_lease_ends_before_the_next_election_at_any_latency"],
    ),
    (Mutant::PromiseUnchecked, ["raft", "--test=replicas", "--", "a_wan_leader_counts_only_wan_followers"]),
    (
        Mutant::AckOverstated,
        ["raft", "--lib", "--", "an_acknowledgement_does_not_vouch_for_a_much_later_request"],
    ),
    (
        Mutant::RoundTripsFrozen,
        ["metaserver", "--lib", "--", "only_lasting_changes_of_a_round_trip_are_published"],
    ),
    (Mutant::AckAtK, ["blockserver", "--lib", "--", "without_spares_a_chunk_is_degraded_or_refused"]),
    (
        Mutant::ErrorAsTail,
        ["segments", "--lib", "--", "unreadable_records_are_lost_in_replay_without_truncation"],
    ),
    (Mutant::EarlyVoter, ["sim", "--lib", "--", "a_node_that_never_started_does_not_vote"]),
    (
        Mutant::UnfencedCompletion,
        ["metaserver", "--lib", "--", "slots_serve_once_their_holder_reports_them_filled"],
    ),
    (
        Mutant::SlotUnguarded,
        ["metaserver", "--lib", "--", "a_frozen_slot_is_closed_until_its_move_is_aborted"],
    ),
    (
        Mutant::SourceUnfrozen,
        ["metaserver", "--lib", "--", "a_frozen_slot_is_closed_until_its_move_is_aborted"],
    ),
    (
        Mutant::AnswersLeftBehind,
        ["metaserver", "--lib", "--", "a_retry_after_a_move_gets_the_original_response"],
    ),
    (
        Mutant::MarksAcrossMove,
        ["metaserver", "--lib", "--", "a_slot_that_moves_during_marking_keeps_its_chunks"],
    ),
    (Mutant::SweptUnmarked, ["metaserver", "--lib", "--", "an_index_that_misses_marks_sits_out_the_cycle"]),
    (
        Mutant::StaleIndexTrusted,
        ["segments", "--lib", "--", "an_index_that_does_not_fit_its_disk_is_rebuilt"],
    ),
    (Mutant::MoveUnannounced, ["sim", "--lib", "--", "a_replica_that_missed_a_slot_move_authorizes_no_one"]),
    (Mutant::ListingAcrossMove, ["sim", "--lib", "--", "a_listing_includes_a_slot_that_moves_behind_it"]),
    (Mutant::LeaseUnawaited, ["metaserver", "--lib", "--", "a_new_leader_waits_for_a_lease"]),
    (
        Mutant::CheckBehindFeed,
        ["sim", "--lib", "--", "a_replica_behind_the_feed_cannot_say_that_nothing_has_changed"],
    ),
    (Mutant::MarkUnbound, ["sim", "--lib", "--", "a_former_member_learns_nothing_from_waiting"]),
    (
        Mutant::FeedWithoutLeader,
        ["sim", "--lib", "--", "a_wait_leaves_a_leader_that_is_cut_off_from_its_voters"],
    ),
    (Mutant::WatchLeftBehind, ["follow", "--lib", "--", "a_folder_is_checked_again_when_its_slot_has_moved"]),
    (
        Mutant::LookupJoinedLate,
        ["metaserver", "--lib", "--", "a_lookup_is_answered_by_a_batch_that_is_sent_after_it"],
    ),
    (Mutant::ApprovalOutlivesPath, ["dav", "--lib", "--", "an_approval_ends_when_path_and_folder_part"]),
    (Mutant::DroppedNote, ["segments", "--lib", "--", "tombstones_last_as_long_as_their_targets"]),
    (Mutant::TrimAhead, ["raft", "--test=replicas", "--", "a_node_catches_up_under_load"]),
];

/// Runs each selected bug on `count` seeds and reports which invariants broke and how often, retrying with
/// fewer faults if none did. Runs a bug-free baseline first. Returns true if all bugs were found.
pub fn run(count: u64, names: &[String], args: &RunArgs) -> Result<bool> {
    if !ARE_PLANTED {
        return Err(Error::invalid("this program has no planted bugs: build it with --features mutants"));
    }
    let mutants = named(names)?;
    let only = |kinds: &[&str]| RunArgs {
        faults: kinds.iter().map(|kind| (*kind).to_owned()).collect(),
        ..args.clone()
    };
    let quiet = only(&QUIET_KINDS);
    let kinds = KINDS.iter().map(|(mutant, kind)| (*mutant, only(&[kind])));
    let sharing = SHARING.iter().map(|mutant| (*mutant, RunArgs { sharing: true, ..quiet.clone() }));
    let keeping = KEEPING.iter().map(|mutant| (*mutant, RunArgs { keep: true, ..args.clone() }));
    let special: Vec<(Mutant, RunArgs)> =
        kinds.chain(sharing).chain(keeping).filter(|(mutant, _)| mutants.contains(mutant)).collect();
    let is_special = |mutant: &Mutant| special.iter().any(|(other, _)| other == mutant);
    let is_scenario = |mutant: &Mutant| SCENARIOS.iter().any(|(other, _)| other == mutant);
    let are_plain = mutants.iter().any(|mutant| !is_special(mutant) && !is_scenario(mutant));
    let mut tried: Vec<&RunArgs> = if are_plain { vec![args, &quiet] } else { Vec::new() };
    tried.extend(special.iter().map(|(_, args)| args));
    tried.dedup_by_key(|args| args.to_argv());
    for args in tried {
        let healthy = Found::of("", count, args)?;
        if healthy.in_seeds > 0 {
            return Err(Error::invalid(format!(
                "{} of {count} seeds break an invariant on their own, which would mask planted bugs: {}",
                healthy.in_seeds, healthy.first
            )));
        }
    }
    let mut found_count = 0;
    for mutant in &mutants {
        let name = mutant.name();
        if let Some((_, test)) = SCENARIOS.iter().find(|(other, _)| other == mutant) {
            let is_found = passes("", test)? && !passes(name, test)?;
            found_count += usize::from(is_found);
            print(format_args!(
                "{name:<18} {} by {}",
                if is_found { "found" } else { "NOT FOUND" },
                test.join(" ")
            ));
            continue;
        }
        let special = special.iter().find(|(other, _)| other == mutant);
        let mut found = Found::of(name, count, special.map_or(args, |(_, args)| args))?;
        let mut how = special.map_or(String::new(), |(_, args)| format!(" ({})", args.to_argv().join(" ")));
        if found.in_seeds == 0 && special.is_none() {
            (found, how) =
                (Found::of(name, count, &quiet)?, format!(" (--faults {})", QUIET_KINDS.join(",")));
        }
        found_count += usize::from(found.in_seeds > 0);
        let (in_seeds, invariants) = (found.in_seeds, Vec::from_iter(found.invariants).join(", "));
        print(format_args!(
            "{name:<18} found in {in_seeds} of {count} seeds{how} by {invariants}; {}",
            found.first
        ));
    }
    print(format_args!("{found_count} passed, {} failed", mutants.len() - found_count));
    Ok(found_count == mutants.len())
}

/// The named bugs, or all if no names are given. `Invalid` for an unknown name.
fn named(names: &[String]) -> Result<Vec<Mutant>> {
    if names.is_empty() {
        return Ok(Mutant::ALL.to_vec());
    }
    let find = |name: &String| {
        let found = Mutant::ALL.into_iter().find(|mutant| mutant.name() == name);
        found.ok_or_else(|| {
            let known = Mutant::ALL.map(Mutant::name).join(", ");
            Error::invalid(format!("there is no planted bug {name:?}: choose from {known}"))
        })
    };
    names.iter().map(find).collect()
}

/// Runs a test with a planted bug, or with none, and returns whether it passes.
fn passes(mutant: &str, [package, target, dashes, test]: &[&str; 4]) -> Result<bool> {
    let words = [
        "test",
        "--release",
        "--locked",
        "--features=env/mutants",
        "--package",
        package,
        target,
        dashes,
        test,
    ];
    let output = env::task::run(async {
        let words = words.map(str::to_owned);
        let log = std::env::temp_dir().join(format!("cloudsync-story-{:x}", Env::real().random.u64()));
        let variables = [(MUTANT_VARIABLE, mutant.to_owned())];
        let output = env::process::run_detached_with(Path::new("cargo"), &words, &variables, &log).await;
        Env::real().disk.remove_file(&log)?;
        output
    })?;
    let ran = |result: &str| output.lines().any(|line| line.starts_with(&format!("test result: {result}")));
    // A wrong test name runs nothing, which must not count as a pass.
    match (ran("FAILED"), ran("ok") && output.contains("1 passed")) {
        (true, _) => Ok(false),
        (false, true) => Ok(true),
        (false, false) => Err(Error::invalid(format!("{test} of {package} does not run: {output}"))),
    }
}

/// The violations that a bug caused.
#[derive(Default)]
struct Found {
    in_seeds: u64,
    invariants: BTreeSet<String>,
    first: String,
}

impl Found {
    fn of(mutant: &str, count: u64, args: &RunArgs) -> Result<Self> {
        let mut found = Self::default();
        let seeds: Vec<u64> = (1..=count).collect();
        each(&seeds, args, mutant, |outcome| {
            if outcome.is_good {
                return;
            }
            found.in_seeds += 1;
            let invariant_of = |problem: &String| problem.split(':').next().unwrap_or_default().to_owned();
            found.invariants.extend(outcome.problems.iter().map(invariant_of));
            if found.first.is_empty() {
                let problem = outcome.problems.first().map_or("", String::as_str);
                found.first = format!("seed {}: {problem}", outcome.seed);
            }
        })?;
        Ok(found)
    }
}
