//! The groups that have been restored but never started. An empty group beside one suggests a mistaken name.

use mpcal_runtime::resource::Durable;
use mpcal_runtime::value::{Set, Str};
use mpcal_runtime::{MappingMacro, atomically};

use super::{Node, RunningNode};
use crate::error::{Error, Result};
use crate::group::Group;

impl Node {
    /// Fails if the group `name` is empty, and a restored one waits for its first start.
    pub(super) async fn check_restored_as(&self, name: &str) -> Result<()> {
        let mut running = self.running.lock().await;
        let running = running.as_mut().ok_or(Error::ShutDown)?;
        if running.restored_groups()?.load().is_empty() {
            return Ok(());
        }

        let group = running.open_group(name).await?;
        let mistake = running.mistaken_name(&group)?;
        mistake.map(Error::Invalid).map_or(Ok(()), Err)
    }
}

impl RunningNode {
    /// Notes that `group` starts. A node with shards may have both kinds of group, so a doubt is only a warning.
    pub(super) async fn note_start(&self, group: &Group) -> Result<()> {
        if let Some(mistake) = self.mistaken_name(group)? {
            group.warn(&mistake);
        }
        self.set_restored(&group.name, false).await
    }

    pub(super) async fn set_restored(&self, name: &str, is_restored: bool) -> Result<()> {
        let name = Str::from(name);
        let mut variable = self.restored_groups()?;
        let mut names = variable.load();
        if names.contains(&name) == is_restored {
            return Ok(());
        }

        if is_restored {
            names.insert(name);
        } else {
            names.remove(&name);
        }
        let written = atomically(|section| variable.write(section, &(), names.clone())).await;
        written.map_err(|error| {
            Error::Failed(format!("cannot store the restored groups: {error:?}"))
        })?;
        self.wal.sync().await.map_err(Error::failed)
    }

    fn mistaken_name(&self, group: &Group) -> Result<Option<String>> {
        let names = self.restored_groups()?.load();
        let restored = names.iter().next().filter(|_| group.storage.is_empty());

        Ok(restored.map(|restored| {
            let restored = restored.as_str();
            let name = &group.name;
            format!(
                "the group `{name}` has no data, but a backup was restored as `{restored}`: restore it as `{name}`, or \
                 start `{restored}` first with `Node::replica`"
            )
        }))
    }

    fn restored_groups(&self) -> Result<Durable<Set<Str>>> {
        Durable::new(&self.wal, "restored", Set::new()).map_err(Error::failed)
    }
}
