//! The modules `SVG` and `GraphViz`.

use std::f64::consts::TAU;

use super::collections::{elements, entry, field, record};
use super::{Module, Native};
use crate::machine::{Eval, Machine, Operator};
use crate::value::ValueId;

const SVG: Module = Module::overrides("SVG");

pub(super) const TABLE: &[Native] = &[
    SVG.pure("SVGElemToString", &[0], |m, a, _| {
        let mut text = String::new();
        write_element(m, &mut text, a[0]).map(|()| m.store.string(&text))
    }),
    SVG.pure("NodeOfRingNetwork", &[0, 0, 0, 0, 0], point_on_circle),
    SVG.pure("PointOnLine", &[0, 0, 0], point_on_line),
    SVG.pure("NodesOfDirectedMultiGraph", &[0, 0, 0], lay_out),
    Module::overrides("GraphViz").pure("DotDiGraph", &[0, 1, 1], to_dot),
];

fn write_element(m: &mut Machine, out: &mut String, element: ValueId) -> Eval<()> {
    m.descend()?;
    let mut text = |name| field(m, element, name).and_then(|text| m.as_string(text));
    let name = text("name")?;
    let content = text("innerText")?;
    let mut function =
        |name| field(m, element, name).and_then(|function| m.explicit_function(function));
    let attributes = function("attrs")?;
    let children = function("children")?;
    out.extend(["<", &name]);
    for at in 0..m.store.len(attributes) {
        let (key, value) = entry(m, attributes, at);
        // A field name cannot have a hyphen, so an underscore stands for one.
        out.extend([
            " ",
            &m.as_string(key)?.replace('_', "-"),
            "='",
            &m.as_string(value)?,
            "'",
        ]);
    }
    out.extend([
        ">",
        &content.replace("<<", "&lt;&lt;").replace(">>", "&gt;&gt;"),
    ]);
    (0..m.store.len(children))
        .try_for_each(|at| write_element(m, out, m.store.item(children, at)))?;
    out.extend(["</", &name, ">"]);
    Ok(())
}

fn number(m: &mut Machine, value: ValueId) -> Eval<f64> {
    Ok(m.as_integer(value)? as f64)
}

fn number_field(m: &mut Machine, record: ValueId, name: &str) -> Eval<f64> {
    field(m, record, name).and_then(|value| number(m, value))
}

fn point(m: &mut Machine, x: f64, y: f64) -> ValueId {
    let [x, y] = [x, y].map(|coordinate| m.store.integer((coordinate as i32).into()));
    record(m, &[("x", x), ("y", y)])
}

fn point_on_circle(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let x = number(m, a[0])?;
    let y = number(m, a[1])?;
    let radius = number(m, a[2])?;
    let angle = TAU / number(m, a[4])? * number(m, a[3])?;
    Ok(point(m, x + radius * angle.cos(), y + radius * angle.sin()))
}

fn point_on_line(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let mut between = |name| {
        let from = number_field(m, a[0], name)?;
        let to = number_field(m, a[1], name)?;
        Ok(from + (to - from) / number(m, a[2])?)
    };
    let x = between("x")?;
    let y = between("y")?;
    Ok(point(m, x, y))
}

/// Places the nodes on an ellipse inside the view, whichever layout algorithm the options name.
fn lay_out(m: &mut Machine, a: &[ValueId], _: &[Operator]) -> Eval {
    let start = m.stack.len();
    let nodes = m.explicit_set(a[0])?;
    let width = number_field(m, a[2], "view_width")?;
    let height = number_field(m, a[2], "view_height")?;
    for at in 0..m.store.len(nodes) {
        let angle = TAU * at as f64 / m.store.len(nodes) as f64;
        let place = point(
            m,
            width * (0.5 + 0.4 * angle.cos()),
            height * (0.5 + 0.4 * angle.sin()),
        );
        m.stack.push(place);
    }
    Ok(m.finish_function(m.store.shape_of(nodes), start))
}

/// Returns a graph in the DOT language. A node is identified by its position in the set of nodes.
fn to_dot(m: &mut Machine, a: &[ValueId], o: &[Operator]) -> Eval {
    let nodes = field(m, a[0], "node")?;
    let edges = field(m, a[0], "edge")?;
    let nodes = m.explicit_set(nodes)?;
    let edges = m.explicit_set(edges)?;
    let mut text = "digraph MyGraph {".to_owned();
    for at in 0..m.store.len(nodes) {
        let label = o[0].call(m, &[m.store.item(nodes, at)])?;
        text += &format!("{at}[label={}];", m.store.text(label));
    }
    for at in 0..m.store.len(edges) {
        let edge = m.store.item(edges, at);
        let ends: Vec<_> = elements(m, edge)?
            .iter()
            .map(|end| m.store.position(nodes, *end))
            .collect();
        let [Some(from), Some(to), ..] = ends[..] else {
            return Err(m.mismatch("an edge between two nodes", edge));
        };
        let label = o[1].call(m, &[edge])?;
        text += &format!("{from}->{to}[label={}];", m.store.text(label));
    }
    Ok(m.store.string(&(text + "}")))
}
