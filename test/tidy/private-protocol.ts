// Finds the private tags and ListOffsets timestamps of the source.
import { parseSchema, type Struct } from '../../scripts/codecs/schema.mjs'
import * as marks from '../../src/base/model/offset-marks.ts'
import type { Files } from './source-files.ts'

/** Kafka counts its tags and its special timestamps from 0, and stays far below this. */
const PRIVATE_MIN = 100

export interface PrivateTag {
  /** It has the message, and the path of the field. */
  readonly path: string
  readonly tag: number
  readonly type: string
}

/** A range of timestamps counts by its first one. */
export const PRIVATE_TIMESTAMPS = [...Object.values(marks), marks.arrivedWithin(0), marks.verifyMark(0)].filter(
  (each): each is number => typeof each === 'number' && -each >= PRIVATE_MIN,
)

export function privateTags(files: Files): PrivateTag[] {
  return [...files]
    .filter(([path]) => path.endsWith('.schema'))
    .flatMap(([path, text]) => parseSchema(path.slice(path.lastIndexOf('/') + 1), text).messages)
    .flatMap((message) => tagsIn(message, message.name))
}

function tagsIn({ fields }: Struct, parent: string): PrivateTag[] {
  return fields.flatMap(({ name, tag = 0, scalar, struct, array }) => {
    const path = `${parent}.${name}`
    const type = scalar ?? struct!.name
    const own = tag < PRIVATE_MIN ? [] : [{ path, tag, type: array ? `[${type}]` : type }]
    return [...own, ...(struct ? tagsIn(struct, path) : [])]
  })
}
