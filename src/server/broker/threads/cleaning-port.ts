// A shard's side of a compaction pass. The control thread gives the pass to a cleaner thread, which then talks to the
// shard over a port of its own.
import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { ThreadCalls } from '../../../base/lib/thread-calls.ts'
import type { CleanerApi, LogOwnerApi } from '../../../storage/cleaner/cleaning-job.ts'
import type { CleaningHooks } from '../../../storage/upkeep/cleaning.ts'

/** `start` sends the cleaner's end of the port on its way, and settles when the pass is over. */
export async function cleanOnOtherThread<Report>(
  { swapIn, signal }: CleaningHooks,
  start: (port: MessagePort) => Promise<Report>,
): Promise<Report> {
  const { port1, port2 } = new MessageChannel()
  const cleaner = new ThreadCalls<CleanerApi, LogOwnerApi>(port1, { swapIn })
  const cancel = () => cleaner.notify.cancel()
  signal.addEventListener('abort', cancel)
  try {
    return await start(port2)
  } finally {
    signal.removeEventListener('abort', cancel)
    port1.close()
  }
}
