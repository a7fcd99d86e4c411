//! A search resumes, and processes cooperate, only if they read the same data.

use std::fs;

use super::counter;

const START: &str = "verify --checkpoint saved --max-states 8 M.tla";
const RESUME: &str = "verify --checkpoint saved --resume M.tla";

#[test]
fn a_changed_file_prevents_resuming() {
    // The second expression reads the file only before the checkpoint.
    for forbidden in ["Bad", r#"IF x = 1 THEN JsonDeserialize("data") ELSE -1"#] {
        for flags in ["--threads 1", "--processes 2"] {
            let project = counter(r#"Bad == JsonDeserialize("data")"#, forbidden);
            fs::write(project.path("data"), "50").unwrap();
            project.expect(&format!("{START} {flags}"), 0, "saved a checkpoint");

            fs::write(project.path("data"), "1").unwrap();
            project.expect(&format!("{RESUME} {flags}"), 2, "the file data has changed");

            fs::write(project.path("data"), "50").unwrap();
            project.expect(&format!("{RESUME} {flags}"), 0, " 21 distinct");
        }
    }
}

#[test]
fn a_new_file_prevents_resuming_unless_the_search_wrote_it() {
    let project = counter("", r#"CSVRecords("data") - 1"#);
    project.expect(START, 0, "");
    fs::write(project.path("data"), "row").unwrap();
    project.expect(RESUME, 2, "the file data has changed");

    let project = counter(
        r#"ASSUME CSVRecords("log") = 0 => CSVWrite("header", <<>>, "log")"#,
        "-1",
    );
    project.expect(START, 0, "");
    project.expect(RESUME, 0, " 21 distinct");
}

#[test]
fn another_seed_prevents_resuming_after_a_random_choice() {
    for (forbidden, code, part) in [
        ("RandomElement(50..60)", 2, "the seed 0"),
        ("Print(x, -1)", 0, " 21 distinct"),
    ] {
        let project = counter("", forbidden);
        project.expect(START, 0, "");
        project.expect(&format!("{RESUME} --seed 1"), code, part);
    }
}

#[test]
#[cfg(unix)]
fn a_changed_variable_or_command_output_prevents_resuming() {
    let script =
        format!(r#"BAD=50 "$0" {START} --allow-commands && BAD=1 "$0" {RESUME} --allow-commands"#);
    for (text, part) in [
        ("IOEnv.BAD", "variable BAD has changed"),
        ("(IOEnv @@ <<>>).BAD", "a variable of"),
        (
            r#"IOExec(<<"sh", "-c", "printf $BAD">>).stdout"#,
            "the output of",
        ),
    ] {
        super::expect_script(
            &counter(&format!("Bad == atoi({text})"), "Bad"),
            &script,
            2,
            part,
        );
    }
}

#[test]
#[cfg(target_os = "linux")]
fn processes_compare_only_what_they_can_read() {
    // This file has another content in each process.
    for forbidden in ["Bad", r#"x + CSVRecords("/proc/self/stat")"#] {
        let project = counter(r#"Bad == -CSVRecords("/proc/self/stat")"#, forbidden);
        project.expect(
            "verify --processes 2 M.tla",
            2,
            "stat differs between the processes",
        );
    }

    counter("", "-Len(IOEnv.PATH)").expect("verify --processes 2 M.tla", 0, " 21 distinct");
}

#[test]
#[cfg(unix)]
fn only_the_variables_that_were_read_prevent_resuming() {
    let definitions =
        r"Env == IOEnv Get(name) == IF name \in DOMAIN Env THEN atoi(Env[name]) ELSE 0";
    let project = counter(
        definitions,
        r#"atoi(IOEnv.BAD) + Get("BAD") + Get("STEP" \o ToString(x))"#,
    );

    for (variables, code, part) in [
        ("x=2 OTHER=new", 0, " 21 distinct"),
        ("STEP1=1", 2, "STEP1 has changed"),
    ] {
        let script =
            format!(r#"rm -f saved; export BAD=50; x=1 "$0" {START} && {variables} "$0" {RESUME}"#);
        super::expect_script(&project, &script, code, part);
    }
}

#[test]
fn a_resumed_search_knows_the_path_to_each_state() {
    let project = counter(
        "INSTANCE TLCExt",
        r"IF Trace = [n \in 1..16 |-> [x |-> n - 1]] THEN x ELSE -1",
    );
    project.expect(START, 0, "saved a checkpoint");
    project.expect(RESUME, 1, "x = 15");
}
