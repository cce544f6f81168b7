// Runs producers and consumers at the defaults of kafkajs. differences_clients.go describes the commands.
"use strict";

const readline = require("node:readline");
const { Kafka, logLevel } = require("kafkajs");

/**
 * @param {string} brokers
 * @param {string} clientId
 * @returns {Kafka}
 */
function connect(brokers, clientId) {
  return new Kafka({ brokers: brokers.split(","), clientId, logLevel: logLevel.NOTHING });
}

/** Each command is a method. */
class Member {
  /** @type {Promise<unknown>} The sends so far. Each waits for the one before, which keeps their order. */
  pending = Promise.resolve();

  /** @param {string[]} args */
  async open([brokers, id, mode]) {
    const transactionalId = mode === "transactional" ? id : undefined;
    this.producer = connect(brokers, id).producer({ idempotent: true, transactionalId });
    await this.producer.connect();
  }

  async begin() {
    this.transaction = await this.producer.transaction();
  }

  /** @param {string[]} args */
  async send([topic, ...records]) {
    const messages = records.map((record) => record.split("=")).map(([key, value]) => ({ key: key || null, value }));
    this.pending = this.pending.then(() => (this.transaction ?? this.producer).send({ topic, messages }));
    this.pending.catch(() => undefined); // flush reports it
  }

  async flush() {
    const sends = this.pending;
    this.pending = Promise.resolve();
    await sends;
  }

  async commit() {
    await this.transaction.commit();
  }

  async abort() {
    await this.flush().catch(() => undefined); // the records are discarded anyway
    await this.transaction.abort();
  }

  async close() {
    await this.producer.disconnect();
  }

  /**
   * @param {string[]} args
   * @returns {Promise<string[]>}
   */
  async consume([brokers, groupId, topic, count]) {
    const consumer = connect(brokers, groupId).consumer({ groupId });
    /** @type {string[]} */
    const values = [];
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await new Promise((resolve, reject) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
      const eachMessage = async (/** @type {import("kafkajs").EachMessagePayload} */ { message }) => {
        values.push(String(message.value));
        if (values.length === Number(count)) {
          resolve(undefined);
        }
      };
      consumer.run({ eachMessage }).catch(reject);
    }).finally(() => consumer.disconnect());
    return values;
  }
}

/** @type {Map<string, Member>} */
const members = new Map();
const input = readline.createInterface({ input: process.stdin });
input.on("close", () => process.exit(0));
input.on("line", (line) => {
  const [name, command, ...args] = line.split(" ");
  const member = members.get(name) ?? new Member();
  members.set(name, member);
  member[command](args).then(
    (/** @type {string[] | undefined} */ values) => console.log(name, "ok", ...(values ?? [])),
    (/** @type {Error} */ error) => console.log(name, "error", String(error).replaceAll("\n", " ")),
  );
});
