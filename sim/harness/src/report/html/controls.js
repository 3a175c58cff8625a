// The page's header, toolbar and keyboard shortcuts.
"use strict";

const data = JSON.parse(document.getElementById("data").textContent);
const byId = (id) => document.getElementById(id);
const view = { everything: false, operation: "" };
const pictures = [];
for (const run of data.runs) pictures.push(new Picture(run, pictures[0]));
const ZOOM = [1, 2, 4, 7, 11, 14, 17, 20, 24];
let zoom = 5;
let current;
let matches = [];

// Creates an element with a sentence, whose backticks enclose code.
function sentence(name, attributes, text) {
  const told = element(name, attributes);
  text.split("`").forEach((part, nth) => {
    pictures[0].say(nth % 2 ? told.appendChild(element("code")) : told, part);
  });
  return told;
}

function explain(summary, { found, system }) {
  const { consequence, evidence, steps, versions, remedies, notes } = data.finding;
  const verdict = element("strong", {}, found ? `${found.rule} is broken` : "All rules held");
  summary.append(element("p", { class: "of" }, verdict, ` in ${system}`), sentence("h1", {}, consequence));
  if (evidence) summary.append(element("pre", {}, evidence));
  if (steps.length > 0) summary.append(element("ol", {}, ...steps.map((step) => sentence("li", {}, step))));
  if (versions.length > 0) {
    const [heading, ...lines] = versions;
    summary.append(sentence("p", {}, `The ${heading}:`), element("ul", {}, ...lines.map((line) => sentence("li", {}, line))));
  }
  if (remedies.length > 0) summary.append(element("p", {}, element("strong", {}, "How to fix it")));
  summary.append(...remedies.map((remedy) => sentence("p", {}, remedy)));
  if (notes.length > 0) summary.append(sentence("p", { class: "of" }, notes.join(" ")));
  summary.append(...data.caveats.map((text) => element("p", { class: "note" }, `note: ${text}`)));
}

function summarise() {
  const { trace, omitted } = data.runs[0];
  const summary = byId("summary");
  summary.className = trace.found ? "broken" : "holds";
  // A sweep's page already has the finding and the caveats.
  if (!frameElement?.classList.contains("explained")) explain(summary, trace);
  if (omitted > 0) {
    summary.append(element("p", { class: "note" }, `note: ${omitted} repeated messages are omitted; the JSON trace has them`));
  }
  if (trace.told.length) {
    const plan = element("pre", {}, countLines(trace.told).join("\n"));
    summary.append(element("details", { id: "plan" }, element("summary", {}, "Plan"), plan));
  }
}

function show() {
  for (const picture of pictures) picture.show(view);
  byId("story").setAttribute("aria-pressed", !view.everything);
  byId("all").setAttribute("aria-pressed", view.everything);
  search();
}

function lines() {
  return pictures.flatMap((picture) => picture.shown.map((line) => line.row));
}

function go(row, block = "nearest") {
  if (!row) return;
  current?.setAttribute("tabindex", "-1");
  current = row;
  row.setAttribute("tabindex", "0");
  row.focus({ preventScroll: true });
  row.scrollIntoView({ block });
}

function step(by) {
  const all = lines();
  const here = all.indexOf(current);
  go(all[Math.max(0, Math.min(all.length - 1, here + by))]);
}

function goToViolation() {
  go(pictures[0].shown.find((line) => line.kind === "found")?.row, "center");
}

// Scrolls to the violation, or to the first difference between two runs.
function begin() {
  for (const { frame, heads, shown, parting } of pictures) {
    const first = parting?.row;
    const last = shown.find((line) => line.kind === "found")?.row;
    (last ?? shown[0]?.row)?.setAttribute("tabindex", "0");
    if (first) frame.scrollTop = first.offsetTop - 120;
    else if (last) frame.scrollTop = last.offsetTop + last.offsetHeight + heads.offsetHeight - frame.clientHeight + 8;
  }
}

