//! The file dependency graph and path search.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A dependency of one file on another.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileEdge {
    /// Path of the dependent file.
    pub from: String,
    /// Path of the file that it depends on.
    pub to: String,
    /// The first line with the dependency.
    pub line: usize,
}

/// Files and their outgoing edges.
#[derive(Default)]
pub struct Graph(BTreeMap<String, Vec<FileEdge>>);

impl Graph {
    /// Takes edges in any order.
    pub fn new(edges: impl IntoIterator<Item = FileEdge>) -> Self {
        let mut graph = Self::default();
        for edge in edges {
            graph.0.entry(edge.from.clone()).or_default().push(edge);
        }
        graph
    }

    /// The graph without some edges.
    pub fn without(&self, is_left_out: impl Fn(&FileEdge) -> bool) -> Self {
        Self::new(self.0.values().flatten().filter(|edge| !is_left_out(edge)).cloned())
    }

    /// True when there is an edge from `from` to `to`.
    pub fn has(&self, from: &str, to: &str) -> bool {
        self.outgoing(from).iter().any(|edge| edge.to == to)
    }

    fn outgoing(&self, file: &str) -> &[FileEdge] {
        self.0.get(file).map_or(&[], Vec::as_slice)
    }

    /// A shortest path with at least one edge.
    pub fn route(&self, from: &str, to: &str) -> Option<Vec<&FileEdge>> {
        // The edge by which each file was reached first.
        let mut reached: BTreeMap<&str, &FileEdge> = BTreeMap::new();
        let mut next = VecDeque::from([from]);
        while let Some(file) = next.pop_front() {
            for edge in self.outgoing(file) {
                if !reached.contains_key(edge.to.as_str()) {
                    reached.insert(&edge.to, edge);
                    next.push_back(&edge.to);
                }
            }
        }
        let mut route = vec![*reached.get(to)?];
        while let Some(first) = route.last().filter(|edge| edge.from != from) {
            route.push(reached[first.from.as_str()]);
        }
        route.reverse();
        Some(route)
    }

    /// One shortest cycle per strongly connected component.
    pub fn cycles(&self) -> Vec<Vec<FileEdge>> {
        let mut seen: BTreeSet<&str> = BTreeSet::new();
        let mut cycles = Vec::new();
        for file in self.0.keys() {
            if seen.contains(file.as_str()) {
                continue;
            }
            let is_mutual =
                |other: &&String| self.route(file, other).is_some() && self.route(other, file).is_some();
            let group: Vec<&String> = self.0.keys().filter(is_mutual).collect();
            seen.extend(group.iter().map(|file| file.as_str()));
            let routes = group.iter().filter_map(|file| self.route(file, file));
            cycles.extend(routes.min_by_key(Vec::len).map(|route| route.into_iter().cloned().collect()));
        }
        cycles
    }
}
