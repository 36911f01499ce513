import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { cached, install, versionOf } from '../../../test/kit/cache.ts'
import type { ClientDriver } from '../lib/client.ts'
import { ALL_STRATEGIES, PROGRAM_DEFAULTS } from '../lib/client.ts'

const folder = fileURLToPath(new URL('.', import.meta.url))
const VERSION = /franz-go v(\S+)/.exec(readFileSync(join(folder, 'go.mod'), 'utf8'))![1]!

export default {
  ...PROGRAM_DEFAULTS,
  strategies: ALL_STRATEGIES,
  name: 'franz-go',
  transformers: 2,
  /** It gives up when connections to the coordinator are refused repeatedly. */
  givesUp: true,
  installed() {
    const place = cached(`franz-go-${VERSION}`, () => undefined)
    const sources = readdirSync(folder).filter((name) => name.endsWith('.go'))
    const program = join(place, versionOf(sources.map((name) => join(folder, name))))
    install(['go', 'build', '-o', program, '.'], { cwd: folder })
    return { version: VERSION, runtime: install(['go', 'env', 'GOVERSION']).trim(), command: [program] }
  },
} satisfies ClientDriver
