// A DNS server that has A records only.
import { createSocket, type Socket } from 'node:dgram'

const HEADER_BYTES = 12
const TYPE_A = 1
const RESPONSE = 0x8580
const NO_SUCH_NAME = 3

/** A name without addresses does not exist. */
export function serveNames(host: string, addressesOf: (name: string) => readonly string[]): Socket {
  const socket = createSocket('udp4', (query, { port, address }) => {
    const labels: string[] = []
    let at = HEADER_BYTES
    for (; query[at]! > 0; at += query[at]! + 1) labels.push(query.toString('latin1', at + 1, at + 1 + query[at]!))
    const addresses = addressesOf(labels.join('.').toLowerCase())
    const answers = query.readUInt16BE(at + 1) === TYPE_A ? addresses : []
    const head = Buffer.from(query.subarray(0, at + 5))
    head.writeUInt16BE(RESPONSE | (addresses.length === 0 ? NO_SUCH_NAME : 0), 2)
    head.writeUInt16BE(answers.length, 6)
    head.writeUInt32BE(0, 8)
    // Each record points to the name in the question, and lives five seconds.
    const start = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 5, 0, 4]
    const records = answers.map((each) => Buffer.from([...start, ...each.split('.').map(Number)]))
    socket.send(Buffer.concat([head, ...records]), port, address)
  })
  return socket.bind(53, host)
}
