// Prints the first results of each query as JSON, from the search worker of a built site.
// Usage: node query.js SITE QUERY...
const fs = require("node:fs");
const vm = require("node:vm");

const SETUP = 0;
const QUERY = 2;

/**
 * @param {string} site
 * @param {string[]} queries
 */
async function main(site, queries) {
  const directory = `${site}/assets/javascripts/workers`;
  const script = fs.readdirSync(directory).find((name) => /^search\..*\.js$/.test(name));
  const worker = new EventTarget();
  Object.assign(globalThis, { self: globalThis, addEventListener: worker.addEventListener.bind(worker) });
  vm.runInThisContext(fs.readFileSync(`${directory}/${script}`, "utf8"));

  /** @type {(type: number, data: unknown) => Promise<{data: {items: {location: string}[][]}}>} */
  const send = (type, data) =>
    new Promise((resolve) => {
      Object.assign(globalThis, { postMessage: resolve });
      worker.dispatchEvent(new MessageEvent("message", { data: { type, data } }));
    });

  const index = JSON.parse(fs.readFileSync(`${site}/search/search_index.json`, "utf8"));
  await send(SETUP, { ...index, options: {} });
  for (const query of queries) {
    const result = await send(QUERY, query);
    console.log(JSON.stringify(result.data.items.slice(0, 3).map((page) => page[0].location)));
  }
}

main(process.argv[2], process.argv.slice(3));
