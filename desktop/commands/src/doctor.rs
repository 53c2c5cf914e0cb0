//! `doctor` on a user's machine: the sign-in, the path to the cluster, and a file system.
//!
//! Owns: those checks, and how findings are shown.
//! Knows nothing of: checking a server, which the full program adds.

mod filesystem;
mod finding;
mod tokens;

use std::path::Path;

use device::{Session, SessionOptions};
use env::Env;
use net::NetworkPath;
use serde_json::{Value, json};

use crate::exit::Exit;
use crate::output::Outcome;
pub use finding::Finding;
pub use tokens::wide_tokens;

/// Checks the file system of a directory if one is given, and otherwise the connection.
pub(crate) async fn run(env: &Env, options: &SessionOptions, dir: Option<&Path>) -> Outcome {
    if let Some(dir) = dir {
        return report(&filesystem::check(env, dir).await);
    }
    report(&match Session::open(env, options, false).await {
        Ok(session) => {
            let who = session.principal().map(|who| match session.is_link() {
                true => Finding::good("sign-in", format!("a link of {who}")),
                false => Finding::good("sign-in", who.to_string()),
            });
            Vec::from_iter(who.into_iter().chain([connection(&session)]).chain(wide_tokens(&session).await))
        }
        Err(e) if e.is_transient() => {
            vec![Finding::error(
                "connection",
                &e,
                "if that does not help, check that the web app opens in a browser here",
            )]
        }
        Err(e) => vec![Finding::error("sign-in", &e, "run `cloudsync login` with the web app's address")],
    })
}

/// Says how the session reaches the cluster.
pub fn connection(session: &Session) -> Finding {
    let (web, proxy) = (session.web_address().unwrap_or_default(), session.proxy());
    let found = match session.network_path() {
        NetworkPath::Quic => "QUIC, directly to the nodes".to_owned(),
        NetworkPath::Tcp => "TCP, directly to the nodes; UDP did not get through".to_owned(),
        NetworkPath::Tunnel => {
            let proxy = proxy.map(|proxy| format!(" and the proxy {proxy}")).unwrap_or_default();
            format!("tunnel through {web}{proxy}; the nodes did not answer directly")
        }
    };
    Finding::good("connection", found)
}

/// Prints each finding with its fix below it. Exits with code 3 if any check failed.
pub fn report(findings: &[Finding]) -> Outcome {
    let width = findings.iter().map(|finding| finding.subject.len()).max().unwrap_or_default();
    let mut text = String::new();
    for Finding { subject, found, remedy } in findings {
        let mark = if remedy.is_some() { '!' } else { ' ' };
        text.push_str(&format!("{mark} {subject:<width$}  {}\n", types::escape_control_chars(found)));
        remedy.iter().for_each(|remedy| text.push_str(&format!("  {:<width$}  -> {remedy}\n", "")));
    }
    let wrong = findings.iter().filter(|finding| finding.remedy.is_some()).count();
    let exit = if wrong == 0 { Exit::Ok } else { Exit::Degraded };
    Outcome { text, json: values(findings), warnings: Vec::new(), exit, left: Vec::new() }
}

fn values(findings: &[Finding]) -> Value {
    let value = |Finding { subject, found, remedy }: &Finding| json!({ "subject": subject, "found": found, "good": remedy.is_none(), "remedy": remedy });
    findings.iter().map(value).collect()
}
