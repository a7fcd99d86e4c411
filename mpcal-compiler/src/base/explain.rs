//! The diagnostic codes, each with an explanation of the rule, its reason and the fix.
//!
//! `mpcal-build explain CODE` prints these texts, and the manual's page of diagnostics is generated from them.

use std::fmt;

/// Returns the explanation of a diagnostic code, or `None` if the code is unknown.
///
/// # Examples
/// ```
/// use mpcal_compiler::explain::explain;
///
/// assert!(explain("label-required").is_some_and(|text| text.contains("atomic step")));
/// assert_eq!(explain("no-such-code"), None);
/// ```
#[must_use]
pub fn explain(name: &str) -> Option<&'static str> {
    let code = Code::ALL.iter().find(|code| code.name() == name)?;
    Some(code.explanation())
}

impl Code {
    /// Returns `true` if `names`, such as those of `--deny`, include that of this code.
    #[must_use]
    pub fn is_among(self, names: &[String]) -> bool {
        names.iter().any(|name| name == self.name())
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

macro_rules! codes {
    ($($variant:ident = $name:literal: $text:literal,)*) => {
        /// The kind of a diagnostic.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Code {
            $(#[doc = concat!("`", $name, "`")] $variant,)*
        }

        impl Code {
            /// All codes, sorted by name.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the stable name, such as `label-required`.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)*
                }
            }

            /// Returns the text that `mpcal-build explain` prints, in Markdown.
            #[must_use]
            pub fn explanation(self) -> &'static str {
                match self {
                    $(Self::$variant => $text,)*
                }
            }
        }
    };
}

