//! A freedesktop.org desktop.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::path::PathBuf;

use env::Env;
use types::{Error, Result};
use zbus::Variant;

use super::places::{dir_in, home_dir};
use super::programs::start;

pub(super) fn open(target: &str) -> Result<()> {
    require_desktop()?;
    start(vec!["xdg-open".into(), target.into()])
}

pub(super) async fn notify(title: &str, text: &str) -> Result<()> {
    const SERVICE: &str = "org.freedesktop.Notifications";
    if dir_in("DBUS_SESSION_BUS_ADDRESS").is_none() {
        return Err(Error::unavailable("there is no session bus"));
    }
    let failed = |e: zbus::Error| Error::unavailable(e.to_string());
    // The body may contain markup.
    let body = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let (actions, hints) = (Vec::<&str>::new(), BTreeMap::<&str, Variant<'_>>::new());
    let arguments = ("CloudSync", 0_u32, "folder-remote", title, body, actions, hints, -1_i32);
    let bus = zbus::Connection::session().await.map_err(failed)?;
    let path = "/org/freedesktop/Notifications";
    bus.call_method(Some(SERVICE), path, Some(SERVICE), "Notify", &arguments).await.map(drop).map_err(failed)
}

pub(super) fn set_autostart(env: &Env, on: bool) -> Result<()> {
    let path = autostart_path().ok_or_else(|| Error::invalid("there is no home directory: set HOME"))?;
    if !on {
        return match env.disk.remove_file(&path) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => Ok(removed?),
        };
    }
    let entry = desktop_entry(&env::process::current_exe()?.to_string_lossy());
    env.disk.create_dir_all(path.parent().expect("the path has a directory"))?;
    Ok(env.disk.write_atomic(&path, entry.as_bytes())?)
}

pub(super) fn is_autostart(env: &Env) -> bool {
    autostart_path().is_some_and(|path| env.disk.exists(&path))
}

pub(super) fn copy_to_clipboard(text: &str) -> Result<()> {
    require_desktop()?;
    let script = r#"for c in wl-copy "xclip -selection clipboard" "xsel -ib"; do
        printf %s "$1" | $c >/dev/null 2>&1 && exit; done; exit 1"#;
    match env::process::run_attached(&["sh", "-c", script, "sh", text].map(OsString::from))? {
        true => Ok(()),
        false => Err(Error::invalid("cannot reach the clipboard: install wl-clipboard or xclip")),
    }
}

fn require_desktop() -> Result<()> {
    let display = dir_in("WAYLAND_DISPLAY").or_else(|| dir_in("DISPLAY"));
    display.map(drop).ok_or_else(|| Error::invalid("there is no desktop here"))
}

fn autostart_path() -> Option<PathBuf> {
    let config = dir_in("XDG_CONFIG_HOME").or_else(|| Some(home_dir()?.join(".config")));
    Some(config?.join("autostart/cloudsync.desktop"))
}

fn desktop_entry(program: &str) -> String {
    // A quoted argument is escaped once for the command line and once as a string value.
    let escape = |c: char| match c {
        '"' | '`' | '$' => format!(r"\\{c}"),
        '\\' => r"\\\\".to_owned(),
        '%' => "%%".to_owned(),
        _ => c.to_string(),
    };
    let program: String = program.chars().map(escape).collect();
    format!(
        "[Desktop Entry]\nType=Application\nName=CloudSync\nExec=\"{program}\" sync daemon --wait-for-sign-in\n"
    )
}
