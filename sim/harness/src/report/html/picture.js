// Draws one run: a lane per host, beside a table of entries.
"use strict";

const SVG = "http://www.w3.org/2000/svg";
const LANE = { most: 104, least: 26 };
const BAND = 15;
const GROUNDS = 30;

function element(name, attributes = {}, ...children) {
  const made = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (value !== undefined && value !== false) made.setAttribute(key, value === true ? "" : value);
  }
  made.append(...children);
  return made;
}

// Operations get well-separated hues in order of appearance.
const hue = (nth) => (nth * 137.5 + 205) % 360;

class Picture {
  constructor({ trace, heading, differs }, other) {
    Object.assign(this, { trace, differs }, linesOf(trace, trace.found ? undefined : other?.lines));
    this.isSecond = other !== undefined;
    const ids = [...new Set(this.lines.flatMap((line) => line.operations))];
    this.operations = new Map(ids.map((id, nth) => [id, nth]));
    this.cut = cutter(trace, this.operations);
    const grounds = (trace.found?.rests_on ?? []).map((place) => trace.events[place]);
    this.concerned = new Set(grounds.flatMap((event) => event.operations));
    const isTold = ({ resource }) => grounds.some((event) => JSON.stringify(event.fields).includes(resource));
    this.tenures = trace.tenures.filter(isTold);
    this.heads = element("div", { class: "heads", "aria-hidden": "true" });
    this.svg = document.createElementNS(SVG, "svg");
    this.svg.setAttribute("aria-hidden", "true");
    this.body = element("tbody", { role: "rowgroup" });
    const label = heading ?? "Timeline";
    // The CSS layout hides table semantics from some screen readers, so the roles are explicit.
    const column = (name) => element("th", { scope: "col", role: "columnheader" }, name);
    const columns = ["Time", "Host", "Entry"].map(column);
    const head = element("thead", { class: "unseen", role: "rowgroup" }, element("tr", { role: "row" }, ...columns));
    this.table = element("table", { role: "table" }, element("caption", { class: "unseen" }, label), head, this.body);
    this.sheet = element("div", { class: "sheet" }, this.svg, this.table);
    this.frame = element("div", { class: "frame" }, this.heads, this.sheet);
    this.root = element("section", { class: "run", "aria-label": label });
    if (heading) this.root.append(element("h2", {}, heading));
    this.root.append(this.frame);
  }

  colour(id) {
    return `hsl(${hue(this.operations.get(id))} var(--vivid))`;
  }

  // An entry with several operations takes the colour of the one involved in the finding.
  colourOf(operations, otherwise) {
    const id = operations.find((one) => this.concerned.has(one)) ?? operations[0];
    return id === undefined ? otherwise : this.colour(id);
  }

  // Builds the visible rows, then draws the lanes beside them.
  show({ everything, operation }) {
    const isShown = (line) => {
      if (line.kind === "found") return true;
      if (operation) return line.operations.includes(operation) || line.kind === "fault" || line.kind === "over";
      return everything || line.matters || line.isNear;
    };
    this.shown = this.lines.filter(isShown);
    // The filtered view hides the leases on other resources.
    const hasFew = !everything && this.tenures.length > 0;
    this.bands = bandsOf(hasFew ? this.tenures : this.trace.tenures);
    const seen = new Set(this.shown.flatMap(({ host, message, fault }) => [host, message?.to, ...fault?.hosts ?? []]));
    this.hosts = this.trace.hosts.filter((host) => seen.has(host));
    // If the first difference is hidden, mark the next visible line.
    this.parting = this.shown.find((line) => line.place[1] >= this.differs);
    this.countsRepeats = !everything && !operation;
    const rows = [];
    let before;
    const first = this.shown[0]?.place[0] ?? 0;
    const pause = Math.max((this.trace.end.at(0) - first) / 6, 20e6);
    for (const line of this.shown) {
      const passes = before === undefined ? 0 : line.place[0] - before;
      const isPause = this.trace.clock !== "steps" && passes > pause;
      line.row = this.row(line, line.place[0] !== before, isPause ? passes : 0);
      before = line.place[0];
      rows.push(line.row);
    }
    // Set the widths first, so that the rows are laid out only once.
    this.measure();
    this.body.replaceChildren(...rows);
    this.draw();
  }

