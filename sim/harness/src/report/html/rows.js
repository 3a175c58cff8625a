// Converts a trace to the lines of a timeline, in order.
"use strict";

// The filtered view is padded to this many lines.
const SHOWN_AT_ONCE = 30;

const EFFECTS = {
  "frozen": "frozen", "stalled": "task stalled", "throttled": "throttled", "down": "down",
  "cut-off": "partitioned", "clock-off": "clock skew", "disk-failing": "disk fault", "bad-link": "bad link",
};

// Returns the lines of a run, each marked with whether it `matters` to the finding. A passing run
// beside another is filtered `like` that one.
function linesOf(trace, like) {
  // Fill in the defaults of omitted fields.
  trace.events = trace.events.map((event) => ({ operations: [], fields: null, is_concerned: false, ...event }));
  trace.messages = trace.messages.map((message) => ({ operations: [], fate: "arrived", data: "", ...message }));
  const lines = [];
  const broken = trace.found;
  // A run with requests or programs marks its relevant entries, each with a remark.
  const marks = new Map((trace.marks ?? []).map(({ place, remark = "" }) => [place[1], remark]));
  const logs = trace.logs ?? [];
  const isMarked = Boolean(broken) && marks.size > 0;
  const grounds = new Map((broken?.rests_on ?? []).map((event, nth) => [event, nth + 1]));
  const told = new Set();
  trace.events.forEach((event, index) => {
    const matters = !broken || event.is_concerned || marks.has(event.place[1]);
    if (matters) event.operations.forEach((id) => told.add(id));
    lines.push({
      kind: "event", place: event.place, host: event.host, matters, event,
      operations: event.operations, ground: grounds.get(index),
    });
  });
  // A message that causes an event arrives on the same host at the same instant.
  const instants = new Set();
  for (const event of trace.events) {
    if (!broken || event.is_concerned) instants.add(`${event.host} ${event.place[0]}`);
  }
  const alike = like?.filter((line) => line.message && line.matters).map((line) => wayOf(line.message));
  const ways = alike && new Set(alike);
  const causes = new Map();
  for (const message of trace.messages) {
    const { fate, to, arrives, cause } = message;
    const isOdd = !["arrived", "under-way"].includes(fate);
    const isTold = message.operations.some((id) => told.has(id));
    const isFollowed = arrives.some(([at]) => instants.has(`${to} ${at}`));
    const isAlike = ways ? ways.has(wayOf(message)) : !broken;
    // A counterexample is minimal, so every delivered message is relevant.
    const isOfStory = isTold || isFollowed || trace.clock === "steps";
    const remark = isMarked ? marks.get(message.sent[1]) : undefined;
    const isRelated = isOdd || isAlike || (broken && fate !== "under-way" && isOfStory);
    const matters = isMarked ? remark !== undefined : isRelated;
    lines.push({
      kind: "message", place: message.sent, host: message.from, matters, message, remark,
      operations: message.operations,
    });
    if (cause && !causes.has(cause)) causes.set(cause, message.sent);
  }
  const output = logs.filter(({ level }) => level.startsWith("STD"));
  const lastOutput = new Set(trace.hosts.flatMap((host) => output.filter((log) => log.host === host).slice(-5)));
  for (const log of logs) {
    const isChosen = isMarked ? marks.has(log.place[1]) : lastOutput.has(log);
    const matters = !broken || ["WARN", "ERROR"].includes(log.level) || isChosen;
    lines.push({ kind: "log", place: log.place, host: log.host, matters, log, operations: [] });
  }
  for (const fault of trace.faults) {
    const line = { host: fault.hosts[0], matters: true, fault, operations: [] };
    // A fault that affects a message as it leaves is listed before it.
    const struck = causes.get(fault.text);
    const isAtOnce = struck && struck[0] === fault.begins[0] && struck[1] < fault.begins[1];
    lines.push({ ...line, kind: "fault", place: isAtOnce ? [struck[0], struck[1] - 0.5] : fault.begins });
    if (fault.ends && fault.ends[1] !== fault.begins[1]) {
      lines.push({ ...line, kind: "over", place: fault.ends });
    }
  }
  lines.sort((one, other) => one.place[1] - other.place[1]);
  markRepeats(isMarked ? lines.filter((line) => !line.message) : lines);
  if (broken) {
    lines.push({
      kind: "found", place: broken.place, host: broken.host ?? "", matters: true, operations: [],
    });
  }
  if (!isMarked) fillUp(lines);
  return { lines, isWhole: lines.every((line) => line.matters || line.isNear) };
}

const wayOf = ({ from, to, label }) => `${from} ${to} ${label}`;

