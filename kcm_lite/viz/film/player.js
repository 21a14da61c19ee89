// The film's time: play, pause, the slider, links to a moment, and what is said.

const calm = matchMedia("(prefers-reduced-motion: reduce)");
const AFTERGLOW = 0.3; // seconds for which a message stays after it has arrived

function clockText(t) {
  if (t < 60) return `${t.toFixed(3)} s`;
  return `${Math.floor(t / 60)} min ${String(Math.floor(t % 60)).padStart(2, "0")} s`;
}

function makePlayer(root) {
  const $ = (name) => root.querySelector(`.kcm-${name}`);
  const { runs, invite, linked } = JSON.parse($("data").textContent);
  const stage = makeStage($("stage"));
  const parts = explainParts($("stage"));
  const [slider, button, say, live, clock, speed] = ["time", "play", "say", "live", "clock", "speed"].map($);
  const choices = [...root.querySelectorAll(".kcm-runs [data-run]")];
  // In a scene that shows code, the picture must change together with the sentence.
  const immediate = "immediate" in $("stage").dataset;
  let run, pictures, starts, total;
  let at = 0; // seconds of the film
  let stop = null; // where it will stop; null while it stands
  let last, shown, painted, spoken;

  function load(id) {
    run = runs.find((each) => each.id === id) ?? runs[0];
    pictures = picturesOf(run);
    total = 0;
    starts = run.beats.map(({ hold }) => (total += hold) - hold);
    slider.max = total;
    shown = painted = undefined;
    for (const each of choices) {
      each.setAttribute("aria-pressed", each.dataset.run === run.id);
      each.removeAttribute("data-hint");
    }
    $("steps")?.replaceChildren(...run.beats.map(stepOf));
    $("jumps").replaceChildren(...[...new Set(run.beats.map(({ label }) => label))].filter(Boolean).map(jumpTo));
  }

  // A button for the key steps with one label. Pressing it again goes to the next of them.
  function jumpTo(label) {
    const jump = Object.assign(document.createElement("button"), { type: "button", textContent: label });
    const steps = [...run.beats.keys()].filter((k) => run.beats[k].label === label);
    jump.addEventListener("click", () => goTo(steps[at > 0 ? (steps.indexOf(current()) + 1) % steps.length : 0]));
    return jump;
  }

  // A line of the transcript: it leads to its moment.
  function stepOf(beat, k) {
    const [line, jump] = ["li", "button"].map((tag) => document.createElement(tag));
    jump.type = "button";
    jump.textContent = beat.say;
    jump.addEventListener("click", () => goTo(k));
    line.append(`${clockText(beat.t)} `, jump);
    return line;
  }

  const current = () => Math.max(0, starts.findLastIndex((start) => start <= at + 1e-6));
  const endOf = (k) => starts[k] + run.beats[k].hold - 0.01;

  // Draw the film at its moment. Who wants no motion sees a message half-way and its effect.
  function draw(still = calm.matches) {
    const k = current();
    const beat = run.beats[k];
    const flights = beat.flights ?? [];
    const local = Math.max(0, at - starts[k]);
    const travel = flights.length ? Math.max(0.7, beat.hold * 0.6) : 0.01;
    const begun = at > 0 || stop !== null;
    const picture = pictures[begun && (still || immediate || local >= travel) ? k + 1 : k];
    if (picture !== painted) stage.paint((painted = picture));
    if (shown !== beat) stage.launch(begun ? flights : []);
    shown = begun ? beat : undefined;
    stage.move(still ? 0.5 : local < travel ? local / travel : 1 + (local - travel) / AFTERGLOW);
    const before = immediate ? beat.t : run.beats[k - 1]?.t ?? 0;
    const passed = still ? 1 : Math.min(1, local / (flights.length ? 0.3 : beat.hold * 0.8));
    clock.textContent = clockText(before + (beat.t - before) * passed);
    say.textContent = begun ? beat.say : invite;
    slider.value = at;
    for (const jump of $("jumps").children) jump.setAttribute("aria-current", begun && jump.textContent === beat.label);
    slider.setAttribute("aria-valuetext", `${clockText(beat.t)}: ${beat.say}`);
    root.querySelectorAll(".kcm-steps li").forEach((line, i) => line.toggleAttribute("data-now", i === k));
  }

  function seek(moment) {
    pause();
    at = Math.max(0, Math.min(total - 0.01, moment));
    draw();
    remember();
  }

  // For a button. The slider announces its own value.
  function goTo(k) {
    seek(endOf(k));
    announce();
  }

  function frame(now) {
    if (stop === null) return;
    at += (Math.min(100, now - (last ?? now)) / 1000) * speed.value;
    last = now;
    if (at < stop) requestAnimationFrame(frame);
    else {
      const ended = stop === total;
      at = stop - 0.01;
      pause();
      if (ended) suggest();
      else remember();
    }
    draw();
    announce();
  }

  // At the end, point to what could be tried next.
  function suggest() {
    const next = choices[choices.findIndex((each) => each.dataset.run === run.id) + 1];
    next?.setAttribute("data-hint", "");
  }

  // Not every message: a screen reader needs longer for a sentence than the film.
  function announce() {
    const { say: words } = run.beats[current()];
    const now = performance.now();
    if (stop !== null && now - (spoken ?? -1e9) < 6000) return;
    spoken = now;
    live.textContent = words;
  }

  function play(until = total) {
    if (at >= total - 0.02) at = 0;
    const stood = stop === null;
    [stop, last] = [until, undefined];
    root.dataset.playing = "";
    button.setAttribute("aria-label", "Pause");
    if (stood) requestAnimationFrame(frame);
  }

  function pause() {
    stop = null;
    delete root.dataset.playing;
    button.setAttribute("aria-label", "Play");
  }

  // One beat on: with its motion, or at once for who wants none.
  function step(by) {
    const k = Math.max(0, Math.min(run.beats.length - 1, current() + (at > 0 ? by : 0)));
    if (calm.matches || by < 0) goTo(k);
    else {
      at = starts[k] + 0.001;
      play(starts[k] + run.beats[k].hold);
    }
  }

  // The address leads back to this moment.
  function remember() {
    if (linked) history.replaceState(null, "", `#run=${run.id}&t=${at.toFixed(2)}`);
  }

  function recall() {
    const wanted = new URLSearchParams(location.hash.slice(1));
    const known = linked && runs.some(({ id }) => id === wanted.get("run"));
    if (known) {
      load(wanted.get("run"));
      seek(Number(wanted.get("t")) || 0);
    }
    return known;
  }

  button.addEventListener("click", () => {
    if (stop === null && calm.matches) step(1);
    else if (stop === null) play();
    else seek(at);
  });
  $("back").addEventListener("click", () => step(-1));
  $("next").addEventListener("click", () => step(1));
  slider.addEventListener("input", () => seek(slider.valueAsNumber));
  slider.addEventListener("keydown", (event) => {
    const by = { ArrowRight: 1, ArrowUp: 1, ArrowLeft: -1, ArrowDown: -1 }[event.key];
    if (!by) return;
    event.preventDefault();
    seek(endOf(Math.max(0, Math.min(run.beats.length - 1, current() + (at > 0 ? by : 0)))));
  });
  root.addEventListener("keydown", (event) => {
    const by = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
    if (!by || event.altKey || event.ctrlKey || event.metaKey || !event.target.matches("button")) return;
    event.preventDefault();
    step(by);
  });
  for (const each of root.querySelectorAll("[data-run]"))
    each.addEventListener("click", () => {
      parts.close();
      load(each.dataset.run);
      at = 0;
      if (calm.matches) step(1);
      else play();
    });
  addEventListener("hashchange", recall);
  addEventListener("beforeprint", () => draw(true));
  calm.addEventListener("change", () => seek(at));
  new ResizeObserver(() => {
    stage.wire();
    shown = undefined;
    draw();
  }).observe($("stage"));

  if (!recall()) {
    load(runs[0].id);
    draw();
    if (linked && !calm.matches) new IntersectionObserver(([entry], seen) => {
      if (!entry.isIntersecting) return;
      seen.disconnect();
      if (at === 0) play();
    }, { threshold: 0.5 }).observe($("stage"));
  }
}

document.querySelectorAll(".kcm-film:not([data-ready])").forEach((root) => {
  root.dataset.ready = "";
  makePlayer(root);
});
