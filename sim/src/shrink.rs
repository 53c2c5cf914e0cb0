//! Shrinks a failing run while it still breaks the same invariant.

use sim::plan::Plan;
use types::{Error, Result};

use crate::say::{print, say};
use crate::seeds::{each, replay};
use crate::what::What;

/// The smallest cluster that holds a profile of 4+2.
const NODE_COUNT_MIN: u64 = 6;

/// Removes faults, clients, time and nodes while the run still breaks its first invariant, and prints the
/// resulting command. Returns true if the failure was reproduced.
pub fn shrink(seed: u64, what: &What) -> Result<bool> {
    let Some(problem) = broken(seed, what)? else {
        return Err(Error::invalid(format!("seed {seed} does not fail: there is nothing to shrink")));
    };
    let mut best = Smallest { seed, what: what.clone(), problem };
    best.leave_out_faults()?;
    for change in [
        (|what: &mut What| what.clients = 1) as fn(&mut What),
        |what| what.clients = what.clients.min(2),
        |what| what.seconds = what.seconds.div_ceil(4),
        |what| what.seconds = what.seconds.div_ceil(2),
        |what| what.nodes = NODE_COUNT_MIN,
        |what| what.nodes = what.nodes.min(NODE_COUNT_MIN + 1),
    ] {
        let mut smaller = best.what.clone();
        change(&mut smaller);
        best.try_out(smaller)?;
    }
    // A shorter run with fewer nodes has a different plan, from which more faults may be removable.
    best.leave_out_faults()?;
    say(&best.problem);
    print(replay(seed, &best.what));
    Ok(true)
}

/// The smallest failing run so far.
struct Smallest {
    seed: u64,
    what: What,
    problem: String,
}

impl Smallest {
    /// Removes half of the faults at a time first, then single ones.
    fn leave_out_faults(&mut self) -> Result<()> {
        let whole = What { without: Vec::new(), ..self.what.clone() };
        let count = Plan::draw(self.seed, &whole.options()?).strikes.len();
        let mut size = count.div_ceil(2);
        while size > 0 {
            for start in (0..count).step_by(size) {
                let mut smaller = self.what.clone();
                smaller.without.extend(start..(start + size).min(count));
                smaller.without.sort_unstable();
                smaller.without.dedup();
                self.try_out(smaller)?;
            }
            size /= 2;
        }
        Ok(())
    }

    fn try_out(&mut self, smaller: What) -> Result<()> {
        if smaller.words() == self.what.words() {
            return Ok(());
        }
        if let Some(problem) = broken(self.seed, &smaller)?
            && promise(&problem) == promise(&self.problem)
        {
            say(format_args!("still broken with {}", smaller.words().join(" ")));
            (self.what, self.problem) = (smaller, problem);
        }
        Ok(())
    }
}

/// The run's violation of an invariant, if any.
fn broken(seed: u64, what: &What) -> Result<Option<String>> {
    let mut first = None;
    each(&[seed], what, "", |outcome| first = outcome.problems.into_iter().next())?;
    Ok(first)
}

fn promise(problem: &str) -> &str {
    problem.split(':').next().unwrap_or_default()
}
