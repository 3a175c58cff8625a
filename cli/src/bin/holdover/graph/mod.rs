//! `check --graph`: the state graph as SVG.
//!
//! States are arranged in rows by depth. Step labels have their own rows in between, so that no
//! edge crosses a state or a label. One path runs straight down on the left: the counterexample, if
//! there is one. In crowded rows only that path is labelled, and the other steps have tooltips.

mod layout;
mod words;

use std::fmt::{self, Write};

use holdover_harness::report::markup::escaped;
use holdover_model::check::{Graph, Outlook, State, Step, Verdict};

use layout::Cell;
use words::{HEADING_WIDTH, describe_step, heading, label, text, text_width};

/// The largest state space that is drawn in full.
pub(crate) const STATES_MAX: usize = 300;

/// The most labels in one row of a full graph. A counterexample graph labels every step.
const STEPS_IN_WORDS_MAX: usize = 9;
const LINE_HEIGHT: f64 = 14.0;
const HEADING_LINE_HEIGHT: f64 = 18.0;
/// Vertical space above and below a row of labels.
const ABOVE_TEXT: f64 = 26.0;
const BELOW_TEXT: f64 = 22.0;
const STATE_HEIGHT: f64 = 22.0;
const MARGIN: f64 = 24.0;
const LEGEND_HEIGHT: f64 = 30.0;
/// Actor hues in degrees. Red is reserved for violations.
const HUES: [u32; 8] = [28, 215, 140, 285, 185, 55, 250, 320];

/// Renders a graph as an SVG document.
pub(crate) fn svg(verdict: &Verdict, graph: &Graph) -> String {
    Picture::new(graph).draw(verdict).expect("writing to a string cannot fail")
}

struct Picture<'a> {
    graph: &'a Graph,
    /// The text of each step, in lines; the first one is the actor.
    texts: Vec<Vec<String>>,
    /// The cells of the states, followed by those of the steps.
    centres: Vec<f64>,
    widths: Vec<f64>,
    /// Actors in colour order. Empty if every step is labelled.
    actors: Vec<&'a str>,
    /// The upper edge of each row, and of the space below the last.
    tops: Vec<f64>,
}

impl<'a> Picture<'a> {
    fn new(graph: &'a Graph) -> Self {
        let run = straight_run(graph);
        let crowded = crowded(graph);
        let steps = graph.steps.iter().enumerate();
        let texts: Vec<_> =
            steps.map(|(n, step)| text(graph, step, crowded[n] && !run[n])).collect();
        let mut is_on_run = vec![false; graph.states.len()];
        for (step, _) in graph.steps.iter().zip(&run).filter(|(_, is_on_run)| **is_on_run) {
            is_on_run[step.from] = true;
            is_on_run[step.to] = true;
        }
        let states = graph.states.iter().zip(is_on_run).map(|(state, is_pinned)| Cell {
            row: 2 * state.depth,
            width: text_width(&label(state)) + 16.0,
            is_pinned,
        });
        let steps =
            graph.steps.iter().zip(&texts).zip(run).map(|((step, lines), is_pinned)| Cell {
                row: 2 * graph.states[step.from].depth + 1,
                width: lines.iter().map(|line| text_width(line)).fold(0.0, f64::max),
                is_pinned,
            });
        let cells: Vec<_> = states.chain(steps).collect();
        let links = graph.steps.iter().enumerate().flat_map(|(index, step)| {
            let text = graph.states.len() + index;
            let down = graph.leads_down(step).then_some((text, step.to));
            [(step.from, text)].into_iter().chain(down)
        });
        let mut centres = layout::place(&cells, &links.collect::<Vec<_>>());
        let left = cells.iter().zip(&centres).map(|(cell, centre)| centre - cell.width / 2.0);
        let left = left.fold(f64::INFINITY, f64::min);
        for centre in &mut centres {
            *centre += MARGIN - left;
        }
        let rows = cells.iter().map(|cell| cell.row + 1).max().unwrap_or(0);
        let mut lines_max = vec![0; rows + 1];
        for (cell, lines) in cells[graph.states.len()..].iter().zip(&texts) {
            lines_max[cell.row] = lines.len().max(lines_max[cell.row]);
        }
        let mut tops = vec![0.0];
        for row in 0..rows {
            let height = match row % 2 {
                0 => STATE_HEIGHT + ABOVE_TEXT,
                _ => text_height(lines_max[row]) + BELOW_TEXT,
            };
            tops.push(tops[row] + height);
        }
        let widths = cells.iter().map(|cell| cell.width).collect();
        let mut actors = Vec::new();
        if crowded.contains(&true) {
            actors.extend(graph.steps.iter().map(|step| &*step.actor));
            actors.sort_unstable();
            actors.dedup();
        }
        Self { graph, texts, centres, widths, actors, tops }
    }

