// @ts-check
// Continues a search in place, and follows a topic live. Without this script the same links load the next page.

/**
 * A line of the stream: progress with rendered rows, or an error.
 * @typedef {object} Line
 * @property {string} state
 * @property {string} summary
 * @property {string} next
 * @property {string} rows
 * @property {number} searched
 * @property {number} total
 * @property {string} [warning]
 * @property {boolean} [noExport]
 * @property {string} [error]
 * @property {string} [hint]
 */

/** A live list drops its oldest rows beyond this number, and any other list continues on a new page. */
const maxRows = 500;

/** With these, a 401 has no challenge, for which the browser would ask for a password instead of returning the response. */
const headers = { "X-Requested-With": "fetch" };

/**
 * @param {ReadableStream<BufferSource>} body
 * @returns {AsyncGenerator<Line>}
 */
async function* readLines(body) {
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const lines = (rest + chunk.value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) yield JSON.parse(line);
  }
}

/**
 * @param {string} message may have `code` in backquotes
 * @returns {void}
 */
function warn(message) {
  const notice = document.getElementById("search-warning");
  if (notice) notice.hidden = !message;
  const paragraph = notice?.querySelector("p");
  const sentence = message.charAt(0).toUpperCase() + message.slice(1);
  const parts = sentence.split("`");
  if (parts.length % 2 === 0) return setText(paragraph, sentence);
  if (paragraph?.textContent === parts.join("")) return;
  paragraph?.replaceChildren(...parts.map((part, i) => (i % 2 ? Object.assign(document.createElement("code"), { textContent: part }) : part)));
}

/**
 * Leaves equal text alone, which a screen reader would announce again.
 * @param {Element | null | undefined} element
 * @param {string} text
 * @returns {void}
 */
function setText(element, text) {
  if (element && element.textContent !== text) element.textContent = text;
}

/**
 * Replaces the records with the login page if a stream has ended because its session has.
 * @returns {Promise<void>}
 */
async function leaveIfLoggedOut() {
  const account = document.querySelector(".account a");
  if (!(account instanceof HTMLAnchorElement)) return;
  const response = await fetch(`${account.href}?json`, { headers }).catch(() => null);
  if (response?.status === 401) location.reload();
}

/**
 * @param {HTMLElement} list
 * @param {HTMLTableSectionElement} body
 * @returns {void}
 */
function connectList(list, body) {
  const live = "follow" in list.dataset;
  const links = list.querySelectorAll("[data-next]");
  const stop = document.getElementById("search-stop");
  const resume = document.getElementById("search-continue");
  let running = new AbortController();
  let suspended = false;
  /** @type {Line | null} */
  let latest = null;

  /**
   * Shows a state, and moves the focus from a button that it hides to the one that replaces it.
   * @param {string} state
   * @returns {void}
   */
  function setState(state) {
    const focused = document.activeElement;
    list.dataset.state = state;
    if (state !== "running") document.dispatchEvent(new CustomEvent("millrace:stream", { detail: false }));
    if (focused && (focused === stop || focused === resume)) (state === "running" ? stop : resume)?.focus();
  }

  /**
   * @param {Line} line
   * @returns {void}
   */
  function show(line) {
    body.insertAdjacentHTML(live ? "afterbegin" : "beforeend", line.rows);
    while (live && body.rows.length > maxRows) body.deleteRow(-1);
    links.forEach((link) => link.setAttribute("href", line.next));
    setText(document.getElementById("search-summary"), line.summary);
    Object.assign(list.querySelector("progress") ?? {}, { max: line.total || 1, value: line.searched });
    warn(line.warning ?? "");
    document.getElementById("search-export")?.toggleAttribute("hidden", line.noExport ?? false);
    if (live) document.dispatchEvent(new CustomEvent("millrace:stream", { detail: true }));
    latest = line;
  }

  /**
   * Keeps the list in the history entry, since Back loads the page again, with only the first rows.
   * @returns {void}
   */
  function remember() {
    if (latest) history.replaceState({ ...latest, rows: body.innerHTML, state: list.dataset.state }, "");
  }

  /**
   * Shows the list as it was left, if the user has come back to it. A reload starts afresh.
   * @returns {Line | null}
   */
  function restore() {
    const [navigation] = performance.getEntriesByType("navigation");
    const cameBack = navigation instanceof PerformanceNavigationTiming && navigation.type === "back_forward";
    /** @type {Line | null} */
    const left = cameBack ? history.state : null;
    history.replaceState(left, "");
    if (!left) return null;
    body.replaceChildren();
    show(left);
    setState(left.state);
    return left;
  }

  /** @returns {Promise<void>} */
  async function run() {
    running.abort();
    const { signal } = (running = new AbortController());
    let state = "running";
    setState(state);
    try {
      const response = await fetch(`${list.dataset.stream}${links[0]?.getAttribute("href")}&json`, { signal, headers });
      if (response.status === 401) return location.reload();
      for await (const line of response.body ? readLines(response.body) : []) {
        if (signal.aborted) return;
        if (line.error) {
          warn(`${line.error}${line.hint ? "; " + line.hint : ""}.`);
          setState("paused");
          return leaveIfLoggedOut();
        }
        show(line);
        state = line.state;
      }
    } catch {
      // Unless it was stopped, the state is still "running", which is reported below.
    }
    if (signal.aborted) return;
    if (state === "running") warn("The connection to the broker has ended. You can continue from here.");
    setState(state === "running" ? "paused" : state);
    remember();
    if (live || state === "running") leaveIfLoggedOut();
  }

  /** @returns {void} */
  function pause() {
    running.abort();
    setState("paused");
  }

  stop?.addEventListener("click", pause);
  for (const link of links) {
    link.addEventListener("click", (event) => {
      if (!live && body.rows.length >= maxRows) return;
      event.preventDefault();
      run();
    });
  }
  // A hidden tab costs the broker nothing.
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden && suspended) run();
    suspended = live && document.hidden && list.dataset.state === "running";
    if (suspended) pause();
  });
  // A change of the history during pagehide is lost, so the list is kept when the user leaves it, or it has grown.
  document.addEventListener("click", remember);
  document.addEventListener("submit", remember);
  const restored = restore();
  if (restored ? restored.state === "running" : "continue" in list.dataset) run();
}

const list = document.getElementById("records");
const body = list?.querySelector("tbody");
if (list && body) connectList(list, body);

// A null or empty key or value has no text.
for (const part of ["key", "value"]) {
  const format = document.getElementById(`field-${part}-format`);
  const text = document.getElementById(`field-${part}`);
  if (format instanceof HTMLSelectElement && text instanceof HTMLTextAreaElement) {
    const update = () => (text.disabled = format.value === "null" || format.value === "empty");
    format.addEventListener("change", update);
    update();
  }
}
