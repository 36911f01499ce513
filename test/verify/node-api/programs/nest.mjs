// A NestJS microservice on the transport. Its caller is our client with `own`, and otherwise Nest's client on kafkajs.
// It prints what its handlers and the caller have seen.
//
// The decorators are applied by hand, so that no compiler is needed.
import 'reflect-metadata'
import { Controller, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import * as nest from '@nestjs/microservices'
import { connect, headersOf, nestClient, nestDeliveryOf, nestTransport } from 'millrace/client'
import { lastValueFrom } from 'rxjs'

const { ClientKafka, Ctx, EventPattern, KafkaRetriableException, MessagePattern, Payload, RpcException, Transport } =
  nest
const [bootstrap, variant] = process.argv.slice(2)
const isOwn = variant === 'own'
let priceCount = 0
let bytes
const seen = []
let hasRetried = false
let onHandled
const handled = new Promise((resolve) => {
  onHandled = resolve
})

class Orders {
  async onOrder(order, context) {
    if (seen.push(`${context.getTopic()} ${context.getMessage().key} ${order.item}`) === 1)
      throw new Error('the database is away')
    onHandled()
  }

  onReading(value, context) {
    if (value === 'malformed') throw new RangeError('no such sensor')
    if (value === 'unwanted') return nestDeliveryOf(context).reject('not wanted')
    bytes = value.toString('hex')
  }

  onPrice({ count }, context) {
    // Its caller must get the result of the second attempt, and nothing of the first.
    if (count === 3 && nestDeliveryOf(context).deliveryCount === 1) return nestDeliveryOf(context).release()
    priceCount++
    if (count < 0) throw new RpcException('no such count')
    if (count === 1 && !hasRetried) {
      hasRetried = true
      throw new KafkaRetriableException('not now')
    }
    const price = { cents: 100 * count }
    return count === 1 ? { key: 'price', value: price, headers: { unit: 'cents' } } : price
  }
}
for (const [method, pattern] of [
  ['onOrder', EventPattern('nest-orders', Transport.KAFKA)],
  ['onReading', EventPattern('nest-readings')],
  ['onPrice', MessagePattern('nest-prices')],
]) {
  Reflect.defineMetadata('design:paramtypes', [Object, Object], Orders.prototype, method)
  Payload()(Orders.prototype, method, 0)
  Ctx()(Orders.prototype, method, 1)
  pattern(Orders.prototype, method, Object.getOwnPropertyDescriptor(Orders.prototype, method))
}
Controller()(Orders)
class Application {}
Module({ controllers: [Orders] })(Application)

const log = await connect({ bootstrap })
for (const topic of ['nest-orders', 'nest-readings', 'nest-dead', 'nest-prices', 'nest-prices.reply'])
  await log.admin.createTopic(topic, { partitions: 1 })
const options = { group: 'nest', maxAttempts: 2, deadLetterTopic: 'nest-dead', onError() {} }
const strategy = nestTransport(nest, { bootstrap }, options)
const app = await NestFactory.createMicroservice(Application, { strategy, logger: false })
app.useGlobalInterceptors(strategy.errorInterceptor)
await app.listen()

const client = isOwn
  ? nestClient(nest, { bootstrap })
  : new ClientKafka({
      client: { brokers: [bootstrap], logLevel: 0 },
      consumer: { groupId: 'caller', maxWaitTimeInMs: 100 },
    })
client.subscribeToResponseOf('nest-prices')
await client.connect()
await lastValueFrom(client.emit('nest-orders', { key: 'customer-7', value: { item: 'a kettle' } }))
await handled
for (const value of ['malformed', 'unwanted', Buffer.from('089601', 'hex')])
  await lastValueFrom(client.emit('nest-readings', { value }))
// The reply to this request cannot be sent, because its topic has no such partition.
const headers = { kafka_correlationId: 'c', kafka_replyTopic: 'nest-prices.reply', kafka_replyPartition: '7' }
await (await log.topic('nest-prices')).send({ value: '{"count":2}', headers })
const price = await lastValueFrom(client.send('nest-prices', { count: 3 }))
const retried = await lastValueFrom(client.send('nest-prices', { count: 1 }))
const refusal = await lastValueFrom(client.send('nest-prices', { count: -1 })).catch((error) => error.message)
while (bytes === undefined) await new Promise((resolve) => setTimeout(resolve, 20))
await client.close()
await app.close()

const { members, offsets } = await log.admin.describeGroup('nest')
const letters = []
for await (const batch of (await log.topic('nest-dead')).read(0))
  for (const letter of batch) letters.push(headersOf(letter)['__dlq.errors.message'])
await log.close()
const lags = offsets.map(({ lag }) => lag)
console.log(JSON.stringify({ seen, price, retried, refusal, priceCount, bytes, letters, members, lags }))
