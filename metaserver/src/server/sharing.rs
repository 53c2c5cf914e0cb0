//! Requests about shared folders, links, and files by their ids.

use std::net::IpAddr;
use std::sync::Arc;

use access::{Action, Privilege, authorize, principals};
use env::mutant::Mutant;
use net::Caller;
use proto::accounts::DeviceToken;
use proto::files::{FileRef, ListFileVersions, OpenFile, StatFile};
use proto::links::{
    CreateLink, LinkCreated, LinkInfo, LinkList, LinkTarget, LinkUses, ListLinkUses, ListLinks, UseLink,
};
use proto::namespace::{Found, Opened, Versions};
use proto::people::{NewSharedLink, PeopleChange};
use proto::session_token::DeviceBounds;
use proto::shares::{AccessRole, ListMounts, ListShared, MountList, SharedPage};
use proto::transfer::{OPEN_FILE_COUNT_MAX, OpenFiles};
use raft::State;
use tree::namespace;
use types::{DeviceId, Error, ErrorKind, PartitionId, Result, Scope};

use super::Metaserver;
use super::accounts::actor;
use super::index::check_count;
use super::sign_in::{Authenticated, SignIns, check_label};
use super::view::permit;
use crate::passwords::Passwords;

impl Metaserver {
    pub(super) async fn stat_file(&self, caller: &Caller, request: StatFile) -> Result<Found> {
        let StatFile { view, file } = request;
        authorize_file(caller, &file)?;
        self.ask_namespace(caller, Privilege::See, view, move |state, seq| {
            let (entry, contents) = namespace::stat_file(state, view.namespace, &file)?;
            Ok(Found { seq, entry, contents })
        })
        .await
    }

    pub(super) async fn open_file(&self, caller: &Caller, request: OpenFile) -> Result<Opened> {
        authorize_file(caller, &request.file)?;
        let opened = self.look_up_version(caller, Privilege::Read, request, &caller.reader()).await?;
        Ok(Opened { manifest: self.open_content(opened.manifest)?, ..opened })
    }

    /// Link sessions, which may see only current versions, cannot call this method.
    pub(super) async fn open_files(
        &self,
        caller: &Caller,
        request: OpenFiles,
    ) -> Result<Vec<Option<Opened>>> {
        let OpenFiles { view, files } = request;
        check_count(files.len(), OPEN_FILE_COUNT_MAX)?;
        let open_all = move |state: &State, seq| {
            let scope = Scope::of(namespace::head(state, view.namespace)?.tenant);
            let open = |&(inode, version)| match namespace::open_file(
                state,
                view.namespace,
                &FileRef::Inode(inode),
                Some(version),
            ) {
                Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::Invalid) => Ok(None),
                found => found.map(Some),
            };
            Ok((seq, scope, files.iter().map(open).collect::<Result<Vec<_>>>()?))
        };
        let (seq, scope, found) = self.ask_namespace(caller, Privilege::Read, view, open_all).await?;
        let reader = caller.reader();
        let opened = |(version, manifest)| {
            let tickets = self.tickets_for(&reader, view.namespace, scope, &manifest);
            Some(Opened { seq, version, manifest: self.open_content(manifest).ok()?, tickets })
        };
        Ok(found.into_iter().map(|found| found.and_then(opened)).collect())
    }

    pub(super) async fn list_file_versions(
        &self,
        caller: &Caller,
        request: ListFileVersions,
    ) -> Result<Versions> {
        let ListFileVersions { view, file, before, limit } = request;
        self.ask_namespace(caller, Privilege::See, view, move |state, _| {
            namespace::list_file_versions(state, view.namespace, &file, before, limit)
        })
        .await
    }

    pub(super) async fn list_mounts(&self, caller: &Caller, request: ListMounts) -> Result<MountList> {
        let (view, viewer, now) = (request.view, caller.clone(), self.env.clock.agreed());
        self.ask_namespace(caller, Privilege::See, view, move |state, _| {
            let may_see = |id| {
                let head = namespace::head(state, id)?;
                Ok(permit(state, &viewer, id, &head, Privilege::See, now)?.allowed.is_ok())
            };
            Ok(MountList { mounts: namespace::list_mounts(state, view.namespace, may_see)? })
        })
        .await
    }

    /// Lists the folders shared by or with the caller.
    pub(super) async fn list_shared(&self, caller: &Caller, request: ListShared) -> Result<SharedPage> {
        let ListShared { partition, after } = request;
        let (group, who) = (self.tree_group(partition)?, principals(caller.who()));
        self.read_newest(&group, move |state: &State| namespace::list_shared(state, &who, after)).await
    }
}

/// Creates share links and records their use.
#[derive(Debug)]
pub(super) struct ShareLinks {
    server: Arc<Metaserver>,
    passwords: Arc<Passwords>,
}

impl ShareLinks {
    pub(super) fn new(server: Arc<Metaserver>, passwords: Arc<Passwords>) -> Self {
        Self { server, passwords }
    }

