//! Shell completions and man pages, generated from the argument definitions.

use std::path::Path;

use clap::Command;
use clap_complete::Shell;
use env::Env;
use serde_json::{Value, json};
use types::{Error, Result, counted};

use crate::output::{Outcome, write_out};

/// Prints shell completions.
pub fn completions(mut command: Command, name: &str, shell: Shell) -> Result<Outcome> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut command, name, &mut script);
    write_out(&script)?;
    Ok(Outcome::ok("", Value::Null))
}

/// Writes `cloudsync.1`, `cloudsync-put.1` and so on.
pub fn pages(env: &Env, mut command: Command, dir: &Path) -> Result<Outcome> {
    command.build();
    env.disk.create_dir_all(dir).map_err(|e| Error::from(e).context(dir.display()))?;
    let mut pending = vec![("cloudsync".to_owned(), command)];
    let mut count = 0;
    while let Some((name, command)) = pending.pop() {
        let path = dir.join(format!("{name}.1"));
        let page = page(&name, &command)?;
        env.disk.write_atomic(&path, &page).map_err(|e| Error::from(e).context(path.display()))?;
        count += 1;
        let child = command.get_subcommands().filter(|child| child.get_name() != "help");
        pending.extend(child.map(|child| (format!("{name}-{}", child.get_name()), child.clone())));
    }
    let text = format!("{} in {}", counted(count, "page"), dir.display());
    Ok(Outcome::ok(text, json!({ "pages": count, "dir": dir })))
}

fn page(name: &str, command: &Command) -> Result<Vec<u8>> {
    let mut page = Vec::new();
    let name: &'static str = name.to_owned().leak(); // A small one-time leak: clap needs static names.
    clap_mangen::Man::new(command.clone().name(name)).render(&mut page).map_err(Error::from)?;
    Ok(page)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use env::disk::SimDisk;

    use super::*;
    use crate::args::Cli;

    #[test]
    fn there_is_a_page_for_every_command() {
        let env = Env { disk: std::sync::Arc::new(SimDisk::new(0)), ..Env::real() };
        pages(&env, Cli::command(), Path::new("/man")).unwrap();
        let names = env.disk.read_dir(Path::new("/man")).unwrap();
        for name in ["cloudsync.1", "cloudsync-put.1", "cloudsync-admin-disk-list.1"] {
            assert!(names.iter().any(|found| found == name), "{name} of {names:?}");
        }
        let top = String::from_utf8(env.disk.read(Path::new("/man/cloudsync.1")).unwrap()).unwrap();
        assert!(top.contains("Exit codes"), "{top}");
    }
}
