//! Benchmarks grants, revocations, permission checks and sign-in, against PostgreSQL where comparable.
//!
//! Owns: what is measured and in which order.
//! Knows nothing of: permission storage.

use std::sync::Arc;

use access::{Action, NamespaceFacts, Privilege, authorize};
use client::Cluster;
use env::task::JoinSet;
use env::time::{Instant, now};
use net::{Client, ClientConfig, Transport};
use proto::accounts::{CreateAccount, Proof};
use proto::groups::GroupChange;
use proto::shares::{AccessRole, ChangeAccess};
use types::limits::ACCESS_CHANGE_COUNT_MAX;
use types::{Error, GroupName, Identity, Login, Millis, NamespaceId, Principal, Result, TenantId};

use crate::context::{Bench, log_progress};
use crate::deployment::{Deployment, Kind};
use crate::figure::Figure;
use crate::meta::Postgres;
use crate::percentiles::Percentiles;
use crate::session::Session;
use crate::usage;

const PASSWORD: &str = "correct horse battery";
/// Number of concurrent sign-ins.
const SIGN_IN_CONCURRENCY: usize = 64;
/// Number of revocations and permission queries.
const REVOKES: usize = 100;
/// Checks per measurement, since each takes only nanoseconds.
const CHECKS: u32 = 1_000_000;
const TENANT: TenantId = TenantId::FIRST;

/// A cluster with user accounts.
struct Fixture<'a> {
    bench: &'a Bench,
    deployment: Deployment,
    cluster: Arc<Cluster>,
    people: Vec<Principal>,
    namespace: NamespaceId,
}

/// Runs all account and permission benchmarks.
pub async fn measure(bench: &Bench) -> Result<Vec<Figure>> {
    let fixture = Fixture::create(bench).await?;
    let mut figures = fixture.grants().await?;
    figures.extend(fixture.revokes().await?);
    figures.push(fixture.checks());
    figures.extend(fixture.sign_ins().await?);
    figures.extend(fixture.queries().await?);
    fixture.deployment.stop().await;
    Ok(figures)
}

fn ms(since: Instant) -> f64 {
    since.elapsed().as_secs_f64() * 1e3
}

impl<'a> Fixture<'a> {
    async fn create(bench: &'a Bench) -> Result<Self> {
        let count = bench.plan.people_count;
        log_progress(format_args!("people: {count} accounts"));
        let deployment = Deployment::start(bench, Kind::Meta).await?;
        let session = Session::open(&bench.env, &deployment.credentials()).await?;
        let (cluster, namespace) = (session.cluster.clone(), session.namespace.id());
        let mut people = Vec::new();
        for number in 0..count {
            let login = Login::parse(&format!("p{number}"))?;
            people.push(Principal::User(login.clone()));
            let (name, email) = (String::new(), String::new());
            let password = Some(PASSWORD.to_owned());
            cluster
                .create_account(CreateAccount { login, tenant: TENANT, name, email, password, quota: None })
                .await?;
        }
        Ok(Self { bench, deployment, cluster, people, namespace })
    }

    async fn change(&self, who: &[Principal], role: Option<AccessRole>) -> Result<()> {
        for who in who.chunks(ACCESS_CHANGE_COUNT_MAX) {
            let changes = who.iter().map(|who| (who.clone(), role)).collect();
            let change = ChangeAccess {
                namespace: self.namespace,
                changes,
                valid_ms: None,
                partly: false,
                message: String::new(),
            };
            self.cluster.change_access(change).await?.results.into_iter().collect::<Result<Vec<()>>>()?;
        }
        Ok(())
    }

    /// One bulk grant, versus as many individual grants in PostgreSQL.
    async fn grants(&self) -> Result<Vec<Figure>> {
        let count = self.people.len();
        log_progress(format_args!("people: {count} grants"));
        let mut times = Vec::new();
        for _ in 0..self.bench.plan.runs * 10 {
            let started = now();
            self.change(&self.people, Some(AccessRole::Viewer)).await?;
            times.push(ms(started));
            self.change(&self.people, None).await?;
        }
        let p99 = Percentiles::of(times.clone()).p99;
        let what = format!("grant access to {count} users in one command, p99");
        let mut figures = vec![Figure::new(what, "ms", vec![p99])];
        if let Some(programs) = Postgres::programs(self.bench).filter(|_| self.bench.plan.peers) {
            let postgres = Postgres::start_new(self.bench, programs).await?;
            let separate = postgres.commit_grants(count).await?.as_secs_f64() * 1e3;
            figures.push(Figure::new(
                format!("PostgreSQL: {count} commits of one grant each"),
                "ms",
                vec![separate],
            ));
            let ratio = separate / Percentiles::of(times).p50;
            figures.push(Figure::new("speedup", "x", vec![ratio]));
        }
        Ok(figures)
    }

