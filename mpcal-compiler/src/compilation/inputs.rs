//! The files that a [`Compilation`] was given, from which it can compile the model's translation without a reader.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::Compilation;
use super::spec::{SpecCompilation, SpecOptions};
use crate::base::source::Source;
use crate::front::load::ModuleReader;

/// The root file of a compilation, and the answers of its module reader.
#[derive(Debug)]
pub(super) struct Inputs {
    root: Source,
    /// The modules, by the names under which they were requested.
    modules: Mutex<HashMap<String, Source>>,
}

impl Inputs {
    pub(super) fn new(root: Source) -> Self {
        Self {
            root,
            modules: Mutex::default(),
        }
    }

    /// Reads the module `name`, and keeps a copy.
    pub(super) fn read(
        &self,
        name: &str,
        reader: &ModuleReader<'_>,
    ) -> Result<Option<Source>, String> {
        let module = reader(name)?;
        if let Some(source) = &module {
            self.modules().insert(name.to_owned(), source.clone());
        }
        Ok(module)
    }

    fn modules(&self) -> MutexGuard<'_, HashMap<String, Source>> {
        self.modules.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Compilation {
    /// Returns a compilation that can describe the states of the model's translation. If the model does not compile
    /// together with its wrapper modules, the result omits the parts of them that its constants do not need.
    #[doc(hidden)]
    #[must_use]
    pub fn into_viewable(self) -> Self {
        if self.inputs.root.path == self.sources.model().path || self.normal().is_some() {
            return self;
        }

        let reader = |name: &str| Ok(self.inputs.modules().get(name).cloned());
        let root = self.inputs.root.clone();
        Self::create(root, &reader, self.options.clone(), true).with_scenario(self.scenario.clone())
    }

    /// Compiles the model's TLA+ translation, with the same configuration and scenario.
    #[doc(hidden)]
    #[must_use]
    pub fn spec_compilation(&self) -> SpecCompilation {
        let default = || Source::new("the default configuration", "SPECIFICATION Spec");
        let options = SpecOptions {
            configuration: Some(self.options.configuration.clone().unwrap_or_else(default)),
            deny: self.options.deny.clone(),
            scenario: self.scenario.clone(),
            ..SpecOptions::default()
        };

        let inputs = &self.inputs;
        let reader = |name: &str| Ok(inputs.modules().get(name).cloned());
        SpecCompilation::new(inputs.root.clone(), &reader, options)
    }
}
