//! The app's files, from `apps/web/desktop`. They need no build step, and share their styles with the web app.

macro_rules! web {
    ($($path:literal),+) => {
        concat!($(include_str!(concat!("../../../../apps/web/", $path))),+)
    };
}

const STYLES: &str = web!(
    "src/ui/theme.css",
    "src/ui/button.css",
    "src/ui/field.css",
    "src/ui/dialog.css",
    "src/ui/name.css",
    "src/ui/progress.css",
    "src/ui/states.css",
    "desktop/app.css"
);

/// The page, whose files are below `base`. `status` is markup for a browser without JavaScript.
pub fn page(base: &str, status: &str) -> String {
    web!("desktop/index.html").replace("@BASE@", base).replace("@STATUS@", status)
}

/// The media type and the content of a file.
pub fn file(name: &str) -> Option<(&'static str, &'static str)> {
    let script = match name {
        "app.css" => return Some(("text/css; charset=utf-8", STYLES)),
        "icon.svg" => return Some(("image/svg+xml", web!("public/favicon.svg"))),
        "app.js" => web!("desktop/app.js"),
        "add-folder.js" => web!("desktop/add-folder.js"),
        "alarms.js" => web!("desktop/alarms.js"),
        "chooser.js" => web!("desktop/chooser.js"),
        "conflicts.js" => web!("desktop/conflicts.js"),
        "daemon.js" => web!("desktop/daemon.js"),
        "dom.js" => web!("desktop/dom.js"),
        "folder.js" => web!("desktop/folder.js"),
        "parts.js" => web!("desktop/parts.js"),
        "settings.js" => web!("desktop/settings.js"),
        "sign-in.js" => web!("desktop/sign-in.js"),
        "words.js" => web!("desktop/words.js"),
        _ => return None,
    };
    Some(("text/javascript; charset=utf-8", script))
}
