//! Splits a query at the spaces outside double quotes.

const QUOTES: [char; 4] = ['"', '“', '”', '„'];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Operator {
    Name,
    In,
    Type,
    From,
    Is,
    After,
    Before,
    Modified,
}

const OPERATORS: [(&str, Operator); 12] = [
    ("name", Operator::Name),
    ("title", Operator::Name),
    ("in", Operator::In),
    ("type", Operator::Type),
    ("kind", Operator::Type),
    ("ext", Operator::Type),
    ("from", Operator::From),
    ("owner", Operator::From),
    ("is", Operator::Is),
    ("after", Operator::After),
    ("before", Operator::Before),
    ("modified", Operator::Modified),
];

/// `[-][operator:]value`, where the value may be in quotes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct QueryToken<'a> {
    /// As it was typed.
    pub source: &'a str,
    pub is_negated: bool,
    pub operator: Option<Operator>,
    pub value: &'a str,
    pub is_quoted: bool,
}

/// An unclosed quote runs to the end. `NOT` counts as a minus sign, and either applies to all that is in parentheses.
pub(crate) fn tokens(mut text: &str) -> impl Iterator<Item = QueryToken<'_>> {
    let mut is_in_negated_group = false;
    std::iter::from_fn(move || {
        let start = Some(text.trim_start()).filter(|start| !start.is_empty())?;
        let starts_term =
            |rest: &&str| rest.starts_with(|c: char| c.is_alphanumeric() || c == '(' || QUOTES.contains(&c));
        let negated =
            start.strip_prefix('-').or(start.strip_prefix("NOT ").map(str::trim_start)).filter(starts_term);
        is_in_negated_group |= negated.is_some_and(|rest| rest.starts_with('('));
        let is_negated = negated.is_some() || is_in_negated_group;
        let rest = negated.unwrap_or(start).trim_start_matches('(');
        let (operator, rest) = split_operator(rest).map_or((None, rest), |(it, rest)| (Some(it), rest));
        let quoted = rest.strip_prefix(QUOTES);
        let (value, after) = match quoted {
            Some(quoted) => quoted.split_once(QUOTES).unwrap_or((quoted, "")),
            None => rest.split_at(
                rest.find(|c: char| c.is_whitespace() || QUOTES.contains(&c)).unwrap_or(rest.len()),
            ),
        };
        text = after;
        let source = &start[..start.len() - after.len()];
        let is_closing = quoted.is_none() && value.ends_with(')');
        is_in_negated_group &= !is_closing;
        // A name such as `copy(2)` keeps its own.
        let value = if is_closing && !value.contains('(') { value.trim_end_matches(')') } else { value };
        Some(QueryToken { source, is_negated, operator, value, is_quoted: quoted.is_some() })
    })
}

/// `From: Ann`, as copied from a mail, has a space and so is no operator.
fn split_operator(text: &str) -> Option<(Operator, &str)> {
    let (name, value) =
        text.split_once(':').filter(|(_, value)| value.starts_with(|c: char| !c.is_whitespace()))?;
    OPERATORS.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, it)| (*it, value))
}
