//! The specifications and bugs of `xtask/seeded-bugs.toml`, from which this module writes models to check.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde::Deserialize;

use super::model::{Model, read_lossy};
use super::patch;
use super::session::Session;
use crate::corpus::inputs::{KAFKA_SPECS, PINGCAP_SPECS, RAFT_SPECS};
use crate::repository::root;

const PATH: &str = "xtask/seeded-bugs.toml";

/// The contents of the file, whose header explains the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Catalog {
    pub(super) long_searches: Vec<String>,
    pub(super) bugs: Vec<Bug>,
    specs: BTreeMap<String, Spec>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Checkout {
    RaftTlaplus,
    KafkaTlaplus,
    TlaPlus,
}

/// A published specification, with the changes that set its size.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Spec {
    checkout: Checkout,
    module: PathBuf,
    configuration: Option<PathBuf>,
    #[serde(default)]
    constants: BTreeMap<String, String>,
    #[serde(default)]
    remove: Vec<String>,
    #[serde(default)]
    definitions: BTreeMap<String, String>,
}

/// A change to one definition that breaks an invariant.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Bug {
    pub(super) name: String,
    pub(super) spec: String,
    file: Option<PathBuf>,
    definition: String,
    edits: Vec<Edit>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Edit {
    from: String,
    to: String,
}

impl Catalog {
    pub(super) fn read() -> Result<Self> {
        let text = read_lossy(&root().join(PATH))?;
        toml::from_str(&text).with_context(|| format!("cannot parse {PATH}"))
    }

    /// Writes a specification without any bug into the scratch directory.
    pub(super) fn original(&self, session: &Session<'_>, spec: &str) -> Result<Model> {
        self.spec(spec)?.write(session, spec)
    }

    /// Writes a specification with `bug` into the scratch directory.
    pub(super) fn mutant(&self, session: &Session<'_>, bug: &Bug) -> Result<Model> {
        let model = self.spec(&bug.spec)?.write(session, &bug.name)?;
        let file = bug.file.as_ref().unwrap_or(&model.module);
        let path = model.directory.join(file);

        let mut text = read_lossy(&path)?;
        for edit in &bug.edits {
            patch::replace_tokens(&mut text, &bug.definition, &edit.from, &edit.to)
                .with_context(|| format!("cannot seed {}; update {PATH}", bug.name))?;
        }
        fs::write(path, text)?;
        Ok(model)
    }

    fn spec(&self, name: &str) -> Result<&Spec> {
        self.specs
            .get(name)
            .with_context(|| format!("{PATH} has no specification {name}"))
    }
}

impl Spec {
    /// Returns the model as it is in its checkout.
    fn published(&self, session: &Session<'_>) -> Result<Model> {
        let input = match self.checkout {
            Checkout::RaftTlaplus => RAFT_SPECS,
            Checkout::KafkaTlaplus => KAFKA_SPECS,
            Checkout::TlaPlus => PINGCAP_SPECS,
        };
        let path = session.checkers.input(input).join(&self.module);
        let directory = path.with_file_name("");
        let module = path.strip_prefix(&directory)?.to_owned();
        let default_configuration = module.with_extension("cfg");

        Ok(Model {
            directory,
            module,
            configuration: self.configuration.clone().unwrap_or(default_configuration),
            ..Model::default()
        })
    }

    /// Copies the published model under `name`, and sets its size.
    fn write(&self, session: &Session<'_>, name: &str) -> Result<Model> {
        let model = session.copy_model(&self.published(session)?, name)?;

        let module_path = model.directory.join(&model.module);
        let mut module = read_lossy(&module_path)?;
        for (definition, body) in &self.definitions {
            patch::replace_body(&mut module, definition, body)
                .with_context(|| format!("cannot resize {name}; update {PATH}"))?;
        }
        fs::write(module_path, module)?;

        let configuration_path = model.directory.join(&model.configuration);
        let mut configuration = read_lossy(&configuration_path)?;
        for (constant, value) in &self.constants {
            patch::set_constant(&mut configuration, constant, value);
        }
        for word in &self.remove {
            patch::remove_word(&mut configuration, word);
        }
        configuration.push_str("\nCHECK_DEADLOCK FALSE\n");
        fs::write(configuration_path, configuration)?;

        Ok(model)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_entry_names_a_specification() -> Result<()> {
        let catalog = Catalog::read()?;
        let seeded = catalog.bugs.iter().map(|bug| &bug.spec);
        for name in seeded.chain(&catalog.long_searches) {
            catalog.spec(name)?;
        }
        Ok(())
    }
}