// Polls and retries repeat the same entries. Shows the first with a count, until something new
// happens on one of its hosts. Evidence for the finding always keeps its own line.
function markRepeats(lines) {
  const known = new Map();
  for (const line of lines) {
    const key = repeatKey(line);
    const first = known.get(key);
    if (first) {
      first.repeats = (first.repeats ?? 1) + 1;
      first.until = line.place[0];
      first.matters ||= line.matters;
      line.isRepeated = true;
      line.matters = false;
      continue;
    }
    if (line.event || line.fault) {
      const hosts = line.fault?.hosts ?? [line.host];
      for (const [other, { host, message }] of known) {
        if (hosts.includes(host) || hosts.includes(message?.to)) known.delete(other);
      }
    }
    if (key) known.set(key, line);
  }
}

function repeatKey({ host, ground, message, event, log }) {
  if (message) return `message ${wayOf(message)} ${message.fate}`;
  if (log) return `log ${host} ${log.level} ${log.spans} ${log.text}`;
  return event && !ground ? `event ${host} ${event.text}` : undefined;
}

// Replaces consecutive identical lines of text with the first and a count.
function countLines(texts) {
  const groups = [];
  for (const text of texts) {
    if (groups.at(-1)?.text === text) groups.at(-1).count++;
    else groups.push({ text, count: 1 });
  }
  return groups.map(({ text, count }) => (count > 1 ? `${text} (${count} times)` : text));
}

// Pads a short filtered view with the neighbours of its lines.
function fillUp(lines) {
  let room = SHOWN_AT_ONCE - lines.filter((line) => line.matters).length;
  const others = lines.filter((line) => !line.isRepeated);
  const distances = new Map();
  for (const inOrder of [others, others.toReversed()]) {
    let distance = Infinity;
    for (const line of inOrder) {
      distance = line.matters ? 0 : distance + (line.kind === "event" ? 0.5 : 1);
      distances.set(line, Math.min(distance, distances.get(line) ?? Infinity));
    }
  }
  const nearest = others.filter((line) => !line.matters);
  nearest.sort((one, other) => distances.get(one) - distances.get(other));
  for (const line of nearest) {
    if (room-- <= 0) break;
    line.isNear = true;
  }
}

// Formats a time in milliseconds or steps.
function timeOf(trace, at) {
  if (trace.clock === "steps") return at === 0 ? "before" : `step ${at}`;
  return (at / 1e6).toFixed(at % 1e6 === 0 ? 0 : at < 1e8 ? 2 : 1);
}

function durationOf(ns) {
  if (ns >= 1e9) return `${+(ns / 1e9).toFixed(2)} s`;
  if (ns >= 1e6) return `${+(ns / 1e6).toFixed(ns < 1e7 ? 1 : 0)} ms`;
  return `${+(ns / 1e3).toFixed(0)} µs`;
}

// Abbreviates long resource names, ids and hashes. The returned function splits a text into pieces
// and marks those that are operation ids.
function cutter(trace, operations) {
  const short = new Map();
  for (const { resource } of trace.tenures) short.set(resource, resource.split("/").at(-1));
  for (const id of operations.keys()) {
    if (id.length > 14) short.set(id, `${id.slice(0, 9)}…`);
  }
  return (text) => text.split(/(sha256:[0-9a-f]+(?:\.{3})?|[\w/-]{4,}(?:[.:][\w/-]+)*)/).map((piece) => {
    const hash = piece.startsWith("sha256:") ? `#${piece.slice(7, 13)}` : piece;
    return { text: short.get(piece) ?? hash, operation: operations.has(piece) ? piece : undefined };
  });
}

// Formats an event's fields on one line.
function fieldsOf(fields) {
  if (fields === null || typeof fields !== "object") return String(fields ?? "");
  const value = (one) => (one !== null && typeof one === "object" ? JSON.stringify(one) : String(one));
  return Object.entries(fields).map(([name, one]) => `${name.replaceAll("_", " ")} ${value(one)}`).join(", ");
}

// Describes an event. Built-in events already have a description.
function wordsOf(event) {
  if (event.kind === "step") return event.text;
  const isShown = /^["\w]+( \{.*\}|\(.*\)|")?$/s.test(event.text);
  if (!isShown) return event.text;
  const fields = event.fields;
  const isPlain = fields === null || typeof fields !== "object";
  if (isPlain && event.text.startsWith('"')) return String(fields ?? event.text);
  return `${event.kind.replaceAll("-", " ")}${isPlain && fields === null ? "" : `: ${fieldsOf(fields)}`}`;
}