    fn draw(&self, verdict: &Verdict) -> Result<String, fmt::Error> {
        let heading = heading(verdict, self.graph, !self.actors.is_empty());
        let right =
            self.centres.iter().zip(&self.widths).map(|(centre, width)| centre + width / 2.0);
        let width = (right.fold(0.0, f64::max) + MARGIN).max(HEADING_WIDTH + 2.0 * MARGIN);
        let legends = if self.actors.is_empty() { 1.0 } else { 2.0 };
        let below_heading = MARGIN + times(heading.len(), HEADING_LINE_HEIGHT);
        let top = below_heading + legends * LEGEND_HEIGHT + 18.0;
        let height = top + self.tops[self.tops.len() - 1] + MARGIN;
        let title = escaped(&heading[0]);
        let mut out = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width:.0}\" height=\"{height:.0}\" \
             viewBox=\"0 0 {width:.0} {height:.0}\" role=\"img\" aria-label=\"{title}\">\n\
             <title>{title}</title>\n<style>\n{}</style>\n\
             <rect class=\"ground\" width=\"100%\" height=\"100%\"/>\n",
            include_str!("style.css"),
        );
        for (number, line) in heading.iter().enumerate() {
            let class = if number == 0 { "name" } else { "says" };
            let y = MARGIN + times(number, HEADING_LINE_HEIGHT) + 6.0;
            write_text(&mut out, class, (MARGIN, y), line)?;
        }
        self.legend(&mut out, below_heading + 14.0)?;
        writeln!(out, "<g transform=\"translate(0 {top:.0})\">")?;
        // Draw the counterexample last, so that it is on top.
        for is_taken in [false, true] {
            for (index, step) in self.graph.steps.iter().enumerate() {
                if step.is_taken == is_taken {
                    self.step(&mut out, index, step)?;
                }
            }
        }
        for (index, state) in self.graph.states.iter().enumerate() {
            self.state(&mut out, index, state)?;
        }
        out.push_str("</g>\n</svg>\n");
        Ok(out)
    }

    /// Draws a legend of the symbols that occur.
    fn legend(&self, out: &mut String, y: f64) -> fmt::Result {
        let states = &self.graph.states;
        let occurs = |class: &str| states.iter().any(|state| class_of(state) == class);
        let mut x = MARGIN;
        for (class, sign, meaning) in [
            ("steps", "7", "numbered state"),
            ("nothing", "7", "terminal state"),
            ("unknown", "7", "successors not shown"),
            ("broken", "✕", "invariant violated"),
        ] {
            if occurs(class) {
                state_sign(out, class, sign, (x + 11.0, y), 22.0)?;
                write_text(out, "says", (x + 28.0, y + 4.0), meaning)?;
                x += 48.0 + 1.1 * text_width(meaning);
            }
        }
        x = MARGIN;
        let y = y + LEGEND_HEIGHT;
        for (number, actor) in self.actors.iter().enumerate() {
            let hue = hue(number);
            writeln!(out, "<g class=\"step\"{hue}><path d=\"M{x} {y}h22\"/></g>")?;
            write_text(out, "says", (x + 28.0, y + 4.0), actor)?;
            x += 48.0 + 1.1 * text_width(actor);
        }
        Ok(())
    }

    fn step(&self, out: &mut String, index: usize, step: &Step) -> fmt::Result {
        let cell = self.graph.states.len() + index;
        let row = 2 * self.graph.states[step.from].depth;
        let (from, x) = (self.centres[step.from], self.centres[cell]);
        let (start, top) = (self.tops[row] + STATE_HEIGHT, self.tops[row + 1]);
        let bottom = top + text_height(self.texts[index].len());
        let breaks = matches!(self.graph.states[step.to].outlook, Outlook::Broken(_));
        let class = match (step.is_taken, breaks) {
            (true, _) => "step taken",
            (false, true) => "step breaks",
            (false, false) => "step",
        };
        let hue = self.actors.iter().position(|actor| *actor == step.actor).map(hue);
        let hue = hue.filter(|_| !step.is_taken && !breaks).unwrap_or_default();
        writeln!(
            out,
            "<g class=\"{class}\"{hue}><title>{}</title>",
            escaped(&describe_step(step))
        )?;
        let mut line = curve((from, start), (x, top - 2.0));
        if self.graph.leads_down(step) {
            let bottom = if self.texts[index].is_empty() { top - 2.0 } else { bottom };
            // Continue straight down past taller labels in the row.
            let end = self.tops[row + 2];
            let beside = end - BELOW_TEXT;
            write!(line, "M{x:.1} {bottom:.1}V{beside:.1}")?;
            line.push_str(&curve((x, beside), (self.centres[step.to], end - 1.0)));
        }
        // A wide, invisible copy of the edge is easier to hover over.
        writeln!(out, "<path class=\"near\" d=\"{line}\"/><path d=\"{line}\"/>")?;
        for (number, line) in self.texts[index].iter().enumerate() {
            let class = if *line == step.actor { "who" } else { "what" };
            let y = top + times(number, LINE_HEIGHT) + 11.0;
            write_text(out, class, (x, y), line)?;
        }
        writeln!(out, "</g>")
    }

    fn state(&self, out: &mut String, index: usize, state: &State) -> fmt::Result {
        let (x, y) = (self.centres[index], self.tops[2 * state.depth] + STATE_HEIGHT / 2.0);
        let tooltip = match &state.outlook {
            Outlook::Broken(violation) | Outlook::Stuck(violation) => violation.to_string(),
            _ => format!("state {index}, depth {}", state.depth),
        };
        writeln!(out, "<g><title>{}</title>", escaped(&tooltip))?;
        let label = match &state.outlook {
            Outlook::Broken(_) | Outlook::Stuck(_) => label(state),
            _ => index.to_string(),
        };
        state_sign(out, class_of(state), &label, (x, y), self.widths[index])?;
        writeln!(out, "</g>")
    }
}

