import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClientDriver } from '../lib/client.ts'
import { PROGRAM_DEFAULTS } from '../lib/client.ts'
import { debianModules, pythonProgram } from '../lib/python-programs.ts'

const PYTHON = '/usr/bin/python3'
const PACKAGES = ['python3-kafka', 'python3-lz4', 'python3-snappy', 'libsnappy1v5', 'python3-zstandard']

export default {
  ...PROGRAM_DEFAULTS,
  name: 'kafka-python (Debian)',
  isIdempotent: false,
  strategies: ['eager'],
  installed() {
    const { modules, libraries } = debianModules('python-kafka-debian', PACKAGES)
    const version = /__version__ = '(.*)'/.exec(readFileSync(join(modules, 'kafka/version.py'), 'utf8'))![1]!
    const program = new URL('./program.py', import.meta.url)
    return { version, runtime: 'Python 3.11', ...pythonProgram(PYTHON, program, { modules: [modules], libraries }) }
  },
} satisfies ClientDriver
