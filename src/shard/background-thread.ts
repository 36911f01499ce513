// A background thread: see background.ts.
import { findRecord } from '../log/read/record-search.ts'
import { loadNative } from '../native/load.ts'
import { type Recoded, type RecodingJob, recodeAll } from './produce/recompress.ts'

const { crc32c } = loadNative()

export { findRecord }

export function recode(job: RecodingJob): Recoded[] {
  return recodeAll(job, crc32c)
}
