//! Rust expressions as tokens, with the metadata needed to compose them: precedence and fallibility.
//!
//! `rust!` is `quote!` for expressions. Its result is fallible if the template contains `?` or `return`, or
//! interpolates a fallible expression. With this metadata the generator rarely has to inspect tokens that it has
//! already produced.

use proc_macro2::{Delimiter, Ident, Literal, TokenStream, TokenTree};
use quote::ToTokens;

/// Builds a [`Rust`] expression from a `quote!` template.
macro_rules! rust {
    ($($template:tt)*) => {
        $crate::back::rust::expression::Rust::new(
            ::quote::quote!($($template)*),
            $crate::back::rust::expression::fails!($($template)*),
        )
    };
}

/// Determines whether the Rust code in a `rust!` template can return early. Evaluates to `true` if the template
/// contains `?` or `return`, or if code that it interpolates with `#name` can return early.
macro_rules! fails {
    () => { false };
    (? $($rest:tt)*) => { true };
    (return $($rest:tt)*) => { true };
    (# $part:ident $($rest:tt)*) => {
        $crate::back::rust::expression::TemplatePart::fails(&$part) || $crate::back::rust::expression::fails!($($rest)*)
    };
    (( $($inner:tt)* ) $($rest:tt)*) => {
        $crate::back::rust::expression::fails!($($inner)*) || $crate::back::rust::expression::fails!($($rest)*)
    };
    ([ $($inner:tt)* ] $($rest:tt)*) => {
        $crate::back::rust::expression::fails!($($inner)*) || $crate::back::rust::expression::fails!($($rest)*)
    };
    ({ $($inner:tt)* } $($rest:tt)*) => {
        $crate::back::rust::expression::fails!($($inner)*) || $crate::back::rust::expression::fails!($($rest)*)
    };
    ($other:tt $($rest:tt)*) => { $crate::back::rust::expression::fails!($($rest)*) };
}

pub(super) use {fails, rust};

/// The precedence of a Rust expression, from lowest to highest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Precedence {
    /// A block-like expression: `{ … }`, `if` or `match`.
    Block,
    /// A disjunction, `a || b`.
    Or,
    /// A conjunction, `a && b`.
    And,
    /// A comparison, such as `a == b` or `a < b`.
    Compare,
    /// A prefix operation: `!a`, `*a` or `&a`.
    Unary,
    /// A name, literal, call, field access or `a?`.
    Postfix,
}

/// The tokens of a generated Rust expression. The struct also records the expression's precedence, which decides where
/// it needs parentheses, and whether it can return early with an error.
#[derive(Clone, Debug)]
pub(super) struct Rust {
    tokens: TokenStream,
    level: Precedence,
    /// `true` if evaluating the expression can return early from the enclosing function. A `?` inside a closure also
    /// counts, because the function that takes the closure propagates the error.
    fails: bool,
    /// The expression without its trailing `?`, if it has the form `x?`. This lets `into_result` produce `x` instead of
    /// `Ok(x?)`.
    tried: Option<Box<Rust>>,
    shape: ExprShape,
}

/// The outermost construct of a generated Rust expression. Knowing it lets the generator omit redundant braces, for
/// example by printing `else if` instead of `else { if … }`.
#[derive(Clone, Debug)]
enum ExprShape {
    /// A conditional, `if c { a } else { b }`.
    Branch,
    /// A block, `{ statements value }`, with its statements and its value.
    Block(Box<(Rust, Rust)>),
    /// A test `x.is_some()`, with its receiver.
    Presence(Box<Rust>),
    Other,
}

/// A value that can be interpolated into a `rust!` template.
pub(super) trait TemplatePart {
    /// Returns `true` if evaluating this part can return early from the enclosing function.
    fn fails(&self) -> bool;
}

impl Rust {
    /// Creates an expression that is assumed never to need parentheses. `fails` must be `true` if `tokens` contain `?`
    /// or `return`. Prefer the `rust!` macro, which works that out itself.
    pub(super) fn new(tokens: TokenStream, fails: bool) -> Self {
        debug_assert!(
            fails || !has_early_exit(&tokens),
            "an expression marked as infallible contains `?` or `return`: {tokens}"
        );
        Self {
            tokens,
            level: Precedence::Postfix,
            fails,
            tried: None,
            shape: ExprShape::Other,
        }
    }

    /// Records that the expression's outermost operator has precedence `level`, so that enclosing expressions can
    /// parenthesize it if needed. The tokens do not change.
    pub(super) fn at(self, level: Precedence) -> Self {
        Self { level, ..self }
    }

    /// Wraps the already generated statements of a critical section, so that they can be used like a block expression.
    /// The result is always marked as possibly returning an error.
    pub(super) fn body(tokens: TokenStream) -> Self {
        Self {
            tokens,
            level: Precedence::Block,
            fails: true,
            tried: None,
            shape: ExprShape::Other,
        }
    }

