//! The terminal's alternate screen, restored however the program exits.
//!
//! Owns: entering and leaving it, unbuffered key input, and quitting.
//! Knows nothing of: what is shown.

use std::io::{IsTerminal, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use env::process::{Signal, exit_by_signal, is_running, start_detached};
use tokio::signal::unix::{SignalKind, signal};
use types::{Error, Result};

/// Escape sequences to enter the alternate screen and hide the cursor, and to undo both.
const ENTER: &str = "\x1b[?1049h\x1b[?25l";
const LEAVE: &str = "\x1b[?25h\x1b[?1049l";

/// Ensures that the screen is left only once: a panic leaves it to print, and unwinding then drops the guard.
static IS_OPEN: AtomicBool = AtomicBool::new(false);

/// Holds the alternate screen until dropped.
#[derive(Debug)]
pub struct Screen(());

impl Screen {
    /// Switches standard output to the alternate screen.
    pub fn enter() -> Self {
        IS_OPEN.store(true, Ordering::SeqCst);
        let previous_hook = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            leave();
            previous_hook(panic);
        }));
        set_terminal(&["-icanon", "-echo", "min", "1"]);
        show(ENTER);
        Self(())
    }

    /// Shows frames until they end or the user types `q`. A signal terminates the program with its default action.
    pub async fn show(self, frames: impl Future<Output = Result<()>>) -> Result<()> {
        let mut interrupt = signal(SignalKind::interrupt()).map_err(Error::from)?;
        let mut terminate = signal(SignalKind::terminate()).map_err(Error::from)?;
        let mut hangup = signal(SignalKind::hangup()).map_err(Error::from)?;
        let received = tokio::select! {
            done = frames => return done,
            () = quit() => return Ok(()),
            _ = interrupt.recv() => Signal::Interrupt,
            _ = terminate.recv() => Signal::Terminate,
            _ = hangup.recv() => Signal::Hangup,
        };
        drop(self);
        exit_by_signal(received)
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        leave();
    }
}

fn leave() {
    if IS_OPEN.swap(false, Ordering::SeqCst) {
        show(LEAVE);
        set_terminal(&["icanon", "echo"]);
    }
}

fn show(text: &str) {
    let mut terminal = std::io::stdout().lock();
    // A closed terminal needs no restoring.
    let _ = terminal.write_all(text.as_bytes()).and_then(|()| terminal.flush());
}

/// Returns when the user types `q`.
async fn quit() {
    if std::io::stdin().is_terminal() {
        let mut typed = env::standard_input();
        while let Some(Ok(keys)) = typed.recv().await {
            if keys.iter().any(|key| b"qQ".contains(key)) {
                return;
            }
        }
    }
    std::future::pending().await
}

/// Sets the input mode with `stty`. Without it, `q` needs Enter.
fn set_terminal(settings: &[&str]) {
    if !std::io::stdin().is_terminal() {
        return;
    }
    // The child runs in its own session, so it must open the terminal by path.
    let terminal = format!("/proc/{}/fd/0", std::process::id());
    let args: Vec<String> = ["-F", &terminal].iter().chain(settings).map(|arg| (*arg).to_owned()).collect();
    if let Ok(pid) = start_detached(Path::new("stty"), &args, Path::new("/dev/null")) {
        // Wait, so that the shell sees the restored settings.
        while is_running(pid) {
            std::thread::yield_now();
        }
    }
}
