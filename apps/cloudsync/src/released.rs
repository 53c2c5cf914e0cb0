//! Checks that every released command, option, variable and configuration key in `tests/frozen/interface.txt` still exists.
//! Extend the list at each release with `UPDATE_EXPECT=1 make t CRATE=cloudsync ARGS=released`. A line leaves it only with
//! an upgrade step in `CHANGELOG.md`. `tests/e2e/test_frozen.py` checks JSON fields and metrics on a running cluster.

use std::collections::BTreeSet;

use clap::{Command, CommandFactory};
use commands::args::Cli;

const RELEASED: &str = "../../tests/frozen/interface.txt";

fn add_command(interface: &mut BTreeSet<String>, path: &str, command: &Command) {
    interface.insert(format!("command {path}"));
    for argument in
        command.get_arguments().filter(|argument| !argument.is_global_set() || !path.contains(' '))
    {
        let mut names = Vec::new();
        names.extend(
            argument
                .get_long_and_visible_aliases()
                .unwrap_or_default()
                .iter()
                .map(|long| format!("--{long}")),
        );
        names.extend(
            argument
                .get_short_and_visible_aliases()
                .unwrap_or_default()
                .iter()
                .map(|short| format!("-{short}")),
        );
        if argument.is_positional() {
            names.push(format!("<{}>", argument.get_index().unwrap_or_default()));
        }
        let values = argument.get_possible_values();
        for name in names {
            interface.insert(format!("command {path} {name}"));
            interface
                .extend(values.iter().map(|value| format!("command {path} {name} {}", value.get_name())));
        }
        interface.extend(argument.get_env().map(|name| format!("variable {}", name.to_string_lossy())));
    }
    for child in command.get_subcommands().filter(|child| child.get_name() != "help") {
        for name in std::iter::once(child.get_name()).chain(child.get_all_aliases()) {
            add_command(interface, &format!("{path} {name}"), child);
        }
    }
}

fn add_keys(interface: &mut BTreeSet<String>, table: &str, keys: &toml::Table) {
    for (name, value) in keys {
        match value {
            toml::Value::Table(child) => add_keys(interface, &format!("{table}{name}."), child),
            _ => drop(interface.insert(format!("key {table}{name}"))),
        }
    }
}

fn interface() -> BTreeSet<String> {
    let mut interface = BTreeSet::new();
    let mut command = Cli::command();
    command.build();
    add_command(&mut interface, "cloudsync", &command);
    let config = node::config::NodeConfig::default().to_toml();
    add_keys(&mut interface, "", &config.parse().expect("a configuration is TOML"));
    interface
}

#[test]
fn released_commands_are_still_offered() {
    let interface = interface();
    let released = BTreeSet::from_iter(env::testing::project_file(RELEASED).lines().map(str::to_owned));
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        let all: String = released.union(&interface).map(|item| format!("{item}\n")).collect();
        env::Env::real().disk.write_atomic(RELEASED.as_ref(), all.as_bytes()).unwrap();
        return;
    }
    let gone: Vec<_> = released.difference(&interface).collect();
    assert!(gone.is_empty(), "released interfaces were removed: {gone:#?}");
    assert!(released.len() > 500, "the released list is too short");
}
