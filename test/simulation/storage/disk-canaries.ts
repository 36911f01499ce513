// Bugs that are injected on purpose into the moves between two log directories. See canaries.ts.
import { LogCopy } from '../../../src/storage/shard-storage/relocation/log-copy.ts'
import { RelocationNotes } from '../../../src/storage/shard-storage/relocation/notes.ts'
import { FakeFile } from '../../cluster/raft/fake-disk.ts'
import type { Canary } from '../canary.ts'
import { around, replaceMethod } from '../replace-method.ts'

const LOSES_RECORDS = /is found damaged|ends at \d+, but was (synced|written) to|is not at \d+/

export const DISK_CANARIES: Readonly<Record<string, Canary>> = {
  'copy-without-fsync': {
    breaks: /is served, but not durable|is found damaged/,
    hint: 582_492_738,
    install: () =>
      around(FakeFile.prototype, 'syncNow', (original, file) =>
        file.path.includes('-future/') ? undefined : original(),
      ),
  },
  'copy-without-its-last-step': {
    breaks: LOSES_RECORDS,
    hint: 3,
    install: () => replaceMethod(LogCopy.prototype, 'finish', () => async () => undefined),
  },
  'switch-without-its-note': {
    breaks: LOSES_RECORDS,
    hint: 4,
    install: () =>
      around(RelocationNotes.prototype, 'replace', (original, notes, before, after) => {
        // The stored note stays the first one, which its removal must then name.
        return after?.isSwitched ? Promise.resolve() : original(before?.isSwitched ? notes.all.at(-1)! : before, after)
      }),
  },
}
