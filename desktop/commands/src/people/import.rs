//! `admin user import`: feeds the reconciler from an account list.

use std::path::Path;

use client::roster::{RosterScope, from_csv};
use client::{read_named_file, read_piped_file};
use device::Session;
use serde_json::json;
use types::{Error, Login, counted, decode_text_file};

use crate::args::ImportRequest;
use crate::exit::{self, Failure};
use crate::output::Outcome;

/// Applies a list, or says what that would do.
pub async fn import(session: &Session, request: ImportRequest) -> exit::Result<Outcome> {
    let ImportRequest { file, update, complete, welcome, dry_run } = request;
    let bytes = if file == Path::new("-") {
        read_piped_file(std::io::stdin()).map_err(|e| Error::from(e).context("standard input"))?
    } else {
        read_named_file(&*session.env.disk, &file).map_err(|e| Error::from(e).context(file.display()))?
    };
    let scope = match (complete, update) {
        (true, _) => RosterScope::Complete,
        (false, true) => RosterScope::Changes,
        (false, false) => RosterScope::Additions,
    };
    let rosters = decode_text_file(&bytes).and_then(|text| from_csv(&text, scope));
    let rosters = rosters.map_err(|e| Failure::usage(e.context(file.display())))?;
    let mut report = session.cluster.import_accounts(&rosters, !dry_run).await?;
    if welcome && !dry_run {
        session.cluster.welcome_created(&mut report).await;
    }
    let mut lines = vec![format!(
        "{} {}",
        if dry_run { "would create" } else { "created" },
        counted(report.created.len() as u64, "account")
    )];
    lines.extend(report.created.iter().map(|(login, password)| match password {
        Some(password) => format!("{login} {password}"),
        None => login.to_string(),
    }));
    let names = |logins: &[Login]| Vec::from_iter(logins.iter().map(Login::to_string));
    let (changed, disabled) = (names(&report.changed), names(&report.disabled));
    for (verb, logins) in
        [("change", &changed), ("disable", &disabled)].into_iter().filter(|(_, all)| !all.is_empty())
    {
        let verb = if dry_run { format!("would {verb}") } else { format!("{verb}d") };
        lines.push(format!("{verb} {}", logins.join(", ")));
    }
    let created = report
        .created
        .iter()
        .map(|(login, password)| json!({ "login": login.as_str(), "password": password }));
    let failures = Vec::from_iter(report.problems.iter().map(|e| e.message().to_owned()));
    let json = json!({ "created": Vec::from_iter(created), "changed": changed, "disabled": disabled, "failures": failures });
    let mut outcome = Outcome::ok(lines.join("\n"), json);
    outcome.warnings = report.warnings;
    if report.problems.iter().any(Error::is_transient) {
        outcome.warnings.push("run the import again; existing accounts are kept".to_owned());
    }
    Ok(outcome.leaving(report.problems))
}
