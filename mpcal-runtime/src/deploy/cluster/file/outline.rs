//! A cluster file without generated code, for `mpcal-build verify --cluster`.
//!
//! The caller describes the model's processes. Parsing and placement are those of a node, except that the secret and the
//! certificates are not read.

use std::path::Path;

use super::{Document, error_at};
use crate::deploy::cluster::{NodeSpec, ResourceSettings, Settings};
use crate::deploy::error::Result;
use crate::deploy::json;
use crate::deploy::plan::{Claim, Plan, PlannedProcess};
use crate::exec::node::config::ConfigSource;
use crate::value::Value;

/// A parsed cluster file, and a description of its model.
pub struct ClusterOutline<'t> {
    source: ConfigSource<'t>,
    document: Document,
    nodes: Vec<NodeSpec>,
    settings: Settings,
    plan: Plan,
}

impl<'t> ClusterOutline<'t> {
    /// Parses the `text` of the cluster file `file`.
    ///
    /// # Errors
    /// Fails if the text is malformed, or sets a constant that is not among `constants`.
    pub fn parse(text: &'t str, file: &'t Path, constants: &[&str]) -> Result<Self> {
        let source = ConfigSource { file, text };
        let mut document = Document::parse(&source)?;
        document.check_constants(&source, constants)?;
        if let Some(mailboxes) = &mut document.mailboxes {
            mailboxes.get_mut().omit_credentials();
        }

        let nodes = document.nodes(&source)?;
        let settings = document.settings(&source)?;
        Ok(Self {
            source,
            document,
            nodes,
            settings,
            plan: Plan::default(),
        })
    }

    /// Calls `visit` with the name and the untyped value of each constant that the file sets.
    ///
    /// # Errors
    /// Fails if a value is malformed, or if `visit` fails. The error has the value's location.
    pub fn each_constant(
        &self,
        mut visit: impl FnMut(&str, &Value) -> Result<(), String>,
    ) -> Result<()> {
        for (name, given) in &self.document.constants {
            let value = json::read::<Value>(given.get_ref()).map_err(|error| error.to_string());
            let visited = value.and_then(|value| visit(name.get_ref(), &value));
            visited.map_err(|message| error_at(&self.source, Some(given.span()), message))?;
        }
        Ok(())
    }

    /// Adds the process `id` of the declaration `name`.
    pub fn add_process(&mut self, name: &'static str, id: Value) {
        self.plan.processes.push(PlannedProcess { name, id });
    }

    /// Records that the process at position `process` uses the entry `key` of `variable`, or all of it.
    pub fn add_claim(
        &mut self,
        process: usize,
        variable: &'static str,
        key: Option<Value>,
        is_written: bool,
    ) {
        self.plan.claims.entry(variable).or_default().push(Claim {
            process,
            key,
            is_written,
        });
    }

    /// Adds a resource. It accepts all settings, because the program may bind it.
    pub fn add_resource(&mut self, name: &'static str) {
        self.plan
            .resources
            .entry(name)
            .or_default()
            .extend(ResourceSettings::ALL);
    }

    /// Declares that the model has `@crashes: 0`, so that no node may have replicas.
    pub fn never_restarts(&mut self) {
        self.plan.never_restarts = true;
    }

    /// Returns the position of each process's node, or `None` for a process that no node runs.
    ///
    /// # Errors
    /// Fails if a node would refuse the file for this model.
    pub fn place(&self) -> Result<Vec<Option<usize>>> {
        self.plan
            .place(&self.nodes, &self.settings)
            .map_err(|fault| self.document.locate(&self.source, fault))
    }

    /// Returns `true` if a node that has lost its disk runs on from its initial values.
    #[must_use]
    pub fn continues_without_disk(&self) -> bool {
        self.settings.tolerates_loss()
    }

    /// Returns the number of one sender's unread messages at which the link over `variable` may be full.
    #[must_use]
    pub fn capacity(&self, variable: &str) -> usize {
        let Settings {
            resources,
            mailboxes,
            ..
        } = &self.settings;
        let configured = resources
            .get(variable)
            .and_then(|resource| resource.capacity);
        configured
            .unwrap_or(mailboxes.inbox_capacity.min(mailboxes.outbox_capacity))
            .min(mailboxes.max_messages)
    }
}