// Moves to the next event that is evidence for the finding.
function goToGround() {
  const grounds = lines().filter((row) => row.line.ground);
  go(grounds[(grounds.indexOf(current) + 1) % grounds.length], "center");
}

function search() {
  const wanted = byId("search").value.trim().toLowerCase();
  const all = lines();
  matches = [];
  for (const row of all) {
    const isMatch = wanted !== "" && textOf(row.line, row).includes(wanted);
    row.classList.toggle("match", isMatch);
    if (isMatch) matches.push(row);
  }
  byId("runs").classList.toggle("searching", wanted !== "" && matches.length > 0);
  byId("matches").textContent = wanted === "" ? "" : `${matches.length} of ${all.length} lines`;
}

function textOf({ event, message }, row) {
  const more = event ? JSON.stringify(event) : message ? JSON.stringify(message) : "";
  return `${row.textContent} ${more}`.toLowerCase();
}

function nextMatch(by) {
  if (matches.length === 0) return;
  const here = matches.indexOf(current);
  go(matches[(here + by + matches.length) % matches.length], "center");
}

function zoomTo(level) {
  zoom = Math.max(0, Math.min(ZOOM.length - 1, level));
  document.documentElement.style.setProperty("--text", `${ZOOM[zoom]}px`);
  document.documentElement.classList.toggle("far", ZOOM[zoom] < 9);
  const { frame } = pictures[0];
  const where = frame.scrollTop / frame.scrollHeight;
  pictures.forEach((picture) => picture.fit());
  frame.scrollTop = where * frame.scrollHeight;
}

// The details of the selected line.
const card = byId("card");
let isKept = false;

function tell(row, keeps = false) {
  const { line, picture: { trace } } = row;
  const facts = [];
  const add = (name, value) => {
    if (value === null || value === undefined || value === "" || value.length === 0) return;
    const isData = typeof value === "object";
    const shown = isData ? element("pre", {}, JSON.stringify(value, null, 1)) : String(value);
    facts.push(element("dt", {}, name), element("dd", {}, shown));
  };
  const time = (place) => `${timeOf(trace, place[0])}${trace.clock === "steps" ? "" : " ms"}`;
  if (line.event) {
    add("event", line.event.kind);
    add("time", time(line.place));
    add("host", line.host);
    add("text", line.event.text);
    add("fields", line.event.fields);
  } else if (line.message) {
    const { from, to, label, sent, arrives, fate, cause, bytes, data: text, operations } = line.message;
    add("message", label);
    add("from, to", `${from} → ${to}`);
    add("sent", time(sent));
    add("arrives", arrives.map(time).join(" and "));
    add("delivery", cause ? `${fate}: ${cause}` : fate);
    add("operations", operations.join(", "));
    add("bytes", bytes || "");
    add("data", text);
  } else if (line.log) {
    add("log", line.log.level);
    add("time", time(line.place));
    add("host", line.host);
    add("text", line.log.text);
    add("spans", line.log.spans?.join("\n"));
  } else if (line.fault) {
    add("fault", line.fault.text);
    add("hosts", line.fault.hosts.join(", "));
    add("from", time(line.fault.begins));
    add("until", line.fault.ends ? time(line.fault.ends) : "the end");
  } else {
    add("rule", trace.found.rule);
    add("statement", trace.found.statement);
    add("finding", trace.found.explanation);
  }
  card.replaceChildren(element("dl", {}, ...facts));
  card.hidden = false;
  isKept = keeps;
  const isLow = row.getBoundingClientRect().top > innerHeight * 0.55;
  card.classList.toggle("above", isLow);
}

function close() {
  card.hidden = true;
  isKept = false;
}

const rowOf = (event) => event.target.closest?.("tbody tr");

