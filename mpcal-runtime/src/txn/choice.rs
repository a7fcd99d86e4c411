//! Fair resolution of the nondeterministic choices in `either` and `with (x \in S)`.
//!
//! The choices of one attempt form a *path* in a tree. When a path is blocked, the next path in depth-first order is
//! tried, wrapping around until the whole tree is covered. Such a traversal is a *round*. After a commit, the next
//! round at the same label starts just after the path that committed.
//!
//! A path that stays enabled is therefore taken after at most as many commits as there are paths. Fairness has to cover
//! whole paths: rotating each choice independently can miss a combination forever.
//!
//! The tree changes with the sets of `with`. Elements that a set gains during its turn wait for its next turn, and a set
//! that shrinks below the starting point ends its turn. Otherwise one branch of an `either` could keep the turn forever,
//! which the annotation `@fair` assumes it does not.
//!
//! If every path is blocked and one of them has read from an inbox with further messages, a *selective* round follows.
//! In that round, a read of a standard link is a choice too, among the senders. A selective round also starts now and
//! then after just one such path has blocked, so that a branch that is always enabled cannot starve a sender.

/// The number of steps at one label that reject a first message, of which one starts its selective round early.
const SELECTION_PERIOD: u32 = 8;

/// The index of an alternative, and the number of alternatives.
type Choice = (usize, usize);

