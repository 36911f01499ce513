// Sends the records of one key, or of one partition, to a browser as server-sent events.
//
// The browser holds the position, so any process can resume any stream. An event's id is `partition-count-offset`,
// with the topic's number of partitions and the next offset to read.
import { isUtf8 } from 'node:buffer'
import { once } from 'node:events'

/** Each viewer has a connection to its partition's leader. */
const VIEWERS_MAX = 500
/** A viewer that does not read holds one fetch of about this size. */
const FETCH_BYTES = 64 * 1024
const HEADERS = { 'content-type': 'text/event-stream', 'cache-control': 'no-store', 'x-accel-buffering': 'no' }
const ID = /^(\d{1,9})-(\d{1,9})-(\d{1,15})$/
/** No topic has 0 partitions, so a viewer that returns with this id gets a `reset`. */
const LOST_ID = '0-0-0'
const LOST_CODES = ['ERR_OFFSET_OUT_OF_RANGE', 'ERR_TOPIC_NOT_FOUND']

let viewerCount = 0

/**
 * Resolves when the stream has ended. The options need a `key`, a `partition`, or both if the producers do not place
 * keys as `topic.send` does. The caller decides who may see them.
 */
export async function serveEvents(topic, request, response, options) {
  const { heartbeatMs = 15_000, onError = (error) => process.emitWarning(error) } = options
  const key = options.key === undefined ? null : Buffer.from(options.key)
  if (key === null && options.partition === undefined) throw new TypeError('serveEvents needs a key or a partition')
  const count = topic.partitions
  const partition = options.partition ?? topic.partitionOf(key)

  // A new EventSource cannot set the header, so the page passes its first id in the URL.
  const lastId = request.headers['last-event-id'] || new URLSearchParams(request.url.split('?')[1]).get('after')
  const last = ID.exec(lastId)?.slice(1).map(Number)
  if (lastId && !last) return void response.writeHead(400).end('an event id is partition-count-offset\n')
  // The viewer may have left while the caller checked its login, and then no `close` will come.
  if (request.socket.destroyed) return

  // Any other status ends an EventSource for good. After a 200 that ends, it returns with its last id.
  response.writeHead(200, HEADERS).write('retry: 1000\n')
  if (viewerCount >= VIEWERS_MAX) return void response.end()

  let next = last?.[0] === partition && last[1] === count ? last[2] : null
  const id = () => `${partition}-${count}-${next}`
  const ending = new AbortController()
  const { signal } = ending
  response.once('close', () => ending.abort())
  // This keeps proxies from closing the stream, and the id of a rare key ahead of retention.
  const heartbeat = setInterval(() => {
    if (topic.partitions !== count) ending.abort()
    else if (!response.writableNeedDrain) response.write(next === null ? ':\n' : eventOf('position', id()))
  }, heartbeatMs)

  viewerCount++
  try {
    const type = next === null ? 'reset' : 'position'
    next ??= (await topic.offsets(partition, { isolation: 'read_committed' })).end
    response.write(eventOf(type, id()))
    const reading = { from: next, isolation: 'read_committed', bytesMax: FETCH_BYTES, signal }
    for await (const record of topic.tail(partition, reading)) {
      next = record.offset + 1
      if (key !== null && !record.key?.equals(key)) continue
      const change = { offset: record.offset, key: textOf(record.key), value: textOf(record.value) }
      if (!response.write(eventOf('message', id(), change))) await once(response, 'drain', { signal })
    }
  } catch (error) {
    if (LOST_CODES.includes(error.code)) response.write(eventOf('position', LOST_ID))
    if (!signal.aborted) onError(error)
  } finally {
    viewerCount--
    clearInterval(heartbeat)
    response.end()
  }
}

/**
 * The id is in the same event as its record, so an event that is cut off comes again. JSON has no line break that could
 * begin a field. Even a position has data, because a page's script does not see an event without any.
 */
function eventOf(type, id, data = {}) {
  return `event: ${type}\nid: ${id}\ndata: ${JSON.stringify(data)}\n\n`
}

function textOf(bytes) {
  if (bytes === null) return null
  return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') }
}
