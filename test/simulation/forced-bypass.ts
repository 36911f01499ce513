// A simulated disk charges nothing, so no shard would ever choose to bypass its journal there.
import { BypassChoice } from '../../src/storage/write/bypass-choice.ts'
import { replaceMethod } from './replace-method.ts'

/** Logs with this many bytes for each fsync bypass the journal while `isChosen` says so. Returns how to undo it. */
export function forceBypass(bytesPerSyncMin: number, isChosen = () => true): () => void {
  const admits: BypassChoice['admits'] = (bytesPerSync, isBypassing) =>
    isChosen() && bytesPerSync >= bytesPerSyncMin / (isBypassing ? 4 : 1)
  return replaceMethod(BypassChoice.prototype, 'admits', () => admits)
}
