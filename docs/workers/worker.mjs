// Usage: node worker.mjs http://localhost:9644/t/jobs workers
import { setTimeout as sleep } from "node:timers/promises";
import { Worker, isMainThread, parentPort } from "node:worker_threads";

const [topic, group] = process.argv.slice(2);
let stopping = false;

async function work(job) {
  console.log(JSON.stringify(job));
}

// post retries after network errors, 429 and 5xx. It returns null for a stale receipt, and throws other errors.
async function post(action, parameters) {
  const url = `${topic}/${action}?${new URLSearchParams({ group, ...parameters })}`;
  const settles = parameters.receipt ?? parameters.accept;
  while (settles || !stopping) {
    let response;
    try {
      response = await fetch(url, { method: "POST", signal: AbortSignal.timeout(parameters.wait ? 15_000 : 5000) });
      const skipped = response.headers.get("Skipped-Records");
      if (skipped) console.error(`the group is new, and has skipped ${skipped} earlier records`);
      if (response.ok) return await response.json();
      throw new Error(await response.text());
    } catch (error) {
      console.error(action, error.message);
      if (response?.status === 409 && settles) break;
      if (response?.status >= 400 && response.status < 500 && response.status !== 429) throw error;
    }
    await sleep(1000 * (response?.headers.get("Retry-After") ?? 1));
  }
  return null;
}

// run reports whether a job has succeeded. It renews the lock meanwhile, and ends the thread if that is lost.
async function run(thread, job) {
  let running = true;
  const renewals = setInterval(async () => {
    const renewed = await post("renew", { receipt: job.receipt }).catch(() => "refused");
    if (renewed === null && running) thread.terminate();
  }, job.lock_ms / 3);
  const { port1, port2 } = new MessageChannel();
  thread.postMessage({ job, reply: port2 }, [port2]);
  const succeeded = await new Promise((resolve) => port1.on("message", resolve).on("close", () => resolve(false)));
  port1.close();
  running = false;
  clearInterval(renewals);
  return succeeded;
}

async function worker() {
  let thread, accept;
  while (!stopping) {
    const [job] = (await post("receive", { format: "text", array: true, wait: "5s", ...(accept && { accept }) })) ?? [];
    accept = undefined;
    if (!job) continue;
    if (!thread || thread.threadId < 0) thread = new Worker(new URL(import.meta.url)).on("error", console.error);
    if (await run(thread, job)) {
      accept = job.receipt;
    } else {
      await thread.terminate();
      await post("release", { receipt: job.receipt });
    }
  }
  if (accept) await post("accept", { receipt: accept });
  await thread?.terminate();
}

if (isMainThread) {
  for (const signal of ["SIGTERM", "SIGINT"]) process.on(signal, () => (stopping = true));
  await worker();
} else {
  parentPort.on("message", async ({ job, reply }) => {
    await work(job); // an exception ends the thread
    process.stdout.write("", () => reply.postMessage(true));
  });
}
