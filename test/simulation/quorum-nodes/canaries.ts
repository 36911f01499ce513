// Bugs of the disk's side that the simulation must find. Apache Kafka had those with a number.
import { MetadataLog } from '../../../src/raft/store/metadata-log.ts'
import { FakeFile } from '../../raft/fake-disk.ts'
import { replaceMethod } from '../replace-method.ts'

/** Each returns how to undo it. */
export const CANARIES: Readonly<Record<string, () => () => void>> = {
  'a snapshot gets its name before it is on disk (KAFKA-15312)': () => leaveUnsynced('.checkpoint.part'),
  'log goes that no snapshot stands for (KAFKA-14238)': () =>
    replaceMethod(
      MetadataLog.prototype,
      'dropBefore',
      (original: MetadataLog['dropBefore']) =>
        function (this: MetadataLog) {
          return original.call(this, this.endOffset)
        },
    ),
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
