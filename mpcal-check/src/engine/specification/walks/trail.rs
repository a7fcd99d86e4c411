//! [`Trail`], the paths that lead to a kept state, and [`TrailMeter`], which counts their memory.

use std::cell::Cell;
use std::rc::Rc;

use mpcal_eval::sampling::ChoicePath;

/// The size of the strong and weak counts in the allocation of an `Rc` or an `Arc`.
const COUNTER_BYTES: usize = 2 * size_of::<usize>();

/// The steps from an initial state, as a list that shares its beginning with others.
pub(super) struct Trail {
    pub(super) path: ChoicePath,
    pub(super) earlier: Option<Rc<Trail>>,
    meter: TrailMeter,
}

/// The total size of one thread's trails. A step that several trails share counts once.
#[derive(Clone, Default)]
pub(super) struct TrailMeter(Rc<Cell<usize>>);

impl TrailMeter {
    pub(super) fn bytes(&self) -> usize {
        self.0.get()
    }
}

impl Trail {
    /// Appends a step to `earlier`. `meter` counts the step until it is dropped.
    pub(super) fn new(earlier: Option<Rc<Self>>, path: ChoicePath, meter: &TrailMeter) -> Rc<Self> {
        let trail = Self {
            path,
            earlier,
            meter: meter.clone(),
        };
        meter.0.set(meter.bytes() + trail.step_bytes());
        Rc::new(trail)
    }

    fn step_bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.path.choices) + 2 * COUNTER_BYTES
    }
}

impl Drop for Trail {
    fn drop(&mut self) {
        self.meter.0.set(self.meter.bytes() - self.step_bytes());

        // Freeing the list by recursion could overflow the stack.
        while let Some(mut earlier) = self.earlier.take().and_then(Rc::into_inner) {
            self.earlier = earlier.earlier.take();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_counts_once_until_its_last_trail_is_dropped() {
        let meter = TrailMeter::default();
        let extend = |earlier| Some(Trail::new(earlier, ChoicePath::default(), &meter));
        let shared = extend(None);
        let step_bytes = meter.bytes();
        assert!(step_bytes > 0);

        let short = extend(shared.clone());
        let long = (0..100_000).fold(shared, |trail, _| extend(trail));
        assert_eq!(meter.bytes(), 100_002 * step_bytes);

        drop(long);
        assert_eq!(meter.bytes(), 2 * step_bytes);
        drop(short);
        assert_eq!(meter.bytes(), 0);
    }
}
