//! The heading, labels and tooltips of the state graph.

use holdover::report::Page;
use holdover_model::check::{Graph, Outlook, State, Step, Verdict};

/// Maximum characters per line of a step label.
const LETTERS_MAX: usize = 24;
/// Maximum characters per line of the heading.
const HEADING_LETTERS_MAX: usize = 110;
/// Approximate character widths in common fonts. Digits and capitals are wider.
const LETTER_WIDTH: f64 = 6.6;
const DIGIT_WIDTH: f64 = 7.8;
/// Maximum width of the heading.
pub(super) const HEADING_WIDTH: f64 = 726.0;

/// The text of a step, in lines.
pub(super) fn text(graph: &Graph, step: &Step, is_short: bool) -> Vec<String> {
    let mut lines = Vec::new();
    if !is_short {
        lines.push(step.actor.clone());
        lines.extend(wrap(&step.action, LETTERS_MAX));
    }
    if !graph.leads_down(step) {
        lines.push(format!("→ state {}", step.to));
    }
    lines
}

/// A step's tooltip, with the events that it emits.
pub(super) fn describe_step(step: &Step) -> String {
    let events = step.events.iter().map(|event| format!("\n* {event}"));
    format!("{step}{}", events.collect::<String>())
}

/// The label of a violating state. Other states get a placeholder as wide as three digits.
pub(super) fn label(state: &State) -> String {
    match &state.outlook {
        Outlook::Broken(violation) | Outlook::Stuck(violation) => {
            format!("✕ {}", violation.invariant)
        }
        _ => "000".into(),
    }
}

/// The lines of the heading.
pub(super) fn heading(verdict: &Verdict, graph: &Graph, is_crowded: bool) -> Vec<String> {
    let design = &verdict.design;
    let states = graph.states_unbroken();
    let (name, shows) = match &verdict.counterexample {
        Some(found) => {
            let steps = found.steps.len();
            let rest = if graph.is_whole {
                format!("The graph shows all {states} states up to that depth.")
            } else {
                "The branches are the alternatives to each step.".into()
            };
            let way = format!("The red path is the shortest counterexample ({steps} steps).");
            let why = &found.violation.explanation;
            (
                format!("{design}: {} is broken", found.violation.invariant),
                format!("{why}.\n{way} {rest}"),
            )
        }
        None => (
            format!("{design}: complete state space"),
            format!(
                "All {states} states and their transitions, with the initial state at the top."
            ),
        ),
    };
    let point = if is_crowded {
        "Crowded rows label only one path; hover over an edge to see its step."
    } else {
        "Hover over a step to see its events."
    };
    let within = format!("Bounds: {}. {point}", graph.bounds);
    let caption = shows.lines().chain([&*within]).flat_map(|line| wrap(line, HEADING_LETTERS_MAX));
    [name].into_iter().chain(caption).collect()
}

/// Estimates the rendered width of a string.
pub(super) fn text_width(text: &str) -> f64 {
    let is_wide = |letter: char| letter.is_ascii_digit() || letter.is_uppercase() || letter == '✕';
    text.chars().map(|letter| if is_wide(letter) { DIGIT_WIDTH } else { LETTER_WIDTH }).sum()
}

fn wrap(text: &str, letters_max: usize) -> Vec<String> {
    let column = Page { columns: letters_max, ..Page::default() };
    column.paragraph("", text).lines().map(str::to_owned).collect()
}