byId("runs").append(...pictures.map((picture) => picture.root));
byId("runs").classList.toggle("pair", pictures.length > 1);
byId("runs").addEventListener("mouseover", (event) => {
  const row = rowOf(event);
  if (row && !isKept) tell(row);
  else if (!row && !isKept) close();
});
byId("runs").addEventListener("mouseleave", () => isKept || close());
byId("runs").addEventListener("click", (event) => {
  const row = rowOf(event);
  if (!row) return;
  go(row);
  tell(row, true);
});
byId("runs").addEventListener("focusin", (event) => {
  const row = rowOf(event);
  if (row && row.matches(":focus-visible")) tell(row, isKept);
});
byId("story").addEventListener("click", () => showEverything(false));
byId("all").addEventListener("click", () => showEverything(true));
byId("smaller").addEventListener("click", () => zoomTo(zoom - 1));
byId("larger").addEventListener("click", () => zoomTo(zoom + 1));
byId("violation").addEventListener("click", () => goToViolation());
byId("search").addEventListener("input", search);
byId("operation").addEventListener("change", (event) => showOperation(event.target.value));

function showEverything(everything) {
  const kept = current?.line;
  view.everything = everything;
  show();
  if (kept?.row.isConnected) go(kept.row, "center");
}

function showOperation(operation) {
  const kept = current?.line;
  view.operation = operation;
  byId("operation").value = operation;
  show();
  if (kept?.row.isConnected) go(kept.row, "center");
}

const KEYS = {
  ArrowDown: () => step(1),
  ArrowUp: () => step(-1),
  j: () => step(1),
  k: () => step(-1),
  Home: () => step(-Infinity),
  End: () => step(Infinity),
  PageDown: () => step(15),
  PageUp: () => step(-15),
  Enter: () => current && tell(current, true),
  Escape: () => (isKept || !card.hidden ? close() : view.operation && showOperation("")),
  v: () => goToViolation(),
  e: () => goToGround(),
  a: () => showEverything(!view.everything),
  o: () => showOperation(view.operation ? "" : current?.line.operations[0] ?? ""),
  "/": () => byId("search").focus(),
  n: () => nextMatch(1),
  p: () => nextMatch(-1),
  "+": () => zoomTo(zoom + 1),
  "-": () => zoomTo(zoom - 1),
  "0": () => zoomTo(5),
};

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const isTyping = event.target.matches("input, select, textarea");
  if (isTyping) {
    if (event.key === "Escape") event.target.blur();
    if (event.key === "Enter") nextMatch(1);
    return;
  }
  if (event.key === "Enter" && event.target.matches("button, summary")) return;
  const act = KEYS[event.key];
  if (!act) return;
  event.preventDefault();
  act();
});

// Dragging the lanes pans the timeline; text stays selectable.
document.addEventListener("pointerdown", (down) => {
  const frame = down.target.closest?.("svg") && down.target.closest(".frame");
  if (!frame || down.button !== 0) return;
  const [left, top] = [frame.scrollLeft + down.clientX, frame.scrollTop + down.clientY];
  const move = (event) => frame.scrollTo(left - event.clientX, top - event.clientY);
  addEventListener("pointermove", move);
  addEventListener("pointerup", () => removeEventListener("pointermove", move), { once: true });
});

summarise();
const counts = pictures.map((picture) => picture.lines.length);
byId("all").textContent = `All (${Math.max(...counts)})`;
byId("story").parentElement.hidden = pictures.every((picture) => picture.isWhole);
const operations = [...new Set(pictures.flatMap((picture) => [...picture.operations.keys()]))];
byId("operations").hidden = operations.length < 2;
byId("operation").append(
  element("option", { value: "" }, "all"),
  ...operations.map((id) => element("option", { value: id }, id)),
);
byId("violation").hidden = !data.runs[0].trace.found;
show();
begin();

let width = innerWidth;
addEventListener("resize", () => {
  if (innerWidth === width) return;
  width = innerWidth;
  pictures.forEach((picture) => picture.fit());
});
// Printing changes the line breaks and removes scrolling.
addEventListener("beforeprint", () => {
  document.documentElement.classList.add("paper");
  pictures.forEach((picture) => picture.fit());
});
addEventListener("afterprint", () => {
  document.documentElement.classList.remove("paper");
  pictures.forEach((picture) => picture.fit());
});
document.documentElement.dataset.ready = "yes";
