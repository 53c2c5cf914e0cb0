//! Which service handles each method.

use futures::FutureExt;
use net::Routes;
use proto::Method;
use proto::inbox::ChangeAccessWith;
use proto::replication::PinLocal;

use super::assembly::Services;
use super::usage::list_manifests;
use super::verify::list_stored;
use super::{directory, drives, erasure, handouts, holder, holds, marks, tenure};
use super::{forwards, imports, remount, roster, rules, scopes};

/// All methods that a metaserver serves.
pub(super) fn routes() -> Routes<Services> {
    let areas = [
        base_routes,
        cluster_routes,
        data_routes,
        people_routes,
        organisation_routes,
        space_routes,
        document_routes,
        history_routes,
    ];
    areas.into_iter().fold(Routes::new(), |routes, area| area(routes))
}

fn base_routes(routes: Routes<Services>) -> Routes<Services> {
    routes
        .on(|s, caller, request| s.base.audit_log.list_audit_events(caller, request).boxed())
        .on(|s, caller, request| s.base.audit_log.remember(caller, request).boxed())
        .on(|s, caller, request| s.base.feeds.pull_journal(caller, request).boxed())
        .on(|s, caller, request| s.base.feeds.follow_partition(caller, request).boxed())
        .on(|s, caller, request| s.base.streaming.announce_chunks(caller, request).boxed())
        .on(|s, caller, request| s.base.streaming.follow_journal(caller, request).boxed())
        .on(|s, caller, request| s.base.streaming.watch_partition(caller, request).boxed())
        .on(|s, caller, request| s.base.streaming.list_announced(caller, request).boxed())
        .on(|s, caller, request| s.base.indexes.list_chunks(caller, request).boxed())
        .on(|s, caller, request| s.base.indexes.look_up_chunks(caller, request).boxed())
        .on(|s, caller, request| s.base.indexes.recode(caller, request).boxed())
        .on(|s, caller, request| s.base.replicas.found_partition(caller, request).boxed())
        .on(|s, caller, request| s.base.indexes.amend(caller, request).boxed())
        .on(|s, caller, request| s.base.indexes.list_lost(caller, request).boxed())
        .on(|s, caller, request| s.base.indexes.register(caller, request).boxed())
        .on(|s, caller, request| s.base.indexes.fetch_index_stats(caller, request).boxed())
        .on(|s, caller, PinLocal(request)| s.base.indexes.pin_local(caller, request).boxed())
        .on(|s, caller, request| s.base.indexes.fetch_filter(caller, request).boxed())
        .on(|s, caller, request| s.base.keys.fetch_keys(caller, request).boxed())
        .on(|s, caller, request| s.base.keys.list_keys(caller, request).boxed())
        .on(|s, caller, request| s.base.keys.rotate_keys(caller, request).boxed())
        .on(|s, caller, request| s.base.keys.change_unlock_key(caller, request).boxed())
        .on(|s, caller, request| s.base.keys.check_unlock_key(caller, request).boxed())
        .on(|s, caller, request| s.base.keys.destroy_keys(caller, request).boxed())
        .on(|s, caller, request| s.base.keys.create_tenant(caller, request).boxed())
        .on(|s, caller, request| s.base.quotas.share_quota(caller, request).boxed())
        .on(|s, caller, request| s.base.quotas.return_quota(caller, request).boxed())
        .on(|s, caller, request| s.base.quotas.fetch_quota(caller, request).boxed())
        .on_request(Method::Raft, |s, caller, request| s.base.replicas.handle_raft(caller, request).boxed())
}

