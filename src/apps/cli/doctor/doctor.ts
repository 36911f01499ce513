// `millrace doctor`: reports the machine settings that slow a broker down or endanger its data, with the commands that
// fix them.
import type { Command } from 'commander'
import { loadSettings, SettingsError } from '../../../base/config/settings.ts'
import { thisMachine } from '../../../base/lib/machine.ts'
import { collect } from '../arguments.ts'
import { table } from '../table.ts'
import type { Terminal } from '../terminal.ts'
import { clusterFindings } from './cluster-findings.ts'
import { factsOf } from './facts.ts'
import { type Finding, findingsOf } from './findings.ts'
import { hostFindings } from './host-findings.ts'
import { securityFindings } from './security-findings.ts'

interface DoctorOptions {
  readonly override?: readonly string[]
  readonly measure: boolean
  readonly json?: boolean
}

export function addDoctorCommand(parent: Command, terminal: Terminal): void {
  parent
    .command('doctor')
    .description('Check this machine for settings that slow a broker down. Exits with 1 if one is bad.')
    .argument('[server.properties]', 'the settings file of the broker, whose log directories are checked')
    .option('-o, --override <key=value>', 'override a setting of the file; may be repeated', collect)
    .option('--no-measure', 'do not measure the disks, which writes up to 512 MiB to each and slows a running broker')
    .option('--json', 'print JSON')
    .action(async (file: string | undefined, { override = [], json = false, measure }: DoctorOptions) => {
      try {
        const sources = { ...(file !== undefined && { file }), overrides: override, environment: process.env }
        const { settings } = loadSettings(sources)
        const { 'log.dirs': paths, 'metadata.log.dir': metadataLogDir } = settings
        const directories = new Set([...paths, metadataLogDir ?? paths[0]!])
        const facts = factsOf(thisMachine(), [...directories], measure)
        const findings = [
          ...(await addonFindings()),
          ...findingsOf(facts),
          ...hostFindings(facts),
          ...securityFindings(settings, Date.now()),
          ...(await clusterFindings(settings)),
        ]
        terminal.writeOut(json ? JSON.stringify(findings, null, 2) : textOf(findings))
        if (findings.some(({ state }) => state === 'bad')) terminal.setExitCode(1)
      } catch (error) {
        if (!(error instanceof SettingsError)) throw error
        for (const problem of error.problems) terminal.writeError(`millrace: ${problem}`)
        terminal.setExitCode(1)
      }
    })
}

/** No install script proves that the add-on loads, so this may be the first that anybody hears of it. */
async function addonFindings(): Promise<Finding[]> {
  const { loadNative } = await import('../../../base/native/load.ts')
  try {
    loadNative()
    return []
  } catch (error) {
    return [{ name: 'add-on', found: 'no broker starts', state: 'bad', why: (error as Error).message }]
  }
}

function textOf(findings: readonly Finding[]): string {
  const rows = findings.map(({ name, found, state }) => [titleOf(name), state, found])
  const advice = findings
    .filter(({ why }) => why !== undefined)
    .flatMap(({ name, why, mend }) => ['', `${titleOf(name)}: ${why}`, ...(mend === undefined ? [] : [`  ${mend}`])])
  return [table(['CHECK', 'STATE', 'FOUND'], rows), ...advice].join('\n')
}

/** Scripts select findings by their names in the JSON output, so only the text has the longer titles. */
function titleOf(name: string): string {
  return name.replace(/^descriptors$/, 'file descriptors').replace(/^syncs in /, 'fsync in ')
}
