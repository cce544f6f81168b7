// @ts-check
// Optional behavior: every page works without it. It loads before the body, so that the theme applies to the first paint.
"use strict";

(() => {
  const root = document.documentElement;
  root.classList.add("script");

  /**
   * Reads a setting, or stores it. Browsers may deny the storage.
   * @param {string} name
   * @param {string} [value]
   * @returns {string}
   */
  function setting(name, value) {
    try {
      if (value !== undefined) localStorage.setItem("millrace." + name, value);
      return localStorage.getItem("millrace." + name) ?? "";
    } catch {
      return value ?? "";
    }
  }

  root.dataset.theme = setting("theme");
  let paused = setting("paused") === "yes";
  let loading = new AbortController();
  let timer = 0;

  // A page whose data is this old says so, and loses its green.
  const staleMillis = 15000;
  // A hung broker accepts a request and never responds. A working one does within its pageTimeout.
  const timeoutMillis = 20000;
  // The age counts from the start of the request, on the wall clock, which also runs while a laptop sleeps.
  let updated = Date.now() - performance.now();
  // failure is why the last update has failed, or empty.
  let failure = "";
  let streaming = false;
  // requested is when the last update began.
  let requested = 0;

  /** @returns {void} */
  function switchTheme() {
    const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    const next = (root.dataset.theme || system) === "dark" ? "light" : "dark";
    root.dataset.theme = setting("theme", next === system ? "" : next);
  }

  /**
   * Leaves equal text alone, which a screen reader would announce again.
   * @param {Element | null} element
   * @param {string} text
   * @returns {void}
   */
  function setText(element, text) {
    if (element && element.textContent !== text) element.textContent = text;
  }

  /**
   * @param {number} millis
   * @returns {string}
   */
  function duration(millis) {
    const seconds = Math.max(Math.floor(millis / 1000), 0);
    if (seconds < 120) return `${seconds} s`;
    return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
  }

  /** @returns {string} */
  function silence() {
    return `Broker ${document.getElementById("stale")?.dataset.broker}, which serves this console, has not responded since.`;
  }

  /**
   * Shows the age of the page. Only one that should update itself gets a notice when that is too high.
   * @returns {void}
   */
  function showAge() {
    const notice = document.getElementById("stale");
    if (!notice) return;
    const age = Date.now() - updated;
    const stale = age >= staleMillis;
    const button = document.querySelector("[data-pause]");
    root.toggleAttribute("data-stale", stale);
    setText(document.getElementById("age"), stale ? `Not updated for ${duration(age)}` : `Updated ${duration(age)} ago`);
    if (button instanceof HTMLElement) {
      button.dataset.state = paused ? "Paused" : stale || failure ? "Offline" : "Live";
      setText(button, button.dataset.state);
    }
    notice.hidden = !stale || !(button || streaming);
    if (notice.hidden) return;
    let cause = `${failure || silence()} Any other broker's console shows the same cluster.`;
    if (button && paused) cause = "Updates are paused.";
    else if (!failure && Date.now() - requested < 2000) cause = "It is being updated."; // as after the return to a hidden tab
    setText(notice.querySelector("span"), `It shows the state of ${new Date(updated).toISOString().slice(11, 19)} UTC. ${cause}`);
  }

  /**
   * Makes a node's content equal to that of another. It keeps the nodes that have not changed, and with them the user's selection.
   * @param {Node} old
   * @param {Node} fresh
   * @returns {void}
   */
  function patch(old, fresh) {
    const [olds, news] = [[...old.childNodes], [...fresh.childNodes]];
    while (olds.length && olds.at(-1)?.isEqualNode(news.at(-1) ?? null)) {
      olds.pop();
      news.pop();
    }
    const rest = olds.length ? (olds.at(-1)?.nextSibling ?? null) : old.firstChild;
    news.forEach((node, i) => {
      const was = olds[i];
      if (!was) old.insertBefore(node, rest);
      else if (!was.cloneNode().isEqualNode(node.cloneNode())) was.replaceWith(node);
      else if (!was.isEqualNode(node)) patch(was, node);
    });
    olds.slice(news.length).forEach((node) => node.remove());
  }

  /**
   * Updates a live element. The keyboard focus follows its link or table to another place.
   * @param {Element} old
   * @param {Element} fresh
   * @returns {void}
   */
  function replace(old, fresh) {
    const scrolled = Array.from(old.querySelectorAll(".table"), (table) => table.scrollLeft);
    const focused = old.querySelector(":focus");
    patch(old, fresh);
    old.querySelectorAll(".table").forEach((table, i) => (table.scrollLeft = scrolled[i] ?? 0));
    if (!focused || focused.isConnected) return;
    const moved = Array.from(old.querySelectorAll(focused.localName)).find((e) => e.cloneNode().isEqualNode(focused.cloneNode()));
    if (moved instanceof HTMLElement) moved.focus({ preventScroll: true });
  }

  /**
   * @param {Document} page
   * @returns {string} the ids of the live elements
   */
  function liveParts(page) {
    return Array.from(page.querySelectorAll("[data-live]"), (part) => part.id).join();
  }

  /**
   * Loads the current address again, and updates the live elements.
   * @returns {Promise<void>}
   */
  async function reload() {
    clearTimeout(timer);
    loading.abort();
    const { signal } = (loading = new AbortController());
    const began = (requested = Date.now());
    let page = document;
    try {
      const response = await fetch(location.href, { signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMillis)]) });
      // The session has ended, or what the page shows is gone.
      if (response.redirected || response.status === 403 || response.status === 404) return location.reload();
      const received = new DOMParser().parseFromString(await response.text(), "text/html");
      if (response.ok) {
        if (liveParts(received) !== liveParts(document)) return location.reload();
        for (const old of document.querySelectorAll("[data-live]")) replace(old, received.getElementById(old.id) ?? old);
        [page, updated, failure] = [received, began, ""];
      } else {
        failure = received.getElementById("problem")?.textContent || `The update has failed with the status ${response.status}.`;
      }
    } catch {
      if (signal.aborted) return;
      failure = silence();
    }
    schedule(page);
  }

  /**
   * Plans the next update. A hidden tab makes no requests.
   * @param {Document} page
   * @returns {void}
   */
  function schedule(page) {
    clearTimeout(timer);
    showAge();
    const seconds = Number(page.querySelector("main")?.dataset.refresh);
    if (seconds && !paused && !document.hidden) timer = setTimeout(reload, seconds * 1000);
  }

  /** @returns {void} */
  function resume() {
    if (!paused && !document.hidden && document.querySelector("main[data-refresh]")) reload();
    else schedule(document);
    showAge();
  }

  /**
   * Shows the values under the pointer in a chart's legend, or the latest ones again.
   * @param {PointerEvent} event
   * @returns {void}
   */
  function readChart(event) {
    const point = event.target;
    if (!(point instanceof SVGRectElement) || !point.dataset.values) return;
    const [time = "", ...values] = event.type === "pointerover" ? point.dataset.values.split("|") : [];
    const chart = point.closest(".chart");
    chart?.querySelector(".when")?.replaceChildren(time);
    chart?.querySelectorAll("b").forEach((value, i) => (value.textContent = values[i] ?? value.dataset.latest ?? ""));
  }

  document.addEventListener("DOMContentLoaded", () => {
    // Back cannot return to the response to a form, which no browser stores. This makes it open the form instead.
    if (document.querySelector("main[data-posted]")) history.replaceState(null, "", location.href);
    schedule(document);
  });
  document.addEventListener("visibilitychange", resume);
  setInterval(showAge, 500);
  // A page that follows a stream reports each line that arrives, and the end with the detail false.
  document.addEventListener("millrace:stream", (event) => {
    streaming = event instanceof CustomEvent && event.detail;
    if (streaming) updated = Date.now();
  });
  document.addEventListener("pointerover", readChart);
  document.addEventListener("pointerout", readChart);

  /**
   * Removes a preview when a field that it was calculated from changes. The server would refuse to apply it.
   * @param {Event} event
   * @returns {void}
   */
  function withdrawPreview({ target }) {
    if (!(target instanceof Element) || !target.closest('form[method="post"]') || target.closest("[data-preview]")) return;
    document.querySelectorAll("[data-preview]").forEach((part) => part.remove());
    document.querySelector("[data-no-preview]")?.removeAttribute("hidden");
  }

  document.addEventListener("input", withdrawPreview);
  document.addEventListener("change", withdrawPreview);

  document.addEventListener("click", ({ target }) => {
    if (!(target instanceof Element)) return;
    if (target.closest("[data-theme-switch]")) switchTheme();
    if (target.closest("[data-pause]")) {
      paused = setting("paused", paused ? "no" : "yes") === "yes";
      resume();
    }
  });

  document.addEventListener("input", ({ target }) => {
    if (!(target instanceof HTMLInputElement) || !target.form?.matches("[data-search]")) return;
    const address = new URL(location.href);
    address.searchParams.delete("page");
    address.searchParams.set(target.name, target.value);
    clearTimeout(timer);
    loading.abort();
    timer = setTimeout(() => {
      history.replaceState(null, "", address);
      reload();
    }, 150);
  });

  document.addEventListener("keydown", (event) => {
    const search = document.querySelector("[data-search] input");
    const typing = event.target instanceof Element && event.target.matches("input, textarea, select");
    if (event.key === "/" && !typing && !event.ctrlKey && !event.metaKey && search instanceof HTMLInputElement) {
      event.preventDefault();
      search.focus();
      search.select();
    }
  });
})();
