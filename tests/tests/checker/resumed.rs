//! A search that was interrupted, killed or came to a limit goes on where it was, and finds what one finds that was not; so
//! does one whose states do not fit into memory.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use mpcal_tests::text;
use serde_json::Value;

/// Half a million states.
const MODEL: &str = r#"---- MODULE long ----
EXTENDS Naturals
(*
--mpcal Long {
  variable sum = 0;
  process (worker \in 1..3)
  variables rounds = 0, seen = 0;
  {
    look:
      while (rounds < 8) {
        seen := (sum + self) % 3;
        add:
          sum := (sum + seen) % 5;
          rounds := rounds + 1;
      };
  }
}
*)
Unfinished == \E p \in 1..3 : pc[p] # "Done"
====
"#;

fn command(directory: &Path, more: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mpcal"));
    command.args(["verify", "--message-format", "json", "--checkpoint", "kept", "long.tla"]);
    if !more.contains(&"--threads") {
        command.args(["--threads", "2"]);
    }
    command.args(more).current_dir(directory).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// What it finds, without what depends on the time and on which of several ways was found first.
fn found(command: &mut Command) -> (Option<i32>, [Value; 4]) {
    let output = command.output().expect("the command runs");
    let said: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|e| panic!("{e}: {}", text(&output)));
    let length = said["behaviour"].as_array().map_or(0, Vec::len).into();
    (output.status.code(), [said["error"].clone(), said["distinct"].clone(), said["complete"].clone(), length])
}

/// Sends a signal to a search once it has written a checkpoint, and gives its exit code. It is held up most of the time, or it would
/// end before the first one is due.
fn interrupt(mut command: Command, checkpoint: &Path, signal: &str) -> Option<i32> {
    let _ = fs::remove_file(checkpoint);
    let mut child = command.spawn().expect("the command runs");
    let id = child.id().to_string();
    let send = |signal: &str| _ = Command::new("kill").args([signal, &id]).status().expect("`kill` runs");
    while child.try_wait().expect("it is there").is_none() {
        send("-STOP");
        thread::sleep(Duration::from_millis(300));
        let is_kept = checkpoint.exists();
        is_kept.then_some(signal).into_iter().chain(["-CONT"]).for_each(send);
        if is_kept {
            break;
        }
        thread::sleep(Duration::from_millis(10));
    }
    child.wait_with_output().expect("it ends").status.code()
}

#[test]
fn a_search_goes_on_where_it_was() {
    goes_on(&[]);
}

/// There is never so little room, but some, so that there are several files.
#[test]
fn so_does_one_that_has_no_room_in_memory() {
    goes_on(&["--memory", "1kB"]);
}

fn goes_on(more: &[&str]) {
    let command = |directory: &Path, also: &[&str]| command(directory, &[more, also].concat());
    let directory = tempfile::tempdir().expect("a directory can be made");
    let path = |name: &str| directory.path().join(name);
    fs::write(path("long.tla"), MODEL).expect("it can be written");
    fs::write(path("long.cfg"), "SPECIFICATION Spec\n").expect("it can be written");
    // A search that takes long keeps something.
    let anew = |mut command: Command| {
        let _ = fs::remove_file(path("kept"));
        found(&mut command)
    };
    let whole = anew(self::command(directory.path(), &[]));
    assert_eq!((whole.0, &whole.1[0]), (Some(0), &Value::Null), "{whole:?}");
    assert_eq!(anew(command(directory.path(), &["--threads", "1"])), whole);

    // Nothing is overwritten by mistake.
    fs::write(path("kept"), "ten hours of work").expect("it can be written");
    let output = command(directory.path(), &[]).output().expect("the command runs");
    assert!(output.status.code() == Some(1) && text(&output).contains("add `--resume`"), "{}", text(&output));
    fs::remove_file(path("kept")).expect("it is there");

    // At a limit, again and again.
    let limited = found(&mut command(directory.path(), &["--max-states", "20000"]));
    assert_eq!((limited.0, &limited.1[2]), (Some(0), &Value::Bool(false)), "{limited:?}");
    let further = found(&mut command(directory.path(), &["--max-states", "40000", "--resume"]));
    assert!(further.1[1].as_u64() > limited.1[1].as_u64(), "{further:?}");
    assert_eq!(found(&mut command(directory.path(), &["--resume"])), whole);

    // Ctrl-C and kill -9, when something is kept.
    for (signal, code) in [("-INT", Some(130)), ("-KILL", None)] {
        // On a busy machine the signal may come too late.
        let mut endings = (0..5).map(|_| interrupt(command(directory.path(), &[]), &path("kept"), signal));
        assert!(endings.any(|ending| ending == code), "{signal} never ended the search");
        assert_eq!(found(&mut command(directory.path(), &["--resume"])), whole, "{signal}");
    }

    // What is damaged, or of another model, is not believed.
    let kept = fs::read(path("kept")).expect("it is there");
    for at in (0..kept.len()).step_by(kept.len() / 7) {
        let mut damaged = kept.clone();
        damaged[at] ^= 4;
        fs::write(path("kept"), &damaged).expect("it can be written");
        let output = command(directory.path(), &["--resume"]).output().expect("the command runs");
        assert!(output.status.code() == Some(1) && text(&output).contains("cannot resume"), "{at}: {}", text(&output));
    }
    // Blocks begin with their length and a hash. Without the last one, all that is left is as it was written.
    let (mut last, mut next) = (0, 0);
    while next < kept.len() {
        let length = kept[next..][..8].try_into().expect("there are 8 bytes");
        (last, next) = (next, next + 16 + u64::from_le_bytes(length) as usize);
    }
    fs::write(path("kept"), &kept[..last]).expect("it can be written");
    let output = command(directory.path(), &["--resume"]).output().expect("the command runs");
    assert!(output.status.code() == Some(1) && text(&output).contains("cannot resume"), "{}", text(&output));
    fs::write(path("kept"), &kept).expect("it can be written");
    fs::write(path("long.cfg"), "SPECIFICATION Spec\nINVARIANT Unfinished\n").expect("it can be written");
    let output = command(directory.path(), &["--resume"]).output().expect("the command runs");
    assert!(text(&output).contains("another configuration"), "{}", text(&output));

    // What is wrong is as near, wherever the states are that lead there.
    let (code, wrong) = anew(self::command(directory.path(), &[]));
    assert!(code == Some(1) && wrong[3].as_u64() > Some(40), "{wrong:?}");
    assert_eq!(anew(command(directory.path(), &[])).1[3], wrong[3]);
}
