//! Erases the types of a generated model, which turns it into [`Code`].

use mpcal_runtime::Model;
use mpcal_values::{EvalError, Value};

use super::Compiled;
use super::component::Components;
use crate::engine::code::{Code, Machine};
use crate::model::system::System;

impl Code {
    /// Packages a model's generated code and its `constants`, so that the checker can run the code without knowing its
    /// types. `M` is the `Variables` type that was generated from the model.
    ///
    /// # Errors
    ///
    /// Returns `Err` if an `ASSUME` of the model is false, or if an initial value cannot be evaluated.
    pub fn of<M: Model>(constants: M::Constants) -> Result<Self, EvalError> {
        let system = Compiled::<M>::new(constants, Vec::new(), Vec::new())?;
        Ok(Self {
            cell_count: system.worker()?.components.variables.len(),
            text: "",
            initial: system
                .initial()?
                .chunks(system.width().max(1))
                .map(<[u32]>::to_vec)
                .collect(),
            machine: Box::new(move || Ok(Box::new(system.worker()?.components))),
        })
    }
}

impl Machine for Components {
    fn cell(&self, cell: usize, number: u32) -> Value {
        self.variables[cell].decode(number)
    }

    fn label(&self, process: usize, number: u32) -> &'static str {
        self.processes[process].label_of(number)
    }

    fn variables(&self, process: usize, number: u32) -> Vec<(&'static str, Value)> {
        self.processes[process].variables_of(number)
    }

    fn save(&self) -> Option<Vec<Vec<u8>>> {
        self.tables().map(|table| table.save()).collect()
    }

    fn restore(&self, saved: &[Vec<u8>]) -> Option<Vec<usize>> {
        self.tables()
            .enumerate()
            .map(|(at, table)| table.restore(saved.get(at)?))
            .collect()
    }
}
