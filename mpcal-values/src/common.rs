//! Instantiations of the collections for the most common element types, to reduce the compile time of models.
//!
//! rustc monomorphizes a generic function in every crate that uses it, but unoptimized builds reuse an instantiation
//! that a dependency already contains. Collections of a model's own types are still compiled with the model.

use std::hash::DefaultHasher;

use crate::{Data, Function, Seq, Set, Str, Value};

/// Makes rustc compile the collections for common element types, such as `Set<i64>`, as part of this crate. Unoptimized
/// builds of a model then reuse that code. The function does not need to be called.
#[doc(hidden)]
pub fn compile() {
    elements(true);
    elements(0);
    elements(Str::literal(""));
    elements(Value::Bool(true));
    // Typical types of variables that hold one collection per process.
    function(Function::new(), &0, &Set::<i64>::new());
    function(Function::new(), &0, &Seq::<i64>::new());
    function(Function::new(), &0, &Function::<i64, i64>::new());
    function(Function::new(), &0, &Function::<i64, bool>::new());
}

fn elements<T: Data>(x: T) {
    set(Set::new(), &x);
    sequence(Seq::new(), &x);
    function(Function::new(), &0, &x);
    function(Function::new(), &Str::literal(""), &x);
    function(Function::new(), &Value::Bool(true), &x);
}

fn data<T: Data>(x: &T) -> bool {
    x.hash(&mut DefaultHasher::new());
    T::from_value(&x.to_value()).is_ok_and(|y| y <= *x && y == *x && !format!("{y:?}").is_empty())
}

fn set<T: Data>(mut set: Set<T>, x: &T) -> bool {
    set.insert(x.clone());
    set = set.union(&set).intersection(&set).difference(&Set::new());
    set.remove(x);
    data(&set) && set.contains(x)
}

fn sequence<T: Data>(mut seq: Seq<T>, x: &T) -> bool {
    seq.push(x.clone());
    seq.append(&seq.part(0, 1));
    seq.pop_front();
    data(&seq)
        && seq.at_mut(1).is_ok_and(|y| y == x)
        && seq.at(1).is_ok()
        && seq.retained_in(&seq).1 == seq.len()
}

fn function<K: Data, V: Data>(mut function: Function<K, V>, k: &K, v: &V) -> bool {
    function.insert(k.clone(), v.clone());
    function = function.clone().merge(function);
    data(&function) && function.at_mut(k).is_ok_and(|w| w == v) && function.at(k).is_ok()
}
