//! CPU time breakdown: measured usage, and the share that the known steps explain. Pure.

use std::fmt::Write as _;

use crate::deployment::Kind;
use crate::figure::{Figure, number};
use crate::limits::{AMPLIFICATION, Kernel};
use crate::measure::CpuCost;

/// CPU time per GB of file.
#[derive(Default)]
pub struct Costs {
    /// Cost of one pass of each step over a GB.
    pub kernels: Vec<(Kernel, Figure)>,
    /// Put and get on each deployment.
    pub measured: Vec<(Kind, CpuCost, CpuCost)>,
}

/// The transfer direction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Direction {
    Put,
    Get,
}

/// Fraction of a 4+2 stripe that the coordinator sends to other nodes when each has one disk: every shard but its own.
const PUT_REMOTE: f64 = 5.0 / 4.0;
/// The same fraction for a read: three of the four shards needed.
const GET_REMOTE: f64 = 3.0 / 4.0;

/// How often a step touches each byte of the file.
fn passes(kernel: Kernel, kind: Kind, direction: Direction) -> f64 {
    let remote = match (kind, direction) {
        (Kind::Embedded, _) => 0.0,
        (Kind::Cluster | Kind::Meta, Direction::Put) => PUT_REMOTE,
        (Kind::Cluster | Kind::Meta, Direction::Get) => GET_REMOTE,
    };
    match (kernel, direction) {
        (Kernel::Split | Kernel::Compress | Kernel::Seal | Kernel::Encode, Direction::Put) => 1.0,
        (Kernel::Split | Kernel::Compress | Kernel::Seal | Kernel::Encode, Direction::Get) => 0.0,
        (Kernel::Open, Direction::Put) => 0.0,
        (Kernel::Open, Direction::Get) => 1.0,
        // A put hashes on the client and on the coordinator; a get only on the client.
        (Kernel::Hash, Direction::Put) => 2.0,
        (Kernel::Hash, Direction::Get) => 1.0,
        // In the record, and at both ends of a connection between nodes.
        (Kernel::Crc, Direction::Put) => AMPLIFICATION + 2.0 * remote,
        (Kernel::Crc, Direction::Get) => 1.0 + 2.0 * remote,
        (Kernel::Disk, Direction::Put) => AMPLIFICATION,
        (Kernel::Disk, Direction::Get) => 0.0,
        (Kernel::Quic, _) => 1.0,
        (Kernel::Tcp, _) => remote,
    }
}

impl Costs {
    /// The table; empty when there is nothing to report.
    pub fn render(&self) -> String {
        let columns: Vec<(Kind, Direction, &CpuCost)> = self
            .measured
            .iter()
            .flat_map(|(kind, put, get)| [(*kind, Direction::Put, put), (*kind, Direction::Get, get)])
            .collect();
        if columns.is_empty() {
            return String::new();
        }
        let mut text = "\n### Processor time, seconds of a core per GB of file\n\n".to_owned();
        row(&mut text, "", columns.iter().map(|(kind, direction, _)| title(*kind, *direction)));
        row(&mut text, "---", columns.iter().map(|_| "---:".to_owned()));
        row(&mut text, "client process", columns.iter().map(|(_, _, cost)| number(cost.client.median())));
        row(&mut text, "server processes", columns.iter().map(|(_, _, cost)| number(cost.servers.median())));
        for (kernel, figure) in &self.kernels {
            let share =
                |(kind, direction, _): &(Kind, Direction, &CpuCost)| match passes(*kernel, *kind, *direction)
                {
                    0.0 => String::new(),
                    passes => number(passes * figure.median()),
                };
            row(&mut text, &format!("of which: {}", figure.what), columns.iter().map(share));
        }
        if !self.kernels.is_empty() {
            let rest = columns
                .iter()
                .map(|(kind, direction, cost)| number(self.unexplained(*kind, *direction, cost)));
            row(&mut text, "of which: not explained by these steps", rest);
        }
        text
    }

    fn unexplained(&self, kind: Kind, direction: Direction, cost: &CpuCost) -> f64 {
        let steps =
            self.kernels.iter().map(|(kernel, figure)| passes(*kernel, kind, direction) * figure.median());
        cost.client.median() + cost.servers.median() - steps.sum::<f64>()
    }
}

fn title(kind: Kind, direction: Direction) -> String {
    let kind = match kind {
        Kind::Cluster | Kind::Meta => "cluster",
        Kind::Embedded => "embedded",
    };
    match direction {
        Direction::Put => format!("put, {kind}"),
        Direction::Get => format!("get, {kind}"),
    }
}

fn row(text: &mut String, first: &str, cells: impl Iterator<Item = String>) {
    let _ = writeln!(text, "| {first} | {} |", cells.collect::<Vec<_>>().join(" | "));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cost(client: f64, servers: f64) -> CpuCost {
        let figure = |value| Figure::new("x", "s/GB", vec![value]);
        CpuCost { client: figure(client), servers: figure(servers) }
    }

    #[test]
    fn known_steps_are_subtracted_from_the_total() {
        let kernels = [(Kernel::Hash, "hash"), (Kernel::Tcp, "tcp")]
            .map(|(kernel, what)| (kernel, Figure::new(what, "s/GB", vec![0.5])));
        let measured = vec![(Kind::Cluster, cost(1.0, 3.0), cost(1.0, 1.0))];
        let want = "\n### Processor time, seconds of a core per GB of file\n\n\
                    |  | put, cluster | get, cluster |\n| --- | ---: | ---: |\n\
                    | client process | 1.00 | 1.00 |\n| server processes | 3.00 | 1.00 |\n\
                    | of which: hash | 1.00 | 0.50 |\n| of which: tcp | 0.62 | 0.38 |\n\
                    | of which: not explained by these steps | 2.38 | 1.12 |\n";
        assert_eq!(Costs { kernels: kernels.into(), measured }.render(), want);
        assert_eq!(Costs::default().render(), "");
    }

    #[test]
    fn nodes_of_one_process_have_no_network_between_them() {
        assert_eq!(passes(Kernel::Tcp, Kind::Embedded, Direction::Put), 0.0);
        assert!(passes(Kernel::Tcp, Kind::Cluster, Direction::Put) > 1.0);
    }
}