    /// Returns the block `{ statements value }`, flattening `value` if it is itself a block.
    pub(super) fn block(statements: &[Self], value: Self) -> Self {
        let (statements, value) = match value.shape {
            ExprShape::Block(inner) => {
                let (more, value) = *inner;
                (rust!(#(#statements)* #more), value)
            }
            _ => (rust!(#(#statements)*), value),
        };
        let block = rust!({ #statements #value }).at(Precedence::Block);
        Self {
            shape: ExprShape::Block(Box::new((statements, value))),
            ..block
        }
    }

    /// Returns the code to place between braces that the caller writes. If this expression is itself a block, its own
    /// braces are dropped to avoid `{ { … } }`.
    pub(super) fn in_braces(&self) -> Self {
        match &self.shape {
            ExprShape::Block(block) => {
                let (statements, value) = &**block;
                rust!(#statements #value)
            }
            _ => self.clone(),
        }
    }

    /// Returns `self?`, which propagates the error of a `Result`.
    pub(super) fn tried(self) -> Self {
        let result = self.receiver();
        Self {
            tried: Some(Box::new(result.clone())),
            ..rust!(#result?)
        }
    }

    /// Converts the expression to one of type `Result`: `x?` becomes `x`, and any other `x` becomes `Ok(x)`.
    pub(super) fn into_result(self) -> Self {
        match (self.tried, self.shape) {
            (Some(result), _) => *result,
            (None, ExprShape::Block(block)) => Self::block(&[block.0], block.1.into_result()),
            (None, shape) => {
                let value = Self {
                    tried: None,
                    shape,
                    ..self
                };
                rust!(Ok(#value))
            }
        }
    }

    /// Generates the closure `|patterns| body`, where `body` is this expression converted to a `Result`.
    ///
    /// `value` is the Rust type of this expression. If the expression is fallible or block-like, the closure declares
    /// the return type `rt::Eval<value>`.
    pub(super) fn closure(self, patterns: &Self, value: &TokenStream) -> Self {
        let is_simple = self.level > Precedence::Block && !self.fails;
        let body = self.into_result();
        if is_simple {
            rust!(|#patterns| #body)
        } else {
            let body = body.in_braces();
            rust!(|#patterns| -> rt::Eval<#value> { #body })
        }
    }

    /// Returns `true` if the expression has no tokens.
    pub(super) fn is_empty(&self) -> bool {
        self.tokens.is_empty()
    }

    /// Returns `true` if the expression is exactly the identifier `name`.
    pub(super) fn is_name(&self, name: &str) -> bool {
        self.tokens.to_string() == name
    }

    /// Returns the identifier that the expression consists of, without a `r#`.
    pub(super) fn as_name(&self) -> Option<String> {
        let mut tokens = self.tokens.clone().into_iter();
        let (Some(TokenTree::Ident(name)), None) = (tokens.next(), tokens.next()) else {
            return None;
        };
        Some(name.to_string().trim_start_matches("r#").to_owned())
    }

    /// Parenthesizes the expression if its precedence is lower than `level`.
    pub(super) fn within(self, level: Precedence) -> Self {
        if self.level >= level {
            return self;
        }
        rust!((#self))
    }

    /// Returns the expression as the receiver of a method call or field access, parenthesized if necessary.
    pub(super) fn receiver(self) -> Self {
        self.within(Precedence::Postfix)
    }

    /// Returns the borrow `&self`.
    pub(super) fn borrowed(self) -> Self {
        let e = if self.level == Precedence::Block {
            self
        } else {
            self.within(Precedence::Unary)
        };
        rust!(&#e).at(Precedence::Unary)
    }

    /// Returns the dereference `*self`.
    pub(super) fn dereferenced(self) -> Self {
        let e = self.within(Precedence::Unary);
        rust!(*#e).at(Precedence::Unary)
    }

    /// Returns the call `self.clone()`.
    pub(super) fn cloned(self) -> Self {
        let e = self.receiver();
        rust!(#e.clone())
    }

    /// Returns `self.is_some()`.
    pub(super) fn present(self) -> Self {
        let option = self.receiver();
        let test = rust!(#option.is_some());
        Self {
            shape: ExprShape::Presence(Box::new(option)),
            ..test
        }
    }

    /// Returns the negation `!self`.
    pub(super) fn negated(self) -> Self {
        if let ExprShape::Presence(option) = &self.shape {
            let option = (**option).clone();
            return rust!(#option.is_none());
        }
        let e = self.within(Precedence::Unary);
        rust!(!#e).at(Precedence::Unary)
    }

    /// Returns `!self` if `negated` is `true`, and otherwise `self`.
    pub(super) fn negated_if(self, negated: bool) -> Self {
        if negated { self.negated() } else { self }
    }

    /// Returns the comparison of `self` with `other`. `operator` is one of `==`, `!=`, `<`, `<=`, `>` and `>=`.
    pub(super) fn compared(self, operator: &str, other: Self) -> Self {
        let tight = |e: Self| e.within(Precedence::Unary);
        let a = tight(self);
        let b = tight(other);
        match operator {
            "==" => rust!(#a == #b),
            "!=" => rust!(#a != #b),
            "<" => rust!(#a < #b),
            "<=" => rust!(#a <= #b),
            ">" => rust!(#a > #b),
            _ => rust!(#a >= #b),
        }
        .at(Precedence::Compare)
    }

    /// Joins `items` with `&&` if `level` is `And`, and otherwise with `||`.
    pub(super) fn joined(items: Vec<Self>, level: Precedence) -> Self {
        let mut items: Vec<_> = items.into_iter().map(|e| e.within_join(level)).collect();
        if items.len() == 1 {
            return items.remove(0);
        }
        if level == Precedence::And {
            rust!(#(#items)&&*).at(level)
        } else {
            rust!(#(#items)||*).at(level)
        }
    }

    /// Parenthesizes a condition that contains a struct literal, whose braces Rust would parse as the block that
    /// follows.
    pub(super) fn before_block(self) -> Self {
        let tokens: Vec<_> = self.tokens.clone().into_iter().collect();
        let is_struct = |pair: &[TokenTree]| match pair {
            [TokenTree::Ident(_), TokenTree::Group(group)] => group.delimiter() == Delimiter::Brace,
            _ => false,
        };
        let is_let = matches!(tokens.first(), Some(TokenTree::Ident(first)) if first == "let");
        if self.level == Precedence::Block || is_let || !tokens.windows(2).any(is_struct) {
            return self;
        }
        rust!((#self))
    }

    /// Returns `if condition { a } else { b }`. The condition may be a `let` pattern.
    pub(super) fn branch(condition: &Self, a: &Self, b: &Self) -> Self {
        let condition = condition.clone().before_block();
        let a = a.in_braces();
        let is_branch = matches!(b.shape, ExprShape::Branch);
        let b = b.in_braces();
        let branch = if is_branch {
            rust!(if #condition { #a } else #b)
        } else {
            rust!(if #condition { #a } else { #b })
        };
        Self {
            level: Precedence::Block,
            shape: ExprShape::Branch,
            ..branch
        }
    }

    /// Parenthesizes an operand of `&&` or `||` if necessary, and for readability wherever the two operators are mixed.
    fn within_join(self, level: Precedence) -> Self {
        match self.level {
            Precedence::And | Precedence::Or if self.level != level => {
                self.within(Precedence::Postfix)
            }
            _ => self.within(level),
        }
    }
}

impl ToTokens for Rust {
    fn to_tokens(&self, tokens: &mut TokenStream) {
        self.tokens.to_tokens(tokens);
    }
}

impl TemplatePart for Rust {
    fn fails(&self) -> bool {
        self.fails
    }
}

impl<P: TemplatePart> TemplatePart for [P] {
    fn fails(&self) -> bool {
        self.iter().any(TemplatePart::fails)
    }
}

impl<P: TemplatePart> TemplatePart for Vec<P> {
    fn fails(&self) -> bool {
        self[..].fails()
    }
}

impl<P: TemplatePart> TemplatePart for Option<P> {
    fn fails(&self) -> bool {
        self.as_ref().is_some_and(TemplatePart::fails)
    }
}

/// Lets the listed types be interpolated into a `rust!` template as parts that never return an error. It is used for
/// the tokens of types, patterns, names and literals.
macro_rules! never_fails {
    ($($t:ty),*) => {
        $(impl TemplatePart for $t {
            fn fails(&self) -> bool {
                false
            }
        })*
    };
}
never_fails!(TokenStream, Ident, Literal, bool, str, String);

impl<P: TemplatePart + ?Sized> TemplatePart for &P {
    fn fails(&self) -> bool {
        (**self).fails()
    }
}

/// Returns `true` if the identifier `name` occurs anywhere in `tokens`.
pub(super) fn mentions(tokens: &TokenStream, name: &str) -> bool {
    tokens.clone().into_iter().any(|t| match t {
        TokenTree::Ident(i) => i == name,
        TokenTree::Group(g) => mentions(&g.stream(), name),
        TokenTree::Punct(_) | TokenTree::Literal(_) => false,
    })
}

/// Returns `true` if `tokens` may use the local `name`. A field or method of that name does not count.
pub(super) fn mentions_local(tokens: &TokenStream, name: &Ident) -> bool {
    let tokens: Vec<_> = tokens.clone().into_iter().collect();
    let token_at = |at: Option<usize>| tokens.get(at?);
    let is =
        |at, mark: char| matches!(token_at(at), Some(TokenTree::Punct(p)) if p.as_char() == mark);
    tokens.iter().enumerate().any(|(n, token)| match token {
        TokenTree::Ident(found) => {
            found == name
                && !is(Some(n + 1), ':')
                && (!is(n.checked_sub(1), '.') || is(n.checked_sub(2), '.'))
        }
        TokenTree::Group(group) => mentions_local(&group.stream(), name),
        TokenTree::Punct(_) | TokenTree::Literal(_) => false,
    })
}

/// Returns `true` if `tokens` contain `?` or `return`. Debug builds use this scan to cross-check the `fails` flag.
fn has_early_exit(tokens: &TokenStream) -> bool {
    tokens.clone().into_iter().any(|t| match t {
        TokenTree::Punct(p) => p.as_char() == '?',
        TokenTree::Group(g) => has_early_exit(&g.stream()),
        TokenTree::Ident(i) => i == "return",
        TokenTree::Literal(_) => false,
    })
}
