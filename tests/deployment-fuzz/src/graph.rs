//! The state graph of a checked model, which is computed on demand and shared by the runs of one deployment.

use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use anyhow::{Result, anyhow};
use mpcal_check::{Action, ComponentValue, StateVector, System, Worker};
use mpcal_runtime::value::Value;

use crate::model::BUDGET;

/// The values of a state's variables, as TLC shows them.
pub(crate) type Variables = BTreeMap<String, Value>;

pub(crate) type StateId = usize;

type Edges = Rc<[(Action, StateId)]>;

struct Vertex {
    vector: Vec<u32>,
    variables: Rc<Variables>,
    edges: Option<Edges>,
}

pub(crate) struct Graph<W> {
    worker: W,
    vertices: Vec<Vertex>,
    by_vector: HashMap<Vec<u32>, StateId>,
    by_variables: HashMap<Rc<Variables>, StateId>,
    pub(crate) initial: Vec<StateId>,
}

impl<W: Worker> Graph<W> {
    pub(crate) fn new(system: &impl System<Worker = W>) -> Result<Self> {
        let initial = system.initial()?;
        let mut graph = Self {
            worker: system.worker()?,
            vertices: Vec::new(),
            by_vector: HashMap::new(),
            by_variables: HashMap::new(),
            initial: Vec::new(),
        };

        graph.initial = initial
            .chunks(system.width())
            .map(|vector| graph.intern(vector))
            .collect();
        Ok(graph)
    }

    pub(crate) fn variables(&self, state: StateId) -> &Variables {
        &self.vertices[state].variables
    }

    /// Returns the name of a step from `state`.
    pub(crate) fn describe(&self, state: StateId, action: Action) -> String {
        self.worker.describe(&self.vertices[state].vector, action).1
    }

    pub(crate) fn edges(&mut self, state: StateId) -> Result<Edges> {
        if let Some(edges) = &self.vertices[state].edges {
            return Ok(edges.clone());
        }

        let mut successors = Vec::new();
        self.worker
            .steps(&self.vertices[state].vector, &mut |action, next| {
                successors.push((action, next.to_vec()))
            })
            .map_err(|failure| anyhow!("the checker cannot take a step: {failure}"))?;

        let edges: Edges = successors
            .iter()
            .map(|(action, next)| (*action, self.intern(next)))
            .collect();
        self.vertices[state].edges = Some(edges.clone());
        Ok(edges)
    }

    /// Returns the id of a state. The budget never runs out, so states that differ only in it share an id.
    fn intern(&mut self, vector: &StateVector) -> StateId {
        if let Some(known) = self.by_vector.get(vector) {
            return *known;
        }

        let mut variables = Variables::new();
        for component in self
            .worker
            .variables(vector)
            .into_iter()
            .filter(|component| component.name != BUDGET)
        {
            let ComponentValue::Value(value) = component.value else {
                unreachable!("TLC's layout has only values")
            };
            variables.insert(component.name, value);
        }

        let id = *self
            .by_variables
            .entry(Rc::new(variables))
            .or_insert_with_key(|variables| {
                self.vertices.push(Vertex {
                    vector: vector.to_vec(),
                    variables: variables.clone(),
                    edges: None,
                });
                self.vertices.len() - 1
            });
        self.by_vector.insert(vector.to_vec(), id);
        id
    }
}
