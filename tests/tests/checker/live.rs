//! Tests of `mpcal-build explore`: its operations, its reloading, and the requests that it refuses.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Stdio;

use mpcal_test_support::{CommandExt, Process};
use mpcal_tests::mpcal_build;
use mpcal_tests::page::{Page, list};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::pages::{CLOCK, module};

struct Explorer {
    _server: Process,
    directory: TempDir,
    address: String,
    token: String,
    page: Page,
}

impl Explorer {
    fn start(directory: TempDir) -> Self {
        let mut server = mpcal_build("explore m.tla")
            .current_dir(directory.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .start();
        let line = server.lines().recv().unwrap();
        let url = line
            .trim()
            .strip_prefix("open http://")
            .and_then(|url| url.split_once("/?token="));
        let (address, token) = url
            .map(|(address, token)| (address.to_owned(), token.to_owned()))
            .unwrap_or_default();
        let mut explorer = Self {
            _server: server,
            directory,
            address,
            token,
            page: Page(Value::Null),
        };
        let head = format!(
            "GET /?token={} HTTP/1.1\r\nHost: {}",
            explorer.token, explorer.address
        );
        explorer.page = Page::parse(&explorer.request(&head, "").1);
        explorer
    }

    /// Sends a request, and returns the status and the body of the response.
    fn request(&self, head: &str, body: &str) -> (u16, String) {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        let mut response = Vec::new();
        let request = format!(
            "{head}\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );
        // The server may close the connection before it has read a request that it refuses.
        let _ = stream.write_all(request.as_bytes());
        let _ = stream.read_to_end(&mut response);
        let response = String::from_utf8(response).unwrap();
        (
            response[9..12].parse().unwrap(),
            response.split_once("\r\n\r\n").unwrap().1.to_owned(),
        )
    }

    fn head(&self) -> String {
        format!(
            "POST /api HTTP/1.1\r\nHost: {}\r\nX-Mpcal-Token: {}",
            self.address, self.token
        )
    }

    /// Calls an operation with the current revision, and keeps the document if the answer is one.
    fn call(&mut self, mut call: Value) -> Value {
        call["revision"] = self.page.0["live"]["revision"].clone();
        let answer: Value =
            serde_json::from_str(&self.request(&self.head(), &call.to_string()).1).unwrap();
        if answer["format"] == "mpcal-run" {
            self.page = Page(answer.clone());
        }
        answer
    }

    fn evaluate(&mut self, step: usize, expression: &str) -> Value {
        self.call(json!({ "op": "evaluate", "step": step, "expression": expression }))
    }

    /// Replaces a text in the model with one of another length, and polls.
    fn save(&mut self, old: &str, new: &str) {
        let path = self.directory.path().join("m.tla");
        fs::write(&path, fs::read_to_string(&path).unwrap().replace(old, new)).unwrap();
        self.call(json!({ "op": "poll" }));
    }
}

const COUNTER: &str = r"(* --mpcal m {
  archetype W(ref total) variables own = 0;
  { add: while (TRUE) { either { total := total + 1; } or { own := own + 1; }; }; }
  variables total = 0;
  process (w \in 1..2) == instance W(ref total);
} *)
Twice(n) == 2 * n
Small == total < 15";

#[test]
fn steps_are_taken_undone_and_repeated_after_a_save() {
    let mut explorer = Explorer::start(module(COUNTER, "INVARIANT Small"));
    let choices = list(&explorer.page.0["live"]["choices"]);
    assert!(
        choices.len() == 4 && choices[3]["branches"][0]["text"] == "either: branch 2 of 2",
        "{choices:?}"
    );
    for choice in [0, 3, 2, 0] {
        explorer.call(json!({ "op": "take", "choice": choice }));
    }
    explorer.call(json!({ "op": "back", "step": 3 }));
    assert_eq!(explorer.page.values("total"), [0, 1, 1, 2]);
    assert_eq!(
        explorer.call(json!({ "op": "poll" })),
        json!({ "unchanged": true })
    );
    assert_eq!(
        explorer.evaluate(2, "<<Twice(total), own[2]>>"),
        json!({ "value": [2, 1] })
    );
    for (wrong, expected) in [
        ("totl", "`totl` is not defined"),
        ("1 +", "unexpected end of the expression"),
        ("Head(<<>>)", "non-empty sequence"),
        ("", "the expression is empty"),
        ("total'", "the expression is not a state"),
    ] {
        let answer = explorer.evaluate(0, wrong);
        assert!(
            answer["error"]
                .as_str()
                .is_some_and(|error| error.contains(expected)),
            "{answer}"
        );
    }

    explorer.save("total + 1", "total + unknown");
    assert!(
        explorer.page.0["live"]["diagnostics"]
            .as_str()
            .unwrap()
            .contains("unknown")
    );
    assert_eq!(explorer.page.values("total"), [0, 1, 1, 2]);
    assert_eq!(explorer.evaluate(3, "total"), json!({ "value": 2 }));

    // The first step now violates the invariant, so the others are impossible until the next save.
    explorer.save("unknown", "100");
    assert_eq!(explorer.page.values("total"), [0, 100]);
    assert!(
        explorer.page.0["live"]["notice"]
            .as_str()
            .unwrap()
            .contains("step 3, W(2) takes add, is no longer")
    );
    assert!(!list(&explorer.page.0["outcome"]["explanation"]).is_empty());
    explorer.save("100", "5");
    assert_eq!(explorer.page.values("total"), [0, 5, 5, 10]);
    assert!(explorer.page.0["live"]["diagnostics"].is_null());
}

#[test]
fn a_plain_specification_is_explored_only_by_its_own_page() {
    let mut explorer = Explorer::start(module(
        &CLOCK.replace("hour = 0 /", "hour \\in 0..1 /"),
        "SPECIFICATION Spec",
    ));
    assert!(list(&explorer.page.0["steps"]).is_empty());
    explorer.call(json!({ "op": "take", "choice": 1 }));
    explorer.call(json!({ "op": "take", "choice": 0 }));
    assert_eq!(explorer.page.values("hour"), [1, 2]);
    assert_eq!(
        explorer.evaluate(1, "{hour}"),
        json!({ "value": { "set": [2] } })
    );

    let head = explorer.head();
    let back = r#"{"op": "back", "step": -1, "revision": 2}"#;
    for (head, body, status) in [
        (
            format!("GET / HTTP/1.1\r\nHost: {}", explorer.address),
            "",
            403,
        ),
        (head.replace(&explorer.token, &"0".repeat(32)), back, 403),
        (
            head.replace(&explorer.token, &explorer.token[..31]),
            back,
            403,
        ),
        (head.replace("127.0.0.1", "other.invalid"), back, 403),
        (format!("{head}\r\nOrigin: http://other.invalid"), back, 403),
        (head.replace("/api", "/m.tla"), back, 404),
        (head.clone(), " ".repeat((64 << 10) + 1).as_str(), 413),
        (head.clone(), "[".repeat(1000).as_str(), 400),
        (
            head.clone(),
            r#"{"op": "take", "choice": 9, "revision": 2}"#,
            400,
        ),
        (
            head.clone(),
            r#"{"op": "take", "choice": 0, "revision": 1}"#,
            409,
        ),
    ] {
        assert_eq!(explorer.request(&head, body).0, status, "{head}");
    }
    assert_eq!(
        explorer.call(json!({ "op": "poll" })),
        json!({ "unchanged": true })
    );
    explorer.call(json!({ "op": "back", "step": -1 }));
    assert!(
        list(&explorer.page.0["steps"]).is_empty()
            && list(&explorer.page.0["live"]["choices"]).len() == 2
    );
}
