//! The graph searches of the modules `Graphs`, `UndirectedGraphs`, `Relation` and `VectorClocks`.

use foldhash::HashMap;

use super::collections::{elements, field, natural, tabulate};
use super::{Module, Native};
use crate::machine::{Eval, Machine, Operator};
use crate::value::ValueId;

const DIRECTED: Module = Module::overrides("Graphs");
const UNDIRECTED: Module = Module::overrides("UndirectedGraphs");

pub(super) const TABLE: &[Native] = &[
    DIRECTED.pure("SimplePath", &[0], |m, a, _| {
        Graph::directed(m, a[0])?.simple_paths(m)
    }),
    DIRECTED.pure("AreConnectedIn", &[0, 0, 0], |m, a, _| {
        Ok(Graph::directed(m, a[2])?.connects(m, a[0], a[1]))
    }),
    DIRECTED.pure("IsStronglyConnected", &[0], is_strongly_connected),
    UNDIRECTED.pure("SimplePath", &[0], |m, a, _| {
        Graph::undirected(m, a[0])?.simple_paths(m)
    }),
    UNDIRECTED.pure("AreConnectedIn", &[0, 0, 0], |m, a, _| {
        Ok(Graph::undirected(m, a[2])?.connects(m, a[0], a[1]))
    }),
    UNDIRECTED.pure("ConnectedComponents", &[0], components),
    Module::definitions("Relation").pure("TransitiveClosure", &[0, 0], transitive_closure),
    Module::overrides("VectorClocks").pure("CausalOrder", &[0, 1, 1, 1], causal_order),
];

/// A graph whose nodes are identified by their positions in an explicit set.
struct Graph {
    nodes: ValueId,
    successors: Vec<Vec<usize>>,
}

impl Graph {
    fn directed(m: &mut Machine, graph: ValueId) -> Eval<Self> {
        Self::new(m, graph, |m, edge| {
            match *m.store.is_sequence(edge).then(|| m.store.items(edge))? {
                [from, to] => Some([[from, to]; 2]),
                _ => None,
            }
        })
    }

    fn undirected(m: &mut Machine, graph: ValueId) -> Eval<Self> {
        Self::new(m, graph, |m, edge| {
            match *edge.is_set().then(|| m.store.items(edge))? {
                [node] => Some([[node, node]; 2]),
                [one, other] => Some([[one, other], [other, one]]),
                _ => None,
            }
        })
    }

    /// Reads a record with the fields `node` and `edge`. `arcs` returns the steps that an edge allows. No path can use
    /// an edge that is malformed or leaves the nodes, so such an edge is ignored.
    fn new(
        m: &mut Machine,
        graph: ValueId,
        arcs: fn(&Machine, ValueId) -> Option<[[ValueId; 2]; 2]>,
    ) -> Eval<Self> {
        let nodes = field(m, graph, "node")?;
        let edges = field(m, graph, "edge")?;
        let nodes = m.explicit_set(nodes)?;
        let edges = m.explicit_set(edges)?;
        let mut successors = vec![Vec::new(); m.store.len(nodes)];
        for arc in m
            .store
            .items(edges)
            .iter()
            .filter_map(|edge| arcs(m, *edge))
            .flatten()
        {
            if let [Some(from), Some(to)] = arc.map(|node| m.store.position(nodes, node)) {
                successors[from].push(to);
            }
        }
        successors.iter_mut().for_each(Vec::dedup);
        Ok(Self { nodes, successors })
    }

    /// Returns for each node whether a path, which may have no edges, leads to it from one of `starts`.
    fn reachable(&self, starts: &[usize]) -> Vec<bool> {
        let mut is_reached = vec![false; self.successors.len()];
        let mut pending = starts.to_vec();
        while let Some(node) = pending.pop() {
            if !std::mem::replace(&mut is_reached[node], true) {
                pending.extend(&self.successors[node]);
            }
        }
        is_reached
    }

    fn connects(&self, m: &Machine, from: ValueId, to: ValueId) -> ValueId {
        let ends = m
            .store
            .position(self.nodes, from)
            .zip(m.store.position(self.nodes, to));
        ValueId::boolean(ends.is_some_and(|(from, to)| self.reachable(&[from])[to]))
    }

    fn simple_paths(&self, m: &mut Machine) -> Eval {
        let start = m.stack.len();
        let mut pending: Vec<_> = (0..self.successors.len()).map(|node| (0, node)).collect();
        let mut path = Vec::new();
        while let Some((len, node)) = pending.pop() {
            m.tick()?;
            path.truncate(len);
            let value = m.store.item(self.nodes, node);
            if !path.contains(&value) {
                path.push(value);
                m.stack.push(m.store.sequence(&path));
                m.check_size((m.stack.len() - start) as u64)?;
                pending.extend(self.successors[node].iter().map(|next| (len + 1, *next)));
            }
        }
        Ok(m.finish_set(start))
    }
}

