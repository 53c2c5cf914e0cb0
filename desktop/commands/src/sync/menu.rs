//! `sync menu`: what a file manager's menu does with a synced file.

use std::path::{Path as LocalPath, PathBuf};

use client::{NewLink, line};
use daemon::menu::{install, remove};
use daemon::profile::SyncProfile;
use device::{Session, SessionOptions, system};
use proto::links::{LinkDetails, LinkScope, LinkTerms};
use proto::namespace::Entry;
use proto::shares::AccessRole;
use serde_json::json;
use types::{Error, NamespaceId, Path, Result, printable};

use super::local_path::{at_path, locate};
use crate::args::{MenuCommand, RemoteOrLocal};
use crate::output::Outcome;

/// The entry in the cluster that a local path stands for.
struct Selected {
    session: Session,
    namespace: NamespaceId,
    entry: Entry,
    path: Path,
}

/// Runs a `menu` subcommand. A file manager shows no output, so a failure is also a notification.
pub async fn run(profile: &SyncProfile, options: &SessionOptions, command: MenuCommand) -> Result<Outcome> {
    let env = &profile.env;
    let (title, outcome) = match command {
        MenuCommand::CopyLink { paths } => {
            ("No link was copied", async { copy_link(select(profile, options, &paths).await?).await }.await)
        }
        MenuCommand::CopyPublicLink { paths } => {
            let copy = async { copy_public_link(select(profile, options, &paths).await?).await };
            ("No public link was copied", copy.await)
        }
        MenuCommand::History { paths } => {
            ("Cannot show the versions", select(profile, options, &paths).await.and_then(open_history))
        }
        MenuCommand::Lock { paths } => {
            ("Not locked", async { set_lock(select(profile, options, &paths).await?, true).await }.await)
        }
        MenuCommand::Unlock { paths } => {
            ("Not unlocked", async { set_lock(select(profile, options, &paths).await?, false).await }.await)
        }
        MenuCommand::Install => return install(env, options).map(|files| files_outcome("wrote", &files)),
        MenuCommand::Remove => return remove(env).map(|files| files_outcome("removed", &files)),
    };
    if let Err(e) = &outcome {
        system::notify(title, e.message()).await;
    }
    outcome
}

async fn select(profile: &SyncProfile, options: &SessionOptions, paths: &[PathBuf]) -> Result<Selected> {
    let [local] = paths else { return Err(Error::invalid("select one file or folder")) };
    locate(&profile.load()?, local)?;
    let session = Session::open(&profile.env, options, false).await?;
    let argument = RemoteOrLocal { remote: None, local: local.clone() };
    let found = at_path(&session, &argument, async |session, path| {
        let (namespace, at) = session.namespace().await?.follow(path).await?;
        let entry = namespace.stat(&at).await?.ok_or_else(|| not_uploaded(local))?;
        Ok(Selected { session: session.clone(), namespace: namespace.id(), entry, path: path.clone() })
    });
    found.await.map_err(|failure| failure.error)
}

fn web_address(session: &Session) -> Result<&str> {
    let unknown =
        || Error::invalid("the web app's address is not known: sign in with `cloudsync login ADDRESS`");
    Ok(session.web_address().ok_or_else(unknown)?.trim_end_matches('/'))
}

async fn set_lock(Selected { session, path, .. }: Selected, is_locked: bool) -> Result<Outcome> {
    let (drive, name) = (session.drive().await?, printable(path.to_string()));
    let (title, text) = if is_locked {
        drive.lock(&path).await?;
        ("Locked", format!("Nobody else can change {name} for a week, or until you unlock it."))
    } else {
        drive.unlock(&path, &session.principal()?, false).await?;
        ("Unlocked", format!("Others can change {name}."))
    };
    system::notify(title, &text).await;
    Ok(Outcome::ok(text, json!({ "path": path.to_string() })))
}

fn not_uploaded(local: &LocalPath) -> Error {
    Error::not_found(format!("{} has not been uploaded: `cloudsync sync why` says why", printable(local)))
}

/// Copies what the web app's item of the same name does.
async fn copy_link(Selected { session, entry, .. }: Selected) -> Result<Outcome> {
    let url = format!("{}/item/{}", web_address(&session)?, entry.inode);
    let warnings = copy_address(&url, "Link", "It works for people who have access.").await;
    Ok(Outcome { warnings, ..Outcome::ok(url.clone(), json!({ "url": url })) })
}

async fn copy_public_link(Selected { session, namespace, entry, path }: Selected) -> Result<Outcome> {
    let web = web_address(&session)?;
    if path.is_root() {
        return Err(Error::invalid("that would publish all your files: select a file or folder inside"));
    }
    let login = session.login()?;
    let links = session.cluster.find_links(LinkScope::Creator(login.clone())).await?;
    let known = links.into_iter().filter(|link| link.info.inode == entry.inode && is_plain(link));
    let token = match known.into_iter().find_map(|link| link.token) {
        Some(token) => token,
        None => {
            let new = NewLink {
                namespace,
                inode: entry.inode,
                role: AccessRole::Viewer,
                password: None,
                valid_ms: None,
                name: path.to_string(),
                download_limit: None,
            };
            session.cluster.create_link(login, new).await?
        }
    };
    let url = format!("{web}/s/{}", line::to_line("", &token));
    let access = format!("Anyone with the link can view {}.", printable(path.to_string()));
    let warnings = copy_address(&url, "Public link", &access).await;
    Ok(Outcome { warnings, ..Outcome::ok(url.clone(), json!({ "url": url, "link": token.id.0 })) })
}

/// Puts a link in the clipboard, and tells the user whom it admits. Returns the command's warnings.
async fn copy_address(url: &str, kind: &str, access: &str) -> Vec<String> {
    match system::copy_to_clipboard(url) {
        Ok(()) => {
            system::notify(&format!("{kind} copied"), access).await;
            Vec::new()
        }
        Err(e) => {
            let text = format!("{}. {access} {url}", e.message());
            system::notify(&format!("{kind} ready, but not copied"), &text).await;
            vec![format!("not copied: {}", e.message())]
        }
    }
}

/// Whether a link is what the menu would create, so that handing it out grants neither more nor less.
fn is_plain(LinkDetails { info, terms, is_lapsed, is_paused, stopped_by, .. }: &LinkDetails) -> bool {
    let is_limited = info.has_password || info.expires.is_some() || info.download_limit.is_some();
    info.role == AccessRole::Viewer
        && !is_limited
        && !is_lapsed
        && !is_paused
        && stopped_by.is_none()
        && *terms == LinkTerms::default()
}

fn open_history(Selected { session, entry, path, .. }: Selected) -> Result<Outcome> {
    let web = web_address(&session)?;
    if entry.is_dir() {
        return Err(Error::invalid(format!("{path} is a folder, and only files have versions")));
    }
    let url = format!("{web}/versions/{}", entry.inode);
    let mut outcome = Outcome::ok(url.clone(), json!({ "url": url }));
    outcome.warnings.extend(system::open(&url).err().map(|e| format!("not opened: {}", e.message())));
    Ok(outcome)
}

fn files_outcome(verb: &str, files: &[PathBuf]) -> Outcome {
    let lines: String = files.iter().map(|file| format!("{verb} {}\n", printable(file))).collect();
    Outcome::ok(lines, json!({ "files": files }))
}
