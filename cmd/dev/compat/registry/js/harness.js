// Checks @kafkajs/confluent-schema-registry with KafkaJS. registry.go describes the arguments and the checks.
'use strict'

const assert = require('node:assert/strict')
const fs = require('node:fs')
const https = require('node:https')
const path = require('node:path')
const { SchemaRegistry, SchemaType } = require('@kafkajs/confluent-schema-registry')
const { Kafka, Partitioners, logLevel } = require('kafkajs')

/** @typedef {import('@kafkajs/confluent-schema-registry/dist/@types').ConfluentSchema} ConfluentSchema */
/** @typedef {{id: number, item: string, price: {currency: string, cents: number}, note?: string}} Order */
/** @typedef {{name: string, suffix: string, extension: string, type: SchemaType, imports: string[]}} Format */

const [brokers, prefix, reference] = process.argv.slice(2)
const urls = (process.env.COMPAT_URLS ?? '').split(',')
const [first, last] = [urls[0], urls[urls.length - 1]]
const { COMPAT_USER: username = '', COMPAT_PASSWORD: password = '', COMPAT_AUTHORITY: authority } = process.env
const tls = authority ? { ca: fs.readFileSync(authority) } : undefined
const perVersion = 10

/** @type {Format[]} */
const formats = [
  { name: 'Avro', suffix: 'avro', extension: 'avsc', type: SchemaType.AVRO, imports: [] },
  { name: 'Protobuf', suffix: 'protobuf', extension: 'proto', type: SchemaType.PROTOBUF, imports: ['money.proto'] },
  { name: 'JSON Schema', suffix: 'json', extension: 'json', type: SchemaType.JSON, imports: ['money.json'] },
]

const kafka = new Kafka({
  brokers: brokers.split(','),
  logLevel: logLevel.NOTHING,
  ...(tls && { ssl: tls, sasl: { mechanism: 'scram-sha-512', username, password } }),
})
const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })

/**
 * The orders of registry_orders.go.
 * @type {(from: number, to: number) => Order[]}
 */
const orders = (from, to) => Array.from({ length: to - from + 1 }, (_, i) => from + i).map(n => (
  { id: n, item: `Käse №${n}`, price: { currency: 'EUR', cents: 100 * n + 99 }, ...(n > perVersion && { note: `note ${n}` }) }))

/**
 * A client with an empty cache.
 * @type {(host: string) => SchemaRegistry}
 */
const registry = host => new SchemaRegistry({ host, ...(tls && { auth: { username, password }, agent: new https.Agent(tls) }) })

/** @type {(host: string, format: Format, version: string) => Promise<number>} */
async function register(host, format, version) {
  const client = registry(host)
  /** @type {(file: string, subject: string, imports: string[]) => Promise<{id: number}>} */
  const add = (file, subject, imports) => client.register(/** @type {ConfluentSchema} */ ({
    type: format.type,
    schema: fs.readFileSync(path.join(__dirname, file), 'utf8'),
    references: imports.map(name => ({ name, subject: name, version: 1 })),
  }), { subject })
  for (const file of format.imports) await add(file, file, [])
  return (await add(`order-${version}.${format.extension}`, `${prefix}-${format.suffix}-value`, format.imports)).id
}

/** @type {(host: string, topic: string, id: number, values: Order[]) => Promise<void>} */
async function produce(host, topic, id, values) {
  const client = registry(host)
  const messages = []
  for (const value of values) messages.push({ value: await client.encode(id, value) })
  await producer.send({ topic, messages })
}

let groups = 0

/** @type {(host: string, topic: string, count: number) => Promise<Order[]>} */
async function consume(host, topic, count) {
  // A consumer disconnects only after its last fetch, which waits five seconds by default.
  const consumer = kafka.consumer({ groupId: `${prefix}-${groups++}`, maxWaitTimeInMs: 100 })
  /** @type {Buffer[]} */
  const values = []
  try {
    await consumer.subscribe({ topic, fromBeginning: true })
    await consumer.run({ eachMessage: async ({ message }) => { values.push(message.value ?? Buffer.alloc(0)) } })
    for (const deadline = Date.now() + 60_000; values.length < count && Date.now() < deadline;) {
      await new Promise(resolve => setTimeout(resolve, 10))
    }
  } finally {
    await consumer.disconnect()
  }
  const client = registry(host)
  return JSON.parse(JSON.stringify(await Promise.all(values.map(value => client.decode(value)))))
}

/** @type {(format: Format) => Promise<void>} */
async function roundTrip(format) {
  const topic = `${prefix}-${format.suffix}`
  await produce(last, topic, await register(first, format, '1'), orders(1, perVersion))
  assert.deepEqual(await consume(last, topic, perVersion), orders(1, perVersion))
}

/** @type {(format: Format) => Promise<void>} */
async function evolution(format) {
  const topic = `${prefix}-${format.suffix}`
  const id = await register(last, format, '2')
  await assert.rejects(register(first, format, 'incompatible'), { status: 409 })
  assert.equal(await registry(first).getLatestSchemaId(`${topic}-value`), id)
  await produce(first, topic, id, orders(perVersion + 1, 2 * perVersion))
  assert.deepEqual(await consume(first, topic, 2 * perVersion), orders(1, 2 * perVersion))
}

/** @type {(format: Format) => Promise<void>} */
async function readReference(format) {
  assert.deepEqual(await consume(last, `${reference}-${format.suffix}`, 2 * perVersion), orders(1, 2 * perVersion))
}

/** @type {() => Promise<void>} */
async function validation() {
  const client = registry(first)
  const [valid, foreign] = await Promise.all(['avro', 'json'].map(async suffix =>
    client.encode(await client.getRegistryId(`${prefix}-${suffix}-value`, 1), orders(1, 1)[0])))
  for (const value of [Buffer.from('no schema'), foreign, valid.subarray(0, -1)]) {
    await assert.rejects(producer.send({ topic: `${prefix}-avro`, messages: [{ value }] }), { type: 'INVALID_RECORD' })
  }
}

/** @type {(name: string, run: () => Promise<void>) => Promise<void>} */
async function check(name, run) {
  try {
    await run()
    console.log(`ok\tschema registry\t${name}\t`)
  } catch (error) {
    console.log(`FAIL\tschema registry\t${name}\t${String(error).replace(/\s+/g, ' ').slice(0, 1000)}`)
  }
}

/** @type {() => Promise<void>} */
async function main() {
  const { dependencies } = JSON.parse(fs.readFileSync(path.join(__dirname, 'package.json'), 'utf8'))
  console.log(`version\t${dependencies['@kafkajs/confluent-schema-registry']}, KafkaJS ${dependencies.kafkajs}`)
  await producer.connect()
  for (const format of formats) {
    await check(format.name, () => roundTrip(format))
    await check(`${format.name}, evolution`, () => evolution(format))
    await check(`${format.name}, from franz-go`, () => readReference(format))
  }
  await check('validation', validation)
  await producer.disconnect()
}

main()