codes! {
    AlwaysFails = "always-fails":
        "The reported expression fails whenever it is evaluated. Examples are `m.form` where `m` is never a record with a field `form`, `m + 1` where `m` is a record, and a comparison of a number with a string. Both TLC and the generated Rust stop with an error when they reach the expression. The mistake may be in the expression itself, or in the assignment that produced the value. `--deny always-fails` turns this warning into an error.",
    AmbiguousMapping = "ambiguous-mapping":
        "If an instance passes `x` to several `ref` parameters, `mapping x via M` applies only to the last of them. The other parameters access the variable directly, so reordering the parameters changes the model. To avoid the ambiguity, select the argument by its position: `mapping @2 via M`.",
    AmbiguousReply = "ambiguous-reply":
        "A process stores a request, may read further ones, and then replies to the stored one. The model collects replies in a set, but a real client must find the caller of each. It drops a reply that could answer several calls, and those calls time out. Give each request a field `requestId`, and copy it to the reply.",
    AnnotationMismatch = "annotation-mismatch":
        "A value does not match a type annotation. A type annotation in a comment above a declaration is enforced: every value of the variable, parameter, operator or constant must have that type. Either the annotation or the value is wrong, so the error shows both. For an indexed `ref` such as `ref net[_]`, annotate either the whole function (`Int -> $message`) or one element (`$message`). To annotate an operator without parameters, write either `() => Seq(Int)` or `Seq(Int)`.",
    AnswerInOneStep = "answer-in-one-step":
        "A step accesses a resource, and then relies on a new answer from it: for example, it restarts a timer and waits for it, or it reads two requests and has a guard on the second. The model would let the step pick an answer that suits it, but the real step may block forever. Put a label between the two accesses.",
    Arity = "arity":
        "An operator, macro, procedure or archetype is given the wrong number of arguments. Pass one argument for each parameter in its declaration.",
    AssignedBeforeCall = "assigned-before-call":
        "A procedure assigns one of its parameters or variables, and then calls itself in the same step. The call stack saves the value that the variable had before the step, so the assignment would be lost when the call returns. Put a label between the assignment and the `call`. An assignment is allowed before a `return`, and before a `call` that is directly followed by a `return`, because in those cases the assigned value is never needed again.",
    BuiltFilter = "built-filter":
        "A membership test names a filter, such as `{x \\in S : P(x)}`, whose predicate can fail. `verify` may apply the predicate only to the tested element, and generated code normally does the same. It would have to build the set if the filter prints or asserts, or if the definitions around the filter and the test have more than about 1,500 subexpressions. A filter and the filters that it tests share a limit of 3,000. A node would then stop if the predicate fails for any element, although `verify` may pass that step, so both the build and `verify` fail. Apply the predicate to the element directly, or split the long definitions.",
    CallInOneStep = "call-in-one-step":
        "A step writes a parameter that is mapped via the standard macro `Call`, and then reads it. A real call starts only after the step has committed, so its result cannot be read in the same step. The model would go on where a node stops with an error. Put a label between the write and the read.",
    CallUnsupported = "call-unsupported":
        "This `ref` argument of a `call` cannot be translated to PlusCal. A `ref` argument must be a `ref` parameter, a variable of an archetype, or an expression. If the argument is an expression, its value initializes a new variable for that call. A procedure cannot pass one of its own variables by `ref`: each call has its own copy of the variable, and PlusCal gives the called procedure no way to name that copy. If a process passes one of its variables by `ref`, that variable may also need an initial value, because the PlusCal translator does not always define `defaultInitValue`.",
    ChooseOrder = "choose-order":
        "TLC and the generated Rust may choose different elements for this `CHOOSE`. In both TLC and Rust, `CHOOSE x \\in S : P` returns the first element that satisfies `P`. TLC and Rust agree on the order of numbers, booleans, tuples, sequences and functions (shorter first) and sets (smaller first). TLC and Rust disagree on the order of strings, model values and record field names: TLC orders these by their first occurrence in the modules and the configuration, and Rust orders them by their characters. If several elements satisfy `P` and their order depends on strings, model values or field names, the running system may do something that TLC has not checked. To make TLC and Rust agree, use a predicate that only one element satisfies, or number the elements and choose by that number. If any element will do, write `with (x \\in S)`, for which TLC tries every element. There is no warning where the order cannot affect the result, as in `CHOOSE x \\in S : x = e` and `LET x == CHOOSE x \\in S : TRUE IN f[x] + Sum(S \\ {x})`.",
    CommentMarker = "comment-marker":
        "A string or a line comment in the block contains an unbalanced `(*` or `*)`. SANY and the PlusCal translator read the whole block as one comment, and they count `(*` and `*)` even inside strings and line comments. An unbalanced `(*` or `*)` therefore makes these tools misread the file. Remove the marker or add its counterpart.",
    ComputedInbox = "computed-inbox":
        "A process reads a standard link at an index that it computes while it runs, and other processes read the same link. Each inbox lives on one node, which is chosen when the cluster starts. All readers of the link must therefore share a node, and a cluster that separates them does not start. To give each its own node, read at indices that depend only on `self` and constants, or at tuples with such a component, as in `<<sender, self>>`. For a set of processes, that component must differ between them, and the tuples of two readers must not overlap. The only reader of a link may use any index.",
    Configuration = "configuration":
        "There is a problem with the TLC configuration. The configuration is the `.cfg` file beside the model, or the file given with `--config` (`Config::configuration` in a build script). The file is parsed with TLC's grammar. The values that the configuration assigns to constants also affect the generated Rust: for example, `Nil = Nil` makes `Nil` a model value in both TLC and Rust. A value in the configuration must be a number, a string, `TRUE`, `FALSE`, a model value or a set of these. To give a constant `N` any other value, define an operator for the value and write `N <- Operator`. A syntax error in the configuration fails every command and every build. If the configuration has a section that only TLC implements, the built-in model checker reports an error, but other commands do not.",
    ContractAnnotation = "contract-annotation":
        "The `@contract` of a mapping macro is malformed. The marker stands alone in a line comment above the macro. Each following line is one clause of the form `name: value;`, up to an empty comment line, another annotation or the macro. The clauses are `indices`, `initial`, `invariant`, `write`, `reread`, `delivery`, `placement`, `crash`, `exit` and `assumes`.",
    ContractViolation = "contract-violation":
        "The model uses a mapping macro in a way that its `@contract` excludes, so the real resource would not behave as the checked macro does. Examples are a wrong number of indices, an initial value that the resource does not start with, a read after a deferred write in the same step, and two replicas on one node. `check` and `verify` evaluate initial values and placement with the configured constants.",
    CopiedVariable = "copied-variable":
        "A global variable is passed to a `ref` parameter without the keyword `ref`. The process then gets a private copy, initialized with the global variable's value, and other processes never see its writes. Such a copy is allowed but rarely intended. Write `ref` before the argument to share the variable.",
    CostlyStep = "costly-step":
        "The cost of this expression grows faster than the state that it reads: it is a scan inside another scan, it enumerates subsets or functions, or it is a recursion that repeats its calls. A check with three entries does not show that, but a node with thousands becomes unusable, and `SUBSET` of more than 20 elements stops it. Keep the answer in a variable that each step updates, or make the inner scan a lookup. A function is searched by its key, a set of tuples by its leading items, and a set of records by the fields that come first in the alphabet. The warning also reports a value that is nested ever deeper, such as a linked list of records; use a sequence. If a variable stays small, as a set of servers does, say so with the comment `\\* @small: votes;`. `mpcal-build types` lists the cost of each label.",
    DefaultAnnotation = "default-annotation":
        "This `@default` annotation is invalid. The comment `\\* @default: retries = 0;` declares a default value for the record field `retries`. When a node opens its write-ahead log, stored records that lack the field get that value. The annotation has no effect on the model. The default value must be a literal of the field's type: a number, a boolean, a string, a model value, or a set, tuple or record of these. An invalid `@default` annotation is ignored, so a node refuses to open a log whose records lack the field.",
    DroppedReply = "dropped-reply":
        "`verify` found a run in which a process replies without a `requestId` while an earlier request is unanswered. The model does not say which request that reply answers, so a node drops it, and the call times out. Give each request a field `requestId`, and copy it to the reply. A model does not say which requests need a reply, so this also applies after a request that is never answered, such as a write that clients submit with `send`. It is also reported if the search for such a run gives up on a reply that is computed from an earlier request, and if a restart can leave the process with an old answer on a link, which no condition compares with the request or with durable state.",
    DuplicateName = "duplicate-name":
        "A name is defined twice in one scope. TLA+ does not allow shadowing. A global variable must therefore not share its name with an operator, a constant, or any name that is bound in the `define` section or below the translation. The same rule applies to a label if the module compares `pc` with that label. Rename one of the two clashing declarations. Clashes between local names need no fix, because the compiler renames them automatically.",
    DurableAnnotation = "durable-annotation":
        "A `@durable` annotation is misplaced. The comment `\\* @durable` marks the declaration that follows it as surviving a crash. That declaration must be a global variable, an archetype, or a local variable of an archetype. To make a `ref` parameter durable, annotate the global variable that is passed for it. The variables of a procedure are durable only in a durable archetype.",
    EagerRead = "eager-read":
        "A read with a side effect is performed even when short-circuit evaluation would skip it. Before an expression is evaluated, all its reads of `ref` parameters are performed, once each and from left to right. The reads performed in advance include those after `/\\`, `\\/` and `=>`, and those in every branch of `IF` and `CASE`. Reading in advance is harmless if the read only returns a value, but the mapping macro of the reported read can block or change a variable. For example, `await n > 0 /\\ net[1] = 2` receives a message, or waits for one, even when `n` is 0. To make the read conditional, use a statement: `if (n > 0) { await net[1] = 2; }`. `--deny eager-read` turns this warning into an error.",
    EarlyExit = "early-exit":
        "A process can reach `Done`, but the contract of one of its mapping macros says `exit: stay`. A node exits when its processes have terminated, and takes its part of the resource with it. A replicated log, for example, stops once it has no majority, whereas its macro goes on. Keep the process running, for example in a `while (TRUE)` loop that reads the resource. This is an error if the model has a `deployment()`, and a warning if your program starts its own nodes.",
    Edition = "edition":
        "The annotation `@edition` asks for a language that this compiler does not have. There is one language, and `@edition: 2;` has no effect. Remove the annotation. For a model of edition 1, that renames some generated types and changes `MODEL_HASH`; the upgrade guide in the manual has the steps.",
    FalseAssumption = "false-assumption":
        "An `ASSUME` statement is false for the values that the configuration gives to the constants. The model checker evaluates every assumption before it explores any state. Change the values in the configuration, or correct the assumption.",
    FalseSymmetry = "false-symmetry":
        "The configuration's `SYMMETRY` is false. The checker has permuted a reachable state, and the result differs in an invariant, a constraint or its steps. A search explores only one of the two states, so it can miss a violation, and so can TLC. `verify` therefore searches again without the symmetry. It fails instead if the search has a checkpoint, a dump or several machines, or has reached a limit. The usual causes are a `CHOOSE` among the symmetric values, and a constant that names one of them. Remove `SYMMETRY`, and pass `--reduce` to `verify`, which uses only the symmetries that it can establish.",
    Ghost = "ghost":
        "A variable that the configuration lists after `@ghost` could restrict the behaviours, so a proof with it would say nothing about the model. Write the initial predicate as `Init /\\ g = e`, and the next-state relation as `Next /\\ g' = e`. `Init` and `Next` must not mention a ghost variable, and `e` may use the new values of only those ghost variables that are assigned before it.",
    GotoInMapping = "goto-in-mapping":
        "A mapping macro cannot contain `goto`, `while`, `call` or `return`, because it is expanded in the middle of a critical section.",
    HistoryVariable = "history-variable":
        "A node neither stores nor computes a variable with `@history: unstored;`, so nothing that it does may depend on one. Processes may read such a variable only in an `assert`, or to assign a history variable. Such an assignment cannot read a mapped parameter, because that read has an effect: bind the value with `with` first. The variable cannot be mapped or `@durable`, and a parameter that receives it cannot receive an ordinary variable elsewhere. Remove `@history` if the algorithm needs the value.",
    IgnoredAnnotation = "ignored-annotation":
        "A comment looks like an annotation, but has no effect. The word is misspelt or in another case, lacks its `:`, follows other words, or is not directly above a declaration that it can apply to. A variable whose `@durable` was ignored would lose its value in a crash. Write the annotation in a comment on its own line, such as `\\* @durable` or `\\* @type: Int;`. To mention an annotation in prose, put it in backticks. This is only a warning for a mention inside a sentence, for one that may be another tool's tag, and for an annotation of another module that does not apply to this model.",
    IgnoredFairness = "ignored-fairness":
        "The annotation `@fair: branches;` assumes nothing here, so a liveness check may report a branch that is never taken. It applies to an `either` in an archetype of a fair process, or in a macro or procedure that the archetype uses. No `with (x \\in S)` and no other `either` may run before it in its step, apart from an `either` that encloses it, because nodes give no guarantee there. Move the earlier choice into the branches, or write a label between the two.",
    IgnoredOverride = "ignored-override":
        "The configuration overrides a definition, but TLC would use the original definition. This happens to a definition inside an instance of the model, and to an invariant or a property whose override names a module, as in `Inv <- [Module] Other`. Remove the override, and use the replacement directly.",
    ImportParameter = "import-parameter":
        "The arguments of an `import` do not match the constants of its library. Each constant that the imported items use needs a value: either `with Name <- value`, or a constant or definition of the same name in the importing module. The value must take as many arguments as the constant, and must be defined before the `import`. An assumption about an argument may not need a definition below the library's block, which is not imported.",
    ImpossibleLabel = "impossible-label":
        "An invariant or a property compares `pc` with a string that is not a label in the translation. `pc` can never equal that string, so the property may hold vacuously. Either the label is misspelt, or the translation had to rename it, because PlusCal keywords such as `begin` and `end` cannot be labels in PlusCal. `mpcal-build verify` and the other commands that evaluate the configuration's properties report this as an error, or as a warning for a definition that no property uses.",
    InstantUse = "instant-use":
        "A step or a property may depend on the value of an instant from `Now`. A check reads a constant, so it would miss the other outcomes. A model may only copy an instant, shift it as in `t + d` or `t - d`, compare it with `Nil`, and write it to a resource. The other fields of its record have no such limit. To act at a time, arm an `Alarm` with `alarm[k] := [at |-> now + ms]`, and wait with `await alarm[k]`.",
    InternalError = "internal-error":
        "This is a bug in the compiler, not a mistake in the model. Please report it, and include the model that triggers it.",
    LabelDuplicate = "label-duplicate":
        "A label can be defined only once in each archetype, procedure or process. Rename one of the labels.",
    LabelForbidden = "label-forbidden":
        "A label cannot appear inside a `with`, a macro or a mapping macro. A label starts a new atomic step, but the names that these constructs bind exist only within one step.",
    LabelRequired = "label-required":
        "A label starts an atomic step. The first statement of a body needs a label, and so does every `while`. A statement also needs a label if it follows a `call`, `return` or `goto`, or follows an `if` or `either` that contains one of these or a label.",
    LabelReserved = "label-reserved":
        "`Done` and `Error` cannot be defined as labels, because PlusCal reserves them for the two ways in which a process can end. Choose another name.",
    Level = "level":
        "An expression has the wrong level. TLA+ has four levels: a constant mentions no variable, a state function mentions only unprimed variables, an action also has primes, and a temporal formula has operators such as `[]` and `<>`. Only a constant or a state function can be primed, an `ASSUME` must be constant, and an action can be part of a temporal formula only as `[][A]_v`, `<><<A>>_v`, `WF_v(A)` or `SF_v(A)`.",
    LinkAcrossCrash = "link-across-crash":
        "A link's macro leaves out an effect of a crash, in one of two ways. With node crashes, a process sends on a `BoundedLink`: after a restart, its earlier messages no longer count towards the real capacity, so a result lists that capacity as an assumption if it blocked a send. Or a process that calls `restart()` uses `ReliableLink` or `BoundedLink` although `@crashes: 0` or `--crashes 0` turns node crashes off. These macros keep every message across the restart, but real reliable mailboxes lose the messages that a crashed sender has not delivered, and may repeat those that a crashed receiver has just read. Use `DurableLink`, whose messages survive crashes, or use `LossyLink` and retransmit. In the second case, you can also check node crashes.",
    LinkAsQueue = "link-as-queue":
        "A step uses a standard link as plain PlusCal uses a queue or a set of messages. A read of a link waits for one message and takes it, and a write sends one message. `box[p] := Append(box[p], m)` thus waits for a message to `p`, and never sends `m`. Send with `box[p] := m`, or send a sequence via `Batch`. Replace the test for an empty queue, `Head` and `Tail` with the single read `with (m = box[self])`.",
    MacroRecursive = "macro-recursive":
        "A macro cannot use itself, directly or indirectly. Each use of a macro is replaced by its body, so the expansion would never end. Use a procedure instead.",
    MappedTwice = "mapped-twice":
        "An archetype instance can apply at most one mapping macro to each parameter. Remove one of the `mapping` clauses.",
    MappedValue = "mapped-value":
        "Only a `ref` parameter can have a mapping macro. A mapping macro defines how a parameter is read and written, but a value parameter is just copied once when the process starts. Declare the parameter with `ref`, or remove the `mapping` clause.",
    Markers = "markers":
        "The marker lines that delimit the translation are missing or misplaced. `mpcal-build pluscal` writes its output between the lines `\\* BEGIN PLUSCAL TRANSLATION` and `\\* END PLUSCAL TRANSLATION`. Each marker line must appear exactly once, `BEGIN` before `END`, inside a comment of the module. `mpcal-build tla` writes between `\\* BEGIN TRANSLATION` and `\\* END TRANSLATION`, as `pcal.trans` does.",
    MisplacedMarker = "misplaced-marker":
        "The statements `hold()` and `fault()` mark choices of the environment, so only a mapping macro can use them. `hold()` keeps the answer of a read, and belongs in the `read` block.",
    ModuleCycle = "module-cycle":
        "A module extends or instantiates itself, directly or through other modules. Remove one of the `EXTENDS` or `INSTANCE` statements in the cycle.",
    ModuleName = "module-name":
        "The name of the module differs from the name of its file. SANY and TLC reject such a module, even if the names differ only in case. Rename the module or the file. This warning appears only when you translate to PlusCal or TLA+, because the generated Rust and `mpcal-build verify` do not depend on the name.",
    ModuleNotFound = "module-not-found":
        "An extended or instantiated module cannot be found. The module is not a standard module, and there is no file for it beside the model or in a directory given with `--include` (`Config::include` in a build script). A missing module causes only a warning, because the module may be needed only for proofs and theorems. If the MPCal block uses a name that no module defines, the compiler reports a separate error. A module file that exists but cannot be read is always an error, even if there is a built-in module with the same name.",
    MultipleWrites = "multiple-writes":
        "In a plain PlusCal algorithm, and in an MPCal block with `--no-multiple-writes`, a variable may be assigned at most once on each path through a critical section. Put a label between the assignments, or combine them.",
    NarrowedRequest = "narrowed-request":
        "The first argument of `Requests`, or the results of `Call`, are samples for the model checker. Their strings stay arbitrary strings, but the samples determine the variants of a record, because only they show which fields go with a tag. The warning also appears if the model seems to expect more: it tests for a tag or reads a field that no sample has, has a branch for unknown tags, or treats several tags alike. Add the missing samples, or accept any tag with a set such as `[type : STRING]`. If the samples are all the valid requests, say so with `Requests(Choices, Accepted)`.",
    NestingTooDeep = "nesting-too-deep":
        "The model is nested too deeply. Expressions and statements may nest at most 100 levels deep. A chain such as `a + b + …` or `if … else if …` may have at most 250 parts. The nesting limits exist because rustc, SANY and the PlusCal translator process the compiler's output recursively and would overflow their stacks. The PlusCal translator needs a lower limit: a translated critical section may nest at most 30 statements deep, where each `else if` and each repeated assignment to a variable counts as one level.",
    NoBlock = "no-block":
        "The file contains no Modular PlusCal model. A model is a block of the form `--mpcal Name { … }`, written inside a comment of the module. Most commands also accept a plain PlusCal algorithm (`--algorithm`) instead. `mpcal-build pluscal` does not, and `mpcal-build fmt` accepts one only in C-syntax.",
    NoProcess = "no-process":
        "The MPCal block declares neither a process nor an instance of an archetype, so TLC has nothing to check. Generating Rust does not require a process.",
    NoSelf = "no-self":
        "`self` is the identifier of the current process. An MPCal block that has a single body instead of processes has no process identifier, so neither the body nor the procedures can use `self`. The PlusCal translator would leave `self` in its output, and SANY would reject it as undefined. To use `self`, declare a process and move the body into it.",
    NonMonotonicGuard = "non-monotonic-guard":
        "A guard, a condition or an assertion reads a `MessageSet`, and a further message can change its value. Examples are `\\A m \\in msgs : …`, `Cardinality(msgs) = 2`, and any `if` on the set. A node has only the messages that have arrived, so it may act as if a message that is on its way had never been sent. A guard such as `\\E m \\in msgs : …` or `Cardinality(msgs) >= 2` has no such problem. `verify` tries the smaller views while the set's budget lasts, so check with a budget above 0. If the process only needs to know what it has sent itself, it always sees those messages.",
    NotAssignable = "not-assignable":
        "Only variables and parameters, including `ref` parameters, can be assigned. Constants, operators, bound names and `self` cannot be assigned.",
    NotConvertible = "not-convertible":
        "`mpcal-build convert` cannot rewrite this file's PlusCal algorithm as an MPCal block with the same meaning, and has left the file unchanged. An MPCal block must lie in a comment inside the module. It also needs its labels written out, which is impossible if the option `-label` adds one in the middle of a macro. With `--distribute`, the algorithm must also have processes, and none may read the `pc` or a local variable of another. It is also refused if the converted model would have an error, which the message then names.",
    NotProved = "not-proved":
        "`mpcal-build prove` could not show that this formula always holds. If it is *false*, a behaviour violates it: fix the model, or exclude the constants with an `ASSUME`. If it is *not inductive*, a step violates it from a state that satisfies all invariants: add an invariant that excludes this state. If the result is *unknown*, the solvers found neither a proof nor a counterexample, or the formula uses an unsupported construct.",
    NumberTooLarge = "number-too-large":
        "An integer literal must fit in a signed 64-bit integer.",
    OldValue = "old-value":
        "An operator reads a global variable that was assigned earlier in the same step, so the operator sees the old value, not the new one. Operators in the module and in the `define` section see global variables as they were at the start of the step, in both TLC and Rust. For example, with `IsOne == x = 1`, the statements `x := 1; if (x = 1 /\\ IsOne) …` mix the new value of `x` with the old one. Put a label after the assignment to start a new step, or pass the value to the operator as an argument.",
    OpaqueEnumerated = "opaque-enumerated":
        "Code that runs in production needs the elements of a set that `@rust` binds to a Rust type. In production that set has every value of the type, so it cannot be enumerated, counted or chosen from. Archetypes, process sets and the initial values of the variables that a node holds may only test membership in it. Mapping macros, plain processes and properties may use the set freely.",
    OpenSet = "open-set":
        "The model uses a set with the annotation `@open` in a way that nodes cannot run. Members of that set join and leave a running cluster, each with a node of its own, so no node knows the set. Archetypes may not mention it, not even in a membership test. A variable without a mapping macro may have an entry for each member, if every process uses only the entry at `self`. Members share no variable, use only links that may lose messages, read only their own inboxes, and neither have nor are watched by failure detectors. A joining node must be able to evaluate each assumption about the set. As a warning, this code reports a configuration with too few members for one to leave. Mapping macros, their arguments, plain processes and properties may use the set freely.",
    OperatorPrecedence = "operator-precedence":
        "Two adjacent operators have overlapping precedence ranges, so TLA+ does not define which of them binds tighter. Add parentheses.",
    OverrideReach = "override-reach":
        "Generated code cannot apply an entry of the configuration, and a node uses the operator that the entry replaces. That node would not run the checked model. The entry may be invalid, replace an operator symbol such as `+`, or name an instance with parameters. Correct the entry, or write `Op <- [Module]Def`, which reaches every use of that module's definition. If the entry is only for the checker, move it to a configuration that the build does not read.",
    PluscalOption = "pluscal-option":
        "There is a problem with the file's PlusCal options. Like `pcal.trans`, every command obeys the first `PlusCal options (…)` that appears anywhere in the file. `-wf`, `-sf`, `-wfNext`, `-nof` and `-termination` set the fairness. With `-noDoneDisjunct`, a state in which all processes have terminated is a deadlock. `-label` adds missing labels to a plain algorithm, and `-labelRoot` sets their prefix; an MPCal block ignores both. The compiler rejects `-spec`, `-myspec`, PlusCal versions before 1.5 and unknown options.",
    ProcedureSet = "procedure-set":
        "A procedure's variable cannot be initialized with `x \\in S`. For a variable of a process, `x \\in S` creates one initial state for each element of `S`. A procedure's variable is initialized again on each call, and PlusCal requires it to have either the form `x = e` or no initial value. Choose the value with a `with` statement in the first step of the procedure.",
    ReadUnderBinder = "read-under-binder":
        "A read of a mapped parameter depends on a name that is bound by an enclosing quantifier, `CHOOSE`, `LET` operator or function constructor. All reads of mapped parameters are performed before the expression is evaluated, once each, and at that point the bound name has no value. Read the values that you need in a separate statement before the expression.",
    RefIndices = "ref-indices":
        "A `ref` parameter is used with the wrong number of indices. If the parameter is declared with n occurrences of `[_]`, each access needs at least n indices. A write with more indices, or with a field, reads the value, changes it and writes it back. That needs a plain variable: the archetype must have an instance, and no instance may map the parameter.",
    RefMismatch = "ref-mismatch":
        "An argument does not match its parameter. A `ref` argument must be passed to a `ref` parameter with the same number of `[_]`. A value can be passed to a value parameter. A value can also be passed to a `ref` parameter, which then refers to a new variable of the process.",
    RenamedName = "renamed-name":
        "A formula uses the name of a label, local variable, procedure or process that the translation renames, so the formula may hold without saying anything about it. Each process declaration has its own copy of its archetype, and a procedure is copied for each combination of `ref` arguments. As with `pcal.trans`, only one copy keeps a name such as `critical`, and the others get names such as `critical_`. Declare the instances of an archetype as one set of processes, give unrelated declarations distinct names, or use the new name in the same definition. This is an error in a statement and in a formula that the configuration reaches, for every command that checks the model except `as-tlc`. Anywhere else it is a warning.",
    RequestIndex = "request-index":
        "A process reads a parameter that is mapped via `Requests` at several indices, or at a computed one. The model has a queue for each index. A node has one queue for the parameter, so a client cannot choose the index, and a rejected request blocks all indices. Make the index a field of the request, or read each index through a parameter of its own.",
    ReservedName = "reserved-name":
        "The PlusCal translator declares or defines these names when the algorithm needs them: `pc`, `stack`, `Init`, `Next`, `Spec`, `vars`, `ProcSet`, `Terminating`, `Termination` and `defaultInitValue`. A global variable or an operator of the module with one of these names would be declared twice. Rename that variable or operator.",
    Restart = "restart":
        "The statement `restart()` cannot be expanded here. It is allowed only in the body of an archetype. It gives the process's volatile state its initial value, so all instances of the archetype must agree on that value, and the value must not depend on other global variables. It resets `x[self]` only for a parameter with one index. As a warning, this code reports a global variable that the archetype gets without `[_]` and writes: `restart()` keeps its value, but a real crash loses it, so such a model is checked with one node crash by default. Mark that variable `@durable`, or assign it in the step that calls `restart()`.",
    ReturnOutsideProcedure = "return-outside-procedure":
        "`return` is allowed only in a procedure. To end an archetype or a process, write `goto Done`.",
    RustAnnotation = "rust-annotation":
        "A `@rust` annotation is malformed or misplaced. A comment such as `\\* @rust: Bytes;` or `\\* @rust: crate::Order;` must stand directly above a constant, which the configuration assigns a set of model values. The type may consist of paths, tuples and arrays. Each path must start with `crate` or the name of a crate, unless it is `Bytes` or in Rust's prelude. Two such sets must have no model value in common.",
    RustUnsupported = "rust-unsupported":
        "The Rust back end cannot generate code for this construct, although TLC can evaluate it. The PlusCal output is not affected.",
    Seam = "seam":
        "A seam is declared or used incorrectly. For `process (p = 1) == seam m says A hears B;`, your model must extend the module `m`, which defines `A(history)` and `B(history)`. Your model receives messages by reading a `ref` parameter with `mapping m via A`, and sends messages by writing a `ref` parameter with `mapping m via B`. Your model cannot access the variable `m` in any other way. The other model extends the same module `m`, and declares its seam with the operators swapped: `says B hears A`.",
    SecondBlock = "second-block":
        "A file holds one module with one `--mpcal` block and one translation. If there are several blocks, only the first is compiled. To keep another block as a note, put it in line comments (`\\*`).",
    SharedState = "shared-state":
        "`mpcal-build convert --distribute` cannot show that a variable keeps its meaning on separate nodes. Usually a process reads or changes the state of another; a property or an operator can also be the cause. The rest of the algorithm is converted, and the variable stays as it is. The model can be checked and run, but the processes that use the variable must share a node. To separate them, replace the access with a message or with a standard macro such as `FailureDetector`, as the warning suggests. That changes the algorithm, so check it again.",
    SpecialOutsideMapping = "special-outside-mapping":
        "`$variable` and `$value` can be used only in a mapping macro. In a mapping macro, `$variable` is the mapped variable and `$value` is the value being written to it.",
    SplitVariable = "split-variable":
        "A process passes a variable without a mapping macro, although another parameter maps it via a standard macro or a macro with a `@resource`. That resource holds the real state, so the unmapped parameter would get a private copy, which never sees the other's changes. A generated node therefore refuses to start, unless the program binds the parameter itself. Add a `mapping` clause, or let the process learn the value from a message. The warning also reports a process that gets one `@resource` through two parameters, because a node opens it only once.",
    StaleTranslation = "stale-translation":
        "The TLA+ between `BEGIN TRANSLATION` and `END TRANSLATION` is not the translation of the file's PlusCal algorithm: one of the two was edited after the last translation. A model checker reads the TLA+, whereas Rust is generated from the algorithm, so the two would behave differently. `verify` and `prove` therefore fail, and the other commands warn. Translate the algorithm again with `mpcal-build tla FILE` or `pcal.trans`. Changes of layout and comments do not make a translation stale.",
    StandardMapping = "standard-mapping":
        "A standard mapping macro is applied to a variable that it cannot work with. Each macro needs a certain number of `[_]` and a certain initial value. For example, a link maps `net[_]`, which starts as `[n \\in Nodes |-> <<>>]`. A budget must be a global variable that starts as a number. The macros over one link must all lose messages or all keep them, and only the variable of a `DurableLink` can be `@durable`. A variable that is mapped via `DurableLink` cannot be mapped via another link. A process cannot read `Events`. A `MessageSet` starts as a constant set, needs a variable of its own for the views, and is assigned only in the form `msgs := msgs \\cup e`. An `Alarm` is assigned only `[after |-> e]`, `[at |-> e]` or `FALSE`, and an instance reaches its variable through one parameter. An `Effect` takes the name of an operator, and only properties and other effects may use its world.",
    Syntax = "syntax":
        "The text does not follow the grammar of TLA+, PlusCal or Modular PlusCal.",
    TlcDifference = "tlc-difference":
        "`mpcal-build verify` or `mpcal-build walk` evaluated an expression that TLC evaluates differently, so TLC may reach a different verdict. TLC evaluates every alternative of an `await` condition, so it reports an error in an alternative even if an earlier alternative is true. TLC also refuses to compare some pairs of values. Results can differ for typed model values, for `ToString` of a set or record, for the length of a non-ASCII string, and for integers that do not fit in 32 bits. For some arguments, TLC's implementation of a CommunityModules operator behaves differently. The warning also accompanies a failed step that TLC would take, such as an update outside the domain of a function. The warning appears only if the search actually encountered one of these cases. `--deny tlc-difference` turns this warning into an error.",
    TypeAnnotation = "type-annotation":
        "A type annotation is malformed or misplaced. A type is declared in a comment such as `\\* @type: Int -> Seq(Str);`, and an alias in a comment such as `\\* @typeAlias: message = { kind: Str, from: Int };`. Types and aliases use the notation of Apalache's type system 1.2, except that variant types are not supported. Type variables are single letters. A `@type` comment must be on its own lines, directly above the declaration that it describes. An annotation that belongs to no declaration is an error.",
    UnassignedVariable = "unassigned-variable":
        "A variable without an initial value may still be unassigned where a step puts it into a collection, binds it to a name, passes it to an operator or writes it to a `ref` parameter. TLC continues with `defaultInitValue`, but a static type has no such value, so a node stops. `verify` fails at the same step if a run reaches it without a value. The warning follows the text of one process, so it can be a false alarm, as when another process assigns the variable first. Give the variable an initial value.",
    UnboundedSet = "unbounded-set":
        "A loop that never ends sends messages to a `MessageSet`, and they are not evidently from a finite set. A node keeps every distinct message that it reads or sends, so its memory may grow forever. End the loop, build the messages from constants, or send them over a `ReliableLink`, whose reads consume them.",
    UncheckedCrash = "unchecked-crash":
        "The check has node crashes, but leaves out something that a real crash does. A mapping macro of your own has `crash: loses`, or has `crash: resets` for a variable that several nodes share, and the checker cannot reproduce that loss. `verify` and `prove` therefore fail. Model the loss in a crash branch, and write `\\* @crashes: 0;`. They also fail if a `MessageSet` with the warning `non-monotonic-guard` or `whole-set-value` has a budget of 0, at which a restarted process would lack no message: give it a budget of 1. In a translation for TLC, a `VIEW` without `crashesLeft` can hide the crashes.",
    UncheckedInitialValue = "unchecked-initial-value":
        "A node does not pass a mapped variable's initial value to its resource, and the compiler could not tell whether the value satisfies the `initial` clause of the macro's `@contract`. It recognizes a value that is written as in a clause `$variable = e`. To evaluate any other, it needs a configuration with all constants and, in a build script or `mpcal!`, the feature `interpret` of the build dependency `mpcal-build`.",
    UncheckedLookup = "unchecked-lookup":
        "A request, or the id of a member of an open set, may index a function with a fixed domain, and so make a step fail. Unlike `unchecked-request` and `unchecked-member`, this warning follows the value through operators, procedures and sets, and to constant tables. It can be a false alarm, so `strict` does not include it. Bound the value with `Requests(Choices, Accepted)` or an `ASSUME`, or test the index with `if`.",
    UncheckedMember = "unchecked-member":
        "The id of a member of an open set indexes a function with a fixed domain, and no condition tests it. The model checker tries only the configured ids, but any id that satisfies the model's assumptions can join, and so make the step fail. Bound the ids with an `ASSUME`, so that all others are refused, or test the index with `if`.",
    UncheckedRequest = "unchecked-request":
        "A request, or one of its fields, indexes a function with a fixed domain, and no condition tests it. The model checker tries only the requests in `Choices`, but a real client can send any value of their type and so make the step fail. Declare the valid requests with `Requests(Choices, Accepted)`, so that the node refuses all others, or test the index with `if`.",
    Unclosed = "unclosed":
        "A string, a comment or the `--mpcal` block is opened but never closed. Add the missing `\"`, `*)` or `}`.",
    UndeployedProcess = "undeployed-process":
        "An instance of an archetype depends on a plain process, which assigns a variable that the instance reads or exchanges messages with it. The model checker runs that process, but `deployment()` runs only instances of archetypes, so a cluster can wait forever. Turn the process into an archetype and an instance. If it models the environment, map the variable via a mapping macro of your own, and bind a resource that behaves as the process does.",
    UnexpectedCharacter = "unexpected-character":
        "This character cannot start any TLA+ token. Remove it, or put it in a string or a comment.",
    UnknownArchetype = "unknown-archetype":
        "An `instance` names an archetype that the block does not define.",
    UnknownImport = "unknown-import":
        "An `import` names an item that its library does not have. A block can import archetypes, procedures, macros and mapping macros from a module with an MPCal block. Without `from`, it imports the standard mapping macros and statements. To use a TLA+ module, list it after `EXTENDS`.",
    UnknownLabel = "unknown-label":
        "The target of a `goto` must be `Done`, `Error`, or a label in the same archetype, procedure or process.",
    UnknownMacro = "unknown-macro":
        "A statement of the form `name(…)` expands a macro, but the block defines no macro with this name. To invoke a procedure, write `call name(…)`.",
    UnknownMappingMacro = "unknown-mapping-macro":
        "A `mapping … via` clause names a mapping macro that the block neither defines nor imports.",
    UnknownName = "unknown-name":
        "No variable, parameter, constant, operator or bound name with this name is in scope here. Global variables are not in scope in an archetype: pass them as `ref` parameters. Global variables are not in scope in a mapping macro either: it sees the variable that it maps, and its parameters.",
    UnknownOperator = "unknown-operator":
        "The operator is defined in a standard module that this module does not extend. Add that module to `EXTENDS`.",
    UnknownProcedure = "unknown-procedure":
        "A `call` names a procedure that the block does not define.",
    UnknownProperty = "unknown-property":
        "The configuration names an invariant, a property or another operator that the model does not define, or that has parameters. The model cannot be checked with this configuration. Correct the name, define the operator, or remove the entry. `mpcal-build check` reports an error. A build reports a warning, because the generated code does not depend on the entry.",
    UnportableCharacter = "unportable-character":
        "This compiler accepts the reported character, but the TLA+ tools do not. Between tokens, SANY allows only spaces, tabs and line breaks. A no-break space usually comes from text that was copied from a web page. `pcal.trans` allows only printable ASCII in the strings of an algorithm.",
    Untyped = "untyped":
        "Type inference found no static type for a variable, a constant or an expression. Either its uses determine no type, or the type would contain itself, as in `t := {t}`. A variable may hold values of different kinds, such as numbers and records: its Rust type is then an enum. Anything without a static type gets the dynamic type `Value` in Rust, and so does every variable that receives its value. Code that uses `Value` is still correct, but slower.",
    VacuousProof = "vacuous-proof":
        "A proof may cover less than it seems to. Contradictory assumptions imply every invariant, a step that is never enabled preserves every invariant, and a set with at most one element hides all conflicts between nodes. Check the `ASSUME` statements, the pinned constants and the guards of the step.",
    ValueOutsideWrite = "value-outside-write":
        "`$value` is the value being written, so it can be used only in the `write` body of a mapping macro.",
    WholeSetValue = "whole-set-value":
        "A step stores or sends a value that it computes from all of a `MessageSet`, for example with `CHOOSE`, `UNION` or `Cardinality`. A node computes it from the messages that have arrived, so two nodes may get different values. Many protocols allow that once a quorum has answered. `verify` tries the smaller views while the set's budget lasts, so check with a budget above 0.",
    YieldOutsideMapping = "yield-outside-mapping":
        "`yield` can be used only in a mapping macro, where it gives the value that is read or stored.",
    YieldPaths = "yield-paths":
        "Every path through the `read` body of a mapping macro must yield exactly once, in its last statement. Every path through the `write` body may yield at most once. A path that ends in `assert FALSE` or `await FALSE` does not need to yield.",
}
