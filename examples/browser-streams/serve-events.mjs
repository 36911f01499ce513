// Sends the records of one key, or of one partition, to a browser as server-sent events.
//
// The browser holds the position, so any process can resume any stream. An event's id is `partition-count-offset`,
// with the topic's number of partitions and the next offset to read.
//
// All viewers of a partition share one tail. One that is behind, or does not read, has its own until it has caught up.
import { isUtf8 } from 'node:buffer'
import { once } from 'node:events'
import { setImmediate } from 'node:timers/promises'

const VIEWERS_MAX = 10_000
/** Each tail of a viewer's own is a connection to the partition's leader. */
const OWN_TAILS_MAX = 500
/** A viewer that does not read holds one fetch of about this size. */
const FETCH_BYTES = 64 * 1024
const WARNING_MS = 60_000
/** Without `no-transform`, a compressing middleware or proxy would hold the events back. */
const HEADERS = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store, no-transform',
  'x-accel-buffering': 'no',
}
const ID = /^(\d{1,9})-(\d{1,9})-(\d{1,15})$/
/** No topic has 0 partitions, so a viewer that returns with this id gets a `reset`. */
const LOST_ID = '0-0-0'
const LOST_CODES = ['ERR_OFFSET_OUT_OF_RANGE', 'ERR_TOPIC_NOT_FOUND']
const COMMITTED = { isolation: 'read_committed' }

/** By topic, and then by `partition-count`. */
const sharedTails = new WeakMap()
let viewerCount = 0
let ownTailCount = 0
let warnedMs = Number.NEGATIVE_INFINITY

/**
 * Resolves when the stream has ended. The options need a `key`, a `partition`, or both if the producers do not place
 * keys as `topic.send` does. The caller decides who may see them.
 */
export async function serveEvents(topic, request, response, options) {
  const { heartbeatMs = 15_000, viewersMax = VIEWERS_MAX, onError = (error) => process.emitWarning(error) } = options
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
  if (viewerCount >= viewersMax) {
    warnOfCrowd(onError, `there are ${viewersMax} viewers`)
    return void response.end()
  }

  const ending = new AbortController()
  const { signal } = ending
  const source = { topic, partition, name: `${partition}-${count}` }
  const next = last?.[0] === partition && last[1] === count ? last[2] : null
  const viewer = { keyName: nameOf(key), response, signal, next }
  let shared = null
  const position = (type) => eventOf(type, `${source.name}-${shared?.nextOf(viewer) ?? viewer.next}`)
  response.once('close', () => ending.abort())
  // This keeps proxies from closing the stream, and the id of a rare key ahead of retention.
  const heartbeat = setInterval(() => {
    if (topic.partitions !== count) ending.abort()
    else if (!response.writableNeedDrain) response.write(viewer.next === null ? ':\n' : position('position'))
  }, heartbeatMs)

  viewerCount++
  try {
    if (next !== null) response.write(position('position'))
    const { end } = await topic.offsets(partition, COMMITTED)
    viewer.next ??= end
    if (next === null) response.write(position('reset'))
    shared = SharedTail.use(source, end)
    // Only a tail of its own tells whether an offset beyond the end is out of range.
    for (let isSuspect = viewer.next > end; !signal.aborted; isSuspect = false) {
      if (isSuspect || viewer.next < shared.next) {
        if (ownTailCount >= OWN_TAILS_MAX) return warnOfCrowd(onError, `${OWN_TAILS_MAX} viewers are behind`)
        await catchUp(viewer, source, shared)
        continue
      }
      await shared.serve(viewer)
      if (response.writableNeedDrain) await once(response, 'drain', { signal })
    }
  } catch (error) {
    if (LOST_CODES.includes(error.code)) response.write(eventOf('position', LOST_ID))
    if (!signal.aborted) onError(error)
  } finally {
    viewerCount--
    shared?.release()
    clearInterval(heartbeat)
    response.end()
  }
}

async function catchUp(viewer, source, shared) {
  const { keyName, response, signal } = viewer
  ownTailCount++
  try {
    for await (const record of tailOf(source, viewer.next, signal)) {
      viewer.next = record.offset + 1
      const isWanted = keyName === null || keyName === nameOf(record.key)
      if (isWanted && !response.write(messageOf(source, record))) await once(response, 'drain', { signal })
      if (viewer.next >= shared.next) return
    }
  } finally {
    ownTailCount--
  }
}

