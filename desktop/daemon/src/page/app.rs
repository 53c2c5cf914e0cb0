//! What the app's page can see and do.
//!
//! Owns: the JSON between the page and the daemon. Both ship in one program, so it is not an interface. The
//! page's side is `apps/web/desktop/types.ts`.
//! Knows nothing of: HTTP, who may ask.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path as LocalPath, PathBuf};
use std::sync::Arc;

use client::conflicts::HIDDEN_DIR;
use device::{credentials, system};
use env::time;
use serde::Deserialize;
use serde_json::{Value, json};
use sync::{Guard, GuardAnswer};
use types::{DeviceId, Error, ErrorKind, Name, NamespaceId, Path, Result, printable};

use super::enrol::PendingSignIn;
use crate::conflicts::{self, KeptSide, PlacedConflict};
use crate::daemon::SyncDaemon;
use crate::folders::FolderChoices;
use crate::limits::{SYNC_CHOICE_COUNT_MAX, SYNC_CHOICE_SIZED_COUNT_MAX, SYNC_PAGE_WAIT};
use crate::profile::{SyncProfile, resolved};
use crate::settings::SyncLimits;
use crate::{change, menu};

/// A request of the page. `dir` is a synced folder, and `path` is relative to it.
#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case", deny_unknown_fields)]
pub enum PageAction {
    /// Waits until the state differs from the one with this digest.
    State {
        seen: Option<String>,
    },
    /// What the first run proposes, and the settings that the system keeps.
    Machine,
    SetAutostart {
        is_on: bool,
    },
    SetMenu {
        is_on: bool,
    },
    SignIn {
        address: String,
        device: String,
        authority: Option<String>,
    },
    ConfirmSignIn {
        login: String,
    },
    CancelSignIn,
    SignOut,
    /// The version of a newer client that the server offers.
    NewerVersion,
    /// Mounts at a place as it was typed, or unmounts.
    SetMount {
        dir: Option<String>,
    },
    Move {
        dir: PathBuf,
        to: String,
    },
    /// Accepts what the device has done.
    DismissAlarm {
        device: String,
    },
    /// The directories below a synced folder's remote side, or without `dir`, below the home.
    List {
        dir: Option<PathBuf>,
        path: String,
    },
    Add {
        dir: String,
        remote: String,
        excluded: Vec<PathBuf>,
    },
    Remove {
        dir: PathBuf,
    },
    Open {
        dir: PathBuf,
    },
    Pause {
        dir: Option<PathBuf>,
    },
    Resume {
        dir: Option<PathBuf>,
    },
    /// `guard` is the one that the user has seen.
    Answer {
        dir: PathBuf,
        guard: Guard,
        answer: GuardAnswer,
    },
    Exclude {
        dir: PathBuf,
        path: String,
        is_excluded: bool,
    },
    Limit {
        limits: SyncLimits,
    },
    Conflicts,
    Resolve {
        id: String,
        keep: KeptSide,
    },
    Quit,
}

/// The daemon as the page sees it.
pub struct DesktopApp {
    pub daemon: Arc<SyncDaemon>,
    sign_in: PendingSignIn,
}

impl DesktopApp {
    pub fn new(daemon: Arc<SyncDaemon>) -> Self {
        Self { daemon, sign_in: PendingSignIn::default() }
    }

