//! Handlers for join tokens, joining nodes, and issuing, renewing and revoking certificates.
//!
//! The state machine authorizes each certificate and assigns its serial (`engines/tree/src/root.rs`). This module
//! signs it with a key that is decrypted on demand and never cached.

use std::sync::Arc;
use std::time::Duration;

use access::{Action, authorize};
use env::mutant::Mutant;
use net::{Caller, Terms};
use proto::certificates::{
    CertificateIssued, CertificateList, CertificateRenewed, CertificatesRevoked, CreateToken,
    IssueCertificate, Issued, ListCertificates, ListTokens, RenewCertificate, RevokeCertificates,
    RevokeToken, TokenCreated, TokenList, Which, token_id,
};
use proto::cluster::{Join, Joined};
use proto::command::LEVEL_NEWEST;
use proto::command::{CertificateTerms, MapChange, NewNode, NodeChange, RootCommand};
use proto::location::Location;
use proto::map::{ROOT, Role};
use raft::State;
use tracing::{info, warn};
use tree::root;
use types::limits::{DAY_MS, NODE_CERTIFICATE_VALIDITY, PERSON_CERTIFICATE_VALIDITY_MAX, TOKEN_VALIDITY_MAX};
use types::{Error, Identity, Result};

use super::Signer;
use super::audit::AuditLog;
use super::audit::RootEntry;
use super::change::MapChanges;
use super::core::Metaserver;
use super::keys::ClusterKeys;
use crate::limits::{EXPIRED_CHECK_PERIOD, NODE_WATCH_PERIOD};

/// Admits nodes, and issues and revokes join tokens and certificates.
#[derive(Debug)]
pub(super) struct Enrollment {
    server: Arc<Metaserver>,
    audit_log: Arc<AuditLog>,
    keys: Arc<ClusterKeys>,
    map_changes: Arc<MapChanges>,
    signer: Signer,
}

impl Enrollment {
    pub(super) fn new(
        server: Arc<Metaserver>,
        audit_log: Arc<AuditLog>,
        keys: Arc<ClusterKeys>,
        map_changes: Arc<MapChanges>,
        signer: Signer,
    ) -> Self {
        Self { server, audit_log, keys, map_changes, signer }
    }

