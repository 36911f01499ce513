// Encodes and decodes documents. A document is any JSON object that millrace keeps in the store: a manifest, a page of
// a manifest, a run's index, a heartbeat, or a cluster's saved state. Each is wrapped in the same envelope:
//
//   {"format":1,"sha256":"<hash of the body's text>","body":<the body>}
//
// The envelope is valid JSON, so ordinary tools can read it. The hash covers the exact text of the body, which is why
// the envelope is taken apart as text, and the body is parsed only after it has been checked.
//
// This file also defines `Damaged`, the error for any missing or corrupt object. It is pure.
import { createHash } from 'node:crypto'

const FORMAT_VERSION = 1
/** Only the version has to match, because a later format may continue differently after it. */
const ENVELOPE_START = /^\{"format":(\d+),(?:"sha256":"(\w{64})","body":)?/

/**
 * An object in the store is missing or corrupt. Such a finding can lead to a new upload or to a repair, so it must be
 * certain. A store that cannot be reached, and an object of a later release, are therefore plain errors.
 */
export class Damaged extends Error {
  readonly key: string

  /** `finding` completes a sentence about the key, such as "is missing". */
  constructor(key: string, finding: string) {
    super(`${key} ${finding}`)
    this.key = key
  }
}

/** Returns the error if it is a `Damaged`, and rethrows any other. `.catch(damageOf)` turns damage into a value. */
export function damageOf(error: unknown): Damaged {
  if (error instanceof Damaged) return error
  throw error
}

export function encodeDocument(body: object): Buffer {
  const bodyText = JSON.stringify(body)
  return Buffer.from(`{"format":${FORMAT_VERSION},"sha256":"${sha256Of(bodyText)}","body":${bodyText}}`)
}

/** Throws a `Damaged` that names `key` if the hash does not match. The shape of the body is not checked. */
export function decodeDocument<Body>(bytes: Buffer, key: string): Body {
  const text = bytes.toString().trim()
  const [envelopeStart = '', version, storedHash] = ENVELOPE_START.exec(text) ?? []
  if (Number(version) > FORMAT_VERSION) throw new Error(`${key} has the format ${version} of a later release`)

  // The last character is the envelope's closing brace. Text without an envelope has no hash, and so fails here too.
  const bodyText = text.slice(envelopeStart.length, -1)
  if (sha256Of(bodyText) !== storedHash) throw new Damaged(key, 'is corrupt')
  return JSON.parse(bodyText)
}

function sha256Of(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}