    pub(super) async fn create_link(&self, caller: &Caller, request: CreateLink) -> Result<LinkCreated> {
        let pass = caller
            .pass
            .as_ref()
            .ok_or_else(|| Error::denied("only user accounts have links: sign in first"))?;
        authorize(caller.who(), Action::ActForAccount(&pass.login))?;
        let CreateLink { target, password, valid_ms, name, download_limit } = request;
        check_label(&name)?;
        if !matches!(target.role, AccessRole::Viewer | AccessRole::Uploader | AccessRole::Editor) {
            return Err(Error::invalid("a link's role must be viewer, uploader or editor"));
        }
        let password = match password {
            Some(password) => Some(self.passwords.hash(password, self.server.env.random.bytes()).await?),
            None => None,
        };
        let secret: [u8; 32] = self.server.env.random.bytes();
        let hash = *blake3::hash(&secret).as_bytes();
        let expires = valid_ms.map(|ms| self.server.env.clock.wall().plus(ms));
        let login = pass.login.clone();
        let partition = self.server.login_partition(&login);
        let link = NewSharedLink { hash, target, password, name, expires, download_limit };
        let changed = self
            .server
            .change_people(partition, actor(caller), PeopleChange::AddLink { login, link })
            .await?;
        let id = changed.device.ok_or_else(|| Error::internal("a link was created without an id"))?;
        Ok(LinkCreated { token: DeviceToken { id, secret } })
    }

    pub(super) async fn list_links(&self, caller: &Caller, request: ListLinks) -> Result<LinkList> {
        let login = request.login;
        authorize(caller.who(), Action::ActForAccount(&login))?;
        let group = self.server.group(self.server.login_partition(&login))?;
        let links: Vec<LinkInfo> = self
            .server
            .read_newest(&group, move |state: &State| namespace::list_links(state, &login))
            .await?;
        Ok(LinkList { links })
    }

    /// Records or rejects an imminent link access.
    pub(super) async fn use_link(&self, caller: &Caller, request: UseLink) -> Result<()> {
        authorize(caller.who(), Action::ActAsNode)?;
        let partition = self.server.map.borrow().tree_partition(request.link.slot());
        self.server.change_people(partition, actor(caller), PeopleChange::UseLink(request)).await.map(drop)
    }

    pub(super) async fn list_link_uses(&self, caller: &Caller, request: ListLinkUses) -> Result<LinkUses> {
        let ListLinkUses { login, link } = request;
        authorize(caller.who(), Action::ActForAccount(&login))?;
        let group = self.server.group(self.server.login_partition(&login))?;
        let list = move |state: &State| namespace::list_link_uses(state, &login, link);
        Ok(LinkUses { uses: self.server.read_newest(&group, list).await? })
    }
}

impl SignIns {
    /// Verifies a link's secret and any password. A link with a download limit works only through a front end
    /// that counts downloads.
    pub(super) async fn check_link(
        &self,
        partition: PartitionId,
        DeviceToken { id, secret }: DeviceToken,
        password: Option<String>,
        is_counted: bool,
        from: Option<IpAddr>,
    ) -> Result<Authenticated> {
        let group = self.server.group(partition)?;
        let link =
            self.server.read_newest(&group, move |state: &State| namespace::shared_link(state, id)).await;
        let now = self.server.env.clock.agreed();
        let is_good = |link: &namespace::SharedLinkRow| {
            blake3::hash(&secret) == link.hash && link.expires.is_none_or(|expires| now <= expires)
        };
        let link = match link {
            Ok(link) if is_good(&link) => link,
            Err(e) if e.kind() != ErrorKind::NotFound => return Err(e),
            _ => {
                return Err(Error::denied(
                    "this link has expired or was revoked: ask the sender for a new one",
                ));
            }
        };
        if link.download_limit.is_some() && !is_counted {
            return Err(Error::denied("downloads of this link are counted: open it in a browser"));
        }
        if let Some(hash) = link.password {
            self.check_link_password((id, hash), password, from).await?;
        }
        let LinkTarget { namespace, role, .. } = link.target;
        let is_bound = role != AccessRole::Uploader || !Mutant::UploaderReads.is_planted();
        let role = Some(role).filter(|_| is_bound);
        let bounds = DeviceBounds { role, namespaces: vec![namespace], opened: Some(link.target) };
        Ok(Authenticated { login: link.login, device: id, bounds, expires: link.expires, token: None })
    }

    /// Throttled like an account password. Failures are counted in the leader's memory and reset on a leader
    /// change.
    async fn check_link_password(
        &self,
        (id, hash): (DeviceId, String),
        password: Option<String>,
        from: Option<IpAddr>,
    ) -> Result<()> {
        let Some(password) = password else {
            return Err(Error::conflict("this link asks for a password"));
        };
        self.passwords.admit(from)?;
        let (known_as, now) = (format!("link {id}"), self.server.env.clock.wall());
        self.passwords.failures_of(&known_as).check(now)?;
        if self.passwords.check(Some(hash), password).await? {
            self.passwords.forget_failures(&known_as);
            return Ok(());
        }
        self.passwords.count_guess(from);
        self.passwords.count_failure(known_as, now);
        Err(Error::denied("wrong password"))
    }
}

/// Returns `Denied` for a file outside the link's scope.
fn authorize_file(caller: &Caller, file: &FileRef) -> Result<()> {
    let inode = if let FileRef::Inode(inode) = file { Some(*inode) } else { None };
    authorize(caller.who(), Action::NameFile(inode))
}

/// The author to record in audit logs and journals. For a link, this is not its creator.
pub(super) fn author(caller: &Caller) -> String {
    match caller.pass.as_ref().filter(|pass| pass.bounds.opened.is_some()) {
        Some(pass) => format!("link/{}", pass.device),
        None => caller.identity.to_string(),
    }
}