fn state_sign(
    out: &mut String,
    class: &str,
    label: &str,
    (x, y): (f64, f64),
    width: f64,
) -> fmt::Result {
    let (left, top) = (x - width / 2.0, y - STATE_HEIGHT / 2.0);
    writeln!(
        out,
        "<rect class=\"state {class}\" x=\"{left:.1}\" y=\"{top:.1}\" width=\"{width:.1}\" \
         height=\"{STATE_HEIGHT}\" rx=\"11\"/>",
    )?;
    write_text(out, &format!("number {class}"), (x, y + 4.0), label)
}

fn write_text(out: &mut String, class: &str, (x, y): (f64, f64), text: &str) -> fmt::Result {
    let text = escaped(text);
    writeln!(out, "<text class=\"{class}\" x=\"{x:.1}\" y=\"{y:.1}\">{text}</text>")
}

/// The height of a label, including descenders.
fn text_height(lines: usize) -> f64 {
    times(lines, LINE_HEIGHT) + 5.0
}

#[expect(clippy::cast_precision_loss, reason = "line counts are small")]
fn times(count: usize, length: f64) -> f64 {
    count as f64 * length
}

fn curve((x, y): (f64, f64), (to_x, to_y): (f64, f64)) -> String {
    let middle = f64::midpoint(y, to_y);
    format!("M{x:.1} {y:.1}C{x:.1} {middle:.1} {to_x:.1} {middle:.1} {to_x:.1} {to_y:.1}")
}

/// The colour of an actor's steps.
fn hue(actor: usize) -> String {
    format!(" style=\"--step: hsl({} var(--vivid))\"", HUES[actor % HUES.len()])
}

/// Marks the steps whose row is too crowded for labels.
fn crowded(graph: &Graph) -> Vec<bool> {
    let depth = |step: &Step| graph.states[step.from].depth;
    let mut steps = vec![0; graph.steps.iter().map(|step| depth(step) + 1).max().unwrap_or(0)];
    for step in &graph.steps {
        steps[depth(step)] += 1;
    }
    let is_crowded = |step| graph.is_whole && steps[depth(step)] > STEPS_IN_WORDS_MAX;
    graph.steps.iter().map(is_crowded).collect()
}

/// Marks the path drawn straight down: the counterexample, or else one complete run.
fn straight_run(graph: &Graph) -> Vec<bool> {
    let mut run: Vec<bool> = graph.steps.iter().map(|step| step.is_taken).collect();
    if !run.contains(&true) {
        let mut at = 0;
        while let Some(next) =
            graph.steps.iter().position(|step| step.from == at && graph.leads_down(step))
        {
            run[next] = true;
            at = graph.steps[next].to;
        }
    }
    run
}

fn class_of(state: &State) -> &'static str {
    match state.outlook {
        Outlook::Steps => "steps",
        Outlook::Nothing => "nothing",
        Outlook::Unknown => "unknown",
        Outlook::Broken(_) | Outlook::Stuck(_) => "broken",
    }
}
