// Runs Confluent's JavaScript serializers on the jobs of registry_interop.go.
'use strict'

const assert = require('node:assert/strict')
const fs = require('node:fs')
const { createFileRegistry, createMutableRegistry, fromBinary, fromJson } = require('@bufbuild/protobuf')
const { FileDescriptorSetSchema } = require('@bufbuild/protobuf/wkt')
const sr = require('@confluentinc/schemaregistry')

/** @typedef {{URL: string, Topic: string, Format: 'AVRO'|'JSON'|'PROTOBUF', InHeader: boolean, Value: any, Data: string, Header?: string}} Job */
/** @typedef {(job: Job, client: sr.SchemaRegistryClient) => Promise<void>} Step */

const files = createFileRegistry(fromBinary(FileDescriptorSetSchema, fs.readFileSync('event.pb')))
const placed = files.getMessage('shop.Event.Placed') ?? assert.fail('event.pb lacks the message')

/** @type {Step} */
async function write (job, client) {
  const protobuf = job.Format === 'PROTOBUF'
  const framing = job.InHeader ? { schemaIdSerializer: sr.HeaderSchemaIdSerializer } : {}
  const Serializer = job.Format === 'AVRO' ? sr.AvroSerializer : sr.JsonSerializer
  const serializer = protobuf
    ? new sr.ProtobufSerializer(client, sr.SerdeType.VALUE, { ...framing, autoRegisterSchemas: true, registry: createMutableRegistry(files) })
    : new Serializer(client, sr.SerdeType.VALUE, { ...framing, useLatestVersion: true, validate: true })
  /** @type {Record<string, Buffer>} */
  const headers = {}
  const data = await serializer.serialize(job.Topic, protobuf ? fromJson(placed, job.Value) : job.Value, headers)
  job.Data = data.toString('base64')
  job.Header = headers[sr.VALUE_SCHEMA_ID_HEADER]?.toString('base64')
}

/** @type {Step} */
async function read (job, client) {
  const Deserializer = { AVRO: sr.AvroDeserializer, JSON: sr.JsonDeserializer, PROTOBUF: sr.ProtobufDeserializer }[job.Format]
  const headers = job.Header ? { [sr.VALUE_SCHEMA_ID_HEADER]: Buffer.from(job.Header, 'base64') } : {}
  const deserializer = new Deserializer(client, sr.SerdeType.VALUE, { validate: true })
  job.Value = await deserializer.deserialize(job.Topic, Buffer.from(job.Data, 'base64'), headers)
}

async function main () {
  /** @type {Job[]} */
  const jobs = JSON.parse(fs.readFileSync(0, 'utf8'))
  for (const job of jobs) {
    console.error(job.Topic)
    await (job.Data ? read : write)(job, new sr.SchemaRegistryClient({ baseURLs: [job.URL] }))
  }
  console.log(JSON.stringify(jobs))
}

main()
