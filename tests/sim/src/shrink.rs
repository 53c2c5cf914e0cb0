//! Shrinks a failing run while it still breaks the same invariant.

use sim::plan::Plan;
use types::{Error, Result};

use crate::args::RunArgs;
use crate::progress::{print, progress};
use crate::seeds::{each, replay};

/// The smallest cluster that supports a 4+2 profile.
const NODE_COUNT_MIN: u64 = 6;

/// Removes faults, clients, time and nodes while the run still breaks its first invariant, and prints the
/// resulting command. Returns true if the failure was reproduced.
pub fn shrink(seed: u64, args: &RunArgs) -> Result<bool> {
    let Some(problem) = broken(seed, args)? else {
        return Err(Error::invalid(format!("seed {seed} does not fail: there is nothing to shrink")));
    };
    let mut best = Smallest { seed, args: args.clone(), problem };
    best.leave_out_faults()?;
    for change in [
        (|args: &mut RunArgs| args.clients = 1) as fn(&mut RunArgs),
        |args| args.clients = args.clients.min(2),
        |args| args.seconds = args.seconds.div_ceil(4),
        |args| args.seconds = args.seconds.div_ceil(2),
        |args| args.nodes = NODE_COUNT_MIN,
        |args| args.nodes = args.nodes.min(NODE_COUNT_MIN + 1),
    ] {
        let mut smaller = best.args.clone();
        change(&mut smaller);
        best.try_out(smaller)?;
    }
    // A shorter run with fewer nodes has a different plan, from which more faults may be removable.
    best.leave_out_faults()?;
    progress(&best.problem);
    print(replay(seed, &best.args));
    Ok(true)
}

/// The smallest failing run so far.
struct Smallest {
    seed: u64,
    args: RunArgs,
    problem: String,
}

impl Smallest {
    /// Removes half of the faults at a time first, then single ones.
    fn leave_out_faults(&mut self) -> Result<()> {
        let unshrunk = RunArgs { without: Vec::new(), ..self.args.clone() };
        let count = Plan::draw(self.seed, &unshrunk.options()?).fault_count();
        let mut size = count.div_ceil(2);
        while size > 0 {
            for start in (0..count).step_by(size) {
                let mut smaller = self.args.clone();
                smaller.without.extend(start..(start + size).min(count));
                smaller.without.sort_unstable();
                smaller.without.dedup();
                self.try_out(smaller)?;
            }
            size /= 2;
        }
        Ok(())
    }

    fn try_out(&mut self, smaller: RunArgs) -> Result<()> {
        if smaller.to_argv() == self.args.to_argv() {
            return Ok(());
        }
        if let Some(problem) = broken(self.seed, &smaller)?
            && invariant_of(&problem) == invariant_of(&self.problem)
        {
            progress(format_args!("still fails with {}", smaller.to_argv().join(" ")));
            (self.args, self.problem) = (smaller, problem);
        }
        Ok(())
    }
}

/// The run's violation of an invariant, if any.
fn broken(seed: u64, args: &RunArgs) -> Result<Option<String>> {
    let mut first = None;
    each(&[seed], args, "", |outcome| first = outcome.problems.into_iter().next())?;
    Ok(first)
}

fn invariant_of(problem: &str) -> &str {
    problem.split(':').next().unwrap_or_default()
}