  row(line, isNewTime, pause) {
    const { trace } = this;
    const time = element("td", { class: "time", role: "cell" }, isNewTime ? timeOf(trace, line.place[0]) : "");
    if (pause) time.prepend(element("span", { class: "pause" }, `${durationOf(pause)} later`));
    const host = element("td", { class: "who", role: "cell" }, line.kind === "found" ? "" : line.host);
    const what = element("td", { class: "what", role: "cell" });
    const row = element("tr", { class: line.kind, role: "row", tabindex: "-1" }, time, host, what);
    if (pause) row.classList.add("after-pause");
    if (line.matters) row.classList.add("matters");
    if (line.ground) row.classList.add("ground");
    if (line === this.parting) {
      row.classList.add("differs");
      what.append(element("strong", { class: "mark" }, "first difference"), " ");
    }
    row.line = line;
    row.picture = this;
    switch (line.kind) {
      case "event":
        this.say(what, wordsOf(line.event));
        break;
      case "message": {
        const { to, label, bytes, fate, cause } = line.message;
        what.append(element("span", { class: "to" }, `→ ${to}: `));
        // Messages that share a packet have their kinds listed in one label.
        this.say(what, (line.remark === undefined ? countLines(label.split(", ")).join(", ") : label) || `${bytes} bytes`);
        const became = { late: "late", held: "held back", doubled: "duplicated", lost: "lost" }[fate];
        if (became) {
          const why = cause ? `: ${cause}` : "";
          what.append(" ", element("span", { class: `fate ${fate}` }, became + why));
        }
        if (line.remark) what.append(element("span", { class: "repeats" }, ` (${line.remark})`));
        break;
      }
      case "log": {
        const { level, spans = [], text } = line.log;
        what.append(element("span", { class: `level ${level}` }, level), " ");
        this.say(what, [...spans, text].join(" › "));
        break;
      }
      case "fault":
        what.append(element("strong", {}, "fault "), line.fault.text);
        break;
      case "over":
        what.append(`ended: ${line.fault.text}`);
        break;
      case "found":
        what.append(element("strong", {}, `✗ ${trace.found.rule}`));
        // The page's heading states only the first run's finding.
        if (this.isSecond) this.say(what, ` ${trace.found.explanation}`);
    }
    if (line.repeats && this.countsRepeats) {
      const until = `${timeOf(trace, line.until)}${trace.clock === "steps" ? "" : " ms"}`;
      what.append(element("span", { class: "repeats" }, ` (${line.repeats} times, until ${until})`));
    }
    return row;
  }

  // Appends text with each operation id in its colour.
  say(what, text) {
    let plain = "";
    for (const piece of this.cut(text)) {
      if (piece.operation === undefined) {
        plain += piece.text;
        continue;
      }
      const style = `color: ${this.colour(piece.operation)}`;
      what.append(plain, element("span", { class: "id", style, title: piece.operation }, piece.text));
      plain = "";
    }
    what.append(plain);
  }

  // Gives the lanes the width that they need, up to half of the frame.
  measure() {
    const { hosts, bands, trace } = this;
    const width = this.frame.clientWidth;
    const bandsWidth = bands.length * BAND + (bands.length ? 8 : 0);
    const grounds = trace.found?.rests_on.length ? GROUNDS : 10;
    const room = width * (width < 700 ? 0.42 : 0.5) - bandsWidth - grounds;
    const lane = Math.max(LANE.least, Math.min(LANE.most, room / Math.max(1, hosts.length)));
    const isNarrow = lane < 76;
    const lanes = lane * hosts.length;
    const time = width < 700 ? 52 : 74;
    this.frame.style.setProperty("--time", `${time}px`);
    this.frame.style.setProperty("--lanes", `${lanes + bandsWidth + grounds}px`);
    this.frame.classList.toggle("narrow", isNarrow);
    this.frame.classList.toggle("slim", width < 900);
    const x = new Map(hosts.map((host, nth) => [host, (nth + 0.5) * lane]));
    Object.assign(this, { x, lane, lanes, bandsWidth, grounds, isNarrow });
    this.drawHeads(x, lane, lanes, time);
  }

