//! The layout of `mpcal-build --help`, which lists the commands under several headings.
//!
//! clap has only one heading for subcommands, so each group is rendered as a command of its own.

use clap::Command;
use clap::builder::StyledStr;

/// Each heading, with the names of its commands.
const GROUPS: [(&str, &[&str]); 5] = [
    (
        "Modelling commands",
        &["init", "check", "watch", "explain", "fmt", "convert"],
    ),
    (
        "Checking commands",
        &[
            "verify",
            "prove",
            "walk",
            "explore",
            "tlc",
            "as-tlc",
            "explain-trace",
        ],
    ),
    ("Translation commands", &["pluscal", "tla", "rust", "types"]),
    ("Deployment commands", &["run", "trace", "diff"]),
    ("Editor and shell commands", &["lsp", "completions", "man"]),
];

/// Makes the help of `tool` list its subcommands by group.
pub(super) fn group_commands(tool: Command) -> Command {
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n\n".to_owned();
    for (heading, names) in GROUPS {
        template += &format!("{}\n", render_group(&tool, heading, names).ansi());
    }

    let header = tool.get_styles().get_header();
    template += &format!("{header}Options:{header:#}\n{{options}}{{after-help}}");
    tool.help_template(template)
}

fn render_group(tool: &Command, heading: &'static str, names: &[&'static str]) -> StyledStr {
    // A command is missing if its feature is disabled.
    let commands = names.iter().filter_map(|&name| {
        let about = tool.find_subcommand(name)?.get_about()?;
        Some(Command::new(name).about(about.clone()))
    });

    Command::new(heading)
        .subcommands(commands)
        .subcommand_help_heading(heading)
        .disable_help_flag(true)
        .disable_help_subcommand(true)
        .help_template("{all-args}")
        .render_help()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::group_commands;
    use crate::cli::Cli;

    #[test]
    fn each_command_is_listed_once() {
        let help = group_commands(Cli::command()).render_help().to_string();
        for command in Cli::command().get_subcommands() {
            let entry = format!("\n  {} ", command.get_name());
            assert_eq!(help.matches(&entry).count(), 1, "{entry} in\n{help}");
        }
    }

    #[test]
    fn each_flag_of_verify_has_a_heading() {
        let tool = Cli::command();
        for argument in tool.find_subcommand("verify").unwrap().get_arguments() {
            let has_heading = argument.get_help_heading().is_some();
            assert_eq!(
                has_heading,
                !argument.is_positional(),
                "{}",
                argument.get_id()
            );
        }
    }
}
