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

  /** @returns {void} */
  function switchTheme() {
    const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    const next = (root.dataset.theme || system) === "dark" ? "light" : "dark";
    root.dataset.theme = setting("theme", next === system ? "" : next);
  }

  /**
   * @param {"Live" | "Paused" | "Offline"} state
   * @returns {void}
   */
  function showState(state) {
    const button = document.querySelector("[data-pause]");
    if (button instanceof HTMLElement) button.textContent = button.dataset.state = state;
  }

  /**
   * Reports whether replacing an element would take the keyboard focus or a selection from the user.
   * @param {Element} element
   * @returns {boolean}
   */
  function inUse(element) {
    const selection = getSelection();
    return element.querySelector(":focus-visible") !== null || (!!selection && !selection.isCollapsed && element.contains(selection.anchorNode));
  }

  /**
   * @param {Element} old
   * @param {Element} fresh
   * @returns {void}
   */
  function replace(old, fresh) {
    const scrolled = Array.from(old.querySelectorAll(".table"), (table) => table.scrollLeft);
    old.replaceChildren(...fresh.childNodes);
    old.querySelectorAll(".table").forEach((table, i) => (table.scrollLeft = scrolled[i] ?? 0));
  }

  /**
   * Loads the current address again, and replaces the live elements.
   * @returns {Promise<void>}
   */
  async function reload() {
    clearTimeout(timer);
    loading.abort();
    const { signal } = (loading = new AbortController());
    try {
      const response = await fetch(location.href, { signal });
      // The session has ended, or what the page shows is gone.
      if (response.redirected || response.status === 403 || response.status === 404) return location.reload();
      if (!response.ok) throw new Error(response.statusText);
      const page = new DOMParser().parseFromString(await response.text(), "text/html");
      for (const old of document.querySelectorAll("[data-live]")) {
        const fresh = page.getElementById(old.id);
        if (fresh && !inUse(old)) replace(old, fresh);
      }
      schedule(page);
    } catch {
      if (signal.aborted) return;
      schedule(document);
      showState("Offline");
    }
  }

  /**
   * Plans the next update. A hidden tab makes no requests.
   * @param {Document} page
   * @returns {void}
   */
  function schedule(page) {
    clearTimeout(timer);
    showState(paused ? "Paused" : "Live");
    const seconds = Number(page.querySelector("main")?.dataset.refresh);
    if (seconds && !paused && !document.hidden) timer = setTimeout(reload, seconds * 1000);
  }

  /** @returns {void} */
  function resume() {
    if (!paused && !document.hidden && document.querySelector("main[data-refresh]")) reload();
    else schedule(document);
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

  document.addEventListener("DOMContentLoaded", () => schedule(document));
  document.addEventListener("visibilitychange", resume);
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
