//! The durable resources of the stored logs: the variables and the archetype of `stored.tla`, and every CRDT.

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use mpcal_runtime::conformance::commit;
use mpcal_runtime::resource::{
    AddWinsSet, Crdt, CrdtConfig, Durable, DurableLog, GrowOnlyCounter, LastWriterWinsMap, LastWriterWinsSet,
    PnCounter, Replica, Shared,
};
use mpcal_runtime::value::{Data, Function, Set, Str, Value};
use mpcal_runtime::wal::Wal;
use mpcal_runtime::{MappingMacro, Node};
use tokio::net::TcpListener;

mod model {
    mpcal_runtime::include_model!("stored");
}

pub type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Runs the durable archetype until it has finished `rounds` rounds in total, and returns its variables as text.
pub async fn edit(wal: &Wal, rounds: i64) -> Result<String> {
    let constants = Arc::new(model::Constants::checked());
    let initial = model::Variables::new(&constants)?;
    let finished = Durable::new(wal, "finished", 0)?;
    let journal = DurableLog::new(wal, "journal")?;
    let mut node = Node::new();
    let mut values = String::new();
    macro_rules! run {
        ($($name:ident),*) => {
            $(let $name = Durable::new(wal, stringify!($name), initial.$name.load())?;)*
            // 8b4ce3d panics when it encodes a set, so no log of format 2 holds one.
            let parameters = model::EditorParameters {
                account: initial.account.clone(), members: initial.members.clone(), phases: initial.phases.clone(),
                tree: initial.tree.clone(), limit: Shared::new(rounds), finished: finished.clone(),
                journal: journal.clone(), $($name: $name.clone()),*
            };
            let editor = model::Editor::new(1, &constants, parameters)?;
            node.spawn_durable(editor, wal, "editor")?;
            let done = async {
                while finished.load() < rounds {
                    tokio::time::sleep(Duration::from_millis(1)).await;
                }
            };
            node.join_until(done).await?;
            $(values += &format!("{} = {}\n", stringify!($name), $name.load().to_value());)*
        };
    }
    // 8b4ce3d inferred `Value` for `mixed`. Later releases infer an enum, which is encoded differently.
    run!(mixed, flag, text, phase, owner, pair, point, event, queue, scores, table, summary, ledger);
    Ok(values + &format!("journal = {}\nfinished = {}\n", journal.load().to_value(), finished.load()))
}

/// Applies the changes numbered `rounds` to one CRDT of each kind and to a dynamic value, and returns them as text.
pub async fn replicate(wal: &Wal, rounds: impl Iterator<Item = i64> + Clone) -> Result<String> {
    let toggle = |set: Set<i64>, n: i64| set.iter().copied().filter(|m| *m != n - 2).chain([n, -n]).collect();
    let assign = |map: Function<Str, i64>, n: i64| {
        let key = Str::from(format!("key{}", n % 3));
        let others = map.iter().filter(|(k, _)| *k != key).map(|(k, v)| (k, *v));
        others.chain([(key.clone(), n)]).collect()
    };
    let mut text = replica::<GrowOnlyCounter>(wal, "grow-only", rounds.clone(), |sum, n| sum + n).await?;
    text += &replica::<PnCounter>(wal, "up-down", rounds.clone(), |sum, n| n - 2 * sum).await?;
    text += &replica::<AddWinsSet<i64>>(wal, "add-wins", rounds.clone(), toggle).await?;
    text += &replica::<LastWriterWinsSet<i64>>(wal, "last-writer-set", rounds.clone(), toggle).await?;
    text += &replica::<LastWriterWinsMap<Str, i64>>(wal, "last-writer-map", rounds.clone(), assign).await?;
    let mut dynamic = Durable::new(wal, "dynamic", Value::DEFAULT_INIT)?;
    for n in rounds {
        let changed = commit(|section| {
            let inner = dynamic.read(section, &())?;
            let items = [Value::Int(n), Value::Bool(true), Value::Str(Str::from("né"))];
            let fields = [("inner", inner), ("items", Value::Seq(items.into_iter().collect()))];
            dynamic.write(section, &(), Value::record(fields))
        });
        changed.await.map_err(|abort| format!("{abort:?}"))?;
    }
    Ok(text + &format!("dynamic = {}\n", dynamic.load()))
}

async fn replica<C: Crdt>(
    wal: &Wal,
    name: &str,
    rounds: impl Iterator<Item = i64>,
    change: impl Fn(C::Content, i64) -> C::Content,
) -> Result<String> {
    let mut replica =
        Replica::<C>::durable(0, None::<TcpListener>, &BTreeMap::new(), &CrdtConfig::default(), wal, name)?;
    for n in rounds {
        let changed = commit(|section| {
            let content = replica.read(section, &())?;
            replica.write(section, &(), change(content, n))
        });
        changed.await.map_err(|abort| format!("{abort:?}"))?;
    }
    Ok(format!("{name} = {}\n", replica.load()?.to_value()))
}
