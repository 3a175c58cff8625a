//! The command line itself: help, versions, suggestions, colours, widths and completions.

use std::fs;
use std::process::Command;

use super::{folder, holdover, is_refused, text};

const COMMANDS: [&str; 14] = [
    "check",
    "ablate",
    "repair",
    "rollout",
    "sweep",
    "replay",
    "accept",
    "audit",
    "design",
    "doctor",
    "zoo",
    "situations",
    "completions",
    "man",
];

#[test]
fn help_fits_and_shows_how_a_command_is_used() {
    let folder = folder();
    let whole = text(&holdover(folder.path(), &["--help"]).stdout);
    for command in COMMANDS {
        assert!(whole.contains(&format!("\n  {command} ")), "no {command} in {whole}");
        let help = text(&holdover(folder.path(), &[command, "--help"]).stdout);
        let widest = help.lines().map(|line| line.chars().count()).max();
        assert!(widest <= Some(100), "{command}: {help}");
        let has_examples =
            help.contains("\nExamples:\n  holdover ") || help.contains("\nExample:\n");
        assert!(has_examples || ["zoo", "situations"].contains(&command), "{command}: {help}");
    }
}

#[test]
fn help_starts_with_the_first_steps_and_groups_the_options() {
    let help = text(&holdover(folder().path(), &["-h"]).stdout);
    let commands = help.split_once("Commands:\n").unwrap().1.lines();
    let names = commands
        .filter(|line| !line.starts_with("   "))
        .filter_map(|line| line.split_whitespace().next());
    assert_eq!(names.take(3).collect::<Vec<_>>(), ["init", "run", "sweep"]);
    let help = text(&holdover(folder().path(), &["sweep", "-h"]).stdout);
    for (heading, flag) in
        [("Options:", "--design"), ("What to run:", "--depth"), ("Reports:", "--junit")]
    {
        assert!(
            help.split("\n\n").any(|group| group.starts_with(heading) && group.contains(flag)),
            "{help}"
        );
    }
}

#[test]
fn help_lists_every_command_that_has_a_manual_page() {
    let folder = folder();
    let help = text(&holdover(folder.path(), &["--help"]).stdout);
    holdover(folder.path(), &["man"]);
    let pages = fs::read_dir(folder.path().join("man")).unwrap();
    let pages: Vec<_> =
        pages.map(|page| page.unwrap().file_name().into_string().unwrap()).collect();
    assert!(pages.len() > COMMANDS.len(), "{pages:?}");
    for page in pages.iter().filter_map(|page| page.strip_prefix("holdover-")) {
        let command = page.trim_end_matches(".1");
        assert!(help.contains(&format!("\n  {command} ")), "no {command} in {help}");
    }
}

#[test]
fn a_typo_gets_a_suggestion() {
    let folder = folder();
    fs::write(folder.path().join("ours.toml"), "").unwrap();
    for (arguments, meant) in [
        (&["swep"][..], "'sweep'"),
        (&["sweep", "--sedes", "5"], "'--seeds'"),
        (&["check", "highest-sen"], "did you mean highest-seen?"),
        (&["check", "our.toml"], "did you mean ours.toml?"),
        (&["replay", "ous.toml"], "did you mean ours.toml?"),
        (&["sweep", "--require", "authority-restated"], "did you mean authority-restarted?"),
        (&["design", "--explain", "fence.chek"], "did you mean \"fence.check\"?"),
    ] {
        is_refused(folder.path(), arguments, &[meant]);
    }
}

#[test]
fn every_parallel_command_states_and_enforces_the_job_limit() {
    let folder = folder();
    for command in [
        &["check", "highest-seen"][..],
        &["ablate", "highest-seen"],
        &["repair", "highest-seen"],
        &["sweep"],
        &["accept"],
        &["zoo"],
    ] {
        let help = text(&holdover(folder.path(), &[command[0], "--help"]).stdout);
        assert!(help.contains("-j, --jobs <N>") && help.contains("from 1 to 1024"), "{help}");
        for flag in [["-j", "100000"], ["--jobs", "1025"], ["-t", "0"], ["--threads", "0"]] {
            let refusal = format!("--jobs {}: must be between 1 and 1024", flag[1]);
            is_refused(folder.path(), &[command, &flag].concat(), &[&refusal]);
        }
    }
    let output = holdover(folder.path(), &["sweep", "--seeds", "0..4", "-j", "1024"]);
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
}

#[test]
fn a_version_comes_with_its_commit() {
    let printed = text(&holdover(folder().path(), &["--version"]).stdout);
    let version = concat!("holdover ", env!("CARGO_PKG_VERSION"));
    let commit = printed.trim_end().strip_prefix(version).expect(&printed);
    // The commit is unknown in a build from neither a checkout nor a package.
    let is_commit = |text: &str| text.len() == 12 && text.chars().all(|c| c.is_ascii_hexdigit());
    let commit = commit.strip_prefix(" (").and_then(|commit| commit.strip_suffix(')'));
    assert!(commit.is_none_or(is_commit), "{printed}");
}

#[test]
fn a_timeline_fits_the_terminal_and_has_no_colours_in_a_file() {
    let folder = folder();
    let plan =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../seeds/highest-seen-no-stale-effect-11.toml");
    for columns in ["80", "100"] {
        let output = Command::new(env!("CARGO_BIN_EXE_holdover"))
            .args(["replay", plan])
            .current_dir(folder.path())
            .env("COLUMNS", columns)
            .output()
            .unwrap();
        let told = text(&output.stdout);
        assert!(!told.contains('\u{1b}'), "{told}");
        let widest = told.lines().map(|line| line.chars().count()).max().unwrap();
        assert!(widest <= columns.parse().unwrap(), "{widest} of {columns}:\n{told}");
        for part in ["what happened\n", "fence.advance", "timeline\n", " BROKEN "] {
            assert!(told.contains(part), "no {part:?} in {told}");
        }
    }
}

#[test]
fn completions_and_man_pages_cover_every_command() {
    let folder = folder();
    for shell in ["bash", "zsh", "fish"] {
        let script = text(&holdover(folder.path(), &["completions", shell]).stdout);
        assert!(COMMANDS.iter().all(|command| script.contains(command)), "{shell}");
    }
    assert!(holdover(folder.path(), &["man", "man1"]).status.success());
    for command in COMMANDS {
        let page = folder.path().join(format!("man1/holdover-{command}.1"));
        assert!(fs::read_to_string(page).unwrap().contains(".SH SYNOPSIS"), "{command}");
    }
}
