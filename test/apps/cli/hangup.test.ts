// A terminal that closes while a broker runs in it.
import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { isHangupIgnored } from '../../../src/apps/cli/hangup.ts'

/** Runs its arguments in a terminal, closes that once they say that they listen, and exits as they do. */
const IN_TERMINAL = `
import os, pty, sys
child, terminal = pty.fork()
if child == 0: os.execvp(sys.argv[1], sys.argv[1:])
said = b''
while b'listening' not in said: said += os.read(terminal, 4096)
os.close(terminal)
sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) & 255)
`

test('SIGHUP stops the broker like SIGTERM, although its last log lines cannot be written', () => {
  const directory = mkdtempSync(join(tmpdir(), 'millrace-hangup-'))
  const command = fileURLToPath(new URL('../../../dist/cli/millrace.js', import.meta.url))
  const settings = [`log.dirs=${directory}`, 'listeners=PLAINTEXT://127.0.0.1:0', 'millrace.shards=1']
  const start = [process.execPath, command, 'start', ...settings.flatMap((setting) => ['-o', setting])]
  const { status, stderr } = spawnSync('python3', ['-c', IN_TERMINAL, ...start], { encoding: 'utf8' })
  const isClean = existsSync(join(directory, '.kafka_cleanshutdown'))
  rmSync(directory, { recursive: true })
  expect({ status, isClean }, stderr).toEqual({ status: 0, isClean: true })
})

test('SIGHUP is ignored by a broker that nohup, or a script under nohup, has started', () => {
  const handling = 'Name:\tbash\nSigIgn:\t0000000000384004\n'
  const ignoring = 'Name:\tbash\nSigIgn:\t0000000000384005\n'
  expect(isHangupIgnored({ _: '/usr/bin/nohup' }, handling)).toBe(true)
  expect(isHangupIgnored({ _: '/usr/bin/node' }, ignoring)).toBe(true)
  expect(isHangupIgnored({ _: '/usr/bin/node' }, handling)).toBe(false)
  expect(isHangupIgnored({}, '')).toBe(false)
})
