//! Requests of an import (I-IMPORT). Each step takes the way that the owner's own change would, with all its rules.

use access::{Action, Privilege, authorize, may_import};
use net::Caller;
use proto::command::NamespaceCommand;
use proto::import::{
    BeginImport, IMPORT_AUTHOR, Import, ImportPermit, ImportStamp, ImportStep, Imported, ImportedItem,
    ListImported, NoteChange,
};
use proto::imported_objects::{
    IMPORTED_FROM, InspectObjects, InspectedPage, TranslateVersions, Translations, VERSION_NAME_SIZE_MAX,
};
use proto::namespace::{Op, WriteNamespace};
use proto::people::{AccountEdit, PeopleChange, PeopleChanged};
use proto::roster::AccountKind;
use proto::shares::{ChangeAccess, CloseFolder};
use tree::namespace::{self, Head};
use types::{Error, NamespaceId, Principal, Result};

use super::assembly::Services;
use super::audit::actor;
use super::core::Metaserver;
use super::origin::Origin;
use super::people;
use super::sign_in::check_label;
use crate::limits::{IMPORT_CLOCK_MARGIN_MS, IMPORT_PERMIT_MS};
use crate::passwords::check_hash;

pub(super) async fn begin(
    server: &Metaserver,
    caller: &Caller,
    BeginImport(login, source, bucket): BeginImport,
) -> Result<ImportPermit> {
    authorize(caller.who(), Action::Import)?;
    check_label(&source)?;
    let partition = server.login_partition(&login);
    let home = people::account(server, partition, &login).await?.info.home;
    let entry =
        PeopleChange::Note { action: "import.begin".to_owned(), target: login.to_string(), detail: source };
    server.change_people(partition, actor(caller), entry).await?;
    let expires = server.env.clock.agreed().plus(IMPORT_PERMIT_MS);
    Ok(server.secret.seal_import_permit(&caller.identity, (login, bucket.unwrap_or(home)), expires))
}

pub(super) async fn list(
    server: &Metaserver,
    caller: &Caller,
    ListImported(home, selection): ListImported,
) -> Result<Vec<ImportedItem>> {
    authorize(caller.who(), Action::Import)?;
    let group = server.group(server.partition_of(home))?;
    server.read_newest(&group, move |state| namespace::list_imported(state, home, &selection)).await
}

pub(super) async fn inspect(
    server: &Metaserver,
    caller: &Caller,
    request: InspectObjects,
) -> Result<InspectedPage> {
    authorize(caller.who(), Action::Import)?;
    let view = request.0.view;
    let read = move |state: &raft::State, seq| namespace::inspect_objects(state, &request.0, seq);
    server.ask_namespace(caller, Privilege::See, view, read).await
}

pub(super) async fn translate(
    server: &Metaserver,
    caller: &Caller,
    request: TranslateVersions,
) -> Result<Translations> {
    authorize(caller.who(), Action::ActAsNode)?;
    let group = server.group(server.partition_of(request.namespace))?;
    server.read_newest(&group, move |state| namespace::translate_versions(state, &request)).await
}

pub(super) async fn import(services: &Services, caller: &Caller, request: Import) -> Result<Imported> {
    let (server, Import(permit, step)) = (&*services.base.server, request);
    authorize(caller.who(), Action::Import)?;
    server.secret.check_import_permit(&caller.identity, &permit, server.env.clock.agreed())?;
    let (home, people) = (permit.home, &services.people);
    match step {
        ImportStep::Write(write, notes) => {
            check_write(server, &write, &notes)?;
            let head = match write.ops.iter().any(|op| matches!(op, Op::Object(_))) {
                true => covered_bucket(server, &permit, write.namespace).await?,
                false => covered(server, &permit, write.namespace).await?,
            };
            return services.data.writer.import(caller, (home, notes), head, write).await;
        }
        ImportStep::Note(note) => {
            let () =
                server.propose(server.partition_of(home), NamespaceCommand::NoteImport(home, note)).await?;
        }
        ImportStep::Grant(namespace, who, role, note) => {
            let head = match role {
                // The folder may be in the trash, or have another owner by now.
                None if note.before.is_some_and(|it| it.id == namespace.0)
                    && namespace.slot() == home.slot() =>
                {
                    server.newest_head(namespace).await?
                }
                _ => covered_folder(server, &permit, namespace).await?,
            };
            let valid_ms =
                role.and_then(|(_, until)| until).map(|until| until.since(server.env.clock.wall()));
            let changes = vec![(who, role.map(|(role, _)| role))];
            let change = ChangeAccess { namespace, changes, valid_ms, partly: false, message: String::new() };
            let done = people.shares.grant(caller, &head, change, Origin::Import(home, note));
            done.await?.results.into_iter().collect::<Result<()>>()?;
        }
        ImportStep::Close(namespace, is_closed) => {
            let head = covered_folder(server, &permit, namespace).await?;
            people.shares.close(caller, &head, CloseFolder { namespace, is_closed }).await?;
        }
        ImportStep::Link(link, note) => {
            let target = link.target;
            let head = match target.is_file {
                true => covered(server, &permit, target.namespace).await?,
                false => covered_folder(server, &permit, target.namespace).await?,
            };
            link.password.as_deref().map_or(Ok(()), check_hash)?;
            people
                .share_links
                .add(caller, (&permit.owner, head.tenant), *link, Origin::Import(home, note))
                .await?;
        }
        ImportStep::Settings(changes) => {
            covered_bucket(server, &permit, home).await?;
            services.base.audit_log.change_bucket(caller, home, changes).await?;
        }
        ImportStep::Password(hash, note) => set_password(server, caller, &permit, hash, note).await?,
    }
    Ok(Vec::new())
}

