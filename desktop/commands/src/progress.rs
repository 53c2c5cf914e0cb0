//! The transfer progress line: bytes, rate and time remaining.
//!
//! Owns: the line and when it is drawn. Nothing is drawn when standard error is not a terminal.
//! Knows nothing of: what is transferred.

use std::collections::VecDeque;
use std::io::{IsTerminal, Write};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::limits::PROGRESS_PERIOD_MS;

use client::Progress;
use env::task::JoinHandle;

use crate::output::size;

/// The rate is averaged over five seconds.
const RATE_SAMPLES: usize = 50;
/// Width of the bar in characters.
const BAR_WIDTH: usize = 20;

/// A progress line that updates until finished or dropped.
#[derive(Debug)]
pub struct Bar(Option<JoinHandle<()>>);

impl Bar {
    /// Starts drawing if there is a terminal.
    pub fn start(total_bytes: u64, total_files: u64, progress: Arc<Progress>) -> Self {
        if !is_drawable() {
            return Self(None);
        }
        Self(Some(env::task::spawn(async move {
            let mut rate = Rate::default();
            loop {
                let done_bytes = progress.bytes_done.load(Ordering::Relaxed);
                let done_files = progress.files_done.load(Ordering::Relaxed);
                // Files discovered during the transfer are not in the initial total.
                let total_bytes = total_bytes.max(progress.bytes_found.load(Ordering::Relaxed));
                let total_files = total_files.max(progress.files_found.load(Ordering::Relaxed));
                let per_second = rate.push(done_bytes);
                let state = State { done_bytes, total_bytes, done_files, total_files, per_second };
                draw(&line(state, env::process::terminal_width()));
                env::time::sleep(Duration::from_millis(PROGRESS_PERIOD_MS)).await;
            }
        })))
    }

    /// Removes the line, so that a result can be printed in its place.
    pub fn finish(mut self) {
        self.stop();
    }

    fn stop(&mut self) {
        if let Some(task) = self.0.take() {
            task.abort();
            draw("");
        }
    }
}

impl Drop for Bar {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Whether standard error can clear a line. Dumb terminals, such as those in editors, would fill with updates.
pub fn is_drawable() -> bool {
    let is_dumb = std::env::var_os("TERM").is_none_or(|name| name == "dumb");
    !is_dumb && std::io::stderr().is_terminal()
}

/// Replaces the line.
pub fn draw(line: &str) {
    let mut terminal = std::io::stderr().lock();
    // Carriage return, then clear the line. A closed terminal is ignored.
    let _ = write!(terminal, "\r\x1b[K{line}");
    let _ = terminal.flush();
}

/// Bytes per second over the last samples.
#[derive(Debug, Default)]
struct Rate(VecDeque<u64>);

impl Rate {
    fn push(&mut self, done_bytes: u64) -> u64 {
        if self.0.len() > RATE_SAMPLES {
            self.0.pop_front();
        }
        self.0.push_back(done_bytes);
        let periods = self.0.len() as u64 - 1;
        let gained = done_bytes.saturating_sub(self.0[0]);
        (gained * 1000).checked_div(periods * PROGRESS_PERIOD_MS).unwrap_or(0)
    }
}

/// The values shown in the line.
#[derive(Clone, Copy, Debug)]
struct State {
    done_bytes: u64,
    total_bytes: u64,
    done_files: u64,
    total_files: u64,
    per_second: u64,
}

/// Renders as many fields as fit, dropping the last ones first.
fn line(state: State, width: usize) -> String {
    let State { done_bytes, total_bytes, done_files, total_files, per_second } = state;
    // A file may have grown since it was counted.
    let done_bytes = done_bytes.min(total_bytes);
    let parts = |scale: u64| (done_bytes * scale).checked_div(total_bytes).unwrap_or(scale);
    let filled = usize::try_from(parts(BAR_WIDTH as u64)).unwrap_or(BAR_WIDTH);
    let left = match (total_bytes - done_bytes).checked_div(per_second) {
        Some(seconds) => duration(seconds),
        None => "--:--".to_owned(),
    };
    let fields = [
        format!("{:>3}%", parts(100)),
        format!("{left} left"),
        format!("{} of {}", size(done_bytes), size(total_bytes)),
        format!("{}/s", size(per_second)),
        format!("{done_files} of {total_files} files"),
        format!("[{}{}]", "#".repeat(filled), " ".repeat(BAR_WIDTH - filled)),
    ];
    // Writing to the last column would wrap the cursor.
    let fits = |line: &String| line.chars().count() < width;
    let lines = (1..=fields.len()).map(|count| fields[..count].join("  "));
    lines.take_while(fits).last().unwrap_or_default()
}

/// `1:05`, `2:00:00`.
fn duration(seconds: u64) -> String {
    let (hours, minutes, seconds) = (seconds / 3600, seconds / 60 % 60, seconds % 60);
    if hours > 0 { format!("{hours}:{minutes:02}:{seconds:02}") } else { format!("{minutes}:{seconds:02}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(done_bytes: u64, total_bytes: u64, per_second: u64, want: &str) {
        let state = State { done_bytes, total_bytes, done_files: 2, total_files: 9, per_second };
        assert_eq!(line(state, 100), want);
    }

    #[test]
    fn lines() {
        let (mb, empty, full) = (1_000_000, " ".repeat(20), "#".repeat(20));
        check(0, 100 * mb, 0, &format!("  0%  --:-- left  0 B of 100 MB  0 B/s  2 of 9 files  [{empty}]"));
        let half = format!("[{}{}]", "#".repeat(10), " ".repeat(10));
        check(
            50 * mb,
            100 * mb,
            mb,
            &format!(" 50%  0:50 left  50 MB of 100 MB  1.0 MB/s  2 of 9 files  {half}"),
        );
        check(
            150 * mb,
            100 * mb,
            mb,
            &format!("100%  0:00 left  100 MB of 100 MB  1.0 MB/s  2 of 9 files  [{full}]"),
        );
        check(0, 0, 0, &format!("100%  --:-- left  0 B of 0 B  0 B/s  2 of 9 files  [{full}]"));
    }

    #[test]
    fn a_line_fits_its_terminal() {
        let state = State { done_bytes: 1, total_bytes: 2, done_files: 0, total_files: 1, per_second: 1 };
        for (width, want) in [
            (0, ""),
            (4, ""),
            (5, " 50%"),
            (15, " 50%"),
            (16, " 50%  0:01 left"),
            (27, " 50%  0:01 left"),
            (28, " 50%  0:01 left  1 B of 2 B"),
        ] {
            assert_eq!(line(state, width), want, "{width}");
        }
    }

    #[test]
    fn durations() {
        assert_eq!([duration(0), duration(65), duration(7200)], ["0:00", "1:05", "2:00:00"]);
    }

    #[test]
    fn the_rate_covers_the_last_seconds() {
        let mut rate = Rate::default();
        assert_eq!(rate.push(0), 0);
        assert_eq!(rate.push(100), 1000);
        for _ in 0..2 * RATE_SAMPLES {
            rate.push(100);
        }
        assert_eq!(rate.push(100), 0);
    }
}
