//! Says how far the cluster is with the certificate that a node wants by ACME.

use client::Cluster;
use commands::output::time;
use proto::acme::{AcmeSubject, FetchAcme};

/// What there is, or else what is wrong and what to do.
pub async fn check(cluster: &Cluster, subject: &AcmeSubject) -> Result<String, (String, String)> {
    let (names, now) = (subject.names.join(", "), cluster.env.clock.agreed());
    let all = cluster.ask_root(&FetchAcme).await;
    let all = all.map_err(|e| {
        (e.message().to_owned(), "use an administrator's credentials, on an updated cluster".to_owned())
    })?;
    let state = all.into_iter().find(|it| it.subject == *subject).unwrap_or_default();
    let held = match (state.chain.is_empty(), state.expires > now) {
        (true, _) => format!("{names} has no certificate"),
        (_, true) => format!("{names} has a certificate until {}", time(state.expires)),
        (_, false) => format!("the certificate of {names} has expired"),
    };
    match (state.problem.as_str(), state.expires > now) {
        ("", true) => Ok(held),
        ("", false) => Err((
            held,
            "if the node runs with this configuration, it is ordering one: look again in a minute".to_owned(),
        )),
        (problem, _) => {
            Err((format!("{held}: {problem}"), format!("the next attempt is at {}", time(state.wait_until))))
        }
    }
}
