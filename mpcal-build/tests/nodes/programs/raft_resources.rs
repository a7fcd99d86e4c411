//! The resources that both of PGo's models of Raft need, and for which PGo has code of its own too.

use std::any::Any;
use std::time::Duration;

use mpcal_runtime::deploy::{BindContext, BoxError};
use mpcal_runtime::resource::{link, Input, Output, Ticker, Timer};
use mpcal_runtime::value::Data;
use mpcal_runtime::{Abort, Error, MappingMacro, PlainVariable, Section, StepResult};

/// Passes `resource` to each of the `methods`, which bind one parameter of the several archetypes of a server.
macro_rules! bind {
    ($deployment:ident, $resource:expr => $($method:ident)+) => {
        $(let $deployment = $deployment.$method($resource);)+
    };
}

/// A timer that any write restarts, and that starts again when a read finds it expired.
#[derive(Clone)]
pub struct ElectionTimer(Timer);

impl ElectionTimer {
    pub fn open<C: Any + Send + Sync>(server: &BindContext<C, i64>) -> Result<Self, BoxError> {
        let durations = Duration::from_millis(1500)..Duration::from_millis(3000);
        server.node().shared("election timer", || {
            Ok(Self(Timer::random(durations).running()))
        })
    }
}

impl MappingMacro for ElectionTimer {
    type Index = ();
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, (): &()) -> StepResult<bool> {
        let has_expired = self.0.read(section, &())?;
        if has_expired {
            self.0.write(section, &(), true)?;
        }
        Ok(has_expired)
    }

    fn write(&mut self, section: &mut Section, (): &(), _: bool) -> StepResult<()> {
        self.0.write(section, &(), true)
    }
}

impl PlainVariable for ElectionTimer {}

/// A queue between the processes of one server, which all use that server's index.
#[derive(Clone)]
pub struct Queue<T: Data>(pub Output<T>, pub Input<T>);

impl<T: Data> Queue<T> {
    pub fn new() -> Self {
        let (output, input) = link(1000);
        Self(output, input)
    }

    pub fn open<C: Any + Send + Sync>(
        server: &BindContext<C, i64>,
        name: &str,
    ) -> Result<Self, BoxError> {
        server.node().shared(name, || Ok(Self::new()))
    }
}

impl<T: Data> MappingMacro for Queue<T> {
    type Index = i64;
    type Read = T;
    type Write = T;

    fn read(&mut self, section: &mut Section, _: &i64) -> StepResult<T> {
        self.1.read(section, &())
    }

    fn write(&mut self, section: &mut Section, _: &i64, value: T) -> StepResult<()> {
        self.0.write(section, &(), value)
    }
}

/// A queue of signals that also has one for each heartbeat.
pub struct Heartbeats(Queue<bool>, Ticker);

impl Heartbeats {
    pub fn open<C: Any + Send + Sync>(server: &BindContext<C, i64>) -> Result<Self, BoxError> {
        let ticker = Ticker::every(Duration::from_millis(50), 1);
        Ok(Self(Queue::open(server, "appendEntriesCh")?, ticker))
    }
}

impl MappingMacro for Heartbeats {
    type Index = i64;
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, server: &i64) -> StepResult<bool> {
        match self.0.read(section, server) {
            Err(Abort::Retry) => self.1.read(section, &()),
            signal => signal,
        }
    }

    fn write(&mut self, section: &mut Section, server: &i64, signal: bool) -> StepResult<()> {
        self.0.write(section, server, signal)
    }
}

/// A network that is always enabled. Each step reads this if `ExploreFail` is `TRUE`, so it can also slow a process down.
pub struct Enabled(Option<Ticker>);

impl Enabled {
    /// `is_paced` suits the process that advances a leader's commit index, which never blocks in the model.
    pub fn new(is_paced: bool) -> Self {
        Self(is_paced.then(|| Ticker::every(Duration::from_millis(10), 4)))
    }
}

impl MappingMacro for Enabled {
    type Index = i64;
    type Read = bool;
    type Write = bool;

    fn read(&mut self, section: &mut Section, _: &i64) -> StepResult<bool> {
        let ticker = self.0.as_mut();
        ticker.map_or(Ok(true), |ticker| ticker.read(section, &()))
    }

    fn write(&mut self, _: &mut Section, _: &i64, _: bool) -> StepResult<()> {
        Err(
            Error::Resource("only a crasher disables a network: set `MaxNodeFail` to 0".to_owned())
                .into(),
        )
    }
}
