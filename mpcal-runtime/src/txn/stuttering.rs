//! The detection of stuttering steps in a process that uses a set of messages.
//!
//! A read of such a set consumes nothing, so a step that answers a message stays enabled and would run forever. Once
//! it changes nothing, it is a stuttering step, which no property can tell from taking no step. The runtime then
//! treats its path as blocked. The path runs again when a cell that it has read changes, so it must depend on no
//! resource that could yield another value without such a change.

/// The facts about an attempt that neither its footprint nor the archetype's state shows.
#[derive(Default)]
pub(crate) struct Stuttering {
    /// `true` once the process has accessed a set of messages. Other processes commit their stuttering steps.
    uses_set: bool,
    /// The number of the attempt's accesses to resources other than plain variables and sets of messages.
    other_access_count: usize,
    /// `true` if the attempt is given up because it changes nothing.
    pub(crate) is_skipped: bool,
}

impl Stuttering {
    #[inline]
    pub(crate) fn begin_attempt(&mut self) {
        self.other_access_count = 0;
        self.is_skipped = false;
    }

    /// Counts an access that is about to reach its resource.
    #[inline]
    pub(crate) fn count_access(&mut self, is_variable: bool) {
        self.other_access_count += usize::from(!is_variable);
    }

    /// Records that the resource of the latest access is a set of messages.
    pub(crate) fn attribute_to_set(&mut self) {
        self.uses_set = true;
        self.other_access_count = self.other_access_count.saturating_sub(1);
    }

    /// Returns `true` if the attempt may be skipped, provided that it changes nothing.
    #[inline]
    pub(crate) fn may_skip(&self) -> bool {
        self.uses_set && self.other_access_count == 0
    }
}
