//! Tests of the repository's docs, examples and layout.

mod book;
mod build_cost;
mod cookbook;
mod examples;
mod packaged;
mod reference;
mod tidy;
