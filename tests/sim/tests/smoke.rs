//! Goal: the simulator binary works, and a few seeds violate no invariant under faults. Method: fixed seeds
//! in separate processes, some run twice. `make release-check` runs more and longer ones.

use std::path::Path;

use env::testing::temp_dir;

/// Runs the simulator and returns all its output.
fn sim(arguments: &str) -> String {
    let directory = temp_dir();
    let words: Vec<String> = arguments.split_whitespace().map(str::to_owned).collect();
    let program = Path::new(env!("CARGO_BIN_EXE_sim"));
    env::task::run(env::process::run_detached(program, &words, &directory.join("said")))
        .expect("the program starts")
}

#[test]
fn fixed_seeds_break_no_invariant_and_replay() {
    let output = sim("batch --seeds 2 --seconds 10 --twice 1");
    assert!(output.ends_with("3 passed, 0 failed"), "{output}");
}

#[test]
fn regions_and_an_operator_break_no_invariant() {
    for arguments in
        ["--regions 3 --seconds 10", "--lifecycle --clients 2 --seconds 20", "--keep --seconds 12"]
    {
        let output = sim(&format!("run --seed 1 {arguments}"));
        assert!(output.ends_with("good"), "{output}");
    }
}

#[test]
fn a_run_prints_its_plan_and_draws_its_history() {
    let directory = temp_dir();
    let (trace, picture) = (directory.join("trace"), directory.join("picture"));
    let files = format!("--trace {} --picture {}", trace.display(), picture.display());
    let output = sim(&format!("run --seed 4 --seconds 5 --faults crash {files}"));
    assert!(output.contains("Crash") && output.ends_with("good"), "{output}");
    let read = |path: &Path| String::from_utf8(env::Env::real().disk.read(path).unwrap()).unwrap();
    assert!(read(&trace).lines().count() > 1_000);
    assert!(read(&picture).starts_with("<svg"));
}

#[test]
fn invalid_arguments_are_refused() {
    let output = sim("run --seed 1 --faults earthquake");
    assert!(output.contains("unknown fault kind \"earthquake\": choose from crash, pause"), "{output}");
    let output = sim("shrink --seed 4 --seconds 2 --faults none");
    assert!(output.contains("seed 4 does not fail"), "{output}");
}
