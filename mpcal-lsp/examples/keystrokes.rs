//! A benchmark of the server's latency after a keystroke: `cargo run --release -p mpcal-lsp --example keystrokes
//! [FILE]`.
//!
//! It types a statement into a model one character at a time, and after each character sends the requests that an
//! editor would send. If no file is given, it generates a model with 250 archetypes.

use std::sync::Arc;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use lsp_server::{Message, Notification, Request};
use mpcal_lsp::{Server, Settings};
use serde_json::{Value, json};

const URI: &str = "file:///large.tla";
const METHODS: [&str; 4] = [
    "textDocument/completion",
    "textDocument/hover",
    "textDocument/semanticTokens/full",
    "textDocument/documentSymbol",
];

/// Generates a model with `count` archetypes, each of which sends messages to all the others.
fn generate_model(count: usize) -> String {
    let archetype = |n: usize| {
        format!(
            "  archetype Node{n}(ref net[_]) variables seen = {{}}, last = [from |-> 0, round |-> 0]; {{
    send{n}:
      while (TRUE) {{
        with (to \\in 0..{count}) {{ net[to] := [from |-> self, round |-> last.round + 1]; }};
    receive{n}:
        last := net[self];
        if (last.round > Cardinality(seen)) {{ seen := seen \\cup {{last.from}}; }} else {{ goto send{n}; }};
      }};
  }}\n"
        )
    };
    let process = |n: usize| {
        format!(
            "  process (node{n} = {n}) == instance Node{n}(ref net[_]) mapping net[_] via Queue;\n"
        )
    };
    let (archetypes, processes): (String, String) = (
        (0..count).map(archetype).collect(),
        (0..count).map(process).collect(),
    );
    format!(
        "---- MODULE large ----\nEXTENDS Naturals, Sequences, FiniteSets, TLC\n(* --mpcal large {{
  mapping macro Queue {{
    read {{ await Len($variable) > 0; with (m = Head($variable)) {{ $variable := Tail($variable); yield m; }} }}
    write {{ yield Append($variable, $value); }}
  }}\n{archetypes}  variables net = [n \\in 0..{count} |-> <<>>];\n{processes}}} *)\n====\n"
    )
}

fn main() -> std::io::Result<()> {
    let text = std::env::args()
        .nth(1)
        .map_or_else(|| Ok(generate_model(250)), std::fs::read_to_string)?;
    let line = text
        .lines()
        .position(|l| l.trim_start().starts_with("while"))
        .unwrap_or_default();
    println!(
        "{} lines, {} bytes; typing at line {}",
        text.lines().count(),
        text.len(),
        line + 1
    );

    let (to_server, incoming) = mpsc::channel();
    let (outgoing, from_server) = mpsc::channel();
    let server = Server::new(
        Settings::default(),
        Arc::new(move |m| drop(outgoing.send(m))),
    );
    std::thread::spawn(move || server.serve(&incoming));
    let send = |message: Message| to_server.send(message).map_err(std::io::Error::other);
    let notify =
        |method: &str, params: Value| send(Notification::new(method.to_owned(), params).into());
    let request = |id: i32, method: &str, params: Value| {
        send(Request::new(id.into(), method.to_owned(), params).into())
    };

    request(0, "initialize", json!({ "capabilities": {} }))?;
    let document = json!({ "uri": URI, "languageId": "tlaplus", "version": 0, "text": text });
    notify("textDocument/didOpen", json!({ "textDocument": document }))?;
    let mut times: Vec<Vec<Duration>> = vec![Vec::new(); METHODS.len()];
    for (version, character) in (1..).zip("counter := counter + 1; ".chars().cycle().take(200)) {
        // Wait about as long as a typist does between keys. The diagnostics of the previous version may still be in
        // progress.
        std::thread::sleep(Duration::from_millis(60));
        let at = json!({ "line": line, "character": version - 1 });
        let start = Instant::now();
        let change = json!({ "range": { "start": at, "end": at }, "text": character });
        notify(
            "textDocument/didChange",
            json!({ "textDocument": { "uri": URI, "version": version }, "contentChanges": [change] }),
        )?;
        for (n, request_method) in METHODS.iter().enumerate() {
            let id = version * 10 + n as i32;
            request(
                id,
                request_method,
                json!({ "textDocument": { "uri": URI }, "position": at }),
            )?;
            while !matches!(from_server.recv(), Ok(Message::Response(r)) if r.id == id.into()) {}
            times[n].push(start.elapsed());
        }
    }
    println!("time since the keystroke, in ms: median, 99th percentile, maximum");
    for (request_method, mut times) in METHODS.iter().zip(times) {
        times.sort();
        let at =
            |percentile: usize| times[(times.len() - 1) * percentile / 100].as_secs_f64() * 1000.0;
        println!(
            "{request_method:36} {:6.1} {:6.1} {:6.1}",
            at(50),
            at(99),
            at(100)
        );
    }
    Ok(())
}
