// @ts-check
// What the tests do inside a page. Chromium evaluates it in every document, exempt from the Content Security Policy.
"use strict";

var probe = {
  /** Set before a navigation, to tell the next document from this one. */
  leaving: false,

  /**
   * @param {string} selector
   * @param {string} name
   * @returns {HTMLElement} the first visible element with that label or text, preferably in the main content
   */
  find(selector, name) {
    const all = [...document.querySelectorAll(`main :is(${selector})`), ...document.querySelectorAll(selector)];
    const found = all.find((e) => e.checkVisibility() && (probe.label(e) === name || e.textContent === name));
    if (found instanceof HTMLElement) return found;
    throw new Error(`got the labels ${JSON.stringify([...new Set(all.map(probe.label))])}, want ${JSON.stringify(name)}`);
  },

  /**
   * @param {Element} element
   * @returns {string}
   */
  label(element) {
    const [label] = /** @type {HTMLInputElement} */ (element).labels ?? [];
    return (element.getAttribute("aria-label") ?? (label ?? element).textContent ?? "").trim().replace(/\s+/g, " ");
  },

  /**
   * Clicks in one step, since an update may replace the element between two mouse events.
   * @param {string} name
   * @returns {void}
   */
  click(name) {
    const element = probe.find("a, button, summary, input[type=checkbox], input[type=radio]", name);
    element.scrollIntoView({ block: "center" });
    const box = element.getClientRects()[0];
    if (!element.contains(document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2))) throw new Error(`${name} is covered`);
    element.click();
  },

  /**
   * @param {string} name
   * @returns {void}
   */
  focus(name) {
    const field = /** @type {HTMLInputElement} */ (probe.find("input, textarea", name));
    field.focus();
    field.select();
  },

  /**
   * @param {string} name
   * @param {string} choice
   * @returns {void}
   */
  choose(name, choice) {
    const field = /** @type {HTMLSelectElement} */ (probe.find("select", name));
    const choices = Array.from(field.options, (option) => option.text);
    if (!choices.includes(choice)) throw new Error(`got the options ${JSON.stringify(choices)}, want ${choice}`);
    field.selectedIndex = choices.indexOf(choice);
    field.dispatchEvent(new Event("change", { bubbles: true }));
  },

  /** @returns {string} the label of the focused element, if it is marked visibly */
  focused() {
    const element = document.querySelector(":focus-visible");
    return element && getComputedStyle(element).outlineStyle !== "none" ? probe.label(element) : "";
  },

  /** @returns {string} the visible text, with single spaces */
  text() {
    return document.body.innerText.replace(/\s+/g, " ");
  },

  /** @returns {Promise<string[]>} the violations of axe-core's default rules and of WCAG 2.2 AA */
  async accessibility() {
    /** @type {{violations: {id: string, nodes: {html: string, failureSummary: string}[]}[]}} */
    const result = await Reflect.get(window, "axe").run({ preload: false, resultTypes: ["violations"], rules: { "target-size": { enabled: true } } });
    return result.violations.map(({ id, nodes }) => `${id}, ${nodes.length} times: ${nodes[0].html}: ${nodes[0].failureSummary}`);
  },

  /** @returns {string[]} signs that a user's text was not escaped */
  injections() {
    const faults = Array.from(document.querySelectorAll("[data-injected]"), (e) => `text became the element ${e.outerHTML}`);
    // eslint-disable-next-line no-control-regex -- these are the characters that no page may contain
    const control = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/.exec(document.documentElement.textContent ?? "");
    return control ? [...faults, `the text has the control character ${control[0].charCodeAt(0)}`] : faults;
  },

  /** @returns {string[]} the parts of the frame that scroll sideways; a table may, within its own region */
  overflows() {
    return Array.from(document.querySelectorAll("html, body, main"))
      .filter((e) => e.scrollWidth > e.clientWidth)
      .map((e) => `${e.localName} is ${e.scrollWidth} px wide in ${e.clientWidth} px`);
  },
};
