// A service whose page shows the changes of an order as they happen. It has no login, so it listens on loopback.
//
//   node service.mjs
//
// MILLRACE_BOOTSTRAP names a cluster. Without it the records are in ./orders-data. PORT is 3000 by default.
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { Engine } from 'millrace'
import { connect } from 'millrace/client'
import { serveEvents } from './serve-events.mjs'

const { MILLRACE_BOOTSTRAP: bootstrap, PORT: port = 3000 } = process.env
const CHANGE_BYTES_MAX = 64 * 1024

const page = readFileSync(new URL('page.html', import.meta.url))
const log = bootstrap ? await connect({ bootstrap }) : await Engine.open({ dir: './orders-data' })
const orders = await log.topic('orders', { partitions: 3 })

async function route(request, response) {
  const [path] = request.url.split('?')
  const [, key, events] = /^\/orders\/([\w-]+)(\/events)?$/.exec(path) ?? []
  if (request.method === 'GET' && path === '/')
    return response.writeHead(200, { 'content-type': 'text/html' }).end(page)
  // A real service checks here that the user may see this order.
  if (request.method === 'GET' && events) return serveEvents(orders, request, response, { key })
  if (request.method !== 'POST' || !key || events) return response.writeHead(404).end()
  if (!(request.headers['content-length'] <= CHANGE_BYTES_MAX)) return response.writeHead(413).end()
  await orders.send({ key, value: await buffer(request) })
  response.writeHead(204).end()
}

const server = createServer((request, response) =>
  route(request, response).catch((error) => {
    process.emitWarning(error)
    response.writeHead(500).end()
  }),
)
server.listen(port, '127.0.0.1', () => process.stdout.write(`listening on http://127.0.0.1:${port}/\n`))
