// A client's program in JavaScript writes lines to stdout. A line is a record (partition, offset, key if it has one,
// and value, with a space between) or an event, as JSON:
//
//   assigned, revoked, lost { partitions }   the change, not the whole assignment
//   error { message }                        an error that the client has reported and survived
//   done { count }   left                    the producer has delivered its lines; the consumer has closed cleanly
import { readFileSync, writeSync } from 'node:fs'

export const verb = process.argv[2]
export const parameters = JSON.parse(process.argv[3])

/** Returns the options of `tls.connect`, or undefined for plaintext. security.ts describes `security`. */
export function tlsOptions() {
  if (parameters.security === undefined) return undefined
  const { ca, cert, key } = parameters.security
  return { ca: readFileSync(ca), ...(cert && { cert: readFileSync(cert), key: readFileSync(key) }) }
}

/** Resolves to a token for OAUTHBEARER. */
export async function accessToken() {
  const { tokenUrl, username, password } = parameters.security.sasl
  const headers = { authorization: `Basic ${btoa(`${username}:${password}`)}` }
  const response = await fetch(tokenUrl, { method: 'POST', headers, body: 'grant_type=client_credentials' })
  return (await response.json()).access_token
}

export function say(event, details = {}) {
  write(Buffer.from(`${JSON.stringify({ event, ...details })}\n`))
}

/** The write is synchronous, so the driver sees every record whose offset is committed afterwards. */
export function sayRecords(records) {
  const parts = []
  for (const { partition, offset, key, value } of records) {
    const head = key?.length > 0 ? `${partition} ${offset} ${key} ` : `${partition} ${offset} `
    parts.push(Buffer.from(head), value, Buffer.from('\n'))
  }
  write(Buffer.concat(parts))
}

/** Resolves when the driver requests a clean shutdown. */
export function untilStopped() {
  return new Promise((resolve) => {
    process.once('SIGTERM', () => resolve())
  })
}

/**
 * Returns a function to call between TxnOffsetCommit and EndTxn. It kills the process once the driver has sent SIGHUP.
 */
export function killsWithin() {
  let isDoomed = false
  process.once('SIGHUP', () => {
    isDoomed = true
  })
  return () => {
    if (isDoomed) process.kill(process.pid, 'SIGKILL')
  }
}

/** Distributes the lines of the file round robin, without their newlines. */
export function linesByPartition({ file, partitions }) {
  const all = readFileSync(file)
  const lines = Array.from({ length: partitions }, () => [])
  let number = 0
  for (let start = 0; start < all.length;) {
    const newline = all.indexOf(10, start)
    const end = newline < 0 ? all.length : newline
    lines[number++ % partitions].push(all.subarray(start, end))
    start = end + 1
  }
  return lines
}

/** Yields the records on stdin as they arrive. A line is a key, a space and a value. */
export async function* keyedLines() {
  let rest = ''
  for await (const text of process.stdin.setEncoding('utf8')) {
    const lines = `${rest}${text}`.split('\n')
    rest = lines.pop()
    if (lines.length === 0) continue
    yield lines.map((line) => {
      const space = line.indexOf(' ')
      return { key: line.slice(0, space), value: line.slice(space + 1) }
    })
  }
}

/**
 * Groups records by partition, for clients that lose or reject records when one `send` spans several partitions and a
 * leader changes. The keys are numbers. There is one group if the number of partitions is unknown.
 */
export function recordsByPartition(records, { partitions }) {
  if (partitions === undefined) return [records]
  const found = Array.from({ length: partitions }, () => [])
  for (const { key, value } of records) {
    const partition = Number(key) % partitions
    found[partition].push({ partition, key, value })
  }
  return found.filter((each) => each.length > 0)
}

function write(bytes) {
  for (let at = 0; at < bytes.length;) {
    try {
      at += writeSync(1, bytes, at)
    } catch (error) {
      if (error.code !== 'EAGAIN') throw error
    }
  }
}
