//! A node of PGo's replicated store. A client disconnects once it has read the value that the clients write.

use std::time::Duration;

use mpcal_runtime::deploy::{BindContext, BoxError};
use mpcal_runtime::resource::{
    output, Dummy, Family, Input, InputSender, Mailboxes, OutputReceiver, Shared, Ticker,
};
use mpcal_runtime::value::{Data, Str, Value};
use mpcal_runtime::{MappingMacro, Section, StepResult};

mod model {
    mpcal_runtime::include_model!("replicated_kv");
}

type Context = BindContext<model::Constants, i64>;

impl<M: Data> model::FifoChannel for Mailboxes<i64, M> {}
impl<K: Data, V: Data> model::Identity for Family<K, Shared<V>> {}
impl model::GetClientId for Dummy<(), i64> {}
impl model::PutClientId for Dummy<(), i64> {}
impl model::NullClientId for Paced {}
impl model::DisconnectClientId for Input<i64> {}

/// A client's id, whose reads are limited in rate. Clock updates would otherwise flood the replicas.
struct Paced(i64, Ticker);

impl MappingMacro for Paced {
    type Index = ();
    type Read = i64;
    type Write = i64;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<i64> {
        self.1.read(section, &()).map(|_| self.0)
    }

    fn write(&mut self, section: &mut Section, (): &(), _: i64) -> StepResult<()> {
        self.1.write(section, &(), true)
    }
}

/// Returns the id of the client that `process` is a part of.
fn client_id(process: &Context) -> i64 {
    let constants = process.constants();
    constants.num_replicas + (process.id() - constants.num_replicas) % constants.num_clients
}

fn net<M: Data>(process: &Context) -> Result<Mailboxes<i64, M>, BoxError> {
    Ok(process.synchronous_mailboxes()?)
}

fn main() -> std::process::ExitCode {
    model::deployment()
        .bind_replica_replicas(net)
        .bind_replica_clients(net)
        .bind_get_client_replicas(net)
        .bind_get_client_clients(net)
        .bind_put_client_replicas(net)
        .bind_put_client_clients(net)
        .bind_disconnect_client_replicas(net)
        .bind_clock_update_client_replicas(net)
        .bind_kv(|replica| {
            let constants = replica.constants();
            let empty = Shared::new(Data::from_value(&Str::from("none").to_value())?);
            Ok(Family::from_iter([(constants.put_key.clone(), empty)]))
        })
        .bind_get_client_client_id(|process| Ok(Dummy::new(client_id(process))))
        .bind_put_client_client_id(|process| Ok(Dummy::new(client_id(process))))
        .bind_disconnect_client_client_id(BindContext::input)
        .bind_clock_update_client_client_id(|process| {
            let ticker = Ticker::every(Duration::from_millis(2), 20);
            Ok(Paced(client_id(process), ticker))
        })
        .bind_clock(|process| {
            let clock = process.node().shared("clock", || Ok(Shared::new(0)))?;
            Ok(Family::from_iter([(client_id(process), clock)]))
        })
        .bind_outside(|process| {
            let (resource, results) = output(10);
            process.provide(results);
            Ok(resource)
        })
        .serve_get_client(|reader| async move {
            let results: OutputReceiver<Value> = reader.handle("outside")?;
            while results.receive().await != Str::from("value").to_value() {}
            println!("read the value");

            // The step that disconnects reads the id twice.
            let closer: model::DisconnectClientHandle = reader.node().processes().remove(0);
            let ids: InputSender<i64> = closer.handle("clientId")?;
            for _ in 0..2 {
                ids.send(reader.id()).await;
            }
            Ok(())
        })
        .main()
}
