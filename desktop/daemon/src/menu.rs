//! Adds the menu to this user's Nautilus and Dolphin. On Windows, the installer adds it to Explorer.

use std::io;
use std::path::PathBuf;

use device::{SessionOptions, system};
use env::Env;
use types::{Error, Result, printable};

use crate::profile::resolved;
use crate::report::shell_word;

const SCRIPT: &str = include_str!("../../../deploy/desktop/linux-menu/nautilus.in");
const SERVICE_MENU: &str = include_str!("../../../deploy/desktop/linux-menu/dolphin.desktop.in");

/// Below the user's data directory. Nautilus shows a script's directory as a submenu, and its name as the label.
const FILES: [&str; 6] = [
    "nautilus/scripts/CloudSync/Copy link",
    "nautilus/scripts/CloudSync/Copy public link",
    "nautilus/scripts/CloudSync/Version history",
    "nautilus/scripts/CloudSync/Lock",
    "nautilus/scripts/CloudSync/Unlock",
    "kio/servicemenus/cloudsync.desktop",
];

/// Writes the menu's files, which name this program and any explicit credential file, and returns their paths.
pub fn install(env: &Env, options: &SessionOptions) -> Result<Vec<PathBuf>> {
    let mut command = shell_word(&env::process::current_exe()?.to_string_lossy());
    if let Some(path) = &options.credentials {
        command += &format!(" --credentials {}", shell_word(&resolved(path)?.to_string_lossy()));
    }
    let paths = paths()?;
    for (path, text) in paths.iter().zip(texts(&command)) {
        let write = || {
            env.disk.create_dir_all(path.parent().expect("each file is in a directory"))?;
            env.disk.write_atomic(path, text.as_bytes())?;
            // Both file managers ignore a file that is not executable.
            env.disk.set_attributes(path, Some(0o755), None)
        };
        write().map_err(|e| Error::from(e).context(printable(path)))?;
    }
    Ok(paths)
}

/// Removes the menu's files, and returns those that were there.
pub fn remove(env: &Env) -> Result<Vec<PathBuf>> {
    let mut removed = Vec::new();
    let paths = paths()?;
    for path in &paths {
        match env.disk.remove_file(path) {
            Ok(()) => removed.push(path.clone()),
            Err(e) if e.kind() == io::ErrorKind::NotFound => {}
            Err(e) => return Err(Error::from(e).context(printable(path))),
        }
    }
    let _ = paths[0].parent().map(|submenu| env.disk.remove_dir(submenu)); // It may hold the user's own scripts.
    Ok(removed)
}

/// `None` on a system whose file manager is not set up here.
pub fn is_installed(env: &Env) -> Option<bool> {
    Some(paths().ok()?.iter().all(|path| env.disk.exists(path)))
}

fn paths() -> Result<Vec<PathBuf>> {
    if !cfg!(target_os = "linux") {
        return Err(Error::invalid("this menu is for Nautilus and Dolphin on Linux"));
    }
    let data = std::env::var_os("XDG_DATA_HOME").map(PathBuf::from).filter(|dir| dir.is_absolute());
    let data = data.or_else(|| Some(system::home_dir()?.join(".local/share")));
    let data = data.ok_or_else(|| Error::invalid("there is no home directory: set HOME"))?;
    Ok(FILES.iter().map(|file| data.join(file)).collect())
}

/// The content of each of [`FILES`], for a command in shell syntax.
fn texts(command: &str) -> [String; 6] {
    let script = |action| SCRIPT.replace("@ACTION@", action).replace("@COMMAND@", command);
    let value = command.replace('\\', r"\\").replace('\n', r"\n").replace('%', "%%");
    [
        script("copy-link"),
        script("copy-public-link"),
        script("history"),
        script("lock"),
        script("unlock"),
        SERVICE_MENU.replace("@COMMAND@", &value),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_path_stays_one_word() {
        let [script, .., menu] = texts(&shell_word(r"/ann's 100%/a\b"));
        assert!(script.contains(r#"exec '/ann'"'"'s 100%/a\b' sync menu copy-link -- "$@""#), "{script}");
        assert!(menu.contains(r#"Exec='/ann'"'"'s 100%%/a\\b' sync menu history -- %F"#), "{menu}");
    }
}
