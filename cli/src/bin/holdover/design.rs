//! `holdover design`: design files, from templates or from observation, and their reference.

use std::path::{Path, PathBuf};

use holdover_cli::note;
use holdover_events::text::one_line;
use holdover_model::design::cost::{Cost, Effort};
use holdover_model::design::explain::{Explanation, explain, explain_all};
use holdover_model::design::setting::SettingId;
use holdover_model::design::{Design, NAMED, TEMPLATES, sections, template};

use crate::given::Written;
use crate::{Problem, Verdict, system_file};

/// Print the design that your system shows, a template or a built-in design, or explain the settings.
#[derive(clap::Args)]
#[command(after_help = "\
Examples:
  holdover design --from holdover.toml   print the design that experiments observe
  holdover design                        list every setting and its values
  holdover design --explain fence.check  explain a setting, with real-world examples
  holdover design --template redis-lock  print a commented file to start from
  holdover design highest-seen           print a design, including defaults")]
pub(crate) struct Arguments {
    /// Design to print: a built-in name or a .toml file.
    #[arg(value_name = "NAME|FILE", conflicts_with = "explain")]
    design: Option<String>,
    /// Explain a setting, such as `fence.check` (or just `check`).
    #[arg(long, value_name = "SETTING")]
    explain: Option<String>,
    /// Print a commented design file for a common kind of system. Without a name, list them.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["design", "explain"])]
    #[expect(clippy::option_option, reason = "this is how clap declares an optional value")]
    template: Option<Option<String>>,
    /// Stage takeovers and retries on a system file, and print its design. Each setting is marked as
    /// observed or assumed.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["design", "explain", "template"])]
    from: Option<PathBuf>,
    /// Print JSON instead of text.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<Verdict, Problem> {
    if let Some(file) = &arguments.from {
        return observe(file, arguments.json);
    }
    let (text, json) = match (&arguments.explain, &arguments.design) {
        (Some(setting), _) => {
            let explanation = explain(setting).map_err(|error| format!("--explain: {error}"))?;
            (explanation.to_string(), serde_json::to_string_pretty(&explanation)?)
        }
        (None, Some(name)) => {
            let written = Written::read("NAME", name)?;
            let mut text = written.design.to_toml_in_full();
            written.warn_of_failures();
            for (key, entries) in
                [("open-points", written.open_points()), ("failures", written.failures())]
            {
                if !entries.is_empty() {
                    text = format!("{key} = {}\n{text}", toml::Value::from(entries));
                }
            }
            (text, serde_json::to_string_pretty(&written.design)?)
        }
        (None, None) => match &arguments.template {
            Some(Some(name)) => {
                let text = template(name).map_err(|error| format!("--template: {error}"))?;
                (text.to_owned(), serde_json::to_string_pretty(&Design::from_toml(name, text)?)?)
            }
            Some(None) => {
                let names: Vec<_> = TEMPLATES.iter().map(|(name, _)| *name).collect();
                (names.join("\n"), serde_json::to_string_pretty(&names)?)
            }
            None => {
                let all: Vec<Explanation> = explain_all().collect();
                (vocabulary(&all), serde_json::to_string_pretty(&all)?)
            }
        },
    };
    crate::say(if arguments.json { &json } else { text.trim_end() });
    Ok(Verdict::Holds)
}

/// Succeeds even if the code has failed, because the design says so and `check` then fails.
fn observe(file: &Path, is_json: bool) -> Result<Verdict, Problem> {
    let observed = system_file::observe_design(file)?;
    let entry =
        |setting: SettingId| Some((setting.to_string(), observed.evidence(setting)?.into()));
    let evidence: serde_json::Map<_, _> = SettingId::all().filter_map(entry).collect();
    if is_json {
        let object = serde_json::json!({
            "design": observed.design(),
            "evidence": evidence,
            "code_failures": observed.failures(),
            "open_points": observed.open_points(),
            "gaps": observed.gaps(),
        });
        crate::say(&serde_json::to_string_pretty(&object)?);
    } else {
        crate::say(observed.to_toml().trim_end());
    }
    for gap in observed.gaps().iter().chain(&observed.open_points()) {
        note(&one_line(&format!("warning: {gap}")));
    }
    for failure in observed.failures() {
        note(&one_line(&format!("The code has failed. {failure}")));
    }
    if !observed.failures().is_empty() {
        note(
            "For a full report, run `holdover sweep --depth quick` or `holdover accept --checklist NAME`",
        );
    }
    let total = SettingId::all().filter(|setting| !setting.is_claim()).count();
    note(&format!(
        "observed {} of {total} settings, and assumed the others. Next: save the design, and run `holdover check` on it",
        evidence.len()
    ));
    Ok(Verdict::Holds)
}

/// Lists the settings by section, the default costs and the built-in designs.
fn vocabulary(all: &[Explanation]) -> String {
    let width = all.iter().map(|one| one.setting.len()).max().unwrap_or(0);
    let mut lines = Vec::new();
    for section in sections() {
        let meaning = section.meaning.split_whitespace().collect::<Vec<_>>().join(" ");
        lines.push(format!("[{}]  {meaning}", section.name));
        for one in all.iter().filter(|one| one.section == section.name) {
            let values: Vec<_> = one.values.iter().map(|value| value.name).collect();
            let or = if one.listable.is_empty() { "" } else { ", or a list" };
            lines.push(format!("  {:width$}  {}{or}", one.setting, values.join(", ")));
        }
        lines.push(String::new());
    }
    lines.push("The first value of each setting is its default.\n".into());
    lines.push(format!(
        "In a design file, `fixed` lists the settings or sections that `repair` must not change, \
         and [cost] sets the cost of changing a setting, from 1 to {}. The default costs are:",
        Cost::MAX
    ));
    lines.extend(Effort::ALL.map(|effort| format!("  {}  {}", effort.cost(), effort.meaning())));
    let names: Vec<_> = NAMED.iter().map(|(name, _)| *name).collect();
    lines.push(format!("\nBuilt-in designs:\n{}", names.join(", ")));
    lines.join("\n")
}
