//! The desktop of macOS, through its own commands.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use env::Env;
use types::{Error, Result};

use super::places::{autostart_log, home_dir};
use super::programs::start;

const AGENT: &str = include_str!("../../../../deploy/desktop/macos/agent.plist.in");

pub(super) fn open(target: &str) -> Result<()> {
    start(vec!["/usr/bin/open".into(), target.into()])
}

pub(super) async fn notify(title: &str, text: &str) -> Result<()> {
    // As arguments, the texts are not taken for a script.
    let script =
        "on run words_\ndisplay notification (item 2 of words_) with title (item 1 of words_)\nend run";
    start(["/usr/bin/osascript", "-e", script, title, text].map(OsString::from).into())
}

/// launchd reads the agent at the next login.
pub(super) fn set_autostart(env: &Env, on: bool) -> Result<()> {
    let path = agent_path().ok_or_else(|| Error::invalid("there is no home directory: set HOME"))?;
    if !on {
        return match env.disk.remove_file(&path) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => Ok(removed?),
        };
    }
    let escaped = |path: &Path| path.to_string_lossy().replace('&', "&amp;").replace('<', "&lt;");
    let agent = AGENT.replace("@PROGRAM@", &escaped(&env::process::current_exe()?));
    let agent = agent.replace("@LOG@", &escaped(&autostart_log(env)?));
    env.disk.create_dir_all(path.parent().expect("the path has a directory"))?;
    Ok(env.disk.write_atomic(&path, agent.as_bytes())?)
}

pub(super) fn is_autostart(env: &Env) -> bool {
    agent_path().is_some_and(|path| env.disk.exists(&path))
}

pub(super) fn copy_to_clipboard(text: &str) -> Result<()> {
    match env::process::run_with_input(&["/usr/bin/pbcopy".into()], text.as_bytes())? {
        true => Ok(()),
        false => Err(Error::invalid("cannot reach the clipboard")),
    }
}

fn agent_path() -> Option<PathBuf> {
    Some(home_dir()?.join("Library/LaunchAgents/org.cloudsync.sync.plist"))
}