  // Draws lanes, arrows, spans and bands, aligned with the rows.
  draw() {
    const { hosts, bands, trace, shown, x, lane, lanes, bandsWidth, grounds, isNarrow } = this;
    const height = this.table.offsetHeight + 6;
    this.svg.setAttribute("width", lanes + bandsWidth + grounds);
    this.svg.setAttribute("height", height);
    this.svg.replaceChildren();
    const draw = (name, attributes, text) => {
      const made = document.createElementNS(SVG, name);
      for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
      if (text !== undefined) made.textContent = text;
      this.svg.append(made);
      return made;
    };

    const tops = shown.map((line) => line.row.offsetTop);
    const heights = shown.map((line) => line.row.offsetHeight);
    const middles = tops.map((top, nth) => top + Math.min(heights[nth], 24) / 2);
    const orders = shown.map((line) => line.place[1]);
    // A position without its own row lies between two rows.
    const between = ([, order]) => {
      let [low, high] = [0, orders.length];
      while (low < high) {
        const middle = (low + high) >> 1;
        if (orders[middle] > order) high = middle; else low = middle + 1;
      }
      return low;
    };
    const at = (place) => {
      const next = between(place);
      const isLine = next > 0 && orders[next - 1] === place[1];
      return isLine ? middles[next - 1] : tops[next] ?? height;
    };

    for (const host of hosts) {
      draw("line", { class: "life", x1: x.get(host), x2: x.get(host), y1: 0, y2: height });
    }
    for (const fault of trace.faults) {
      if (fault.effect === "message") continue;
      const top = at(fault.begins);
      const bottom = fault.ends ? at(fault.ends) : height;
      for (const host of fault.hosts.filter((host) => x.has(host))) {
        const [left, wide] = [x.get(host) - lane / 2 + 3, lane - 6];
        const rest = { x: left, y: top, width: wide, height: Math.max(4, bottom - top), rx: 3 };
        draw("rect", { class: `span ${fault.effect}`, ...rest });
        if (!isNarrow && bottom - top > 34) {
          for (let y = top + 12; y < bottom - 8; y += 380) {
            draw("text", { class: "span-name", x: x.get(host), y }, EFFECTS[fault.effect]);
          }
        }
      }
    }
    bands.forEach((band, nth) => {
      const left = lanes + 6 + nth * BAND;
      for (const tenure of band.tenures) {
        const [top, bottom] = [at(tenure.begins), tenure.ends ? at(tenure.ends) : height];
        const tall = Math.max(2, bottom - top - 1);
        const fill = tenure.holder ? `hsl(${hue(tenure.epoch + 2)} var(--soft))` : "var(--sealed)";
        draw("rect", { class: `tenure ${tenure.kind}`, x: left, y: top, width: BAND - 2, height: tall, fill });
        const name = tenure.holder ? `${tenure.holder} ${tenure.epoch}` : "none";
        const text = tall > name.length * 6 + 6 ? name : tall > 12 && tenure.holder ? `${tenure.epoch}` : "";
        const turned = text.length > 2;
        const [middle, start] = [left + BAND / 2 - 1, top + (turned ? 5 : 11)];
        draw("text", {
          class: turned ? "tenure-name turned" : "tenure-name", x: middle, y: start,
          ...(turned ? { transform: `rotate(90 ${middle} ${start})` } : {}),
        }, text);
      }
    });

    shown.forEach((line, nth) => {
      if (line.kind === "message") this.drawMessage(draw, line, middles[nth], x, at);
    });
    shown.forEach((line, nth) => {
      const centre = x.get(line.host);
      if (line.kind === "log" && centre !== undefined) {
        draw("rect", { class: `level ${line.log.level}`, x: centre - 3, y: middles[nth] - 3, width: 6, height: 6 });
      }
      if (line.kind === "event" && centre !== undefined) {
        const colour = this.colourOf(line.operations, "var(--ink)");
        const size = line.ground ? 6 : line.matters ? 4.5 : 3;
        draw("circle", { class: "event", cx: centre, cy: middles[nth], r: size, fill: colour });
      }
    });
    this.drawGrounds(draw, middles, x, lanes + bandsWidth);
  }

  drawHeads(x, lane, lanes, time) {
    const heads = [];
    const clock = this.trace.clock === "steps" ? "" : "ms, not to scale";
    heads.push(element("span", { class: "clock", style: `width: ${time}px` }, clock));
    for (const [host, centre] of x) {
      const style = `left: ${time + centre}px; max-width: ${Math.max(lane - 4, 90)}px`;
      heads.push(element("span", { class: "head", style }, host));
    }
    this.bands.forEach((band, nth) => {
      const style = `left: ${time + lanes + 6 + nth * BAND + BAND / 2}px`;
      heads.push(element("span", { class: "head of-band", style, title: band.title }, band.name));
    });
    this.heads.replaceChildren(...heads);
  }

