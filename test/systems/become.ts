// Turns a test's process into a likeness of another system, for good. Only what is imported afterwards sees it.
import { tmpdir } from 'node:os'
import { describe } from 'vitest'

export async function become(system: 'win32' | 'darwin'): Promise<void> {
  process.env.OTHER_SYSTEM = system
  process.env.TEMP = tmpdir()
  await import(new URL('../kit/other-system.mjs', import.meta.url).href)
}

/** Declares the tests of another file once more, in this process. */
export function include(name: string, load: () => Promise<unknown>): void {
  describe(name, async () => {
    await load()
  })
}
