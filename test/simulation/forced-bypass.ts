// A simulated disk charges nothing, so no shard would ever choose to bypass its journal there.
import { BypassChoice } from '../../src/storage/write/bypass-choice.ts'
import { replaceMethod } from './replace-method.ts'

/** Logs with so many bytes for each sync bypass the journal while `isChosen` says so. Returns how to undo it. */
export function forceBypass(bytesASyncMin: number, isChosen = () => true): () => void {
  const admits: BypassChoice['admits'] = (bytesASync, isBypassing) =>
    isChosen() && bytesASync >= bytesASyncMin / (isBypassing ? 4 : 1)
  return replaceMethod(BypassChoice.prototype, 'admits', () => admits)
}
