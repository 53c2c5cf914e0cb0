//! Benchmarks the web API as browsers use it: listings, live updates and downloads.
//!
//! Owns: the requests and their timing.
//! Knows nothing of: the API's implementation.

mod browser;
mod live;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::line::token_line;
use client::{Cluster, CredentialFile};
use env::time::{Instant, now};
use net::{Client, ClientConfig, Transport};
use proto::accounts::{CreateAccount, CreateKey, Proof, secret_text};
use proto::session_token::DeviceBounds;
use proto::shares::{AccessRole, ChangeAccess};
use types::limits::BATCH_OP_COUNT_MAX;
use types::{Login, NamespaceId, Principal, Result, TenantId};

use crate::caller::{Caller, Target};
use crate::context::{Bench, log_progress, path};
use crate::data::noise;
use crate::deployment::{Deployment, Kind};
use crate::figure::Figure;
use crate::percentiles::Percentiles;
use crate::session::Session;
use browser::Browser;

const TIMEOUT: Duration = Duration::from_secs(30);
const PASSWORD: &str = "correct horse battery";
/// Number of users with live connections.
const PEOPLE: usize = 30;
/// Number of folder page requests.
const PAGES: usize = 200;
/// The folder that is listed, and the file that is read.
const FOLDER: &str = "folder";
const FILE: &str = "file";
/// Size of the inline files.
const SMALL_SIZE: usize = 128;

/// A cluster with a folder, a file, and users who may see them.
struct Site<'a> {
    bench: &'a Bench,
    deployment: Deployment,
    session: Session,
    browsers: Vec<Browser>,
}

/// Runs all web benchmarks.
pub async fn measure(bench: &Bench) -> Result<Vec<Figure>> {
    let site = Site::open(bench).await?;
    let mut figures = site.lists().await?;
    figures.extend(site.live().await?);
    figures.extend(site.downloads().await?);
    site.deployment.stop().await;
    Ok(figures)
}

fn ms(since: Instant) -> f64 {
    since.elapsed().as_secs_f64() * 1e3
}

impl<'a> Site<'a> {
    async fn open(bench: &'a Bench) -> Result<Self> {
        let deployment = Deployment::start(bench, Kind::Embedded).await?;
        let session = Session::open(&bench.env, &deployment.credentials()).await?;
        let address = deployment.printed_address("In a browser:").await?;
        let mut browsers = Vec::new();
        for number in 0..PEOPLE.min(bench.plan.live_count) {
            let login = create(&session.cluster, session.namespace.id(), number).await?;
            browsers.push(Browser::sign_in(&address, &login, PASSWORD).await?);
        }
        let site = Self { bench, deployment, session, browsers };
        site.fill().await?;
        Ok(site)
    }

    /// Creates a folder of many small files, and one large file.
    async fn fill(&self) -> Result<()> {
        let count = self.bench.plan.folder_count;
        log_progress(format_args!("web: a folder of {count} files"));
        self.session.make_dir(FOLDER).await?;
        let names: Vec<String> = (0..count).map(|number| format!("picture {number:06}.jpg")).collect();
        let content = noise("web", SMALL_SIZE);
        for names in names.chunks(BATCH_OP_COUNT_MAX) {
            self.session.commit_small(FOLDER, names, &content).await?;
        }
        let bytes = noise("web download", self.bench.plan.download_size);
        self.session.store(&self.session.uploader(), path(&[FILE])?, bytes).await
    }

    fn location_query(&self, name: &str) -> String {
        format!("ns={}&path=/{name}", self.session.namespace.id())
    }

    async fn lists(&self) -> Result<Vec<Figure>> {
        let count = self.bench.plan.folder_count;
        let mut connection = self.browsers[0].connect().await?;
        let mut times = Vec::new();
        for _ in 0..PAGES {
            let started = now();
            connection.get(&format!("/entries?limit=500&{}", self.location_query(FOLDER))).await?;
            times.push(ms(started));
        }
        let page = Percentiles::of(times).p99;
        let (mut full, mut size) = (Vec::new(), 0);
        for _ in 0..self.bench.plan.runs * 5 {
            let started = now();
            size = connection.get(&format!("/entries/all?{}", self.location_query(FOLDER))).await?.len();
            full.push(ms(started));
        }
        Ok(vec![
            Figure::new(format!("the first 500 of {count} entries, p99"), "ms", vec![page]),
            Figure::new("all of them", "ms", full),
            Figure::new("response size", "MB", vec![size as f64 / 1e6]),
        ])
    }

