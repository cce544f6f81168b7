// A service at the defaults of kafkajs: service.js BROKERS GROUP NAME. migration_clients.go describes it.
"use strict";

const { setTimeout: sleep } = require("node:timers/promises");
const { Kafka } = require("kafkajs");

/**
 * @param {string} brokers
 * @param {string} group
 * @param {string} name
 * @returns {Promise<void>}
 */
async function serve(brokers, group, name) {
  const kafka = new Kafka({ brokers: brokers.split(",") });
  const producer = kafka.producer();
  const consumer = kafka.consumer({ groupId: group });
  consumer.on(consumer.events.CRASH, (event) => console.log("failed", event.payload.error.message));
  await producer.connect();
  await consumer.connect();
  await consumer.subscribe({ topics: [group, "quiet"] });
  await consumer.run({ eachMessage: async ({ message }) => console.log("read", String(message.key)) });
  process.stdin.resume();
  for (let n = 0; !process.stdin.readableEnded; n++) {
    const key = `${name}:${n}`;
    await producer.send({ topic: group, messages: [{ key, value: key }] });
    console.log("acked", key);
    await sleep(200);
  }
  await consumer.disconnect();
  await producer.disconnect();
}

serve(process.argv[2], process.argv[3], process.argv[4]).catch((error) => {
  console.log("failed", String(error));
  process.exit(1);
});
