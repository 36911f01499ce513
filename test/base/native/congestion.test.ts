// For connections over a network, the system's congestion control stays as the operator chose it.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { addonPath } from '../../../src/base/native/addon-path.ts'

const inOwnNetwork = (command: readonly string[]) => spawnSync('unshare', ['-Urn', ...command], { encoding: 'utf8' })
// A container may not make namespaces, or has neither `ip` nor `ss`.
const isPossible = inOwnNetwork(['sh', '-c', 'ip link set lo up && ss -Htin']).status === 0

test.skipIf(!isPossible)('only connections from loopback change their congestion control', () => {
  const program = fileURLToPath(new URL('./congestion-child.mjs', import.meta.url))
  const { stdout, stderr } = inOwnNetwork([process.execPath, program, addonPath()])
  expect(stdout.trim().split('\n'), stderr).toEqual([
    '0.0.0.0 127.0.0.1 cubic',
    '0.0.0.0 10.1.0.1 reno',
    ':: 127.0.0.1 cubic',
    ':: 10.1.0.1 reno',
  ])
})
