// The checks of KafkaJS's transactions, see ../transactions.go for the topics that are there.
'use strict';

const PARTITIONS = 3, ORDERS = 300;
const sum = numbers => Object.values(numbers).reduce((a, b) => a + b, 0);

module.exports = async ({ kafka, admin, prefix, reference, told, topic, same, until, text }) => {
  let readers = 0;

  const producer = async id => {
    const p = kafka.producer({ transactionalId: id, idempotent: true, maxInFlightRequests: 1 });
    await p.connect();
    return p;
  };

  // read returns the values of n records by partition, and of what comes behind them at once.
  async function read(t, n, committed) {
    const c = kafka.consumer({ groupId: `${prefix}-transactions-${readers++}`, maxWaitTimeInMs: 100, readUncommitted: !committed });
    const all = {};
    let got = 0;
    await c.connect();
    await c.subscribe({ topics: [t], fromBeginning: true });
    await c.run({
      autoCommit: false,
      eachMessage: async ({ partition, message }) => {
        (all[partition] ??= []).push(text(message.value));
        got++;
      },
    });
    try {
      await until(`${n} records of ${t}, ${JSON.stringify(all)} there`.slice(0, 300), () => got >= n);
      await new Promise(resolve => setTimeout(resolve, 300));
    } finally {
      await c.disconnect();
    }
    return all;
  }

  async function mixed() {
    for (const [committed, want] of [[true, { commit: 96 }], [false, { abort: 48, behind: 6, commit: 96, open: 6 }]]) {
      const kinds = {};
      for (const v of Object.values(await read(reference + '-mixed', sum(want), committed)).flat().sort()) kinds[v.split('-')[0]] = (kinds[v.split('-')[0]] || 0) + 1;
      same(want, kinds, `what is read with committed=${committed}`);
    }
    return '96 records of three producers, of 156 with what was aborted, is open, or lies behind that';
  }

  const written = n => Array.from({ length: 6 }, (_, j) => ({ partition: j % PARTITIONS, value: `${n}-${j}` }));

  async function outcome(t, committed, ...ended) {
    const want = {};
    for (const m of ended.flatMap(written)) (want[m.partition] ??= []).push(m.value);
    same(want, await read(t, 6 * ended.length, committed), `what is read with committed=${committed}`);
  }

  async function commitAndAbort() {
    const t = await topic('transactions', PARTITIONS);
    const p = await producer(t);
    for (let n = 0; n < 9; n++) {
      const x = await p.transaction();
      await x.send({ topic: t, messages: written(n) });
      await (n % 3 === 1 ? x.abort() : x.commit());
    }
    await outcome(t, true, 0, 2, 3, 5, 6, 8);
    const last = await p.transaction();
    await last.send({ topic: t, messages: written(9) });
    await outcome(t, false, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9);
    await outcome(t, true, 0, 2, 3, 5, 6, 8);
    await last.commit();
    await outcome(t, true, 0, 2, 3, 5, 6, 8, 9);
    await p.disconnect();
    return 'of 10 transactions 7 are read with read_committed, the last one only after its commit';
  }

  async function second() {
    const t = await topic('fenced', 1);
    const send = (x, value) => x.send({ topic: t, messages: [{ partition: 0, value }] });
    const first = await producer(t);
    const open = await first.transaction();
    await send(open, 'first-1');
    const other = await producer(t);
    let x = await other.transaction();
    await send(x, 'second-1');
    await x.commit();
    let why;
    try {
      await send(open, 'first-2');
      await open.commit();
    } catch (e) {
      why = e.type || e.name;
    }
    if (!why) throw new Error('the first instance committed after the second one had begun');
    x = await other.transaction();
    await send(x, 'second-2');
    await x.commit();
    same({ 0: ['second-1', 'second-2'] }, await read(t, 2, true), 'what was committed');
    await first.disconnect();
    await other.disconnect();
    return `the first one's open transaction is aborted, its commit refused: ${why}`;
  }

  // move consumes, transforms and produces until every order is moved; after an error with what is committed, as programs do.
  async function move(orders, name, seconds) {
    const t = await topic(name, PARTITIONS);
    const group = t + '-group', end = Date.now() + seconds * 1000, wrong = [];
    let p = null, ended = 0, at = {};

    async function transaction() {
      if (p) return p.transaction();
      p = await producer(t);
      const x = await p.transaction(); // the one before has ended now
      const [{ partitions }] = await admin.fetchOffsets({ groupId: group, topics: [orders] });
      for (const { partition, offset } of partitions) at[partition] = Math.max(0, Number(offset));
      return x;
    }

    async function some(partition, records) {
      const x = await transaction();
      const left = records.filter(r => Number(r.offset) >= (at[partition] || 0));
      if (left.length === 0) return x.abort();
      const messages = left.flatMap(({ key, value }) => {
        const [n, amount] = [Number(text(key)), Number(text(value))];
        return [{ partition: n % PARTITIONS, key, value: String(-amount) }, { partition: (n + 1) % PARTITIONS, key, value: String(amount) }];
      });
      const next = Number(left[left.length - 1].offset) + 1;
      // One send for each partition: after an error the client leaves out what has moved to a broker that has answered before.
      for (let i = 0; i < PARTITIONS; i++) await x.send({ topic: t, messages: messages.filter(m => m.partition === i) });
      await x.sendOffsets({ consumerGroupId: group, topics: [{ topic: orders, partitions: [{ partition, offset: String(next) }] }] });
      if (ended++ % 5 === 3) {
        await x.abort();
        return some(partition, records);
      }
      await x.commit();
      at[partition] = next;
    }

    const c = kafka.consumer({ groupId: group, maxWaitTimeInMs: 100, sessionTimeout: 10000, heartbeatInterval: 300 });
    await c.connect();
    await c.subscribe({ topics: [orders], fromBeginning: true });
    await c.run({
      autoCommit: false,
      eachBatch: async ({ batch, resolveOffset, heartbeat, isRunning }) => {
        for (let i = 0; i < batch.messages.length && isRunning(); ) {
          const records = batch.messages.slice(i, i + 7);
          try {
            await some(batch.partition, records);
            i += records.length;
            resolveOffset(records[records.length - 1].offset);
            await heartbeat();
          } catch (e) {
            wrong.push(`${e.type || e.name}: ${e.message}`);
            if (Date.now() > end) return;
            if (p) await p.disconnect();
            p = null;
          }
        }
      },
    });
    try {
      await until('every order is moved', () => sum(at) >= ORDERS, seconds * 1000);
    } catch (e) {
      throw new Error(`${e.message}: only up to ${JSON.stringify(at)}; errors: ${wrong.slice(-3)}`);
    } finally {
      await c.disconnect();
      if (p) await p.disconnect();
    }
    console.log(['moved', orders, t, group].join('\t'));
    return 'orders moved from partition to partition, with the offsets in the transactions; one in five is aborted and done again';
  }

  await told('transactions', 'read committed', mixed);
  await told('transactions', 'commit and abort', commitAndAbort);
  await told('transactions', 'a second instance', second);
  await told('transactions', 'consume, transform, produce', () => move(reference + '-orders', 'moves', 60));
  await told('kills', 'consume, transform, produce', () => move(reference + '-live', 'kills', 120));
};
