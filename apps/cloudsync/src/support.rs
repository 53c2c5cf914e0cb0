//! `support bundle`: collects cluster diagnostics in one file.
//!
//! Owns: the contents and their redaction. Secrets are omitted, and names and addresses are replaced with consistent
//! numbers so that entries can still be correlated.
//! Knows nothing of: diagnosis.

use std::collections::BTreeMap;
use std::path::Path;

use commands::args::BundleRequest;
use commands::output::{Outcome, size, time, with_strings};
use device::{Session, SessionOptions};
use env::Env;
use serde_json::{Value, json};
use types::{Error, Result};

use crate::admin;
use crate::doctor;
use crate::limits::SUPPORT_LOG_SIZE_MAX;

/// Fields that contain user names, hosts or paths.
const SENSITIVE_FIELDS: [&str; 10] =
    ["path", "native", "control", "zone", "identity", "author", "owner", "name", "cluster", "uuid"];

/// Collects and writes the bundle, recording an error for each source that fails.
pub async fn bundle(env: &Env, options: &SessionOptions, request: &BundleRequest) -> Result<Outcome> {
    let mut findings =
        commands::doctor::report(&doctor::run_checks(env, options, request.config.as_deref()).await).json;
    // Their texts may name anybody and anything, as may a log.
    for finding in findings.as_array_mut().into_iter().flatten().filter(|_| !request.names) {
        *finding = json!({ "subject": finding["subject"], "good": finding["good"] });
    }
    let mut bundle = json!({
        "made": time(env.clock.wall()),
        "version": env!("CARGO_PKG_VERSION"),
        "doctor": findings,
    });
    match cluster(env, options).await {
        Ok(parts) => parts.into_iter().for_each(|(name, part)| bundle[name] = part),
        Err(e) => bundle["error"] = e.message().into(),
    }
    for log in &request.logs {
        bundle["logs"][log.display().to_string()] = tail(env, log)?.into();
    }
    if !request.names {
        bundle = Redactor::of(&bundle).redact(bundle);
    }
    let text =
        serde_json::to_vec_pretty(&with_strings(bundle)).map_err(|e| Error::internal(e.to_string()))?;
    let out = request.out.display();
    env.disk.write_atomic(&request.out, &text).map_err(|e| Error::from(e).context(&out))?;
    let hidden = if request.names { "with names, paths and addresses" } else { "without names" };
    let summary = format!("{out}: {}, {hidden}", size(text.len() as u64));
    Ok(Outcome::ok(summary, json!({ "file": request.out, "bytes": text.len() })))
}

async fn cluster(env: &Env, options: &SessionOptions) -> Result<[(&'static str, Value); 4]> {
    let session = Session::open(env, options, true).await?;
    let status = session.cluster.fetch_status().await?;
    let chunks = session.blocks().stats().await.ok().filter(|chunks| !chunks.is_withheld);
    let backups = session.cluster.fetch_backup_status().await.ok();
    let healing = admin::heal(&session, &status).await;
    Ok([
        ("status", admin::cluster(&status, chunks.as_ref(), backups.as_ref()).json),
        ("nodes", admin::nodes(&status).json),
        ("disks", admin::disks(&status).json),
        ("healing", healing.map_or_else(|e| e.error.message().into(), |outcome| outcome.json)),
    ])
}

/// The last lines of a log.
fn tail(env: &Env, path: &Path) -> Result<Vec<String>> {
    let read = || {
        let file = env.disk.open(path, env::OpenMode::Read)?;
        let start = file.len()?.saturating_sub(SUPPORT_LOG_SIZE_MAX);
        let mut bytes = vec![0; SUPPORT_LOG_SIZE_MAX as usize];
        let mut filled = 0;
        while let count @ 1.. = file.read_at(&mut bytes[filled..], start + filled as u64)? {
            filled += count;
        }
        bytes.truncate(filled);
        Ok(bytes)
    };
    let bytes = read().map_err(|e: std::io::Error| Error::from(e).context(path.display()))?;
    Ok(String::from_utf8_lossy(&bytes).lines().map(str::to_owned).collect())
}

/// Maps each name in a bundle to its placeholder.
struct Redactor(BTreeMap<String, String>);

impl Redactor {
    fn of(bundle: &Value) -> Self {
        let mut found = BTreeMap::new();
        collect(bundle, &mut found);
        Self(found)
    }

    /// Replaces names with placeholders, including inside longer strings.
    fn redact(&self, value: Value) -> Value {
        match value {
            Value::String(text) => Value::String(self.redact_text(text)),
            Value::Array(values) => values.into_iter().map(|value| self.redact(value)).collect(),
            Value::Object(fields) => {
                fields.into_iter().map(|(name, value)| (self.redact_text(name), self.redact(value))).collect()
            }
            other => other,
        }
    }

    fn redact_text(&self, text: String) -> String {
        // Longest first, since one name may be a prefix of another.
        let mut names: Vec<(&String, &String)> = self.0.iter().collect();
        names.sort_by_key(|(name, _)| std::cmp::Reverse(name.len()));
        names.into_iter().fold(text, |text, (name, number)| text.replace(name.as_str(), number))
    }
}

fn collect(value: &Value, found: &mut BTreeMap<String, String>) {
    match value {
        Value::Array(values) => values.iter().for_each(|value| collect(value, found)),
        Value::Object(fields) => {
            for (field, value) in fields {
                match value {
                    // A single character would match everywhere.
                    Value::String(text) if SENSITIVE_FIELDS.contains(&field.as_str()) && text.len() > 1 => {
                        let number = found.len() + 1;
                        found.entry(text.clone()).or_insert_with(|| format!("<{field} {number}>"));
                    }
                    other => collect(other, found),
                }
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_redacted_everywhere() {
        let bundle = json!({
            "disks": [{ "path": "/home/ann/disk1", "used": 7 }, { "path": "/home/ann/disk10" }],
            "nodes": [{ "native": "10.0.0.5:7400", "zone": "a" }],
            "problems": ["/home/ann/disk10 is not there", "node 10.0.0.5:7400 is down"],
        });
        let hidden = Redactor::of(&bundle).redact(bundle).to_string();
        for name in ["ann", "10.0.0.5"] {
            assert!(!hidden.contains(name), "{hidden}");
        }
        let placeholder =
            hidden.split("\"problems\":[\"").nth(1).and_then(|rest| rest.split('>').next()).unwrap();
        assert_eq!(
            hidden.matches(placeholder).count(),
            2,
            "a disk has the same placeholder everywhere: {hidden}"
        );
        assert!(hidden.contains("\"used\":7"));
    }
}
