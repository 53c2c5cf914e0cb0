//! Result tables with baselines. Pure.

use std::fmt::Write as _;

use crate::figure::{cell, median, number};

/// Rows that share a kind of baseline.
pub struct Section {
    /// The section title.
    pub title: String,
    /// Heading of the baseline column.
    pub baseline: String,
    /// In display order.
    pub rows: Vec<Row>,
}

/// A measurement and its baseline.
#[derive(Debug)]
pub struct Row {
    what: String,
    unit: &'static str,
    /// One value per run, at least one.
    ours: Vec<f64>,
    /// One baseline value per run, in the same order as `ours`; empty without a baseline.
    baseline: Vec<f64>,
}

impl Row {
    /// A number without a baseline.
    pub fn new(what: impl Into<String>, unit: &'static str, ours: Vec<f64>) -> Self {
        assert!(!ours.is_empty(), "every measurement runs at least once");
        Self { what: what.into(), unit, ours, baseline: Vec::new() }
    }

    /// Adds a baseline measured in the same runs.
    #[must_use]
    pub fn baseline(self, baseline: Vec<f64>) -> Self {
        assert_eq!(self.ours.len(), baseline.len(), "every run needs a baseline value");
        Self { baseline, ..self }
    }

    /// The ratio to the baseline per run, so that noise cancels out.
    fn ratios(&self) -> Vec<f64> {
        self.ours.iter().zip(&self.baseline).map(|(ours, baseline)| ours / baseline).collect()
    }

    fn render(&self, text: &mut String) {
        let ratio = (!self.baseline.is_empty()).then(|| format!("{}x", number(median(&self.ratios()))));
        let _ = writeln!(
            text,
            "| {} | {} | {} | {} | {} |",
            self.what,
            self.unit,
            cell(&self.ours),
            cell(&self.baseline),
            ratio.unwrap_or_default(),
        );
    }
}

impl Section {
    /// A heading and a table.
    pub fn render(&self) -> String {
        let mut text = format!("### {}\n\n| | unit | CloudSync | {} | ratio |\n", self.title, self.baseline);
        text.push_str("|---|---|---:|---:|---:|\n");
        self.rows.iter().for_each(|row| row.render(&mut text));
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(row: Row, want: &str) {
        let section = Section { title: "t".to_owned(), baseline: "plain".to_owned(), rows: vec![row] };
        let text = section.render();
        assert_eq!(text.lines().last(), Some(want), "{text}");
        assert!(text.starts_with("### t\n\n| | unit | CloudSync | plain | ratio |\n|---|"), "{text}");
    }

    #[test]
    fn rows() {
        check(Row::new("a", "ms", vec![2.0]), "| a | ms | 2.00 |  |  |");
        let row = Row::new("a", "MB/s", vec![90.0, 10.0, 80.0]).baseline(vec![100.0, 20.0, 100.0]);
        check(row, "| a | MB/s | 80.0 (10.0..90.0) | 100 (20.0..100) | 0.80x |");
    }
}