    /// Time from the request until every node enforces the revocation.
    async fn revokes(&self) -> Result<Vec<Figure>> {
        log_progress("people: revokes");
        let mut times = Vec::new();
        for who in self.people.iter().cycle().take(REVOKES) {
            let who = std::slice::from_ref(who);
            self.change(who, Some(AccessRole::Viewer)).await?;
            let started = now();
            self.change(who, None).await?;
            times.push(ms(started));
        }
        let Percentiles { p50, p99 } = Percentiles::of(times);
        Ok(vec![
            Figure::new("revocation reaching all nodes, p50", "ms", vec![p50]),
            Figure::new("the same, p99", "ms", vec![p99]),
        ])
    }

    /// The authorization check alone, which every request makes.
    fn checks(&self) -> Figure {
        let identity = Identity::User("p0".to_owned());
        let check = |_| {
            let started = env::process::cpu_seconds_of_thread();
            for _ in 0..CHECKS {
                let facts = NamespaceFacts {
                    namespace: self.namespace,
                    owner: "user/p0",
                    tenant: TENANT,
                    grants: &[],
                    above: &[],
                    now: Millis(1),
                };
                let allowed = authorize(&identity, Action::UseNamespace(Privilege::Read, facts));
                assert!(std::hint::black_box(allowed).is_ok(), "owners may read their own namespaces");
            }
            (env::process::cpu_seconds_of_thread() - started) * 1e9 / f64::from(CHECKS)
        };
        let samples = (0..self.bench.plan.runs).map(check).collect();
        Figure::new("permission check", "ns", samples)
    }

    /// Concurrent sign-ins. Password checks are deliberately slow and must not exhaust memory.
    async fn sign_ins(&self) -> Result<Vec<Figure>> {
        let count = SIGN_IN_CONCURRENCY.min(self.people.len());
        log_progress(format_args!("people: {count} sign in at once"));
        let file = client::CredentialFile::load(&*self.bench.env.disk, &self.deployment.credentials())?;
        let line = file.cluster_line()?;
        let client = Arc::new(Client::anonymous(&self.bench.env, &line.trust()?, ClientConfig::default())?);
        let before = usage::memory(&*self.bench.env.disk, &self.deployment.pids());
        let (started, mut all) = (now(), JoinSet::new());
        for who in &self.people[..count] {
            let Principal::User(login) = who.clone() else { unreachable!("they are user logins") };
            let (client, endpoints) = (client.clone(), line.endpoints.clone());
            all.spawn(async move {
                let (password, device) = (PASSWORD.to_owned(), "bench".to_owned());
                let proof = Proof::Password { login, password, code: None, device };
                client::sign_in(&*client, &endpoints, Transport::Quic, &proof).await.map(drop)
            });
        }
        let mut peak = before;
        while let Some(done) = all.join_next().await {
            done.map_err(|e| Error::internal(e.to_string()))??;
            peak = peak.max(usage::memory(&*self.bench.env.disk, &self.deployment.pids()));
        }
        Ok(vec![
            Figure::new(format!("{count} concurrent password checks"), "ms", vec![ms(started)]),
            Figure::new("memory used, all nodes", "MB", vec![(peak - before) as f64 / 1e6]),
        ])
    }

    /// Permission queries on a namespace with the maximum number of grants.
    async fn queries(&self) -> Result<Vec<Figure>> {
        let count = self.bench.plan.grant_count;
        log_progress(format_args!("people: queries over {count} grants"));
        let mut groups = Vec::new();
        for number in self.people.len()..count {
            let group = GroupName::parse(&format!("g{number}"))?;
            self.cluster.change_group(TENANT, &group, GroupChange::Create).await?;
            groups.push(Principal::Group(group));
        }
        self.change(&groups, Some(AccessRole::Viewer)).await?;
        self.change(&self.people, Some(AccessRole::Editor)).await?;
        let (mut explained, mut reached) = (Vec::new(), Vec::new());
        for who in self.people.iter().cycle().take(REVOKES) {
            let started = now();
            self.cluster.explain_access(self.namespace, who).await?;
            explained.push(ms(started));
            let started = now();
            self.cluster.list_reach(who).await?;
            reached.push(ms(started));
        }
        let figure = |what: &str, times| {
            let p99 = Percentiles::of(times).p99;
            Figure::new(format!("{what} among {count} grants, p99"), "ms", vec![p99])
        };
        Ok(vec![figure("explain a user's access,", explained), figure("list a user's access,", reached)])
    }
}
