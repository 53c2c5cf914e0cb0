//! A node's HTTP front ends: S3 and the web application.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use api::{S3Endpoint, WebListener};
use client::Cluster;
use env::Env;
use env::task::JoinHandle;
use front::Assets;
use futures::future::OptionFuture;
use gateway::Gateway;
use net::{AcmeChallenges, Credentials, HttpCertificate, HttpCounters, LocalPort, RevocationCache};
use proto::map::ClusterMap;
use proto::seal::ClusterSecret;
use tokio::sync::watch;
use types::Result;

use crate::acme::Acme;
use crate::certificate::{Certificate, Certificates, load_own};
use crate::config::{NodeConfig, PortSecurity};
use crate::home::Home;
use crate::outbound::outbound;

/// The node resources that the front ends use.
#[derive(Clone, Debug)]
pub struct View {
    /// A cluster view with the node's own permissions.
    pub cluster: Arc<Cluster>,
    /// The way to the node's own services.
    pub local: LocalPort,
    /// Answers edges' download requests with read plans.
    pub edges: Arc<edge::EdgeOrigin>,
    /// The cluster map, kept current by the node.
    pub map: watch::Sender<Arc<ClusterMap>>,
    /// Tells when a namespace has changed.
    pub follower: follow::Follower,
    /// The node's revocation cache.
    pub revocation_cache: RevocationCache,
    /// S3 response counters.
    pub s3: Arc<HttpCounters>,
    /// Web response counters.
    pub web: Arc<HttpCounters>,
    /// The node's data directory.
    pub home: Home,
    /// Where the front ends record their certificates.
    pub certificates: Certificates,
}

/// The running HTTP front ends.
#[derive(Debug)]
pub struct Listeners {
    s3: Option<Gateway>,
    web: Option<WebListener>,
    /// The certificate of the front ends that have no files for one, and the challenges that all answer.
    ordered: Option<(HttpCertificate, Arc<dyn AcmeChallenges>)>,
    /// That of the front ends beyond loopback that have no other.
    own: Option<HttpCertificate>,
    renewals: Vec<JoinHandle<()>>,
}

impl Listeners {
    /// Starts the configured front ends.
    pub async fn open(
        env: &Env,
        config: &NodeConfig,
        web_app: Assets,
        credentials: &str,
        secret: ClusterSecret,
        view: View,
    ) -> Result<Self> {
        let acme = Acme::open(config, (&view.cluster, &view.home), &secret).await?;
        let (ordered, certificates) = (acme.as_ref().map(Acme::for_ports), view.certificates.clone());
        let mut listeners =
            Self { s3: None, web: None, ordered, own: load_own(env, config)?, renewals: Vec::new() };
        if let Some(listen) = config.web.listen {
            let own = net::Credentials::from_pem(credentials)?;
            listeners.open_web(env, config, listen, web_app, own.trust(), secret.clone(), &view).await?;
        }
        if let Some(listen) = config.s3.listen {
            listeners.open_s3(env, config, listen, credentials, secret, view).await?;
        }
        listeners.renewals.extend(acme.map(|acme| acme.keep(certificates)));
        Ok(listeners)
    }