    /// Performs an action, and returns its result or `null`.
    pub async fn perform(&self, action: PageAction) -> Result<Value> {
        let (daemon, profile) = (&self.daemon, &self.daemon.profile);
        let env = &profile.env;
        match action {
            PageAction::State { seen } => return Ok(self.next_state(seen).await),
            PageAction::Machine => return Ok(self.machine()),
            PageAction::List { dir, path } => return self.list(dir, &path).await,
            PageAction::Conflicts => {
                let all = conflicts::gather(&daemon.session()?, profile).await?;
                return Ok(all.iter().map(PlacedConflict::to_json).collect());
            }
            PageAction::SetAutostart { is_on } => system::set_autostart(env, is_on)?,
            PageAction::SetMenu { is_on: true } => drop(menu::install(env, &daemon.options)?),
            PageAction::SetMenu { is_on: false } => drop(menu::remove(env)?),
            PageAction::SignIn { address, device, authority } => {
                let url = self.sign_in.begin(env, &address, &device, authority).await?;
                let _ = system::open(&url); // The page links to it too.
            }
            PageAction::ConfirmSignIn { login } => self.sign_in.confirm(&login, daemon).await?,
            PageAction::SignOut => daemon.sign_out().await?,
            PageAction::NewerVersion => return Ok(json!(daemon.session()?.newer_version().await)),
            PageAction::SetMount { dir } => {
                change::set_mount(profile, dir.map(|dir| typed_dir(&dir, system::home_dir())).transpose()?)
                    .await?;
            }
            PageAction::Move { dir, to } => {
                drop(change::move_folder(profile, &dir, &typed_dir(&to, system::home_dir())?).await?)
            }
            PageAction::DismissAlarm { device } => self.dismiss_alarm(&device).await?,
            PageAction::Quit => daemon.ask_to_quit(),
            PageAction::CancelSignIn => self.sign_in.cancel().await,
            PageAction::Add { dir, remote, excluded } => self.add(&dir, &remote, excluded).await?,
            PageAction::Remove { dir } => drop(change::remove(profile, &dir).await?),
            PageAction::Open { dir } => {
                let place = daemon.report(Some(&dir)).into_places().pop();
                system::open(
                    &place.ok_or_else(|| Error::not_found("it is no longer synced"))?.dir.to_string_lossy(),
                )?;
            }
            PageAction::Pause { dir } => drop(change::pause(profile, dir).await?),
            PageAction::Resume { dir } => {
                let _ = daemon.connect().await; // The state shows the error.
                change::resume(profile, dir, None).await?;
            }
            PageAction::Answer { dir, guard, answer } => {
                let report = daemon.report(Some(&dir));
                let is_mount = report.mount.is_some();
                if report.into_places().pop().and_then(|folder| folder.status.guard) != Some(guard) {
                    return Err(Error::conflict("the situation has changed: look at it again"));
                }
                match is_mount {
                    true => daemon.mount.answer(answer).await?,
                    false => drop(change::resume(profile, Some(dir), Some(answer)).await?),
                }
            }
            PageAction::Exclude { dir, path, is_excluded } => {
                change::set_excluded(profile, &dir, &path, is_excluded).await?;
            }
            PageAction::Limit { limits } => change::limit(profile, |_| limits).await.map(drop)?,
            PageAction::Resolve { id, keep } => {
                let session = daemon.session()?;
                let conflict = conflicts::find(&session, profile, LocalPath::new(&id)).await?;
                conflicts::keep(&session, &conflict, keep).await?;
            }
        }
        Ok(Value::Null)
    }

    /// Costs nothing while it waits. It also returns after a while, before a browser would give up.
    async fn next_state(&self, seen: Option<String>) -> Value {
        let differs = async {
            loop {
                let (changed, mut stage) = (self.daemon.changed(), self.sign_in.stage());
                let state = self.state();
                if state["digest"].as_str() != seen.as_deref() {
                    return state;
                }
                tokio::select! {
                    () = changed => {}
                    _ = stage.changed() => {}
                }
            }
        };
        time::timeout(SYNC_PAGE_WAIT, differs).await.unwrap_or_else(|_| self.state())
    }

    fn state(&self) -> Value {
        let (report, profile) = (self.daemon.report(None), &self.daemon.profile);
        let account = match self.daemon.session() {
            _ if !profile.env.disk.exists(&profile.credentials) => Value::Null,
            Ok(session) => json!({
                "login": session.login().ok().map(ToString::to_string),
                "web": session.web_address(),
                "path": session.network_path().to_string(),
            }),
            Err(e) => json!({ "error": e.message(), "is_transient": e.is_transient() }),
        };
        let sign_in = json!(*self.sign_in.stage().borrow());
        let mut state = json!({ "account": account, "sign_in": sign_in, "folders": report.folders, "mount": report.mount, "limits": report.limits });
        let mut hasher = DefaultHasher::new();
        state.to_string().hash(&mut hasher);
        state["digest"] = json!(hasher.finish().to_string());
        state
    }

