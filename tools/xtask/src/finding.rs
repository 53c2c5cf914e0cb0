//! Rule violations.

use std::fmt;

/// One place that breaks a rule, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// Path relative to the workspace root.
    pub file: String,
    /// Line number, starting at 1.
    pub line: usize,
    /// Name of the rule.
    pub rule: &'static str,
    /// What is wrong and what to do.
    pub advice: String,
    /// False for a warning.
    pub fails: bool,
}

impl Finding {
    /// A finding that fails the run.
    pub fn new(rule: &'static str, file: &str, line: usize, advice: impl Into<String>) -> Self {
        Self { file: file.to_owned(), line, rule, advice: advice.into(), fails: true }
    }

    /// A finding that is only printed.
    pub fn warning(rule: &'static str, file: &str, line: usize, advice: impl Into<String>) -> Self {
        Self { fails: false, ..Self::new(rule, file, line, advice) }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { file, line, rule, advice, fails } = self;
        write!(f, "{file}:{line}: {rule}: {}{advice}", if *fails { "" } else { "warning: " })
    }
}

/// The findings as `line rule advice`, for table-driven tests.
#[cfg(test)]
pub fn lines(findings: &[Finding]) -> Vec<String> {
    findings.iter().map(|f| format!("{}:{} {}", f.file, f.line, f.advice)).collect()
}

/// Asserts that there is one finding per entry of `want`, and that each contains that entry's text.
#[cfg(test)]
#[track_caller]
pub fn expect(findings: &[Finding], want: &[&str]) {
    let got = lines(findings);
    let fits = got.len() == want.len() && got.iter().zip(want).all(|(got, want)| got.contains(want));
    assert!(fits, "got {got:#?}\nwant {want:#?}");
}