    /// What a front end shows, given its files.
    fn certificate(
        &mut self,
        env: &Env,
        (front_end, all): (&'static str, &Certificates),
        (chain, key): (Option<&PathBuf>, Option<&PathBuf>),
        security: Option<PortSecurity>,
    ) -> Result<Option<HttpCertificate>> {
        let (ordered, challenges) = self.ordered.clone().unzip();
        let read = match (Certificate::read(env, chain, key)?, challenges) {
            (Some(read), Some(challenges)) => Some(read.answering(challenges)?),
            (read, _) => read,
        };
        let own = self.own.clone().filter(|_| security == Some(PortSecurity::Own));
        let shown = read.as_ref().map(Certificate::shown).cloned().or(ordered).or(own);
        all.add(front_end, shown.as_ref());
        self.renewals.extend(read.map(Certificate::keep));
        Ok(shown)
    }

    async fn open_web(
        &mut self,
        env: &Env,
        config: &NodeConfig,
        listen: SocketAddr,
        assets: Assets,
        trust: &net::Trust,
        secret: ClusterSecret,
        view: &View,
    ) -> Result<()> {
        let View { cluster, revocation_cache, web, .. } = view.clone();
        let has_provider = !config.sign_in.issuer.is_empty();
        let mailer =
            config.mail.open(env, &config.authorities(env)?)?.map(|mailer| mailer.of(cluster.clone()));
        let s3 = config.s3.listen.map(|listen| S3Endpoint {
            port: listen.port(),
            is_encrypted: config.s3_security().is_some_and(PortSecurity::is_encrypted),
            domain: Some(config.s3.domain.clone()).filter(|domain| !domain.is_empty()),
            region: config.s3.region.clone(),
        });
        let (node_address, security, config) =
            (config.announced(config.native), config.web_security(), &config.web);
        let address = Some(config.address.clone()).filter(|address| !address.is_empty());
        let settings = api::Config {
            env: env.clone(),
            cluster,
            revocation_cache,
            secret,
            has_provider,
            address,
            can_invite: config.invite,
            dav_origins: config.dav_origins.clone(),
            can_browse_people: config.browse_people,
            assets,
            brand: config.brand(env)?,
            node_address,
            authority: trust.to_pem(),
            has_tunnel: config.tunnel,
            desktop_dir: config.desktop_dir.clone(),
            s3,
            mailer,
            proxies: config.proxies.clone(),
            counters: web,
            edges: view.edges.clone(),
            follower: view.follower.clone(),
        };
        let files = (config.certificate_file.as_ref(), config.key_file.as_ref());
        let certificate = self.certificate(env, ("web", &view.certificates), files, security)?;
        self.web = Some(WebListener::start(settings, dav::EXTENSION, listen, certificate.as_ref()).await?);
        Ok(())
    }

    async fn open_s3(
        &mut self,
        env: &Env,
        config: &NodeConfig,
        listen: SocketAddr,
        credentials: &str,
        secret: ClusterSecret,
        view: View,
    ) -> Result<()> {
        let (authorities, security, config) = (config.authorities(env)?, config.s3_security(), &config.s3);
        let some = |domain: &str| (!domain.is_empty()).then(|| domain.to_owned());
        let webhook =
            config.webhook(env, &authorities)?.map(|(url, web)| (url, outbound(&view.cluster, web)));
        let settings = gateway::Config {
            env: env.clone(),
            secret,
            trust: Credentials::from_pem(credentials)?.trust().clone(),
            cluster: view.cluster,
            local: view.local,
            map: view.map,
            region: config.region.clone(),
            web_domain: some(&config.web_domain),
            webhook,
            event_dir: view.home.join("events"),
            log_period: config.log_period,
            proxies: config.proxies.clone(),
            counters: view.s3,
            edges: view.edges,
            domain: some(&config.domain),
        };
        let files = (config.certificate_file.as_ref(), config.key_file.as_ref());
        let certificate = self.certificate(env, ("s3", &view.certificates), files, security)?;
        self.s3 = Some(Gateway::start(settings, listen, certificate.as_ref()).await?);
        Ok(())
    }

    /// The S3 listen address, if enabled.
    pub fn s3_address(&self) -> Option<SocketAddr> {
        self.s3.as_ref().map(Gateway::address)
    }

    /// The web listen address, if enabled.
    pub fn web_address(&self) -> Option<SocketAddr> {
        self.web.as_ref().map(WebListener::address)
    }

    /// Stops accepting requests and drains those in flight.
    pub async fn close(&self) {
        self.drain().await;
        if let Some(s3) = &self.s3 {
            s3.stop().await;
        }
    }

    /// Stops accepting requests on all ports at once, and briefly waits for those in flight.
    pub async fn drain(&self) {
        let web = OptionFuture::from(self.web.as_ref().map(WebListener::stop));
        let s3 = OptionFuture::from(self.s3.as_ref().map(Gateway::drain));
        futures::join!(web, s3);
    }
}

impl Drop for Listeners {
    fn drop(&mut self) {
        self.renewals.iter().for_each(JoinHandle::abort);
    }
}
