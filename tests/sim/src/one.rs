//! Runs one seed in this process and reports the result.

use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use env::task::Owner;
use sim::plan::Plan;
use sim::report::Report;
use sim::trace::Trace;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;
use types::Result;
use types::limits::SIM_RUN_TIMEOUT;

use crate::args::RunArgs;
use crate::outcome::Outcome;
use crate::progress::print;

/// Output files.
#[derive(Clone, Debug, clap::Args)]
pub struct Files {
    /// Write every event to this file
    #[arg(long, value_name = "FILE")]
    trace: Option<PathBuf>,
    /// Draw the end of the run as SVG into this file
    #[arg(long, value_name = "FILE")]
    picture: Option<PathBuf>,
    /// Print the nodes' logs, with this filter, for example `info` or `warn,raft=debug`
    #[arg(long, value_name = "FILTER")]
    log: Option<String>,
}

/// Prefixes each log line with the simulated time and the process.
struct Simulated(env::time::Instant);

impl FormatTime for Simulated {
    fn format_time(&self, out: &mut Writer<'_>) -> std::fmt::Result {
        let process = Owner::current().map(|owner| owner.name().to_owned()).unwrap_or_default();
        write!(out, "{:.3} {process}", self.0.elapsed().as_secs_f64())
    }
}

/// Runs a seed and prints a report or one line of JSON. Returns true if no invariant broke.
pub fn run(seed: u64, args: &RunArgs, files: &Files, json: bool) -> Result<bool> {
    let plan = Plan::draw(seed, &args.options()?);
    let keep = files.trace.is_some() || files.picture.is_some();
    env::process::exit_after(SIM_RUN_TIMEOUT, "it hangs");
    let panics = catch_panics();
    let (mut report, trace) = env::task::run_simulated(seed, async {
        let trace = Trace::new(keep);
        if let Some(filter) = &files.log {
            let timer = Simulated(env::time::now());
            tracing_subscriber::fmt().with_env_filter(filter).with_timer(timer).with_ansi(false).init();
        }
        (sim::run::run(&plan, &trace).await, trace)
    });
    report.judge_panics(&panics.lock().expect("lock poisoned"));
    let disk = env::Env::real().disk;
    if let Some(path) = &files.trace {
        let text: String = trace.lines().iter().map(|line| format!("{line}\n")).collect();
        disk.write_atomic(path, text.as_bytes())?;
    }
    if let Some(path) = &files.picture {
        let title = format!(
            "seed {seed}: {}",
            report.problems().first().map_or("nothing was broken", String::as_str)
        );
        disk.write_atomic(path, sim::picture::draw(&trace.lines(), &title).as_bytes())?;
    }
    let (user, system) = env::process::cpu_seconds();
    print(match json {
        true => Outcome::of(seed, &report, &trace, user + system).to_json(),
        false => describe(&plan, &report, &trace, user + system),
    });
    Ok(report.is_good())
}

/// Records every panic, even if it is caught.
fn catch_panics() -> Arc<Mutex<Vec<String>>> {
    let panics: Arc<Mutex<Vec<String>>> = Arc::default();
    let kept = panics.clone();
    let show = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        show(panic);
        kept.lock().expect("lock poisoned").push(panic.to_string().replace('\n', " "));
    }));
    panics
}

fn describe(plan: &Plan, report: &Report, trace: &Trace, cpu_seconds: f64) -> String {
    let mut text = format!("seed {}: {} nodes, {} clients\n", plan.seed, plan.shape.nodes, plan.clients);
    for (index, scheduled) in plan.schedule.iter().enumerate() {
        text.push_str(&format!("  {index:>2}  {scheduled}\n"));
    }
    let mut indexes = 0..;
    for step in &plan.life {
        text.push_str(&format!("  {:?}\n", step.procedure));
        for (scheduled, index) in step.faults.iter().zip(&mut indexes) {
            text.push_str(&format!("  {index:>2}  {scheduled}\n"));
        }
    }
    let (count, hash) = trace.digest();
    let (operations, done) = report.operations;
    text.push_str(&format!(
        "{operations} operations, {done} acknowledged; {} s simulated, {cpu_seconds:.1} s of a core; trace {hash} of {count} lines\n",
        report.simulated.as_secs()
    ));
    let counts: Vec<String> = report.counts.iter().map(|(name, count)| format!("{name} {count}")).collect();
    text.push_str(&format!("exercised: {}\n", counts.join(", ")));
    for verdict in &report.verdicts {
        text.push_str(&format!(
            "{:<9} {:<6} {:>6} times: {}\n",
            verdict.invariant.to_string(),
            format!("{:?}", verdict.color()).to_lowercase(),
            verdict.exercised,
            verdict.claim
        ));
    }
    for problem in report.problems() {
        text.push_str(&format!("  ! {problem}\n"));
    }
    text.push_str(if report.is_good() { "good" } else { "BROKEN" });
    text
}