fn cluster_routes(routes: Routes<Services>) -> Routes<Services> {
    routes
        .on_with_body(|s, caller, request, body| s.cluster.detector.heartbeat(caller, request, body).boxed())
        .on(|s, caller, request| s.cluster.detector.fetch_status(caller, request).boxed())
        .on(|s, caller, request| s.cluster.slowdowns.report(caller, request).boxed())
        .on(|s, caller, request| s.cluster.slowdowns.list(caller, request).boxed())
        .on(|s, caller, request| s.cluster.digests.fetch_digest(caller, request).boxed())
        .on(|s, caller, request| s.cluster.enrollment.join(caller, request).boxed())
        .on(|s, caller, request| s.cluster.enrollment.create_token(caller, request).boxed())
        .on(|s, caller, request| s.cluster.enrollment.list_tokens(caller, request).boxed())
        .on(|s, caller, request| s.cluster.enrollment.revoke_token(caller, request).boxed())
        .on(|s, caller, request| s.cluster.enrollment.renew_certificate(caller, request).boxed())
        .on(|s, caller, request| s.cluster.enrollment.issue_certificate(caller, request).boxed())
        .on(|s, caller, request| s.cluster.enrollment.list_certificates(caller, request).boxed())
        .on(|s, caller, request| s.cluster.enrollment.revoke_certificates(caller, request).boxed())
        .on(|s, caller, request| s.cluster.layouts.control_layout(caller, request).boxed())
        .on(|s, caller, request| s.cluster.membership.register_disks(caller, request).boxed())
        .on(|s, caller, request| s.cluster.membership.finish_sync(caller, request).boxed())
        .on(|s, caller, request| s.cluster.membership.confirm_join(caller, request).boxed())
        .on(|s, caller, request| s.cluster.membership.register_store(caller, request).boxed())
        .on(|s, caller, request| s.cluster.membership.remove_node(caller, request).boxed())
        .on(|s, caller, request| s.cluster.membership.remove_disk(caller, request).boxed())
        .on(|s, caller, request| s.cluster.membership.readmit(caller, request).boxed())
        .on(|s, caller, request| s.cluster.regions.change_regions(caller, request).boxed())
        .on(|s, caller, request| s.cluster.regions.audit_copies(caller, request).boxed())
}

