//! The default resources of timers, alarms and leases. The parameters of a process that name one variable share their timers.

use std::ops::Range;
use std::time::Duration;

use super::adapters::adapt;
use super::{Erased, Parameter, Start, Usage};
use crate::deploy::cluster::{ResourceSettings, Settings};
use crate::deploy::error::Result;
use crate::deploy::node::{NodeCore, Target};
use crate::deploy::plan::Plan;
use crate::standard::{Alarms, LeaseConfig, TimerTable};
use crate::value::{Data, Value};

/// The default duration of a timer.
const TIMER: Duration = Duration::from_secs(1);

/// Returns the durations that the cluster gives a timer, or `None` if it does not configure the timer.
fn configured_durations(target: &Target, core: &NodeCore) -> Option<Range<Duration>> {
    let settings = target.settings(core);
    settings.duration.or(settings.jitter)?;

    let shortest = settings.duration.unwrap_or(TIMER);
    Some(shortest..shortest.saturating_add(settings.jitter.unwrap_or_default()))
}

impl ResourceSettings {
    pub(in crate::deploy) fn lease(&self) -> LeaseConfig {
        let default = LeaseConfig::default();
        LeaseConfig {
            duration: self.duration.unwrap_or(default.duration),
            drift_percent: self.drift_percent.unwrap_or(default.drift_percent),
        }
    }
}

impl Settings {
    /// Returns the configuration of the lease whose variable is `name`.
    pub(in crate::deploy) fn lease(&self, name: &str) -> LeaseConfig {
        let settings = self.resources.get(name);
        settings.map_or_else(LeaseConfig::default, ResourceSettings::lease)
    }
}

impl Usage {
    /// Returns the durations of a timer, which the cluster may give under the name of any of its parameters.
    fn durations(&self, core: &NodeCore) -> Result<Range<Duration>> {
        let configured = configured_durations(&self.target, core);
        let inherited = self.siblings(core).find_map(|sibling| {
            let target = Target {
                parameter: sibling.parameter,
                binding: sibling.binding,
                ..self.target
            };
            configured_durations(&target, core)
        });

        if configured.is_some() && inherited.is_some() && configured != inherited {
            return Err(self.split_error("another duration"));
        }
        Ok(configured.or(inherited).unwrap_or(TIMER..TIMER))
    }
}

impl<I: Data, R: Data, W: Data> Parameter<'_, '_, I, R, W> {
    /// Binds a `Timer` or a `Timeout`.
    pub fn timer(self) -> Result<Erased<I, R, W>> {
        let survey =
            |usage: &Usage, plan: &mut Plan| usage.configurable(plan, &["duration", "jitter"]);
        self.bind(survey, |usage, Start { core, .. }| {
            let durations = usage.durations(core)?;
            let kind = format!("timers of {durations:?}");
            usage
                .per_process(core, &kind, || TimerTable::<Value>::countdowns(durations))
                .map(adapt)
        })
    }

    /// Binds an `Alarm`.
    pub fn alarm(self) -> Result<Erased<I, R, W>> {
        #[cfg(feature = "replicas")]
        self.node
            .note_stored(&self.usage.own_pattern(), &|| Alarms::<I, W>::decoder());

        let survey = |usage: &Usage, plan: &mut Plan| {
            usage.survey_state(plan, true);
            plan.durable.extend([usage.own_pattern()]);
        };
        self.bind(survey, |usage, Start { core, .. }| {
            let name = core.stored_name(&usage.own_pattern(), Some(&usage.id))?;
            Ok(adapt(Alarms::<I, W>::new(&core.wal_for(&name)?, &name)?))
        })
    }

    /// Binds the holder's timer of a lease.
    pub fn lease(self) -> Result<Erased<I, R, W>> {
        self.lease_timer("leases", TimerTable::holders)
    }

    /// Binds the grantor's timer of a lease.
    pub fn lease_grant(self) -> Result<Erased<I, R, W>> {
        self.lease_timer("grants", TimerTable::grantors)
    }

    fn lease_timer(
        mut self,
        kind: &str,
        make: fn(&LeaseConfig) -> TimerTable<Value>,
    ) -> Result<Erased<I, R, W>> {
        // A lease is safe only if both ends agree on its duration.
        self.usage.target.is_joint = true;

        let survey = |usage: &Usage, plan: &mut Plan| {
            plan.leases.insert(usage.target.channel());
            usage.configurable(plan, &["duration", "drift_percent"])
        };
        self.bind(survey, |usage, Start { core, .. }| {
            let config = usage.target.settings(core).lease();
            usage.per_process(core, kind, || make(&config)).map(adapt)
        })
    }
}
