// Makes a snapshot of the metadata on a worker thread, which only reads and writes files. See base/lib/worker-pool.ts.
import { realDisk } from '../../base/lib/real-env.ts'
import { loadNative } from '../../base/native/load.ts'
import { CopyingDisk } from './store/copies/copying-disk.ts'
import { makeSnapshot, type SnapshotTask } from './store/make-snapshot.ts'

export default function run(task: SnapshotTask): Promise<boolean> {
  return makeSnapshot(new CopyingDisk(realDisk), loadNative().crc32c, task)
}
