//! The modules `Bags` and `BagsExt`. A bag is a function from its elements to their numbers of copies.
//!
//! As in the evaluator, only some operators require those numbers to be positive.

use std::rc::Rc;

use mpcal_eval::spec::Term;

use super::Encoder;
use super::scope::Scope;
use crate::smt::{Formula, Sort};
use crate::symbolic::{Context, Generator, Kind, Part, Set, Symbolic};

impl Context {
    /// Returns `CopiesIn(element, bag)`.
    pub(super) fn copies(&self, bag: &Part, element: &Symbolic) -> Formula {
        let (_, count) = self.scalar(&self.apply(bag, element), Sort::Int);
        self.has_key(bag, element).select(count, Formula::int(0))
    }

    fn bag(&self, elements: Set, copies: impl FnOnce(&Symbolic) -> Formula) -> Symbolic {
        self.require_finite(&elements);
        self.function(elements, |_, element| copies(element).into())
            .into()
    }

    fn is_bag(&self, function: &Part) -> Formula {
        let domain = self.domain(function);
        self.require_finite(&domain);
        domain.all(|element| {
            let (is_integer, count) = self.scalar(&self.apply(function, element), Sort::Int);
            is_integer & Formula::int(1).at_most(count)
        })
    }

    fn is_sub_bag(&self, one: &Part, other: &Part) -> Formula {
        self.domain(one).all(|element| {
            self.copies(one, element)
                .at_most(self.copies(other, element))
        })
    }

    fn bag_sum(&self, one: &Part, other: &Part) -> Symbolic {
        let elements = self.union(self.domain(one), self.domain(other));
        self.bag(elements, |element| {
            self.copies(one, element) + self.copies(other, element)
        })
    }

    fn sub_bags(&self, bag: &Part) -> Set {
        let key = self.element_shape(&self.domain(bag));
        if key.is_empty() {
            return self.enumeration([Symbolic::tuple(Vec::new())]);
        }

        let kind = Kind::Function {
            key,
            is_finite: true,
            result: Sort::Int.into(),
            domain: None,
        };
        let mut all = self.every(&kind.into());
        let (_, part) = self.as_function(&all.element);
        all.condition = all.condition & self.is_bag(&part) & self.is_sub_bag(&part, bag);
        self.set([all], true)
    }
}

impl<'p> Encoder<'p> {
    /// Evaluates the native operator `name`, or returns `None` if it is not a supported operator on bags.
    pub(super) fn bag_operator(
        &mut self,
        name: &str,
        operands: &'p [Term],
        scope: &Scope<'p>,
    ) -> Option<Symbolic> {
        let cx = Rc::clone(&self.cx);
        let one = Formula::int(1);

        Some(match name {
            "EmptyBag" => Symbolic::tuple(Vec::new()),
            "IsABag" => {
                let (is_function, function) = cx.as_function(&self.value(&operands[0], scope));
                (is_function & cx.is_bag(&function)).into()
            }
            "BagToSet" => cx.domain(&self.function(&operands[0], scope)).into(),
            "SetToBag" => cx.bag(self.set(&operands[0], scope), |_| one),
            "BagIn" | "CopiesIn" => {
                let element = self.value(&operands[0], scope);
                let copies = cx.copies(&self.bag(&operands[1], scope), &element);
                Symbolic::from(if name == "BagIn" {
                    one.at_most(copies)
                } else {
                    copies
                })
            }
            "BagCardinality" => {
                let bag = self.proper_bag(&operands[0], scope);
                cx.sum(&cx.domain(&bag), |generator| {
                    cx.copies(&bag, &generator.element)
                })
                .into()
            }
            "(+)" => cx.bag_sum(
                &self.proper_bag(&operands[0], scope),
                &self.proper_bag(&operands[1], scope),
            ),
            "(-)" => {
                let [bag, removed] = [0, 1].map(|index| self.bag(&operands[index], scope));
                let copies =
                    |element: &Symbolic| cx.copies(&bag, element) - cx.copies(&removed, element);
                let elements = cx.filter(&cx.domain(&bag), |generator| {
                    one.at_most(copies(&generator.element))
                });
                cx.bag(elements, copies)
            }
            "\\sqsubseteq" => cx
                .is_sub_bag(
                    &self.bag(&operands[0], scope),
                    &self.bag(&operands[1], scope),
                )
                .into(),
            "SubBag" => cx.sub_bags(&self.bag(&operands[0], scope)).into(),
            "BagUnion" => self.bag_union(&operands[0], scope),
            "BagOfAll" => self.bag_image(operands, scope),
            "BagAdd" => {
                let bag = self.bag(&operands[0], scope);
                let single = cx.singleton_function(self.value(&operands[1], scope), one.into());
                cx.bag_sum(&bag, &cx.as_function(&single).1)
            }
            "BagRemove" | "BagRemoveAll" => {
                let bag = self.bag(&operands[0], scope);
                let removed = self.value(&operands[1], scope);
                let is_last =
                    Formula::from(name == "BagRemoveAll") | cx.copies(&bag, &removed).equals(one);
                let elements = cx.filter(&cx.domain(&bag), |generator| {
                    !(is_last & cx.equal(&generator.element, &removed))
                });
                cx.bag(elements, |element| {
                    cx.copies(&bag, element) - Formula::count_true([cx.equal(element, &removed)])
                })
            }
            _ => return None,
        })
    }

    fn bag_union(&mut self, term: &'p Term, scope: &Scope<'p>) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        let bags = self.set(term, scope);
        let elements = cx.flat_map(&bags, |generator| {
            cx.domain(&self.for_element(generator, |this| this.expect_bag(&generator.element)))
        });
        cx.bag(elements, |element| {
            cx.sum(&bags, |generator| {
                cx.copies(&cx.as_function(&generator.element).1, element)
            })
        })
    }

    fn bag_image(&mut self, operands: &'p [Term], scope: &Scope<'p>) -> Symbolic {
        let cx = Rc::clone(&self.cx);
        let bag = self.bag(&operands[1], scope);
        let domain = cx.domain(&bag);
        let mut image = |generator: &Generator| {
            self.for_element(generator, |this| {
                this.call_operator(&operands[0], &[&generator.element], scope)
            })
        };

        let elements = cx.image(&domain, &mut image);
        cx.bag(elements, |element| {
            cx.sum(&domain, |generator| {
                let is_source = cx.equal(&image(generator), element);
                is_source.select(cx.copies(&bag, &generator.element), Formula::int(0))
            })
        })
    }

    /// Returns `value` as a finite function to integers.
    fn expect_bag(&mut self, value: &Symbolic) -> Part {
        let bag = self.expect_function(value);
        let counts = self.cx.range(&bag);
        self.cx.require_finite(&counts);

        let shape = self.cx.element_shape(&counts);
        if !shape.is_empty() && shape != Sort::Int.into() {
            self.cx.reject(
                "this bag may have a number of copies that is not an integer",
                "keep bags apart from other functions",
            );
        }
        bag
    }

    fn bag(&mut self, term: &'p Term, scope: &Scope<'p>) -> Part {
        let value = self.value(term, scope);
        self.expect_bag(&value)
    }

    /// Evaluates a bag whose numbers of copies must be positive.
    pub(super) fn proper_bag(&mut self, term: &'p Term, scope: &Scope<'p>) -> Part {
        let bag = self.bag(term, scope);
        self.check(self.cx.is_bag(&bag), "the operand is a bag");
        bag
    }
}
