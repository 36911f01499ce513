// Bugs of the disk's side that the simulation must find. Apache Kafka had those with a number.
import { MetadataLog } from '../../../src/cluster/raft/store/metadata-log.ts'
import { FakeFile } from '../../cluster/raft/fake-disk.ts'
import type { Canary } from '../canary.ts'
import { replaceMethod } from '../replace-method.ts'

export const CANARIES: Readonly<Record<string, Canary>> = {
  'a snapshot gets its name before it is on disk (KAFKA-15312)': {
    breaks: /\.checkpoint is corrupt/,
    hint: 697_315_789,
    install: () => leaveUnsynced('.checkpoint.part'),
  },
  'log goes that no snapshot stands for (KAFKA-14238)': {
    breaks: /has a snapshot of all that comes before its log/,
    install: () =>
      replaceMethod(
        MetadataLog.prototype,
        'dropBefore',
        (original: MetadataLog['dropBefore']) =>
          function (this: MetadataLog) {
            return original.call(this, this.endOffset)
          },
      ),
  },
}

/** Files whose path ends so. */
function leaveUnsynced(end: string): () => void {
  return replaceMethod(
    FakeFile.prototype,
    'sync',
    (original: FakeFile['sync']) =>
      function (this: FakeFile) {
        return this.path.endsWith(end) ? Promise.resolve() : original.call(this)
      },
  )
}
