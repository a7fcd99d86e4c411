//! Literal values and symbolic constants.

use mpcal_eval::spec::DefinitionId;
use mpcal_values::Value;

use super::Encoder;
use crate::problem::{Constant, Type};
use crate::smt::{Formula, Sort};
use crate::symbolic::{Kind, Origin, Part, Shape, Symbolic};

fn shape(declared: &Type) -> Shape {
    match declared {
        Type::Bool => Sort::Bool.into(),
        Type::Int => Sort::Int.into(),
        Type::Str => Sort::Str.into(),
        Type::Model => Sort::Model.into(),
        Type::Set(element) => Kind::Set {
            element: shape(element),
            is_finite: true,
        }
        .into(),
        Type::Seq(item) => Kind::Sequence {
            item: shape(item),
            length: None,
        }
        .into(),
        Type::Tuple(items) => Kind::Tuple(items.iter().map(shape).collect()).into(),
        Type::Record(fields) => Kind::Record(
            fields
                .iter()
                .map(|(name, field)| ((**name).into(), (true, shape(field))))
                .collect(),
        )
        .into(),
        Type::Function(key, result) => Kind::Function {
            key: shape(key),
            is_finite: true,
            result: shape(result),
            domain: None,
        }
        .into(),
        Type::Union(members) => members.iter().map(shape).collect(),
    }
}

impl<'p> Encoder<'p> {
    pub(super) fn constant(&self, id: DefinitionId) -> Option<&'p Constant> {
        self.problem
            .constants
            .iter()
            .find(|constant| constant.definition == id)
    }

    /// Returns the value of a constant. That of an operator is a function of argument tuples.
    pub(super) fn constant_value(&self, constant: &Constant) -> Symbolic {
        let mut result = shape(&constant.result);
        if !constant.parameters.is_empty() {
            let key = Kind::Tuple(constant.parameters.iter().map(shape).collect()).into();
            result = Kind::Function {
                key,
                is_finite: false,
                result,
                domain: None,
            }
            .into();
        }

        let position = self
            .problem
            .constants
            .iter()
            .take_while(|earlier| earlier.definition != constant.definition)
            .count();
        let name = &self.problem.spec.definitions[constant.definition.0 as usize].name;
        self.cx.unknown(
            &result,
            &Origin {
                name: format!("{name}#{position}"),
                arguments: Vec::new(),
                is_rigid: true,
            },
        )
    }

    pub(super) fn apply_constant(
        &mut self,
        constant: &Constant,
        arguments: Vec<Symbolic>,
    ) -> Symbolic {
        let value = self.constant_value(constant);
        if arguments.is_empty() {
            return value;
        }

        for (argument, declared) in arguments.iter().zip(&constant.parameters) {
            self.expect(
                self.cx.flatten(argument, &shape(declared)),
                "the argument has the parameter's type",
            );
        }
        self.cx
            .apply(&self.cx.as_function(&value).1, &Symbolic::tuple(arguments))
    }

    pub(super) fn literal(&self, value: &Value) -> Symbolic {
        match value {
            Value::Bool(truth) => Formula::from(*truth).into(),
            Value::Int(number) => Formula::int((*number).into()).into(),
            Value::Str(text) => Symbolic::string(text),
            Value::Model(name) if &**name == "defaultInitValue" => Part::Unset.into(),
            Value::Model(name) => Formula::text(name, Sort::Model).into(),
            Value::Set(elements) => self
                .cx
                .enumeration(elements.iter().map(|element| self.literal(element)))
                .into(),
            Value::Seq(items) => {
                Symbolic::tuple(items.iter().map(|item| self.literal(item)).collect())
            }
            Value::Function(entries) => {
                let entries = entries.keys().zip(entries.values()).map(|(key, result)| {
                    let entry = self
                        .cx
                        .singleton_function(self.literal(&key), self.literal(result));
                    self.cx.as_function(&entry).1
                });
                entries
                    .reduce(|first, second| self.cx.combine(&first, &second))
                    .unwrap_or(Part::Tuple(Vec::new()))
                    .into()
            }
        }
    }
}
