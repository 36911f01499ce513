// Manifests, their pages, indexes and a cluster's state are JSON with a format version and a checksum. Pure.
//
//   {"format":1,"sha256":"…of the text of body…","body":…}
import { createHash } from 'node:crypto'

const FORMAT = 1
const HEAD = /^\{"format":(\d+),(?:"sha256":"(\w{64})","body":)?/

/** An object is missing or corrupt. A store that fails, and an object of a later release, are other errors. */
export class Damaged extends Error {
  readonly key: string

  constructor(key: string, finding: string) {
    super(`${key} ${finding}`)
    this.key = key
  }
}

/** Turns damage into a value, and rethrows any other error. */
export function damageOf(error: unknown): Damaged {
  if (error instanceof Damaged) return error
  throw error
}

export function encodeDocument(body: object): Buffer {
  const text = JSON.stringify(body)
  return Buffer.from(`{"format":${FORMAT},"sha256":"${digestOf(text)}","body":${text}}`)
}

export function decodeDocument<Body>(bytes: Buffer, key: string): Body {
  const whole = bytes.toString().trim()
  const [head = '', format, digest] = HEAD.exec(whole) ?? []
  if (Number(format) > FORMAT) throw new Error(`${key} has the format ${format} of a later release`)
  const text = whole.slice(head.length, -1)
  if (digestOf(text) !== digest) throw new Damaged(key, 'is corrupt')
  return JSON.parse(text)
}

function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}