fn check_write(server: &Metaserver, write: &WriteNamespace, notes: &[Option<NoteChange>]) -> Result<()> {
    let is_allowed = |(op, note): (&Op, &Option<NoteChange>)| {
        may_import(op) && (note.is_some() || !matches!(op, Op::Object(_)))
    };
    if notes.len() != write.ops.len() || !write.ops.iter().zip(notes).all(is_allowed) {
        return Err(Error::denied("an import may only add, and change what it has seen"));
    }
    let latest = server.env.clock.agreed().plus(IMPORT_CLOCK_MARGIN_MS);
    for provenance in notes.iter().flatten().filter_map(|note| note.provenance.as_ref()) {
        check_label(&provenance.author)?;
        let is_id = |id: &String| {
            (1..=VERSION_NAME_SIZE_MAX).contains(&id.len()) && id.bytes().all(|it| it.is_ascii_graphic())
        };
        if !provenance.version_name.iter().all(is_id) {
            return Err(Error::invalid(format!(
                "a version's id has 1 to {VERSION_NAME_SIZE_MAX} visible ASCII characters"
            )));
        }
        let is_user = matches!(Principal::parse(&provenance.author), Ok(Principal::User(_)));
        if provenance.saved > latest || !(is_user || provenance.author.starts_with(IMPORT_AUTHOR)) {
            return Err(Error::invalid("an imported version was saved by a person, and not in the future"));
        }
    }
    Ok(())
}

/// The head of the home, or of a shared folder that lies in it and has the same owner.
async fn covered(server: &Metaserver, permit: &ImportPermit, id: NamespaceId) -> Result<Head> {
    let (home, owner) = (permit.home, Principal::User(permit.owner.clone()).to_string());
    let outside = || Error::denied(format!("this folder is not among the own files of {}", permit.owner));
    if id.slot() != home.slot() {
        return Err(outside());
    }
    let read = move |state: &raft::State| {
        Ok((namespace::head(state, id)?, id == home || namespace::is_nested_in(state, id, home)?))
    };
    match server.read_newest(&server.group(server.partition_of(id))?, read).await? {
        (head, true) if head.owner == owner => Ok(head),
        _ => Err(outside()),
    }
}

/// Only a bucket that an import has made, so that no other can be opened by its settings.
async fn covered_bucket(server: &Metaserver, permit: &ImportPermit, id: NamespaceId) -> Result<Head> {
    let head = covered(server, permit, id).await?;
    let read = move |state: &raft::State| namespace::has_setting(state, id, IMPORTED_FROM);
    match server.read_newest(&server.group(server.partition_of(id))?, read).await? {
        true => Ok(head),
        false => Err(Error::denied("no import has made this bucket")),
    }
}

/// An import never opens a whole home.
async fn covered_folder(server: &Metaserver, permit: &ImportPermit, id: NamespaceId) -> Result<Head> {
    match id == permit.home {
        true => Err(Error::invalid("cannot share an entire home: share a folder inside it")),
        false => covered(server, permit, id).await,
    }
}

/// A note that is to go asks for no new password. It goes once the one that it tells of is no longer the account's.
async fn set_password(
    server: &Metaserver,
    caller: &Caller,
    permit: &ImportPermit,
    hash: String,
    note: NoteChange,
) -> Result<()> {
    let (login, partition) = (permit.owner.clone(), server.login_partition(&permit.owner));
    let has_provider = server.has_provider;
    let read = move |state: &raft::State| {
        Ok((super::people::read_account(state, &login, has_provider)?, namespace::person(state, &login)?))
    };
    let (account, person) = server.read_newest(&server.group(partition)?, read).await?;
    let is_untouched = match note.before {
        Some(before) => before.state == ImportStamp::of(&account.password),
        None => {
            let is_in_use = !account.password.is_empty() && account.info.signed_in.is_some();
            account.is_temporary && !is_in_use && person.profile.kind == AccountKind::Person
        }
    };
    if note.after.is_none() {
        let forget = NamespaceCommand::NoteImport(permit.home, note);
        return match is_untouched {
            true => Err(Error::exists("its imported password still works")),
            false => server.propose(server.partition_of(permit.home), forget).await,
        };
    }
    check_hash(&hash)?;
    if !is_untouched {
        return Err(Error::exists("its password was set here, and stays"));
    }
    let edits = vec![AccountEdit::SetPassword { hash, is_temporary: false }];
    let edit =
        PeopleChange::EditAccount { login: permit.owner.clone(), action: "account.import".to_owned(), edits };
    let _: PeopleChanged =
        server.propose(partition, Origin::Import(permit.home, note).command(caller, edit)).await?;
    Ok(())
}