    fn machine(&self) -> Value {
        let SyncProfile { env, credentials } = &self.daemon.profile;
        // What starts at login is the daemon of the usual credential file.
        let is_usual =
            credentials::login_path().is_some_and(|usual| resolved(&usual).as_ref() == Ok(credentials));
        json!({
            "device": env::process::host_name(),
            "dir": system::home_dir().map(|home| home.join("CloudSync").to_string_lossy().into_owned()),
            "is_autostart": is_usual.then(|| system::is_autostart(env)),
            "can_mount": cfg!(target_os = "linux"),
            "has_menu": menu::is_installed(env),
            "version": env!("CARGO_PKG_VERSION"),
        })
    }

    async fn list(&self, dir: Option<PathBuf>, inner: &str) -> Result<Value> {
        let (mut session, mut path) = (self.daemon.session()?, Path::root());
        if let Some(dir) = dir {
            let (namespace, top) =
                self.daemon.profile.load()?.containing_folder(&dir)?.0.remote_location()?;
            (session, path) = (session.in_namespace(namespace), top);
        }
        for name in inner.split('/').filter(|name| !name.is_empty()) {
            path = path.join(Name::parse(name)?)?;
        }
        let drive = session.drive().await?;
        let listed = async {
            let (volume, at) = drive.resolve(&path).await?;
            volume.list_whole_dir(&at).await
        };
        let entries = match listed.await {
            Err(e) if e.kind() == ErrorKind::NotFound => Vec::new(), // The first sync creates it.
            entries => entries?,
        };
        let dirs = entries.iter().filter(|entry| entry.is_folder() && entry.name != HIDDEN_DIR);
        let mut names: Vec<Name> = dirs.filter_map(|entry| Name::parse(&entry.name).ok()).collect();
        let more = names.split_off(names.len().min(SYNC_CHOICE_COUNT_MAX)).len();
        let sized = names.iter().take(SYNC_CHOICE_SIZED_COUNT_MAX).cloned().collect();
        let mut sizes = drive.sizes(&path, sized).await.unwrap_or_default().into_iter(); // They are only a help.
        let dirs = names.iter().map(|name| json!({ "name": name.as_str(), "size": sizes.next().flatten() }));
        Ok(json!({ "dirs": dirs.collect::<Vec<_>>(), "more": more }))
    }

    async fn dismiss_alarm(&self, device: &str) -> Result<()> {
        let (places, session) = (self.daemon.report(None).into_places(), self.daemon.session()?);
        let alarm = places.iter().flat_map(|place| &place.status.alarms).find(|alarm| alarm.device == device);
        let Some((alarm, device)) = alarm.zip(device.parse().ok()) else { return Ok(()) };
        session.cluster.dismiss_alarm(NamespaceId(alarm.namespace), DeviceId(device)).await.map(drop)
    }

    async fn add(&self, typed: &str, remote: &str, exclude: Vec<PathBuf>) -> Result<()> {
        let dir = typed_dir(typed, system::home_dir())?;
        let choices =
            FolderChoices { remote: Some(Path::parse(remote)?), exclude, ..FolderChoices::default() };
        change::add(&self.daemon.profile, &self.daemon.options, &dir, choices).await.map(drop)
    }
}

/// No shell has expanded `~`, and the user does not know the daemon's working directory.
fn typed_dir(typed: &str, home: Option<PathBuf>) -> Result<PathBuf> {
    let typed = LocalPath::new(typed.trim());
    let dir = match (typed.strip_prefix("~"), &home) {
        (Ok(inner), Some(home)) => home.join(inner),
        _ => typed.to_owned(),
    };
    if !dir.is_absolute() {
        let example = home.unwrap_or_default().join("CloudSync");
        return Err(Error::invalid(format!("enter the folder's full path, such as {}", printable(example))));
    }
    Ok(dir)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typed_folder_is_absolute_or_in_the_home() {
        let home = std::path::absolute("ann").unwrap();
        let dir = |typed: &str| typed_dir(typed, Some(home.clone())).ok();
        assert_eq!(dir(" ~/Work "), Some(home.join("Work")));
        assert_eq!(dir(home.to_str().unwrap()), Some(home.clone()));
        assert_eq!(["", "Work", "~bob/Work"].map(dir), [None, None, None]);
    }
}
