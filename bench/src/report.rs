//! Renders the results as Markdown tables. Pure.

mod cost;

use crate::deployment::Kind;
use crate::figure::{Figure, number};
use crate::limits::Limits;
use crate::measure::Results;
use cost::Costs;

/// All results of a run.
pub struct Report {
    machine: String,
    command: String,
    tables: Vec<String>,
    costs: Costs,
}

impl Report {
    /// A report without results.
    pub fn new(machine: String, command: String) -> Self {
        Self { machine, command, tables: Vec::new(), costs: Costs::default() }
    }

    /// Adds the raw limits.
    pub fn add_limits(&mut self, limits: &Limits) {
        self.add("Raw limits of this machine", limits.figures().into_iter().cloned().collect());
        self.costs.kernels.clone_from(&limits.kernels);
    }

    /// Adds a deployment's results.
    pub fn add_results(&mut self, kind: Kind, results: Results) {
        self.add(kind.title(), results.figures);
        self.costs.measured.push((kind, results.put_cpu, results.get_cpu));
    }

    /// Adds a table of figures.
    pub fn add(&mut self, title: &str, figures: Vec<Figure>) {
        let rows: String = figures.iter().map(row).collect();
        self.add_table(format!("### {title}\n\n| | median | min..max | unit |\n|---|---:|---:|---|\n{rows}"));
    }

    /// Adds a rendered table with its heading.
    pub fn add_table(&mut self, text: String) {
        self.tables.push(text);
    }

    /// The command, the machine and all tables.
    pub fn render(&self) -> String {
        format!("`{}`\n\n{}\n\n{}{}", self.command, self.machine, self.tables.join("\n"), self.costs.render())
    }
}

fn row(figure: &Figure) -> String {
    let ((low, high), Figure { what, unit, .. }) = (figure.spread(), figure);
    format!("| {what} | {} | {}..{} | {unit} |\n", number(figure.median()), number(low), number(high))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table() {
        let mut report = Report::new("a machine".to_owned(), "make bench".to_owned());
        let list = Figure::new("list", "ms", vec![40.0, 60.0, 55.0]);
        report.add("embedded", vec![list, Figure::new("put", "MB/s", vec![123.4])]);
        let want = "`make bench`\n\na machine\n\n### embedded\n\n| | median | min..max | unit |\n\
                    |---|---:|---:|---|\n\
                    | list | 55.0 | 40.0..60.0 | ms |\n\
                    | put | 123 | 123..123 | MB/s |\n";
        assert_eq!(report.render(), want);
    }
}
