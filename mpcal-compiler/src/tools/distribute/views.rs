//! The TLA+ definitions that give a link's variable the value that it has in the original.
//!
//! That value is the receiver's buffer, followed by the messages in transit. The author's properties read it in place of
//! the variable, and it is the refinement mapping.

use std::collections::HashMap;

use super::algorithm::FreshNames;
use super::roles::{Address, Link};
use super::updates::Collection;
use crate::base::fresh_name::capitalized;

/// The operators that the views and the refinement check use. `$name` is a parameter or a bound name, and `#Name` another
/// of these operators. Each is replaced with a name that the model does not use.
const OPERATORS: [(&str, &str); 11] = [
    (
        "Queued",
        r"\* The messages on their way to one inbox of a link, one sender after another.
RECURSIVE #Queued(_)
#Queued($inbox) ==
  IF DOMAIN $inbox = {} THEN <<>>
  ELSE LET $first == CHOOSE $sender \in DOMAIN $inbox : TRUE
       IN $inbox[$first] \o #Queued([$sender \in (DOMAIN $inbox) \ {$first} |-> $inbox[$sender]])",
    ),
    (
        "InFlight",
        r"\* The set of the messages on their way to one inbox of a link.
#InFlight($inbox) ==
  UNION {{$inbox[$sender][$position] : $position \in DOMAIN $inbox[$sender]} : $sender \in DOMAIN $inbox}",
    ),
    // A named instance cannot clash with the author's own `Cardinality`.
    ("Finite", "#Finite == INSTANCE FiniteSets"),
    (
        "Bagged",
        r"\* The bag of the messages on their way to one inbox of a link.
#Bagged($inbox) ==
  [$message \in #InFlight($inbox) |->
     #Finite!Cardinality(
       UNION {{$sender} \X {$position \in DOMAIN $inbox[$sender] : $inbox[$sender][$position] = $message} :
                $sender \in DOMAIN $inbox})]",
    ),
    (
        "Longest",
        r"\* The longest of a set of sequences. Only the receiver has messages in its buffer.
#Longest($queues) == CHOOSE $queue \in $queues : \A $other \in $queues : Len($other) <= Len($queue)",
    ),
    (
        "Backlog",
        r"\* The number of messages on their way from one sender to an inbox.
#Backlog($inbox, $sender) == IF $sender \in DOMAIN $inbox THEN Len($inbox[$sender]) ELSE 0",
    ),
    (
        "Occurrences",
        r"#Occurrences($order, $sender) == Len(SelectSeq($order, LAMBDA $other : $other = $sender))",
    ),
    (
        "InOrder",
        r"\* The messages on their way to an inbox, where `$order` lists their senders in the order of sending.
#InOrder($inbox, $order) ==
  [$position \in DOMAIN $order |->
     $inbox[$order[$position]][#Occurrences(SubSeq($order, 1, $position), $order[$position])]]",
    ),
    (
        "NextOrder",
        r"\* The order after a step has taken messages from the inbox, or has sent some to it.
RECURSIVE #NextOrder(_, _)
#NextOrder($order, $inbox) ==
  LET $taken == {$position \in DOMAIN $order :
                  #Occurrences($order, $order[$position]) > #Backlog($inbox, $order[$position])}
      $sent == {$sender \in DOMAIN $inbox : #Occurrences($order, $sender) < Len($inbox[$sender])}
      $first == CHOOSE $position \in $taken : \A $other \in $taken : $position <= $other
  IN IF $taken # {}
     THEN #NextOrder(SubSeq($order, 1, $first - 1) \o SubSeq($order, $first + 1, Len($order)), $inbox)
     ELSE IF $sent # {} THEN #NextOrder(Append($order, CHOOSE $sender \in $sent : TRUE), $inbox)
     ELSE $order",
    ),
    (
        "Unread",
        r"\* The order without a message that a process has taken in the step in which it sent itself another.
#Unread($order, $before, $after) ==
  LET $taken == {$position \in DOMAIN $order :
                  LET $queue == $before[$order[$position]]
                  IN /\ #Backlog($after, $order[$position]) >= Len($queue)
                     /\ SubSeq($after[$order[$position]], 1, Len($queue)) # $queue}
      $first == CHOOSE $position \in $taken : \A $other \in $taken : $position <= $other
  IN IF $taken = {} THEN $order ELSE SubSeq($order, 1, $first - 1) \o SubSeq($order, $first + 1, Len($order))",
    ),
    (
        "Requeued",
        r"\* The orders of a link if a step has taken the first message of one inbox, and has sent an equal one there.
#Requeued($before, $after, $link) ==
  {[$after EXCEPT ![$index] = #NextOrder(Tail($before[$index]), $link[$index])] :
     $index \in {$other \in DOMAIN $link : Len($before[$other]) > 1}} \ {$after}",
    ),
];

/// The definitions that have been written, and those that still have to be.
pub(super) struct Views {
    pub(super) names: FreshNames,
    /// The name in the model of each operator or view that has been requested.
    defined: HashMap<String, String>,
    pending: Vec<String>,
}

impl Views {
    pub(super) fn new(names: FreshNames) -> Self {
        Self {
            names,
            defined: HashMap::new(),
            pending: Vec::new(),
        }
    }

    /// Returns the definitions that have been requested since the last call, each after those that it uses.
    pub(super) fn take_definitions(&mut self) -> Vec<String> {
        std::mem::take(&mut self.pending)
    }

    pub(super) fn define(&mut self, definition: String) {
        self.pending.push(definition);
    }

    /// Returns `template` with its placeholders replaced, and requests the operators that it uses.
    pub(super) fn expand(&mut self, template: &str) -> String {
        let mut text = String::new();
        let mut rest = template;
        while let Some(start) = rest.find(['$', '#']) {
            let after = &rest[start + 1..];
            let length = after
                .find(|it: char| !it.is_ascii_alphabetic())
                .unwrap_or(after.len());
            text += &rest[..start];
            text += &match (&rest[start..=start], &after[..length]) {
                (symbol, "") => symbol.to_owned(),
                ("$", name) => self.names.bound(&[name]),
                (_, name) => self.operator(name),
            };
            rest = &after[length..];
        }
        text + rest
    }

    /// Returns the name of one of [`OPERATORS`], and requests its definition.
    pub(super) fn operator(&mut self, name: &str) -> String {
        if let Some(defined) = self.defined.get(name) {
            return defined.clone();
        }
        let declared = self.names.declare(&[name]);
        self.defined.insert(name.to_owned(), declared.clone());

        let (_, template) = OPERATORS
            .iter()
            .find(|(it, _)| *it == name)
            .expect("the operator is listed");
        let definition = self.expand(template);
        self.pending.push(definition);
        declared
    }

    /// Returns the name of the view of `link`, and requests its definition.
    pub(super) fn view(&mut self, link: &Link) -> String {
        let wanted = format!("Pending{}", capitalized(&link.variable));
        if let Some(defined) = self.defined.get(&wanted) {
            return defined.clone();
        }
        let declared = self.names.declare(&[&wanted]);
        self.defined.insert(wanted, declared.clone());

        let value = self.value(link, None);
        self.pending.push(format!(
            "\\* The messages that have been sent and not yet taken, as the original keeps them in {}.\n{declared} ==\n  {value}",
            link.variable
        ));
        declared
    }

    /// Returns the original's value of `link`'s variable. `order` is the variable that orders different senders.
    pub(super) fn value(&mut self, link: &Link, order: Option<&str>) -> String {
        let index = self.names.bound(&["index", "at"]);
        match (&link.address, &link.shape.levels[..]) {
            (Address::Receiver(id), _) => self.entry(link, id, "", order),
            (Address::Field(_), _) => {
                let buffers = self.buffer(link, "");
                let inbox = self.in_transit(link, &index, None);
                let union = link
                    .collection
                    .big_union(&format!("{inbox} : {index} \\in DOMAIN {}", link.name));
                format!("{buffers} {} {union}", link.collection.union())
            }
            (Address::Indices(_), [outer, inner]) => {
                // The translation may have given the names in the initial value to labels.
                let first = index;
                let second = self.names.bound(&["subindex"]);
                let inner_set = match &outer.name {
                    Some(name) if inner.is_dependent => replace_word(&inner.set, name, &first),
                    Some(_) | None => inner.set.clone(),
                };
                let entry = self.entry(
                    link,
                    &format!("{first}, {second}"),
                    &format!("[{first}][{second}]"),
                    order,
                );
                format!(
                    "[{first} \\in {} |-> [{second} \\in {} |-> {entry}]]",
                    outer.set, inner_set
                )
            }
            (Address::Indices(_), _) => {
                let entry = self.entry(link, &index, &format!("[{index}]"), order);
                format!("[{index} \\in DOMAIN {} |-> {entry}]", link.name)
            }
        }
    }

    /// Returns the collection at `index` of the link, which is at `subscripts` of the buffer.
    pub(super) fn entry(
        &mut self,
        link: &Link,
        index: &str,
        subscripts: &str,
        order: Option<&str>,
    ) -> String {
        let in_transit = self.in_transit(link, index, order);
        if !link.has_buffer() {
            return in_transit;
        }
        let buffer = self.buffer(link, subscripts);
        format!("{buffer} {} {in_transit}", link.collection.union())
    }

    /// Returns the messages that have arrived at `subscripts`.
    pub(super) fn buffer(&mut self, link: &Link, subscripts: &str) -> String {
        let variable = link.variable;
        if !link.is_buffer_per_process {
            return format!("{variable}{subscripts}");
        }

        if let (Address::Indices(Some(position)), true) = (&link.address, link.is_owner_id) {
            let indices: Vec<_> = subscripts[1..subscripts.len() - 1].split("][").collect();
            let owner = match indices[..] {
                [tuple] => format!("{tuple}[{}]", position + 1),
                _ => indices[*position].to_owned(),
            };
            let empty = if link.collection == Collection::Set {
                "{}"
            } else {
                "<<>>"
            };
            return format!(
                "(IF {owner} \\in DOMAIN {variable} THEN {variable}[{owner}]{subscripts} ELSE {empty})"
            );
        }

        let owner = self.names.bound(&["receiver", "owner"]);
        let buffers = format!("{variable}[{owner}]{subscripts} : {owner} \\in DOMAIN {variable}");
        match link.collection {
            Collection::Queue => format!("{}({{{buffers}}})", self.operator("Longest")),
            Collection::Set | Collection::Bag => link.collection.big_union(&buffers),
        }
    }

    fn in_transit(&mut self, link: &Link, index: &str, order: Option<&str>) -> String {
        let inbox = format!("{}[{index}]", link.name);
        match (link.collection, order) {
            (Collection::Queue, Some(order)) => {
                format!("{}({inbox}, {order}[{index}])", self.operator("InOrder"))
            }
            (Collection::Queue, None) => format!("{}({inbox})", self.operator("Queued")),
            (Collection::Set, _) => format!("{}({inbox})", self.operator("InFlight")),
            (Collection::Bag, _) => format!("{}({inbox})", self.operator("Bagged")),
        }
    }
}

fn replace_word(text: &str, old: &str, new: &str) -> String {
    let is_boundary = |it: char| !it.is_alphanumeric() && it != '_';
    let replace = |part: &str| match part.strip_prefix(old) {
        Some(rest) if rest.chars().all(is_boundary) => format!("{new}{rest}"),
        Some(_) | None => part.to_owned(),
    };
    text.split_inclusive(is_boundary).map(replace).collect()
}