fn data_routes(routes: Routes<Services>) -> Routes<Services> {
    routes
        .on(|s, caller, request| s.data.buckets.create_bucket(caller, request).boxed())
        .on(|s, caller, request| s.data.buckets.fetch_bucket(caller, request).boxed())
        .on(|s, caller, request| s.data.buckets.change_bucket(caller, request).boxed())
        .on(|s, caller, request| s.data.buckets.open_object(caller, request).boxed())
        .on(|s, caller, request| s.data.buckets.list_objects(caller, request).boxed())
        .on(|s, caller, request| s.data.buckets.list_checksums(caller, request).boxed())
        .on(|s, caller, request| s.data.buckets.list_uploads(caller, request).boxed())
        .on(|s, caller, request| s.data.buckets.list_parts(caller, request).boxed())
        .on(|s, caller, request| s.data.catalog.create_namespace(caller, request).boxed())
        .on(|s, caller, request| s.data.catalog.find_namespace(caller, request).boxed())
        .on(|s, caller, request| s.data.catalog.set_owner(caller, request).boxed())
        .on(|s, caller, request| s.data.catalog.delete_namespace(caller, request).boxed())
        .on(|s, caller, request| s.data.catalog.list_namespaces(caller, request).boxed())
        .on(|s, caller, request| s.data.copies.pin(caller, request).boxed())
        .on(|s, caller, request| s.data.copies.refer(caller, request).boxed())
        .on(|s, caller, request| s.data.copies.locate_chunks(caller, request).boxed())
        .on(|s, caller, request| s.data.copies.pin_copies(caller, request).boxed())
        .on(|s, caller, request| s.data.copies.fetch_content_policy(caller, request).boxed())
        .on(|s, caller, request| s.data.files.renew_tickets(caller, request).boxed())
        .on(|s, caller, request| s.data.files.stat(caller, request).boxed())
        .on(|s, caller, request| s.data.files.list_dir(caller, request).boxed())
        .on(|s, caller, request| s.data.files.open_version(caller, request).boxed())
        .on(|s, caller, request| s.data.files.list_versions(caller, request).boxed())
        .on(|s, caller, request| s.data.files.fetch_namespace(caller, request).boxed())
        .on(|s, caller, request| s.data.files.list_trash(caller, request).boxed())
        .on(|s, caller, request| s.data.files.list_removed(caller, request).boxed())
        .on(|s, caller, request| s.data.files.inspect_version(caller, request).boxed())
        .on(|s, caller, request| s.data.files.stat_file(caller, request).boxed())
        .on(|s, caller, request| s.data.files.open_file(caller, request).boxed())
        .on(|s, caller, request| s.data.files.open_files(caller, request).boxed())
        .on(|s, caller, request| s.data.files.list_file_versions(caller, request).boxed())
        .on(|s, caller, request| s.data.files.list_mounts(caller, request).boxed())
        .on(|s, caller, request| s.data.files.list_shared(caller, request).boxed())
        .on(|s, caller, request| forwards::add(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| forwards::fetch(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| forwards::trace(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| forwards::keep_out(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| {
            super::notices::watch_folder(&s.base.server, &s.base.streaming, caller, request).boxed()
        })
        .on(|s, caller, request| remount::follow_folder(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| drives::check_places(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| drives::list_volumes(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| drives::list_discarded(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| drives::locate(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| drives::check_move(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| drives::list_locks(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| drives::stamp_folders(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| drives::list_own_changes(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| s.data.indexing.renew_worker_lease(caller, request).boxed())
        .on(|s, caller, request| s.data.indexing.list_heads(caller, request).boxed())
        .on(|s, caller, request| s.data.indexing.open_checkpoints(caller, request).boxed())
        .on(|s, caller, request| s.data.indexing.check_namespaces(caller, request).boxed())
        .on(|s, caller, request| s.data.indexing.check_files(caller, request).boxed())
        .on(|s, caller, request| s.data.load.fetch_slot_load(caller, request).boxed())
        .on(|s, caller, request| s.data.replicator.set_content_policy(caller, request).boxed())
        .on(|s, caller, request| s.data.replicator.list_lag(caller, request).boxed())
        .on(|s, caller, request| s.data.replicator.list_stranded(caller, request).boxed())
        .on_with_body(|s, caller, request, origin| s.data.traffic.write_from(caller, request, origin).boxed())
        .on(|s, caller, request| s.data.writer.write_together(caller, request).boxed())
        .on(|s, caller, request| s.data.traffic.report_traffic(caller, request).boxed())
        .on(|s, caller, request| list_stored(&s.base.server, &s.base.keys, caller, request).boxed())
        .on(|s, caller, request| list_manifests(&s.base.server, caller, request).boxed())
}

fn people_routes(routes: Routes<Services>) -> Routes<Services> {
    routes
        .on(|s, caller, request| s.people.accounts.create_account(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.fetch_account(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.list_accounts(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.find_accounts(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.change_account(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.prepare_codes(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.create_device(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.add_device(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.create_app_password(caller, request).boxed())
        .on(|s, caller, request| scopes::fetch(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| handouts::note(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| handouts::list(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| scopes::promote(&s.base.server, &s.base.revoker, caller, request).boxed())
        .on(|s, caller, request| s.people.approvals.track(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.list_devices(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.remove_device(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.create_key(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.invite(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.expire_device(caller, request).boxed())
        .on(|s, caller, request| s.people.announcer.follow_revocations(caller, request).boxed())
        .on(|s, caller, request| s.people.announcer.announce(caller, request).boxed())
        .on(|s, caller, request| s.people.notifier.fetch_push(caller, request).boxed())
        .on(|s, caller, request| s.people.notifier.change_push(caller, request).boxed())
        .on(|s, caller, request| s.people.notifier.find_subscribers(caller, request).boxed())
        .on(|s, caller, request| s.people.share_links.create_link(caller, request).boxed())
        .on(|s, caller, request| s.people.addresses.prove(caller, request).boxed())
        .on(|s, caller, request| directory::find_people(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| marks::fetch_marks(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| marks::change_marks(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| tenure::fetch_tenures(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| tenure::date_memberships(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| s.people.share_links.create_link_with(caller, request).boxed())
        .on(|s, caller, request| s.people.share_links.find_links(caller, request).boxed())
        .on(|s, caller, request| s.people.share_links.collect_links(caller, request).boxed())
        .on(|s, caller, request| s.people.share_links.change_link(caller, request).boxed())
        .on(|s, caller, request| s.people.share_links.list_links(caller, request).boxed())
        .on(|s, caller, request| s.people.share_links.use_link(caller, request).boxed())
        .on(|s, caller, request| s.people.share_links.list_link_uses(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.change_group(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.list_groups(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.list_members(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.find_memberships(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.find_groups_of(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.find_groups(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.change_access(caller, request).boxed())
        .on(|s, caller, request| {
            s.people
                .shares
                .change_access(caller, ChangeAccessWith(request, String::new(), Default::default()))
                .boxed()
        })
        .on(|s, caller, request| s.people.shares.list_access(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.explain_access(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.list_reach(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.set_quota(caller, request).boxed())
        .on(|s, caller, request| imports::begin(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| imports::list(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| imports::import(s, caller, request).boxed())
        .on(|s, caller, request| s.people.shares.break_glass(caller, request).boxed())
        .on(|s, caller, request| s.people.shares.close_folder(caller, request).boxed())
        .on(|s, caller, request| s.people.sign_ins.sign_in(caller, request).boxed())
        .on(|s, caller, request| s.people.sign_ins.begin_sign_in(caller, request).boxed())
        .on(|s, caller, request| s.people.sign_ins.find_subject(caller, request).boxed())
        .on(|s, caller, request| s.people.sign_ins.follow_provider(caller, request).boxed())
        .on(|s, caller, request| s.people.webhooks.create_hook(caller, request).boxed())
        .on(|s, caller, request| s.people.webhooks.list_hooks(caller, request).boxed())
        .on(|s, caller, request| s.people.webhooks.remove_hook(caller, request).boxed())
}

fn organisation_routes(routes: Routes<Services>) -> Routes<Services> {
    routes
        .on(|s, caller, request| rules::fetch(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| {
            rules::set((&s.base.server, &s.base.revoker, s.people.sign_ins.has_provider()), caller, request)
                .boxed()
        })
        .on(|s, caller, request| rules::may_publish(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| roster::find_named(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| roster::list_people(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| roster::list_groups(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| s.people.provisioning.provision(caller, request).boxed())
        .on(|s, caller, request| s.people.directory_reader.control(caller, request).boxed())
        .on(|s, caller, request| s.people.teams.create_owner(caller, request).boxed())
        .on(|s, caller, request| s.people.teams.gather_home(caller, request).boxed())
        .on(|s, caller, request| s.people.teams.offer_folder(caller, request).boxed())
        .on(|s, caller, request| s.data.catalog.give_folder(caller, request).boxed())
        .on(|s, caller, request| s.people.accounts.create_service_key(caller, request).boxed())
        .on(|s, caller, request| s.people.share_links.list_all(caller, request).boxed())
        .on(|s, caller, request| s.base.audit_log.search(caller, request).boxed())
        .on(|s, caller, request| s.people.postman.fetch(caller, request).boxed())
        .on(|s, caller, request| s.people.postman.change(caller, request).boxed())
        .on(|s, caller, request| s.people.postman.notify(caller, request).boxed())
        .on(|s, caller, request| s.people.postman.welcome(caller, request).boxed())
}

fn space_routes(routes: Routes<Services>) -> Routes<Services> {
    routes
        .on(|s, caller, request| s.space.backup_scheduler.fetch_backup_status(caller, request).boxed())
        .on(|s, caller, request| s.space.backup_source.back_up(caller, request).boxed())
        .on(|s, caller, request| s.space.backup_source.list_backups(caller, request).boxed())
        .on(|s, caller, request| s.space.collector.control_gc(caller, request).boxed())
        .on(|s, caller, request| s.space.gc_steps.collect(caller, request).boxed())
        .on(|s, caller, request| s.space.gc_steps.mark_chunks(caller, request).boxed())
        .on(|s, caller, request| s.space.gc_steps.explain_chunk(caller, request).boxed())
        .on(|s, caller, request| s.space.grower.control_growth(caller, request).boxed())
        .on(|s, caller, request| s.space.mover.advance_split(caller, request).boxed())
        .on(|s, caller, request| s.space.mover.transfer_slot(caller, request).boxed())
        .on(|s, caller, request| s.space.pruner.fetch_retention(caller, request).boxed())
        .on(|s, caller, request| s.space.pruner.set_retention(caller, request).boxed())
        .on(|s, caller, request| s.space.pruner.fetch_cluster_retention(caller, request).boxed())
        .on(|s, caller, request| s.space.pruner.set_cluster_retention(caller, request).boxed())
        .on(|s, caller, request| s.space.pruner.preview_retention(caller, request).boxed())
        .on(|s, caller, request| s.space.pruner.purge(caller, request).boxed())
        .on(|s, caller, request| s.space.pruner.list_pins(caller, request).boxed())
        .on(|s, caller, request| s.space.slot_control.control_slots(caller, request).boxed())
        .on(|s, caller, request| s.space.slot_control.fetch_slot_epoch(caller, request).boxed())
}

fn document_routes(routes: Routes<Services>) -> Routes<Services> {
    routes
        .on(|s, caller, request| {
            holder::find_file(&s.base.server, &s.base.audit_log, caller, request).boxed()
        })
        .on(|s, caller, request| s.data.documents.open_document(caller, request).boxed())
        .on(|s, caller, request| s.data.documents.append_updates(caller, request).boxed())
        .on(|s, caller, request| s.data.documents.append_typing(caller, request).boxed())
        .on(|s, caller, request| s.data.documents.follow_documents(caller, request).boxed())
        .on(|s, caller, request| s.data.documents.share_presence(caller, request).boxed())
        .on(|s, caller, request| s.data.documents.list_due(caller, request).boxed())
        .on(|s, caller, request| s.data.writer.save_document(caller, request).boxed())
        .on(|s, caller, request| s.people.comments.list_comments(caller, request).boxed())
        .on(|s, caller, request| s.people.comments.change_comment(caller, request).boxed())
        .on(|s, caller, request| s.people.comments.find_readers(caller, request).boxed())
        .on(|s, caller, request| s.people.comments.list_mentions(caller, request).boxed())
        .on(|s, caller, request| s.people.comments.change_mentions(caller, request).boxed())
}

fn history_routes(routes: Routes<Services>) -> Routes<Services> {
    routes
        .on(|s, caller, request| s.base.audit_log.fetch_audit_chain(caller, request).boxed())
        .on(|s, caller, request| s.base.audit_log.record_reads(caller, request).boxed())
        .on(|s, caller, request| s.data.alarms.list_alarms(caller, request).boxed())
        .on(|s, caller, request| s.data.alarms.dismiss_alarm(caller, request).boxed())
        .on(|s, caller, request| s.data.files.export_files(caller, request).boxed())
        .on(|s, caller, request| s.data.rewinder.preview_rewind(caller, request).boxed())
        .on(|s, caller, request| s.data.rewinder.start_rewind(caller, request).boxed())
        .on(|s, caller, request| s.data.rewinder.list_rewinds(caller, request).boxed())
        .on(|s, caller, request| s.data.rewinder.count_changes(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.control_archive(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.set_archive(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.fetch_restores(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.end_rehearsal(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.change_archive(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.check_archive(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.read_log(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.list_references(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.write_backup_part(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.archive_chunks(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.refill_partition(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.prune_archive(caller, request).boxed())
        .on(|s, caller, request| s.space.archive.delegate_task(caller, request).boxed())
        .on(|s, caller, request| super::status::list_upkeep(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| s.data.load.measure_partitions(caller, request).boxed())
        .on(|s, caller, request| s.space.protector.control(caller, request).boxed())
        .on(|s, caller, request| s.space.protector.follow_protection(caller, request).boxed())
        .on(|s, caller, request| s.space.protector.measure_hidden(caller, request).boxed())
        .on(|s, caller, request| s.space.protector.undelete(caller, request).boxed())
        .on(|s, caller, request| holds::set_legal_hold(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| holds::list_legal_holds(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| holds::change_hold(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| holds::list_holds(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| holds::relay_holds(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| holds::find_obstacles(&s.base.server, caller, request).boxed())
        .on(|s, caller, request| s.base.audit_log.deliver_audit(caller, request).boxed())
        .on(|s, caller, request| s.base.quotas.histories.measure_history(caller, request).boxed())
        .on(|s, caller, request| {
            let released = s.base.quotas.histories.release_hidden(caller, request);
            released.inspect(move |_| s.space.pruner.erase_soon()).boxed()
        })
        .on_with_body(|s, caller, request, _| s.space.archive.fetch_archived(caller, request).boxed())
        .on(|s, caller, request| {
            erasure::erase_person((&s.base.server, &s.base.revoker, &s.space.pruner), caller, request).boxed()
        })
}
