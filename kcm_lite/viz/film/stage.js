// The stage: chips lie in places, messages fly between them. It knows nothing of time.

// What a screen reader says of a pod's colour.
const STATES = {
  unscheduled: "pending, no node yet",
  pending: "pending",
  running: "running, not ready",
  ready: "ready",
  terminating: "terminating",
  failed: "failed",
};

const DEEP = 3; // pixels inside a box where a message begins and ends

// Every picture of a run: before its first beat, and after each one.
function picturesOf(run) {
  let picture = new Map();
  const apply = (changes) => {
    picture = new Map(picture);
    for (const [kind, ...rest] of changes) {
      if (kind === "drop") picture.delete(rest[0]);
      else if (kind === "mark") picture.set(`mark ${rest[0]}`, { mark: rest[0], tone: rest[1] });
      else {
        const [place, id, text, tone] = rest;
        if (picture.get(id)?.place !== place) picture.delete(id); // it joins the end of the line
        picture.set(id, { place, text, tone });
      }
    }
    return picture;
  };
  return [apply(run.start), ...run.beats.map((beat) => apply(beat.changes ?? []))];
}

function makeStage(stage) {
  const [ground, sky] = ["ground", "sky"].map((name) => stage.querySelector(`.kcm-${name}`));
  const chips = new Map();
  const places = new Map([...stage.querySelectorAll("[data-place]")].map((el) => [el.dataset.place, el]));
  const find = (name) => places.get(name) ?? chips.get(name);
  const ease = (p) => (p < 0.5 ? 2 * p * p : 1 - (2 - 2 * p) ** 2 / 2);
  let air = [];

  function chip(id, { text, tone }) {
    if (!chips.has(id)) {
      const el = document.createElement("span");
      el.append(document.createElement("span"));
      chips.set(id, el);
    }
    const el = chips.get(id);
    const old = el.firstChild.textContent;
    el.firstChild.textContent = text;
    el.className = `kcm-chip kcm-${tone}`;
    if (tone in STATES) {
      el.classList.add("kcm-pod");
      el.setAttribute("role", "img");
      el.setAttribute("aria-label", `pod with image ${text}, ${STATES[tone]}`);
    } else if (old && old !== text) el.animate?.({ backgroundColor: ["var(--kcm-accent)", "transparent"] }, 900);
    return el;
  }

  // Show a picture. A chip that stays keeps its element, so that its colour can fade.
  function paint(picture) {
    const content = new Map();
    places.forEach((el) => delete el.dataset.mark);
    for (const [id, { mark, place, ...rest }] of picture) {
      if (mark) find(mark).dataset.mark = rest.tone;
      else content.set(place, [...(content.get(place) ?? []), chip(id, rest)]);
    }
    for (const [id, el] of chips)
      if (!picture.has(id)) {
        el.remove();
        chips.delete(id);
      }
    for (const [name, wanted] of content) {
      const holder = find(name).querySelector(":scope > .kcm-chips") ?? find(name);
      const first = chips.has(name) ? 1 : 0; // a row begins with its own text
      wanted.forEach((el, i) => {
        const there = holder.children[i + first] ?? null;
        if (there !== el) holder.insertBefore(el, there);
      });
    }
  }

  function box(name) {
    const [outer, inner] = [stage, find(name)].map((el) => el.getBoundingClientRect());
    const [x, y] = [inner.left - outer.left, inner.top - outer.top];
    return { x: [x, x + inner.width], y: [y, y + inner.height] };
  }

  const middle = ([from, to]) => (from + to) / 2;

  // From one box to another along one axis: in the middle of what they share, or from edge to edge.
  function span(a, b) {
    const shared = [Math.max(a[0], b[0]), Math.min(a[1], b[1])];
    if (shared[0] <= shared[1]) return [middle(shared), middle(shared)];
    return a[1] < b[0] ? [a[1] - DEEP, b[0] + DEEP] : [a[0] + DEEP, b[1] - DEEP];
  }

  // The legs of a way, each from edge to edge: upright or level where it can be.
  function legs(way) {
    const boxes = way.map(box);
    return boxes.slice(1).map((to, i) => {
      const [[x1, x2], [y1, y2]] = [span(boxes[i].x, to.x), span(boxes[i].y, to.y)];
      return [x1, y1, x2, y2];
    });
  }

  function line(kind, [x1, y1, x2, y2]) {
    const el = document.createElementNS("http://www.w3.org/2000/svg", "line");
    el.setAttribute("class", kind);
    for (const [name, value] of Object.entries({ x1, y1, x2, y2 })) el.setAttribute(name, value);
    return el;
  }

  // Draw the lines that are always there, anew after a change of size.
  function wire() {
    const pairs = stage.dataset.wires?.split(", ").map((pair) => pair.split(" ")) ?? [];
    ground.replaceChildren(...pairs.map((pair) => line("kcm-wire", legs(pair)[0])));
  }

  // Put messages at the beginning of their ways; `move` moves them.
  function launch(flights) {
    air.forEach(({ message, lines }) => [message, ...lines].forEach((el) => el.remove()));
    air = flights.map(([way, label, tone = ""]) => {
      const message = document.createElement("span");
      message.className = `kcm-message kcm-${tone || "ask"}`;
      message.textContent = label;
      message.setAttribute("aria-hidden", "true");
      for (const el of chips.values()) // what flies is not at its old place any more
        if (el.firstChild.textContent === label && find(way[0]).contains(el)) el.classList.add("kcm-flying");
      const parts = legs(way);
      const lines = parts.map((leg) => line(`kcm-way kcm-${tone || "ask"}`, leg));
      stage.append(message);
      sky.append(...lines);
      return { way, parts, lines, message, width: message.offsetWidth, height: message.offsetHeight };
    });
  }

  // Move the messages to a part of their way: 0 at the sender, 1 at the receiver, 2 gone.
  function move(part) {
    places.forEach((el) => el.classList.remove("kcm-on"));
    for (const { way, parts, lines, message, width, height } of air) {
      const leg = Math.min(Math.floor(part * parts.length), parts.length - 1);
      const [x1, y1, x2, y2] = parts[leg];
      const p = ease(Math.min(1, part * parts.length - leg));
      const x = Math.max(0, Math.min(stage.clientWidth - width, x1 + (x2 - x1) * p - width / 2));
      message.style.transform = `translate(${x}px, ${y1 + (y2 - y1) * p - height / 2}px)`;
      const glow = Math.max(0, 2 - part);
      message.style.opacity = Math.min(1, part * parts.length * 5, glow);
      lines.forEach((el, i) => (el.style.opacity = i <= leg ? glow : 0));
      if (part < 2) way.slice(0, leg + (p > 0.9 ? 2 : 1)).forEach((name) => find(name).classList.add("kcm-on"));
    }
  }

  return { paint, wire, launch, move };
}