    /// Connects browsers, then times a change notification to all of them.
    async fn live(&self) -> Result<Vec<Figure>> {
        let count = self.bench.plan.live_count;
        log_progress(format_args!("web: {count} browsers wait for notifications"));
        let memory = || crate::usage::memory(&*self.bench.env.disk, &self.deployment.pids()) as f64;
        let before = memory();
        let clients = live::LiveClients::connect(&self.browsers, self.session.namespace.id(), count).await?;
        let each = (memory() - before) / count as f64 / 1e3;
        let mut times = Vec::new();
        for number in 0..self.bench.plan.runs * 3 {
            let started = now();
            let seq = self.session.make_dir(&format!("news {number}")).await?;
            times.extend(clients.wait_for_update(seq, started).await?);
        }
        let latency = Percentiles::of(times);
        let mut figures = vec![
            Figure::new(format!("notifying {count} browsers of a change, p50"), "ms", vec![latency.p50]),
            Figure::new("the same, p99", "ms", vec![latency.p99]),
            Figure::new("memory per waiting browser", "kB", vec![each]),
        ];
        // This takes a full repeat interval.
        if self.bench.plan.is_full {
            let started = now();
            let seq = self.session.make_dir("news that is lost").await?;
            let late = clients.wait_for_update_with_losses(seq, started).await?;
            let reached = late.len() as f64 / count as f64 * 100.0;
            let last = late.into_iter().fold(0.0, f64::max) / 1e3;
            figures.push(Figure::new("browsers notified with 10% message loss", "%", vec![reached]));
            figures.push(Figure::new("last browser notified", "s", vec![last]));
        }
        Ok(figures)
    }

    /// Downloads the same file through the web API and S3.
    async fn downloads(&self) -> Result<Vec<Figure>> {
        log_progress("web: downloads, compared with the S3 gateway");
        let size = self.bench.plan.download_size;
        let (mut connection, mut caller) = (self.browsers[0].connect().await?, self.s3_caller().await?);
        let (mut web, mut s3) = (Vec::new(), Vec::new());
        let rate = |started| size as f64 / 1e3 / ms(started);
        for _ in 0..self.bench.plan.runs * 3 {
            let started = now();
            connection.get(&format!("/content?{}", self.location_query(FILE))).await?;
            web.push(rate(started));
            let started = now();
            caller.send("GET", (FILE, ""), Bytes::new()).await?;
            s3.push(rate(started));
        }
        let ratio = crate::figure::median(&web) / crate::figure::median(&s3);
        Ok(vec![
            Figure::new("browser download", "MB/s", web),
            Figure::new("S3 download", "MB/s", s3),
            Figure::new("ratio to S3", "x", vec![ratio]),
        ])
    }

    async fn s3_caller(&self) -> Result<Caller> {
        let login = Login::parse("p0")?;
        let new = CreateKey { name: "bench".to_owned(), bounds: DeviceBounds::default(), valid_ms: None };
        let created = self.sign_in(&login).await?.create_key(&login, new).await?;
        Caller::connect(&Target {
            env: self.bench.env.clone(),
            server: self.deployment.printed_address("S3 on").await?,
            bucket: "home".to_owned(),
            region: "us-east-1".to_owned(),
            key: created.key.to_string(),
            secret: secret_text(&created.secret),
        })
        .await
    }
}

impl Site<'_> {
    /// A cluster view as a user, since only users have access keys.
    async fn sign_in(&self, login: &Login) -> Result<Arc<Cluster>> {
        let env = &self.bench.env;
        let file = CredentialFile::load(&*env.disk, &self.deployment.credentials())?;
        let cluster_line = file.cluster_line()?;
        let client = Client::anonymous(env, &cluster_line.trust()?, ClientConfig::default())?;
        let (login, password, device) = (login.clone(), PASSWORD.to_owned(), "bench".to_owned());
        let proof = Proof::Password { login, password, code: None, device };
        let signed = client::sign_in(&client, &cluster_line.endpoints, Transport::Quic, &proof).await?;
        let token = signed.token.map(|token| token_line(&token));
        let file =
            CredentialFile { endpoints: cluster_line.endpoints, identity: cluster_line.authority, token };
        Ok(file.connect(env, ClientConfig::default(), TIMEOUT).await?.cluster)
    }
}

/// Creates a user with access to the namespace.
async fn create(cluster: &Arc<Cluster>, namespace: NamespaceId, number: usize) -> Result<Login> {
    let login = Login::parse(&format!("p{number}"))?;
    let (name, email, password) = (String::new(), String::new(), Some(PASSWORD.to_owned()));
    let account =
        CreateAccount { login: login.clone(), tenant: TenantId::FIRST, name, email, password, quota: None };
    cluster.create_account(account).await?;
    let changes = vec![(Principal::User(login.clone()), Some(AccessRole::Viewer))];
    cluster
        .change_access(ChangeAccess {
            namespace,
            changes,
            valid_ms: None,
            partly: false,
            message: String::new(),
        })
        .await?;
    Ok(login)
}
