// A NestJS microservice that emits what it gets from the topic in to the topic out.
require('reflect-metadata')
const { Module } = require('@nestjs/common')
const { NestFactory } = require('@nestjs/core')
const { ClientKafka, EventPattern, Payload, Transport } = require('@nestjs/microservices')

const options = { client: { brokers: [process.argv[2]], retry: { retries: 20 } } }
const client = new ClientKafka({ ...options, producerOnlyMode: true })

class Lines {
  copy(line) {
    return client.emit('out', line)
  }
}
Reflect.decorate([EventPattern('in')], Lines.prototype, 'copy', Object.getOwnPropertyDescriptor(Lines.prototype, 'copy'))
Payload()(Lines.prototype, 'copy', 0)

class App {}
Module({ controllers: [Lines] })(App)

async function main() {
  await client.connect()
  const app = await NestFactory.createMicroservice(App, {
    transport: Transport.KAFKA,
    options: { ...options, consumer: { groupId: 'nestjs' }, subscribe: { fromBeginning: true } },
  })
  await app.listen()
}
main()
