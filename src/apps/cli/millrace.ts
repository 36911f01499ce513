#!/usr/bin/env node
// The entry of the millrace command. Scripts and probes ask for the version, so it is printed without loading the
// commands, which takes longer than the start of Node itself.
import { oldNodeRefusal } from '../../base/lib/node-version.ts'
import { installedPackage } from '../../base/lib/package-folder.ts'
import { lackOfPermissions } from '../../base/native/permissions.ts'
import { reportOutputError } from './output-error.ts'

const [first] = process.argv.slice(2)
const refusal = oldNodeRefusal() ?? lackOfPermissions()
if (refusal !== null) {
  process.stderr.write(`${refusal}\n`)
  process.exitCode = 1
} else if (first === '--version' || first === '-v') {
  process.stdout.on('error', reportOutputError)
  process.stdout.write(`${installedPackage().version}\n`)
} else {
  void import('./command-line.ts')
}
