//! Handlers for join tokens, joining nodes, and issuing, renewing and revoking certificates.
//!
//! The state machine authorizes each certificate and assigns its serial (`server/tree/src/root.rs`). This module
//! signs it with a key that is decrypted on demand and never cached.

use std::sync::Arc;

use access::{Action, authorize};
use env::mutant::Mutant;
use net::{Caller, Terms};
use proto::certificates::{
    CertificateIssued, CertificateList, CertificateRenewed, CertificatesRevoked, CreateToken,
    IssueCertificate, Issued, ListCertificates, ListTokens, RenewCertificate, RevokeCertificates,
    RevokeToken, TokenCreated, TokenList, token_id,
};
use proto::cluster::{Join, Joined};
use proto::command::{CertificateTerms, MapChange, NewNode, NodeChange, RootCommand};
use proto::location::Location;
use proto::map::{ROOT, Role};
use raft::State;
use tracing::info;
use tree::root;
use types::limits::{NODE_CERTIFICATE_VALIDITY, PERSON_CERTIFICATE_VALIDITY_MAX, TOKEN_VALIDITY_MAX};
use types::{Error, Identity, Result};

use super::{Metaserver, Signer};

/// Admits nodes, and issues and revokes join tokens and certificates.
#[derive(Debug)]
pub(super) struct Enrollment {
    server: Arc<Metaserver>,
    signer: Signer,
}

impl Enrollment {
    pub(super) fn new(server: Arc<Metaserver>, signer: Signer) -> Self {
        Self { server, signer }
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
        let made_for = grant.to_string();
        let () = self.server.propose(ROOT, RootCommand::AddToken { hash, grant, uses, expires }).await?;
        let id = token_id(&hash);
        self.server.note(caller, "token.create", &format!("{id} for {made_for}"));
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
        let () = self.server.propose(ROOT, RootCommand::RevokeToken { id: request.id }).await?;
        self.server.note(caller, "token.revoke", &request.id.to_string());
        Ok(())
    }

    /// Admits a node that presents a valid token.
    pub(super) async fn join(&self, join: Join) -> Result<Joined> {
        let (token_hash, now) = (hash(&join.secret), self.server.env.clock.wall());
        let terms = certificate_terms(&join.request, now.plus(NODE_CERTIFICATE_VALIDITY.as_millis() as u64));
        let Join { zone, roles, native, control, store, level, .. } = join;
        let admit = move |state: &State| {
            root::check_token(state, &token_hash, &terms.request, now)?;
            root::check_build(state, level)
        };
        self.server.read_newest(&self.server.root()?, admit).await?;
        root::check_region(&self.server.current_map()?, Location::parse(&zone).region)?;
        let secrets = self.secrets().await?;
        self.check_request(&secrets, &join.request)?;
        let unlock = roles.contains(&Role::Meta).then(|| self.server.keychain.unlocking.how.clone());
        let node = NewNode { zone, roles, native, control, store };
        let added = self.server.change_map(MapChange::AddNode { node, token_hash, terms, level }).await?;
        let (Some(id), Some(issued)) = (added.node, added.certificate) else {
            return Err(Error::internal("a node was added without an id or a certificate"));
        };
        if Mutant::EarlyVoter.is_planted() {
            let up = NodeChange { node: id, up: true, native, control, disks: Default::default() };
            self.server.change_map(MapChange::SetNodes { changes: vec![up] }).await?;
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
            self.issue(Identity::Node(node), &request, terms, token_hash).await?;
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
        let (identity, issued, certificate) = self.issue(identity, &request, terms, None).await?;
        info!(%identity, serial = %issued.serial, by = %caller.identity, "a certificate was issued");
        self.server.note(caller, "certificate.issue", &format!("{identity}, serial {}", issued.serial));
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
        let command = RootCommand::RevokeCertificates { which, own, force };
        let revoked: CertificatesRevoked = self.server.propose(ROOT, command).await?;
        info!(serials = ?revoked.serials, by = %caller.identity, "certificates were revoked");
        let serials: Vec<String> = revoked.serials.iter().map(ToString::to_string).collect();
        self.server.note(caller, "certificate.revoke", &format!("serials {}", serials.join(" ")));
        Ok(revoked)
    }

    async fn issue(
        &self,
        identity: Identity,
        request: &str,
        terms: CertificateTerms,
        token_hash: Option<[u8; 32]>,
    ) -> Result<(Identity, Issued, String)> {
        self.server.require_root_leader()?;
        let secrets = self.secrets().await?;
        self.check_request(&secrets, request)?;
        let command = RootCommand::IssueCertificate { identity: identity.clone(), terms, token_hash };
        let issued: Issued = self.server.propose(ROOT, command).await?;
        let certificate = self.sign(&secrets, request, identity.clone(), issued)?;
        Ok((identity, issued, certificate))
    }

    /// Decrypts the cluster's CA and secret.
    async fn secrets(&self) -> Result<root::Secrets> {
        let sealed =
            self.server.read_newest(&self.server.root()?, |state: &State| root::secrets(state)).await?;
        root::Secrets::open(&sealed, &self.server.keychain.unlocking.key)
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

impl Metaserver {
    /// Deletes any expired tokens and certificates.
    pub(super) async fn forget_expired(&self) -> Result<()> {
        let now = self.env.clock.wall();
        let root = self.root()?;
        if root.read(|state| root::has_expired(state, now))? {
            let () = self.propose(ROOT, RootCommand::ForgetExpired).await?;
        }
        Ok(())
    }
}

fn certificate_terms(request: &str, expires: types::Millis) -> CertificateTerms {
    CertificateTerms { request: hash(request.as_bytes()), expires }
}

fn hash(bytes: &[u8]) -> [u8; 32] {
    *blake3::hash(bytes).as_bytes()
}