  drawMessage(draw, { message, matters, operations }, top, x, at) {
    const [from, to] = [x.get(message.from), x.get(message.to)];
    if (from === undefined || to === undefined) return;
    const stroke = this.colourOf(operations, "var(--quiet)");
    const way = `way ${message.fate}${matters ? "" : " faint"}`;
    const head = (tipX, tipY, fromX, fromY) => {
      const angle = Math.atan2(tipY - fromY, tipX - fromX);
      const wing = (by) => `${tipX - 8 * Math.cos(angle + by)},${tipY - 8 * Math.sin(angle + by)}`;
      const points = `${tipX},${tipY} ${wing(0.42)} ${wing(-0.42)}`;
      draw("polygon", { class: `${way} tip`, points, fill: stroke });
    };
    const side = Math.sign(to - from);
    if (message.arrives.length === 0) {
      // The arrow stops short of its destination.
      const [endX, endY] = [to - side * this.lane * 0.4, top + 9];
      draw("line", { class: way, x1: from, y1: top, x2: endX, y2: endY, stroke });
      if (message.fate === "lost") {
        const cross = `M${endX - 5},${endY - 5}l10,10m0,-10l-10,10`;
        draw("path", { class: "cross", d: cross });
      }
      return;
    }
    for (const place of message.arrives) {
      const bottom = Math.max(at(place), top + 8);
      const tip = to - side * 2;
      draw("line", { class: way, x1: from, y1: top, x2: tip, y2: bottom, stroke });
      head(tip, bottom, from, top);
    }
  }

  // Connects the violation to its evidence.
  drawGrounds(draw, middles, x, left) {
    const end = this.shown.findIndex((line) => line.kind === "found");
    if (end < 0) return;
    const bottom = middles[end];
    this.shown.forEach((line, nth) => {
      if (!line.ground) return;
      const [top, right] = [middles[nth], left + 14];
      const centre = x.get(line.host) ?? right;
      draw("path", { class: "ground", d: `M${centre + 7},${top}H${right}V${bottom}` });
      draw("circle", { class: "ground-number", cx: right, cy: top, r: 8 });
      draw("text", { class: "ground-name", x: right, y: top + 3.5 }, line.ground);
    });
    draw("path", { class: "ground", d: `M0,${bottom}H${left + GROUNDS}` });
    const centre = x.get(this.trace.found.host ?? this.lastHost());
    if (centre !== undefined) {
      draw("circle", { class: "broken", cx: centre, cy: bottom, r: 9 });
      draw("path", { class: "broken-cross", d: `M${centre - 4},${bottom - 4}l8,8m0,-8l-8,8` });
    }
  }

  // Redraws after a resize or zoom.
  fit() {
    this.measure();
    this.draw();
  }

  lastHost() {
    const last = this.trace.found.rests_on.at(-1);
    return last === undefined ? undefined : this.trace.events[last].host;
  }
}

// Arranges leases and fences in columns without overlaps.
function bandsOf(tenures) {
  const bands = [];
  for (const tenure of tenures) {
    const isFree = (band) => {
      const last = band.tenures.at(-1);
      return band.kind === tenure.kind && band.resource === tenure.resource
        && last.ends && last.ends[1] <= tenure.begins[1];
    };
    const band = bands.find(isFree);
    if (band) {
      band.tenures.push(tenure);
      continue;
    }
    const { kind, resource } = tenure;
    const title = kind === "lease" ? `lease holder of ${resource}` : `holder admitted by the fence of ${resource}`;
    bands.push({ kind, resource, name: kind, title, tenures: [tenure] });
  }
  const resources = [...new Set(bands.map((band) => band.resource))];
  if (resources.length > 1) {
    // The first band of each resource names it.
    for (const resource of resources) {
      const first = bands.find((band) => band.resource === resource);
      first.name = `${resource.split("/").at(-1)}: ${first.kind}`;
    }
  }
  const rank = (band) => resources.indexOf(band.resource) * 2 + (band.kind === "fence" ? 1 : 0);
  return bands.sort((one, other) => rank(one) - rank(other));
}