/** Reads a partition once, and writes each record to the viewers that want it. It waits for none of them. */
class SharedTail {
  /** The offset that it reads next. */
  next
  #source
  #ending = new AbortController()
  #userCount = 0
  /** By the name of a key, or by null for the whole partition. Each viewer has the function that dismisses it. */
  #viewers = new Map()

  /** The caller must release it. */
  static use(source, end) {
    if (!sharedTails.has(source.topic)) sharedTails.set(source.topic, new Map())
    const tails = sharedTails.get(source.topic)
    const tail = tails.get(source.name) ?? new SharedTail(source, end)
    tails.set(source.name, tail)
    tail.#userCount++
    return tail
  }

  constructor(source, end) {
    this.#source = source
    this.next = end
    this.#read().then(
      () => this.#end(new Error('the log is closed')),
      (error) => this.#end(error),
    )
  }

  release() {
    if (--this.#userCount === 0) this.#end(new Error('the last viewer has left'))
  }

  nextOf(viewer) {
    return this.#viewers.get(viewer.keyName)?.has(viewer) ? Math.max(viewer.next, this.next) : viewer.next
  }

  /** The viewer must not be behind. Resolves when it has left or does not read, and rejects if the tail has failed. */
  async serve(viewer) {
    const { keyName, signal } = viewer
    const viewers = this.#viewers.get(keyName) ?? new Map()
    this.#ending.signal.throwIfAborted()
    this.#viewers.set(keyName, viewers)
    await new Promise((resolve) => {
      const dismiss = () => {
        viewer.next = this.nextOf(viewer)
        viewers.delete(viewer)
        if (viewers.size === 0) this.#viewers.delete(keyName)
        signal.removeEventListener('abort', dismiss)
        resolve()
      }
      viewers.set(viewer, dismiss)
      signal.addEventListener('abort', dismiss)
    })
    this.#ending.signal.throwIfAborted()
  }

  async #read() {
    for await (const record of tailOf(this.#source, this.next, this.#ending.signal)) {
      const keyed = record.key === null ? undefined : this.#viewers.get(nameOf(record.key))
      const viewers = [...(keyed ?? []), ...(this.#viewers.get(null) ?? [])]
      this.next = record.offset + 1
      if (viewers.length === 0) continue

      const message = Buffer.from(messageOf(this.#source, record))
      const full = viewers.filter(([{ next, response }]) => next <= record.offset && !response.write(message))
      if (full.length === 0) continue
      // A burst fills even a quick viewer's buffer, until the event loop has had a turn.
      await setImmediate()
      for (const [{ response, signal }, dismiss] of full) if (response.writableNeedDrain && !signal.aborted) dismiss()
    }
  }

  #end(reason) {
    if (this.#ending.signal.aborted) return
    this.#ending.abort(reason)
    sharedTails.get(this.#source.topic).delete(this.#source.name)
    for (const viewers of this.#viewers.values()) for (const dismiss of viewers.values()) dismiss()
  }
}

function tailOf({ topic, partition }, from, signal) {
  return topic.tail(partition, { from, bytesMax: FETCH_BYTES, signal })
}

function warnOfCrowd(onError, cause) {
  if (performance.now() - warnedMs < WARNING_MS) return
  warnedMs = performance.now()
  onError(new Error(`${cause}, so further ones are told to retry`))
}

function messageOf({ name }, { offset, key, value }) {
  return eventOf('message', `${name}-${offset + 1}`, { offset, key: textOf(key), value: textOf(value) })
}

/**
 * The id is in the same event as its record, so an event that is cut off comes again. JSON has no line break that could
 * begin a field. Even a position has data, because a page's script does not see an event without any.
 */
function eventOf(type, id, data = {}) {
  return `event: ${type}\nid: ${id}\ndata: ${JSON.stringify(data)}\n\n`
}

function nameOf(key) {
  return key === null ? null : key.toString('latin1')
}

function textOf(bytes) {
  if (bytes === null) return null
  return isUtf8(bytes) ? bytes.toString() : { base64: bytes.toString('base64') }
}