fn is_strongly_connected(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let graph = Graph::directed(m, a[0])?;
    for node in 0..graph.successors.len() {
        m.tick()?;
        if graph.reachable(&[node]).contains(&false) {
            return Ok(ValueId::FALSE);
        }
    }
    Ok(ValueId::TRUE)
}

fn components(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let graph = Graph::undirected(m, a[0])?;
    let mut is_placed = vec![false; graph.successors.len()];
    while let Some(first) = is_placed.iter().position(|is_placed| !is_placed) {
        m.tick()?;
        let from = m.stack.len();
        for (node, _) in graph
            .reachable(&[first])
            .into_iter()
            .enumerate()
            .filter(|(_, is_reached)| *is_reached)
        {
            is_placed[node] = true;
            m.stack.push(m.store.item(graph.nodes, node));
        }
        let component = m.finish_sorted_set(from);
        m.stack.push(component);
    }
    Ok(m.finish_set(start))
}

/// Returns the transitive closure of a relation, which is a function from pairs to Booleans, on the set `a[1]`.
fn transitive_closure(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let nodes = m.explicit_set(a[1])?;
    let len = m.store.len(nodes);
    m.check_size(len as u64 * len as u64)?;
    let mut graph = Graph {
        nodes,
        successors: vec![Vec::new(); len],
    };
    for (from, to) in (0..len).flat_map(|from| (0..len).map(move |to| (from, to))) {
        m.tick()?;
        let pair = m
            .store
            .sequence(&[from, to].map(|node| m.store.item(nodes, node)));
        m.stack.push(pair);
        if m.apply(a[0], pair)
            .and_then(|holds| m.force(holds))
            .and_then(|holds| m.as_boolean(holds))?
        {
            graph.successors[from].push(to);
        }
    }
    let pairs = m.finish_sorted_set(start);
    let mut values = graph
        .successors
        .iter()
        .flat_map(|next| graph.reachable(next));
    tabulate(m, pairs, |_, _| {
        Ok(ValueId::boolean(values.next() == Some(true)))
    })
}

/// A log entry with a vector clock.
struct Event {
    value: ValueId,
    /// The entry of the event's own node in the clock.
    time: usize,
    /// The other nodes in the clock, each with the number of its events that precede this one.
    causes: Vec<(ValueId, usize)>,
}

/// Sorts a log so that no event precedes one of its causes. The nodes take turns, in ascending order. The operators
/// return the clock of an event, the node of an event, and the nodes of a clock.
fn causal_order(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let start = m.stack.len();
    let log = elements(m, a[0])?;
    let mut events = HashMap::<_, Vec<_>>::default();
    for &value in &log {
        let clock = o[0].call(m, &[value])?;
        let node = o[1].call(m, &[value])?;
        let nodes = o[2].call(m, &[clock])?;
        let mut causes = Vec::new();
        let time_of =
            |m: &mut Machine, node| m.apply(clock, node).and_then(|time| natural(m, time));
        m.any(nodes, |m, other| {
            if other != node {
                causes.push((other, time_of(m, other)?));
            }
            Ok(false)
        })?;
        events.entry(node).or_default().push(Event {
            value,
            time: time_of(m, node)?,
            causes,
        });
    }
    let mut events: Vec<_> = events.into_iter().collect();
    events.sort_unstable_by(|(one, _), (other, _)| m.store.compare(*one, *other));
    events
        .iter_mut()
        .for_each(|(_, events)| events.sort_by_key(|event| event.time));
    let mut done: HashMap<_, _> = events.iter().map(|(node, _)| (*node, 0)).collect();
    while m.stack.len() - start < log.len() {
        m.tick()?;
        let before = m.stack.len();
        for (node, events) in &events {
            let is_met = |(other, count): &(ValueId, usize)| done.get(other).unwrap_or(&0) >= count;
            if let Some(event) = events
                .get(done[node])
                .filter(|event| event.causes.iter().all(is_met))
            {
                m.stack.push(event.value);
                *done.entry(*node).or_default() += 1;
            }
        }
        if m.stack.len() == before {
            return Err(m.fail("the log has no causal order: an event is missing, or the vector clocks form a cycle"));
        }
    }
    Ok(m.finish_sequence(start))
}
