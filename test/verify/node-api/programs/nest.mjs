// A NestJS microservice on the transport, called by Nest's own Kafka client. It prints what its handlers and the client
// have seen.
//
// The decorators are applied by hand, so that no compiler is needed.
import 'reflect-metadata'
import { Controller, Module } from '@nestjs/common'
import { NestFactory } from '@nestjs/core'
import {
  ClientKafka,
  Ctx,
  EventPattern,
  KafkaRetriableException,
  MessagePattern,
  Payload,
  RpcException,
  Transport,
} from '@nestjs/microservices'
import { connect, NestTransport } from 'millrace/client'
import { lastValueFrom } from 'rxjs'

const bootstrap = process.argv[2]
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

  onPrice({ count }) {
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
for (const topic of ['nest-orders', 'nest-prices', 'nest-prices.reply'])
  await log.admin.createTopic(topic, { partitions: 1 })
const strategy = new NestTransport({ bootstrap }, { group: 'nest', onError() {} })
const app = await NestFactory.createMicroservice(Application, { strategy, logger: false })
await app.listen()

const client = new ClientKafka({
  client: { brokers: [bootstrap], logLevel: 0 },
  consumer: { groupId: 'caller', maxWaitTimeInMs: 100 },
})
client.subscribeToResponseOf('nest-prices')
await client.connect()
await lastValueFrom(client.emit('nest-orders', { key: 'customer-7', value: { item: 'a kettle' } }))
await handled
const price = await lastValueFrom(client.send('nest-prices', { count: 3 }))
const retried = await lastValueFrom(client.send('nest-prices', { count: 1 }))
const refusal = await lastValueFrom(client.send('nest-prices', { count: -1 })).catch((error) => error.message)
await client.close()
await app.close()

const { members, offsets } = await log.admin.describeGroup('nest')
await log.close()
console.log(JSON.stringify({ seen, price, retried, refusal, members, lags: offsets.map(({ lag }) => lag) }))