    pub(super) async fn create_token(&self, caller: &Caller, request: CreateToken) -> Result<TokenCreated> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let CreateToken { grant, uses, valid_ms } = request;
        if valid_ms > TOKEN_VALIDITY_MAX.as_millis() as u64 {
            let days = TOKEN_VALIDITY_MAX.as_secs() / (24 * 3600);
            return Err(Error::invalid(format!("a token is valid for {days} days at most")));
        }
        let secret: [u8; 32] = self.server.env.random.bytes();
        let hash = hash(&secret);
        let expires = self.server.env.clock.wall().plus(valid_ms);
        let id = token_id(&hash);
        let what = ("token.create", format!("{id} for {grant}"));
        let () = self
            .audit_log
            .commit_root(caller, what, RootCommand::AddToken { hash, grant, uses, expires })
            .await?;
        Ok(TokenCreated { secret, id })
    }

    pub(super) async fn list_tokens(&self, caller: &Caller, _: ListTokens) -> Result<TokenList> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let now = self.server.env.clock.wall();
        self.server
            .read_newest(&self.server.root()?, move |state: &State| root::list_tokens(state, now))
            .await
    }

    pub(super) async fn revoke_token(&self, caller: &Caller, request: RevokeToken) -> Result<()> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let what = ("token.revoke", request.id.to_string());
        self.audit_log.commit_root(caller, what, RootCommand::RevokeToken { id: request.id }).await
    }

    /// Admits a node that presents a valid token.
    pub(super) async fn join(&self, caller: &Caller, join: Join) -> Result<Joined> {
        let (token_hash, now) = (hash(&join.secret), self.server.env.clock.wall());
        let terms = certificate_terms(&join.request, now.plus(NODE_CERTIFICATE_VALIDITY.as_millis() as u64));
        let Join { zone, roles, native, control, store, .. } = join;
        let admit = move |state: &State| root::check_token(state, &token_hash, &terms.request, now);
        self.server.read_newest(&self.server.root()?, admit).await?;
        root::check_region(&self.server.current_map()?, Location::parse(&zone).region)?;
        let secrets = self.keys.secrets().await?;
        self.check_request(&secrets, &join.request)?;
        let unlock = roles.contains(&Role::Meta).then(|| self.keys.unlock());
        let node = NewNode { zone, roles, native, control, store };
        let entry =
            RootEntry::of(caller, ("node.join", format!("{native} with token {}", token_id(&token_hash))));
        let change = MapChange::AddNode { node, token_hash, terms, level: LEVEL_NEWEST };
        let added = self.map_changes.change_audited(change, entry.clone()).await?;
        let (Some(id), Some(issued)) = (added.node, added.certificate) else {
            return Err(Error::internal("a node was added without an id or a certificate"));
        };
        if Mutant::EarlyVoter.is_planted() {
            let up = NodeChange { node: id, up: true, native, control, disks: Default::default() };
            self.map_changes.change_audited(MapChange::SetNodes { changes: vec![up] }, entry).await?;
        }
        let certificate = self.sign(&secrets, &join.request, Identity::Node(id), issued)?;
        info!(node = %id, serial = %issued.serial, "a node joined");
        let map = self.server.current_map()?;
        assert!(map.nodes.contains_key(&id), "a command is applied here before it is answered (I-LIN)");
        Ok(Joined { node: id, cluster: map.cluster, certificate, secret: secrets.secret, unlock, map })
    }

    /// Issues a new node certificate to that node or to the holder of its renewal token.
    pub(super) async fn renew_certificate(
        &self,
        caller: &Caller,
        request: RenewCertificate,
    ) -> Result<CertificateRenewed> {
        let RenewCertificate { node, request, secret } = request;
        if secret.is_none() {
            authorize(&caller.identity, Action::ActFor(node))?;
        }
        let (token_hash, now) = (secret.map(|secret| hash(&secret)), self.server.env.clock.wall());
        let terms = certificate_terms(&request, now.plus(NODE_CERTIFICATE_VALIDITY.as_millis() as u64));
        if let Some(hash) = token_hash {
            let check = move |state: &State| root::check_token(state, &hash, &terms.request, now);
            self.server.read_newest(&self.server.root()?, check).await?;
        }
        let (identity, issued, certificate) =
            self.issue(caller, Identity::Node(node), &request, terms, token_hash).await?;
        info!(%identity, serial = %issued.serial, "a certificate was renewed");
        Ok(CertificateRenewed { certificate })
    }

    pub(super) async fn issue_certificate(
        &self,
        caller: &Caller,
        request: IssueCertificate,
    ) -> Result<CertificateIssued> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let IssueCertificate { identity, request, valid_ms } = request;
        identity.check()?;
        if identity.is_node() {
            return Err(Error::invalid(
                "nodes get their certificates by joining, and renew them: create a token",
            ));
        }
        let days = PERSON_CERTIFICATE_VALIDITY_MAX.as_secs() / (24 * 3600);
        if valid_ms == 0 || valid_ms > PERSON_CERTIFICATE_VALIDITY_MAX.as_millis() as u64 {
            return Err(Error::invalid(format!("a certificate is valid for 1 to {days} days")));
        }
        let terms = certificate_terms(&request, self.server.env.clock.wall().plus(valid_ms));
        let (identity, issued, certificate) = self.issue(caller, identity, &request, terms, None).await?;
        info!(%identity, serial = %issued.serial, by = %caller.identity, "a certificate was issued");
        Ok(CertificateIssued { certificate, issued })
    }

    pub(super) async fn list_certificates(
        &self,
        caller: &Caller,
        _: ListCertificates,
    ) -> Result<CertificateList> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let now = self.server.env.clock.wall();
        self.server
            .read_newest(&self.server.root()?, move |state: &State| root::list_certificates(state, now))
            .await
    }

    pub(super) async fn revoke_certificates(
        &self,
        caller: &Caller,
        request: RevokeCertificates,
    ) -> Result<CertificatesRevoked> {
        authorize(&caller.identity, Action::AdministerCluster)?;
        let RevokeCertificates { which, own, force } = request;
        if !force {
            let (map, which, now) = (self.server.current_map()?, which.clone(), self.server.env.clock.wall());
            let check = move |state: &State| root::check_voters(state, &map, &which, now);
            self.server.read_newest(&self.server.root()?, check).await?;
        }
        let target = match &which {
            Which::Serial(serial) => format!("serials {serial}"),
            Which::Of(identity) => identity.to_string(),
        };
        let command = RootCommand::RevokeCertificates { which, own, force };
        let revoked: CertificatesRevoked =
            self.audit_log.commit_root(caller, ("certificate.revoke", target), command).await?;
        info!(serials = ?revoked.serials, by = %caller.identity, "certificates were revoked");
        Ok(revoked)
    }

    /// On the root leader, deletes expired tokens and certificates. Requires a trusted clock: otherwise
    /// revoked certificates would become valid again once the clock is corrected.
    pub(super) async fn run_expiry(self: Arc<Self>) {
        let (mut clock_trust, mut last_check) =
            (self.server.clock_trust(Duration::from_millis(DAY_MS)), env::time::now());
        while !self.server.is_retired() {
            // Sleep in short steps, so that a retired server releases its store promptly.
            env::time::sleep(NODE_WATCH_PERIOD).await;
            if last_check.elapsed() < EXPIRED_CHECK_PERIOD {
                continue;
            }
            last_check = env::time::now();
            if clock_trust.sample(self.server.clocks(), EXPIRED_CHECK_PERIOD)
                && self.server.require_root_leader().is_ok()
                && let Err(e) = self.forget_expired().await
            {
                warn!("could not delete expired tokens and certificates, trying again: {e}");
            }
        }
    }

    /// Deletes any expired tokens and certificates.
    async fn forget_expired(&self) -> Result<()> {
        let now = self.server.env.clock.wall();
        let root = self.server.root()?;
        if root.read(|state| root::has_expired(state, now))? {
            let () = self.server.propose(ROOT, RootCommand::ForgetExpired).await?;
        }
        Ok(())
    }

    async fn issue(
        &self,
        caller: &Caller,
        identity: Identity,
        request: &str,
        terms: CertificateTerms,
        token_hash: Option<[u8; 32]>,
    ) -> Result<(Identity, Issued, String)> {
        self.server.require_root_leader()?;
        let secrets = self.keys.secrets().await?;
        self.check_request(&secrets, request)?;
        let command = RootCommand::IssueCertificate { identity: identity.clone(), terms, token_hash };
        let issued: Issued =
            self.audit_log.commit_root(caller, ("certificate.issue", identity.to_string()), command).await?;
        let certificate = self.sign(&secrets, request, identity.clone(), issued)?;
        Ok((identity, issued, certificate))
    }

    /// Rejects an unsignable request before it consumes anything.
    fn check_request(&self, secrets: &root::Secrets, request: &str) -> Result<()> {
        let placeholder =
            Issued { serial: types::Serial::uncounted(0), expires: self.server.env.clock.wall() };
        self.sign(secrets, request, Identity::Node(self.server.node), placeholder).map(drop)
    }

    fn sign(
        &self,
        secrets: &root::Secrets,
        request: &str,
        identity: Identity,
        issued: Issued,
    ) -> Result<String> {
        let Issued { serial, expires } = issued;
        (self.signer.0)(&secrets.authority, request, &Terms { identity, serial, expires })
    }
}

fn certificate_terms(request: &str, expires: types::Millis) -> CertificateTerms {
    CertificateTerms { request: hash(request.as_bytes()), expires }
}

fn hash(bytes: &[u8]) -> [u8; 32] {
    *blake3::hash(bytes).as_bytes()
}