/// The index and the name of a label. A procedure's label may have the same name as its caller's.
pub(crate) type LabelKey = (usize, &'static str);

/// The state that resolves one archetype's nondeterministic choices (`either` and `with`). It tries the combinations of
/// choices in round-robin order, so that no combination is starved.
#[derive(Debug, Default)]
pub(crate) struct Chooser {
    /// The choices to try first the next time that each critical section runs, keyed by the section's label. Each list
    /// has one alternative for each `either` or `with`, in order of execution. The starting point rotates, so that the
    /// alternatives take turns. The number beside each alternative is the least that its choice has had during this turn.
    ///
    /// The second table is for selective rounds, whose trees have another shape. An archetype has few labels with choices,
    /// so a scan costs less than hashing the label.
    starts: [Vec<(LabelKey, Vec<Choice>)>; 2],
    /// The label of the current critical section.
    label: LabelKey,
    /// `true` during a selective round.
    is_selective: bool,
    /// `true` if a selective round could find a path that the current round cannot.
    may_select: bool,
    /// `true` if the current step is included in `rejection_counts`.
    has_rejected: bool,
    /// For each label, the number of steps that have rejected a first message, modulo [`SELECTION_PERIOD`].
    rejection_counts: Vec<(LabelKey, u32)>,
    /// The combination of `either` and `with` choices that the current step tried first. Combinations are tried in a
    /// cycle, so all have been tried once the cycle returns to this one.
    start: Vec<usize>,
    /// The alternative to take at each `either` or `with` that the critical section reaches, in order of execution.
    /// Once this list is used up, the section takes the first alternative.
    plan: Vec<usize>,
    /// The decisions that the current run of the critical section has made at its `either` and `with` statements, in
    /// order. Each is a pair: the index of the chosen alternative, and the number of alternatives.
    trace: Vec<(usize, usize)>,
    /// `true` if the current step has tried the last combination of choices and has continued with the first. This can
    /// happen because a step may start in the middle of the round-robin order.
    wrapped: bool,
    /// `true` if the caller dictated the current attempt's path (combination of choices), as a model checker does. Such
    /// an attempt does not advance the round-robin order, even if it commits.
    is_forced: bool,
    /// The number of paths that have blocked since the step began.
    blocked_count: usize,
}

impl Chooser {
    /// Prepares to run the critical section at `label`, by selecting the first combination of `either` and `with`
    /// choices to try. If that combination blocks, the other combinations are tried in turn until one commits.
    #[inline]
    pub(crate) fn begin(&mut self, label: LabelKey) {
        (self.label, self.is_selective, self.may_select) = (label, false, false);
        self.has_rejected = false;
        self.blocked_count = 0;
        self.begin_round();
    }

    #[inline]
    fn begin_round(&mut self) {
        let starts = &self.starts[usize::from(self.is_selective)];
        self.start.clear();
        if let Some((_, start)) = starts.iter().find(|(label, _)| *label == self.label) {
            self.start.extend(start.iter().map(|(chosen, _)| *chosen));
        }

        self.plan.clone_from(&self.start);
        self.trace.clear();
        (self.wrapped, self.is_forced) = (false, false);
    }

    /// Starts an attempt that makes exactly the choices in `path`. A model checker uses this method to control the
    /// choices.
    pub(crate) fn begin_at(&mut self, path: &[usize]) {
        self.plan.clear();
        self.plan.extend(path);
        self.trace.clear();
        (self.is_forced, self.is_selective) = (true, false);
    }

    /// Returns `true` during a selective round.
    #[inline]
    pub(crate) fn is_selective(&self) -> bool {
        self.is_selective
    }

    /// Makes a selective round follow if every path of this round is blocked.
    #[inline]
    pub(crate) fn allow_selection(&mut self) {
        self.may_select = true;
    }

    /// Returns the `either` and `with` choices that the running critical section has made so far. Each is a pair: the
    /// index of the alternative taken, and the number of alternatives.
    pub(crate) fn choices(&self) -> &[(usize, usize)] {
        &self.trace
    }

    /// Sets `path` to the next combination of `either` and `with` choices, in depth-first order, after the one just
    /// executed. Returns `false` if that was the last combination.
    pub(crate) fn successor_path(&self, path: &mut Vec<usize>) -> bool {
        successor(&self.trace, path)
    }

    /// Makes the next run of the critical section take the same `either` and `with` choices as the current run.
    pub(crate) fn repeat_path(&mut self) {
        self.plan.clear();
        self.plan
            .extend(self.trace.iter().map(|(chosen, _)| *chosen));
        self.trace.clear();
    }

    /// Chooses an index in `0..count`. `count` must be positive.
    pub(crate) fn choose(&mut self, count: usize) -> usize {
        let chosen = self.planned().min(count - 1);
        self.trace.push((chosen, count));
        chosen
    }

    /// Chooses a branch of an `either`, skipping the branches that `enabled` marks as `false`. `enabled` must not be
    /// empty.
    ///
    /// Starts at the branch whose turn it is in the round-robin order, and returns the first enabled branch from there
    /// on. If there is none, returns the last branch. A branch that the caller forced with `begin_at` is returned even
    /// if it is disabled.
    pub(crate) fn choose_enabled(&mut self, enabled: &[bool]) -> usize {
        if self.is_forced && self.trace.len() < self.plan.len() {
            return self.choose(enabled.len());
        }

        let last = enabled.len() - 1;
        self.choose_next(enabled.len(), |planned| {
            (planned..last).find(|at| enabled[*at])
        })
        .unwrap_or(last)
    }

    /// Chooses an index in `0..count`, which must not be empty, and skips those that are known to block.
    ///
    /// `find` receives the index whose turn it is, and returns the first from there on that may be enabled. If it
    /// returns `None`, the path blocks, and counts as having taken the last index.
    pub(crate) fn choose_next(
        &mut self,
        count: usize,
        find: impl FnOnce(usize) -> Option<usize>,
    ) -> Option<usize> {
        let last = count - 1;
        let planned = self.planned().min(last);
        let found = find(planned);

        let chosen = found.unwrap_or(last);
        if chosen > planned {
            // The rest of the plan belongs to the skipped alternative.
            self.plan.truncate(self.trace.len());
        }
        self.trace.push((chosen, count));
        found
    }

    /// Returns `true` if the caller has dictated the current path.
    pub(crate) fn is_forced(&self) -> bool {
        self.is_forced
    }

    pub(crate) fn blocked_count(&self) -> usize {
        self.blocked_count
    }

    fn planned(&self) -> usize {
        self.plan.get(self.trace.len()).copied().unwrap_or(0)
    }

    /// Advances to the next combination of choices after the critical section has blocked. Returns `false` if the
    /// current step has tried every combination.
    pub(crate) fn next_path(&mut self) -> bool {
        self.blocked_count = self.blocked_count.saturating_add(1);

        let selects = self.may_select && !self.is_selective && !self.is_forced;
        let is_due = selects && self.count_rejection();
        if !is_due && self.next_in_round() {
            return true;
        }

        if selects {
            self.is_selective = true;
            self.begin_round();
        }
        selects
    }

    /// Counts the current step once, and returns `true` if its selective round should start now.
    fn count_rejection(&mut self) -> bool {
        if std::mem::replace(&mut self.has_rejected, true) {
            return false;
        }

        let Some((_, count)) = self
            .rejection_counts
            .iter_mut()
            .find(|(label, _)| *label == self.label)
        else {
            self.rejection_counts.push((self.label, 1));
            return false;
        };
        *count = (*count + 1) % SELECTION_PERIOD;
        *count == 0
    }

    fn next_in_round(&mut self) -> bool {
        if !successor(&self.trace, &mut self.plan) {
            if self.wrapped || self.start.is_empty() {
                return false;
            }
            self.wrapped = true;
            self.plan.clear();
        }
        self.trace.clear();
        !(self.wrapped && reaches(&self.plan, &self.start))
    }

    /// Records that the current path (combination of choices) committed. The next step at its label then tries the
    /// following path first, which makes the choices fair.
    #[inline]
    pub(crate) fn committed(&mut self) {
        if self.trace.is_empty() || self.is_forced {
            return;
        }
        let starts = &mut self.starts[usize::from(self.is_selective)];
        let at = starts
            .iter()
            .position(|(known, _)| *known == self.label)
            .unwrap_or(starts.len());
        if at == starts.len() {
            starts.push((self.label, Vec::new()));
        }

        let start = &mut starts[at].1;
        if self.wrapped {
            start.clear();
        }
        advance(start, &self.trace);
    }
}

/// Moves the `start` of a round past the path `committed`, or empties it if that was the last path.
///
/// The start never moves back, and the choices that it is inside never gain alternatives, so it reaches the end.
fn advance(start: &mut Vec<Choice>, committed: &[Choice]) {
    let mut followed = committed.len();
    let mut kept = 0;
    for ((planned, limit), &(chosen, count)) in start.iter_mut().zip(committed) {
        if chosen < *planned {
            // The planned alternative no longer exists.
            followed = kept;
            break;
        }

        let has_moved = chosen > *planned;
        (*planned, *limit) = (chosen, count.min(*limit));
        kept += 1;
        if has_moved {
            break;
        }
    }
    start.truncate(kept);
    start.extend_from_slice(&committed[kept..followed]);

    while let Some((chosen, count)) = start.pop() {
        if chosen + 1 < count {
            start.push((chosen + 1, count));
            return;
        }
    }
}

/// Computes the next combination of choices in depth-first order, and stores it in `plan`. Returns `false` if there is
/// none.
///
/// `trace` lists the choices just made, as `(chosen, number of alternatives)`. For example, `[(0, 2), (2, 3)]` is
/// followed by the plan `[1]`.
fn successor(trace: &[(usize, usize)], plan: &mut Vec<usize>) -> bool {
    let Some(last) = trace
        .iter()
        .rposition(|(chosen, count)| chosen + 1 < *count)
    else {
        return false;
    };
    plan.clear();
    plan.extend(trace[..=last].iter().map(|(chosen, _)| *chosen));
    plan[last] += 1;
    true
}

/// Returns `true` if the combination of choices `path` equals `start`, or comes after it in depth-first order. A search
/// that has wrapped around uses this to detect that it is back where it began. The shorter list is padded with zeros.
fn reaches(path: &[usize], start: &[usize]) -> bool {
    let length = path.len().max(start.len());
    let at = |list: &[usize], i: usize| list.get(i).copied().unwrap_or(0);
    let ordering = (0..length)
        .map(|i| at(path, i).cmp(&at(start, i)))
        .find(|o| o.is_ne());
    ordering != Some(std::cmp::Ordering::Less)
}

#[cfg(test)]
mod tests {
    use super::{Chooser, LabelKey};

    const LABEL: LabelKey = (0, "l");

    /// Returns every combination of choices that `chooser` tries, in order, for a critical section that always blocks.
    /// Given the choices so far, `shape` returns the number of alternatives of the next choice, or `None` if no choice
    /// follows.
    fn round(chooser: &mut Chooser, shape: impl Fn(&[usize]) -> Option<usize>) -> Vec<Vec<usize>> {
        let mut paths = Vec::new();
        chooser.begin(LABEL);
        loop {
            let mut path = Vec::new();
            while let Some(count) = shape(&path) {
                path.push(chooser.choose(count));
            }
            paths.push(path);
            if !chooser.next_path() {
                return paths;
            }
        }
    }

    fn two_by_three(path: &[usize]) -> Option<usize> {
        [2, 3].get(path.len()).copied()
    }

    #[test]
    fn a_round_tries_every_path_once() {
        let mut chooser = Chooser::default();
        let paths = round(&mut chooser, two_by_three);
        assert_eq!(paths, [[0, 0], [0, 1], [0, 2], [1, 0], [1, 1], [1, 2]]);
    }

    #[test]
    fn disabled_branches_are_skipped_unless_the_path_is_forced() {
        let enabled = [false, true, false, true, false];
        let mut chooser = Chooser::default();
        let mut tried = Vec::new();
        chooser.begin(LABEL);
        loop {
            tried.push(chooser.choose_enabled(&enabled));
            if !chooser.next_path() {
                break;
            }
        }
        // The last branch is the fallback when no enabled branch remains.
        assert_eq!(tried, [1, 3, 4]);
        chooser.begin_at(&[2]);
        assert_eq!(chooser.choose_enabled(&enabled), 2);
    }

    #[test]
    fn skipping_a_branch_tries_every_path_of_the_next_branch() {
        let mut chooser = Chooser::default();
        chooser.begin(LABEL);
        assert_eq!(
            [chooser.choose_enabled(&[true, true]), chooser.choose(3)],
            [0, 0]
        );
        assert!(chooser.next_path());
        assert_eq!(
            [chooser.choose_enabled(&[true, true]), chooser.choose(3)],
            [0, 1]
        );
        chooser.committed();
        chooser.begin(LABEL);
        let mut tried = Vec::new();
        loop {
            tried.push([chooser.choose_enabled(&[false, true]), chooser.choose(3)]);
            if !chooser.next_path() {
                break;
            }
        }
        assert!((0..3).all(|last| tried.contains(&[1, last])), "{tried:?}");
    }

    #[test]
    fn a_round_starts_after_the_path_that_committed() {
        let mut chooser = Chooser::default();
        chooser.begin(LABEL);
        for choice in [0, 1] {
            while chooser.trace.len() < 2 {
                chooser.choose([2, 3][chooser.trace.len()]);
            }
            if choice == 0 {
                chooser.next_path();
            }
        }
        chooser.committed();
        let paths = round(&mut chooser, two_by_three);
        assert_eq!(paths, [[0, 2], [1, 0], [1, 1], [1, 2], [0, 0], [0, 1]]);
    }

    /// Returns how often the second branch of an `either` is taken in 100 steps that never block. The first branch has
    /// a `with` for each of the `sizes` of the step's number.
    fn turns_of_second_branch(sizes: impl Fn(usize) -> Vec<usize>) -> usize {
        let mut chooser = Chooser::default();
        let mut count = 0;
        for step in 0..100 {
            chooser.begin(LABEL);
            if chooser.choose(2) == 1 {
                count += 1;
            } else {
                for size in sizes(step) {
                    chooser.choose(size);
                }
            }
            chooser.committed();
        }
        count
    }

    #[test]
    fn a_growing_set_does_not_starve_another_branch() {
        assert!(turns_of_second_branch(|step| vec![step + 2]) >= 4);
    }

    #[test]
    fn a_set_that_shrinks_and_grows_does_not_starve_another_branch() {
        let sizes = |step| vec![if step % 3 == 0 { 2 } else { 4 }, 3];
        assert!(turns_of_second_branch(sizes) >= 7);
    }

    #[test]
    fn labels_of_the_same_name_have_their_own_turns() {
        let mut chooser = Chooser::default();
        let taken = [0, 1, 0, 1].map(|index| {
            chooser.begin((index, "l"));
            let branch = chooser.choose(2);
            chooser.committed();
            branch
        });
        assert_eq!(taken, [0, 0, 1, 1]);
    }

    #[test]
    fn a_path_that_stays_enabled_is_taken() {
        // Only the paths (0, 1) and (1, 0) are enabled, and they must be taken in turn.
        let mut chooser = Chooser::default();
        let mut taken = Vec::new();
        for _ in 0..6 {
            chooser.begin(LABEL);
            loop {
                let path = [chooser.choose(2), chooser.choose(3)];
                if path == [0, 1] || path == [1, 0] {
                    chooser.committed();
                    taken.push(path);
                    break;
                }
                assert!(chooser.next_path());
            }
        }
        assert_eq!(taken.iter().filter(|p| **p == [0, 1]).count(), 3);
    }
}
